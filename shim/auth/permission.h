/* SPDX-License-Identifier: Apache-2.0 */
/* permission.h - each user's permissions.  They are computed from the auth record once for each
 * change, and checked for each request.
 *
 * The read ranges and the write ranges of each role are merged.  As in etcd, a request may span
 * several roles of its user: read access to [a, c) through one role and to [b, e) through another
 * permits a read of [a, e).  Nothing is stored per user, so a role costs the same memory however
 * many users have it.
 *
 * Ownership: everything is in the arena of the users, which must outlive the permissions.
 * Threads: the permissions are immutable, so any thread may check them.
 * Errors: etcd's errors, in the order of its checks (isOpPermitted() and IsAdminPermitted() in
 * server/auth/store.go).  While authentication is disabled, every check passes. */
#ifndef SHIM_AUTH_PERMISSION_H
#define SHIM_AUTH_PERMISSION_H

#include "api/op.h"
#include "shim/auth/users.h"

enum permission_kind { MAY_READ, MAY_WRITE, MAY_KINDS };

struct permission_role; /* the merged ranges of one role */

struct permission {
	struct users users;
	struct permission_role **roles; /* in the order of the record's roles */
};

/* The result points into the role.  NULL when out of memory. */
struct permission_role *permission_role_new(struct arena *arena, const Authpb__Role *role);

/* Checks access to a range, given as in a request.  If the end is not above the key, the range is
 * empty, and only the key is checked.  etcd's answer then depends on the shape of its interval
 * tree. */
enum err permission_check_range(const struct permission *permissions, const struct asker *asker,
				enum permission_kind what, struct bytes key, struct bytes end);
/* Checks, after a read, that the user was authenticated at the current auth revision. */
enum err permission_check_revision(const struct permission *permissions, const struct asker *asker);
/* Checks that the user has the role root. */
enum err permission_check_root(const struct permission *permissions, const struct asker *asker);

#endif
