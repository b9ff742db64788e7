/* SPDX-License-Identifier: Apache-2.0 */
/* cache_sizes.h - chooses the sizes of the store's caches from its configuration.
 *
 * Threads: any.  Errors: none. */
#ifndef SHIM_STORE_CACHE_SIZES_H
#define SHIM_STORE_CACHE_SIZES_H

#include "shim/store/store.h"

struct cache_sizes {
	size_t value_bytes; /* the value cache */
	int writer_kib;	    /* SQLite's page cache of the write connection */
};

struct cache_sizes cache_sizes_for(const struct store_config *config);

#endif
