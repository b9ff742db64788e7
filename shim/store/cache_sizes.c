/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/cache_sizes.h"

#include "shim/base/limits.h"

#define VALUE_CACHE_SHARE 32 /* the value cache takes at most 1/32 of the available memory */

/* A writer without sync only appends to the log, so it needs just the newest pages again.  With
 * sync or in a pair, it also looks up earlier rows and state records. */
#define APPEND_CACHE_KIB 1000

struct cache_sizes cache_sizes_for(const struct store_config *config)
{
	uint64_t share = config->memory_bytes / VALUE_CACHE_SHARE;

	return (struct cache_sizes){
		.value_bytes =
			share && share < VALUE_CACHE_BYTES ? (size_t)share : VALUE_CACHE_BYTES,
		.writer_kib = config->stamp.stamp ? DB_CACHE_KIB : APPEND_CACHE_KIB,
	};
}
