/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/control/control_rebase.h"

#include "sync/fleet/mistakes.h"

#include <stdlib.h>

#define KEPT_MAX (2 + REVISION_HISTORY + HOOK_LOG_MAX)

/* The releases whose revisions the hub still has, the oldest first.  Some occur twice. */
struct kept_releases {
	struct rollout_target list[KEPT_MAX];
	size_t count;
};

static int by_sequence(const void *a, const void *b)
{
	int64_t x = ((const struct rollout_target *)a)->sequence;
	int64_t y = ((const struct rollout_target *)b)->sequence;

	return (x > y) - (x < y);
}

static void keep(struct kept_releases *kept, const char *revision, int64_t sequence)
{
	if (revision[0] && sequence)
		kept->list[kept->count++] = (struct rollout_target){revision, sequence};
}

static struct kept_releases kept_releases_of(const struct rollout *rollout)
{
	struct kept_releases kept = {0};

	keep(&kept, rollout->current, rollout->sequence);
	keep(&kept, rollout->lineage.decision.revision, rollout->lineage.decision.sequence);
	for (size_t i = 0; i < REVISION_HISTORY; i++)
		keep(&kept, rollout->history[i], rollout->lineage.releases[i + 1]);
	for (size_t i = 0; i < rollout->hooks.count; i++)
		keep(&kept, rollout->hooks.runs[i].revision, rollout->hooks.runs[i].sequence);
	qsort(kept.list, kept.count, sizeof(*kept.list), by_sequence);
	return kept;
}

const struct fleet_revision *control_revision_since(struct fleet_controller *controller,
						    struct tracked_placement *placement,
						    int64_t sequence)
{
	struct kept_releases kept = kept_releases_of(&placement->rollout);

	for (size_t i = 0; i < kept.count; i++)
		if (kept.list[i].sequence >= sequence)
			return control_revision(controller, placement, kept.list[i].revision);
	return NULL;
}

/* --- the inputs ------------------------------------------------------------------------------- */

struct rebase control_begin_rebase(struct workspace *work, const struct site_slot *slot,
				   struct bytes stored_receipt)
{
	return (struct rebase){
		.work = work,
		.receipt = &slot->receipt,
		.trail = trail_read(work, stored_receipt, &slot->receipt),
		.shared = lineage_known_at(&slot->placement->rollout.lineage,
					   hook_log_position(&slot->receipt)),
	};
}

static void add_run(struct rebase *rebase, const struct fleet_revision *revision, uint32_t identity,
		    int64_t sequence)
{
	const struct revision_object *hook =
		revision ? revision_find_identity(revision, identity) : NULL;

	if (hook && sequence > rebase->shared &&
	    workspace_grow(rebase->work, &rebase->runs, rebase->run_count, &rebase->run_capacity,
			   sizeof(*rebase->runs)))
		rebase->runs[rebase->run_count++] =
			(struct rebase_run){hook, sequence, .revision = revision};
}

/* Sets the release, and the hooks up to it.  false: its revision is not stored. */
static bool aim(struct fleet_controller *controller, struct tracked_placement *placement,
		struct rollout_target release, struct rebase *rebase)
{
	const struct hook_log *log = &placement->rollout.hooks;
	const struct fleet_revision *logged = NULL;

	rebase->onto = control_revision(controller, placement, release.revision);
	rebase->sequence = release.sequence;
	rebase->run_count = 0;
	for (size_t i = 0; i < log->count && log->runs[i].sequence <= release.sequence; i++) {
		logged = control_revision(controller, placement, log->runs[i].revision);
		add_run(rebase, logged, log->runs[i].identity, log->runs[i].sequence);
	}
	for (size_t i = 0; rebase->onto && i < rebase->onto->count; i++) {
		const struct revision_object *object = &rebase->onto->objects[i];

		if (object->facts.is_hook_run && !(logged && revision_has_same(logged, object)))
			add_run(rebase, rebase->onto, object->facts.identity, release.sequence);
	}
	return rebase->onto != NULL;
}

