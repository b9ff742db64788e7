/* SPDX-License-Identifier: Apache-2.0 */
/* client_wait.h - makes etcd clients wait while a merge is written in several commits.
 *
 * The mark is a state record, so it survives a crash, replicates to a follower, and is undone with
 * its op.  While it is on:
 *
 * - store_client_head() stays at the last revision before the merge.  store_head() moves on.
 * - Ops with an asker, and compactions, get NOT_LEADER and do nothing.  The RPC layer queues such
 *   requests, as it does during a failover.  Alarms and lease renewals are exempt.
 * - No lease expires.  When the wait ends, every lease gets its full TTL again.
 * - No rows are swept, so the state before the merge stays on the disk.
 * - The database has SCHEMA_VERSION_UNFINISHED, which 0.5.0 and older versions refuse to open.
 *
 * Threads: a function that takes a struct apply runs on the writer, the others on any thread. */
#ifndef SHIM_STORE_CLIENT_WAIT_H
#define SHIM_STORE_CLIENT_WAIT_H

#include "shim/store/store.h"

/* The numbers are stored.  Clients wait until every cause has ended. */
enum client_wait_cause { CLIENT_WAIT_RESYNC, CLIENT_WAIT_SPLIT_BRAIN, CLIENT_WAIT_RECOVERY };

/* Call it in the first commit, before its rows.  It does nothing if the cause has begun already. */
enum err client_wait_begin(struct apply *apply, enum client_wait_cause cause);
/* Call it in the last commit.  It does nothing if the cause has not begun. */
enum err client_wait_end(struct apply *apply, enum client_wait_cause cause);

/* These describe the newest published commit. */
bool client_wait_is_on(const struct store *store);
bool client_wait_has(const struct store *store, enum client_wait_cause cause);
/* The seconds since the merge wrote its latest revision, or since the store was opened.  It is 0 if
 * clients do not wait. */
int64_t client_wait_idle_s(const struct store *store);
/* The newest revision that clients may see. */
int64_t store_client_head(const struct store *store);
/* The newest of those revisions that is durable, and so may be sent to other sites. */
int64_t store_client_settled(const struct store *store);
/* From now on, the reader's ranges treat store_client_head() as the head.  They fail with TIMEOUT
 * if a jump of the head has compacted that revision. */
void store_reader_for_clients(struct store_reader *reader);

/* Whether a large merge has just been written, or is being written, so that a slow commit is no
 * evidence of a hung disk.  It is true for one second per MiB, with or without the mark. */
bool store_is_writing_merge(const struct store *store);

/* Like store_room_check(), for a merge that will write `bytes` and their WAL.  If only the merge
 * does not fit, the result is NO_SPACE without an alarm, so the caller has to report it. */
enum err store_room_for(struct store *store, int64_t bytes);

#endif
