/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/rules/kind.h"

#include "sync/core/rules/internal.h"

#include <strings.h>

#define NEAR_BYTES_MAX 48

static bool is_same(struct bytes a, struct bytes b)
{
	return a.size == b.size &&
	       (!a.size || !strncasecmp((const char *)a.data, (const char *)b.data, a.size));
}

/* One of the words between blanks. */
static bool has_word(const char *words, struct bytes word)
{
	size_t size;

	for (; *words; words += size + (words[size] == ' ')) {
		size = strcspn(words, " ");
		if (is_same(bytes_of(words, size), word))
			return true;
	}
	return false;
}

static struct bytes plural_of(const struct kind *kind)
{
	return bytes_of(kind->names, strcspn(kind->names, " "));
}

/* --- as kubectl takes them -------------------------------------------------------------------- */

static bool is_version(struct bytes label)
{
	return label.size > 1 && (label.data[0] | 0x20) == 'v' && label.data[1] >= '1' &&
	       label.data[1] <= '9';
}

/* "", "apps", "v1", "v1.apps" */
static bool is_group_of(const struct kind *kind, struct bytes group)
{
	struct bytes rest = group;

	if (is_version(slice_cut(&rest, '.')))
		group = rest;
	return !group.size || has_word(kind->groups, group);
}

const struct kind *kind_find(struct bytes name)
{
	struct bytes group = name, label = slice_cut(&group, '.');

	for (size_t i = 0; i < rules_kind_count; i++) {
		const struct kind *kind = &rules_kinds[i];

		if (is_same(name, bytes_of_string(kind->stored)) ||
		    (has_word(kind->names, label) && is_group_of(kind, group)))
			return kind;
	}
	return NULL;
}

const struct kind *kind_of_path(struct bytes path)
{
	for (size_t i = 0; i < rules_kind_count; i++) {
		struct bytes rest = path;

		if (slice_skip(&rest, rules_kinds[i].stored) && (!rest.size || rest.data[0] == '/'))
			return &rules_kinds[i];
	}
	return NULL;
}

bool kind_has_group(const struct kind *kind, struct bytes group)
{
	if (is_same(group, BYTES_LITERAL("core")))
		return !kind->groups[0] || !strcmp(kind->stored, "events");
	return has_word(kind->groups, group);
}

bool kind_is_version(struct bytes text)
{
	if (!is_version(text))
		return false;
	text = bytes_of(text.data + 2, text.size - 2);
	return !text.size || slice_skip(&text, "alpha") || slice_skip(&text, "beta");
}

struct bytes kind_plural(struct bytes name)
{
	const struct kind *kind = kind_find(name);

	return kind && kind->names[0] ? plural_of(kind) : name;
}

struct bytes kind_stored(struct bytes name)
{
	const struct kind *kind = kind_find(name);

	return kind ? bytes_of_string(kind->stored) : name;
}

/* --- slips ------------------------------------------------------------------------------------ */

/* How many letters are to be added, left out or changed. */
static size_t distance(struct bytes a, struct bytes b)
{
	size_t row[NEAR_BYTES_MAX + 1];

	for (size_t j = 0; j <= b.size; j++)
		row[j] = j;
	for (size_t i = 0; i < a.size; i++) {
		size_t corner = row[0];

		row[0] = i + 1;
		for (size_t j = 0; j < b.size; j++) {
			size_t changed = corner + ((a.data[i] | 0x20) != b.data[j]);
			size_t other = 1 + (row[j] < row[j + 1] ? row[j] : row[j + 1]);

			corner = row[j + 1];
			row[j + 1] = changed < other ? changed : other;
		}
	}
	return row[b.size];
}

bool name_is_near(struct bytes name, struct bytes word, size_t edits)
{
	return name.size <= NEAR_BYTES_MAX && word.size <= NEAR_BYTES_MAX &&
	       distance(name, word) <= edits;
}

const struct kind *kind_near(struct bytes name)
{
	const struct kind *near = NULL;
	size_t least = name.size < 6 ? 2 : 3; /* beyond: another word */

	for (size_t i = 0; name.size <= NEAR_BYTES_MAX && i < rules_kind_count; i++) {
		size_t wrong = distance(name, plural_of(&rules_kinds[i]));

		if (wrong >= least || !rules_kinds[i].names[0])
			continue;
		least = wrong;
		near = &rules_kinds[i];
	}
	return near;
}

/* --- what is meant ---------------------------------------------------------------------------- */

/* A resource with a group is stored below it, and known without, or before it. */
static bool is_custom(struct bytes wanted, struct bytes resource)
{
	struct bytes plural = resource, group = slice_cut(&plural, '/');

	if (group.size == resource.size || !memchr(group.data, '.', group.size))
		return false;
	if (glob_match(wanted, plural))
		return true;
	return wanted.size == resource.size && wanted.data[plural.size] == '.' &&
	       !memcmp(wanted.data, plural.data, plural.size) &&
	       !memcmp(wanted.data + plural.size + 1, group.data, group.size);
}

bool kind_is(struct bytes wanted, struct bytes resource)
{
	if (glob_match(wanted, resource) || is_custom(wanted, resource))
		return true;
	for (size_t i = 0; resource.size && i < rules_kind_count; i++)
		if (rules_kinds[i].stored[0] == (char)resource.data[0] &&
		    bytes_equal(resource, bytes_of_string(rules_kinds[i].stored)))
			return glob_match(wanted, plural_of(&rules_kinds[i]));
	return false;
}
