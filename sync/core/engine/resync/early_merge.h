/* SPDX-License-Identifier: Apache-2.0 */
/* early_merge.h - merges a site's keys into its twin in steps if the full resync does not fit.
 *
 * A resync stages all differences before it merges any, so it cannot use the space that it will
 * free.  If the hub's reserve refuses a resync, the hub therefore merges single keys, as fast as
 * its compactions allow.  It takes all keys if the resulting twin fits.  Otherwise it takes only
 * the deletions, if they free more than the resync has asked for.  A later resync brings the rest,
 * and the twin is partial until then (twin_state.h).
 *
 * The hub cannot adopt the site's vector yet.  With each key, it adopts only the dots of that key's
 * state (early_survey.h).  Those do not explain what the merge removes, so each row also gets a dot
 * of the hub, which no value carries.  Otherwise a key could differ between servers that have the
 * same writes, which means damage (mismatch.h).
 *
 * Threads: the engine's thread, except where noted. */
#ifndef SYNC_CORE_ENGINE_RESYNC_EARLY_MERGE_H
#define SYNC_CORE_ENGINE_RESYNC_EARLY_MERGE_H

#include "sync/core/engine/resync/early_survey.h"

enum early_phase { EARLY_NONE, EARLY_SURVEYING, EARLY_MERGING };

struct early_merge {	  /* of one resync; zeroed memory .. ask_end() */
	bool is_possible; /* The reserve has refused an earlier attempt, so keys are collected. */
	enum early_phase phase;
	struct bytes *deleted; /* keys that the site may have deleted; in the snapshot's arena */
	size_t count;
	size_t capacity;
	int64_t freed_bytes;  /* by their deletion, in the twin and in the stage */
	uint64_t their_bytes; /* session_opened.live_bytes */
	struct early_survey survey;
};

bool early_merge_is_possible(const struct engine_peer *peer, enum group group);
/* Notes a key that the site lacks. */
enum err early_merge_add(struct asking *asking, struct bytes key);
/* Handles an error of a page or a reveal.  Unless the resync can continue as an early merge, it is
 * aborted. */
void early_merge_begin_or_abort(struct asking *asking, enum err e);
/* Surveys or merges the entries of a page. */
void early_merge_page(struct asking *asking, struct inbound *inbound);
/* Call it when all keys of the phase have been handled.  It may end the resync. */
void early_merge_end_phase(struct asking *asking);

/* Loads engine->has_merged_early. */
enum err early_merge_load(struct engine *engine);
/* On the writer, in the last commit of a resync: the twin is whole again. */
enum err early_merge_put_done(const struct engine *engine, struct space_apply *apply,
			      enum group group);

#endif
