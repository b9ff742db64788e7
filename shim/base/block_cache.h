/* SPDX-License-Identifier: Apache-2.0 */
/* block_cache.h - free lists of small blocks in front of malloc, for one thread.
 *
 * A request needs about ten small blocks, and the network loop frees those of hundreds of requests
 * together.  glibc caches only seven blocks of each size, and takes a lock for the others.
 *
 * Ownership: the blocks are ordinary malloc blocks.  free() and realloc() accept a block from
 * block_cache_alloc(), and block_cache_free() accepts a block from malloc(), on any thread.
 * Threads: each thread has its own cache.  A thread that has not started one uses malloc directly.
 * So does every thread under AddressSanitizer, which must see each free.
 * Limits: BLOCK_CACHE_BYTES_MAX for each thread, in blocks of up to BLOCK_CACHE_BLOCK_BYTES_MAX. */
#ifndef SHIM_BASE_BLOCK_CACHE_H
#define SHIM_BASE_BLOCK_CACHE_H

#include <stddef.h>

#define BLOCK_CACHE_BYTES_MAX (4 * 1024 * 1024) /* about what 1,000 small calls use */
#define BLOCK_CACHE_BLOCK_BYTES_MAX 4096

/* Starts a cache for the calling thread, which must stop it before it exits.  If that allocation
 * fails, the thread continues without a cache. */
void block_cache_start(void);
void block_cache_stop(void);

void *block_cache_alloc(size_t size);
void *block_cache_calloc(size_t count, size_t size);
void block_cache_free(void *block);

size_t block_cache_bytes(void); /* of the free blocks in this thread's cache */
void block_cache_flush(void);	/* returns them to malloc */

#endif
