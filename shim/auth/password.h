/* SPDX-License-Identifier: Apache-2.0 */
/* password.h - etcd's password hashes: bcrypt, "$2a$10$...".
 *
 * Hashing is slow on purpose: about 60 ms at cost 10, and twice as long for each step above.  Never
 * call these functions on a thread that other requests wait for.
 *
 * Threads: any.  Errors: AUTH_LONG_PASSWORD, NOMEM. */
#ifndef SHIM_AUTH_PASSWORD_H
#define SHIM_AUTH_PASSWORD_H

#include "shim/base/bytes.h"
#include "shim/base/err.h"

#define PASSWORD_BYTES_MAX 72 /* bcrypt ignores further bytes */
#define PASSWORD_HASH_BYTES 64
#define PASSWORD_COST_MIN 4
#define PASSWORD_COST_MAX 31
#define PASSWORD_COST_DEFAULT 10

enum err password_hash(const char *password, int cost, char ret_hash[PASSWORD_HASH_BYTES]);

/* Returns AUTH_FAILED if the password is wrong or the hash is malformed. */
enum err password_check(const char *password, const char *hash);

#endif
