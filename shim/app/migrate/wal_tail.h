/* SPDX-License-Identifier: Apache-2.0 */
/* wal_tail.h - whether the database file of a stopped etcd has all that this etcd acknowledged.
 *
 * An etcd answers when a write is in its write-ahead log, and puts it into its database up to
 * 100 ms later; one that was killed leaves the last ones in the log alone.  Only a start of that
 * etcd brings them over: here they are counted, so that nobody misses them unknowingly. */
#ifndef SHIM_APP_MIGRATE_WAL_TAIL_H
#define SHIM_APP_MIGRATE_WAL_TAIL_H

#include "shim/app/migrate/source.h"

/* The source's name is .../member/snap/db; applied: raft's index of the newest entry in it.  Adds a
 * remark when something is missing, or may be. */
void wal_tail_look(struct source *source, int64_t applied);

#endif
