/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/pair/repair_conditions.h"

#include "shim/base/plural.h"

#include <stdio.h>

#define KEPT_NAME STORE_DB_NAME "." REPAIR_KIND "-N"
#define REPAIR_BY_HAND \
	" follow the runbook of KedgeDataDamaged to repair a database with" \
	" `kedge repair --from SNAPSHOT`, or to" \
	" restore a backup."

static const struct repair_text {
	const char *cause;
	const char *remedy;
} repair_texts[] = {
	[REPAIR_UNDER_WAY] =
		{"It takes a copy from the other member, which first verifies its own database.",
		 "No action is needed. If this lasts, read the logs of both members."},
	[REPAIR_NOT_IN_SYNC] =
		{"The repair waits until the other member is connected and in sync.",
		 "Start the other member; the repair then continues. If that member is "
		 "lost," REPAIR_BY_HAND},
	[REPAIR_PEER_TOO_OLD] = {"It does not take a copy, because the other member's release "
				 "cannot verify its database.",
				 "Upgrade the other member; the repair then continues."},
	[REPAIR_PEER_DAMAGED] =
		{"It cannot take a copy, because the other member's database is corrupt too.",
		 "On one member," REPAIR_BY_HAND},
	[REPAIR_PEER_BEHIND] =
		{"It does not take a copy, because the other member may lack acknowledged writes.",
		 "To continue with the other member's data, run `kedge pair acknowledge` on this"
		 " member. The corrupt database stays in " KEPT_NAME "."},
	[REPAIR_NO_SPACE] = {"It cannot take a copy, because its disk has too little space for a "
			     "second database.",
			     "Free space on the disk; the repair then continues."},
	[REPAIR_LIMIT_REACHED] =
		{"It does not take another copy, because it has been repaired too often.",
		 "Replace the disk. To allow more repairs, move the directories " KEPT_NAME
		 " elsewhere."},
};

void pair_repair_conditions(const struct pair_view *view, pair_condition_fn *fn, void *context)
{
	const struct pair_status *status = &view->status;
	char cause[CONDITION_TEXT_BYTES];

	if (status->repair) {
		snprintf(cause, sizeof(cause), "%s %s",
			 status->is_replacing
				 ? "This member is not serving: its database was corrupt,"
				   " and was moved to " KEPT_NAME "."
				 : "This member's database is corrupt.",
			 repair_texts[status->repair].cause);
		fn(context, &(struct pair_condition){CONDITION_REPAIRING, cause,
						     repair_texts[status->repair].remedy});
	}
	if (status->is_peer_damaged)
		fn(context,
		   &(struct pair_condition){
			   CONDITION_PEER_CORRUPT,
			   "The other member's database is corrupt, so a failover would not be "
			   "safe.",
			   "Run `kedge pair status` on the other member to see its repair."});
	if (view->corrupt_count && !status->is_replacing) {
		snprintf(cause, sizeof(cause),
			 "This member has replaced %s with a copy from the other member.",
			 COUNTED(view->corrupt_count, "corrupt database"));
		fn(context,
		   &(struct pair_condition){
			   CONDITION_CORRUPT_FILE, cause,
			   "Check whether the disk is worn out. Each old database is kept in a"
			   " directory named " KEPT_NAME "."});
	}
}
