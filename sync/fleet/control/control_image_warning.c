/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/control/control_image_warning.h"

#include "sync/fleet/control/control.h"
#include "sync/fleet/images/image_groups.h"

static void examine_revision(const struct fleet_revision *revision, struct image_warning *warning)
{
	*warning = (struct image_warning){0};
	TEXT_SET(warning->revision, revision->name);
	for (size_t i = 0; i < revision->count && !warning->always[0]; i++) {
		const struct revision_object *object = &revision->objects[i];
		const char *path = image_pod_path(object->key), *image;
		json_t *json;

		if (!path || object->facts.is_hook)
			continue;
		warning->has_pods = true;
		json = stored_json(object->value);
		image = image_pulled_always(object_json_at(json, path));
		if (image)
			message_set(warning->always,
				    "%.*s cannot start without its registry, because %s has the "
				    "imagePullPolicy Always. Set it to IfNotPresent",
				    BYTES_ARGS(object->key), image);
		json_decref(json);
	}
}

static bool has_site_with_nodes(const struct tracked_placement *placement, bool must_be_counted)
{
	for (size_t i = 0; i < placement->slot_count; i++) {
		const struct site_slot *slot = placement->slots[i];

		if (slot->stage != PLACEMENT_NO_STAGE && slot->site->has_several_nodes &&
		    (slot->site->are_nodes_counted || !must_be_counted))
			return true;
	}
	return false;
}

/* One read of keys for each status bounds the cost in a large fleet. */
static void count_nodes(struct fleet_controller *controller, struct workspace *work,
			const struct tracked_placement *placement)
{
	struct range_op ranges[FLEET_READ_RANGES_MAX] = {0};
	struct tracked_site *sites[FLEET_READ_RANGES_MAX];
	const struct range_result *results;
	size_t count = 0;

	for (size_t i = 0; i < placement->slot_count && count < FLEET_READ_RANGES_MAX; i++) {
		struct tracked_site *site = placement->slots[i]->site;

		if (site->are_nodes_counted)
			continue;
		ranges[count] = control_prefix(
			work, site_twin_key(work, site->name, BYTES_LITERAL("minions/")));
		ranges[count].keys_only = true;
		ranges[count].limit = 2;
		sites[count++] = site;
	}
	results = control_read(controller, work, ranges, count);
	for (size_t i = 0; results && i < count; i++) {
		sites[i]->are_nodes_counted = true;
		sites[i]->has_several_nodes = results[i].kv_count > 1;
	}
}

const char *control_image_warning(struct fleet_controller *controller,
				  struct tracked_placement *placement)
{
	const struct fleet_revision *current =
		control_revision(controller, placement, placement->rollout.current);
	struct image_warning *warning = &placement->image_warning;
	struct workspace work;

	if (current && strcmp(current->name, warning->revision) != 0)
		examine_revision(current, warning);
	if (placement->spec.images.helper || !warning->has_pods)
		return warning->always[0] ? warning->always : NULL;
	workspace_init(&work);
	if (!has_site_with_nodes(placement, true))
		count_nodes(controller, &work, placement);
	workspace_fini(&work);
	if (!has_site_with_nodes(placement, false))
		return NULL;
	return "A selected site has several nodes, and a Pod that moves to another node needs its "
	       "registry. Set spec.images to keep the images on all nodes";
}
