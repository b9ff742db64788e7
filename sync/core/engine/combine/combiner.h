/* SPDX-License-Identifier: Apache-2.0 */
/* combiner.h - combines a site's and its twin's versions of objects through the site's API server.
 *
 * A merge finds the candidates, and holds the twin's change (spec_merge.h).  The combiner visits
 * them in *rounds*, one object at a time.  Its only durable state is in the bases and the holds, so
 * it continues after a restart or a failover.
 *
 *   The API server                     The hold    The object is tried again
 *   stores the combination             ends        -
 *   refuses it as invalid              ends        never; neither is it after a collision
 *   refuses it as forbidden            ends        in later rounds
 *   fails, or does not answer          stays       in later rounds
 *
 * All holds end after COMBINER_PATIENCE_MS without a result, and after COMBINER_HOLD_MS_MAX in any
 * case.  No change is then held until there is a result again, or nothing is left to combine.
 *
 * Threads: the engine's.  Errors: a fault ends the engine. */
#ifndef SYNC_CORE_ENGINE_COMBINE_COMBINER_H
#define SYNC_CORE_ENGINE_COMBINE_COMBINER_H

#include "shim/base/arena.h"
#include "shim/base/buffer.h"
#include "shim/base/err.h"

#define COMBINER_PATIENCE_MS 60000 /* An API server can restart in that time. */
#define COMBINER_HOLD_MS_MAX 600000

struct combination_attempt;
struct engine;
struct key_report;
struct space_reader;

struct combiner {
	struct combination_attempt *attempt; /* of the object that is under way, or NULL */
	struct buffer cursor;		     /* the last key that this round has visited */
	bool is_due;			     /* Another round is needed. */
	bool is_in_round;
	bool has_failure; /* in this round */
	bool has_holds;	  /* It may still be set for a moment after the last hold has ended. */
	bool is_reviewing;
	bool has_given_up;
	int64_t due_ms, pause_ms;
	int64_t result_ms; /* of the last result, or of the first hold if that is later */
	int64_t holds_ms;  /* since when there are holds without a break */
};

/* Call this at the start, and when a durable merge has found candidates. */
void combiner_note_candidates(struct engine *engine, bool has_holds);
/* Whether a merge that begins now may hold changes for the combiner. */
bool combiner_may_hold(const struct engine *engine);
bool combiner_is_overdue(const struct engine *engine);
void combiner_pump(struct engine *engine);
void combiner_answered(struct engine *engine, unsigned status, struct bytes body);
void combiner_tick(struct engine *engine);
void combiner_fini(struct combiner *combiner);

/* Says why the versions of a key are not combined, in the arena or in static memory.  The text is
 * empty if no combinable field has different versions. */
enum err combiner_explain(struct engine *engine, struct space_reader *reader,
			  const struct key_report *report, struct arena *arena,
			  struct bytes *ret_why);

#endif
