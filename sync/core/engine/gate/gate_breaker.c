/* SPDX-License-Identifier: Apache-2.0 */
/* gate_breaker.c - the mass-deletion breaker.
 *
 * A deletion counts when it begins, and terminating objects do not count as part of their folder.
 * Only the writer knows which entries begin a deletion, and only a reader can count a folder.  So
 * the writer asks for the count when it needs one, and the merge runs again.
 *
 * A site has few Nodes, PersistentVolumes and ClusterRoleBindings, so the breaker's usual minimum
 * would let a hub delete all of them.  These kinds have a lower limit, and the last Node has one of
 * its own.  When one merge exceeds such a limit, all its deletes of that kind are held.  A full
 * resync that exceeds the usual limit is treated in the same way.
 *
 * New objects offset the deletions in their folder: those that have appeared since the first
 * deletion, those in the same merge, and recent ones if the deleted object is older.  A new claim
 * or volume lacks the data of a deleted one, so it offsets nothing. */
#include "sync/core/engine/gate/gate.h"

#include "shim/base/slice.h"
#include "sync/core/codec/lifecycle.h"
#include "sync/core/codec/peek.h"
#include "sync/core/rules/api_carrier.h"
#include "sync/core/rules/gates.h"

#include <assert.h>
#include <sys/param.h>

/* A merge with more than BREAKER_FOLDERS_MAX folders would ask for counts forever. */
#define COUNT_RERUNS_MAX 2

#define CONDITION_STATUS 2 /* the field number in NodeCondition */

#define WHY_RESTORED \
	"this site was restored, and too many objects of this kind were deleted after its " \
	"snapshot, at this site or at the hub"

struct merge_entries {
	const struct entry *list;
	size_t count;
};

/* Deleting these objects loses nothing, but keeping one without its server blocks the API. */
static bool is_api_extension(struct bytes resource)
{
	return slice_is(resource, "validatingwebhookconfigurations") ||
	       slice_is(resource, "mutatingwebhookconfigurations") ||
	       slice_is(resource, API_SERVICE_RESOURCE) || slice_is(resource, API_CARRIER_RESOURCE);
}

static bool has_cluster_limit(const struct engine *engine, const struct rules_key *key)
{
	const struct gates *gates = engine->config.ledger.gates;

	return gates && !engine->config.ledger.is_hub &&
	       (gates->cluster_deletes || gates->holds_last_node) && key->resource.size &&
	       (!key->namespace.size || slice_is(key->resource, "namespaces")) &&
	       (gates->states_cluster_deletes || !is_api_extension(key->resource));
}

/* Returns why one more delete must be held, or NULL if it may be applied. */
static const char *find_cluster_limit(const struct gates *gates,
				      const struct breaker_folder *folder, bool is_node)
{
	int64_t deletes = folder->deletes + folder->tried + 1;

	if (is_node && gates->holds_last_node && folder->keys - folder->tried <= 1)
		return "the change from the hub deletes this site's last Node (hold-last-node in "
		       "the rule file)";
	if (folder->is_open || (gates->cluster_deletes && deletes >= gates->cluster_deletes &&
				deletes * 1000 > folder->keys_max * gates->cluster_permille))
		return "the hub deleted too many objects of this cluster-scoped kind within ten "
		       "minutes (breaker in the rule file)";
	return NULL;
}

/* --- on the engine's thread ------------------------------------------------------------------- */

/* Whether the vector lacks the creation of the object that a row's metadata describes. */
static bool is_newer(struct bytes meta, const struct vector *vector, struct arena *arena)
{
	struct row_meta row;
	struct dot birth;

	return !row_meta_decode(meta, arena, &row) && meta_first_birth(row.state, arena, &birth) &&
	       !vector_has(vector, &birth);
}

static enum err count_intact(struct key_scan *scan, const struct keys_row *row)
{
	struct folder_count *count = scan->context;
	struct lifecycle lifecycle;
	enum err e = row->live ? lifecycle_read(row->value, &scan->scratch, &lifecycle) : ERR_OK;

	if (e || !row->live || lifecycle.is_terminating)
		return e;
	count->objects++;
	count->recent += is_newer(row->meta, &count->engine->breaker.marks[0], &scan->scratch);
	return ERR_OK;
}

struct folder_count *gate_count_objects(struct job *job, struct bytes key, key_scan_end_fn *end,
					void *context)
{
	struct folder_count *count = job ? arena_new(&job->arena, struct folder_count) : NULL;
	const struct key_scan scan = {.visit = count_intact, .end = end, .context = count};

	if (!count)
		return NULL;
	*count = (struct folder_count){.engine = job->engine, .context = context};
	return arena_copy(&job->arena, key, &count->key) &&
			       !key_scan_add(job, breaker_folder_of(key), scan)
		       ? count
		       : NULL;
}

