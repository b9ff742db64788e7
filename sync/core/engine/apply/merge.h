/* SPDX-License-Identifier: Apache-2.0 */
/* merge.h - the part of a job that runs on the store's writer: takes over what another site knows
 * of some keys.
 *
 * For each entry: the row of the key as it is now, both states merged, and a row written when the
 * state or what clients see changed, or the entry touched what this site had not heard of.  Entries
 * of one revision of the sender share one here; a change of an object's uid takes two, a delete and
 * a put, because informers must see both.  Kubernetes objects from a twin get one revision each.
 * Errors: AGAIN when a delta's base is not what this site shows: send it whole; MALFORMED. */
#ifndef SYNC_ENGINE_MERGE_H
#define SYNC_ENGINE_MERGE_H

#include "sync/core/engine/internal.h"

struct merge_counts {
	unsigned wildcards;
	unsigned clocks_ahead;
	unsigned overflows;    /* keys whose row differs from what the sender has: overflow.h */
	unsigned own_writes;   /* the same because of spec_merge.h */
	unsigned combinations; /* keys whose versions can be combined (spec_merge.h) */
	unsigned combination_holds; /* those of them that are held for it */
	unsigned mismatches;	    /* that have got a record: mismatch.h */
	unsigned private;	    /* entries that one of the two sites keeps to itself */
};

/* What became of a key, for the host to tell. */
struct merge_note {
	struct merge_note *next;
	enum notice_kind kind;
	struct bytes key;
	const char *text;
};

struct due {
	struct bytes key;
	int64_t revision; /* at which it became so */
};

struct readmission {	    /* readmit.h */
	bool knows_deletes; /* the hub can tell which deletes the sender has acknowledged */
	int64_t acked;	    /* the newest revision of the hub that the sender has acknowledged */
};

struct merge {
	struct engine *engine;
	struct space_apply *apply;
	struct actor peer; /* who sent it */
	enum group group;
	const struct vector *sender; /* the other side's vector where the entries are from */
	uint64_t session;	     /* the number of the full resync; 0 for a window */
	struct bytes taken; /* namespaces that the peer takes; of others it has nothing to say */
	struct readmission readmission;
	bool from_hub;
	bool takes_own_dots; /* Each row gets a dot of this server (early_merge.h). */
	bool grew;	     /* this site's vector gains something with the message */

	struct vector local; /* own writes included */
	struct arena arena;  /* of one key */
	int64_t sender_revision;
	int64_t first; /* revisions written; first > last: none */
	int64_t last;
	int64_t peer_has; /* for the stamper, once the merge is durable; 0: unchanged */
	struct merge_counts counts;
	struct reserve_tally tally;
	struct arena *job_arena; /* of what outlives the job's run */
	struct merge_note *notes;
	struct merge_note *last_note;
	/* Keys that it wrote, for a comparison that is under way by then, in the job's arena. */
	struct bytes *written;
	size_t written_count;	     /* room for all entries */
	const struct gating *gating; /* gate.h */
	struct due *due;	     /* objects whose deletion nobody else will complete */
	size_t due_count;
};

enum err merge_begin(struct merge *merge, struct space_apply *apply);
enum err merge_entry(struct merge *merge, const struct entry *entry);
/* Records what became of a key, and why.  The key must outlive the job. */
enum err merge_note(struct merge *merge, enum notice_kind kind, struct bytes key, struct bytes why);
/* Advances the hybrid clock past the stamps of a received state. */
void merge_receive_stamps(struct merge *merge, const struct state *theirs);
/* Makes the current revision a write of this server, and returns its dot. */
struct dot merge_take_own_dot(struct merge *merge);
void merge_fini(struct merge *merge);

/* complete.c: whether this server completes a deletion that is due.  The hub does, and so does a
 * site that has never met its hub. */
bool complete_is_ours(const struct engine *engine);
/* With the merge on the disk, so that a restart completes it, too. */
enum err complete_note(struct space_apply *apply, const struct due *due, struct arena *arena);
/* The same of a key that was shown otherwise, for the next tick. */
enum err complete_note_shown(struct engine *engine, struct open_key *open);

/* These on the engine's thread. */
void complete_tick(struct engine *engine);
/* Deletes what is due as a client would, if nobody has written it since. */
void complete_due(struct engine *engine, const struct merge *merge);
void complete_noted(struct engine *engine); /* before this start */

#endif
