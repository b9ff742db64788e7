/* SPDX-License-Identifier: Apache-2.0 */
/* file_key.c - the key of a row: people write it with the names that kubectl takes, rows are
 * compared with keys as they are stored. */
#include "sync/core/rules/file.h"
#include "sync/core/rules/kind.h"

/* "services" begins the keys of Services and of Endpoints.  It has always meant both; but where
 * each has a row of its own, the wider one would hold for none. */
static bool is_as_stored(struct bytes first, struct bytes rest)
{
	struct bytes second;

	if (!bytes_equal(first, BYTES_LITERAL("services")))
		return false;
	if (rest.size < 2)
		return true;
	second = slice_until(bytes_of(rest.data + 1, rest.size - 1), '/');
	return bytes_equal(second, BYTES_LITERAL("specs")) ||
	       bytes_equal(second, BYTES_LITERAL("endpoints")) || !glob_is_plain(second);
}

/* widgets.example.com is an API group, or kubectl's name for example.com/widgets. */
static bool other_reading(struct reader *reader, struct bytes name, struct bytes *ret_other)
{
	struct bytes group = name, plural = slice_cut(&group, '.');
	const struct bytes parts[] = {group, BYTES_LITERAL("/"), plural};

	if (!plural.size || !glob_is_plain(name) || !memchr(group.data, '.', group.size))
		return true;
	return slice_join(&reader->rules->arena, parts, 3, ret_other);
}

bool file_key(struct reader *reader, struct bytes text, struct bytes *ret_key,
	      struct bytes *ret_other)
{
	struct bytes first = slice_until(text, '/');
	struct bytes rest = bytes_of(text.data + first.size, text.size - first.size);
	const struct kind *kind = kind_find(first);

	*ret_key = text;
	*ret_other = bytes_of(NULL, 0);
	if (kind && !is_as_stored(first, rest))
		return slice_join(&reader->rules->arena,
				  (struct bytes[]){bytes_of_string(kind->stored), rest}, 2,
				  ret_key);
	return rest.size || other_reading(reader, first, ret_other);
}
