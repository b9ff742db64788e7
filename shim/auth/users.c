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

/* --- lookup ----------------------------------------------------------------------------------- */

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

/* --- invariants ------------------------------------------------------------------------------- */

static bool is_list_sorted(const void *list, size_t count)
{
	for (size_t i = 1; i < count; i++)
		if (bytes_compare(users_name_at(list, i - 1), users_name_at(list, i)) >= 0)
			return false;
	return true;
}

static bool is_sorted(const Kedge__Users__Record *record)
{
	return is_list_sorted(record->users, record->n_users) &&
	       is_list_sorted(record->roles, record->n_roles);
}

/* If authentication is enabled, a user must remain who can disable it. */
static bool is_manageable(const struct users *users)
{
	const Authpb__User *root = users_find(users, USERS_ROOT);

	return !users->record->enabled || (root && users_has_role(root, USERS_ROOT));
}

static bool is_same_list(const void *a, const void *b, size_t count)
{
	return !count || !memcmp(a, b, count * sizeof(void *));
}

static bool has_same_entries(const Kedge__Users__Record *a, const Kedge__Users__Record *b)
{
	return a->n_users == b->n_users && a->n_roles == b->n_roles &&
	       is_same_list(a->users, b->users, a->n_users) &&
	       is_same_list(a->roles, b->roles, a->n_roles);
}

void users_assert_change(const struct users *before, const struct users *draft)
{
	const Kedge__Users__Record *old = before->record, *new = draft->record;
	bool is_enabling = new->enabled && !old->enabled;

	assert(new != old);
	/* A JWT is bound to a revision, so every change of an entry needs a new one. */
	assert(new->revision == old->revision + 1 ||
	       (new->revision == old->revision &&has_same_entries(old, new)));
	assert(!old->enabled || new->enabled || new->revision != old->revision);
	/* Simple tokens are bound to `since`. */
	assert(new->since == (is_enabling ? old->revision : old->since));
	/* An imported record may break these rules already, which must not stop the server. */
	assert((is_sorted(new) && is_manageable(draft)) || !is_sorted(old) ||
	       !is_manageable(before));
}
