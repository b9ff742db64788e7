/* SPDX-License-Identifier: Apache-2.0 */
/* users_change.c - the changes of users.h; users.c reads, writes and searches the record. */
#include "shim/auth/users.h"

#include <string.h>

/* --- sorted lists of pointers in the arena ---------------------------------------------------- */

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

/* Returns a copy of the list with the item inserted, or NULL when out of memory. */
static void *insert_copy(struct arena *arena, const void *list, size_t count, size_t at,
			 const void *item)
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

/* A copy of the list; NULL when out of memory. */
static void *copy_list(struct arena *arena, const void *list, size_t count)
{
	void *copy = arena_alloc(arena, count * sizeof(void *));

	return copy && count ? memcpy(copy, list, count * sizeof(void *)) : copy;
}

static void remove_at(void *list, size_t *count, size_t at)
{
	char *place = (char *)list + at * sizeof(void *);

	(*count)--;
	memmove(place, place + sizeof(void *), (*count - at) * sizeof(void *));
}

static enum err no_memory(void)
{
	return fault(ERR_NOMEM, "a change to users or roles");
}

/* --- copy on write ---------------------------------------------------------------------------- */

enum err users_draft(const struct users *users, struct arena *arena, struct users *ret_draft)
{
	Kedge__Users__Record *record = arena_new(arena, Kedge__Users__Record);

	if (!record)
		return no_memory();
	*record = *users->record;
	record->users = copy_list(arena, record->users, record->n_users);
	record->roles = copy_list(arena, record->roles, record->n_roles);
	if (!record->users || !record->roles)
		return no_memory();
	*ret_draft = (struct users){arena, record};
	return ERR_OK;
}

/* Replaces the user at this index with a copy that may be modified; NULL when out of memory. */
static Authpb__User *edit_user(struct users *users, size_t at)
{
	Authpb__User *user = arena_new(users->arena, Authpb__User);

	if (!user)
		return NULL;
	*user = *users->record->users[at];
	user->roles = copy_list(users->arena, user->roles, user->n_roles);
	if (!user->roles)
		return NULL;
	users->record->users[at] = user;
	return user;
}

/* The same for a role.  The copy shares the permissions themselves with the original. */
static Authpb__Role *edit_role(struct users *users, size_t at)
{
	Authpb__Role *role = arena_new(users->arena, Authpb__Role);

	if (!role)
		return NULL;
	*role = *users->record->roles[at];
	role->keypermission = copy_list(users->arena, role->keypermission, role->n_keypermission);
	if (!role->keypermission)
		return NULL;
	users->record->roles[at] = role;
	return role;
}

/* --- enabling and disabling ------------------------------------------------------------------- */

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

/* While authentication is enabled, the user root and the role root cannot be removed. */
static bool is_protected(const struct users *users, const char *name)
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
	grown = user ? insert_copy(users->arena, record->users, record->n_users, at, user) : NULL;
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

	if (is_protected(users, name))
		return ERR_AUTH_BAD_CHANGE;
	if (!users_place(users, name, &at))
		return ERR_AUTH_NO_USER;
	remove_at(users->record->users, &users->record->n_users, at);
	users->record->revision++;
	return ERR_OK;
}

enum err users_set_hash(struct users *users, const char *name, struct bytes hash)
{
	Authpb__User *user;
	size_t at;

	if (!users_place(users, name, &at))
		return ERR_AUTH_NO_USER;
	user = edit_user(users, at);
	if (user && user->options && user->options->no_password)
		hash = bytes_of("", 0);
	if (!user || !to_binary(users->arena, hash, &user->password))
		return no_memory();
	users->record->revision++;
	return ERR_OK;
}

enum err users_reset_root(struct users *users, struct bytes hash)
{
	Authpb__User *root;
	size_t at;

	if (!users_place(users, USERS_ROOT, &at))
		return ERR_AUTH_NO_ROOT_USER;
	root = edit_user(users, at);
	if (!root || !to_binary(users->arena, hash, &root->password))
		return no_memory();
	if (root->options && root->options->no_password)
		root->options = NULL;
	users->record->revision++;
	return ERR_OK;
}

enum err users_grant_role(struct users *users, const char *name, const char *role)
{
	Authpb__User *user;
	size_t place, at;
	char **grown;
	bool found;

	if (!users_place(users, name, &place))
		return ERR_AUTH_NO_USER;
	if (strcmp(role, USERS_ROOT) != 0 && !users_find_role(users, role))
		return ERR_AUTH_NO_ROLE;
	at = users_place_held(users->record->users[place], role, &found);
	if (found)
		return ERR_OK;
	user = edit_user(users, place);
	grown = user ? insert_copy(users->arena, user->roles, user->n_roles, at, role) : NULL;
	if (!grown)
		return no_memory();
	user->roles = grown;
	user->n_roles++;
	users->record->revision++;
	return ERR_OK;
}

