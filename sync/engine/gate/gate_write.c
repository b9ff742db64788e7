/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/engine/gate/gate.h"

#include "shim/base/grow.h"
#include "sync/engine/apply/oversize.h"
#include "sync/engine/decision/hub_authority.h"
#include "sync/engine/gate/ignore.h"
#include "sync/engine/gate/reads.h"
#include "sync/ledger/definition.h"
#include "sync/ledger/unsendable.h"
#include "sync/rules/gates.h"
#include "sync/rules/site_secrets.h"

#include <stdio.h>

#define WHY_BYTES 256
#define WHY_FORBIDDEN                                                                              \
	BYTES_LITERAL("peers may not write this object (others-may-write in the rule file)")

enum err gate_is_forged(const struct apply_row *row, const struct visible *visible,
			struct arena *arena, bool *ret_forged)
{
	struct object object;
	enum err e;

	*ret_forged = false;
	if (!visible->present || shown_equal(visible_shown(visible), key_shown(row)))
		return ERR_OK;
	e = object_split(visible->value, arena, &object);
	*ret_forged = !e && object.format == OBJECT_OPAQUE && visible->uid.size;
	return e;
}

/* --- changes that cannot be applied ----------------------------------------------------------- */

/* Whether this site wrote all of the state.  A site that was rolled back receives its own writes
 * again. */
static bool is_own(const struct stamper *stamper, const struct state *merged)
{
	struct site self = identity_self(stamper->identity).site;

	for (size_t i = 0; i < merged->count; i++)
		for (size_t j = 0; j < merged->births[i].count; j++) {
			const struct cell *cell = &merged->births[i].cells[j];

			for (size_t k = 0; k < cell->count; k++)
				if (memcmp(&cell->siblings[k].dot.actor.site, &self, SITE_BYTES) !=
				    0)
					return false;
		}
	return merged->count > 0;
}

/* Like is_own(), but only for the writes that are new, if the entry lists them. */
static bool has_only_own_writes(const struct merge *merge, const struct passing *passing)
{
	struct site self = identity_self(merge->engine->stamper->identity).site;

	for (size_t i = 0; i < passing->unknown_count; i++)
		if (memcmp(&passing->unknown[i].actor.site, &self, SITE_BYTES) != 0)
			return false;
	return passing->unknown_count || is_own(merge->engine->stamper, passing->merged);
}

/* A machine without bootstrap data of k3s receives the data of the machine that it replaces. */
static bool restores_bootstrap(const struct merge *merge, const struct passing *passing)
{
	const struct scope *scope = merge->engine->stamper->scope;

	return rule_is_bootstrap(rules_find(scope->view.rules, passing->entry->key)) &&
	       !merge->gating->has_bootstrap && !passing->row->live &&
	       !ignore_is_from_cloud(scope, passing->merged);
}

/* Whether the rules replicate this change only in the opposite direction. */
static bool comes_the_wrong_way(const struct merge *merge, const struct passing *passing)
{
	const struct engine *engine = merge->engine;

	return !scope_comes(engine->stamper->scope, passing->entry->key, passing->merged,
			    merge->from_hub, engine->config.ledger.is_hub) &&
	       !is_own(engine->stamper, passing->merged) && !restores_bootstrap(merge, passing);
}

static bool shows_the_same(const struct passing *passing)
{
	return shown_equal(visible_shown(passing->visible), key_shown(passing->row));
}

static bool is_forbidden(const struct stamper *stamper, struct bytes key)
{
	const struct gates *gates = stamper->config.gates;
	struct rules_key parts;

	if (!gates || (!gates->limits_writes && !gates->may_not_write.count))
		return false;
	parts = scope_key(stamper->scope, key);
	return !gates_allow(gates, &parts);
}

/* Applying this site's own writes makes the whole state of the key effective, including what peers
 * wrote.  If peers' writes are held, the whole state must therefore be this site's own. */
static bool may_write(const struct merge *merge, const struct passing *passing, bool is_held)
{
	if (!is_forbidden(merge->engine->stamper, passing->entry->key) || shows_the_same(passing))
		return true;
	return is_held ? is_own(merge->engine->stamper, passing->merged)
		       : has_only_own_writes(merge, passing);
}

static struct bytes why_not(const struct merge *merge, struct bytes key)
{
	const struct rule *rule = rules_find(merge->engine->stamper->scope->view.rules, key);

