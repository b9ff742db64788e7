/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/codec/value.h"

#include "sync/core/codec/type.h"
#include "sync/core/limits.h"

#define ENCRYPTED BYTES_LITERAL("k8s:enc:")
#define NAME_BYTES_MAX 512 /* of a part of the prefix; key names are much shorter */

/* What stands before the next colon. */
static bool take_part(struct bytes *left, struct bytes *ret_part)
{
	size_t most = left->size < NAME_BYTES_MAX ? left->size : NAME_BYTES_MAX;
	const uint8_t *colon = most ? memchr(left->data, ':', most) : NULL;

	if (!colon)
		return false;
	*ret_part = bytes_of(left->data, (size_t)(colon - left->data));
	*left = bytes_of(colon + 1, left->size - ret_part->size - 1);
	return true;
}

/* In the pattern, 0 stands for any digit. */
static bool begins_like(struct bytes text, const char *pattern)
{
	for (size_t i = 0; pattern[i]; i++)
		if (i == text.size || (pattern[i] == '0' ? text.data[i] < '0' || text.data[i] > '9'
							 : text.data[i] != (uint8_t)pattern[i]))
			return false;
	return true;
}

/* k3s names a rotated key after the time, colons included: "aescbckey-2026-12-27T01:12:34Z". */
static bool take_key(struct bytes *left, struct bytes *ret_key)
{
	static const char *const times[] = {"00:00Z:", "00:00+00:00:", "00:00-00:00:"};

	if (!take_part(left, ret_key))
		return false;
	for (size_t i = 0; i < sizeof(times) / sizeof(*times); i++) {
		size_t size = strlen(times[i]);

		if (begins_like(*left, times[i])) {
			ret_key->size += size;
			*left = bytes_of(left->data + size, left->size - size);
			break;
		}
	}
	return true;
}

static void read_encrypted(struct bytes value, struct value_kind *kind)
{
	struct bytes left = bytes_of(value.data + ENCRYPTED.size, value.size - ENCRYPTED.size);

	kind->form = VALUE_ENCRYPTED;
	if (take_part(&left, &kind->provider) && take_part(&left, &kind->version) &&
	    take_key(&left, &kind->key))
		kind->key_name = bytes_of(kind->provider.data,
					  (size_t)(left.data - 1 - kind->provider.data));
	/* Of providers that nobody knows the worst is assumed. */
	kind->binds_key = !bytes_equal(kind->provider, BYTES_LITERAL("aescbc")) &&
			  !bytes_equal(kind->provider, BYTES_LITERAL("secretbox"));
}

enum err value_kind(struct bytes value, struct arena *arena, struct value_kind *ret_kind)
{
	struct value_kind kind = {.form = VALUE_FOREIGN, .format = OBJECT_OPAQUE};
	struct work work = {.arena = arena};
	struct items fields;
	struct type type;

	if (value.size >= ENCRYPTED.size && !memcmp(value.data, ENCRYPTED.data, ENCRYPTED.size)) {
		read_encrypted(value, &kind);
	} else if (value.size && type_find(&work, value, NULL, &type, &fields)) {
		kind.form = VALUE_OBJECT;
		kind.format = type.known.format;
		kind.api_version = type.known.api_version;
		kind.kind = type.known.kind;
	}
	if (work.no_memory)
		return fault(ERR_NOMEM, "the kind of a value of %zu bytes", value.size);
	*ret_kind = kind;
	return ERR_OK;
}
