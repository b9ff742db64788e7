/* SPDX-License-Identifier: Apache-2.0 */
/* accounts.h - finds users and groups.  Use it instead of getpwnam() and its relatives.
 *
 * The C library of the static binary reads only /etc/passwd and /etc/group.  For other sources,
 * such as sssd or systemd, these functions run the machine's `getent`.
 *
 * Ownership: a result is valid until the next call.  Threads: the caller must be the only one.
 * Errors: NULL or false if there is no such account. */
#ifndef DEPLOY_MACHINE_SYSTEM_ACCOUNTS_H
#define DEPLOY_MACHINE_SYSTEM_ACCOUNTS_H

#include <pwd.h>
#include <stdbool.h>

const struct passwd *accounts_user_named(const char *name);
const struct passwd *accounts_user(uid_t uid);
bool accounts_group_named(const char *name, gid_t *ret_gid);
/* Returns the number of groups, which include the primary one.  `user` stays valid. */
int accounts_groups_of(const struct passwd *user, gid_t *ret_groups, int count_max);

#endif
