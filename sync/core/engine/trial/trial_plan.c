/* SPDX-License-Identifier: Apache-2.0 */
/* trial_plan.c - decides from the store what the trial of a held change needs. */
#include "sync/core/engine/gate/gate.h"
#include "sync/core/engine/gate/held_index.h"
#include "sync/core/engine/trial/spent_budget.h"
#include "sync/core/engine/trial/trial.h"
#include "sync/core/engine/trial/trial_hold.h"
#include "sync/core/object/document.h"
#include "sync/core/object/label_selector.h"
#include "sync/core/object/object_json.h"
#include "sync/core/reconcile/digest.h"

#define WHY_DEBUGGER                                                                               \
	BYTES_LITERAL("the change adds an ephemeral container, as kubectl debug does. That needs " \
		      "`pod-access: all` for this namespace at the site")

struct trial_planning {
	struct engine *engine;
	struct arena scratch;
	struct held_record held;
	struct trial_change change;
	int64_t revision; /* of the site's object */
	bool is_open;	  /* The change is held for a trial, and could be decoded. */
};

static enum err read_value(struct trial_planning *planning, struct bytes key,
			   struct bytes *ret_value)
{
	struct apply_row row = {0};
	enum err e =
		key.size ? gate_read_row(planning->engine, key, &planning->scratch, &row) : ERR_OK;

	*ret_value = !e && row.live ? row.kv.value : bytes_of(NULL, 0);
	return e;
}

/* Returns the key of an object in the change's namespace, or with an empty name their prefix. */
static enum err find_neighbor(struct trial_planning *planning, const char *resource,
			      const char *name, struct bytes *ret_key)
{
	const struct bytes parts[] = {rules_registry(planning->engine->config.ledger.rules),
				      bytes_of_string(resource), planning->change.key.namespace,
				      BYTES_LITERAL("/"), bytes_of_string(name)};

	return slice_join(&planning->scratch, parts, sizeof(parts) / sizeof(*parts), ret_key)
		       ? ERR_OK
		       : fault(ERR_NOMEM, "a key");
}

static enum err begin(struct trial_planning *planning, struct bytes key)
{
	struct engine *engine = planning->engine;
	struct arena *scratch = &planning->scratch;
	struct bytes parent, namespace;
	struct shown values[2];
	struct apply_row row;
	enum err e;

	arena_init(scratch, KEY_ARENA_BYTES);
	planning->change.key = scope_key(engine->stamper->scope, key);
	e = held_record_read(&engine->reader, key, scratch, &planning->held);
	if (e || !trial_is_reason(planning->held.why) || trial_is_exempt(&planning->change.key))
		return e;
	e = gate_read_row(engine, key, scratch, &row);
	if (!e)
		e = held_values_read(engine, key, scratch, values);
	if (!e)
		e = gate_parent_key(engine->config.ledger.rules, &planning->change.key, false,
				    scratch, &parent);
	if (!e)
		e = read_value(planning, parent, &namespace);
	if (e)
		return e;
	planning->revision = row.visible_revision;
	planning->change.removes = !values[1].present && trial_is_eviction(planning->held.why);
	if (planning->change.removes)
		values[1] = values[0];
	planning->is_open = trial_change_open(&planning->change, values, namespace);
	return ERR_OK;
}

static void end(struct trial_planning *planning)
{
	trial_change_close(&planning->change);
	arena_fini(&planning->scratch);
}

/* The status does not count, because the site's controllers may write it all the time. */
static enum err find_digest(struct trial_planning *planning, uint64_t *ret_digest)
{
	json_t *object = json_copy(planning->change.wanted);
	struct bytes text;
	bool ok;

	json_object_del(object, "status");
	ok = object && document_print(object, JSON_SORT_KEYS, &planning->scratch, &text);
	json_decref(object);
	if (!ok)
		return fault(ERR_NOMEM, "the text of an object");
	digest_of(&text, 1, sizeof(*ret_digest), (uint8_t *)ret_digest);
	*ret_digest |= 1;
	return ERR_OK;
}

/* --- the plan --------------------------------------------------------------------------------- */

static enum err has_budget(struct trial_planning *planning, bool *ret_has)
{
	struct bytes prefix;
	int64_t count = 0;
	enum err e = find_neighbor(planning, BUDGETS "/", "", &prefix);

	if (!e)
		e = gate_count_folder(planning->engine, prefix, &planning->scratch, &count);
	*ret_has = count > 0;
	return e;
}

static bool may_debug(const struct trial_planning *planning)
{
	const struct engine_host *host = &planning->engine->config.host;

	return host->allows_debugging &&
	       host->allows_debugging(host->context, planning->change.key.namespace);
}

/* A change that has failed a trial does not pass just because the credential is gone.  Nor does one
 * that returns to a new machine, which gets its credential only after the first resync. */
static enum err plan_without_api(const struct trial_planning *planning, enum api_state state,
				 const char *cause, struct arena *arena, struct trial *trial)
{
	const bool returns = trial_is_return(planning->held.why) ||
			     admitted_awaits_control_plane(planning->engine);
	const struct bytes parts[] = {
		bytes_of_string(returns ? TRIAL_AWAITS_API : TRIAL_NO_CREDENTIAL),
		bytes_of_string(cause)};

	trial->verdict = TRIAL_NOTHING;
	if (state == API_EXPECTED || (!trial_is_untried(planning->held.why) &&
				      trial_is_overruled_by_approval(planning->held.why)))
		return ERR_OK;
	trial->verdict =
		returns || trial_change_is_of_pod(&planning->change) ? TRIAL_FAILED : TRIAL_PASSED;
	return slice_join(arena, parts, 2, &trial->why) ? ERR_OK : fault(ERR_NOMEM, "a reason");
}

