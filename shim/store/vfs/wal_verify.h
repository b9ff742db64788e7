/* SPDX-License-Identifier: Apache-2.0 */
/* wal_verify.h - verifies the frames that a checkpoint is about to copy.
 *
 * SQLite verifies frames only in recovery.  A checkpoint would replace an intact page with a
 * damaged one, which would get a valid page checksum, and would then discard the WAL.  All frames
 * are verified before the first write, so a repair finds a consistent database file.  A damaged
 * frame is harmless if a later frame of the checkpoint replaces its page.
 *
 * Threads: the connection's.  Errors: SQLite's codes; SQLITE_CORRUPT for a damaged frame. */
#ifndef SHIM_STORE_VFS_WAL_VERIFY_H
#define SHIM_STORE_VFS_WAL_VERIFY_H

#include <sqlite3.h>
#include <stdint.h>

/* Call it at SQLITE_FCNTL_CKPT_START, with the system's files and the start of the WAL index. */
int wal_verify(sqlite3_file *database, sqlite3_file *wal, const volatile uint32_t *index);

#endif
