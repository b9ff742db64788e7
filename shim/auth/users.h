/* SPDX-License-Identifier: Apache-2.0 */
/* users.h - etcd's users and roles, and the rules for changing them.
 *
 * All users and roles form one state record, USERS_RECORD.  The store commits it with the change,
 * replicates it to the other member of a pair, and includes it in snapshots.  A release that does
 * not know the record preserves it.  A store without the record has no users, like a new etcd.
 *
 * A change calls one of the functions below on a draft of the record, and then writes the draft.
 * After an error, discard the draft.  A function never modifies a user or role in place: it
 * replaces the entry with a copy.  Unchanged entries can therefore be recognized by their address
 * (users_cache.h).  permission.h decides who may do what.
 *
 * Ownership: everything is in the arena.  Arguments are copied, except for the names and keys of
 * requests, which must stay valid until users_write().
 * Errors: a change returns etcd's errors in etcd's order (server/auth/store.go).  An undecodable
 * record is DAMAGED.
 * Limits: users_write() returns REQUEST_TOO_LARGE above STATE_VALUE_BYTES_MAX. */
#ifndef SHIM_AUTH_USERS_H
#define SHIM_AUTH_USERS_H

#include "shim/base/arena.h"
#include "shim/base/buffer.h"
#include "shim/base/err.h"

#include "api/proto/users.pb-c.h"

#define USERS_RECORD "users"
#define USERS_NAME_BYTES_MAX 32768 /* the longest key of etcd's database */
/* The name of the user that must exist before authentication is enabled, and of the role that has
 * all permissions. */
#define USERS_ROOT "root"

struct users {
	struct arena *arena;
	Kedge__Users__Record *record; /* only this module modifies the record */
};

/* Decodes a stored record.  Empty bytes give a record without users. */
enum err users_read(struct users *users, struct arena *arena, struct bytes record);
enum err users_write(const struct users *users, struct buffer *out);
/* A copy that can be changed without affecting `users`, whose entries it shares. */
enum err users_draft(const struct users *users, struct arena *arena, struct users *ret_draft);

/* These two return whether the user or role exists.  ret_at is its index in the record, or the
 * index at which it would be inserted. */
bool users_place(const struct users *users, const char *name, size_t *ret_at);
bool users_place_role(const struct users *users, const char *name, size_t *ret_at);
/* The index at which the role is, or would be, in the user's list of roles. */
size_t users_place_held(const Authpb__User *user, const char *role, bool *ret_found);
/* The name of one entry of record->users or record->roles. */
struct bytes users_name_at(const void *list, size_t at);
/* These two return NULL if the name is unknown. */
Authpb__User *users_find(const struct users *users, const char *name);
Authpb__Role *users_find_role(const struct users *users, const char *name);
bool users_has_role(const Authpb__User *user, const char *role);

/* --- changes ----------------------------------------------------------------------------------
 *
 * Each change increments the record's revision, except for users_enable().  As in etcd, repeating
 * users_enable(), users_disable() or users_grant_role() succeeds and changes nothing. */

enum err users_enable(struct users *users);
enum err users_disable(struct users *users);

/* hash: a bcrypt hash, "$2a$...".  It is ignored if no_password is true. */
enum err users_add(struct users *users, const char *name, struct bytes hash, bool no_password);
enum err users_delete(struct users *users, const char *name);
enum err users_set_hash(struct users *users, const char *name, struct bytes hash);
/* Gives root this password hash, even if root was added without a password. */
enum err users_reset_root(struct users *users, struct bytes hash);
enum err users_grant_role(struct users *users, const char *name, const char *role);
enum err users_revoke_role(struct users *users, const char *name, const char *role);

enum err users_add_role(struct users *users, const char *name);
/* Also revokes the role from all users. */
enum err users_delete_role(struct users *users, const char *name);
/* Replaces a permission for the same range.  (etcd keeps both if another range of the role starts
 * with the same key.) A NULL permission is the error AUTH_NOT_GIVEN. */
enum err users_grant(struct users *users, const char *role, const Authpb__Permission *permission);
/* Revokes the permission for exactly this range. */
enum err users_revoke(struct users *users, const char *role, struct bytes key, struct bytes end);

/* Asserts the rules above for a draft to which one change was applied successfully. */
void users_assert_change(const struct users *before, const struct users *draft);

#endif
