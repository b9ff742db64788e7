/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/auth/users.h"

#include "api/codec.h"
#include "shim/base/limits.h"

#include <assert.h>
#include <stddef.h>
#include <string.h>

/* --- the record ------------------------------------------------------------------------------ */

enum err users_read(struct users *users, struct arena *arena, struct bytes record)
{
	struct codec codec = CODEC_INIT(arena);
	ProtobufCMessage *unpacked;
	enum err e = codec_unpack(&codec, &kedge__users__record__descriptor, record, &unpacked);

	if (e == ERR_MALFORMED)
		return fault(ERR_DAMAGED, "cannot decode the stored users and roles: %s",
			     codec.problem);
	if (e)
		return e;
	*users = (struct users){arena, (Kedge__Users__Record *)unpacked};
	if (!users->record->revision)
		users->record->revision = 1;
	return ERR_OK;
}

enum err users_write(const struct users *users, struct buffer *out)
{
	size_t size = kedge__users__record__get_packed_size(users->record);

	if (size > STATE_VALUE_BYTES_MAX)
		return ERR_REQUEST_TOO_LARGE;
	if (!buffer_reserve(out, size))
		return fault(ERR_NOMEM, "the stored users and roles, %zu bytes", size);
	out->size += kedge__users__record__pack(users->record, buffer_end(out));
	return ERR_OK;
}

/* --- who is there ----------------------------------------------------------------------------- */

/* Users and roles both begin with their name, so one search serves both lists. */
static_assert(offsetof(Authpb__User, name) == offsetof(Authpb__Role, name), "one layout");

struct bytes users_name_at(const void *list, size_t at)
{
	const ProtobufCBinaryData *name;
	const char *entry;

	memcpy(&entry, (const char *)list + at * sizeof(entry), sizeof(entry));
	name = (const void *)(entry + offsetof(Authpb__User, name));
	return bytes_of(name->data, name->len);
}

static bool search(const void *list, size_t count, const char *name, size_t *ret_at)
{
	struct bytes wanted = bytes_of_string(name);
	size_t low = 0, high = count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;
		int order = bytes_compare(users_name_at(list, middle), wanted);

		if (!order) {
			*ret_at = middle;
			return true;
		}
		if (order < 0)
			low = middle + 1;
		else
			high = middle;
	}
	*ret_at = low;
	return false;
}

bool users_place(const struct users *users, const char *name, size_t *ret_at)
{
	return search(users->record->users, users->record->n_users, name, ret_at);
}

bool users_place_role(const struct users *users, const char *name, size_t *ret_at)
{
	return search(users->record->roles, users->record->n_roles, name, ret_at);
}

size_t users_place_held(const Authpb__User *user, const char *role, bool *ret_found)
{
	int order = 1;
	size_t at = 0;

	while (at < user->n_roles && (order = strcmp(user->roles[at], role)) < 0)
		at++;
	*ret_found = at < user->n_roles && !order;
	return at;
}

Authpb__User *users_find(const struct users *users, const char *name)
{
	size_t at;

	return users_place(users, name, &at) ? users->record->users[at] : NULL;
}

Authpb__Role *users_find_role(const struct users *users, const char *name)
{
	size_t at;

	return users_place_role(users, name, &at) ? users->record->roles[at] : NULL;
}

bool users_has_role(const Authpb__User *user, const char *role)
{
	bool found;

	users_place_held(user, role, &found);
	return found;
}
