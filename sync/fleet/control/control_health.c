/* SPDX-License-Identifier: Apache-2.0 */
/* control_health.c - the state of each site, from its receipt and one byte for each of its objects.
 *
 * An object is read again only after the watch has reported it, or a revision has changed it. */
#include "sync/fleet/control/control.h"

#include "sync/fleet/control/control_fields.h"
#include "sync/fleet/control/control_jobs.h"
#include "sync/fleet/mistakes.h"
#include "sync/fleet/objects/api_service.h"
#include "sync/fleet/objects/object_kind.h"

#include <assert.h>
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

/* --- states ----------------------------------------------------------------------------------- */

bool control_needs_refresh(const struct site_slot *slot)
{
	const struct rollout *rollout = &slot->placement->rollout;

	return slot->receipt.revision[0] &&
	       ((!strcmp(slot->receipt.revision, rollout->current) &&
		 hook_log_is_ahead(&rollout->hooks, &slot->receipt, rollout->sequence)) ||
		slot->receipt.request == REQUEST_RESET ||
		strcmp(slot->receipt.values, slot->site->values) != 0);
}

static enum object_health_state health_of(const struct site_slot *slot)
{
	if ((slot->all_marks & MARK_FAILED) || slot->jobs.worst > JOB_RUNNING)
		return OBJECT_FAILED;
	return (slot->all_marks & (MARK_PROGRESSING | MARK_STALE)) || slot->jobs.worst
		       ? OBJECT_PROGRESSING
		       : OBJECT_READY;
}

static enum delivery_state state_of(const struct fleet_controller *controller,
				    const struct site_slot *slot)
{
	const struct delivery_facts facts = {
		.receipt = &slot->receipt,
		.revision = slot->placement->rollout.current,
		.deadline_ms = slot->placement->spec.deadline_ms,
		.now_ms = controller->now_ms,
		.is_disconnected = slot->site->is_disconnected,
		.has_partial_twin = slot->site->has_partial_twin,
		.has_held_changes = slot->site->has_held_changes,
		.is_blocked = slot->blocked != NULL,
		.is_excluded = slot->is_excluded,
		.needs_refresh = control_needs_refresh(slot) || control_has_new_fields(slot) ||
				 slot->images.is_pending,
		.download = control_download_state(slot, controller->now_ms),
		.is_catching_up =
			hook_log_is_awaited(&slot->placement->rollout.hooks, &slot->receipt),
		.health = health_of(slot),
		.is_modified = slot->all_marks & MARK_MODIFIED,
	};

	return delivery_state_of(&facts);
}

static void set_label(struct site_slot *slot, const char *label)
{
	slot->site->needs_labels |= slot->label != label;
	slot->label = label;
}

void control_count(struct fleet_controller *controller, struct tracked_placement *placement)
{
	memset(placement->situation.counts, 0, sizeof(placement->situation.counts));
	for (size_t i = 0; i < placement->slot_count; i++) {
		struct site_slot *slot = placement->slots[i];
		struct stage_counts *counts;

		if (slot->stage == PLACEMENT_NO_STAGE) {
			set_label(slot, placement->spec.problem[0] ? NULL : "Unselected");
			continue;
		}
		assert((size_t)slot->stage < placement->spec.stage_count);
		slot->state = state_of(controller, slot);
		set_label(slot, delivery_state_names[slot->state]);
		counts = &placement->situation.counts[slot->stage];
		counts->selected++;
		counts->states[slot->state]++;
		counts->bad_values += slot->state == DELIVERY_BLOCKED && slot->has_bad_value;
		if (slot->state != DELIVERY_READY &&
		    (slot->state != DELIVERY_MODIFIED || slot->receipt.kept))
			continue;
		/* Invariant 8: the receipt and the present status show that the site is ready. */
		fleet_assert(receipt_confirms(&slot->receipt, placement->rollout.current));
		fleet_assert(receipt_is_checked(&slot->receipt) && !slot->receipt.has_held);
		fleet_assert(health_of(slot) == OBJECT_READY);
		counts->ready++;
		counts->ready_disconnected += slot->site->is_disconnected;
	}
}

