/* SPDX-License-Identifier: Apache-2.0 */
/* stream.h - one history in two stores: whatever one box commits goes to the other, under the same
 * revisions, and is shown when both have it.
 *
 *     leader     run ops -> ship -> COMMIT -> wait for "I have it" -> publish, answer -> "settled"
 *                             |                     ^                                       |
 *     follower              replay -> COMMIT -> "I have it", wait ---------------------> publish
 *
 * Of a long group the follower gets rows while the leader still runs its ops, and begins with them.
 * It commits when it has the whole group, which comes after the last op.
 *
 * What the store may do follows from the role (rules.h), which the conductor sets:
 *
 * | role    | groups of this box                       | groups of the other    | callback     |
 * |---------|------------------------------------------|------------------------|--------------|
 * | WAITS   | are held; one on the disk stays unshown  | are dropped            | on_rest      |
 * | ALONE   | own disk is enough until on_in_step(),   | are dropped            | on_in_step   |
 * |         | then both until the session is over      |                        |              |
 * | LEADS   | both, always                             | are dropped            |              |
 * | RESTS   | the one under way is settled, no other   | are dropped            | on_rest      |
 * | JOINS,  | are refused: ERR_NOT_LEADER              | are taken, from the    | on_copied    |
 * | FOLLOWS |                                          | newest common revision |              |
 *
 * A box that joins tells the other which terms it knows: a term is a turn and who led in it, and
 * the database has the revisions at which the last STREAM_TERMS_MAX began.  Where what it has is
 * the beginning of the leader's history, and the rest is there and at most STREAM_CATCH_UP_BYTES,
 * it gets that in one transaction, then each group.  Else it gets a full copy, which lies beside
 * its database until the process begins anew (adopt_copy.h).
 *
 * Ownership: stream_new(); store_open() with stream_consent(); line_new() with stream_receiver();
 * stream_open(); store_start(); ... stream_end_line(); line_free(); store_stop(); stream_free();
 * store_close().
 * Threads: the consent is the writer's, all else and all callbacks are on the line's loop.
 * Errors: a group that neither can take back nor settle stops the store (FAILED_CONSENT), and the
 * process begins anew. */
#ifndef SHIM_PAIR_STREAM_H
#define SHIM_PAIR_STREAM_H

#include "shim/pair/line.h"
#include "shim/pair/rules.h"
#include "shim/store/store.h"

#define STREAM_TERMS_MAX 64
#define STREAM_CATCH_UP_BYTES (64LL * 1024 * 1024)

struct stream;

struct stream_config {
	uint8_t box;	      /* 0: the first, 1: the second */
	const char *data_dir; /* stays; a full copy is written there */
	/* Nothing is under way to the disk any more, and it has `head`: see rules_at_rest().  Comes
	 * once for each time that WAITS or RESTS was set. */
	void (*on_rest)(void *context, int64_t head);
	/* See rules_in_step(). */
	void (*on_in_step)(void *context);
	/* A full copy is complete, and nothing else will be taken: the process is to begin anew. */
	void (*on_copied)(void *context);
	/* This leader's disk refused a group that the other may have: it is to begin anew.  Until
	 * then nothing is written. */
	void (*on_doubt)(void *context, enum err e);
	void *context;
};

enum err stream_new(const struct stream_config *config, struct stream **ret_stream);
void stream_free(struct stream *stream);

struct store_consent stream_consent(struct stream *stream);  /* for store_config */
struct line_receiver stream_receiver(struct stream *stream); /* for LINE_STREAM */

/* Before store_start().  The role is WAITS.  `loop` is the line's. */
enum err stream_open(struct stream *stream, struct store *store, struct line *line,
		     struct loop *loop);

/* Before any role: rows from here on are of no term (struct pair_facts).  A box that joins with
 * them gets a full copy; one that leads ends the term before them. */
void stream_has_strange(struct stream *stream, int64_t from);

/* After the facts are on the disk, and before the other is told.  `turn` is facts.turn: where it is
 * new, ALONE begins a term.  Leases run in ALONE, LEADS and RESTS (store_lead()). */
void stream_set_role(struct stream *stream, enum pair_role role, uint64_t turn);
/* The session is over and the rules know it (rules_silent(), rules_linked()): who is ALONE waits
 * for nobody any more. */
void stream_lost(struct stream *stream);

/* The line is about to be freed.  The store may still work: what the other must have is held. */
void stream_end_line(struct stream *stream);

/* For how long the writer has been in a COMMIT; any thread. */
int64_t stream_stalled_ms(const struct stream *stream);

struct stream_state {
	int64_t head;	/* on this disk, shown or not */
	int64_t common; /* ... and settled; after a start all but the newest group */
	int64_t other;	/* at a leader: what the other has on its disk; -1: not in step */
	int64_t copied_rows, copied_bytes; /* of a catching up or a copy under way; 0: none is */
	double settle_seconds; /* sum of what leaders waited for the other after their own COMMIT */
	uint64_t settled;      /* groups */
	/* This process has begun a term or has been in sync, so no restore can lie in between. */
	bool is_continuous;
	bool writes_newest_term; /* it leads, and the database has the record of its term */
};
struct store_reader *stream_reader(struct stream *stream); /* for use on the line's loop */
void stream_state(struct stream *stream, struct stream_state *ret_state);

#endif
