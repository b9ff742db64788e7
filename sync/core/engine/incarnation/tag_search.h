/* SPDX-License-Identifier: Apache-2.0 */
/* tag_search.h - finds the newest of a peer's points that the current rows prove.
 *
 * A hub on etcd has no log from before it took the site over, but each key's row has kept its tag.
 * A tag covers the row's revision, so it proves a point just as a row of the log does.  Without
 * this proof, a second restore of one snapshot would send writes again that the site has, and
 * thereby undo their deletion.
 *
 * The search may read all keys, so it runs in slices, at the revision at which it was opened.
 *
 * Threads: the engine's.  Errors: an error only leaves points unproven. */
#ifndef SYNC_ENGINE_TAG_SEARCH_H
#define SYNC_ENGINE_TAG_SEARCH_H

#include "sync/core/engine/internal.h"

struct tag_search;

/* Searches for the points and proofs of the hello that are above `common`.  Returns NULL if there
 * are none, or after an error. */
struct tag_search *tag_search_open(struct engine *engine, const struct hello *hello,
				   int64_t common);
/* Reads one slice, and raises *common to each point that it proves.  Returns true at the end. */
bool tag_search_continue(struct tag_search *search, int64_t *common);
void tag_search_close(struct tag_search *search);

#endif
