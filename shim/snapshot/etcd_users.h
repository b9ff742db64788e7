/* SPDX-License-Identifier: Apache-2.0 */
/* etcd_users.h - converts between kedge's record of users (shim/auth/users.h) and etcd's buckets
 * auth, authUsers and authRoles.
 *
 * The layout follows etcd's server/storage/schema/auth.go.
 * Threads: one.  Errors: NOMEM; DAMAGED, described in `problem`. */
#ifndef SHIM_SNAPSHOT_ETCD_USERS_H
#define SHIM_SNAPSHOT_ETCD_USERS_H

#include "shim/auth/users.h"
#include "shim/snapshot/bolt.h"
#include "shim/snapshot/bolt_tree.h"

/* Returns the encoded record.  It is empty if the file's users and roles were never changed. */
enum err etcd_users_read(struct bolt *bolt, struct buffer *ret_record,
			 char problem[STORE_PROBLEM_BYTES]);

/* Each of these fills one bucket. */
enum err etcd_users_put_auth(const struct users *users, struct bolt_tree *tree);
enum err etcd_users_put_roles(const struct users *users, struct bolt_tree *tree);
enum err etcd_users_put_users(const struct users *users, struct bolt_tree *tree);

#endif