	if (rule_is_bootstrap(rule))
		return BYTES_LITERAL("the hub's backup of the k3s bootstrap data differs from this "
				     "site's data. Reject the change to keep the site's keys and "
				     "update the backup");
	if (rule_is_credential(rule))
		return BYTES_LITERAL("this site keeps its own credentials (credentials: keep)");
	if (!rule->pattern.size)
		return BYTES_LITERAL(
			"the key is outside this server's registry prefix. Set the same "
			"`registry:`, or none, in the rule files of the hub and the site");
	if (rules_keeps(merge->engine->stamper->scope->view.rules, key, rule))
		return BYTES_LITERAL("the local rules do not replicate this key");
	return BYTES_LITERAL("the local rules do not replicate this key in this direction");
}

static enum err find_unfit(struct merge *merge, const struct passing *passing, bool is_held,
			   struct held_record *held)
{
	const struct reading reading = {merge->engine->stamper, merge->apply, passing->entry->key,
					passing->merged, passing->visible};
	bool forged;
	enum err e = gate_is_forged(passing->row, passing->visible, &merge->arena, &forged);

	if (!e)
		e = reads_check(&reading, &merge->arena, held);
	if (e || held->why.size)
		return e;
	held->why = ignore_reconciled(merge->engine->stamper, passing->entry->key, passing->row,
				      passing->merged, passing->visible);
	if (held->why.size)
		return ERR_OK;
	if (forged)
		held->why =
			BYTES_LITERAL("the merged fields do not form a valid Kubernetes object");
	else if (comes_the_wrong_way(merge, passing))
		held->why = why_not(merge, passing->entry->key);
	else if (!may_write(merge, passing, is_held))
		held->why = WHY_FORBIDDEN;
	else if (merge->gating->is_oversized && passing->visible->present &&
		 !shows_the_same(passing))
		held->why = OVERSIZE_WHY;
	else
		e = survey_check(&merge->gating->survey, &reading, passing->row, &merge->arena,
				 &held->why);
	return e;
}

/* --- deletions -------------------------------------------------------------------------------- */

static enum err has_deletion(struct bytes value, struct arena *arena, bool *ret_has)
{
	struct object object;
	enum err e = object_split(value, arena, &object);

	*ret_has = false;
	for (size_t i = 0; !e && i < object.count; i++)
		*ret_has |=
			bytes_equal(object.columns[i].id.field, BYTES_LITERAL("metadata")) &&
			bytes_equal(object.columns[i].id.sub, BYTES_LITERAL("deletionTimestamp"));
	return e;
}

enum err gate_find_deletion(struct merge *merge, const struct passing *passing, bool *ret_deletes,
			    bool *ret_was_begun)
{
	enum err e = has_deletion(passing->row->kv.value, &merge->arena, ret_was_begun);

	*ret_deletes = !passing->visible->present;
	if (e || *ret_deletes || *ret_was_begun)
		return e;
	return has_deletion(passing->visible->value, &merge->arena, ret_deletes);
}

static enum err guard(struct merge *merge, const struct passing *passing, struct held_record *held)
{
	const struct gating *gating = merge->gating;
	char why[WHY_BYTES];
	bool does, was_begun;
	enum err e;

	for (size_t i = 0; i < gating->guarded_count; i++) {
		if (!bytes_equal(gating->guarded[i].key, passing->entry->key))
			continue;
		e = gate_find_deletion(merge, passing, &does, &was_begun);
		if (e || !does)
			return e;
		held->cause = HELD_GUARDED;
		snprintf(why, sizeof(why),
			 "deleting this object also deletes the objects that it contains (%lld)",
			 (long long)gating->guarded[i].inside);
		return arena_copy(&merge->arena, bytes_of_string(why), &held->why)
			       ? ERR_OK
			       : fault(ERR_NOMEM, "a reason");
	}
	return ERR_OK;
}

/* Returns the key whose deletion would also delete this key: its namespace or its
 * CustomResourceDefinition. */
static enum err parent_key(struct merge *merge, const struct rules_key *key, bool definition,
			   struct bytes *ret_key)
{
	const struct rules *rules = merge->engine->stamper->scope->view.rules;
	const struct bytes parts[] = {rules_registry(rules), BYTES_LITERAL("namespaces/"),
				      key->namespace};

	if (definition)
		return definition_key(rules, key, &merge->arena, ret_key);
	*ret_key = bytes_of(NULL, 0);
	if (key->namespace.size && !join_in_arena(&merge->arena, parts, 3, ret_key))
		return fault(ERR_NOMEM, "a key");
	return ERR_OK;
}

