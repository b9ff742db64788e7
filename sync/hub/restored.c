/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/restored.h"

#include "shim/base/plural.h"
#include "shim/output/problems.h"
#include "sync/fleet/records/rollout.h"
#include "sync/hub/hub.h"

#include <stdio.h>

#define UNKNOWN_MS (30 * 60 * 1000) /* after a site's last attempt to connect */

/* --- fleet delivery --------------------------------------------------------------------------- */

enum err restored_hold_rollout(struct bytes record, struct buffer *ret_record)
{
	struct rollout rollout;
	struct workspace work;
	bool is_done;

	rollout_read(record, &rollout);
	if (!rollout.current[0])
		return ERR_OK;
	rollout_hold(&rollout);
	workspace_init(&work);
	is_done = buffer_append(ret_record, rollout_write(&work, &rollout)) && !work.failed;
	workspace_fini(&work);
	return is_done ? ERR_OK : fault(ERR_NOMEM, "a rollout record");
}

/* A record outlives its Placement, and `kedge fleet recover` then does not release it. */
static enum err count_held(struct store_reader *reader, struct workspace *work, int64_t *ret_count)
{
	const struct range_op all = {.key = BYTES_LITERAL(FLEET_ROLLOUTS),
				     .end = BYTES_LITERAL(FLEET_ROLLOUTS "\xff")};
	struct range_result records, placement;
	enum err e = store_range(reader, &all, &work->arena, &records);

	*ret_count = 0;
	for (size_t i = 0; !e && i < records.kv_count; i++) {
		struct range_op one = {.key = records.kvs[i].key, .keys_only = true};
		struct rollout rollout;

		rollout_read(records.kvs[i].value, &rollout);
		slice_skip(&one.key, FLEET_ROLLOUTS);
		one.key =
			WORKSPACE_JOIN(work, BYTES_LITERAL(FLEET_OBJECTS PLACEMENT_KEYS), one.key);
		e = store_range(reader, &one, &work->arena, &placement);
		*ret_count += !e && rollout.lineage.held && placement.kv_count;
	}
	return e;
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
	struct workspace work;
	int64_t count;

	for (size_t i = 0; i < UNKNOWN_SITES_MAX; i++) {
		struct unknown_site *one = &restored->unknown[i];

		if (one->until_ms &&
		    (daemon_now_ms() > one->until_ms || !is_unknown(hub, one->name)))
			*one = (struct unknown_site){0};
	}
	if (restored->is_released)
		return;
	workspace_init(&work);
	if (!count_held(hub->daemon->reader, &work, &count)) {
		restored->held_placements = count;
		restored->is_released = !count;
	}
	workspace_fini(&work);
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
