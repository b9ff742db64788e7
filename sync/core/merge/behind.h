/* SPDX-License-Identifier: Apache-2.0 */
/* behind.h - a write by a client that has not been shown all that its site knows of a key.
 *
 * Where a gate holds what came in, clients go on with what they saw before: their view.  What they
 * write must neither take away what they could not see, nor bring back what others deleted.  So the
 * view is treated as a site of its own, that has not heard of what waits: its writes are merged
 * into what is known, as if the link were still cut.
 *
 * Pure; any thread.  Errors: NOMEM (a fault). */
#ifndef SYNC_CORE_MERGE_BEHIND_H
#define SYNC_CORE_MERGE_BEHIND_H

#include "sync/core/merge/state.h"

struct behind {
	const struct state *known;   /* with all that waits */
	const struct state *view;    /* what the client's write began with ... */
	const struct state *written; /* ... and what it made of it (state_write()) */
};

enum err state_write_behind(const struct behind *behind, struct arena *arena,
			    struct state *ret_state);

/* Adds the dots of a state, of its births too, to the vector. */
enum err state_add_dots(const struct state *state, struct vector *into);

#endif
