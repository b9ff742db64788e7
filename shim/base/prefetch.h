/* SPDX-License-Identifier: Apache-2.0 */
/* prefetch.h - asks the processor to load memory that will be read soon.  Nothing is dereferenced,
 * so the size may exceed the object. */
#ifndef SHIM_BASE_PREFETCH_H
#define SHIM_BASE_PREFETCH_H

#include <stddef.h>
#include <stdint.h>

#define CACHE_LINE_BYTES 64
#define PREFETCH_BYTES_MAX 512 /* beyond this, the hardware prefetcher takes over */

static inline void prefetch_bytes(const void *data, size_t size)
{
	size_t before = (uintptr_t)data % CACHE_LINE_BYTES;

	size = before + (size < PREFETCH_BYTES_MAX ? size : PREFETCH_BYTES_MAX);
	for (size_t at = 0; at < size; at += CACHE_LINE_BYTES)
		__builtin_prefetch((const void *)((uintptr_t)data - before + at));
}

#endif
