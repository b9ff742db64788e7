/* SPDX-License-Identifier: Apache-2.0 */
/* saved_db.h - puts back the copy of a deleted database that the server saved at its last stop.
 *
 * That copy has every write (deleted_db.h), so it is better than a peer's data or a snapshot.
 * Other kept databases have similar names, so the file kedge.saved identifies the copy.  It has a
 * line with the name of the copy's directory, and then the content of kedge.seen at that stop.
 *
 * The copy is used only while kedge.seen still agrees, which excludes a reset and a later run of
 * an older release.  Each start, repair and restore removes kedge.saved.
 *
 * Threads: one.  The caller has locked the data directory, unless a function says otherwise.
 * Errors: in `problem`.  After an error or a crash, the copy is complete in one of its two places,
 * and the next call continues. */
#ifndef SHIM_STORE_FILES_SAVED_DB_H
#define SHIM_STORE_FILES_SAVED_DB_H

#include "shim/base/problem.h"

#define SAVED_DB_NAME "kedge.saved"

/* Records that the copy will be in `directory`, a subdirectory of the data directory.  Call it
 * first, so that no crash leaves a complete copy without the record.  A failure is logged. */
void saved_db_record(const char *data_dir, const char *directory);

/* Whether saved_db_put_back() would use a copy.  It needs no lock. */
bool saved_db_is_due(const char *data_dir);
/* Whether the next start finds a database, either in its place or as that copy. */
bool saved_db_or_database_exists(const char *data_dir);
/* Moves the copy into place if the database is missing, and then forgets it in any case. */
enum err saved_db_put_back(const char *data_dir, char problem[PROBLEM_BYTES]);
/* The same for a caller that has not locked the directory. */
enum err saved_db_lock_and_put_back(const char *data_dir, char problem[PROBLEM_BYTES]);

#endif
