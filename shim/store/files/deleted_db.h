/* SPDX-License-Identifier: Apache-2.0 */
/* deleted_db.h - saves a database that was deleted while the server had it open.
 *
 * The open file may be the only copy, and the kernel discards it when the server closes it.  So a
 * server that stops copies the file and its WAL to kedge.db.former-N/, from where the next start
 * takes them (saved_db.h).  A crash still loses them.
 *
 * Ownership: deleted_db_open() .. deleted_db_save().  Threads: the owner of the stopped store.
 * Errors: only a line in the log. */
#ifndef SHIM_STORE_FILES_DELETED_DB_H
#define SHIM_STORE_FILES_DELETED_DB_H

#include "shim/store/files/place.h"

struct deleted_db {
	int database; /* -1: the database was not deleted */
	int wal;      /* -1: there is none */
};

/* Duplicates SQLite's descriptors, so call it before the last connection is closed. */
struct deleted_db deleted_db_open(const struct place *place, const char *db_path);
/* Call it after the last connection is closed, when the files no longer change. */
void deleted_db_save(struct deleted_db *deleted, const char *data_dir);

#endif
