/* SPDX-License-Identifier: Apache-2.0 */
/* replication_internal.h - the state that the files of replication share: replication.c (roles and
 * the writer's callbacks), leader.c, follower.c, catchup_send.c and snapshot_receive.c.
 *
 * There is one lock, which both the writer and the loop take.  Only the transport's lock may be
 * taken while it is held. */
#ifndef SHIM_PAIR_REPLICATION_REPLICATION_INTERNAL_H
#define SHIM_PAIR_REPLICATION_REPLICATION_INTERNAL_H

#include "api/reader.h"
#include "shim/base/clock.h"
#include "shim/base/list.h"
#include "shim/pair/replication/catchup_retry.h"
#include "shim/pair/replication/group_codec.h"
#include "shim/pair/replication/record_filter.h"
#include "shim/pair/replication/replication.h"
#include "shim/pair/replication/terms.h"
#include "shim/store/replica.h"
#include "shim/store/sync.h"

#include <pthread.h>
#include <stdatomic.h>

#define REPLICATION_WAIT_NS (50 * NS_PER_MS) /* the longest wait in one callback */

/* PairStream's fields that are written by hand. */
enum {
	STREAM_FIELD_POSITION = 1,
	STREAM_FIELD_HAVE = 2,
	STREAM_FIELD_SETTLED = 3,
	STREAM_FIELD_GROUP = 4,
	STREAM_FIELD_BEGIN = 12,
	STREAM_FIELD_PART = 13,
	STREAM_FIELD_TAKEN = 14,
	STREAM_FIELD_LAST = 15,
	STREAM_FIELD_AGAIN = 16,
	STREAM_FIELD_NUMBER = 17,
	STREAM_FIELD_ROWS_BEFORE = 18,
	STREAM_FIELD_DEFERS = 20,
	STREAM_FIELD_DECLINED = 30
};

/* The progress of the writer's current group. */
enum stage {
	STAGE_NONE,
	STAGE_ASKS,    /* its ops have run, but nothing is on the disk */
	STAGE_COMMITS, /* the only stage that writes to the disk */
	STAGE_STORED,  /* on the disk, but not published */
};

/* A group received from the leader. */
struct incoming_group {
	struct incoming_group *next;
	struct op op;
	struct group_in in;
	struct replica_state own; /* for a catch-up: the local leases before it */
	struct record_filter filter;
	struct replication *stream;

	/* For a group whose ops still run at the leader.  These fields are under the lock. */
	struct incoming_group *rest, *rest_last; /* messages that the store has not taken yet */
	bool is_open;				 /* the last message has not arrived */
	bool is_void;				 /* the last message will never arrive */
	bool waits_for_all; /* it took too long, so it is applied only when complete */
};

struct catchup;		  /* catchup_send.c */
struct snapshot_receiver; /* snapshot_receive.c */

/* Events that the loop must pass to the driver. */
struct replication_events {
	bool is_quiesced;
	bool is_caught_up;
	bool is_copied;
	bool must_send_position; /* to the leader, again */
	enum err doubt;
	enum err copy_error;
};

struct replication {
	struct replication_config config;
	struct store *store;
	struct transport *transport; /* set to NULL under the lock, while unused */
	struct loop *loop;
	struct store_reader *reader; /* for use on the loop */
	/* Lent to one catch-up at a time.  It is opened at the start, so that the peer can still
	 * get the data after the database file has been deleted or moved. */
	struct store_reader *catchup_reader;
	struct log_hold *hold; /* keeps the rows that the peer may need */
	int64_t foreign_from;  /* see replication_set_foreign_from() */

	pthread_mutex_t lock; /* guards all following fields */
	pthread_cond_t changed;
	enum pair_role role;
	uint64_t epoch;
	enum stage stage;
	int64_t group_head;
	bool is_led;	    /* the current group was begun in a leading role */
	bool has_revisions; /* the current group assigns revisions */
	bool is_deferred;   /* the current group stays in memory, which counts as the disk */
	int64_t disk_head;  /* the newest revision on this disk */
	int64_t answered;   /* the newest revision that may be published */
	int64_t shown;	    /* the newest revision that readers see */
	int64_t common;	    /* see struct replication_status */
	bool is_continuous; /* see struct replication_status */
	bool owes_quiesced;
	struct loop_task notify;
	bool is_notifying;
	bool is_over;
	struct replication_events events;

