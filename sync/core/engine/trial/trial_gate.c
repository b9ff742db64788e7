/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/trial/trial_gate.h"

#include "sync/core/engine/gate/dependent.h"
#include "sync/core/engine/gate/ignore.h"
#include "sync/core/engine/recovery/recovery.h"
#include "sync/core/engine/trial/spent_budget.h"
#include "sync/core/engine/trial/trial_change.h"
#include "sync/core/merge/behind.h"
#include "sync/core/object/object_json.h"

/* The reason of the condition DisruptionTarget, which an API server sets before it evicts a Pod. */
#define EVICTION_REASON "EvictionByEvictionAPI"

struct trial_circumstances {
	/* The change may be old, and so may the disruption budget on which it relied. */
	bool is_late;
	/* The site's own objects may be returning, in a full resync or a recovery. */
	bool may_return;
	/* Webhooks may become effective together with the change. */
	bool may_bring_webhooks;
	/* So may labels that bring its namespace into the scope of a webhook. */
	bool may_bring_labels;
	/* See find_admission(). */
	enum entry_admission admission;
};

struct state_authors {
	bool has_site;	   /* Part of the state was not written in the cloud. */
	bool has_eviction; /* The cloud's version of a Pod's status shows an eviction. */
	bool has_cloud_spec;
};

static void note_authors(const struct scope *scope, const struct cell *cell,
			 struct state_authors *authors)
{
	for (size_t i = 0; i < cell->count; i++) {
		const struct sibling *sibling = &cell->siblings[i];

		if (!ignore_is_cloud(scope, &sibling->dot.actor.site))
			authors->has_site = true;
		else if (slice_is(cell->id.field, "spec"))
			authors->has_cloud_spec = true;
		else if (slice_is(cell->id.field, "status") && sibling->value.size)
			authors->has_eviction |=
				memmem(sibling->value.data, sibling->value.size, EVICTION_REASON,
				       strlen(EVICTION_REASON)) != NULL;
	}
}

static struct state_authors find_authors(const struct reading *reading)
{
	const struct state *state = reading->state;
	struct state_authors authors = {0};

	for (size_t i = 0; i < state->count; i++) {
		const struct birth *birth = &state->births[i];

		for (size_t j = 0;
		     bytes_equal(birth->uid, reading->visible->uid) && j < birth->count; j++)
			note_authors(reading->stamper->scope, &birth->cells[j], &authors);
	}
	return authors;
}

enum err trial_check_return(struct open_key *open, bool *ret_is)
{
	struct state_authors authors = {0};
	enum err e = open->row.live ? ERR_OK : key_read_state(open, NULL);

	for (size_t i = 0; !e && !open->row.live && i < open->state.count; i++)
		for (size_t j = 0; j < open->state.births[i].count; j++)
			note_authors(open->stamper->scope, &open->state.births[i].cells[j],
				     &authors);
	*ret_is = authors.has_site;
	return e;
}

static enum err read_namespace(const struct reading *reading, const struct rules_key *key,
			       struct arena *arena, struct bytes *ret_value)
{
	struct apply_row row = {0};
	struct bytes parent;
	enum err e =
		gate_parent_key(reading->stamper->scope->view.rules, key, false, arena, &parent);

	if (!e && parent.size)
		e = space_get(reading->apply, parent, &row);
	*ret_value = !e && row.live ? row.kv.value : bytes_of(NULL, 0);
	return e;
}

/* An API server cannot update an object whose version its definition has dropped.  All lists of the
 * resource fail until the change is applied. */
static enum err is_stranded(const struct reading *reading, const struct trial_change *change,
			    struct arena *arena, bool *ret_is)
{
	struct definition *definition = &reading->stamper->definition;
	const char *version = object_json_text(change->live, "apiVersion");
	struct bytes key;
	enum err e = definition_key(reading->stamper->scope->view.rules, &change->key, arena, &key);

	if (!e && key.size)
		e = definition_read(definition, reading->apply, key);
	*ret_is =
		!e && key.size && definition_lacks(&definition->versions, bytes_of_string(version));
	return e;
}

static bool is_in_doubt(enum entry_admission admission)
{
	return admission > ADMISSION_PASSED;
}

static bool is_denial(enum entry_admission admission)
{
	return admission == ADMISSION_NEW_DENIED || admission == ADMISSION_CHANGE_DENIED;
}

/* The webhooks of a returning object may not be effective yet, so the trial finds its coverage.  A
 * new Pod acts at once, so it waits for the webhooks that arrive with it.  Other kinds must not,
 * because those webhooks may need them in order to start. */
