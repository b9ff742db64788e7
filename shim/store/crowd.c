/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/crowd.h"

#include <stdbool.h>
#include <sys/param.h>

void crowd_note(struct crowd *crowd, size_t ops, int64_t commit_ns)
{
	struct crowd_span *now = &crowd->now;

	if (now->groups == CROWD_SPAN_GROUPS) {
		crowd->before = *now;
		*now = (struct crowd_span){0};
	}
	now->ops_most = MAX(now->ops_most, ops);
	now->commit_ns_least = now->groups ? MIN(now->commit_ns_least, commit_ns) : commit_ns;
	now->groups++;
}

static bool is_quick(const struct crowd_span *span)
{
	return span->groups && span->commit_ns_least <= CROWD_COMMIT_NS_MAX;
}

size_t crowd_share(const struct crowd *crowd)
{
	size_t ops = MAX(crowd->now.ops_most, crowd->before.ops_most);

	if (ops < CROWD_OPS_MIN || (!is_quick(&crowd->now) && !is_quick(&crowd->before)))
		return 0;
	return (ops + 1) / 2;
}