/* Revokes the role from the user at this index. */
static enum err revoke_role(struct users *users, size_t place, const char *role)
{
	bool found;
	size_t at = users_place_held(users->record->users[place], role, &found);
	Authpb__User *user;

	if (!found)
		return ERR_AUTH_ROLE_NOT_HELD;
	user = edit_user(users, place);
	if (!user)
		return no_memory();
	remove_at(user->roles, &user->n_roles, at);
	return ERR_OK;
}

enum err users_revoke_role(struct users *users, const char *name, const char *role)
{
	size_t place;
	enum err e;

	if (is_protected(users, name) && !strcmp(role, USERS_ROOT))
		return ERR_AUTH_BAD_CHANGE;
	if (!users_place(users, name, &place))
		return ERR_AUTH_NO_USER;
	e = revoke_role(users, place, role);
	users->record->revision += !e;
	return e;
}

/* --- roles ------------------------------------------------------------------------------------ */

enum err users_add_role(struct users *users, const char *name)
{
	Kedge__Users__Record *record = users->record;
	Authpb__Role *role, **grown;
	size_t at;

	if (!*name)
		return ERR_AUTH_ROLE_EMPTY;
	if (strlen(name) > USERS_NAME_BYTES_MAX)
		return ERR_REQUEST_TOO_LARGE;
	if (users_place_role(users, name, &at))
		return ERR_AUTH_ROLE_EXISTS;
	role = arena_new(users->arena, Authpb__Role);
	grown = role ? insert_copy(users->arena, record->roles, record->n_roles, at, role) : NULL;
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
	size_t at;

	if (is_protected(users, name))
		return ERR_AUTH_BAD_CHANGE;
	if (!users_place_role(users, name, &at))
		return ERR_AUTH_NO_ROLE;
	for (size_t i = 0; i < record->n_users; i++)
		if (revoke_role(users, i, name) == ERR_NOMEM)
			return ERR_NOMEM;
	remove_at(record->roles, &record->n_roles, at);
	record->revision++;
	return ERR_OK;
}

/* A valid range is one key, [key, end), or all keys from `key` on. */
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

/* Inserts the permission in key order, after any others with the same key. */
static enum err add_permission(struct arena *arena, Authpb__Role *role,
			       const Authpb__Permission *permission)
{
	struct bytes key = of_binary(permission->key);
	Authpb__Permission *copy = arena_new(arena, Authpb__Permission), **grown;
	size_t at = 0;

	while (at < role->n_keypermission &&
	       bytes_compare(of_binary(role->keypermission[at]->key), key) <= 0)
		at++;
	grown = copy ? insert_copy(arena, role->keypermission, role->n_keypermission, at, copy)
		     : NULL;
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

static enum err set_type(struct arena *arena, Authpb__Permission **slot,
			 Authpb__Permission__Type type)
{
	Authpb__Permission *copy = arena_new(arena, Authpb__Permission);

	if (!copy)
		return no_memory();
	*copy = **slot;
	copy->permtype = type;
	*slot = copy;
	return ERR_OK;
}

enum err users_grant(struct users *users, const char *name, const Authpb__Permission *permission)
{
	struct bytes key, end;
	size_t place, at = 0;
	Authpb__Role *role;
	enum err e;

	if (!permission)
		return ERR_AUTH_NOT_GIVEN;
	key = of_binary(permission->key);
	end = of_binary(permission->range_end);
	if (!is_range(key, end))
		return ERR_AUTH_BAD_CHANGE;
	if (!users_place_role(users, name, &place))
		return ERR_AUTH_NO_ROLE;
	role = edit_role(users, place);
	if (!role)
		return no_memory();
	while (at < role->n_keypermission && !is_for(role->keypermission[at], key, end))
		at++;
	if (at < role->n_keypermission)
		e = set_type(users->arena, &role->keypermission[at], permission->permtype);
	else
		e = add_permission(users->arena, role, permission);
	users->record->revision += !e;
	return e;
}

enum err users_revoke(struct users *users, const char *name, struct bytes key, struct bytes end)
{
	size_t place, before;
	Authpb__Role *role;

	if (!users_place_role(users, name, &place))
		return ERR_AUTH_NO_ROLE;
	role = edit_role(users, place);
	if (!role)
		return no_memory();
	before = role->n_keypermission;
	for (size_t i = before; i-- > 0;) /* an imported role may have duplicates */
		if (is_for(role->keypermission[i], key, end))
			remove_at(role->keypermission, &role->n_keypermission, i);
	if (role->n_keypermission == before)
		return ERR_AUTH_NOT_GRANTED;
	users->record->revision++;
	return ERR_OK;
}
