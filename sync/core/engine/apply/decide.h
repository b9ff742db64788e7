/* SPDX-License-Identifier: Apache-2.0 */
/* decide.h - what a person decides of one key: a write of this site, stamped as a client's.
 *
 * A decision is about what the person saw: where the key has changed since, it is AGAIN and nothing
 * happens.  What it closes goes to the journal, so that a decision can be taken back.
 *
 * Threads: decide_anew() is the writer's, all else the engine's.  The callback comes when the
 * decision is durable, or with STOPPED when the engine ends before.
 * Errors, by the callback: AGAIN; MALFORMED for a value that the local apiserver could not read
 * (reads.h); what the store answers. */
#ifndef SYNC_ENGINE_DECIDE_H
#define SYNC_ENGINE_DECIDE_H

#include "sync/core/engine/engine.h"
#include "sync/core/ledger/key.h"
#include "sync/core/merge/visible.h"

#define DECISION_WHY_BYTES 1024

enum decision_kind {
	DECISION_PUT,	 /* the value, with the lease that the key has */
	DECISION_DELETE, /* also of what is known and not shown */
};

struct decision {
	enum decision_kind kind;
	struct bytes key;
	int64_t seen; /* revision of the key's newest row of any kind; 0: it had none */
	struct bytes value;
	struct write_closes closes; /* of PUT, beside what differs */
	bool is_automatic; /* It counts as a client's write: no notice, and nothing to undo. */
	bool is_foreign;   /* Another site has written the value. */
	bool is_forced;	   /* The person overrules the doubts of reads.h. */
	/* If not NULL, this gets the reason of MALFORMED just before the callback. */
	char (*ret_why)[DECISION_WHY_BYTES];
};

typedef void decided_fn(void *context, enum err e);

/* Everything is copied.  On an error the callback does not come: STOPPED for an engine that has
 * ended, BUSY while it is not ready, NOMEM. */
enum err engine_decide(struct engine *engine, const struct decision *decision, decided_fn *fn,
		       void *context);

/* That the key is as clients see it now, or deleted: a write of a revision of its own. */
enum err decide_anew(struct engine *engine, struct space_apply *apply, struct decision *decision);
/* On the writer: replaces all versions of the key, or deletes it, at a revision of its own. */
enum err decide_value(struct engine *engine, struct open_key *open, struct shown value);
/* On the writer: deletes the key as a client would, at a revision of its own. */
enum err decide_delete(struct engine *engine, struct space_apply *apply, struct bytes key);

#endif
