/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/control/control_fields.h"

#include "api/reader.h"
#include "shim/base/crc32c.h"
#include "sync/fleet/objects/object_kind.h"
#include "sync/fleet/plan/site_fields.h"

#include <stdlib.h>

#define FIELDS_MIXED 1 /* The values changed during a delivery.  No hash has this number. */

/* The values that the revision uses, with null for a missing one.  NULL if it uses none. */
static json_t *used_values(struct workspace *work, const struct fleet_revision *revision,
			   const struct site_values *values)
{
	struct reader reader = reader_of(values->data);
	json_t *used = NULL;
	struct field entry;

	for (size_t i = 0; i < revision->count; i++) {
		if (!revision->objects[i].facts.has_site_fields)
			continue;
		used = used ? used : json_object();
		work->failed |= !used;
		site_fields_names(work, revision->objects[i].value, used);
	}
	for (void *at = json_object_iter(used); at; at = json_object_iter_next(used, at))
		json_object_iter_set_new(used, at, json_null());
	while (used && reader_next(&reader, &entry)) {
		struct bytes name = stored_proto_field(entry.bytes, 1),
			     text = stored_proto_field(entry.bytes, 2);

		if (json_object_getn(used, (const char *)name.data, name.size))
			json_object_setn_new(used, (const char *)name.data, name.size,
					     json_stringn((const char *)text.data, text.size));
	}
	return used;
}

static int64_t hash_of(struct workspace *work, const json_t *used)
{
	return used ? (int64_t)crc32c(0, stored_json_print(work, used)) + FIELDS_MIXED + 1 : 0;
}

void control_examine_fields(struct fleet_controller *controller, struct site_slot *slot,
			    const struct site_values *values)
{
	const struct fleet_revision *revision;
	struct workspace work;
	json_t *used;

	slot->fields = slot->receipt.fields;
	if (!slot->fields || slot->receipt.applying[0] ||
	    !(revision = control_revision(controller, slot->placement, slot->receipt.revision)))
		return;
	workspace_init(&work);
	used = used_values(&work, revision, values);
	slot->fields = hash_of(&work, used);
	json_decref(used);
	workspace_fini(&work);
}

/* --- rounds ----------------------------------------------------------------------------------- */

bool control_has_new_fields(const struct site_slot *slot)
{
	return slot->fields != slot->receipt.fields && slot->stage != PLACEMENT_NO_STAGE &&
	       !control_needs_recovery(slot) &&
	       !strcmp(slot->receipt.revision, slot->placement->rollout.current);
}

/* After a restore of the hub, a receipt may name a round that is far ahead. */
static bool is_offered(const struct site_slot *slot)
{
	return control_has_new_fields(slot) && slot->receipt.offered_fields == slot->fields &&
	       slot->receipt.offered_round <= slot->placement->rollout.round + 1;
}

bool control_must_offer_fields(const struct site_slot *slot)
{
	return control_has_new_fields(slot) && !is_offered(slot) && !slot->blocked;
}

void control_offer_fields(const struct site_slot *slot, struct receipt *receipt)
{
	receipt->offered_fields = slot->fields;
	receipt->offered_round = slot->placement->rollout.round + 1;
}

void control_begin_round(struct fleet_controller *controller, struct workspace *work,
			 struct tracked_placement *placement)
{
	struct rollout rollout = placement->rollout;
	unsigned stages = 0;

	for (size_t i = 0; i < placement->slot_count; i++) {
		const struct site_slot *slot = placement->slots[i];

		if (!is_offered(slot) || slot->receipt.offered_round <= rollout.round)
			continue;
		if (llabs(controller->now_ms - slot->receipt.asked_ms) <
		    controller->config.quiet_ms)
			return;
		stages |= 1U << slot->stage;
	}
	if (!stages || controller->dequeued < placement->barrier)
		return;
	/* `approve --now` covers an unfinished rollout, and values that changed just before. */
	if (rollout_has_passed(&rollout, placement->spec.stage_count - 1) &&
	    llabs(controller->now_ms - rollout.urgent_ms) > placement->spec.deadline_ms)
		rollout.urgent[0] = 0;
	rollout_begin_round(&placement->spec, &rollout, stages);
	control_save_rollout(controller, placement, &rollout, &(struct txn_draft){.work = work});
}

