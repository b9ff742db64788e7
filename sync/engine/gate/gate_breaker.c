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
 * resync that exceeds the usual limit is treated in the same way. */
#include "sync/engine/gate/gate.h"

#include "shim/base/slice.h"
#include "sync/codec/lifecycle.h"
#include "sync/rules/gates.h"

/* A merge with more than BREAKER_FOLDERS_MAX folders would ask for counts forever. */
#define COUNT_RERUNS_MAX 2

struct intact_count {
	struct arena scratch;
	int64_t objects;
	enum err e;
};

static bool has_cluster_limit(const struct engine *engine, const struct rules_key *key)
{
	const struct gates *gates = engine->config.ledger.gates;

	return gates && !engine->config.ledger.is_hub &&
	       (gates->cluster_deletes || gates->holds_last_node) && key->resource.size &&
	       (!key->namespace.size || slice_is(key->resource, "namespaces"));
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

static bool count_intact(void *context, const struct keys_row *row)
{
	struct intact_count *count = context;
	struct lifecycle lifecycle;

	if (!row->live)
		return true;
	arena_reset(&count->scratch);
	count->e = lifecycle_read(row->value, &count->scratch, &lifecycle);
	count->objects += !count->e && !lifecycle.is_terminating;
	return !count->e;
}

static enum err count_folder(struct engine *engine, struct bytes name,
			     struct breaker_folder *folder)
{
	const struct gates *gates = engine->config.ledger.gates;
	const struct breaker_bounds bounds = {gates->breaker_deletes, gates->breaker_permille};
	struct intact_count count = {.objects = 0};
	enum err e;

	arena_init(&count.scratch, KEY_ARENA_BYTES);
	e = survey_scan(engine, name, true, count_intact, &count);
	arena_fini(&count.scratch);
	if (!e && !count.e)
		breaker_set_keys(folder, count.objects, &bounds);
	return e ? e : count.e;
}

enum err gate_count_for_breaker(struct engine *engine, const struct entry *entries, size_t count)
{
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < count; i++) {
		struct bytes name = breaker_folder_of(entries[i].key);
		struct breaker_folder *folder = breaker_find(&engine->breaker, name);

		if (folder && folder->wants_count && !folder->is_counted)
			e = count_folder(engine, name, folder);
	}
	return e;
}

enum err gate_breaker_allowance(struct engine *engine, struct bytes key, int64_t *ret_deletes)
{
	struct rules_key parts = scope_key(engine->stamper->scope, key);
	bool is_cluster = has_cluster_limit(engine, &parts),
	     is_node = slice_is(parts.resource, "minions");
	struct breaker_folder folder = {0};
	enum err e = count_folder(engine, breaker_folder_of(key), &folder);

	for (; folder.tried < folder.keys && folder.tried < folder.left; folder.tried++)
		if (is_cluster && find_cluster_limit(engine->config.ledger.gates, &folder, is_node))
			break;
	*ret_deletes = folder.tried;
	return e;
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
	passes = folder->deletes + folder->tried < gates->breaker_deletes ||
		 folder->tried < folder->left;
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
	if (!why)
		why = "mass-deletion breaker: peers deleted too many objects of this kind and "
		      "namespace within ten minutes";
	held->cause = HELD_BREAKER;
	held->why = bytes_of_string(why);
	return ERR_OK;
}
