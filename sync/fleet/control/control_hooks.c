/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/control/control_hooks.h"

#include "sync/fleet/helm/hook_steps.h"
#include "sync/fleet/objects/object_kind.h"
#include "sync/fleet/plan/rollback.h"
#include "sync/fleet/records/trail.h"
#include "sync/kube/site_card.h"

#include <assert.h>
#include <stdlib.h>

#define PROBES_MAX 16 /* objects that are read to find out whether a site has a Helm release */

struct hook_route {
	struct fleet_controller *controller;
	struct workspace *work;
	struct tracked_placement *placement;
	const struct hook_log *log;
	struct site_delivery *delivery;
	struct receipt *receipt; /* the delivery's */
	char *message;
};

static bool has_new_run(const struct fleet_revision *revision, const struct fleet_revision *last)
{
	for (size_t i = 0; i < revision->count; i++)
		if (revision->objects[i].facts.is_hook_run &&
		    !revision_has_same(last, &revision->objects[i]))
			return true;
	return false;
}

bool control_has_running_hook(struct fleet_controller *controller,
			      struct tracked_placement *placement)
{
	const struct rollout *rollout = &placement->rollout;
	const struct fleet_revision *current =
		control_revision(controller, placement, rollout->current);
	const struct fleet_revision *last =
		control_revision(controller, placement, hook_log_last(&rollout->hooks));

	return current && has_new_run(current, last ? last : &revision_empty);
}

static int64_t find_unneeded(const struct tracked_placement *placement)
{
	const struct hook_log *log = &placement->rollout.hooks;
	/* The newest runs stay for sites that are restored from a backup. */
	int64_t unneeded = log->count > REVISION_HISTORY
				   ? log->runs[log->count - REVISION_HISTORY - 1].sequence
				   : 0;

	for (size_t i = 0; i < placement->slot_count; i++) {
		int64_t position = hook_log_position(&placement->slots[i]->receipt);

		if (position && position <= unneeded)
			unneeded = position - 1; /* The site may still be running that hook. */
	}
	return unneeded;
}

bool control_log_hooks(struct fleet_controller *controller, struct tracked_placement *placement)
{
	struct rollout rollout = placement->rollout;
	const struct fleet_revision *current =
		control_revision(controller, placement, rollout.current);
	const struct fleet_revision *last =
		control_revision(controller, placement, hook_log_last(&rollout.hooks));
	const struct fleet_revision *previous;
	struct workspace work;
	bool is_stored;

	last = last ? last : &revision_empty;
	if (!current || !has_new_run(current, last))
		return true;
	hook_log_add(&rollout.hooks, current, last, rollout.sequence, find_unneeded(placement));
	previous = control_revision(controller, placement, rollout.history[0]);
	for (size_t i = 0; previous && i < rollout.hooks.count; i++)
		if (rollout.hooks.runs[i].sequence == rollout.sequence)
			rollout.hooks.runs[i].waits =
				hook_steps_differ_only_in_hooks(previous, current);
	workspace_init(&work);
	is_stored = control_save_rollout(controller, placement, &rollout,
					 &(struct txn_draft){.work = &work});
	workspace_fini(&work);
	return is_stored;
}

/* --- the next step of a site ------------------------------------------------------------------ */

static bool refuse(const struct hook_route *route, const char *cause)
{
	message_set(route->message,
		    "%s. To continue without the missed hooks, run: kedge fleet reset %s --site %s "
		    "--skip-hooks",
		    cause, route->delivery->placement, route->delivery->site);
	return false;
}

static bool refuse_forgotten(const struct hook_route *route)
{
	return refuse(route, "The site has missed Helm hooks that the hub no longer has");
}

static bool await(const struct hook_route *route, uint32_t identity)
{
	struct job_list *awaited = &route->receipt->awaited;

	if (revision_find_identity(route->delivery->base, identity))
		return true; /* An earlier delivery has dealt with it. */
	for (uint32_t i = awaited->count; awaited->count == JOB_LIST_MAX && i--;) {
		const struct revision_object *job =
			revision_find_identity(route->delivery->base, awaited->ids[i]);

		if (job && !job->facts.is_hook_run)
			job_list_remove(awaited, awaited->ids[i]);
	}
	return job_list_add(awaited, identity) ||
	       refuse(route, "The site has too many unfinished Helm hooks");
}

static bool divert(const struct hook_route *route, const struct fleet_revision *revision)
{
	struct site_delivery *delivery = route->delivery;

	if (route->work->failed || !(revision = control_cache_revision(route->placement, revision)))
		return false;
	delivery->is_intermediate = true;
	delivery->target = revision;
	delivery->revision = revision->name;
	delivery->sequence = route->receipt->sequence;
	return true;
}

