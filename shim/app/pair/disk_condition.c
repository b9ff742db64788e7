/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/pair/disk_condition.h"

#include <inttypes.h>
#include <stdio.h>

#define NOT_SERVING "This member is not serving: "

bool pair_disk_condition(const struct pair_view *view, pair_condition_fn *fn, void *context)
{
	const struct catchup_delay *delay = &view->status.stream.delay;
	char cause[CONDITION_TEXT_BYTES];
	struct pair_condition condition = {.id = CONDITION_COPY_FAILED, .cause = cause};

	if (view->is_stalled) {
		condition.id = CONDITION_DISK_STALLED;
		condition.cause = NOT_SERVING "its disk does not respond.";
		condition.remedy =
			"Check the disk with `dmesg`. The member continues when the disk responds.";
	} else if (view->status.role != PAIR_CATCHING_UP || !delay->ms) {
		return false;
	} else if (delay->needed_bytes) {
		snprintf(cause, sizeof(cause),
			 NOT_SERVING "it needs %" PRId64
				     " MiB of free space for the leader's data.",
			 (delay->needed_bytes >> 20) + 1);
		condition.remedy = "Free space on the disk. The member then rejoins automatically.";
	} else {
		snprintf(cause, sizeof(cause),
			 NOT_SERVING "the copy of the leader's database failed (%s). It is"
				     " repeated after %" PRId64 " s.",
			 delay->error ? err_text(delay->error) : "it was interrupted",
			 delay->ms / 1000);
		condition.remedy = "Check the logs and disks of both members, and the network"
				   " between them. To retry at once, restart this member.";
	}
	fn(context, &condition);
	return true;
}
