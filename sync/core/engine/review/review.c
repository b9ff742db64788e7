/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/review/review.h"

#include "shim/base/slice.h"
#include "sync/core/engine/gate/delivered.h"
#include "sync/core/engine/gate/gate.h"
#include "sync/core/engine/gate/held_index.h"
#include "sync/core/engine/gate/limit.h"
#include "sync/core/engine/gate/survey.h"
#include "sync/core/engine/key_report.h"
#include "sync/core/rules/gates.h"

#include <assert.h>
#include <stdio.h>

#define SITE_INTERVAL_MS 3000
#define HUB_INTERVAL_MS (REVIEW_ORPHAN_AGE_MS / 6)
#define REVIEWED_KEYS_MAX 4096 /* Further keys wait for one of these, or for an operator. */

struct change_search {
	int64_t after;
	bool is_found;
};

static bool find_change(void *context, const struct keys_row *row)
{
	struct change_search *search = context;

	search->is_found = row->newest_revision > search->after;
	return !search->is_found;
}

static enum err has_changed(struct engine *engine, struct bytes prefix, int64_t after,
			    bool *ret_has)
{
	struct change_search search = {.after = after};
	enum err e = survey_scan(engine, prefix, false, find_change, &search);

	*ret_has = search.is_found;
	return e;
}

/* --- held keys -------------------------------------------------------------------------------- */

struct review_job {
	struct job job;
	struct survey survey;
	struct bytes *keys;
	size_t count;
	int64_t revision;
	struct bytes prefix; /* of the objects on which the last held key depends */
	bool has_prefix_changed;
	bool has_new_receipt;
	enum err e;
};

/* The key is reviewed if an object with the prefix has changed, or if it `is_due`. */
static enum err take_key(struct review_job *job, struct bytes key, struct bytes prefix, bool is_due)
{
	struct engine *engine = job->job.engine;
	struct arena *arena = &job->job.arena;
	enum err e = ERR_OK;

	assert(job->count < REVIEWED_KEYS_MAX);
	if (!bytes_equal(prefix, job->prefix)) {
		if (!arena_copy(arena, prefix, &job->prefix))
			return fault(ERR_NOMEM, "a key prefix");
		e = has_changed(engine, prefix, engine->review.held_revision,
				&job->has_prefix_changed);
	}
	if (e || !(job->has_prefix_changed || is_due))
		return e;
	if (!job->keys)
		job->keys = arena_calloc(arena, REVIEWED_KEYS_MAX, sizeof(*job->keys));
	if (!job->keys || !arena_copy(arena, key, &job->keys[job->count++]))
		return fault(ERR_NOMEM, "the keys of a review");
	return survey_for_key(&job->survey, &job->job, key);
}

static bool take_held(void *context, struct bytes key, struct bytes record)
{
	struct review_job *job = context;
	const struct scope *scope = job->job.engine->stamper->scope;
	char namespaces[RULES_TEXT_BYTES_MAX + sizeof("/namespaces/")];
	const struct bytes registry = rules_registry(scope->view.rules);
	struct held_record held;

	if (!held_record_decode(record, &held))
		return true;
	if (survey_is_reason(held.why) || reads_is_reason(held.why)) {
		job->e = take_key(job, key,
				  held.with.size ? held.with : survey_resource_prefix(scope, key),
				  job->has_new_receipt && slice_skip(&held.why, READS_PLAIN_MARK));
	} else if (limit_awaits_label(held.why)) {
		snprintf(namespaces, sizeof(namespaces), "%.*snamespaces/", (int)registry.size,
			 (const char *)registry.data);
		job->e = take_key(job, key, bytes_of_string(namespaces), false);
	}
	return !job->e && job->count < REVIEWED_KEYS_MAX;
}

/* The change skipped the gates when it was held.  If one could apply, an operator decides. */
static bool needs_approval(const struct open_key *open)
{
	const struct gates *gates = open->stamper->config.gates;

	return gates &&
	       (gates->on_reconnect != RECONNECT_AUTO ||
		(gates->secrets == SECRETS_HOLD &&
		 slice_is(scope_key(open->stamper->scope, open->key).resource, "secrets")));
}

static enum err check_services(struct review_job *job, struct open_key *open, struct bytes *ret_why)
{
	struct visible visible;
	const struct reading reading = {open->stamper, open->apply, open->key, &open->state,
					&visible};
	enum err e = key_read_state(open, NULL);

	if (!e)
		e = key_visible(open->stamper, open->key, &open->state, &open->arena, &visible);
	return e ? e : survey_check(&job->survey, &reading, &open->row, &open->arena, ret_why);
}

/* The new reason lets `approve --all` take the change. */
static enum err ask_for_approval(struct open_key *open, struct held_record *held)
{
	const struct bytes why = BYTES_LITERAL(READS_APPROVAL_MARK
					       ": the gates in the rule file require an approval");

	if (bytes_equal(held->why, why))
		return ERR_OK;
	held->why = why;
	return held_record_put(open->stamper, open->apply, open->key, held);
}

static enum err review_key(struct review_job *job, struct open_key *open)
{
	struct engine *engine = job->job.engine;
	struct held_record held;
	struct bytes why = {0};
	bool is_unreadable = false;
	enum err e = held_record_get(open->stamper, open->apply, open->key, &held);

