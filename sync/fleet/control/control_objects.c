/* SPDX-License-Identifier: Apache-2.0 */
/* control_objects.c - the cache of the fleet's objects, Placements and rollout records. */
#include "sync/fleet/control/control.h"

#include "shim/base/crc32c.h"
#include "sync/fleet/control/control_adoption.h"
#include "sync/kube/site_card.h"
#include "sync/kube/upgrade_definition.h"

#include <errno.h>
#include <stdlib.h>

#define SCAN_PAGE_KEYS 2000

struct live_object *control_find_object(const struct fleet_controller *controller, struct bytes key)
{
	for (struct table_node *node = table_bucket(&controller->objects, crc32c(0, key)); node;
	     node = node->next)
		if (bytes_equal(((struct live_object *)node)->key, key))
			return (struct live_object *)node;
	return NULL;
}

struct tracked_placement *control_find_placement(const struct fleet_controller *controller,
						 struct bytes name)
{
	struct tracked_placement *placement = controller->placements;

	while (placement && !slice_is(name, placement->name))
		placement = placement->next;
	return placement;
}

static bool has_released(struct fleet_controller *controller, struct tracked_placement *placement,
			 struct bytes key)
{
	const struct fleet_revision *current =
		placement->spec_revision
			? control_revision(controller, placement, placement->rollout.current)
			: NULL;

	return current && revision_find(current, key);
}

/* An object changes hands with the releases, which follow its label later or never.  The label
 * decides only if two current revisions have the object, or if it is about to be pruned.  A
 * binding of people is pruned anyway, because it is new to the other Placement, and so withheld. */
bool control_is_foreign(struct fleet_controller *controller,
			const struct tracked_placement *placement, const struct site_change *change)
{
	const struct live_object *object = control_find_object(controller, change->key);
	bool is_ours = false, is_theirs = false;

	for (struct tracked_placement *other = controller->placements; other; other = other->next)
		if (has_released(controller, other, change->key))
			*(other == placement ? &is_ours : &is_theirs) = true;
	if (is_ours == is_theirs && object && object->member.placement[0] &&
	    (is_ours || (!change->after.size && !object->member.binds_people)))
		return strcmp(object->member.placement, placement->name) != 0;
	return is_theirs;
}

/* --- taking in what was read ------------------------------------------------------------------ */

/* Without memory, the cache is incomplete and must not be used. */
static void *allocate(struct fleet_controller *controller, size_t size)
{
	void *memory = calloc(1, size);

	if (!memory)
		controller->has_failed = controller->needs_reload = true;
	return memory;
}

static void touch(struct fleet_controller *controller, const char *name, bool changes_content)
{
	struct tracked_placement *placement =
		control_find_placement(controller, bytes_of_string(name));

	if (!placement)
		return;
	placement->next_copy_ms = 0;
	if (!changes_content)
		return;
	placement->changed_ms = controller->now_ms;
	placement->needs_survey = true;
	placement->is_verified = false;
}

static void set_member(struct fleet_controller *controller, struct live_object *object,
		       const struct fleet_member *member)
{
	const struct fleet_member *old = &object->member;
	bool changes = old->hash != member->hash || old->is_terminating != member->is_terminating ||
		       strcmp(old->placement, member->placement) != 0;

	if (changes || old->generation != member->generation) {
		touch(controller, old->placement, changes);
		touch(controller, member->placement, changes);
	}
	control_note_member(controller, object, member);
	controller->has_terminating |= member->is_terminating;
	object->member = *member;
}

static void keep_binding(struct fleet_controller *controller, struct live_object *object,
			 struct bytes value)
{
	void *copy = value.size ? allocate(controller, value.size) : NULL;

	free((void *)object->binding.data);
	object->binding = copy ? bytes_of(memcpy(copy, value.data, value.size), value.size)
			       : (struct bytes){0};
}

void control_free_object(struct fleet_controller *controller, struct live_object *object)
{
	table_remove(&controller->objects, &object->node);
	free((void *)object->binding.data);
	free(object);
}

