/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/auth/users.h"

#include "api/codec.h"
#include "shim/base/limits.h"

#include <string.h>

/* --- the record ------------------------------------------------------------------------------ */

enum err users_read(struct users *users, struct arena *arena, struct bytes record)
{
	struct codec codec = CODEC_INIT(arena);
	ProtobufCMessage *unpacked;
	enum err e = codec_unpack(&codec, &kedge__users__record__descriptor, record, &unpacked);

	if (e == ERR_MALFORMED)
		return fault(ERR_DAMAGED, "the record of users: %s", codec.problem);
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
		return fault(ERR_NOMEM, "the record of users, %zu bytes", size);
	out->size += kedge__users__record__pack(users->record, buffer_end(out));
	return ERR_OK;
}

/* --- lists of pointers, sorted, in the arena -------------------------------------------------- */

static struct bytes of_binary(ProtobufCBinaryData data)
{
	return bytes_of(data.data, data.len);
}

static bool to_binary(struct arena *arena, struct bytes from, ProtobufCBinaryData *ret_data)
{
	uint8_t *data = (uint8_t *)arena_text(arena, from);

	if (!data)
		return false;
	*ret_data = (ProtobufCBinaryData){from.size, data};
	return true;
}

/* The list with one more; the old one stays as it is.  NULL: no memory. */
static void *with(struct arena *arena, const void *list, size_t count, size_t at, const void *item)
{
	char *grown = arena_alloc(arena, (count + 1) * sizeof(item));

	if (!grown)
		return NULL;
	if (at)
		memcpy(grown, list, at * sizeof(item));
	memcpy(grown + at * sizeof(item), &item, sizeof(item));
	if (count > at)
		memcpy(grown + (at + 1) * sizeof(item), (const char *)list + at * sizeof(item),
		       (count - at) * sizeof(item));
	return grown;
}

static void take_out(void *list, size_t *count, size_t at)
{
	char *place = (char *)list + at * sizeof(void *);

	(*count)--;
	memmove(place, place + sizeof(void *), (*count - at) * sizeof(void *));
}

static enum err no_memory(void)
{
	return fault(ERR_NOMEM, "a change of users");
}

/* --- who is there ----------------------------------------------------------------------------- */