static bool holds_data(const struct engine *engine, struct bytes key)
{
	size_t prefix = MIN(rules_registry(engine->config.ledger.rules).size, key.size);
	struct bytes resource = slice_until(bytes_of(key.data + prefix, key.size - prefix), '/');

	return slice_is(resource, "persistentvolumeclaims") ||
	       slice_is(resource, "persistentvolumes");
}

/* Returns false if a new rule file has removed the gates during the scan. */
static bool take_count(const struct folder_count *count, struct breaker_folder *folder)
{
	const struct gates *gates = count->engine->config.ledger.gates;
	bool has_data = holds_data(count->engine, count->key);
	int64_t objects = count->objects;

	if (!gates)
		return false;
	if (folder->keys_max < 0 && !has_data)
		folder->recent = count->recent;
	if (folder->keys_max >= 0 && has_data)
		objects = MIN(objects, folder->keys_max - folder->deletes);
	breaker_set_keys(folder, objects,
			 &(struct breaker_bounds){gates->breaker_deletes, gates->breaker_permille});
	return true;
}

static enum err count_if_created(struct engine *engine, const struct entry *entry,
				 struct breaker_folder *folder)
{
	struct lifecycle lifecycle = {0};
	struct apply_row row = {.live = true};
	struct arena arena;
	struct dot birth;
	enum err e = ERR_OK;

	arena_init(&arena, KEY_ARENA_BYTES);
	if (meta_first_birth(entry->meta, &arena, &birth) &&
	    !vector_has(&engine->clock.groups[GROUP_CORE].now, &birth) &&
	    actor_compare(&birth.actor, &engine->clock.self))
		e = gate_read_row(engine, entry->key, &arena, &row);
	if (!e && !row.live)
		e = lifecycle_read(entry->value, &arena, &lifecycle);
	folder->left += !e && !row.live && !lifecycle.is_terminating;
	arena_fini(&arena);
	return e;
}

static enum err end_merge_count(struct key_scan *scan)
{
	const struct folder_count *count = scan->context;
	const struct merge_entries *entries = count->context;
	struct breaker_folder *folder = breaker_find(&count->engine->breaker, scan->prefix);
	enum err e = ERR_OK;

	assert(folder); /* Only a job changes the list of folders. */
	if (!take_count(count, folder) || holds_data(count->engine, count->key))
		return ERR_OK;
	for (const struct entry *entry = entries->list;
	     !e && entry < entries->list + entries->count; entry++)
		if (entry->live && bytes_equal(breaker_folder_of(entry->key), scan->prefix))
			e = count_if_created(count->engine, entry, folder);
	return e;
}

enum err gate_count_for_breaker(struct job *job, const struct entry *entries, size_t count)
{
	struct merge_entries *all = arena_new(&job->arena, struct merge_entries);

	if (!all)
		return fault(ERR_NOMEM, "a count of objects");
	*all = (struct merge_entries){entries, count};
	for (size_t i = 0; i < count; i++) {
		struct breaker_folder *folder =
			breaker_find(&job->engine->breaker, breaker_folder_of(entries[i].key));

		if (!folder || !folder->wants_count || folder->is_counted)
			continue;
		folder->is_counted = true;
		if (!gate_count_objects(job, entries[i].key, end_merge_count, all))
			return fault(ERR_NOMEM, "a count of objects");
	}
	return ERR_OK;
}

enum err gate_mark_for_breaker(struct engine *engine)
{
	struct breaker *breaker = &engine->breaker;
	int64_t age_ms = engine_now(engine) - breaker->marked_ms;
	bool is_fresh = !breaker->is_marked || age_ms > 2 * BREAKER_PERIOD_MS;
	enum err e;

	if (!is_fresh && age_ms <= BREAKER_PERIOD_MS)
		return ERR_OK;
	for (size_t i = 0; i < breaker->count; i++)
		breaker->folders[i].recent = 0; /* These objects may now count as older. */
	vector_fini(&breaker->marks[0]);
	breaker->marks[0] = breaker->marks[1];
	breaker->marks[1] = (struct vector){0};
	breaker->marked_ms += age_ms;
	breaker->is_marked = true;
	e = clock_at(&engine->clock, GROUP_CORE, store_settled(engine->store), &breaker->marks[1]);
	return e || !is_fresh ? e : vector_merge(&breaker->marks[0], &breaker->marks[1]);
}

bool gate_breaker_can_offset(const struct engine *engine, struct bytes name)
{
	const struct breaker_folder *folder = breaker_find(&engine->breaker, name);

	return folder && folder->keys_max >= 0 && !holds_data(engine, name) &&
	       engine_now(engine) - folder->begin_ms <= BREAKER_PERIOD_MS;
}

bool gate_breaker_is_offset(const struct folder_count *count)
{
	const struct breaker_folder *folder =
		breaker_find(&count->engine->breaker, breaker_folder_of(count->key));
	const struct gates *gates = count->engine->config.ledger.gates;

	return folder && gates &&
	       folder->keys_max - (count->objects - count->deletions) <=
		       MAX(gates->breaker_deletes,
			   folder->keys_max * gates->breaker_permille / 1000);
}