static void take_object(struct fleet_controller *controller, struct workspace *work,
			struct bytes key, const struct kv *kv)
{
	struct live_object *object = control_find_object(controller, key);
	struct fleet_member member = {0};

	if (kv->mod_revision)
		revision_classify(work, controller->config.rules, key, kv->value, &member);
	controller->has_failed |= work->failed;
	if (work->failed || (!object && !kv->mod_revision))
		return;
	if (!object) {
		object = allocate(controller, sizeof(*object) + key.size);
		if (!object)
			return;
		object->key = bytes_of(memcpy(object + 1, key.data, key.size), key.size);
		table_add(&controller->objects, &object->node, crc32c(0, key));
	}
	member.create_revision = kv->create_revision;
	member.warning = object->member.warning;
	set_member(controller, object, &member);
	object->mod_revision = kv->mod_revision;
	keep_binding(controller, object, member.binds_people ? kv->value : BYTES_LITERAL(""));
	if (!kv->mod_revision)
		control_free_object(controller, object);
}

static struct tracked_placement *track_placement(struct fleet_controller *controller,
						 struct bytes name, bool exists)
{
	struct tracked_placement *placement = control_find_placement(controller, name), **at;

	if (placement || !exists || !name.size || name.size >= FLEET_NAME_BYTES)
		return placement;
	placement = allocate(controller, sizeof(*placement));
	if (!placement)
		return NULL;
	memcpy(placement->name, name.data, name.size);
	for (at = &controller->placements; *at; at = &(*at)->next)
		;
	*at = placement;
	touch(controller, placement->name, true);
	control_doubt_adoption(controller);
	control_queue_sites_of(controller, placement, true);
	return placement;
}

static void take_placement(struct fleet_controller *controller, struct bytes name,
			   const struct kv *kv)
{
	struct tracked_placement *placement = track_placement(controller, name, kv->mod_revision);
	struct placement spec;

	if (!placement || placement->spec_revision == kv->mod_revision)
		return;
	errno = 0;
	placement_read(kv->value, &spec);
	if (!spec.object && errno == ENOMEM) {
		placement_fini(&spec);
		controller->has_failed = true;
		return;
	}
	if (!json_equal(json_object_get(spec.object, "spec"),
			json_object_get(placement->spec.object, "spec"))) {
		control_queue_sites_of(controller, placement, true);
		placement->next_release_ms = placement->next_status_ms = 0;
		control_doubt_adoption(controller);
	}
	placement_fini(&placement->spec);
	placement->spec = spec;
	placement->spec_revision = kv->mod_revision;
	placement->recheck_ms = controller->now_ms;
	placement->is_rechecked = false;
}

static void take_rollout(struct fleet_controller *controller, struct bytes name,
			 const struct kv *kv)
{
	struct tracked_placement *placement = track_placement(controller, name, kv->mod_revision);
	struct rollout rollout;

	if (!placement || placement->rollout_revision == kv->mod_revision)
		return;
	errno = 0; /* Only errno distinguishes a lack of memory from a damaged record. */
	rollout_read(kv->value, &rollout);
	if (!rollout.sequence && errno == ENOMEM) {
		controller->has_failed = true;
		return;
	}
	/* Another controller may have released objects that the watch has not reported here. */
	placement->is_verified &= rollout.sequence == placement->rollout.sequence;
	/* The survey compares the bindings with the current revision. */
	if (strcmp(rollout.current, placement->rollout.current) != 0) {
		placement->needs_survey = true;
		placement->is_verified = false;
	}
	if (rollout_concerns_sites(&placement->rollout, &rollout))
		control_queue_sites_of(controller, placement, false);
	if (rollout.has_whole_releases != placement->rollout.has_whole_releases ||
	    !rollout.current[0] != !placement->rollout.current[0])
		control_doubt_adoption(controller);
	placement->rollout = rollout;
	placement->rollout_revision = kv->mod_revision;
	placement->next_release_ms = 0;
}

static void take_key(struct fleet_controller *controller, struct workspace *work,
		     const struct kv *kv)
{
	struct bytes key = kv->key;

	if (slice_skip(&key, FLEET_ROLLOUTS))
		take_rollout(controller, key, kv);
	else if (slice_skip(&key, FLEET_OBJECTS PLACEMENT_KEYS))
		take_placement(controller, key, kv);
	else if (slice_skip(&key, FLEET_OBJECTS))
		take_object(controller, work, key, kv);
}