bool users_place(const struct users *users, const char *name, size_t *ret_at)
{
	struct bytes wanted = bytes_of_string(name);
	size_t low = 0, high = users->record->n_users;

	while (low < high) {
		size_t middle = low + (high - low) / 2;
		int order = bytes_compare(of_binary(users->record->users[middle]->name), wanted);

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

/* The place where the role is or would be. */
static size_t place_of_role(const Kedge__Users__Record *record, const char *name, bool *ret_found)
{
	int order = 1;
	size_t at = 0;

	while (at < record->n_roles && (order = bytes_compare(of_binary(record->roles[at]->name),
							      bytes_of_string(name))) < 0)
		at++;
	*ret_found = at < record->n_roles && !order;
	return at;
}

static size_t place_of_held(const Authpb__User *user, const char *role, bool *ret_found)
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
	bool found;
	size_t at = place_of_role(users->record, name, &found);

	return found ? users->record->roles[at] : NULL;
}

bool users_has_role(const Authpb__User *user, const char *role)
{
	bool found;

	place_of_held(user, role, &found);
	return found;
}

/* --- on and off ------------------------------------------------------------------------------- */

enum err users_enable(struct users *users)
{
	const Authpb__User *root = users_find(users, USERS_ROOT);

	if (users->record->enabled)
		return ERR_OK;
	if (!root)
		return ERR_AUTH_NO_ROOT_USER;
	if (!users_has_role(root, USERS_ROOT))
		return ERR_AUTH_NO_ROOT_ROLE;
	users->record->enabled = true;
	users->record->since = users->record->revision;
	return ERR_OK;
}

enum err users_disable(struct users *users)
{
	users->record->revision += users->record->enabled;
	users->record->enabled = false;
	return ERR_OK;
}

/* While it is on, root stays root. */
static bool is_guarded(const struct users *users, const char *name)
{
	return users->record->enabled && !strcmp(name, USERS_ROOT);
}

/* --- users ------------------------------------------------------------------------------------ */

static Authpb__User *new_user(struct arena *arena, const char *name, struct bytes hash,
			      bool no_password)
{
	Authpb__User *user = arena_new(arena, Authpb__User);
	Authpb__UserAddOptions *options = arena_new(arena, Authpb__UserAddOptions);

	if (!user || !options)
		return NULL;
	authpb__user__init(user);
	authpb__user_add_options__init(options);
	options->no_password = no_password;
	user->options = options;
	if (!to_binary(arena, bytes_of_string(name), &user->name) ||
	    !to_binary(arena, no_password ? bytes_of("", 0) : hash, &user->password))
		return NULL;
	return user;
}

enum err users_add(struct users *users, const char *name, struct bytes hash, bool no_password)
{
	Kedge__Users__Record *record = users->record;
	Authpb__User *user, **grown;
	size_t at;

	if (!*name)
		return ERR_AUTH_USER_EMPTY;
	if (strlen(name) > USERS_NAME_BYTES_MAX)
		return ERR_REQUEST_TOO_LARGE;
	if (users_place(users, name, &at))
		return ERR_AUTH_USER_EXISTS;
	user = new_user(users->arena, name, hash, no_password);
	grown = user ? with(users->arena, record->users, record->n_users, at, user) : NULL;
	if (!grown)
		return no_memory();
	record->users = grown;
	record->n_users++;
	record->revision++;
	return ERR_OK;
}

enum err users_delete(struct users *users, const char *name)
{
	size_t at;

	if (is_guarded(users, name))
		return ERR_AUTH_BAD_CHANGE;
	if (!users_place(users, name, &at))
		return ERR_AUTH_NO_USER;
	take_out(users->record->users, &users->record->n_users, at);
	users->record->revision++;
	return ERR_OK;
}

enum err users_set_hash(struct users *users, const char *name, struct bytes hash)
{
	Authpb__User *user = users_find(users, name);

	if (!user)
		return ERR_AUTH_NO_USER;
	if (user->options && user->options->no_password)
		hash = bytes_of("", 0);
	if (!to_binary(users->arena, hash, &user->password))
		return no_memory();
	users->record->revision++;
	return ERR_OK;
}

enum err users_grant_role(struct users *users, const char *name, const char *role)
{
	Authpb__User *user = users_find(users, name);
	char **grown;
	bool found;
	size_t at;

	if (!user)
		return ERR_AUTH_NO_USER;
	if (strcmp(role, USERS_ROOT) != 0 && !users_find_role(users, role))
		return ERR_AUTH_NO_ROLE;
	at = place_of_held(user, role, &found);
	if (found)
		return ERR_OK;
	grown = with(users->arena, user->roles, user->n_roles, at, role);
	if (!grown)
		return no_memory();
	user->roles = grown;
	user->n_roles++;
	users->record->revision++;
	return ERR_OK;
}

enum err users_revoke_role(struct users *users, const char *name, const char *role)
{
	Authpb__User *user = users_find(users, name);
	bool found;
	size_t at;

	if (is_guarded(users, name) && !strcmp(role, USERS_ROOT))
		return ERR_AUTH_BAD_CHANGE;
	if (!user)
		return ERR_AUTH_NO_USER;
	at = place_of_held(user, role, &found);
	if (!found)
		return ERR_AUTH_ROLE_NOT_HELD;
	take_out(user->roles, &user->n_roles, at);
	users->record->revision++;
	return ERR_OK;
}

/* --- roles ------------------------------------------------------------------------------------ */

enum err users_add_role(struct users *users, const char *name)
{
	Kedge__Users__Record *record = users->record;
	Authpb__Role *role, **grown;
	bool found;
	size_t at;

	if (!*name)
		return ERR_AUTH_ROLE_EMPTY;
	if (strlen(name) > USERS_NAME_BYTES_MAX)
		return ERR_REQUEST_TOO_LARGE;
	at = place_of_role(record, name, &found);
	if (found)
		return ERR_AUTH_ROLE_EXISTS;
	role = arena_new(users->arena, Authpb__Role);
	grown = role ? with(users->arena, record->roles, record->n_roles, at, role) : NULL;
	if (!grown)
		return no_memory();
	authpb__role__init(role);
	if (!to_binary(users->arena, bytes_of_string(name), &role->name))
		return no_memory();
	record->roles = grown;
	record->n_roles++;
	record->revision++;
	return ERR_OK;
}

enum err users_delete_role(struct users *users, const char *name)
{
	Kedge__Users__Record *record = users->record;
	bool found;
	size_t at;

	if (is_guarded(users, name))
		return ERR_AUTH_BAD_CHANGE;
	at = place_of_role(record, name, &found);
	if (!found)
		return ERR_AUTH_NO_ROLE;
	take_out(record->roles, &record->n_roles, at);
	for (size_t i = 0; i < record->n_users; i++) {
		Authpb__User *user = record->users[i];

		at = place_of_held(user, name, &found);
		if (found)
			take_out(user->roles, &user->n_roles, at);
	}
	record->revision++;
	return ERR_OK;
}

/* A key alone, [key, end), or [key, the last]. */
static bool is_range(struct bytes key, struct bytes end)
{
	return key.size &&
	       (range_is_single(end) || range_is_open(end) || bytes_compare(key, end) < 0);
}

static bool is_for(const Authpb__Permission *permission, struct bytes key, struct bytes end)
{
	return bytes_equal(of_binary(permission->key), key) &&
	       bytes_equal(of_binary(permission->range_end), end);
}

/* The new one stands behind those of the same key. */
static enum err add_permission(struct arena *arena, Authpb__Role *role,
			       const Authpb__Permission *permission)
{
	struct bytes key = of_binary(permission->key);
	Authpb__Permission *copy = arena_new(arena, Authpb__Permission), **grown;
	size_t at = 0;

	while (at < role->n_keypermission &&
	       bytes_compare(of_binary(role->keypermission[at]->key), key) <= 0)
		at++;
	grown = copy ? with(arena, role->keypermission, role->n_keypermission, at, copy) : NULL;
	if (!grown)
		return no_memory();
	authpb__permission__init(copy);
	copy->permtype = permission->permtype;
	if (!to_binary(arena, key, &copy->key) ||
	    !to_binary(arena, of_binary(permission->range_end), &copy->range_end))
		return no_memory();
	role->keypermission = grown;
	role->n_keypermission++;
	return ERR_OK;
}

enum err users_grant(struct users *users, const char *name, const Authpb__Permission *permission)
{
	Authpb__Permission *same = NULL;
	enum err e = ERR_OK;
	struct bytes key, end;
	Authpb__Role *role;

	if (!permission)
		return ERR_AUTH_NOT_GIVEN;
	key = of_binary(permission->key);
	end = of_binary(permission->range_end);
	if (!is_range(key, end))
		return ERR_AUTH_BAD_CHANGE;
	role = users_find_role(users, name);
	if (!role)
		return ERR_AUTH_NO_ROLE;
	for (size_t i = 0; i < role->n_keypermission && !same; i++)
		if (is_for(role->keypermission[i], key, end))
			same = role->keypermission[i];
	if (same)
		same->permtype = permission->permtype;
	else
		e = add_permission(users->arena, role, permission);
	users->record->revision += !e;
	return e;
}

enum err users_revoke(struct users *users, const char *name, struct bytes key, struct bytes end)
{
	Authpb__Role *role = users_find_role(users, name);
	size_t before;

	if (!role)
		return ERR_AUTH_NO_ROLE;
	before = role->n_keypermission;
	for (size_t i = before;
	     i-- > 0;) /* one that was taken over from an etcd may be there twice */
		if (is_for(role->keypermission[i], key, end))
			take_out(role->keypermission, &role->n_keypermission, i);
	if (role->n_keypermission == before)
		return ERR_AUTH_NOT_GRANTED;
	users->record->revision++;
	return ERR_OK;
}
