/* SPDX-License-Identifier: Apache-2.0 */
/* cutting.h - reads a range of the log, and makes the entries of a window from it.
 *
 * Ownership: cutting_init .. cutting_fini.  Threads: the engine's thread.
 * Errors: COMPACTED if the range is no longer in the log; REQUEST_TOO_LARGE if it has a merge that
 * no window can hold; faults of the store. */
#ifndef SYNC_ENGINE_CUTTING_H
#define SYNC_ENGINE_CUTTING_H

#include "sync/core/engine/internal.h"
#include "sync/core/ledger/touched_keys.h"

struct cutting {
	struct engine_peer *peer;
	struct engine *engine;
	enum group group;
	struct arena arena;
	struct touched_keys touched;
	int64_t from;
	int64_t scanned; /* nothing to tell up to here */
	int64_t to;
	int64_t to_max; /* exceeded only to complete a merge */
	bool no_deltas;
	bool is_overfull; /* the window lacks entries, and must be shortened */
	struct window window;
};

/* Begins after the last window that was sent to the peer. */
void cutting_init(struct cutting *cutting, struct engine_peer *peer, enum group group);
void cutting_fini(struct cutting *cutting);

/* Returns the newest revision at which a window may end. */
int64_t cut_head(const struct engine *engine);
/* Adds the next rows after `scanned` to `touched`, and sets `to`. */
enum err cutting_read(struct cutting *cutting);
/* Whether the peer already has the key's changes, or does not replicate the key. */
bool cutting_is_known(const struct cutting *cutting, const struct touched_key *touched);
/* Gives the window an entry for each touched key that the peer lacks, or sets is_overfull. */
enum err cutting_add_entries(struct cutting *cutting);
/* Cuts the window again at an earlier revision if its entries are too much for the connection. */
enum err cutting_shorten(struct cutting *cutting);

#endif
