/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/write/batch_size.h"

#include <sys/param.h>

void batch_size_note(struct batch_size *sizing, size_t ops, int64_t commit_ns)
{
	struct batch_size_span *now = &sizing->now;

	if (now->groups == BATCH_SIZE_SPAN_GROUPS) {
		sizing->before = *now;
		*now = (struct batch_size_span){0};
	}
	now->ops_max = MAX(now->ops_max, ops);
	now->commit_ns_min = now->groups ? MIN(now->commit_ns_min, commit_ns) : commit_ns;
	now->groups++;
}

static bool is_quick(const struct batch_size_span *span)
{
	return span->groups && span->commit_ns_min <= BATCH_SIZE_COMMIT_NS_MAX;
}

bool batch_size_has_fast_disk(const struct batch_size *sizing)
{
	return is_quick(&sizing->now) || is_quick(&sizing->before);
}

size_t batch_size_share(const struct batch_size *sizing)
{
	size_t ops = MAX(sizing->now.ops_max, sizing->before.ops_max);

	if (ops < BATCH_SIZE_OPS_MIN || !batch_size_has_fast_disk(sizing))
		return 0;
	return (ops + 1) / 2;
}
