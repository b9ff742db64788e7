/* SPDX-License-Identifier: Apache-2.0 */
/* rewrite.h - the two ways in which a defragmentation rewrites the database.
 *
 * Normally the data is written once, to a new file that is then renamed over the database.  Reads
 * continue, except during the rename.  The WAL is durably empty at that time, so a crash leaves
 * either file complete.  A program that has the old file open would keep it, and would no longer
 * see new writes.  In that case, or if the file cannot be replaced (successor.h), SQLite rewrites
 * the database in place, which writes the data three times.
 *
 * Threads: the writer's, between commits.
 * Errors: an error after the rename stops the store.  Any other leaves the database as it was. */
#ifndef SHIM_STORE_WRITE_REWRITE_H
#define SHIM_STORE_WRITE_REWRITE_H

#include "shim/base/err.h"

struct writer;

/* Who else has the database open, apart from the store's readers between their transactions. */
enum rewrite_users {
	REWRITE_NO_USERS,
	REWRITE_IDLE_USERS,
	REWRITE_READERS, /* a read transaction is open, in any process */
};

enum rewrite_users rewrite_find_users(struct writer *writer);
/* Returns AGAIN if the file cannot be replaced, or if it has got another user meanwhile. */
enum err rewrite_to_new_file(struct writer *writer);
/* Returns AGAIN if the new pages are committed, but a reader delays checkpoint_clear_wal(). */
enum err rewrite_in_place(struct writer *writer);

#endif
