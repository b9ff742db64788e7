/* SPDX-License-Identifier: Apache-2.0 */
/* in_sync.h - lets another process find out whether a member's database is current, so that a
 * backup can say when it is not.
 *
 * The server holds a lock on DATA_DIR/pair while it is the leader or a follower that is in sync.
 * The lock costs no write and ends with the process.  Without the lock, the state file decides.
 *
 * Threads: any.  Errors: without the lock a database counts as possibly behind. */
#ifndef SHIM_PAIR_REPLICATION_IN_SYNC_H
#define SHIM_PAIR_REPLICATION_IN_SYNC_H

#include <stdbool.h>

/* For the server.  The next two functions accept the -1 of a failed in_sync_open(). */
int in_sync_open(const char *data_dir);
void in_sync_set(int fd, bool is_in_sync);
void in_sync_close(int fd);

/* Why a backup that starts now may lack acknowledged writes, and what to do.  NULL: it will be
 * complete, or the directory is in no pair.  The text is static. */
const char *in_sync_backup_warning(const char *data_dir);

#endif
