/* SPDX-License-Identifier: Apache-2.0 */
/* writer.h - the one thread that writes: takes what waits, commits it as a group, publishes,
 * answers; between commits it revokes leases that are due and sweeps behind compactions.
 *
 * Ownership: writer_new() takes the connection.  Threads: new and free before the thread starts and
 * after it ended.
 * Errors: a full disk is an answer; every other failure of a commit stops the store. */
#ifndef SHIM_STORE_WRITER_H
#define SHIM_STORE_WRITER_H

#include "shim/store/batch.h"
#include "shim/store/checkpoint.h"
#include "shim/store/commit.h"
#include "shim/store/compact.h"
#include "shim/store/crowd.h"

struct writer {
	struct store *store;
	struct conn conn;
	struct checkpoint checkpoint;
	struct batch batch;
	struct commit commit;
	struct crowd crowd;
	struct sweeper sweeper;
	pthread_t thread;
	bool started;
	bool has_answered;  /* since the listener was told */
	bool has_published; /* ... since others were */

	struct inbox_node *waiting;  /* taken from the inbox, not yet in a batch */
	struct inbox_node *physical; /* compactions that are answered when swept */
	int64_t expire_from_ns; /* no expiry before: at most one tick of leases per LEASE_TICK_MS */
	int64_t sweep_from_ns;
	int64_t room_from_ns; /* when the disk's room is looked at again */
	int64_t free_pages;   /* of the database, counted at the end of the newest batch */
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

/* Answers all with one outcome, or each with its own where e is OK. */
void writer_answer_all(struct writer *writer, struct inbox_node *ops, enum err e);
#define FAILED_WRITE "stopping the store: a disk write failed"
#define FAILED_CONSENT                                                                             \
	"stopping the store: cannot determine whether the latest writes were replicated"
/* Only a restart knows what holds now: the store stops. */
void writer_fail(struct writer *writer, const char *message, enum err e);

/* The sizes of the file, for quota and Status; from the thread that owns the connection.  A group
 * counts free pages in its transaction, and takes the rest from its COMMIT. */
enum err writer_measure(struct writer *writer);
enum err writer_count_free(struct writer *writer);
void writer_note_size(struct writer *writer);
/* Where the disk may be full: then the log is folded at once, for deletes need room, too. */
void writer_look_at_room(struct writer *writer);

#endif