/* --- stale keys ------------------------------------------------------------------------------- */

void control_note_key(struct fleet_controller *controller, struct bytes key)
{
	if (slice_skip(&key, "registry/" SITE_CARDS))
		control_note_site(controller, key);
	else if (json_object_setn_new_nocheck(controller->stale_keys, (const char *)key.data,
					      key.size, json_null()))
		controller->needs_reload = true;
}

static void refresh_batch(struct fleet_controller *controller, struct workspace *work,
			  int64_t revision)
{
	json_t *stale = controller->stale_keys;
	struct bytes keys[CONTROL_BATCH];
	const struct kv *kvs;
	size_t count = 0;

	for (void *at = json_object_iter(stale); at && count < CONTROL_BATCH;
	     at = json_object_iter_next(stale, at))
		keys[count++] = WORKSPACE_JOIN(
			work, BYTES_LITERAL(FLEET_KEYS),
			bytes_of(json_object_iter_key(at), json_object_iter_key_len(at)));
	kvs = control_get(controller, work, keys, count, revision);
	for (size_t i = 0; kvs && i < count; i++) {
		take_key(controller, work, &kvs[i]);
		if (!controller->has_failed && slice_skip(&keys[i], FLEET_KEYS))
			json_object_deln(stale, (const char *)keys[i].data, keys[i].size);
	}
}

void control_refresh_keys(struct fleet_controller *controller, int64_t revision)
{
	while (!controller->has_failed && json_object_size(controller->stale_keys)) {
		struct workspace work;

		workspace_init(&work);
		refresh_batch(controller, &work, revision);
		workspace_fini(&work);
	}
}

/* --- scans ------------------------------------------------------------------------------------ */

static void compare_key(struct fleet_controller *controller, const struct kv *kv, bool is_reload)
{
	struct bytes key = kv->key;
	struct live_object *object = NULL;

	if (slice_skip(&key, FLEET_OBJECTS))
		object = control_find_object(controller, key);
	if (object)
		object->scan = controller->scan;
	if (object ? object->mod_revision != kv->mod_revision
		   : is_reload || !key_starts_with(key, "kedge.dev/") ||
			     key_starts_with(key, UPGRADE_KEYS))
		fleet_controller_notify(controller, kv->key);
}

static int64_t scan_prefix(struct fleet_controller *controller, struct bytes prefix,
			   int64_t revision, bool is_reload)
{
	const struct range_result *page;
	struct workspace work;
	struct range_op range;

	workspace_init(&work);
	range = control_prefix(&work, prefix);
	range.limit = SCAN_PAGE_KEYS;
	range.keys_only = true;
	range.revision = revision;
	while ((page = control_read(controller, &work, &range, 1))) {
		range.revision = range.revision ? range.revision : page->revision;
		for (size_t i = 0; i < page->kv_count; i++)
			compare_key(controller, &page->kvs[i], is_reload);
		if (!page->more || !page->kv_count)
			break;
		range.key =
			WORKSPACE_JOIN(&work, page->kvs[page->kv_count - 1].key, bytes_of("", 1));
	}
	workspace_fini(&work);
	return range.revision;
}

int64_t control_scan(struct fleet_controller *controller, bool is_reload)
{
	struct workspace work;
	int64_t revision;

	controller->scan++;
	revision = scan_prefix(controller, BYTES_LITERAL(FLEET_OBJECTS), 0, is_reload);
	if (is_reload)
		scan_prefix(controller, BYTES_LITERAL(FLEET_ROLLOUTS), revision, true);
	if (controller->has_failed)
		return 0;
	workspace_init(&work);
	CONTROL_EACH(&controller->objects, struct live_object, object)
	if (object->scan != controller->scan)
		fleet_controller_notify(controller, control_object_key(&work, object->key));
	controller->has_failed |= work.failed;
	workspace_fini(&work);
	control_refresh_keys(controller, revision);
	return revision;
}
