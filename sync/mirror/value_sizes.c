/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/mirror/value_sizes.h"

#include <sys/param.h>

static void add(struct value_sizes *sizes, uint32_t bytes, int64_t count)
{
	struct value_size_class *class;

	if (!bytes)
		return;
	class = &sizes->classes[VALUE_SIZE_CLASSES - 1 - __builtin_clz(bytes)];
	atomic_fetch_add(&class->count, count);
	atomic_fetch_add(&class->bytes, count * bytes);
}

void value_sizes_replace(struct value_sizes *sizes, uint32_t old_bytes, uint32_t new_bytes)
{
	add(sizes, new_bytes, 1);
	add(sizes, old_bytes, -1);
}

int64_t value_sizes_of_largest(const struct value_sizes *sizes, int64_t count)
{
	int64_t bytes = 0;

	for (int i = VALUE_SIZE_CLASSES - 1; i >= 0 && count; i--) {
		int64_t class_count = atomic_load(&sizes->classes[i].count);
		int64_t taken = MIN(count, class_count);

		if (taken)
			bytes += atomic_load(&sizes->classes[i].bytes) * taken / class_count;
		count -= taken;
	}
	return bytes;
}