/* A failed site takes a correction at once, because its failure keeps the stage closed. */
bool control_may_deliver_fields(const struct site_slot *slot)
{
	const struct rollout *rollout = &slot->placement->rollout;

	return is_offered(slot) &&
	       (slot->state == DELIVERY_FAILED || (slot->receipt.offered_round <= rollout->round &&
						   rollout->stages[slot->stage].is_open));
}

/* --- the delivery ----------------------------------------------------------------------------- */

struct bytes control_render_object(struct workspace *work, const struct revision_object *object,
				   const struct site_values *values)
{
	struct revision_object only = *object;
	json_t *used =
		used_values(work, &(struct fleet_revision){.objects = &only, .count = 1}, values);
	char problem[FLEET_MESSAGE_BYTES];
	struct bytes value =
		used ? site_fields_render(work, object->value, used, problem) : object->value;

	json_decref(used);
	return value;
}

struct field_rendering {
	const struct fleet_store *store;
	struct workspace *work;
	const struct receipt *receipt;
	json_t *values;
	bool uses_new_values;
	char problem[FLEET_MESSAGE_BYTES];
};

static enum fleet_validity render_change(struct field_rendering *rendering,
					 struct site_change *change)
{
	struct workspace *work = rendering->work;
	struct bytes twin = change->twin.value, plain = change->after, old, new;
	bool is_unchanged;

	if (change->old ? change->old->facts.has_site_fields : change->before.size > 0)
		change->before = site_fields_as_delivered(work, change->before, twin);
	if (!plain.size || !change->new->facts.has_site_fields || change->is_foreign)
		return FLEET_VALID;
	is_unchanged = change->old && change->old->hash == change->new->hash &&
		       rendering->receipt->request != REQUEST_RESET;
	if (is_unchanged && (!twin.size || object_kind_has(change->key, KIND_RUNS_ONCE))) {
		change->is_foreign = true;
		return FLEET_VALID;
	}
	old = site_fields_as_delivered(work, plain, twin);
	new = site_fields_render(work, plain, rendering->values, rendering->problem);
	if (!new.size)
		return FLEET_INVALID;
	change->after = rendering->uses_new_values || bytes_equal(old, plain) ? new : old;
	if (!rendering->store->validate || (is_unchanged && bytes_equal(old, new)))
		return FLEET_VALID;
	return rendering->store->validate(rendering->store->context, change->key, new,
					  rendering->problem);
}

/* Notes in the receipt which values the site gets.  Returns whether they are the present ones. */
static bool choose_values(const struct site_slot *slot, struct site_delivery *delivery,
			  int64_t hash)
{
	struct receipt *receipt = &delivery->receipt;

	if (receipt->applying[0]) {
		receipt->fields = receipt->fields == hash ? hash : FIELDS_MIXED;
	} else if (delivery->base != delivery->target || receipt->request == REQUEST_RESET ||
		   receipt->fields == hash || control_may_deliver_fields(slot)) {
		receipt->fields = hash;
		receipt->offered_fields = receipt->offered_round = 0;
	}
	return receipt->fields == hash;
}

bool control_render_fields(struct fleet_controller *controller, struct workspace *work,
			   const struct site_slot *slot, struct site_delivery *delivery,
			   char ret_message[FLEET_MESSAGE_BYTES])
{
	struct field_rendering rendering = {
		controller->config.store, work, &delivery->receipt,
		.values = used_values(work, delivery->target, &delivery->values)};
	size_t at = delivery->receipt.applying[0] ? (size_t)delivery->receipt.progress : 0;
	enum fleet_validity validity = FLEET_VALID;

	rendering.uses_new_values = choose_values(slot, delivery, hash_of(work, rendering.values));
	for (; at < delivery->read_end && validity == FLEET_VALID; at++)
		validity = render_change(&rendering, &delivery->changes.list[at]);
	json_decref(rendering.values);
	if (validity == FLEET_INVALID)
		message_set(ret_message, "%.*s %s", BYTES_ARGS(delivery->changes.list[at - 1].key),
			    rendering.problem);
	else if (validity != FLEET_VALID)
		ret_message[0] = 0;
	return validity == FLEET_VALID;
}
