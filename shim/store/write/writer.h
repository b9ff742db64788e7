/* SPDX-License-Identifier: Apache-2.0 */
/* writer.h - the one thread that writes: takes what waits, commits it as a group, publishes,
 * answers; between commits it revokes leases that are due and sweeps behind compactions.
 *
 * Ownership: writer_new() takes the connection.  Threads: new and free before the thread starts and
 * after it ended.
 * Errors: a full disk is an answer; every other failure of a commit stops the store. */
#ifndef SHIM_STORE_WRITE_WRITER_H
#define SHIM_STORE_WRITE_WRITER_H

#include "shim/base/pulse.h"
#include "shim/store/db/checkpoint.h"
#include "shim/store/write/answers.h"
#include "shim/store/write/batch.h"
#include "shim/store/write/batch_size.h"
#include "shim/store/write/commit.h"
#include "shim/store/write/compact.h"
#include "shim/store/write/defragment.h"
#include "shim/store/write/reclaim.h"
#include "shim/store/write/usage.h"

struct writer {
	struct store *store;
	struct conn conn;
	struct checkpoint checkpoint;
	struct batch batch;
	struct commit commit;
	struct batch_size sizing;
	struct sweeper sweeper;
	struct reclaimer reclaimer;
	struct defragment defragment;
	struct conn_gate readers;
	struct op_answers answers;
	struct disk_usage usage;
	pthread_t thread;
	struct pulse pulse;
	bool started;
	bool has_published; /* since the consent hooks were told */

	struct inbox_node *waiting; /* taken from the inbox, not yet in a batch */
	int64_t expire_from_ns; /* no expiry before: at most one tick of leases per LEASE_TICK_MS */
	int64_t sweep_from_ns;
	struct {
		unsigned count; /* in a row */
		int64_t pages;	/* of the WAL at the latest one */
		int64_t retry_ns;
	} failed_folds;
	int64_t due[LEASE_EXPIRE_PER_TICK];
};

/* Moves *conn into the writer. */
enum err writer_new(struct store *store, struct conn *conn, int64_t swept,
		    struct writer **ret_writer);
void writer_free(struct writer *writer);
enum err writer_start(struct writer *writer);
/* Does what is to be done now on the caller's thread; only without a thread of its own. */
void writer_turn(struct writer *writer);
/* After the inbox was closed; a writer without a thread finishes what is queued. */
void writer_join(struct writer *writer);

/* Puts what was committed into the cache of values; ahead of writer_publish(). */
void writer_keep_values(struct writer *writer);
/* Tells the committed batch to readers, watchers, pins and figures, and forgets it. */
void writer_publish(struct writer *writer);
/* Notes what clients have seen (seen.h), once they were answered. */
void writer_remember(struct writer *writer);

#endif
