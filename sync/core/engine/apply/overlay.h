/* SPDX-License-Identifier: Apache-2.0 */
/* overlay.h - what a hub shows of a site's nodes while it does not hear of the site: Ready is
 * Unknown, with the time of the last sync.
 *
 * The state of the key stays as it is; only what is shown differs, in one column, and the row says
 * so (sync/core/ledger/key.h).  So it outlives a restart.  A merge shows the key by its state
 * again.
 *
 * A client's write that leaves the column keeps it on; one that says something else of it wins.
 * Nodes without the condition, in CBOR or encrypted, and keys that show something else than their
 * state, are left alone.
 *
 * Threads: the engine's. */
#ifndef SYNC_ENGINE_OVERLAY_H
#define SYNC_ENGINE_OVERLAY_H

#include <stdbool.h>
#include <stdint.h>

struct engine;

struct overlay_state {
	bool is_on;	 /* nodes are shown as Unknown ... */
	int64_t even_ms; /* ... since; wall */
	bool is_due;	 /* some had no room on the disk */
};

/* What show.c showed by the state is overlaid anew, if it is to be. */
void overlay_again(struct engine *engine);
void overlay_tick(struct engine *engine);

#endif
