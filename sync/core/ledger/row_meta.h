/* SPDX-License-Identifier: Apache-2.0 */
/* row_meta.h - what sync keeps in the meta column of a row of the log.
 *
 *   flags (1 byte) | tag (8) | touches and claims, if it has any | state (sync/core/merge/meta.h)
 *
 * The tag is a hash over all tags before and this row; two histories that gave out one revision
 * twice have different ones.  Touches are the dots that the row brought in, each once: those of a
 * local write are implied, its own; those of a merge are listed (encoding sorts them).  A wildcard
 * stands for dots that nobody can list: such a row is told to every peer.  Claims come from old
 * data, and a client's write keeps them (sync/core/engine/old_data/claims.h).  A row without meta
 * is a write from before sync was on.
 *
 * A local write uses the list of touches for something else, which only a repair reads.  It shows
 * which lost writes must not return (shim/app/repair/write_evidence.h).  A deletion lists the
 * births that it ends, or nothing if there may have been others.  An update lists its own dot if it
 * removes a field or replaces the birth.
 *
 * Ownership: a decoded row points into the bytes; touches are in the arena. */
#ifndef SYNC_CORE_LEDGER_ROW_META_H
#define SYNC_CORE_LEDGER_ROW_META_H

#include "shim/base/arena.h"
#include "shim/base/buffer.h"
#include "shim/base/err.h"
#include "sync/core/causal/dot.h"

struct row_meta {
	bool merged;
	bool wildcard;
	bool overlaid; /* one column that is shown is not of the state: key.h */
	uint64_t tag;
	struct dot *touches;
	size_t touch_count;
	struct bytes claims; /* their IDs */
	struct bytes state;
};

enum err row_meta_encode(const struct row_meta *row, struct arena *arena, struct bytes *ret_bytes);
/* DAMAGED (a fault) for what no encode gave; no bytes are a row with nothing in it. */
enum err row_meta_decode(struct bytes bytes, struct arena *arena, struct row_meta *ret_row);

/* Whether the meta has neither a state nor a claim.  For a deleted key, the site's vector then says
 * all that the row says, so the row is needed only as part of the log. */
bool row_meta_is_spent(struct bytes bytes);

uint64_t row_tag_next(uint64_t before, int64_t revision, struct bytes key, struct bytes value);

#endif