static struct bytes first_marked(const struct site_slot *slot, unsigned mark)
{
	for (size_t i = 0; slot->marked && i < slot->marked->count; i++)
		if (slot->marks[i] & mark)
			return slot->marked->objects[i].key;
	return BYTES_LITERAL("An object");
}

static void describe_progress(const struct site_slot *slot, char *message)
{
	bool has_failed = slot->all_marks & MARK_FAILED;
	struct bytes key = first_marked(slot, has_failed ? MARK_FAILED : MARK_PROGRESSING);
	const char *when = slot->state == DELIVERY_FAILED ? "within the progress deadline" : "yet";

	if (slot->blocked)
		message_set(message, "%s", slot->blocked);
	else if (slot->receipt.applying[0])
		message_set(message,
			    "The delivery has not finished %s. An object may be waiting for its "
			    "finalizers, or the hub may be full",
			    when);
	else if (!receipt_confirms(&slot->receipt, slot->receipt.revision))
		message_set(message, "The site has not confirmed the delivery %s%s", when,
			    slot->site->is_disconnected	   ? ", and is disconnected"
			    : slot->site->has_held_changes ? ", and has changes pending approval"
							   : "");
	else if (control_describe_jobs(slot, message))
		return;
	else if (has_failed)
		message_set(message, "%.*s has failed", BYTES_ARGS(key));
	else if (slot->all_marks & MARK_UNKNOWN)
		message_set(message,
			    "The health of %.*s is unknown, because the hub cannot decode it",
			    BYTES_ARGS(first_marked(slot, MARK_UNKNOWN)));
	else if (!(slot->all_marks & MARK_PROGRESSING) && !receipt_is_checked(&slot->receipt))
		message_set(
			message,
			"The site has not reported %s whether it holds delivered changes%s", when,
			slot->site->is_disconnected
				? ", and is disconnected"
				: ". A site of release 0.3.0 or earlier needs 30 s for that, and "
				  "a hub of a later release");
	else
		message_set(message, "%.*s has not become ready %s", BYTES_ARGS(key), when);
}

static void describe_state(const struct site_slot *slot, char *ret_message)
{
	static const char *const texts[DELIVERY_STATES] = {
		[DELIVERY_READY] = "The site has the revision, and all objects are ready",
		[DELIVERY_WAITING] = "The delivery has not begun",
		[DELIVERY_DOWNLOADING] = "The site is downloading images",
		[DELIVERY_BLOCKED] =
			"The download of images has failed, and the site keeps what it runs",
		[DELIVERY_AWAY] =
			"The site is connected, but does not answer. Check that its controller "
			"manager runs, and that the namespace " RECEIPT_NAMESPACE " is replicated",
		[DELIVERY_HELD] =
			"Changes are pending approval at the site. Run kedge pending list there",
	};
	struct bytes key = first_marked(slot, MARK_MODIFIED);

	if (slot->state == DELIVERY_MODIFIED)
		message_set(ret_message, "%.*s has a local change%s", BYTES_ARGS(key),
			    slot->receipt.kept ? ", and a local value won over the revision" : "");
	else if (slot->site->has_partial_twin &&
		 (slot->state == DELIVERY_AWAY || slot->state == DELIVERY_WAITING))
		message_set(ret_message, "The hub has only a part of the site's last changes");
	else if (slot->state == DELIVERY_AWAY && slot->site->is_disconnected)
		message_set(ret_message, "The site is disconnected");
	else if (slot->state == DELIVERY_PROGRESSING || slot->state == DELIVERY_FAILED)
		describe_progress(slot, ret_message);
	else
		text_set(ret_message, FLEET_MESSAGE_BYTES,
			 slot->state == DELIVERY_BLOCKED && slot->blocked ? slot->blocked
									  : texts[slot->state]);
}

void control_describe(const struct site_slot *slot, char ret_message[FLEET_MESSAGE_BYTES])
{
	bool has_note = slot->images.message && !slot->blocked && slot->state != DELIVERY_WAITING &&
			slot->state != DELIVERY_AWAY;
	char state[FLEET_MESSAGE_BYTES];

	describe_state(slot, state);
	message_set(ret_message, "%s%s%s", state, has_note ? ". " : "",
		    has_note ? slot->images.message : "");
}
