/* SPDX-License-Identifier: Apache-2.0 */
/* held_record.h - the records of keys that are merged and not shown: held/KEY says why.
 *
 * Two sorts.  What is *unfit* cannot or must not be seen here; a client's write ends that, and
 * overrules it everywhere.  What *waits* is for a person to let through.  Clients write on
 * meanwhile, so its record keeps their view of the key: the state that they were shown, without
 * what waits (sync/core/merge/behind.h).
 *
 * Ownership: what is read is in the arena or lives as long as the op.  Threads: the writer's, but
 * for held_record_decode() and the functions that take a reader. */
#ifndef SYNC_CORE_LEDGER_HELD_RECORD_H
#define SYNC_CORE_LEDGER_HELD_RECORD_H

#include "sync/core/ledger/stamper.h"

enum held_cause {
	HELD_UNFIT,
	/* These wait. */
	HELD_AFTER_CUT, /* it was written while the link was cut */
	HELD_STAGED,	/* the same; whether it is let through is decided when all of it is here */
	HELD_BREAKER,	/* one delete too many */
	HELD_GUARDED,	/* a deletion that takes much along, or what it takes */
	HELD_SECRET,
	HELD_CAUSES
};

struct held_record {
	enum held_cause cause;
	bool deletes;	  /* letting it through removes the object, or begins its deletion */
	int64_t since_ms; /* wall; 0: not known */
	int64_t revision; /* of this store, when it began: later writes of this site are in the view
			     alone */
	struct bytes why; /* for people; empty: it is not held */
	/* GUARDED: the key whose deletion it goes with.  UNFIT: the definition that lacks its
	 * version (reads.h). */
	struct bytes with;
	/* The held changes that this one needs (dependent.h).  Older releases allow no further
	 * field, so the list is stored in the place of an empty `with`, and recognized by a NUL.
	 * They read `with` of every GUARDED record, so its list is in the record needs:KEY, which
	 * only held_record_get() and held_record_read_needs() read. */
	struct bytes prerequisites;
	struct bytes view; /* sync/core/merge/meta.h, beside no value.  UNFIT: mismatch_record.h */
};

bool held_record_decode(struct bytes record, struct held_record *ret_held);
enum err held_record_read(struct space_reader *reader, struct bytes key, struct arena *arena,
			  struct held_record *ret_held);
enum err held_record_read_needs(struct space_reader *reader, struct bytes key, struct arena *arena,
				struct held_record *held);

enum err held_record_get(struct stamper *stamper, struct space_apply *apply, struct bytes key,
			 struct held_record *ret_held);
enum err held_record_put(struct stamper *stamper, struct space_apply *apply, struct bytes key,
			 const struct held_record *held);
enum err held_record_drop(struct stamper *stamper, struct space_apply *apply, struct bytes key);

enum err held_record_set_view(struct held_record *held, const struct state *view,
			      struct arena *arena);
enum err held_record_view(const struct held_record *held, struct arena *arena,
			  struct state *ret_view);

#endif
