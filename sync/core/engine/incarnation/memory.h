/* SPDX-License-Identifier: Apache-2.0 */
/* memory.h - whether a peer remembers of this site's log what the log no longer holds: then the
 * site was set back with its watermark, or its machine was, and has given out dots that were given
 * out before.
 *
 * A peer tells points of the log: revision, hash over all rows up to it, and the incarnation that
 * wrote the row.  A point of an incarnation that this site knows must be in its log, unless it is
 * known to be forgotten.  Of an incarnation that it does not know, a point proves what is common:
 * the other may be a copy that began one.
 *
 * One that is later than the site's own says that there was a copy, or a later history, from which
 * the peer may have dots of this site.  Then what this site wrote above the newest point or
 * acknowledgement counts as written twice, whether the peer's vector names it or not: keys of a
 * comparison that broke off are in no vector.
 *
 * Threads: the engine's.  Reads the log for each point, some 32 rows at most.  After a rollback,
 * it also reads a row for each proof (proofs.h). */
#ifndef SYNC_ENGINE_MEMORY_H
#define SYNC_ENGINE_MEMORY_H

#include "sync/core/engine/internal.h"

struct memory {
	bool is_lost;
	bool needs_search; /* The log lacks rows that could raise `common` (tag_search.h). */
	int64_t common;	   /* up to here both are one */
	int64_t seen;	   /* no revision above it was ever heard of */
};

struct memory memory_compare(struct engine *engine, const struct hello *hello);

/* Whether the peer has writes of another incarnation of this site that this server lacks.  They
 * came from a copy, which may have deleted keys that both copies had and the peer never saw.  No
 * window would mention those keys, so this server must compare states. */
bool memory_lacks_own_writes(struct engine *engine, enum group group, const struct vector *theirs);

/* The newest revision that a peer has acknowledged, and therefore has as this site wrote it. */
int64_t memory_confirmed(const struct engine *engine);

/* A cursor that was taken while the log was this incarnation's is one in this site's log up to
 * here: above it the site has forgotten what was read.  0: it was another's log, as a copy's is. */
int64_t memory_cursor_end(const struct engine *engine, uint32_t incarnation);

#endif