/* The deletion of an object is held while the deletion of its namespace or definition is held. */
static enum err hold_with_parent(struct merge *merge, const struct passing *passing,
				 struct held_record *held)
{
	struct stamper *stamper = merge->engine->stamper;
	struct rules_key key = scope_key(merge->engine->stamper->scope, passing->entry->key);
	struct held_record other;
	struct bytes parent = {0};
	enum err e = ERR_OK;

	if (!stamper->has_held || passing->visible->present)
		return ERR_OK;
	for (int definition = 0; !e && !held->why.size && definition < 2; definition++) {
		e = parent_key(merge, &key, definition, &parent);
		if (e || !parent.size || bytes_equal(parent, passing->entry->key))
			continue;
		e = held_record_get(stamper, merge->apply, parent, &other);
		if (e || other.cause != HELD_GUARDED)
			continue;
		held->cause = HELD_GUARDED;
		held->with = parent;
		held->why = BYTES_LITERAL("the deletion of its namespace or "
					  "CustomResourceDefinition is pending approval");
	}
	return e;
}

/* At a hub, a site may delete the objects that it created itself, because the hub only mirrors
 * them. */
static bool is_created_by_sender(const struct merge *merge, const struct state *old)
{
	for (size_t i = 0; i < old->count; i++)
		if (memcmp(&old->births[i].dot.actor.site, &merge->peer.site, SITE_BYTES) != 0)
			return false;
	return merge->engine->config.ledger.is_hub;
}

static enum err check_breaker(struct merge *merge, const struct passing *passing,
			      struct held_record *held)
{
	const struct gates *gates = merge->engine->config.ledger.gates;
	struct breaker_bounds bounds = {gates->breaker_deletes, gates->breaker_permille};
	bool passes = true;
	enum err e = ERR_OK;

	if (passing->visible->present || is_created_by_sender(merge, passing->old))
		return ERR_OK;
	e = breaker_passes(&merge->engine->breaker, breaker_folder_of(passing->entry->key),
			   merge->gating->now_ms, &bounds, &passes);
	if (e || passes)
		return e;
	held->cause = HELD_BREAKER;
	held->why = BYTES_LITERAL("mass-deletion breaker: peers deleted too many objects of this "
				  "kind and namespace within ten minutes");
	return ERR_OK;
}

/* --- changes made while disconnected ---------------------------------------------------------- */

/* Whether the entry contains writes that the peer made while it was disconnected. */
static bool is_backlog(const struct merge *merge, const struct passing *passing)
{
	const struct vector *backlog = &merge->gating->backlog;
	const struct rule *rule =
		rules_find(merge->engine->stamper->scope->view.rules, passing->entry->key);

	/* Events and heartbeats only describe the past, and are never held for this reason. */
	if (!backlog->count || rule->group == GROUP_EVENTS || rule->coalesce_s)
		return false;
	for (size_t i = 0; i < passing->unknown_count; i++)
		if (vector_has(backlog, &passing->unknown[i]))
			return true;
	return merge->session || passing->entry->wildcard || !passing->entry->touch_count;
}

static void hold_after_cut(struct merge *merge, const struct passing *passing,
			   struct held_record *held)
{
	const struct gates *gates = merge->engine->config.ledger.gates;
	const struct gates_hold_if *hold_if = &gates->hold_if;
	struct rules_key key;

	if (!is_backlog(merge, passing))
		return;
	held->cause = HELD_AFTER_CUT;
	key = scope_key(merge->engine->stamper->scope, passing->entry->key);
	if (merge->gating->after_cut) {
		held->why = bytes_of_string(merge->gating->after_cut);
	} else if (gates->on_reconnect == RECONNECT_AUTO) {
		return;
	} else if (gates->on_reconnect == RECONNECT_HOLD) {
		held->why = BYTES_LITERAL("written while the peer was disconnected");
	} else if (gates_list_has(&hold_if->changes_to, &key)) {
		held->why = BYTES_LITERAL("written while the peer was disconnected, and matches "
					  "changes-to in the rule file");
	} else if (hold_if->changes != GATES_OFF || hold_if->deletes != GATES_OFF) {
		held->cause = HELD_STAGED;
		held->why = BYTES_LITERAL(
			"written while the peer was disconnected; will be applied when all such "
			"changes have arrived, unless they exceed a hold-if limit");
	}
}

static void hold_secret(struct merge *merge, const struct passing *passing,
			struct held_record *held)
{
	struct rules_key key = scope_key(merge->engine->stamper->scope, passing->entry->key);

