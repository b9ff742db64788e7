/* SPDX-License-Identifier: Apache-2.0 */
/* peer_lag.h - what a peer has not heard of yet, for whoever tells people of it; also while there
 * is no link.
 *
 * Threads: the engine's, with a reader of the caller's. */
#ifndef SYNC_ENGINE_PEER_LAG_H
#define SYNC_ENGINE_PEER_LAG_H

#include "sync/core/engine/engine.h"
#include "sync/core/ledger/space.h"

struct peer_lag {
	struct site site;
	bool is_linked;
	int64_t revision; /* of this store: the peer has taken in all up to it (GROUP_CORE) */
};

/* The one that is linked; NULL: it is not. */
struct engine_peer *peer_of_site(const struct engine *engine, const struct site *site);
/* Of the peer that is linked, else of the one that was furthest; false: there never was one. */
bool engine_peer_lag(const struct engine *engine, struct peer_lag *ret_lag);
/* Whether the peer has yet to acknowledge changes, other than heartbeats that are not due. */
bool engine_peer_is_behind(const struct engine_peer *peer, enum group group);
/* Whether the peer takes the key (cover.h); without a link that is not known, and true. */
bool peer_lag_takes(const struct engine *engine, const struct peer_lag *lag, struct bytes key);

/* Whether the key is in GROUP_CORE, and has a change that the peer lacks.  It reads only the rows
 * of this key.  Returns COMPACTED if the log does not reach back to the peer's revision. */
enum err engine_is_untold(const struct engine *engine, struct space_reader *reader,
			  const struct peer_lag *lag, struct bytes key, bool *ret_is);

#endif
