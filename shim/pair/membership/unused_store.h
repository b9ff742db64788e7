/* SPDX-License-Identifier: Apache-2.0 */
/* unused_store.h - whether a data directory holds a database to which nothing was ever written.
 *
 * A server may be running on the directory.  Threads: any. */
#ifndef SHIM_PAIR_MEMBERSHIP_UNUSED_STORE_H
#define SHIM_PAIR_MEMBERSHIP_UNUSED_STORE_H

#include <stdbool.h>

/* True only for a readable database at revision 1 without keys, leases, users or other records.
 * The calling process must not have the database open. */
bool unused_store_is_in(const char *data_dir);
/* False if there is no database, or one that certainly has no key, lease or record.
 * The calling process must not have the database open. */
bool unused_store_may_have_data(const char *data_dir);
/* Whether the database that this process has open has no key, lease or record. */
bool unused_store_is_empty_while_open(const char *data_dir);
/* Deletes a database that has passed one of these checks.  The caller has locked the directory. */
void unused_store_remove(const char *data_dir);

#endif
