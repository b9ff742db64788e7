/* SPDX-License-Identifier: Apache-2.0 */
/* gate_cluster.c - the mass-deletion breaker for cluster-scoped kinds at a site.
 *
 * A site has few Nodes, PersistentVolumes and ClusterRoleBindings, so the breaker's usual minimum
 * would let a hub delete all of them.  These kinds have a lower limit, and the last Node has one of
 * its own.  A deletionTimestamp counts as a delete, because the site's controllers complete it.
 *
 * When one message exceeds a limit, all its deletes of that kind are held, not only the last ones.
 * The writer sees one key at a time, so it aborts the merge and runs it again. */
#include "sync/engine/gate/gate.h"

#include "sync/rules/gates.h"

static bool is_cluster_scoped(const struct rules_key *key)
{
	return key->resource.size &&
	       (!key->namespace.size || bytes_equal(key->resource, BYTES_LITERAL("namespaces")));
}

static bool applies(const struct engine *engine, bool from_hub)
{
	const struct gates *gates = engine->config.ledger.gates;

	return from_hub && !engine->config.ledger.is_hub &&
	       (gates->cluster_deletes || gates->holds_last_node);
}

/* --- on the engine's thread ------------------------------------------------------------------- */

static enum err count_kind(struct engine *engine, struct bytes folder, int64_t now_ms,
			   struct arena *arena)
{
	struct breaker_kind *kind;
	enum err e = breaker_kind_of(&engine->breaker, folder, now_ms, &kind);

	if (e || kind->is_counted)
		return e;
	e = gate_count_folder(engine, folder, arena, &kind->objects);
	kind->is_counted = !e;
	if (!e && kind->objects > kind->objects_max)
		kind->objects_max = kind->objects;
	return e;
}

enum err gate_count_kinds(const struct gating *gating, struct engine *engine,
			  const struct entry *entries, size_t count, struct arena *arena)
{
	enum err e = ERR_OK;

	for (size_t i = 0; !e && applies(engine, gating->from_hub) && i < count; i++) {
		struct rules_key key = scope_key(engine->stamper->scope, entries[i].key);

		if (is_cluster_scoped(&key))
			e = count_kind(engine, breaker_folder_of(entries[i].key), gating->now_ms,
				       arena);
	}
	return e;
}

/* --- on the writer ---------------------------------------------------------------------------- */

/* Returns why one more delete must be held, or NULL if it may be applied. */
static const char *find_limit(const struct gates *gates, const struct breaker_kind *kind,
			      bool is_node)
{
	int64_t deletes = kind->deletes + kind->tried + 1;

	if (is_node && gates->holds_last_node && kind->objects - kind->tried <= 1)
		return "the change from the hub deletes this site's last Node (hold-last-node in "
		       "the rule file)";
	if (kind->is_open || (gates->cluster_deletes && deletes >= gates->cluster_deletes &&
			      deletes * 1000 > kind->objects_max * gates->cluster_permille))
		return "the hub deleted too many objects of this cluster-scoped kind within ten "
		       "minutes (breaker in the rule file)";
	return NULL;
}

enum err gate_hold_cluster_scoped(struct merge *merge, const struct passing *passing,
				  struct held_record *held)
{
	struct engine *engine = merge->engine;
	struct rules_key key = scope_key(engine->stamper->scope, passing->entry->key);
	struct breaker_kind *kind;
	bool deletes, was_begun, was_open;
	const char *why;
	enum err e;

	if (!passing->row->live || !applies(engine, merge->from_hub) || !is_cluster_scoped(&key))
		return ERR_OK;
	e = gate_find_deletion(merge, passing, &deletes, &was_begun);
	if (e || !deletes || was_begun)
		return e;
	e = breaker_kind_of(&engine->breaker, breaker_folder_of(passing->entry->key),
			    merge->gating->now_ms, &kind);
	if (e)
		return e;
	why = find_limit(engine->config.ledger.gates, kind,
			 bytes_equal(key.resource, BYTES_LITERAL("minions")));
	if (!why) {
		kind->tried++;
		return ERR_OK;
	}
	was_open = kind->is_open;
	kind->is_open = true;
	/* A page of a rollback cannot be prepared twice (rollback_part()). */
	if (!was_open && kind->tried && engine->rollback == ROLLBACK_NONE)
		return ERR_OVERTAKEN;
	held->cause = HELD_BREAKER;
	held->why = bytes_of_string(why);
	return ERR_OK;
}