static bool read_twins(struct fleet_controller *controller, const struct site_slot *slot,
		       struct rebase *rebase)
{
	const struct fleet_revision *onto = rebase->onto;
	struct bytes *keys = workspace_array(rebase->work, onto->count, sizeof(*keys));

	for (size_t i = 0; keys && i < onto->count; i++)
		keys[i] = site_twin_key(rebase->work, slot->site->name, onto->objects[i].key);
	rebase->twins = keys ? control_get(controller, rebase->work, keys, onto->count, 0) : NULL;
	control_excuse_size(controller);
	return rebase->twins != NULL;
}

/* Sets `former` and `has_earlier_content`. */
static void find_former(struct fleet_controller *controller, const struct site_slot *slot,
			const struct kept_releases *kept, struct rebase *rebase)
{
	const struct fleet_revision *own =
		control_revision(controller, slot->placement, slot->receipt.revision);
	const struct fleet_revision *shared = NULL;

	for (size_t i = 0; !shared && i < kept->count; i++)
		if (kept->list[i].sequence == rebase->shared)
			shared = control_revision(controller, slot->placement,
						  kept->list[i].revision);
	rebase->has_earlier_content = shared && rebase_has_content(rebase, shared);
	rebase->former = own ? own : shared ? shared : &revision_empty;
}

/* The trail shows only that a hook has started.  If the release no longer has the site's unfinished
 * hook, the receipt cannot await it, and a failed one is due again.  false: it is still running. */
static bool settle_last_hook(struct fleet_controller *controller, const struct site_slot *slot,
			     struct rebase *rebase)
{
	const struct trail_step *last = rebase_last_hook(rebase);

	for (size_t i = rebase->run_count; last && slot->receipt.awaited.count && i--;) {
		const struct rebase_run *run = &rebase->runs[i];
		struct bytes key = site_twin_key(rebase->work, slot->site->name, run->hook->key);
		const struct kv *job;

		if (run->hook->facts.content != last->hash)
			continue;
		if (rebase->skips_hooks || revision_has_same(rebase->onto, run->hook))
			break;
		job = control_get(controller, rebase->work, &key, 1, 0);
		if (job && job_result_of(job->value) == JOB_FAILED)
			trail_remove(&rebase->trail, last->hash);
		return job && job_result_of(job->value) != JOB_RUNNING;
	}
	return true;
}

bool control_find_rebase(struct fleet_controller *controller, const struct site_slot *slot,
			 const struct recovery_decision *decision, struct rebase *rebase)
{
	struct kept_releases kept = kept_releases_of(&slot->placement->rollout);
	struct rollout_target decided = {decision->revision, decision->sequence};
	int64_t reach = lineage_reach_of(&slot->receipt);
	bool is_ahead = lineage_is_ahead(&slot->placement->rollout.lineage, &slot->receipt);
	bool is_found = false;

	find_former(controller, slot, &kept, rebase);
	/* An earlier release with the same content is no sign that anybody has seen the loss. */
	for (size_t i = 0; is_ahead && !is_found && i < kept.count; i++)
		is_found = kept.list[i].sequence > reach &&
			   aim(controller, slot->placement, kept.list[i], rebase) &&
			   rebase_has_content(rebase, rebase->onto) &&
			   rebase_repeats_last_hook(rebase) &&
			   read_twins(controller, slot, rebase) &&
			   !rebase_changes_hook_object(rebase);
	if (!is_found && reach <= decision->time_ms) {
		is_found = aim(controller, slot->placement, decided, rebase) &&
			   read_twins(controller, slot, rebase);
		/* Without a trail, nothing shows which of the repeated hooks the site has run. */
		rebase->skips_hooks =
			is_ahead && (!rebase->trail.count ||
				     (decision->skips_from && reach >= decision->skips_from));
	}
	if (!is_found || !settle_last_hook(controller, slot, rebase))
		return false;
	rebase_match_runs(rebase);
	return !controller->has_failed && !rebase->work->failed;
}

/* --- evidence for a stage --------------------------------------------------------------------- */

static bool is_healthy(struct fleet_controller *controller, const struct site_slot *slot,
		       struct rebase *rebase)
{
	bool is_ready = read_twins(controller, slot, rebase);

