/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/daemon/move_list.h"

#include "shim/store/schema.h"
#include "sync/daemon/dates.h"
#include "sync/daemon/fitness.h"
#include "sync/daemon/keeper.h"
#include "sync/daemon/list_value.h"
#include "sync/etcd/keys.h"

enum err move_check(struct etcd_client *client, struct enrol_hub *hub, bool is_dry_run,
		    char problem[STORE_PROBLEM_BYTES])
{
	struct etcd_health health;
	int64_t revision, count;
	enum err e;

	if (fitness_check(client, hub, !is_dry_run, &health, problem) != STATUS_OK)
		return ERR_MALFORMED;
	e = keys_count(client, KEEPER_LIVE, &revision, &count, problem);
	return e || !count ? e
			   : schema_problem(problem, ERR_BUSY,
					    "cannot move the sites: hubs are still running on this "
					    "etcd (%lld). Stop them first. A hub that was killed "
					    "counts as running for 15 s",
					    (long long)count);
}

enum err move_list(struct etcd_client *client, struct enrol_hub *hub,
		   char problem[STORE_PROBLEM_BYTES])
{
	const struct enrol_place place = list_value_place(client);
	/* The folder may have agreed with another etcd; afterwards it is on its own. */
	enum err e = enrol_hub_unshare(hub, problem);

	if (!e)
		e = enrol_hub_share(hub, &place, daemon_wall_s(), problem);
	return e ? e : enrol_hub_unshare(hub, problem);
}
