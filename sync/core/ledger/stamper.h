/* SPDX-License-Identifier: Apache-2.0 */
/* stamper.h - what the engine's files know of the store's hook: it stamps what clients write.
 *
 * Threads: the writer's once the store is started; before that, and inside an OP_APPLY, the
 * engine's files change it.  Counters are atomic. */
#ifndef SYNC_CORE_LEDGER_STAMPER_H
#define SYNC_CORE_LEDGER_STAMPER_H

#include "sync/core/causal/hlc.h"
#include "sync/core/ledger/config.h"
#include "sync/core/ledger/definition.h"
#include "sync/core/ledger/deleted.h"
#include "sync/core/ledger/identity.h"
#include "sync/core/ledger/row_meta.h"
#include "sync/core/ledger/scope.h"
#include "sync/core/ledger/space.h"
#include "sync/core/merge/meta.h"
#include "sync/core/merge/visible.h"

#include <stdatomic.h>

/* What was before the op that is under way, should it be taken back. */
struct stamper_undo {
	struct apply_undo undo;
	struct identity *identity;
	bool had_identity;
	int64_t doubt_from;
	struct scope *scope;
	struct scope *before;
	bool was_before_unknown;
	struct scope **spare; /* the job's; or NULL */
	struct scope *spare_was;
};

struct stamper {
	struct ledger_config config;
	struct space space;
	atomic_bool is_attached; /* to a hook that several share */
	atomic_bool is_left;	 /* by its engine, for the next one's: succession.h */
	/* Owned.  The writer changes it (show.c); what it replaced goes on the engine's thread, so
	 * that one stays whole while that thread looks. */
	struct scope *_Atomic scope;
	_Atomic uint64_t scope_changes;
	/* While keys that travel only since the scope changed are told anew (show.c, cover.c): the
	 * one of before, or that nobody knows it.  The writer's. */
	struct scope *before;
	bool is_before_unknown;
	/* The writer begins the next one in the other place, so that the engine's thread reads a
	 * whole one; it asks for the one after only when this one has begun. */
	struct identity identities[2];
	struct identity *_Atomic identity;
	/* An incarnation is due, for revisions from this one on may have been given out before; 0:
	 * none is.  Until it has begun the watermark stays as it is, and each write says so in the
	 * record "doubt": the next start tells it anew, whatever the watermark says by then. */
	_Atomic int64_t doubt_from;
	struct stamper_undo undo;
	struct hlc hlc;
	bool defers;	       /* the store defers heartbeats */
	uint64_t tag;	       /* of the newest row in scope */
	int64_t reserved_from; /* by the watermark */
	int64_t reserved_end;  /* 0: nothing; taken anew before the next row */
	bool has_identity;     /* else nothing is stamped */
	bool has_held; /* keys may be held; never unset, for an op that lets one in may be undone */
	bool staged;   /* some of them until more has come: after_cut.h */
	atomic_bool peer_merges_nodes; /* sync/core/engine/peer/edit_merging.h */
	int64_t spec_written;	       /* the newest write that can be a base (spec_base.h) */
	_Atomic int64_t peer_has;      /* for struct write; 0 after a start */
	atomic_bool has_unread;	       /* ... until this site's apiserver reads them: reads.h */
	atomic_bool has_due;	       /* objects that were let in are to be deleted: complete.c */
	_Atomic int64_t written[GROUPS]; /* the newest revision that a client's write was given */
	_Atomic int64_t twin_written;	 /* the newest revision that twin_writes.h recorded */
	_Atomic int64_t newest; /* revision of a row of this space, done or undone; or above it */
	/* The newest long stretch of a log that others wrote: both have a row, and none between. */
	_Atomic int64_t gap_begin, gap_end;
	struct arena arena; /* of one row */
	struct definition definition;
	struct deleted_usage deleted;
	uint32_t journal_number; /* makes names of one revision differ */
	_Atomic uint64_t closed_siblings;
	_Atomic uint64_t journal_bytes; /* written since the start */
	_Atomic uint64_t notes_changed; /* records of siblings and of what is held, written */
};

/* MALFORMED for a space that is none. */
enum err stamper_new(const struct ledger_config *config, struct stamper **ret_stamper);
void stamper_free(struct stamper *stamper);
struct store_stamp stamper_hook(struct stamper *stamper);

/* Whether a row has no meta because its key did not travel when it was written: others count that
 * revision as seen and never saw it. */
bool stamper_begins(const struct stamper *stamper, struct bytes key, struct bytes meta);

/* The next three change the stamper inside an op, one of them at most, and are undone with it.
 *
 * Other keys travel from here on, those of *scope, and `before` is the scope until now, unless an
 * older one is.  Both leave in *scope one that is no longer needed, or NULL. */
void stamper_exchange_scope(struct stamper *stamper, struct space_apply *apply,
			    struct scope **scope);
/* All keys that travel since then were told anew. */
void stamper_end_before(struct stamper *stamper, struct space_apply *apply, struct scope **scope);
/* Who this site is from here on, without a doubt. */
enum err stamper_become(struct stamper *stamper, struct space_apply *apply,
			const struct identity *identity);

/* A stamp for a write now, in the transaction that makes a new ceiling durable. */
enum err stamper_stamp(struct stamper *stamper, struct space_apply *apply, hlc_stamp *ret_stamp);

/* Reserves the revision, with others to come, before a row has it. */
enum err stamper_reserve(struct stamper *stamper, int64_t revision);

/* The first revision above `after` that may have a row of this space; INT64_MAX: there is none.  On
 * any thread, for all that it could read before it asked. */
int64_t stamper_next(const struct stamper *stamper, int64_t after);

/* All up to the revision may have been written before this stamper saw rows. */
void stamper_note_all(struct stamper *stamper, int64_t revision);

/* On the writer: `next` goes on in the place of `former`, from whose engine it has no word of what
 * clients wrote since its own was opened. */
void stamper_succeed(struct stamper *former, struct stamper *next);

/* The two halves of the store's hook, for a key that the space holds. */
const struct rule *stamper_rule(const struct stamper *stamper, struct bytes key);
enum err stamper_write(struct stamper *stamper, struct apply *apply, const struct stamp_row *row,
		       struct bytes *ret_meta);

/* The same for what a person decides, whose key is the site's own.  closes: what goes beyond what
 * the row says; NULL: nothing.  The meta is valid until the next row. */
enum err stamper_decide(struct stamper *stamper, struct space_apply *apply,
			const struct stamp_row *row, const struct write_closes *closes,
			struct bytes *ret_meta);

/* The same for a row that repeats one of the other box of a pair (repeat.c). */
enum err stamper_repeat(struct stamper *stamper, struct space_apply *apply,
			const struct stamp_row *row, struct bytes *ret_meta);

/* The meta of a row: gives it the next tag. */
enum err stamper_row(struct stamper *stamper, struct row_meta *row, int64_t revision,
		     struct bytes key, struct bytes value, struct arena *arena,
		     struct bytes *ret_meta);

#endif
