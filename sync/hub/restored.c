/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/restored.h"

#include "shim/base/plural.h"
#include "shim/output/problems.h"
#include "sync/fleet/restore_hold.h"
#include "sync/fleet/workspace.h"
#include "sync/hub/etcd/hub_membership.h"
#include "sync/hub/hub.h"

#include <stdio.h>

#define UNKNOWN_MS (30 * 60 * 1000) /* after a site's last attempt to connect */

/* --- fleet delivery --------------------------------------------------------------------------- */

static void count_held(struct sync_hub *hub)
{
	struct range_result results[HOLD_RANGES];
	struct workspace work;
	enum err e = ERR_OK;

	workspace_init(&work);
	for (size_t i = 0; !e && i < HOLD_RANGES; i++)
		e = store_range(hub->daemon->reader, &restore_hold_ranges[i], &work.arena,
				&results[i]);
	if (!e) {
		hub->restored.held_placements = restore_hold_count(results);
		hub->restored.is_released = !hub->restored.held_placements;
	}
	workspace_fini(&work);
}

/* --- sites that joined after the snapshot ----------------------------------------------------- */

/* The snapshot may have the site's invitation, but not its key. */
static bool is_unknown(struct sync_hub *hub, const char *name)
{
	struct enrol_site site;

	return !enrol_hub_find(hub->daemon->hub, name, &site) || site.state == SITE_INVITED;
}

/* A hub on etcd puts such a site back on its list by itself. */
void restored_note_refusal(struct sync_hub *hub, const char *name)
{
	struct unknown_site *entry = NULL;

	if (hub->etcd->membership || !store_restored(hub->daemon->store) || !is_unknown(hub, name))
		return;
	for (size_t i = 0; i < UNKNOWN_SITES_MAX; i++) {
		struct unknown_site *one = &hub->restored.unknown[i];

		if (!strcmp(one->name, name) || (!entry && !one->until_ms))
			entry = one;
	}
	if (!entry)
		return;
	snprintf(entry->name, sizeof(entry->name), "%s", name);
	entry->until_ms = daemon_now_ms() + UNKNOWN_MS;
}

/* --- both ------------------------------------------------------------------------------------- */

void restored_tick(struct sync_hub *hub)
{
	struct restored_hub *restored = &hub->restored;

	for (size_t i = 0; i < UNKNOWN_SITES_MAX; i++) {
		struct unknown_site *one = &restored->unknown[i];

		if (one->until_ms &&
		    (daemon_now_ms() > one->until_ms || !is_unknown(hub, one->name)))
			*one = (struct unknown_site){0};
	}
	if (hub->etcd->membership)
		restored->held_placements =
			hub_membership_status(hub->etcd->membership).restore.held_placements;
	else if (!restored->is_released)
		count_held(hub);
}

void restored_add_problems(const struct sync_hub *hub, struct problems *problems)
{
	const struct restored_hub *restored = &hub->restored;

	if (restored->held_placements)
		problems_raise(problems, PROBLEM_FLEET_ON_HOLD,
			       "Fleet delivery is on hold for %s after a restore of this hub.",
			       COUNTED(restored->held_placements, "Placement"));
	for (size_t i = 0; i < UNKNOWN_SITES_MAX; i++)
		if (restored->unknown[i].until_ms)
			problems_raise(problems, PROBLEM_SITE_UNKNOWN,
				       "The site %s is refused, because this hub does not know its "
				       "key. It may have joined after the hub's backup.",
				       restored->unknown[i].name);
}
