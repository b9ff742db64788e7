/* SPDX-License-Identifier: Apache-2.0 */
/* control_revisions.c - stores, loads and deletes revisions.
 *
 * A revision is a header key and numbered parts below it.  The header holds the number of parts, or
 * 0 while they are being written.  Every transaction compares and rewrites the header, so the parts
 * of two controllers never mix. */
#include "sync/fleet/control/control_revisions.h"

#include "sync/fleet/control/control_hooks.h"

#include <assert.h>
#include <stdlib.h>

#define CLEANUP_PAUSE_MS 60000

struct bytes control_revision_key(struct workspace *work, const struct tracked_placement *placement,
				  const char *name)
{
	return workspace_format(work, FLEET_REVISIONS "%s/%s", placement->name, name);
}

static size_t parts_in(const struct kv *header, struct workspace *work)
{
	return strtoul((const char *)WORKSPACE_JOIN(work, header->value).data, NULL, 10);
}

static struct fleet_revision *load(struct fleet_controller *controller, struct workspace *work,
				   struct bytes key)
{
	const struct range_op ranges[] = {
		{.key = key}, control_prefix(work, WORKSPACE_JOIN(work, key, BYTES_LITERAL("/")))};
	const struct range_result *results = control_read(controller, work, ranges, 2);
	size_t count = results && results[0].kv_count ? parts_in(results[0].kvs, work) : 0;
	struct bytes *parts;

	if (!count || count > results[1].kv_count ||
	    !(parts = workspace_array(work, count, sizeof(*parts))))
		return NULL;
	for (size_t i = 0; i < count; i++)
		parts[i] = results[1].kvs[i].value;
	return revision_decode(workspace_join(work, parts, count));
}

static const struct fleet_revision *find_cached(const struct tracked_placement *placement,
						const char *name)
{
	if (!name[strspn(name, "0")])
		return &revision_empty;
	for (const struct cached_revision *cached = placement->revisions; cached;
	     cached = cached->next)
		if (!strcmp(cached->revision->name, name))
			return cached->revision;
	return NULL;
}

/* Takes over the revision, which may be NULL. */
static const struct fleet_revision *add_cached(struct tracked_placement *placement,
					       const char *name, struct fleet_revision *revision)
{
	struct cached_revision *cached;

	assert(!find_cached(placement, name));
	if (!revision || strcmp(revision->name, name) != 0 || !(cached = malloc(sizeof(*cached)))) {
		free(revision);
		return NULL;
	}
	*cached = (struct cached_revision){placement->revisions, revision};
	placement->revisions = cached;
	return revision;
}

const struct fleet_revision *control_revision(struct fleet_controller *controller,
					      struct tracked_placement *placement, const char *name)
{
	const struct fleet_revision *revision = find_cached(placement, name);
	struct workspace work;

	if (revision)
		return revision;
	workspace_init(&work);
	revision =
		add_cached(placement, name,
			   load(controller, &work, control_revision_key(&work, placement, name)));
	workspace_fini(&work);
	return revision;
}

const struct fleet_revision *control_cache_revision(struct tracked_placement *placement,
						    const struct fleet_revision *revision)
{
	const struct fleet_revision *cached = find_cached(placement, revision->name);
	struct workspace work;
	struct bytes encoded;

	if (cached)
		return cached;
	workspace_init(&work);
	encoded = revision_encode(&work, revision);
	cached = work.failed ? NULL
			     : add_cached(placement, revision->name, revision_decode(encoded));
	workspace_fini(&work);
	return cached;
}

static struct bytes find_version(struct fleet_controller *controller, struct workspace *work,
				 const struct tracked_site *site, const struct site_change *change)
{
	const char *names[2 + REVISION_HISTORY];
	struct tracked_placement *placement;
	const struct site_slot *slot;
	struct fleet_member member;

	if (object_has_content(work, change->after, change->twin.value))
		return BYTES_LITERAL("");
	revision_classify(work, controller->config.rules, change->key, change->twin.value, &member);
	placement = control_find_placement(controller, bytes_of_string(member.placement));
	if (!placement)
		return BYTES_LITERAL("");
	slot = control_find_slot(site, placement);
	names[0] = slot ? slot->receipt.revision : "";
	names[1] = placement->rollout.current;
	for (size_t i = 0; i < REVISION_HISTORY; i++)
		names[2 + i] = placement->rollout.history[i];
	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
		const struct fleet_revision *revision =
			control_revision(controller, placement, names[i]);
		const struct revision_object *object =
			revision ? revision_find(revision, change->key) : NULL;

		if (object && object_has_content(
				      work, revision_as_delivered(work, object, change->twin.value),
				      change->twin.value))
			return object->value;
	}
	return BYTES_LITERAL("");
}