static enum err plan_requests(struct trial_planning *planning, struct arena *arena,
			      struct trial *trial)
{
	const struct engine_host *host = &planning->engine->config.host;
	const char *cause = "";
	enum api_state state = host->api_state(host->context, &cause);
	enum err e = find_digest(planning, &trial->digest);

	if (e || state != API_READY)
		return e ? e : plan_without_api(planning, state, cause, arena, trial);
	if (!(trial->is_eviction ? trial_requests_evict(&planning->change, arena, &trial->requests)
				 : trial_requests_dry_run(&planning->change, planning->revision,
							  arena, &trial->requests)))
		return fault(ERR_NOMEM, "the requests of a trial");
	trial->verdict = trial->requests.count ? TRIAL_OPEN : TRIAL_PASSED;
	return ERR_OK;
}

static enum err plan_change(struct trial_planning *planning, struct arena *arena,
			    struct trial *trial)
{
	const struct trial_change *change = &planning->change;
	enum err e = ERR_OK;

	if (trial_is_eviction(planning->held.why) && trial_change_ends_pod(change))
		e = has_budget(planning, &trial->is_eviction);
	trial->coverage = trial_change_coverage(change, &planning->engine->trials.webhooks);
	if (trial_change_adds_debugger(change) && !may_debug(planning)) {
		trial->verdict = TRIAL_REFUSED;
		trial->why = WHY_DEBUGGER;
		return e;
	}
	/* The next restart of such a webhook would let everything pass that it has ever denied. */
	if (webhooks_denier_fails_open(&planning->engine->trials.webhooks, trial->coverage,
				       planning->held.why)) {
		trial->verdict =
			trial_is_untried(planning->held.why) ? TRIAL_REFUSED : TRIAL_NOTHING;
		trial->why = BYTES_LITERAL(TRIAL_DENIED_EARLIER);
		return e;
	}
	if (e || trial->is_eviction || trial->coverage)
		return e ? e : plan_requests(planning, arena, trial);
	return find_digest(planning, &trial->digest);
}

enum err trial_plan(struct engine *engine, struct arena *arena, struct trial *trial)
{
	struct trial_planning planning = {.engine = engine};
	enum err e = begin(&planning, trial->key);

	*trial = (struct trial){.key = trial->key, .verdict = TRIAL_PASSED};
	if (!trial_is_reason(planning.held.why))
		trial->verdict = TRIAL_NOTHING;
	if (!e && planning.is_open)
		e = plan_change(&planning, arena, trial);
	end(&planning);
	return e;
}

/* --- the confirmation ------------------------------------------------------------------------- */

/* Whether the object is the webhook's Service, or a workload whose Pods that Service selects. */
static enum err serves_webhook(struct trial_planning *planning, struct bytes name, bool *ret_serves)
{
	const json_t *service = webhooks_find_service(&planning->engine->trials.webhooks, name);
	const struct rules_key *key = &planning->change.key;
	struct object_json stored;
	struct bytes service_key, value;
	json_t *selector;
	enum err e;

	*ret_serves = false;
	if (!service || !slice_is(key->namespace, object_json_text(service, "namespace")))
		return ERR_OK;
	*ret_serves = slice_is(key->resource, "services/specs") &&
		      slice_is(key->name, object_json_text(service, "name"));
	if (!slice_is(key->resource, "deployments") && !slice_is(key->resource, "daemonsets") &&
	    !slice_is(key->resource, "statefulsets"))
		return ERR_OK;
	e = find_neighbor(planning, SURVEY_SERVICES, object_json_text(service, "name"),
			  &service_key);
	if (!e)
		e = read_value(planning, service_key, &value);
	if (e || !value.size || object_json_decode(value, NULL, &stored))
		return e;
	selector = json_pack("{sO}", "matchLabels", object_json_at(stored.json, "spec.selector"));
	*ret_serves = label_selector_matches(
		selector, object_json_at(planning->change.wanted, "spec.template.metadata.labels"));
	json_decref(selector);
	json_decref(stored.json);
	return ERR_OK;
}

enum err trial_confirm(struct engine *engine, struct trial *trial)
{
	struct trial_planning planning = {.engine = engine};
	bool serves = false;
	uint64_t digest = 0;
	enum err e = begin(&planning, trial->key);

	if (!e && planning.is_open && trial->unreachable.size)
		e = serves_webhook(&planning, trial->unreachable, &serves);
	if (serves)
		trial->verdict = TRIAL_PASSED;
	if (trial_denier(planning.held.why).size && (serves || trial->verdict == TRIAL_FAILED))
		trial->verdict = TRIAL_NOTHING;
	if (!e && planning.is_open)
		e = find_digest(&planning, &digest);
	if (digest != trial->digest && (trial->digest || trial->verdict == TRIAL_PASSED))
		trial->verdict = TRIAL_NOTHING;
	end(&planning);
	return e;
}