	if (!e && limit_awaits_label(held.why) && !needs_approval(open))
		return show_key(engine, open, false);
	if (e || open->row.is_lost ||
	    !(reads_is_reason(held.why) || (survey_is_reason(held.why) && !needs_approval(open))))
		return e;
	e = check_services(job, open, &why);
	if (!e && !why.size)
		e = show_hold_unreadable(engine, open, &is_unreadable);
	if (e || why.size || is_unreadable)
		return e;
	if (needs_approval(open))
		return ask_for_approval(open, &held);
	e = held_record_drop(open->stamper, open->apply, open->key);
	return e ? e : show_key(engine, open, false);
}

static enum err run_review(struct job *base, struct space_apply *apply)
{
	struct review_job *job = container_of(base, struct review_job, job);
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < job->count; i++) {
		struct open_key open;

		e = key_open(base->engine->stamper, apply, job->keys[i], &open);
		if (!e)
			e = review_key(job, &open);
		key_close(&open);
	}
	return e;
}

static void review_done(struct job *base, enum err e)
{
	if (!e)
		base->engine->review.held_revision =
			container_of(base, struct review_job, job)->revision;
}

static void review_held(struct engine *engine)
{
	static const struct job_steps steps = {
		.prepare = held_index_prepare, .run = run_review, .done = review_done};
	struct review_job *job = job_new(engine, &steps, sizeof(*job));
	const uint64_t scope_changes = atomic_load(&engine->stamper->scope_changes);
	enum err e;

	if (!job)
		return;
	job->revision = store_settled(engine->store);
	if (engine->review.scope_changes != scope_changes) /* Another value may be effective. */
		engine->review.held_revision = 0;
	engine->review.scope_changes = scope_changes;
	e = has_changed(engine, BYTES_LITERAL(DELIVERED_RECEIPTS), engine->review.held_revision,
			&job->has_new_receipt);
	if (!e)
		e = engine_records(&engine->reader, RECORD_HELD, bytes_of(NULL, 0), take_held, job);
	if (e || job->e)
		job_fail(&job->job, e ? e : job->e);
	else if (job->count)
		job_add(&job->job);
	else
		job_free(&job->job);
}

/* --- duplicates among the site's Services ----------------------------------------------------- */

/* Returns BUSY, because the job writes nothing. */
static enum err report_duplicates(struct job *base)
{
	const struct review_job *job = container_of(base, struct review_job, job);
	const struct survey *survey = &job->survey;
	struct engine *engine = base->engine;
	int64_t reported = engine->review.services_revision;

	for (size_t i = 1; i < survey->allocation_count; i++) {
		const struct service_allocation *one = &survey->allocations[i], *other = one - 1;
		char text[ENGINE_WHY_BYTES];

		if (strcmp(one->text, other->text) != 0 || bytes_equal(one->key, other->key) ||
		    (one->revision <= reported && other->revision <= reported))
			continue;
		snprintf(text, sizeof(text), "%s is also used by %.*s", one->text,
			 (int)other->key.size, (const char *)other->key.data);
		engine_notice(engine, NOTICE_ALLOCATED_TWICE, NULL, one->key, text);
	}
	engine->review.services_revision = job->revision;
	return ERR_BUSY;
}

static void review_services(struct engine *engine)
{
	static const struct job_steps steps = {.prepare = report_duplicates};
	struct review_job *job = job_new(engine, &steps, sizeof(*job));
	struct bytes registry = rules_registry(engine->config.ledger.rules);
	char prefix[RULES_TEXT_BYTES_MAX + sizeof("/" SURVEY_SERVICES)];
	bool is_changed;
	enum err e;

	if (!job)
		return;
	snprintf(prefix, sizeof(prefix), "%.*s" SURVEY_SERVICES, (int)registry.size,
		 (const char *)registry.data);
	job->revision = store_settled(engine->store);
	job->job.is_background = true;
	e = has_changed(engine, bytes_of_string(prefix), engine->review.services_revision,
			&is_changed);
	if (!e && is_changed)
		e = survey_services(&job->survey, &job->job);
	if (e)
		job_fail(&job->job, e);
	else
		job_add(&job->job);
}

/* --- the tick --------------------------------------------------------------------------------- */

static void review_site(struct engine *engine)
{
	if (engine->review.services_revision < store_settled(engine->store) && !engine->background)
		review_services(engine);
	if (engine->stamper->has_held && !engine_is_over(engine))
		review_held(engine);
	if (engine->stamper->has_held && !engine_is_over(engine))
		review_deletions(engine);
	if (!engine_is_over(engine))
		review_carriers(engine);
}

void review_tick(struct engine *engine)
{
	const struct ledger_config *config = &engine->config.ledger;
	int64_t now_ms = engine_now(engine);

	if (config->is_hub && engine_is_ready(engine))
		review_twin(engine);
	if (!engine_is_ready(engine) || engine_has_jobs(engine) || engine->asking)
		return;
	if (review_deleted(engine))
		return;
	if (!engine->review.has_checked_upgrade && engine->stamper->has_held) {
		review_upgrade(engine);
		return;
	}
	engine->review.has_checked_upgrade = true;
	if (engine->review.has_old_conflicts) {
		review_status_conflicts(engine);
		return;
	}
	if (now_ms < engine->review.due_ms)
		return;
	engine->review.due_ms = now_ms + (config->is_hub ? HUB_INTERVAL_MS : SITE_INTERVAL_MS);
	if (config->is_hub)
		review_expire_orphans(engine);
	else if (survey_applies(engine))
		review_site(engine);
}