static const char *find_reason(const struct webhooks *webhooks, const struct trial_change *change,
			       struct trial_circumstances circumstances,
			       struct state_authors authors)
{
	if (is_in_doubt(circumstances.admission))
		return is_denial(circumstances.admission) ? TRIAL_MARK TRIAL_RETURNS_DENIED
							  : TRIAL_MARK TRIAL_RETURNS;
	if (circumstances.may_return)
		return trial_change_adds_debugger(change) ? TRIAL_MARK TRIAL_UNTRIED : "";
	if (circumstances.is_late && authors.has_eviction && trial_change_ends_pod(change))
		return TRIAL_EVICTION_MARK TRIAL_UNTRIED;
	if (trial_change_coverage(change, webhooks) || trial_change_adds_debugger(change) ||
	    (circumstances.may_bring_webhooks && trial_change_is_of_pod(change) &&
	     !change->is_update))
		return TRIAL_MARK TRIAL_UNTRIED;
	return "";
}

static enum err check_object(const struct webhooks *webhooks, const struct reading *reading,
			     const struct apply_row *row, struct trial_circumstances circumstances,
			     struct bytes *ret_why)
{
	const struct shown values[] = {key_shown(row), visible_shown(reading->visible)};
	struct trial_change change = {.key = scope_key(reading->stamper->scope, reading->key)};
	const struct state_authors authors = find_authors(reading);
	struct bytes namespace = {0};
	struct arena arena;
	bool is_exempt;
	enum err e;

	circumstances.may_return &=
		!row->live && authors.has_site && !is_in_doubt(circumstances.admission);
	if (circumstances.may_return &&
	    !(authors.has_cloud_spec && trial_change_is_of_pod(&change)))
		return ERR_OK;
	arena_init(&arena, KEY_ARENA_BYTES);
	e = circumstances.may_bring_labels
		    ? ERR_OK
		    : read_namespace(reading, &change.key, &arena, &namespace);
	is_exempt = e || !trial_change_open(&change, values, namespace);
	if (!is_exempt)
		e = is_stranded(reading, &change, &arena, &is_exempt);
	if (!e && !is_exempt)
		*ret_why = bytes_of_string(find_reason(webhooks, &change, circumstances, authors));
	trial_change_close(&change);
	arena_fini(&arena);
	return e;
}

/* A new webhook must not overtake the untried objects that it needs, because it may block them.
 * A full resync merges those objects after it. */
static const char *find_webhook_reason(const struct trials *trials, enum entry_admission admission)
{
	if (is_in_doubt(admission))
		return TRIAL_MARK TRIAL_RETURNS;
	return atomic_load(&trials->has_untried) ? TRIAL_MARK TRIAL_UNTRIED : "";
}

static bool may_need_trial(const struct webhooks *webhooks, const struct reading *reading,
			   const struct rules_key *key, enum entry_admission admission)
{
	if (slice_is(key->resource, "pods"))
		return true;
	if ((!is_in_doubt(admission) && !json_array_size(webhooks->validating.webhooks)) ||
	    trial_is_exempt(key) ||
	    ignore_is_transient(rules_find(reading->stamper->scope->view.rules, reading->key)))
		return false;
	return is_in_doubt(admission) ||
	       webhooks_covering(webhooks,
				 &(struct webhook_subject){.resource = api_resource_of(key)});
}

static enum err check(struct engine *engine, const struct reading *reading,
		      const struct apply_row *row, struct trial_circumstances circumstances,
		      struct bytes *ret_why)
{
	struct trials *trials = &engine->trials;
	struct rules_key key;
	bool is_eviction = false;
	enum err e = ERR_OK;

	if (!trials_apply(engine) || circumstances.admission == ADMISSION_PASSED ||
	    shown_equal(visible_shown(reading->visible), key_shown(row)))
		return ERR_OK;
	key = scope_key(reading->stamper->scope, reading->key);
	circumstances.may_bring_webhooks |= atomic_load(&trials->has_untried);
	circumstances.may_bring_labels |= atomic_load(&trials->has_untried);
	if (!reading->visible->present) {
		if (circumstances.is_late && slice_is(key.resource, "pods"))
			e = spent_budget_find(reading->stamper, reading->apply, &key, &is_eviction);
		if (is_eviction)
			*ret_why = BYTES_LITERAL(TRIAL_EVICTION_MARK TRIAL_UNTRIED);
	} else if (!row->live && webhooks_are_in(key.resource)) {
		*ret_why = bytes_of_string(find_webhook_reason(trials, circumstances.admission));
	} else if (may_need_trial(&trials->webhooks, reading, &key, circumstances.admission)) {
		e = check_object(&trials->webhooks, reading, row, circumstances, ret_why);
	}
	if (ret_why->size)
		atomic_store(&trials->has_untried, true);
	return e;
}

/* In a full resync, an entry need not list its new writes, and a removal leaves no author. */
static bool is_hubs_change(const struct merge *merge, const struct passing *passing)
{
	for (size_t i = 0; i < passing->unknown_count; i++)
		if (ignore_is_cloud(merge->engine->stamper->scope, &passing->unknown[i].actor.site))
			return true;
	return !passing->unknown_count &&
	       (ignore_is_from_cloud(merge->engine->stamper->scope, passing->merged) ||
		!recovery_is_due(merge->engine, merge->group));
}

