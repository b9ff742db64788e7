/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/controller.h"

#include "sync/fleet/control/control_adoption.h"

#include <assert.h>
#include <stdlib.h>

#define INSPECTIONS_PER_STEP 8 /* batches; a delivery causes about three inspections */
#define LABEL_PAUSE_MS 1000    /* while deliveries are running */

struct fleet_controller *fleet_controller_new(const struct fleet_config *config)
{
	struct fleet_controller *controller = calloc(1, sizeof(*controller));

	if (!controller)
		return NULL;
	controller->config = *config;
	if (!config->txn_objects_max)
		controller->config.txn_objects_max = FLEET_TXN_OBJECTS_MAX;
	controller->needs_reload = true;
	controller->stale_keys = json_object();
	controller->adoption = calloc(1, sizeof(*controller->adoption));
	if (controller->adoption)
		controller->adoption->summaries = json_object();
	if (controller->adoption && controller->adoption->summaries && controller->stale_keys &&
	    table_init(&controller->objects) && table_init(&controller->sites))
		return controller;
	fleet_controller_free(controller);
	return NULL;
}

static void free_placement(struct tracked_placement *placement)
{
	assert(!placement->slot_count);
	while (placement->revisions) {
		struct cached_revision *cached = placement->revisions;

		placement->revisions = cached->next;
		free(cached->revision);
		free(cached);
	}
	placement_fini(&placement->spec);
	json_decref(placement->removals);
	free(placement->slots);
	free(placement);
}

static void clear_caches(struct fleet_controller *controller)
{
	for (size_t i = 0; i < controller->sites.bucket_count; i++)
		while (controller->sites.buckets[i])
			control_free_site(controller,
					  (struct tracked_site *)controller->sites.buckets[i]);
	for (size_t i = 0; i < controller->objects.bucket_count; i++)
		while (controller->objects.buckets[i])
			control_free_object(controller,
					    (struct live_object *)controller->objects.buckets[i]);
	while (controller->placements) {
		struct tracked_placement *placement = controller->placements;

		controller->placements = placement->next;
		free_placement(placement);
	}
	controller->queue_first = controller->queue_last = NULL;
	controller->dequeued = controller->queued;
	json_object_clear(controller->stale_keys);
}

void fleet_controller_free(struct fleet_controller *controller)
{
	if (!controller)
		return;
	clear_caches(controller);
	table_fini(&controller->objects);
	table_fini(&controller->sites);
	json_decref(controller->stale_keys);
	if (controller->adoption)
		json_decref(controller->adoption->summaries);
	free(controller->adoption);
	free(controller);
}

/* --- changes ---------------------------------------------------------------------------------- */

/* Splits the key of a twin's object into the site's name and the object key. */
static bool split_twin_key(struct bytes *key, struct bytes *ret_site)
{
	if (!slice_skip(key, FLEET_TWINS))
		return false;
	*ret_site = slice_cut(key, '/');
	return slice_skip(key, "registry/");
}

bool fleet_key_is_irrelevant(struct bytes key)
{
	struct bytes site;

	if (!slice_skip(&key, FLEET_OBJECTS) && !split_twin_key(&key, &site))
		return !key_starts_with(key, FLEET_ROLLOUTS);
	return key_starts_with(key, "events/") || key_starts_with(key, "leases/") ||
	       key_starts_with(key, "masterleases/") || key_starts_with(key, "ranges/");
}

void fleet_controller_notify(struct fleet_controller *controller, struct bytes key)
{
	struct tracked_site *site;
	struct bytes name;

	if (fleet_key_is_irrelevant(key))
		return;
	if (slice_skip(&key, FLEET_KEYS))
		control_note_key(controller, key);
	else if (split_twin_key(&key, &name) && (site = control_find_site(controller, name)))
		control_note_twin_key(controller, site, key);
}

void fleet_controller_reload(struct fleet_controller *controller)
{
	controller->needs_reload = true;
}

/* --- a step ----------------------------------------------------------------------------------- */

void control_catch_up(struct fleet_controller *controller)
{
	const struct clock *clock = controller->config.store->clock;

	controller->now_ms = clock->wall_ms(clock->context);
	controller->has_failed = controller->was_too_large = controller->is_busy = false;
	if (controller->needs_reload) {
		clear_caches(controller);
		json_object_clear(controller->adoption->summaries);
		controller->needs_reload = false;
		control_scan(controller, true);
		controller->needs_reload |= controller->has_failed;
	}
	control_refresh_keys(controller, 0);
	for (int i = 0; i < INSPECTIONS_PER_STEP; i++)
		control_inspect_sites(controller);
}

/* Returns whether the stored record has the decision, which is what deliveries act on. */
static bool decide(struct fleet_controller *controller, struct tracked_placement *placement)
{
	struct rollout rollout = placement->rollout;
	struct workspace work;
	bool is_stored;

	assert(controller->dequeued >= placement->barrier);
	placement->situation.now_ms = controller->now_ms;
	placement->situation.is_withdrawn = strcmp(placement->live, rollout.current) != 0;
	for (size_t i = 0; i < placement->slot_count; i++)
		if (lineage_needs_restart(&rollout.lineage, &placement->slots[i]->receipt))
			rollout_restart(&rollout);
	rollout_decide(&placement->spec, &placement->situation, &rollout, &placement->verdict);
	workspace_init(&work);
	is_stored = bytes_equal(rollout_write(&work, &rollout),
				rollout_write(&work, &placement->rollout)) ||
		    control_save_rollout(controller, placement, &rollout,
					 &(struct txn_draft){.work = &work});
	is_stored &= !work.failed; /* Two failed writes are equal too. */
	workspace_fini(&work);
	return is_stored;
}

static bool step_placement(struct fleet_controller *controller, struct tracked_placement *placement)
{
	bool has_delivered;

	control_release(controller, placement);
	if (controller->has_failed || controller->dequeued < placement->barrier)
		return false;
	control_count(controller, placement);
	if (placement->spec.stage_count && placement->rollout.current[0] &&
	    !decide(controller, placement))
		return false;
	control_copy_status(controller, placement);
	control_write_status(controller, placement);
	has_delivered = control_deliver(controller, placement);
	control_clean_revisions(controller, placement);
	return has_delivered;
}

static void forget_placements(struct fleet_controller *controller)
{
	for (struct tracked_placement **at = &controller->placements; *at;) {
		struct tracked_placement *placement = *at;

		if (placement->spec_revision || placement->rollout_revision ||
		    placement->slot_count) {
			at = &placement->next;
			continue;
		}
		*at = placement->next;
		free_placement(placement);
		control_doubt_adoption(controller);
	}
}

enum fleet_step fleet_controller_step(struct fleet_controller *controller)
{
	bool has_delivered = false;

	control_catch_up(controller);
	control_finish_deletions(controller);
	control_adopt(controller);
	for (struct tracked_placement *placement = controller->placements;
	     placement && !controller->has_failed; placement = placement->next)
		has_delivered |= step_placement(controller, placement);
	if (control_is_due(controller, controller->next_labels_ms)) {
		controller->next_labels_ms =
			has_delivered ? controller->now_ms + LABEL_PAUSE_MS : 0;
		control_label_sites(controller);
	}
	forget_placements(controller);
	if (controller->has_failed)
		return FLEET_STEP_FAILED;
	return controller->is_busy || controller->adoption->is_stale || controller->queue_first ||
			       json_object_size(controller->stale_keys)
		       ? FLEET_STEP_BUSY
		       : FLEET_STEP_IDLE;
}