	/* As the leader. */
	struct term term;
	bool owes_term;	   /* the record of a new term must precede any other write */
	bool is_beginning; /* the op that writes this record is submitted */
	bool has_doubt;	   /* the peer may have a group that this disk refused */
	uint64_t session;  /* in which groups are shipped; 0: they are not shipped */
	bool waits;	   /* every commit waits for the follower */
	bool is_caught_up; /* the follower also has all earlier commits */
	bool is_shipped;   /* the current group was sent to the follower */
	bool owes_settled; /* the follower has not been allowed to publish the newest group */
	bool must_request_position; /* the follower has missed a group */
	int64_t other_has;	    /* the follower's newest stored revision; -1: unknown */
	uint64_t shipped;	    /* the number of the newest group that was sent */
	uint64_t shipped_in; /* its session; in a later one, the group's outcome is unknown */
	uint64_t other_done; /* the number of the newest group that the follower has stored */
	uint64_t must_do;    /* the number of the newest shipped group that was acknowledged */
	int64_t kept;	     /* rows above this revision are not swept */
	bool begins_early;   /* the follower accepts rows of a group whose ops still run */
	uint64_t defers_in;  /* the session in which the peer has `pair-light-writes` */
	uint64_t begun;	     /* the number of the group whose rows were sent early; 0: none */
	uint64_t begun_in;   /* the session of `begun` */
	struct buffer out;
	struct catchup *catchup;
	unsigned failed_sends; /* catch-ups in a row that this member could not send */
	bool is_declined;      /* see struct replication_status */
	uint64_t settled_groups;
	int64_t settle_ns;

	/* As the follower. */
	struct incoming_group *first, *last; /* the queue of groups to apply */
	struct incoming_group *current;	     /* submitted to the store */
	struct incoming_group *open;	     /* the group that is not complete yet */
	uint64_t doing;	   /* the number of the leader's group that the writer applies; 0: none */
	bool is_taking;	   /* the writer applies the leader's data; a catch-up has no number */
	bool awaits_begin; /* no group may be applied before the catch-up has begun */
	struct incoming_group *catching_up; /* the catch-up whose parts are arriving */
	struct loop_timer compare_timer;    /* continues with its parts; only on the loop */
	struct snapshot_receiver *snapshot; /* used only on the loop */
	bool needs_copy;		    /* for the next position; only on the loop */
	bool must_send_position;	    /* when the current group is done */
	int64_t settled;		    /* the leader has published up to this revision */
	int64_t copied_rows, copied_bytes;
	struct catchup_retry retry;
};

/* --- replication_output.c; under the lock ----------------------------------------------------- */
void replication_notify(struct replication *stream); /* `events` has changed */
enum err replication_send_number(struct replication *stream, uint64_t session, uint32_t field,
				 int64_t number);
enum err replication_send(struct replication *stream, uint64_t session, struct bytes message);
bool replication_leads(const struct replication *stream);
bool replication_follows(const struct replication *stream);

/* --- leader.c --------------------------------------------------------------------------------- */
/* Under the lock, on the writer.  AGAIN: the group needs the follower, which is disconnected. */
enum err leader_ship(struct replication *stream, const struct store_group *group);
/* Under the lock, on the writer: sends early rows of a group whose ops still run. */
void leader_ship_rows(struct replication *stream, const struct store_group *group);
/* On the writer, without the lock: the may_defer() of struct store_consent. */
bool leader_may_defer(void *context);
/* Under the lock: submits the record that begins a term, if a new term is due. */
void leader_begin_term(struct replication *stream);
/* Under the lock, on the writer: the group is on the disk, and will be published. */
void leader_stored(struct replication *stream);
/* Under the lock, in any role: protects the rows that the peer may need from the sweep. */
void leader_keep_rows(struct replication *stream);
/* On the loop, without the lock. */
/* rest: the remainder of the message after the field. */
void leader_handle(struct replication *stream, uint64_t session, const struct field *field,
		   struct reader *rest);
/* In either role: notes that the peer has `pair-light-writes`.  A leader that has it replies. */
void replication_handle_defers(struct replication *stream, uint64_t session);
void leader_stop(struct replication *stream); /* ends replication to the peer */
/* Whether the group has the record with which the term begins. */
bool leader_has_term(const struct replication *stream, const struct store_group *group);

/* --- follower.c; on the loop, without the lock unless it says so ------------------------------ */
void follower_send_position(struct replication *stream); /* to the leader */
void follower_handle(struct replication *stream, uint64_t session, const struct field *field,
		     struct buffer *message);
void follower_stop(struct replication *stream); /* drops the queued groups */
/* Takes a part of `catching_up` that the record filter has rewritten, or the filter's error. */
void follower_take_compared(struct replication *stream, enum err e, uint64_t number,
			    struct buffer *message);
/* Under the lock, on the writer, like the next function: confirms the head of the disk. */
void follower_send_have(struct replication *stream);
bool follower_is_current(const struct replication *stream, const struct store_group *group);

/* --- catchup_receive.c; on the loop, without the lock ----------------------------------------- */
void catchup_receive_part(struct replication *stream, uint64_t number, struct buffer *message);

#endif