struct bytes control_released_version(struct fleet_controller *controller,
				      const struct tracked_site *site,
				      const struct site_change *change)
{
	struct workspace work;
	struct bytes version;

	workspace_init(&work);
	version = find_version(controller, &work, site, change);
	if (work.failed)
		version = BYTES_LITERAL("");
	workspace_fini(&work);
	return version;
}

/* --- saving ----------------------------------------------------------------------------------- */

static struct bytes read_live(struct fleet_controller *controller, struct workspace *work,
			      const struct live_object *object, int64_t store_revision)
{
	struct bytes key = control_object_key(work, object->key);
	const struct kv *kv = control_get(controller, work, &key, 1, store_revision);

	return kv ? kv->value : BYTES_LITERAL("");
}

/* Empty if the objects are too large, or if a read failed. */
static struct bytes encode_live(struct fleet_controller *controller, struct workspace *work,
				struct tracked_placement *placement, int64_t store_revision)
{
	struct bytes *list = workspace_array(work, placement->live_count, sizeof(*list));
	size_t count = 0, bytes = 0;

	CONTROL_EACH(&controller->objects, struct live_object, object)
	{
		struct bytes value;

		if (!list || count == placement->live_count || bytes > REVISION_BYTES_MAX ||
		    object->member.is_terminating ||
		    strcmp(object->member.placement, placement->name) != 0)
			continue;
		value = object->member.binds_people
				? control_releasable_binding(controller, work, placement, object)
				: read_live(controller, work, object, store_revision);
		if (controller->has_failed)
			return BYTES_LITERAL("");
		if (!value.size)
			continue;
		list[count] = revision_encode_object(work, object->key, value);
		bytes += list[count++].size;
	}
	if (bytes <= REVISION_BYTES_MAX)
		return workspace_join(work, list, count);
	message_set(placement->refusal,
		    "The objects are larger than %d MiB. Split them among several Placements",
		    REVISION_BYTES_MAX >> 20);
	return BYTES_LITERAL("");
}

/* Returns the new mod revision of the header, or 0. */
static int64_t save_parts(struct fleet_controller *controller, struct workspace *work,
			  const struct kv *header, struct bytes encoded)
{
	size_t count = (encoded.size + FLEET_TXN_BYTES_MAX - 1) / FLEET_TXN_BYTES_MAX;
	int64_t revision = header->mod_revision;

	for (size_t i = 0; i < count; i++) {
		size_t at = i * FLEET_TXN_BYTES_MAX;
		struct txn_draft draft = {.work = work};
		bool is_last = i + 1 == count;

		txn_draft_require(&draft, header->key, revision);
		txn_draft_put(&draft,
			      workspace_format(work, "%.*s/%04zu", BYTES_ARGS(header->key), i),
			      bytes_of(encoded.data + at,
				       is_last ? encoded.size - at : FLEET_TXN_BYTES_MAX));
		txn_draft_put(&draft, header->key,
			      workspace_format(work, "%zu", is_last ? count : 0));
		revision = control_commit_one(controller, &draft);
		if (!revision)
			return 0;
	}
	return count ? revision : 0;
}

bool control_save_revision(struct fleet_controller *controller, struct tracked_placement *placement,
			   int64_t store_revision)
{
	struct workspace work;
	const struct kv *header;
	struct bytes key;
	bool is_saved;

	assert(!placement->needs_survey);
	if (!placement->live_count)
		return true;
	workspace_init(&work);
	key = control_revision_key(&work, placement, placement->live);
	header = control_get(controller, &work, &key, 1, 0);
	is_saved =
		header && ((parts_in(header, &work) &&
			    control_revision(controller, placement, placement->live)) ||
			   save_parts(controller, &work, header,
				      encode_live(controller, &work, placement, store_revision)));
	workspace_fini(&work);
	return is_saved;
}

bool control_require_revision(struct fleet_controller *controller,
			      const struct tracked_placement *placement,
			      const struct fleet_revision *revision, struct txn_draft *draft)
{
	struct workspace *work = draft->work;
	struct bytes key = control_revision_key(work, placement, revision->name);
	const struct kv *header = control_get(controller, work, &key, 1, 0);
	int64_t stored = header ? header->mod_revision : 0;

	if (header && !parts_in(header, work))
		stored = save_parts(controller, work, header, revision_encode(work, revision));
	txn_draft_require(draft, key, stored);
	return stored != 0;
}