static struct hook_step step_of(const struct hook_route *route, const struct hook_run *run)
{
	return (struct hook_step){
		run, control_revision(route->controller, route->placement, run->revision),
		route->delivery->base, route->delivery->target};
}

static bool are_workloads_ready(const struct hook_route *route)
{
	const struct fleet_revision *base = route->delivery->base;
	bool are_ready = true;

	for (size_t i = 0; are_ready && i < base->count; i++) {
		struct bytes key = base->objects[i].key;
		const struct kv *kv;
		json_t *json;

		if (!object_may_own_data(key))
			continue;
		key = site_twin_key(route->work, route->delivery->site, key);
		kv = control_get(route->controller, route->work, &key, 1, 0);
		json = kv && kv->mod_revision ? stored_json(kv->value) : NULL;
		are_ready = !json || control_judge(route->controller, route->placement,
						   route->delivery->site, json)
						     .state == OBJECT_READY;
		json_decref(json);
	}
	return are_ready;
}

/* Whether the step's other objects must arrive or become ready before its hook starts.  The wait
 * ends at the deadline, because a workload may need the hook. */
static bool is_early(const struct hook_route *route, const struct hook_run *run,
		     const struct fleet_revision *step)
{
	if (!run->waits || hook_steps_differ_only_in_hooks(&revision_empty, step))
		return false;
	return !hook_steps_differ_only_in_hooks(route->delivery->base, step) ||
	       (llabs(route->delivery->now_ms - route->receipt->delivered_ms) <
			route->placement->spec.deadline_ms &&
		!are_workloads_ready(route));
}

static bool route_early(const struct hook_route *route, const struct fleet_revision *step)
{
	struct fleet_revision revision =
		hook_steps_without_runs(route->work, step, route->delivery->base);

	if (!hook_steps_differ_only_in_hooks(route->delivery->base, step))
		return divert(route, &revision);
	route->message[0] = 0;
	return false;
}

static bool twin_has_release(const struct hook_route *route, uint32_t release)
{
	const struct fleet_revision *target = route->delivery->target;
	struct bytes keys[PROBES_MAX];
	const struct kv *kvs;
	size_t count = 0;

	for (size_t i = 0; i < target->count && count < PROBES_MAX; i++)
		if (target->objects[i].facts.shows_release &&
		    target->objects[i].facts.release == release)
			keys[count++] = site_twin_key(route->work, route->delivery->site,
						      target->objects[i].key);
	kvs = control_get(route->controller, route->work, keys, count, 0);
	for (size_t i = 0; kvs && i < count; i++) {
		struct object_facts facts = {0};

		if (kvs[i].mod_revision && !object_facts_read(keys[i], kvs[i].value, &facts))
			route->work->failed = true;
		if (facts.release == release)
			return true;
	}
	return false;
}

static bool is_pre_hook(const struct hook_route *route, const struct hook_run *run)
{
	const struct fleet_revision *logged = step_of(route, run).logged;
	const struct revision_object *hook =
		logged ? revision_find_identity(logged, run->identity) : NULL;

	return hook && hook->facts.is_pre_hook;
}

/* A new site installs the present version, so it needs only the hooks of an unfinished upgrade. */
static bool begin_install(const struct hook_route *route)
{
	route->receipt->hook_sequence = hook_log_end(route->log);
	for (size_t i = route->log->count; i--;) {
		const struct hook_run *run = &route->log->runs[i];

		if (run->cause != CAUSE_UPGRADE || run->install_events ||
		    !is_pre_hook(route, run) ||
		    !rollback_has_same_release(step_of(route, run).logged, route->delivery->target,
					       run->release))
			break;
		route->receipt->hook_sequence =
			lineage_known_at(&route->placement->rollout.lineage, run->sequence - 1);
	}
	for (size_t i = 0; i < route->log->count; i++) {
		const struct hook_run *run = &route->log->runs[i];

		if (run->install_events && !twin_has_release(route, run->release) &&
		    !job_list_add(&route->receipt->installing, run->source))
			return refuse(route,
				      "The Placement has too many install hooks for a new site");
	}
	return true;
}

static bool route_install(const struct hook_route *route, const struct hook_run *run)
{
	struct hook_step step = step_of(route, run);
	struct fleet_revision revision;

	/* If an upgrade has begun since the first step, the install ends before that upgrade. */
	for (size_t i = route->log->count;
	     i-- && route->log->runs[i].sequence > route->receipt->hook_sequence;)
		step.target = step_of(route, &route->log->runs[i]).logged;
	if (!step.logged || !step.target)
		return refuse_forgotten(route);
	revision = hook_steps_install(route->work, &step, route->log, &route->receipt->installing);
	if (is_early(route, run, &revision))
		return route_early(route, &revision);
	job_list_remove(&route->receipt->installing, run->source);
	return await(route, run->identity) && divert(route, &revision);
}

