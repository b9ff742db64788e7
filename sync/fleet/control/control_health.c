/* SPDX-License-Identifier: Apache-2.0 */
/* control_health.c - the health of a site's objects, in one byte for each.
 *
 * An object is read again only after the watch has reported it, or a revision has changed it. */
#include "sync/fleet/control/control.h"

#include "sync/fleet/control/control_jobs.h"
#include "sync/fleet/objects/api_service.h"
#include "sync/fleet/objects/object_kind.h"

#include <stdlib.h>

#define EXAMINE_BATCH 100

void control_note_twin_key(struct fleet_controller *controller, struct tracked_site *site,
			   struct bytes key)
{
	bool matters = key_starts_with(key, RECEIPT_KEYS);
	struct workspace work;

	workspace_init(&work);
	key = api_service_object_key(&work, key);
	controller->needs_reload |= work.failed;
	site->are_nodes_counted &= !key_starts_with(key, "minions/");
	for (struct site_slot *slot = site->slots; slot; slot = slot->next) {
		const struct revision_object *object =
			slot->marked ? revision_find(slot->marked, key) : NULL;

		if (object)
			slot->marks[object - slot->marked->objects] |= MARK_STALE;
		matters |= object || slot->blocked || control_images_depend_on(slot, key) ||
			   (slot->receipt.awaited.count && object_kind_has(key, KIND_RUNS_ONCE));
	}
	workspace_fini(&work);
	if (matters)
		control_queue_site(controller, site);
}

/* The marks of objects that both revisions have stay valid. */
static bool move_marks(struct site_slot *slot, const struct fleet_revision *revision)
{
	uint8_t *marks = malloc(revision->count + 1);

	if (!marks)
		return false;
	for (size_t i = 0; i < revision->count; i++) {
		const struct revision_object *object = &revision->objects[i];
		const struct revision_object *old =
			slot->marked ? revision_find(slot->marked, object->key) : NULL;

		marks[i] = old && old->hash == object->hash
				   ? slot->marks[old - slot->marked->objects]
				   : MARK_STALE;
	}
	free(slot->marks);
	slot->marks = marks;
	slot->marked = revision;
	return true;
}

static uint8_t mark_of(struct workspace *work, const struct revision_object *object,
		       struct bytes twin)
{
	uint8_t mark = object_is_modified(work, object->key,
					  revision_as_delivered(work, object, twin), twin, NULL)
			       ? MARK_MODIFIED
			       : 0;
	enum object_health_state health;
	json_t *json;

	if (!twin.size || object_kind_has(object->key, KIND_NO_STATUS))
		return mark;
	json = stored_json(twin);
	if (!json)
		return mark | MARK_PROGRESSING | MARK_UNKNOWN;
	health = object_health_of(json).state;
	json_decref(json);
	return mark | (health == OBJECT_FAILED	      ? MARK_FAILED
		       : health == OBJECT_PROGRESSING ? MARK_PROGRESSING
						      : 0);
}

/* Returns the index at which the next batch begins. */
static size_t examine_batch(struct fleet_controller *controller, struct workspace *work,
			    struct site_slot *slot, size_t at)
{
	const struct revision_object *objects = slot->marked->objects;
	size_t indexes[EXAMINE_BATCH], count = 0;
	struct bytes keys[EXAMINE_BATCH];
	const struct kv *kvs;

	for (; at < slot->marked->count && count < EXAMINE_BATCH; at++)
		if (slot->marks[at] & MARK_STALE) {
			keys[count] = site_twin_key(work, slot->site->name, objects[at].key);
			indexes[count++] = at;
		}
	kvs = count ? control_get(controller, work, keys, count, 0) : NULL;
	if (control_excuse_size(controller))
		control_block(slot, "The objects at the site are too large to read");
	for (size_t i = 0; kvs && i < count; i++) {
		uint8_t mark = mark_of(work, &objects[indexes[i]], kvs[i].value);

		slot->marks[indexes[i]] = work->failed ? MARK_STALE : mark;
	}
	return at;
}

void control_examine(struct fleet_controller *controller, struct site_slot *slot)
{
	const char *current = slot->placement->rollout.current;
	const struct fleet_revision *revision;

	slot->all_marks = MARK_STALE;
	control_examine_jobs(controller, slot);
	if (slot->stage == PLACEMENT_NO_STAGE || !receipt_confirms(&slot->receipt, current))
		return;
	revision = control_revision(controller, slot->placement, current);
	if (!revision || (revision != slot->marked && !move_marks(slot, revision)))
		return;
	for (size_t at = 0; at < revision->count && !controller->has_failed;) {
		struct workspace work;

		workspace_init(&work);
		at = examine_batch(controller, &work, slot, at);
		workspace_fini(&work);
	}
	slot->all_marks = 0;
	for (size_t i = 0; i < revision->count; i++)
		slot->all_marks |= slot->marks[i];
}
