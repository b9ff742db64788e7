/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/gate/gate.h"

#include "sync/core/engine/apply/oversize.h"
#include "sync/core/engine/decision/hub_authority.h"
#include "sync/core/engine/gate/dependent.h"
#include "sync/core/engine/gate/ignore.h"
#include "sync/core/engine/gate/limit.h"
#include "sync/core/engine/gate/reads.h"
#include "sync/core/engine/recovery/recovery.h"
#include "sync/core/engine/trial/trial_gate.h"
#include "sync/core/ledger/combination.h"
#include "sync/core/ledger/former_owners.h"
#include "sync/core/ledger/mismatch_record.h"
#include "sync/core/ledger/unsendable.h"
#include "sync/core/rules/gates.h"
#include "sync/core/rules/site_secrets.h"

/* Each rerun finds at least one more link of a chain of dependent changes.  This rerun assumes that
 * every change is held, which ends the search; release.h then applies what was held in vain. */
#define RERUN_HOLDING_ALL 4
#define WHY_FORBIDDEN                                                                              \
	BYTES_LITERAL("peers may not write this object (others-may-write or " \
		      "others-may-not-write in the rule file)")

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

	if (e)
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
	return e || held->why.size
		       ? e
		       : reads_check(merge->engine, &reading, passing->row, &merge->arena, held);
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
			  enum deletion_step step, struct held_record *held)
{
	const struct rules *rules = merge->engine->stamper->scope->view.rules;
	enum err e;

	if (ignore_is_transient(rules_find(rules, passing->entry->key)))
		return ERR_OK;
	e = gate_check_guards(merge, passing, step, held);
	if (!e && !held->why.size)
		e = gate_check_return(merge, passing, step, held);
	if (!e && !held->why.size)
		hold_after_cut(merge, passing, held);
	if (!e && !held->why.size)
		hold_secret(merge, passing, held);
	if (!e && !held->why.size && step == DELETION_BEGINS && is_backlog(merge, passing))
		e = gate_check_node(merge, passing, held);
	if (!e && !held->why.size && step == DELETION_BEGINS)
		e = gate_check_breaker(merge, passing, held);
	return e;
}

static enum err begin_wait(struct merge *merge, const struct passing *passing,
			   struct held_record *held)
{
	int64_t wall_ms = ledger_wall_ms(&merge->engine->config.ledger);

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

/* A change that already waits can become a deletion, which the guards must see. */
static enum err keep_waiting(struct merge *merge, const struct passing *passing,
			     enum deletion_step step, struct held_record *held)
{
	struct held_record guarded = *held;
	enum err e = ERR_OK;

	guarded.why = bytes_of(NULL, 0);
	if (!hub_authority_has_cause(held))
		e = gate_check_guards(merge, passing, step, &guarded);
	if (e || !guarded.why.size)
		return e ? e : note_other_causes(merge, passing, true, held);
	*held = guarded;
	return hub_authority_note_gated(held, &merge->arena);
}

/* A hub can name the site as the author of any write.  The site believes that only while it
 * recovers from a loss that it has detected itself.  A deletion has no author. */
static enum err check_hub_limit(struct merge *merge, const struct passing *passing,
				const struct held_record *former, struct bytes *ret_why)
{
	struct stamper *stamper = merge->engine->stamper;
	const struct reading reading = {stamper, merge->apply, passing->entry->key, passing->merged,
					passing->visible};
	const bool is_recovering =
		recovery_is_due(merge->engine, merge->group) && !limit_is_exceeded(former->why);

	if (shows_the_same(passing) ||
	    (is_recovering &&
	     (!passing->merged->count || !ignore_is_from_cloud(stamper->scope, passing->merged))))
		return ERR_OK;
	return limit_check(&reading, passing->row, is_recovering, &merge->arena, ret_why);
}

/* Such a change has passed the gates, but what the peer has added to it has not. */
static bool has_passed(const struct held_record *held)
{
	return dependent_is_held(held) || combination_is_held(held) || trial_is_reason(held->why);
}

/* The cause of a change that is held although it has passed the gates. */
static enum held_cause cause_after_gates(const struct held_record *former)
{
	return former->why.size && former->cause == HELD_UNFIT ? HELD_UNFIT : HELD_AFTER_CUT;
}

static enum err check_gates(struct merge *merge, const struct passing *passing,
			    enum deletion_step step, const struct held_record *former,
			    struct held_record *held)
{
	struct bytes limit = {0};
	enum err e = check_hub_limit(merge, passing, former, &limit);