/* The workloads of a repeated upgrade may be older than those of a rebased site.  It keeps its own
 * until the last hook that precedes an upgrade has run, and then gets the final ones. */
static struct fleet_revision replay_of(const struct hook_route *route, struct hook_step step)
{
	const struct hook_run *end = route->log->runs + route->log->count;
	int64_t recovering = route->receipt->recovering;
	struct fleet_revision final;

	if (route->delivery->keeps_base && is_pre_hook(route, step.run))
		return hook_steps_on_base(route->work, &step);
	if (step.run->sequence >= recovering || !route->delivery->recovering)
		return hook_steps_replay(route->work, &step);
	for (const struct hook_run *run = step.run; run < end && run->sequence < recovering; run++)
		if (is_pre_hook(route, run))
			return hook_steps_on_base(route->work, &step);
	final = hook_steps_without_runs(route->work, route->delivery->recovering, step.base);
	step.base = &final;
	return hook_steps_on_base(route->work, &step);
}

/* Whether a restored hub has installed a Helm release again that the site has long had. */
static bool is_reinstalled(const struct hook_route *route, uint32_t release)
{
	struct trail trail =
		trail_read(route->work, route->delivery->stored_receipt.value, route->receipt);
	const struct fleet_revision *target = route->delivery->target;

	for (size_t i = 0; i < target->count; i++)
		if (target->objects[i].facts.release == release &&
		    trail_has(&trail, TRAIL_REINSTALLED, target->objects[i].facts.identity))
			return true;
	return false;
}

/* Hooks that ran in one revision are replayed together. */
static bool route_replay(const struct hook_route *route)
{
	int64_t position = hook_log_position(route->receipt);
	struct hook_step first = {0};
	struct fleet_revision revision;

	for (size_t i = 0; i < route->log->count; i++) {
		const struct hook_run *run = &route->log->runs[i];
		struct hook_step step;

		if (run->sequence <= position ||
		    (first.run && run->sequence != first.run->sequence) ||
		    (run->cause == CAUSE_INSTALL && (run->sequence <= route->delivery->installed ||
						     is_reinstalled(route, run->release))))
			continue;
		step = step_of(route, run);
		if (!step.logged)
			return refuse_forgotten(route);
		if (!hook_steps_is_needed(&step))
			continue;
		if (!await(route, run->identity))
			return false;
		first = step;
	}
	if (!first.run)
		return true;
	revision = replay_of(route, first);
	if (is_early(route, first.run, &revision))
		return route_early(route, &revision);
	route->receipt->hook_sequence = first.run->sequence;
	return first.logged == first.target || divert(route, &revision);
}

static struct bytes installed_key(struct workspace *work, const char *placement, const char *site)
{
	return workspace_format(work, FLEET_INSTALLED "%s/%s", placement, site);
}

static bool route_missed(const struct hook_route *route)
{
	struct bytes key =
		installed_key(route->work, route->placement->name, route->delivery->site);
	const struct kv *kv = control_get(route->controller, route->work, &key, 1, 0);
	struct receipt *receipt = route->receipt;
	const struct hook_run *run;

	if (!kv)
		return false;
	route->delivery->installed =
		strtoll((const char *)WORKSPACE_JOIN(route->work, kv->value).data, NULL, 10);
	if (route->delivery->installed > 0 &&
	    (!hook_log_position(receipt) || receipt->installing.count)) {
		receipt->hook_sequence = route->delivery->installed;
		receipt->installing.count = 0;
	}
	if (!hook_log_position(receipt) && !begin_install(route))
		return false;
	if (hook_log_position(receipt) < route->log->forgotten)
		return refuse_forgotten(route);
	run = hook_steps_next_install(route->log, &receipt->installing);
	if (run)
		return route_install(route, run);
	receipt->installing.count = 0;
	return route_replay(route);
}

/* Awaits the hooks that are being rolled out now. */
static bool route_running(const struct hook_route *route)
{
	const struct fleet_revision *target = route->delivery->target;
	const struct fleet_revision *last =
		control_revision(route->controller, route->placement, hook_log_last(route->log));

	for (size_t i = 0; i < target->count; i++) {
		const struct revision_object *object = &target->objects[i];

		if (object->facts.is_hook_run && !(last && revision_has_same(last, object)) &&
		    !(object->facts.cause == CAUSE_INSTALL &&
		      is_reinstalled(route, object->facts.release)) &&
		    !await(route, object->facts.identity))
			return false;
	}
	return true;
}