	if (merge->engine->config.ledger.gates->secrets != SECRETS_HOLD ||
	    !bytes_equal(key.resource, BYTES_LITERAL("secrets")))
		return;
	held->cause = HELD_SECRET;
	held->why = BYTES_LITERAL("Secrets need approval (secrets: hold in the rule file)");
}

/* --- the decision ----------------------------------------------------------------------------- */

static enum err find_wait(struct merge *merge, const struct passing *passing,
			  struct held_record *held)
{
	const struct rules *rules = merge->engine->stamper->scope->view.rules;
	enum err e;

	if (ignore_is_transient(rules_find(rules, passing->entry->key)))
		return ERR_OK;
	e = passing->row->live ? guard(merge, passing, held) : ERR_OK;
	if (!e && !held->why.size)
		e = hold_with_parent(merge, passing, held);
	if (!e && !held->why.size)
		hold_after_cut(merge, passing, held);
	if (!e && !held->why.size)
		hold_secret(merge, passing, held);
	if (!e && !held->why.size)
		e = gate_hold_cluster_scoped(merge, passing, held);
	if (!e && !held->why.size)
		e = check_breaker(merge, passing, held);
	return e;
}

static enum err begin_wait(struct merge *merge, const struct passing *passing,
			   struct held_record *held)
{
	int64_t wall_ms = ledger_wall_ms(&merge->engine->config.ledger);

	held->deletes = !passing->visible->present;
	held->since_ms = wall_ms > 0 ? wall_ms : 0;
	held->revision = space_revision(merge->apply);
	return held_record_set_view(held, passing->old, &merge->arena);
}

/* A record has one cause.  The hub must not end a guard that hides a gate or another check. */
static enum err note_other_causes(struct merge *merge, const struct passing *passing, bool was_held,
				  struct held_record *held)
{
	const struct ledger_config *config = &merge->engine->config.ledger;
	struct held_record other = {0};
	enum err e = ERR_OK;

	if (config->is_hub || !config->gates || !hub_authority_has_cause(held))
		return ERR_OK;
	hold_after_cut(merge, passing, &other);
	if (was_held && !other.why.size)
		e = find_unfit(merge, passing, true, &other);
	if (e || other.why.size)
		return e ? e : hub_authority_note_gated(held, &merge->arena);
	return was_held ? ERR_OK : hub_authority_note_ungated(config->gates, held, &merge->arena);
}

enum err gate_decide(struct merge *merge, const struct passing *passing,
		     struct held_record *ret_held)
{
	enum err e = held_record_get(merge->engine->stamper, merge->apply, passing->entry->key,
				     ret_held);
	bool is_held = !e && ret_held->why.size;

	if (e || unsendable_is_held(ret_held))
		return e;
	if (ret_held->cause != HELD_UNFIT && !shows_the_same(passing)) {
		ret_held->deletes = !passing->visible->present;
		return note_other_causes(merge, passing, true, ret_held);
	}
	*ret_held = (struct held_record){.cause = HELD_UNFIT};
	e = find_unfit(merge, passing, is_held, ret_held);
	ignore_unfit(merge->engine->stamper->scope, passing->entry->key, passing->merged,
		     shows_the_same(passing), ret_held);
	if (e || ret_held->why.size || !merge->engine->config.ledger.gates ||
	    shows_the_same(passing) || has_only_own_writes(merge, passing))
		return e;
	e = find_wait(merge, passing, ret_held);
	if (!e)
		e = note_other_causes(merge, passing, false, ret_held);
	return e || !ret_held->why.size ? e : begin_wait(merge, passing, ret_held);
}

enum err gate_keeps(const struct open_key *open, bool *ret_keeps)
{
	struct stamper *stamper = open->stamper;
	bool is_hub = stamper->config.is_hub;
	struct held_record held;
	enum err e = held_record_get(stamper, open->apply, open->key, &held);

	*ret_keeps = false;
	if (e || !held.why.size)
		return e;
	e = reads_keeps(stamper, open->apply, &held, ret_keeps);
	*ret_keeps |= held.cause != HELD_UNFIT || oversize_is_held(&held) ||
		      unsendable_is_held(&held) || survey_is_reason(held.why) ||
		      !scope_comes(stamper->scope, open->key, &open->state, !is_hub, is_hub) ||
		      is_forbidden(stamper, open->key);
	return e;
}

void gate_refuse(const struct open_key *open, struct held_record *held)
{
	if (is_forbidden(open->stamper, open->key) && !is_own(open->stamper, &open->state))
		held->why = WHY_FORBIDDEN;
}
