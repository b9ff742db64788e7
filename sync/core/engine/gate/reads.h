/* SPDX-License-Identifier: Apache-2.0 */
/* reads.h - whether the local apiserver can read a value that sync is about to make effective.
 *
 * One object that cannot be decoded makes every list and watch of its resource fail.  So such a
 * value is merged and held (gate.h) until a site can read it: the receiver knows best what it
 * reads, and no vector counts what was not sent.  A decision (decide.h) is refused instead.  These
 * are the sources of the check:
 *
 * - the definition of a custom resource, which names its versions (definition.h);
 * - cannot-read in the rule file, and struct readable;
 * - the other objects of the resource (stored_forms.h).
 *
 * reads_tick() ends the holds of the first two sorts, and review.h those of the third. */
#ifndef SYNC_ENGINE_READS_H
#define SYNC_ENGINE_READS_H

#include "shim/base/slice.h"
#include "sync/core/ledger/held_record.h"
#include "sync/core/merge/visible.h"

/* Stored in held records and recognized there, so these beginnings must never change. */
#define READS_KEY_MARK "unused encryption key"
#define READS_PLAIN_MARK "not encrypted"
#define READS_VERSION_MARK "version in use"
#define READS_APPROVAL_MARK "no longer unreadable"

struct engine;
struct open_key;

struct reading { /* a value on its way to clients */
	struct stamper *stamper;
	struct space_apply *apply;
	struct bytes key;
	const struct state *state; /* NULL for a decision */
	const struct visible *visible;
};

/* Whether the reason is a conclusion that may be wrong.  Only the approval of its key ends it. */
static inline bool reads_is_doubt(struct bytes why)
{
	return slice_skip(&why, READS_KEY_MARK) || slice_skip(&why, READS_PLAIN_MARK);
}

/* Whether the hold depends on the other objects of a resource, whose prefix is its `with`. */
static inline bool reads_is_reason(struct bytes why)
{
	return reads_is_doubt(why) || slice_skip(&why, READS_VERSION_MARK) ||
	       slice_skip(&why, READS_APPROVAL_MARK);
}

/* On the writer.  `row` is what clients see now.  held->why stays empty if the value is readable.
 * held->with is the definition that lacks the version, or the prefix of the objects that the reason
 * depends on.  The objects of a site do not contradict a state that it has written alone. */
enum err reads_check(struct engine *engine, const struct reading *reading,
		     const struct apply_row *row, struct arena *arena, struct held_record *held);
/* The same for a value that a person wants to write.  is_foreign: another site has encrypted it. */
enum err reads_check_decision(struct engine *engine, struct open_key *open, struct bytes value,
			      bool is_foreign, struct bytes *ret_why);
/* On the writer: ends the doubts about a value, also if another hold delays it. */
void reads_overrule(struct engine *engine, struct bytes value);

/* Whether what was held goes on being held, whatever reads_check() says: its definition was
 * deleted, and may come back as it was, or the hold is the review's to end. */
enum err reads_keeps(struct stamper *stamper, struct space_apply *apply,
		     const struct held_record *held, bool *ret_keeps);

/* On the engine's thread: lets through what can be read by now. */
void reads_tick(struct engine *engine);

#endif