	for (size_t i = 0; is_ready && i < rebase->onto->count; i++) {
		json_t *json =
			rebase->twins[i].mod_revision ? stored_json(rebase->twins[i].value) : NULL;

		is_ready =
			!json ||
			control_judge(controller, slot->placement, slot->site->name, json).state ==
				OBJECT_READY;
		json_decref(json);
	}
	return is_ready;
}

bool control_has_proven(struct fleet_controller *controller, const struct site_slot *slot,
			struct rebase *rebase)
{
	const struct rollout *rollout = &slot->placement->rollout;

	if (!aim(controller, slot->placement,
		 (struct rollout_target){rollout->current, rollout->sequence}, rebase))
		return false;
	for (size_t i = 0; i < rebase->run_count; i++)
		if (rebase->runs[i].sequence == rollout->sequence &&
		    !trail_has(&rebase->trail, TRAIL_HOOK, rebase->runs[i].hook->facts.content))
			return false;
	return trail_has(&rebase->trail, TRAIL_GOOD_CONTENT, rebase->onto->content) ||
	       (rebase_has_content(rebase, rebase->onto) && is_healthy(controller, slot, rebase));
}

/* --- the write -------------------------------------------------------------------------------- */

/* The site's position is before the first hook that it has yet to run. */
static int64_t hook_position(const struct rebase *rebase, const struct fleet_lineage *lineage)
{
	for (size_t i = 0; i < rebase->run_count; i++)
		if (rebase->runs[i].is_due)
			return lineage_known_at(lineage, rebase->runs[i].sequence - 1);
	return rebase->sequence;
}

static void move_receipt(const struct rebase *rebase, const struct fleet_lineage *lineage,
			 const struct fleet_revision *base, struct receipt *receipt)
{
	int64_t position = hook_position(rebase, lineage);
	int64_t applied = receipt->applying[0] ? receipt->previous_sequence : receipt->sequence;
	bool is_whole =
		position == rebase->sequence &&
		(base->count ? !strcmp(base->name, rebase->onto->name) : !rebase->onto->count);

	TEXT_SET(receipt->revision, base->name);
	/* A delivery that is still to come needs the approvals since the backup. */
	receipt->sequence = is_whole ? position : lineage_known_at(lineage, applied);
	receipt->hook_sequence = is_whole ? 0 : position;
	receipt->recovering = is_whole ? 0 : rebase->sequence;
	receipt->awaited = rebase_awaited(rebase, base);
	receipt->applying[0] = 0;
	receipt->progress = receipt->previous_sequence = 0;
	/* A lost release may have migrated data, so no earlier revision is good for a rollback. */
	receipt->notes = (struct receipt_notes){0};
	if (rebase_was_rejected(rebase)) {
		receipt->notes.rejected = rebase->sequence;
		TEXT_SET(receipt->notes.good, base->name);
	}
	receipt->request = REQUEST_NONE;
}

bool control_plan_rebase(struct fleet_controller *controller, struct workspace *work,
			 const struct site_slot *slot, struct site_delivery *delivery,
			 struct site_plan *ret_plan)
{
	const struct fleet_lineage *lineage = &slot->placement->rollout.lineage;
	struct rebase rebase = control_begin_rebase(work, slot, delivery->stored_receipt.value);
	struct receipt *receipt = &ret_plan->receipt;
	struct fleet_revision base;

	/* Invariant 2: the twin is the site's present state. */
	fleet_assert(receipt_is_answered(&slot->receipt));
	*ret_plan = (struct site_plan){.txn = {.work = work}, .receipt = delivery->receipt};
	if (!control_find_rebase(controller, slot, &lineage->decision, &rebase))
		return false;
	base = rebase_base(&rebase);
	move_receipt(&rebase, lineage, &base, receipt);
	receipt->delivered_ms = delivery->now_ms;
	delivery->stored_receipt.value =
		trail_write(work, &rebase.trail, delivery->stored_receipt.value, receipt);
	site_plan_put_receipt(&ret_plan->txn, delivery, receipt);
	control_fence(&ret_plan->txn, slot->placement);
	return !base.count ||
	       control_require_revision(controller, slot->placement, &base, &ret_plan->txn);
}