bool gate_breaker_allows(const struct folder_count *count)
{
	const struct engine *engine = count->engine;
	struct rules_key parts = scope_key(engine->stamper->scope, count->key);
	bool is_cluster = has_cluster_limit(engine, &parts),
	     is_node = slice_is(parts.resource, "minions");
	struct breaker_folder folder = {.keys_max = -1};

	if (!take_count(count, &folder))
		return true;
	for (; folder.tried < folder.keys && folder.tried < folder.left; folder.tried++)
		if (is_cluster && find_cluster_limit(engine->config.ledger.gates, &folder, is_node))
			break;
	return count->deletions <= folder.tried;
}

/* --- on the writer ---------------------------------------------------------------------------- */

/* At a hub, a site may delete the objects that it created itself, because the hub only mirrors
 * them. */
static bool is_created_by_sender(const struct merge *merge, const struct state *old)
{
	for (size_t i = 0; i < old->count; i++)
		if (memcmp(&old->births[i].dot.actor.site, &merge->peer.site, SITE_BYTES) != 0)
			return false;
	return merge->engine->config.ledger.is_hub;
}

/* A deletion has no author.  If the hub returns writes that this site has lost, it may be one. */
static bool returns_own_writes(const struct merge *merge)
{
	struct site self = identity_self(merge->engine->stamper->identity).site;

	for (size_t i = 0; merge->from_hub && i < merge->sender->count; i++) {
		const struct actor *actor = &merge->sender->entries[i].actor;

		if (!memcmp(&actor->site, &self, SITE_BYTES) &&
		    vector_last(merge->sender, actor) > vector_last(&merge->local, actor))
			return true;
	}
	return false;
}

static bool is_within_limit(struct merge *merge, const struct passing *passing,
			    const struct breaker_folder *folder)
{
	const struct engine *engine = merge->engine;
	int64_t limit = engine->config.ledger.gates->breaker_deletes;

	if (folder->recent &&
	    !is_newer(passing->row->meta, &engine->breaker.marks[0], &merge->arena))
		limit += folder->recent;
	return folder->deletes + folder->tried < limit || folder->tried < folder->left;
}

enum err gate_check_node(struct merge *merge, const struct passing *passing,
			 struct held_record *held)
{
	const struct column *ready = NULL;
	struct peek_value status = {0};
	struct object node;
	enum err e;

	if (merge->engine->config.ledger.is_hub ||
	    !rules_find(merge->engine->config.ledger.rules, passing->entry->key)->may_delete_win)
		return ERR_OK;
	e = object_split(passing->row->kv.value, &merge->arena, &node);
	if (!e)
		ready = overlaid_column(&node);
	if (ready)
		e = peek_column(&(struct peek){node.format, "status", CONDITION_STATUS}, ready,
				&merge->arena, &status);
	if (e || !slice_is(status.text, "True"))
		return e;
	held->cause = HELD_BREAKER;
	held->why =
		BYTES_LITERAL("the Node was deleted while this site was disconnected, but it is "
			      "Ready. Deleting it also deletes its Pods");
	return ERR_OK;
}

enum err gate_check_breaker(struct merge *merge, const struct passing *passing,
			    struct held_record *held)
{
	struct engine *engine = merge->engine;
	const struct gates *gates = engine->config.ledger.gates;
	struct rules_key key = scope_key(engine->stamper->scope, passing->entry->key);
	bool is_cluster = merge->from_hub && has_cluster_limit(engine, &key), passes;
	struct gate_run *run = merge->gating->run;
	struct breaker_folder *folder;
	const char *why;

	if (is_created_by_sender(merge, passing->old))
		return ERR_OK;
	folder = breaker_track(&engine->breaker, breaker_folder_of(passing->entry->key),
			       merge->gating->now_ms, merge->gating->wall_ms);
	if (!folder)
		return fault(ERR_NOMEM, "the breaker");
	run->has_deletes = true;
	passes = is_within_limit(merge, passing, folder);
	if (!folder->is_counted && (is_cluster || !passes || folder->keys_max < 0) &&
	    run->reruns < COUNT_RERUNS_MAX) {
		folder->wants_count = run->must_rerun = true;
		return ERR_OK;
	}
	why = is_cluster ? find_cluster_limit(gates, folder, slice_is(key.resource, "minions"))
			 : NULL;
	if (!why && passes && !folder->is_open) {
		folder->tried++;
		return ERR_OK;
	}
	if (why || merge->session) {
		run->must_rerun |=
			!folder->is_open && folder->tried && run->reruns <= COUNT_RERUNS_MAX;
		folder->is_open = true;
	}
	if (returns_own_writes(merge))
		why = WHY_RESTORED;
	else if (!why)
		why = BREAKER_MARK ": peers deleted too many objects of this kind and "
				   "namespace within ten minutes";
	held->cause = HELD_BREAKER;
	held->why = bytes_of_string(why);
	return ERR_OK;
}
