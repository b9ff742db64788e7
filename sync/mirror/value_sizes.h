/* SPDX-License-Identifier: Apache-2.0 */
/* value_sizes.h - a histogram of the sizes of the live values in all mirrors of a hub.
 *
 * Ownership: zeroed memory.  Threads: any.  A reader may see half of a concurrent change. */
#ifndef SYNC_MIRROR_VALUE_SIZES_H
#define SYNC_MIRROR_VALUE_SIZES_H

#include <stdatomic.h>
#include <stdint.h>

#define VALUE_SIZE_CLASSES 32

struct value_sizes {
	struct value_size_class {
		atomic_int_least64_t count, bytes;
	} classes[VALUE_SIZE_CLASSES]; /* [i]: the values of 2^i to 2^(i+1) - 1 bytes */
};

/* A size of 0 stands for a value that does not exist. */
void value_sizes_replace(struct value_sizes *sizes, uint32_t old_bytes, uint32_t new_bytes);
/* Returns about the total size of the `count` largest values. */
int64_t value_sizes_of_largest(const struct value_sizes *sizes, int64_t count);

#endif
