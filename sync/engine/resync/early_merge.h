/* SPDX-License-Identifier: Apache-2.0 */
/* early_merge.h - applies a site's deletions to its twin if the full resync does not fit.
 *
 * A resync stages all differences before it merges any, so its deletions cannot make room for it.
 * If the hub's reserve refuses a resync whose deletions would free more than it has asked for, the
 * hub merges only those deletions, as fast as its compactions allow.  A later resync brings the
 * rest, and the twin is partial until then (twin_state.h).
 *
 * The merge removes only what the site's pinned vector contains and its state lacks.  The hub
 * cannot adopt that vector yet, so each deletion gets a dot of the hub instead.  Otherwise a key
 * would differ between servers that have the same writes, which means damage (mismatch.h).
 *
 * Threads: the engine's thread, except where noted. */
#ifndef SYNC_ENGINE_RESYNC_EARLY_MERGE_H
#define SYNC_ENGINE_RESYNC_EARLY_MERGE_H

#include "sync/engine/internal.h"

struct early_merge {	  /* of one resync; zeroed memory .. free(keys) */
	bool is_possible; /* The reserve has refused an earlier attempt, so keys are collected. */
	bool has_begun;
	struct bytes *keys; /* that the site may have deleted; in the resync's arena */
	size_t count;
	size_t capacity;
	int64_t freed_bytes; /* by their deletion, in the twin and in the stage */
};

bool early_merge_is_possible(const struct engine_peer *peer, enum group group);
/* Notes a key that the site lacks. */
enum err early_merge_add(struct asking *asking, struct bytes key);
/* Handles an error of a page or a reveal.  Unless the resync can continue with its deletions, it
 * is aborted. */
void early_merge_begin_or_abort(struct asking *asking, enum err e);
/* Merges the deletions of a page from the entry `first` on, and ignores its other entries. */
void early_merge_page(struct asking *asking, struct inbound *inbound, size_t first);

/* Loads engine->has_merged_early. */
enum err early_merge_load(struct engine *engine);
/* On the writer, in the last commit of a resync: the twin is whole again. */
enum err early_merge_put_done(const struct engine *engine, struct space_apply *apply,
			      enum group group);

#endif