static bool runs_containers(struct bytes resource)
{
	static const char *const resources[] = {"pods",		"controllers", "replicasets",
						"deployments",	"daemonsets",  "jobs",
						"statefulsets", "cronjobs"};

	for (size_t i = 0; i < sizeof(resources) / sizeof(*resources); i++)
		if (slice_is(resource, resources[i]))
			return true;
	return false;
}

/* The hub has no earlier version of an object, so holding a change would hide the whole object, and
 * any controller might take it for deleted.  That is known to be harmless only for a workload that
 * no owner would create again. */
static enum err admission_of_missing(struct merge *merge, const struct passing *passing,
				     enum entry_admission *ret_admission)
{
	const enum entry_admission admission = passing->entry->admission;
	const struct rules_key key = scope_key(merge->engine->stamper->scope, passing->entry->key);
	struct lifecycle workload = {0};
	enum err e = ERR_OK;

	if (admission != ADMISSION_CHANGED && admission != ADMISSION_CHANGE_DENIED) {
		*ret_admission = admission;
	} else if (!runs_containers(key.resource)) {
		*ret_admission = ADMISSION_PASSED;
	} else {
		e = lifecycle_read(passing->visible->value, &merge->arena, &workload);
		*ret_admission = workload.owner_count ? ADMISSION_NOT_REPORTED : admission;
	}
	return e;
}

/* The hub cannot see that a field was removed since the report, so ADMISSION_PASSED may be wrong.
 * It counts only at a restored site, which lacks a write that the report includes. */
static enum err admission_of_present(const struct merge *merge, const struct passing *passing,
				     enum entry_admission *ret_admission)
{
	const enum entry_admission admission = passing->entry->admission;
	struct vector dots = {0};
	enum err e =
		admission == ADMISSION_PASSED ? state_add_dots(passing->merged, &dots) : ERR_OK;

	if (is_denial(admission) || !vector_covers(&merge->local, &dots))
		*ret_admission = admission;
	vector_fini(&dots);
	return e;
}

/* After a repair, the site still has the dependents of a lost object, which Kubernetes would delete
 * if their owner stayed away. */
static enum err find_admission(struct merge *merge, const struct passing *passing,
			       const struct held_record *former,
			       enum entry_admission *ret_admission)
{
	*ret_admission = ADMISSION_NOT_REPORTED;
	if (recovery_is_due(merge->engine, merge->group))
		return ERR_OK;
	if (trial_is_return(former->why))
		*ret_admission = ADMISSION_NEW;
	else if (!former->why.size)
		return passing->row->live ? admission_of_present(merge, passing, ret_admission)
					  : admission_of_missing(merge, passing, ret_admission);
	return ERR_OK;
}

/* Any entry can make a held change effective, but a dependent change has had its trial. */
enum err trial_check_merged(struct merge *merge, const struct passing *passing,
			    const struct held_record *former, bool is_backlog,
			    struct bytes *ret_why)
{
	struct engine *engine = merge->engine;
	const struct reading reading = {engine->stamper, merge->apply, passing->entry->key,
					passing->merged, passing->visible};
	const bool was_held = former->why.size;
	struct trial_circumstances circumstances = {
		/* A forced deletion on a connection overrules a pending eviction. */
		.is_late = is_backlog || (was_held && passing->visible->present),
		.may_return =
			!was_held && (merge->session || recovery_is_due(engine, merge->group)),
		.may_bring_webhooks = merge->session || merge->gating->has_webhooks,
		.may_bring_labels = merge->session || merge->gating->has_namespaces,
	};
	enum err e;

	/* An entry that repeats a held state changes nothing, although the evidence may be gone. */
	if (trial_is_reason(former->why) && state_equal(passing->old, passing->merged)) {
		*ret_why = former->why;
		return ERR_OK;
	}
	if (!is_hubs_change(merge, passing) && (!was_held || dependent_is_held(former)))
		return ERR_OK;
	e = find_admission(merge, passing, former, &circumstances.admission);
	return e ? e : check(engine, &reading, passing->row, circumstances, ret_why);
}

/* A change that a trial holds is shown only after its verdict or an approval.  Without a record,
 * only the state tells whose the change is. */
enum err trial_check_shown(struct engine *engine, const struct open_key *open,
			   const struct visible *visible, const struct held_record *record,
			   struct bytes *ret_why)
{
	const struct reading reading = {open->stamper, open->apply, open->key, &open->state,
					visible};

	if (trial_is_reason(record->why) || dependent_is_held(record) ||
	    ((!record->why.size || !open->row.live) &&
	     !ignore_is_from_cloud(open->stamper->scope, &open->state)))
		return ERR_OK;
	return check(engine, &reading, &open->row,
		     (struct trial_circumstances){.is_late = true, .may_bring_labels = true},
		     ret_why);
}
