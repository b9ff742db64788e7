/* SPDX-License-Identifier: Apache-2.0 */
/* growth.h - decides whether a hub has room for a site's changes.
 *
 * The last part of a hub's capacity is its *reserve*.  While more than the reserve is free, all
 * changes are admitted.  After that, the hub counts each site's *growth*, and admits a site's
 * changes while its growth is within a quarter of the space that is still free.  A growing site
 * therefore takes a fifth of the reserve, and no number of sites can take all of it.  Changes that
 * free more than they write are admitted regardless of the site's growth.
 *
 * Growth includes the versions that a site has replaced, until they are compacted.  Otherwise a
 * site could fill the hub by rewriting one object.
 *
 * Ownership: values; zeroed memory is no growth.  Pure. */
#ifndef SYNC_LEDGER_GROWTH_H
#define SYNC_LEDGER_GROWTH_H

#include "shim/base/buffer.h"
#include "shim/store/headroom.h"

struct growth {
	int64_t live_bytes;
	/* The older part comes first.  It takes no new bytes, so a compaction passes it even if the
	 * site never stops writing. */
	struct {
		int64_t bytes;
		int64_t revision; /* the store's head before the newest of these writes */
	} history[2];
};

struct growth_change {
	int64_t written_bytes;	/* of the new versions; deletions count nothing */
	int64_t replaced_bytes; /* of the versions that are replaced or deleted */
};

struct growth_request {
	struct growth_change change; /* zero for a page of a full resync, which is only staged */
	int64_t peak_bytes;	     /* the most space that the request needs at any time */
	int64_t staged_bytes;	     /* the part of that which it occupies already */
};

/* Whether no more than the reserve is free. */
bool growth_is_limited(const struct headroom *room);
bool growth_admits(const struct growth *growth, const struct headroom *room,
		   const struct growth_request *request);
/* `room` is from before the change. */
void growth_add(struct growth *growth, const struct headroom *room, struct growth_change change);
int64_t growth_bytes(const struct growth *growth);

bool growth_encode(const struct growth *growth, struct buffer *buffer);
/* A record that is empty or cannot be decoded is no growth. */
struct growth growth_decode(struct bytes record);

#endif
