/* SPDX-License-Identifier: Apache-2.0 */
/* growth.h - decides whether a hub has space for a site's changes.
 *
 * The last part of a hub's capacity is its *reserve*.  While more than the reserve is free, all
 * changes are admitted.  After that, the hub counts each site's *growth*, and admits a site's
 * changes while its growth is within a quarter of the space that is still free.  A growing site
 * therefore takes a fifth of the reserve, and no number of sites can take all of it.
 *
 * Changes that *shrink* a twin are admitted regardless of the site's growth.  They take space too
 * until the next compaction, so they have their own share, which is half of the free space.
 *
 * Growth includes the versions that a site has replaced, until they are compacted.  Otherwise a
 * site could fill the hub by rewriting one object.  Only those versions count against a change that
 * does not make the twin larger, so a site that has used up its share can still shrink slowly.
 *
 * A store may have *spare* space, which only a write can prove usable.  Live bytes that went into
 * it, and so did not make the store's file larger, are no growth.
 *
 * Ownership: values; zeroed memory is no growth.  Pure. */
#ifndef SYNC_CORE_LEDGER_GROWTH_H
#define SYNC_CORE_LEDGER_GROWTH_H

#include "shim/base/buffer.h"
#include "shim/store/headroom.h"

/* The older part comes first.  It takes no new bytes, so a compaction passes it even if the site
 * never stops writing. */
struct uncompacted {
	struct {
		int64_t bytes;
		int64_t revision; /* the store's head before the newest of these writes */
	} parts[2];
};

struct growth {
	int64_t live_bytes;
	struct uncompacted history;   /* replaced versions */
	struct uncompacted shrinking; /* tombstones, and the writes of changes that shrink */
	int64_t peak_bytes;	      /* of the headroom, when live_bytes was last 0 */
};

struct growth_change {
	int64_t written_bytes;	/* of the new versions, without tombstones */
	int64_t replaced_bytes; /* of the versions that are replaced or deleted */
	int64_t tombstone_bytes;
	int64_t large_bytes; /* the part of written_bytes that is in large objects */
};

struct growth_request {
	struct growth_change change; /* zero for a page of a full resync, which is only staged */
	int64_t peak_bytes;	     /* the most space that the request needs at any time */
	int64_t staged_bytes;	     /* the part of that which it occupies already */
};

static inline int64_t growth_stored_bytes(struct growth_change change)
{
	return change.written_bytes + change.tombstone_bytes;
}

bool growth_shrinks(struct growth_change change);
/* Whether no more than the reserve is free. */
bool growth_is_limited(const struct headroom *room);
bool growth_admits(const struct growth *growth, const struct headroom *room,
		   const struct growth_request *request);
/* Whether a twin may grow by net_bytes in many small changes, with compactions between them. */
bool growth_admits_in_steps(const struct growth *growth, const struct headroom *room,
			    int64_t net_bytes);
/* Whether the site's uncompacted writes leave too little of its shares for a large step. */
bool growth_awaits_compaction(const struct growth *growth, const struct headroom *room);
/* `room` is from before the change. */
void growth_add(struct growth *growth, const struct headroom *room, struct growth_change change);
bool growth_is_empty(const struct growth *growth);

bool growth_encode(const struct growth *growth, struct buffer *buffer);
/* A record that is empty or cannot be decoded is no growth. */
struct growth growth_decode(struct bytes record);

#endif