	if (e)
		return e;
	if (!limit.size && former->cause != HELD_UNFIT && !has_passed(former) &&
	    !shows_the_same(passing)) {
		*held = *former;
		return keep_waiting(merge, passing, step, held);
	}
	e = find_unfit(merge, passing, former->why.size, held);
	if (limit.size && !ignore_is_reason(held->why))
		*held = (struct held_record){.cause = HELD_UNFIT, .why = limit};
	ignore_unfit(merge->engine->stamper->scope, passing->entry->key, passing->merged,
		     shows_the_same(passing), held);
	if (e || held->why.size || !merge->engine->config.ledger.gates || shows_the_same(passing) ||
	    has_only_own_writes(merge, passing))
		return e;
	e = find_wait(merge, passing, former->deletes ? DELETION_NONE : step, held);
	return e ? e : note_other_causes(merge, passing, false, held);
}

static enum err check_prerequisites(struct merge *merge, const struct passing *passing,
				    enum deletion_step step, const struct held_record *former,
				    struct held_record *held)
{
	struct held_index *index = merge->engine->held_index;
	const struct held_protection *protections = index->protections;
	struct gate_run *run = merge->gating->run;
	const struct checked_change change = {
		.key = passing->entry->key,
		.before = key_shown(passing->row),
		.after = visible_shown(passing->visible),
		.prerequisites = former->prerequisites,
		.keeps_all = former->deletes && effect_is_deletion(step),
		.may_be_held = run->reruns == RERUN_HOLDING_ALL,
	};
	size_t known = index->by_effect.count;
	bool passes = !held->why.size;
	enum err e = dependent_check(merge->engine, &change, &merge->arena, held);

	if (!e)
		e = held_index_add_losers(index, merge->engine->stamper->scope, change.key,
					  passing->merged);
	if (passes)
		held->cause = cause_after_gates(former);
	run->must_rerun |= run->has_entries && index->by_effect.count > known;
	run->must_rerun |= index->protections != protections; /* Their ancestors are unknown. */
	run->has_entries = true;
	return e;
}

enum err gate_decide(struct merge *merge, const struct passing *passing,
		     struct held_record *ret_held)
{
	struct held_record former;
	enum deletion_step step;
	enum err e =
		held_record_get(merge->engine->stamper, merge->apply, passing->entry->key, &former);

	*ret_held =
		unsendable_is_held(&former) ? former : (struct held_record){.cause = HELD_UNFIT};
	if (e || ret_held->why.size)
		return e;
	e = gate_find_deletion(merge, passing, &step);
	if (!e)
		e = check_gates(merge, passing, step, &former, ret_held);
	if (!ret_held->why.size && passing->awaits_combination)
		*ret_held = (struct held_record){.cause = HELD_AFTER_CUT, .why = COMBINATION_HOLD};
	if (!e && !ret_held->why.size && trials_apply(merge->engine)) {
		e = trial_check_merged(merge, passing, &former, is_backlog(merge, passing),
				       &ret_held->why);
		ret_held->cause = ret_held->why.size ? cause_after_gates(&former) : ret_held->cause;
	}
	if (!e && engine_has_controllers(merge->engine))
		e = check_prerequisites(merge, passing, step, &former, ret_held);
	if (!e && !ret_held->why.size)
		e = former_owners_note(merge->engine->stamper, merge->apply,
				       key_shown(passing->row), visible_shown(passing->visible),
				       &merge->arena);
	if (e || !ret_held->why.size || ret_held->cause == HELD_UNFIT)
		return e;
	ret_held->deletes = effect_is_deletion(step);
	if (former.cause == HELD_UNFIT)
		return begin_wait(merge, passing, ret_held);
	ret_held->since_ms = former.since_ms;
	ret_held->revision = former.revision;
	ret_held->view = former.view;
	return ERR_OK;
}

enum err gate_would_pass(struct merge *merge, const struct passing *passing, bool *ret_passes)
{
	struct held_record former, held = {.cause = HELD_UNFIT};
	enum err e =
		held_record_get(merge->engine->stamper, merge->apply, passing->entry->key, &former);
	bool is_held = former.why.size && !combination_is_held(&former);

