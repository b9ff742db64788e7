/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/etcd/move_list.h"

#include "shim/base/problem.h"
#include "sync/etcd/keys.h"
#include "sync/host/dates.h"
#include "sync/hub/etcd/etcd_preflight.h"
#include "sync/hub/etcd/hub_membership.h"
#include "sync/hub/etcd/list_value.h"

enum err move_check(struct etcd_client *client, struct enrol_hub *hub, bool is_dry_run,
		    char problem[STORE_PROBLEM_BYTES])
{
	struct etcd_health health;
	int64_t revision, count;
	enum err e;

	if (etcd_preflight_check(client, hub, !is_dry_run, &health, problem) != STATUS_OK)
		return ERR_MALFORMED;
	e = keys_count(client, HUB_MEMBERSHIP_LIVE, &revision, &count, problem);
	return e || !count ? e
			   : problem_say(problem, ERR_BUSY,
					 "cannot move the sites: hubs are still running on this "
					 "etcd (%lld). Stop them first. A hub that was killed "
					 "counts as running for 15 s",
					 (long long)count);
}

enum err move_list(struct etcd_client *client, struct enrol_hub *hub,
		   char problem[STORE_PROBLEM_BYTES])
{
	const struct enrol_place place = list_value_place(client);
	/* The directory may have shared its list with another etcd.  Afterwards it shares with
	 * none. */
	enum err e = enrol_hub_unshare(hub, problem);

	if (!e)
		e = enrol_hub_share(hub, &place, daemon_wall_s(), problem);
	return e ? e : enrol_hub_unshare(hub, problem);
}
