/* SPDX-License-Identifier: Apache-2.0 */
/* stream_internal.h - what stream.c (roles, the writer's questions), lead.c (who takes this box's
 * history) and follow.c (the other's history) share, nobody else.
 *
 * One lock, taken on the writer's thread and on the loop's; below it only the line's. */
#ifndef SHIM_PAIR_STREAM_INTERNAL_H
#define SHIM_PAIR_STREAM_INTERNAL_H

#include "api/reader.h"
#include "shim/base/clock.h"
#include "shim/base/list.h"
#include "shim/pair/group_code.h"
#include "shim/pair/stream.h"
#include "shim/pair/terms.h"
#include "shim/store/sync.h"
#include "shim/store/twin.h"

#include <pthread.h>
#include <stdatomic.h>

#define STREAM_WAIT_NS (50 * NS_PER_MS) /* of one question of the writer's */

/* PairStream's fields that are written by hand. */
enum {
	SAYS_PLACE = 1,
	SAYS_HAVE = 2,
	SAYS_SETTLED = 3,
	SAYS_GROUP = 4,
	SAYS_BEGIN = 12,
	SAYS_PART = 13,
	SAYS_TAKEN = 14,
	SAYS_LAST = 15,
	SAYS_AGAIN = 16,
	SAYS_NUMBER = 17,
	SAYS_BEHIND = 18
};

/* Where the writer's group is. */
enum stage {
	STAGE_NONE,
	STAGE_ASKS,    /* its ops have run, nothing is on the disk */
	STAGE_COMMITS, /* only here something goes to the disk */
	STAGE_STORED,  /* on the disk, and shown to nobody */
};

/* A group of the other box. */
struct arrival {
	struct arrival *next;
	struct op op;
	struct group_in in;
	struct moment own; /* what was here before it, where it is a catching up */
	struct stream *stream;

	/* Its ops still run at the leader; under the lock, like the rest. */
	struct arrival *rest, *rest_last; /* what has come since, and the store has not taken */
	bool is_open;			  /* the last of it has not come, ... */
	bool is_void;			  /* and never will */
	bool waits_for_all;		  /* it took too long */
};

struct joining; /* lead.c: a box that takes this one's history */
struct copying; /* copy.c: a full copy that arrives */

/* What the loop is to tell the conductor. */
struct news {
	bool is_at_rest;
	bool is_in_step;
	bool is_copied;
	bool must_place; /* say anew where this box stands */
	enum err doubt;
};

struct stream {
	struct stream_config config;
	struct store *store;
	struct line
		*line; /* changes under the lock, when nobody else is at work; NULL: it is gone */
	struct loop *loop;
	struct store_reader *reader;	/* the loop's */
	struct log_hold *hold;		/* of rows that the other may need */
	int64_t strange;		/* see stream_has_strange() */
	_Atomic int64_t commit_from_ns; /* 0: none is under way */

	pthread_mutex_t lock; /* guards all below */
	pthread_cond_t changed;
	enum pair_role role;
	uint64_t turn;
	enum stage stage;
	int64_t group_head;
	bool is_led;	    /* it was begun as a leader's, */
	bool has_revisions; /* ... and gives out some */
	size_t group_bytes; /* about */
	int64_t disk_head;  /* on this disk */
	int64_t answered;   /* ... and settled */
	int64_t shown;	    /* ... and seen by readers */
	int64_t common;	    /* see struct stream_state */
	bool is_continuous; /* see struct stream_state */
	bool owes_rest;
	struct loop_task tell;
	bool is_telling;
	bool is_over;
	struct news news;

	/* Leading. */
	struct term term;
	bool owes_term;	     /* nothing else is written before it */
	bool is_beginning;   /* the store has it */
	bool has_doubt;	     /* the other may have a group that is not here */
	uint64_t session;    /* in which groups are shipped; 0: to nobody */
	bool waits;	     /* no group is answered that the other has not */
	bool is_in_step;     /* ... and that is true of all before, too */
	bool is_shipped;     /* the group under way */
	bool owes_settled;   /* the other does not know yet that it may show the newest */
	bool must_say_again; /* the other has missed a group */
	int64_t other_has;   /* -1: nothing is known */
	uint64_t shipped;    /* number of the newest group that was sent, */
	uint64_t shipped_in; /* ... and the session; what comes of it in another is not known */
	uint64_t other_done; /* ... of the newest that the other has done */
	uint64_t must_do;    /* ... and of the newest that was answered */
	int64_t kept;	     /* rows above it are not swept */
	bool begins_early;   /* the other can, with rows of a group whose ops run */
	uint64_t begun;	     /* number of the one that it has begun; 0: none, or it must have all */
	uint64_t begun_in;   /* ... and the session */
	size_t begun_bytes;
	struct buffer out;
	struct joining *joining;
	uint64_t settled_groups;
	int64_t settle_ns;

	/* Following. */
	struct arrival *first, *last; /* that wait */
	struct arrival *current;      /* the store has it */
	struct arrival *open;	      /* the one of them whose rest is to come */
	uint64_t doing;	   /* number of the other's group that the writer's is; 0: it is none */
	bool is_taking;	   /* it is the other's, also where it is a catching up, which has none */
	bool awaits_begin; /* what is missing here comes before any group, ... */
	struct arrival *catching_up; /* ... and its parts arrive */
	struct copying *copying;     /* the loop's */
	bool must_place;	     /* when all that came is done */
	int64_t settled;	     /* up to here the other has shown it */
	int64_t copied_rows, copied_bytes;
};

/* --- stream.c; under the lock ----------------------------------------------------------------- */
void stream_tell(struct stream *stream); /* news has changed */
enum err stream_say(struct stream *stream, uint64_t session, uint32_t field, int64_t number);
enum err stream_send(struct stream *stream, uint64_t session, struct bytes message);
static inline bool stream_leads(const struct stream *stream)
{
	return stream->role == PAIR_ALONE || stream->role == PAIR_LEADS ||
	       stream->role == PAIR_RESTS;
}
static inline bool stream_follows(const struct stream *stream)
{
	return stream->role == PAIR_JOINS || stream->role == PAIR_FOLLOWS;
}

/* --- lead.c ----------------------------------------------------------------------------------- */
/* Under the lock, on the writer: AGAIN where the other must have it and is not here. */
enum err lead_ship(struct stream *stream, const struct store_group *group);
/* The same: its ops still run. */
void lead_ship_rows(struct stream *stream, const struct store_group *group);
/* Under the lock: the store gets the record with which the term begins, if that is owed. */
void lead_begin_term(struct stream *stream);
/* Under the lock, on the writer: the group is on the disk, and will be shown. */
void lead_stored(struct stream *stream);
/* Under the lock: what the other may ask for is not swept, at either box. */
void lead_keep_rows(struct stream *stream);
/* On the loop, without the lock. */
/* rest: what comes behind the field. */
void lead_heed(struct stream *stream, uint64_t session, const struct field *field,
	       struct reader *rest);
void lead_stop(struct stream *stream); /* the other is gone, or will not join */
/* Whether the group has the record with which the term begins. */
bool lead_has_term(const struct stream *stream, const struct store_group *group);

/* --- follow.c; on the loop, without the lock unless it says so -------------------------------- */
void follow_place(struct stream *stream); /* tells the other where this box stands */
void follow_heed(struct stream *stream, uint64_t session, const struct field *field,
		 struct buffer *message);
void follow_stop(struct stream *stream); /* drops what waits */
/* Under the lock, on the writer, like the next: what is on the disk now. */
void follow_say_have(struct stream *stream);
bool follow_is_current(const struct stream *stream, const struct store_group *group);

#endif