bool control_route_hooks(struct fleet_controller *controller, struct workspace *work,
			 struct tracked_placement *placement, struct site_delivery *delivery,
			 char ret_message[FLEET_MESSAGE_BYTES])
{
	struct hook_route route = {controller, work,
				   placement,  &placement->rollout.hooks,
				   delivery,   .receipt = &delivery->receipt};

	assert(!delivery->receipt.applying[0]); /* A delivery that has begun keeps its target. */
	route.message = ret_message;
	if (hook_log_is_awaited(route.log, route.receipt) && delivery->base->count)
		return divert(&route, delivery->base); /* A reset runs the hook again. */
	if (hook_log_is_ahead(route.log, route.receipt, delivery->sequence) &&
	    !route_missed(&route))
		return false;
	return delivery->is_intermediate || route_running(&route);
}

/* --- the delivery ----------------------------------------------------------------------------- */

/* A delete hook that no Helm operation has created is not in the log.  Its approval covers one run,
 * at the sites that had something to uninstall. */
static bool repeats_delete_hook(const struct site_delivery *delivery,
				const struct revision_object *object)
{
	const struct object_facts *facts = &object->facts;

	return facts->is_delete_hook && !facts->cause && !facts->install_events &&
	       object_kind_has(object->key, KIND_RUNS_ONCE) &&
	       !job_list_has(&delivery->receipt.awaited, facts->identity) &&
	       (!delivery->base->count || revision_has_same(delivery->base, object));
}

void control_omit_hooks(struct site_delivery *delivery)
{
	for (size_t i = 0; i < delivery->read_end; i++) {
		struct site_change *change = &delivery->changes.list[i];

		change->is_foreign |= change->new && repeats_delete_hook(delivery, change->new);
		if (!change->new || !change->new->facts.is_hook_run ||
		    job_list_has(&delivery->receipt.awaited, change->new->facts.identity))
			continue;
		if (change->twin.mod_revision && delivery->receipt.request != REQUEST_RESET &&
		    revision_has_same(delivery->base, change->new))
			continue;
		/* An earlier or skipped run must not count for the site's health. */
		change->after = BYTES_LITERAL("");
		change->is_foreign |= !change->old;
	}
}

bool control_plan_hooks(struct fleet_controller *controller, struct tracked_placement *placement,
			const struct site_delivery *delivery, struct site_plan *plan)
{
	struct workspace *work = plan->txn.work;
	struct bytes key = installed_key(work, placement->name, delivery->site);
	int64_t position = hook_log_position(&plan->receipt);

	assert(!delivery->is_intermediate || !plan->receipt.generation ||
	       plan->receipt.sequence == delivery->receipt.sequence);
	if (placement->rollout.hooks.count || has_new_run(delivery->target, &revision_empty)) {
		if (!plan->receipt.generation)
			txn_draft_delete(&plan->txn, key);
		else if (!plan->receipt.installing.count && !delivery->receipt.applying[0] &&
			 position > delivery->installed)
			txn_draft_put(&plan->txn, key,
				      workspace_format(work, "%lld", (long long)position));
	}
	return !delivery->is_intermediate ||
	       control_require_revision(controller, placement, delivery->target, &plan->txn);
}

bool control_clean_site_keys(struct fleet_controller *controller, struct workspace *work,
			     const struct tracked_placement *placement, const char *prefix)
{
	struct range_op range =
		control_prefix(work, workspace_format(work, "%s%s/", prefix, placement->name));
	bool is_over = !placement->spec_revision && !placement->slot_count;
	struct txn_draft draft = {.work = work};
	const struct range_result *keys;

	range.keys_only = true;
	keys = control_read(controller, work, &range, 1);
	for (size_t i = 0; keys && i < keys->kv_count && draft.delete_count < FLEET_READ_RANGES_MAX;
	     i++) {
		struct bytes site = keys->kvs[i].key;

		slice_skip(&site, (const char *)range.key.data);
		if (!is_over && control_find_site(controller, site))
			continue;
		if (!is_over)
			txn_draft_require(
				&draft,
				WORKSPACE_JOIN(work, BYTES_LITERAL(FLEET_OBJECTS SITE_CARDS), site),
				0);
		txn_draft_delete(&draft, keys->kvs[i].key);
	}
	control_fence(&draft, placement);
	if (draft.delete_count)
		control_commit_one(controller, &draft);
	return keys && !keys->kv_count;
}
