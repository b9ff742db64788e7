/* SPDX-License-Identifier: Apache-2.0 */
/* chunks.h - keeps what has arrived of interrupted messages, so that it need not be sent again.
 *
 * The message that replaces an interrupted one is never identical: it has other session numbers,
 * and its objects may have changed.  Messages are therefore split into chunks at places that depend
 * on their content, and a chunk is identified by its digest.  The sender remembers nothing.
 *
 * One cache serves all engines of a thread.  An owner never sees the chunks of another owner.
 * Ownership: zeroed memory .. chunk_cache_fini().
 * Errors: none.  A chunk for which there is no room is sent again.
 * Limits: an owner that exceeds its limits loses its oldest chunks.  If the cache is full, the
 * owners that came last lose theirs, so that the earlier ones can finish. */
#ifndef SYNC_CORE_MESSAGE_CHUNKS_H
#define SYNC_CORE_MESSAGE_CHUNKS_H

#include "shim/base/buffer.h"
#include "sync/core/causal/dot.h"

#define CHUNK_DIGEST_BYTES 8
#define CHUNKS_MAX 4096			  /* of one owner; the largest message has about 2,000 */
#define CHUNK_OWNER_BYTES_MAX (32 * MIB)  /* the largest page, and a window of each group */
#define CHUNK_CACHE_BYTES_MAX (128 * MIB) /* about 100 of the largest Kubernetes objects */
#define CHUNK_KEEP_MS (48 * 3600 * 1000)  /* enough for a site that connects once a day */

struct chunk_owner {
	struct site receiver;
	struct site sender;
};

struct chunk_cache {
	struct chunk_set *sets; /* one for each owner, the newest first */
	size_t bytes;
};

/* Returns the first chunk of `rest`, which is part of a message of `whole_bytes`. */
struct bytes chunk_first(struct bytes rest, size_t whole_bytes);
void chunk_digest(struct bytes chunk, uint8_t ret_digest[CHUNK_DIGEST_BYTES]);

void chunk_cache_fini(struct chunk_cache *cache);
/* Keeps the chunks of the beginning of a message. */
void chunk_cache_keep(struct chunk_cache *cache, const struct chunk_owner *owner,
		      struct bytes received, size_t whole_bytes, int64_t now_ms);
/* Appends the digests of the owner's chunks. */
void chunk_cache_list(struct chunk_cache *cache, const struct chunk_owner *owner,
		      struct buffer *digests);
/* Returns empty bytes if there is no such chunk.  The result is valid until the cache changes. */
struct bytes chunk_cache_find(struct chunk_cache *cache, const struct chunk_owner *owner,
			      const uint8_t digest[CHUNK_DIGEST_BYTES]);
/* Drops the chunks of a message that is now complete. */
void chunk_cache_release(struct chunk_cache *cache, const struct chunk_owner *owner,
			 struct bytes whole);
void chunk_cache_drop(struct chunk_cache *cache, const struct chunk_owner *owner);

#endif