	if (!e && !is_held)
		e = check_gates(merge, passing, DELETION_NONE, &former, &held);
	*ret_passes = !e && !is_held && !held.why.size;
	return e;
}

enum err gate_check_combination(struct engine *engine, struct open_key *open, struct bytes value,
				struct bytes *ret_why)
{
	const struct visible visible = {true, open->state.births->uid, value, false};
	const struct reading reading = {open->stamper, open->apply, open->key, &open->state,
					&visible};
	struct checked_change change = {.key = open->key,
					.before = key_shown(&open->row),
					.after = visible_shown(&visible)};
	struct held_record former, held = {0};
	enum err e = held_record_get(open->stamper, open->apply, open->key, &former);

	if (!e)
		e = limit_check(&reading, &open->row, false, &open->arena, &held.why);
	gate_refuse(open, &held);
	if (e || held.why.size) {
		*ret_why =
			BYTES_LITERAL("a gate or the limit of the hub does not allow the result");
		return e;
	}
	e = dependent_check(engine, &change, &open->arena, &held);
	if (held.why.size || former.prerequisites.size ||
	    (former.why.size && !combination_is_held(&former)))
		*ret_why = BYTES_LITERAL("the combination waits for a pending change");
	return e;
}

enum err gate_conclude(struct merge *merge)
{
	const struct gate_run *run = merge->gating->run;
	enum err e = ERR_OK;

	if (!run)
		return ERR_OK;
	if (run->must_rerun && run->reruns <= RERUN_HOLDING_ALL) {
		merge->engine->gate_reruns = run->reruns + 1;
		return ERR_OVERTAKEN;
	}
	if (run->reruns) /* Every new protection causes a rerun. */
		e = dependent_update_guarded(merge->engine, merge->apply);
	return e || !run->has_deletes ? e : breaker_save(&merge->engine->breaker, merge->apply);
}

enum err gate_keeps(const struct open_key *open, bool *ret_keeps)
{
	struct stamper *stamper = open->stamper;
	bool is_hub = stamper->config.is_hub;
	struct held_record held;
	enum err e = held_record_get(stamper, open->apply, open->key, &held);

	*ret_keeps = dependent_is_held(&held) || trial_is_reason(held.why) || mismatch_of(&held);
	if (e || !held.why.size || *ret_keeps)
		return e;
	e = reads_keeps(stamper, open->apply, &held, ret_keeps);
	*ret_keeps |= held.cause != HELD_UNFIT || oversize_is_held(&held) ||
		      unsendable_is_held(&held) || survey_is_reason(held.why) ||
		      limit_is_exceeded(held.why) ||
		      !scope_comes(stamper->scope, open->key, &open->state, !is_hub, is_hub) ||
		      is_forbidden(stamper, open->key);
	return e;
}

void gate_refuse(const struct open_key *open, struct held_record *held)
{
	if (is_forbidden(open->stamper, open->key) && !is_own(open->stamper, &open->state))
		held->why = WHY_FORBIDDEN;
}
