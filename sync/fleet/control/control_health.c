/* SPDX-License-Identifier: Apache-2.0 */
/* control_health.c - the health of a site's objects, in one byte for each.
 *
 * An object is read again only after the watch has reported it, or a revision has changed it. */
#include "sync/fleet/control/control_health.h"

#include "sync/core/rules/local_rules.h"
#include "sync/fleet/control/control.h"
#include "sync/fleet/control/control_jobs.h"
#include "sync/fleet/control/control_rollback.h"
#include "sync/fleet/objects/api_service.h"
#include "sync/fleet/objects/object_kind.h"
#include "sync/kube/upgrade_definition.h"

#include <stdlib.h>

#define EXAMINE_BATCH 100
#define SETTLE_MS 10000 /* A running controller reacts to a change well within this time. */

/* Where the objects are from that are being judged. */
struct judged_site {
	struct fleet_controller *controller;
	const struct tracked_placement *placement;
	const char *name;
	bool has_read_job;
};

/* --- one object ------------------------------------------------------------------------------- */

static bool read_job(void *context, const char *name, json_t **ret_job)
{
	struct judged_site *site = context;
	const struct rules *rules = site->controller->config.rules;
	struct bytes key = bytes_of_string(name);
	const struct kv *kv = NULL;
	struct workspace work;
	bool is_visible;

	workspace_init(&work);
	is_visible = !rule_stays_at_site(
		rules_find(rules, WORKSPACE_JOIN(&work, rules_registry(rules), key)));
	key = site_twin_key(&work, site->name, key);
	if (is_visible)
		kv = control_get(site->controller, &work, &key, 1, 0);
	control_excuse_size(site->controller);
	*ret_job = kv && kv->mod_revision ? stored_json(kv->value) : NULL;
	site->has_read_job = true;
	workspace_fini(&work);
	return is_visible;
}

static struct object_health judge(struct judged_site *site, const json_t *object)
{
	const struct health_sources sources = {site->placement->spec.health, read_job, site};

	return object_health_by(&sources, object);
}

struct object_health control_judge(struct fleet_controller *controller,
				   const struct tracked_placement *placement, const char *site,
				   const json_t *object)
{
	return judge(&(struct judged_site){controller, placement, site, false}, object);
}

/* --- the marks of a site ---------------------------------------------------------------------- */

/* Returns whether the key may be that of a Job on which the health of an object depends. */
static bool note_job(struct site_slot *slot, struct bytes key)
{
	bool matters = false;

	if (!slot->marked || !key_starts_with(key, "jobs/"))
		return false;
	for (size_t i = 0; i < slot->marked->count; i++)
		if ((slot->marks[i] & NOTE_HAS_JOB) &&
		    bytes_equal(object_key_namespace(key),
				object_key_namespace(slot->marked->objects[i].key))) {
			slot->marks[i] |= MARK_STALE;
			matters = true;
		}
	return matters;
}

void control_note_twin_key(struct fleet_controller *controller, struct tracked_site *site,
			   struct bytes key)
{
	bool matters = key_starts_with(key, RECEIPT_KEYS) || slice_is(key, UPGRADE_VALUES_KEY);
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
		slot->health.is_explained &= !key_starts_with(key, "pods/");
		matters |= note_job(slot, key);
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

static uint8_t mark_of(struct workspace *work, struct judged_site site,
		       const struct revision_object *object, struct bytes twin)
{
	uint8_t mark = object_is_modified(work, object->key,
					  revision_as_delivered(work, object, twin), twin, NULL)
			       ? MARK_MODIFIED
			       : 0;
	struct bytes group = slice_until(object->key, '/');
	struct object_health health;
	json_t *json;

	/* Without the object, nothing shows which version the machines have. */
	if (!twin.size && slice_is(object->key, UPGRADE_KEY))
		return mark | MARK_PROGRESSING;
	if (!twin.size || object_kind_has(object->key, KIND_NO_STATUS))
		return mark;
	json = stored_json(twin);
	if (!json)
		return mark | MARK_PROGRESSING | MARK_UNKNOWN;
	health = judge(&site, json);
	json_decref(json);
	/* Only the keys of custom resources name a group. */
	if (memchr(group.data, '.', group.size))
		mark |= (health.is_unjudged ? NOTE_UNJUDGED : 0) |
			(health.may_be_stale ? NOTE_MAY_BE_STALE : 0);
	if (health.state != OBJECT_READY)
		mark |= health.state == OBJECT_FAILED ? MARK_FAILED : MARK_PROGRESSING;
	return mark | (site.has_read_job ? NOTE_HAS_JOB : 0);
}

/* Returns the index at which the next batch begins. */
static size_t examine_batch(struct fleet_controller *controller, struct workspace *work,
			    struct site_slot *slot, size_t at)
{
	const struct revision_object *objects = slot->marked->objects;
	const struct judged_site site = {controller, slot->placement, slot->site->name, false};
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
		uint8_t mark = mark_of(work, site, &objects[indexes[i]], kvs[i].value);

		slot->marks[indexes[i]] =
			work->failed || controller->has_failed ? MARK_STALE : mark;
	}
	return at;
}

void control_examine(struct fleet_controller *controller, struct site_slot *slot)
{
	const struct receipt *receipt = &slot->receipt;
	const struct fleet_revision *revision;

	slot->all_marks = MARK_STALE;
	slot->health.all_notes = 0;
	slot->health.is_explained = false;
	control_examine_jobs(controller, slot);
	if (slot->health.is_unconfirmed)
		slot->health.confirmed_ms = controller->now_ms;
	slot->health.is_unconfirmed = !receipt_confirms(receipt, receipt->revision);
	if (slot->stage == PLACEMENT_NO_STAGE || slot->health.is_unconfirmed)
		return;
	/* A rollback leaves the objects that only the failed revision has, which may be broken. */
	revision = control_revision(controller, slot->placement,
				    control_is_rolled_back(slot) ? receipt->notes.good
								 : receipt->revision);
	if (!revision || (revision != slot->marked && !move_marks(slot, revision)))
		return;
	if (slot->health.rules != slot->placement->spec.health_checksum)
		memset(slot->marks, MARK_STALE, revision->count);
	slot->health.rules = slot->placement->spec.health_checksum;
	for (size_t at = 0; at < revision->count && !controller->has_failed;) {
		struct workspace work;

		workspace_init(&work);
		at = examine_batch(controller, &work, slot, at);
		workspace_fini(&work);
	}
	slot->all_marks = 0;
	for (size_t i = 0; i < revision->count; i++)
		slot->all_marks |= slot->marks[i];
	slot->health.all_notes = slot->all_marks & NOTES;
	slot->all_marks &= (uint8_t)~NOTES;
}

bool control_is_settling(const struct site_slot *slot, int64_t now_ms)
{
	int64_t age_ms = llabs(now_ms - slot->receipt.delivered_ms);

	/* A delivery over a slow link arrives long after it began. */
	return (slot->health.all_notes & NOTE_MAY_BE_STALE) &&
	       (age_ms < SETTLE_MS || llabs(now_ms - slot->health.confirmed_ms) < SETTLE_MS) &&
	       age_ms < slot->placement->spec.deadline_ms;
}

struct bytes control_first_marked(const struct site_slot *slot, unsigned mark)
{
	for (size_t i = 0; slot->marked && i < slot->marked->count; i++)
		if (slot->marks[i] & mark)
			return slot->marked->objects[i].key;
	return BYTES_LITERAL("An object");
}