/* --- cleaning up ------------------------------------------------------------------------------ */

static bool is_used(const struct tracked_placement *placement, const char *name, bool in_memory)
{
	for (size_t i = 0; i < placement->slot_count; i++) {
		const struct site_slot *slot = placement->slots[i];

		if (!strcmp(slot->receipt.revision, name) ||
		    !strcmp(slot->receipt.applying, name) ||
		    !strcmp(slot->receipt.notes.good, name) ||
		    !strcmp(slot->receipt.notes.migrated, name) ||
		    !strcmp(slot->receipt.notes.prepared, name) ||
		    !strcmp(slot->rollback.revision, name) ||
		    (slot->marked && !strcmp(slot->marked->name, name)))
			return true;
	}
	if (!placement->spec_revision && !placement->slot_count)
		return false;
	return !strcmp(placement->live, name) ||
	       !strcmp(hook_log_last(&placement->rollout.hooks), name) ||
	       (in_memory ? !strcmp(placement->rollout.current, name)
			  : rollout_refers_to(&placement->rollout, name));
}

static void trim_cache(struct tracked_placement *placement)
{
	for (struct cached_revision **at = &placement->revisions; *at;) {
		struct cached_revision *cached = *at;

		if (is_used(placement, cached->revision->name, true)) {
			at = &cached->next;
			continue;
		}
		*at = cached->next;
		free(cached->revision);
		free(cached);
	}
}

/* Returns how many keys belong to the revision whose first key is given. */
static size_t delete_if_unused(struct fleet_controller *controller, struct workspace *work,
			       struct tracked_placement *placement, const struct kv *kvs,
			       size_t count)
{
	const char *header = (const char *)WORKSPACE_JOIN(work, kvs[0].key).data;
	const char *name = strrchr(header, '/');
	struct txn_draft draft = {.work = work};
	size_t size = 0;

	while (size < count && key_starts_with(kvs[size].key, header))
		txn_draft_delete(&draft, kvs[size++].key);
	control_fence(&draft, placement);
	txn_draft_require(&draft, kvs[0].key, kvs[0].mod_revision);
	if (name && !is_used(placement, name + 1, false))
		control_commit_one(controller, &draft);
	return size ? size : 1;
}

/* Only a receipt refers to an intermediate revision, and its cached copy may be one write old. */
static bool may_begin_intermediate(const struct fleet_controller *controller,
				   const struct tracked_placement *placement)
{
	for (size_t i = 0; i < placement->slot_count; i++) {
		const struct receipt *receipt = &placement->slots[i]->receipt;

		if ((hook_log_is_ahead(&placement->rollout.hooks, receipt, INT64_MAX) ||
		     (placement->spec.rolls_back && receipt->notes.good[0]) ||
		     control_needs_recovery(placement->slots[i])) &&
		    receipt_is_fresh(receipt, controller->now_ms))
			return true;
	}
	return false;
}

void control_clean_revisions(struct fleet_controller *controller,
			     struct tracked_placement *placement)
{
	const struct range_result *keys;
	struct workspace work;
	struct range_op range;
	bool is_clean;
	struct txn_draft draft = {.work = &work};

	if (!control_is_due(controller, placement->next_cleanup_ms))
		return;
	placement->next_cleanup_ms = controller->now_ms + CLEANUP_PAUSE_MS;
	trim_cache(placement);
	if (may_begin_intermediate(controller, placement))
		return;
	workspace_init(&work);
	range = control_prefix(&work, control_revision_key(&work, placement, ""));
	range.keys_only = true;
	keys = control_read(controller, &work, &range, 1);
	for (size_t i = 0; keys && i < keys->kv_count;)
		i += delete_if_unused(controller, &work, placement, keys->kvs + i,
				      keys->kv_count - i);
	is_clean = control_clean_site_keys(controller, &work, placement, FLEET_INSTALLED);
	is_clean &= control_clean_site_keys(controller, &work, placement, FLEET_VALUES);
	if (is_clean && keys && !keys->kv_count && !placement->spec_revision &&
	    !placement->slot_count) {
		control_fence(&draft, placement);
		txn_draft_delete(&draft, control_rollout_key(&work, placement));
		txn_draft_delete(&draft,
				 workspace_format(&work, FLEET_REMOVALS "%s", placement->name));
		control_commit_one(controller, &draft);
	}
	workspace_fini(&work);
}
