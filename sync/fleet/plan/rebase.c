/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/plan/rebase.h"

#include "sync/fleet/merge/object_merge.h"
#include "sync/fleet/mistakes.h"
#include "sync/fleet/objects/object_kind.h"

bool rebase_has_content(const struct rebase *rebase, const struct fleet_revision *revision)
{
	const struct trail_step *content = trail_content(&rebase->trail, rebase->trail.count);

	return content && content->hash == revision->content;
}

/* --- hooks ------------------------------------------------------------------------------------ */

static bool is_lost_hook(const struct rebase *rebase, const struct trail_step *step)
{
	return step->kind == TRAIL_HOOK && step->sequence > rebase->shared &&
	       !fleet_mistake(REPEAT_HOOKS);
}

static const struct trail_step *last_step(const struct trail *trail)
{
	return trail->count ? &trail->steps[trail->count - 1] : NULL;
}

bool rebase_repeats_last_hook(const struct rebase *rebase)
{
	const struct trail_step *last = last_step(&rebase->trail);
	bool repeats = !last || !is_lost_hook(rebase, last);

	for (size_t i = 0; !repeats && i < rebase->run_count; i++)
		repeats = rebase->runs[i].hook->facts.content == last->hash &&
			  rebase->runs[i].content == rebase->onto->content;
	return repeats;
}

/* Each step stands for one run.  A chart may have the same hook in every version, so the content
 * tells the runs apart if it can be compared. */
static bool take_step(const struct rebase *rebase, const struct rebase_run *run,
		      bool is_taken[TRAIL_MAX])
{
	const struct trail *trail = &rebase->trail;
	bool is_comparable = rebase_has_content(rebase, rebase->onto);

	for (size_t i = 0; i < trail->count; i++) {
		const struct trail_step *content = trail_content(trail, i);

		if (is_taken[i] || !is_lost_hook(rebase, &trail->steps[i]) ||
		    trail->steps[i].hash != run->hook->facts.content ||
		    (is_comparable && (!content || content->hash != run->content)))
			continue;
		is_taken[i] = true;
		return true;
	}
	return false;
}

static bool has_helm_release(const struct rebase *rebase, uint32_t release)
{
	for (size_t i = 0; i < rebase->onto->count; i++) {
		const struct object_facts *facts = &rebase->onto->objects[i].facts;

		if (facts->shows_release && facts->release == release &&
		    rebase->twins[i].mod_revision)
			return true;
	}
	return false;
}

/* Whether the site has what followed the run, whether or not it has run the hook. */
static bool is_past(const struct rebase *rebase, const struct rebase_run *run)
{
	const struct object_facts *facts = &run->hook->facts;

	if (rebase->skips_hooks)
		return true;
	if (rebase_has_content(rebase, rebase->onto))
		return run->content != rebase->onto->content;
	return facts->cause == CAUSE_INSTALL && facts->is_pre_hook &&
	       has_helm_release(rebase, facts->release);
}

void rebase_match_runs(struct rebase *rebase)
{
	bool is_taken[TRAIL_MAX] = {0};
	int64_t reached = 0;

	for (size_t i = 0; i < rebase->run_count; i++) {
		struct rebase_run *run = &rebase->runs[i];

		run->is_due = !take_step(rebase, run, is_taken) && !is_past(rebase, run);
		if (!run->is_due)
			reached = run->sequence;
	}
	for (size_t i = 0; i < rebase->run_count; i++)
		rebase->runs[i].is_due &= rebase->runs[i].sequence >= reached;
}

static bool is_due(const struct rebase *rebase, const struct revision_object *hook)
{
	for (size_t i = 0; i < rebase->run_count; i++)
		if (rebase->runs[i].hook->facts.identity == hook->facts.identity)
			return rebase->runs[i].is_due;
	return false;
}

/* --- objects ---------------------------------------------------------------------------------- */

static bool is_former_applied(const struct rebase *rebase)
{
	return !strcmp(rebase->former->name, rebase->receipt->revision);
}

static bool twin_has(struct workspace *work, const struct revision_object *object,
		     struct bytes twin)
{
	struct bytes delivered = revision_as_delivered(work, object, twin);

	return twin.size && !object_is_modified(work, object->key, delivered, twin, NULL) &&
	       (object_kind_has(object->key, KIND_NEVER_UPDATED) ||
		object_has_content(work, delivered, twin));
}

static bool site_has(const struct rebase *rebase, const struct revision_object *object,
		     struct bytes twin)
{
	const struct revision_object *former = revision_find(rebase->former, object->key);
	bool is_unchanged = former && former->facts.content == object->facts.content;
	bool is_finished = !rebase->receipt->applying[0];

	if (object->facts.is_hook_run)
		return !is_due(rebase, object);
	if (!object->facts.is_hook && rebase_has_content(rebase, rebase->onto) &&
	    (is_finished || (is_unchanged && is_former_applied(rebase))))
		return true;
	/* A Job may be gone when it has finished. */
	if (object_kind_has(object->key, KIND_RUNS_ONCE) &&
	    (is_unchanged || trail_has(&rebase->trail, TRAIL_JOB, object->facts.content)))
		return true;
	if (is_finished && is_former_applied(rebase))
		return is_unchanged;
	return twin_has(rebase->work, object, twin);
}

struct fleet_revision rebase_base(const struct rebase *rebase)
{
	const struct fleet_revision *onto = rebase->onto, *former = rebase->former;
	bool is_finished = !rebase->receipt->applying[0];
	struct fleet_revision base = revision_begin(rebase->work, onto->count + former->count);

	for (size_t i = 0; i < onto->count; i++) {
		const struct revision_object *object = &onto->objects[i];
		const struct revision_object *old = revision_find(former, object->key);

		if (site_has(rebase, object, rebase->twins[i].value))
			revision_add(&base, object);
		else if (old && ((is_finished && is_former_applied(rebase)) ||
				 twin_has(rebase->work, old, rebase->twins[i].value)))
			revision_add(&base, old);
	}
	/* The next delivery deletes these. */
	if (!is_finished || !rebase_has_content(rebase, onto))
		for (size_t i = 0; i < former->count; i++)
			if (!revision_find(onto, former->objects[i].key))
				revision_add(&base, &former->objects[i]);
	return revision_finish(base);
}

struct job_list rebase_awaited(const struct rebase *rebase, const struct fleet_revision *base)
{
	const struct trail_step *last = last_step(&rebase->trail);
	struct job_list awaited = {0};

	for (size_t i = 0; rebase->receipt->awaited.count && i < rebase->onto->count; i++) {
		const struct revision_object *job = &rebase->onto->objects[i];

		if ((job->facts.is_hook_run || key_starts_with(job->key, "jobs/")) &&
		    revision_find_identity(base, job->facts.identity) &&
		    (rebase->twins[i].mod_revision || (last && last->hash == job->facts.content)))
			job_list_add(&awaited, job->facts.identity);
	}
	return awaited;
}
