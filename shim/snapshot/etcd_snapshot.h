/* SPDX-License-Identifier: Apache-2.0 */
/* etcd_snapshot.h - reads a snapshot in etcd's format, from etcd or kedge, for restore and repair.
 *
 * Ownership: etcd_snapshot_open() .. etcd_snapshot_close().  Threads: one.
 * Memory: an index of the keys, as large as a server's.  Errors: described in `problem`. */
#ifndef SHIM_SNAPSHOT_ETCD_SNAPSHOT_H
#define SHIM_SNAPSHOT_ETCD_SNAPSHOT_H

#include "shim/store/db/conn.h"
#include "shim/store/sync.h"

struct etcd_snapshot;

/* Returns whether the file begins like a bbolt file, and false if it cannot be read. */
bool etcd_snapshot_is_one(const char *path);

/* Reads and verifies the whole file. */
enum err etcd_snapshot_open(const char *path, struct etcd_snapshot **ret_snapshot,
			    char problem[STORE_PROBLEM_BYTES]);
void etcd_snapshot_close(struct etcd_snapshot *snapshot);

struct snapshot_status etcd_snapshot_status(const struct etcd_snapshot *snapshot);
int64_t etcd_snapshot_compacted(const struct etcd_snapshot *snapshot);
/* Returns true if etcd has written to a snapshot from kedge.  Its sync metadata is then
 * discarded. */
bool etcd_snapshot_forgets(const struct etcd_snapshot *snapshot);
/* Writes a notice to `problem` if a restore discards anything. */
void etcd_snapshot_remark(const struct etcd_snapshot *snapshot, char problem[STORE_PROBLEM_BYTES]);
/* Calls fn for each state record, and ignores its result. */
enum err etcd_snapshot_scan_state(struct etcd_snapshot *snapshot, state_visit_fn *fn, void *context,
				  char problem[STORE_PROBLEM_BYTES]);

/* Copies the leases, the state records and the rows.  Without with_history, it copies only the rows
 * that a read at the newest revision needs. */
enum err etcd_snapshot_copy(struct etcd_snapshot *snapshot, struct conn *target, bool with_history,
			    char problem[STORE_PROBLEM_BYTES]);

#endif
