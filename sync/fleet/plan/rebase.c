/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/plan/rebase.h"

#include "shim/base/crc32c.h"
#include "sync/fleet/edit/stored_path.h"
#include "sync/fleet/merge/object_merge.h"
#include "sync/fleet/mistakes.h"
#include "sync/fleet/objects/object_kind.h"
#include "sync/fleet/records/lineage.h"

bool rebase_has_content(const struct rebase *rebase, const struct fleet_revision *revision)
{
	const struct trail_step *content = trail_content(&rebase->trail, rebase->trail.count);

	return content && content->hash == revision->content;
}

bool rebase_was_rejected(const struct rebase *rebase)
{
	const struct trail *trail = &rebase->trail;
	const struct trail_step *step = trail_content(trail, trail->count);

	step = step ? trail_content(trail, (size_t)(step - trail->steps)) : NULL;
	return rebase->receipt->notes.rejected && step && step->hash == rebase->onto->content;
}

/* --- hooks ------------------------------------------------------------------------------------ */

static bool is_lost_hook(const struct rebase *rebase, const struct trail_step *step)
{
	return step->kind == TRAIL_HOOK && step->sequence > rebase->shared &&
	       !fleet_mistake(REPEAT_HOOKS);
}

static const struct trail_step *last_step(const struct trail *trail)
{
	for (size_t i = trail->count; i--;)
		if (trail->steps[i].kind != TRAIL_REINSTALLED)
			return &trail->steps[i];
	return NULL;
}

const struct trail_step *rebase_last_hook(const struct rebase *rebase)
{
	const struct trail_step *last = last_step(&rebase->trail);

	return last && is_lost_hook(rebase, last) ? last : NULL;
}

bool rebase_repeats_last_hook(const struct rebase *rebase)
{
	const struct trail *trail = &rebase->trail;
	const struct trail_step *last = NULL;
	bool repeats;

	/* The site may have returned to the content after a later one. */
	for (size_t i = 0; i < trail->count; i++) {
		const struct trail_step *content = trail_content(trail, i);

		if (is_lost_hook(rebase, &trail->steps[i]) && content &&
		    content->hash == rebase->onto->content)
			last = &trail->steps[i];
	}
	repeats = !last;
	for (size_t i = 0; !repeats && i < rebase->run_count; i++)
		repeats = rebase->runs[i].hook->facts.content == last->hash &&
			  rebase->runs[i].revision->content == rebase->onto->content;
	return repeats;
}

/* Each step stands for one run.  A chart may have the same hook in every version, so the content
 * tells the runs apart if it can be compared. */
static bool take_step(struct rebase *rebase, const struct rebase_run *run, bool is_taken[TRAIL_MAX])
{
	struct trail *trail = &rebase->trail;
	bool is_comparable = rebase_has_content(rebase, rebase->onto);

	for (size_t i = 0; i < trail->count; i++) {
		const struct trail_step *content = trail_content(trail, i);

		if (is_taken[i] || !is_lost_hook(rebase, &trail->steps[i]) ||
		    trail->steps[i].hash != run->hook->facts.content ||
		    (is_comparable && (!content || content->hash != run->revision->content)))
			continue;
		is_taken[i] = true;
		trail->steps[i].sequence = run->sequence; /* for the next restore */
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

static bool is_past_install(const struct rebase *rebase)
{
	const struct trail_step *content = trail_content(&rebase->trail, rebase->trail.count);

	return !content || content->kind != TRAIL_NEW_CONTENT;
}

/* Whether a workload of the site has the final Pods, which the run's revision did not have yet. */
static bool has_later_pods(const struct rebase *rebase, const struct rebase_run *run)
{
	const char *path = "spec.template.spec";
	struct workspace *work = rebase->work;

	for (size_t i = 0; i < rebase->onto->count; i++) {
		const struct revision_object *new = &rebase->onto->objects[i];
		const struct revision_object *old = revision_find(run->revision, new->key);
		struct bytes twin = rebase->twins[i].value, pod;

		if (!old || !twin.size || !object_may_own_data(new->key) ||
		    !new->facts.shows_release || new->facts.release != run->hook->facts.release)
			continue;
		pod = stored_path_get(work, twin, path);
		if (bytes_equal(pod, stored_path_get(work, revision_as_delivered(work, new, twin),
						     path)) &&
		    !bytes_equal(pod, stored_path_get(work, revision_as_delivered(work, old, twin),
						      path)))
			return true;
	}
	return false;
}

/* Whether the site has what followed the run, whether or not it has run the hook. */
static bool is_past(const struct rebase *rebase, const struct rebase_run *run)
{
	const struct object_facts *facts = &run->hook->facts;

	if (rebase->skips_hooks ||
	    (facts->cause == CAUSE_INSTALL && has_helm_release(rebase, facts->release) &&
	     ((facts->install_events & BEFORE_INSTALL) || is_past_install(rebase))))
		return true;
	if (rebase_has_content(rebase, rebase->onto))
		return run->revision->content != rebase->onto->content;
	/* The decided release may return to Pods that the site has had since before the run. */
	return !rebase->has_earlier_content && has_later_pods(rebase, run);
}

/* Helm may release a post-install hook only after the rebase. */
static void note_reinstalls(struct rebase *rebase)
{
	struct job_list noted = {0};

	for (size_t i = 0; i < rebase->onto->count && is_past_install(rebase); i++) {
		const struct object_facts *facts = &rebase->onto->objects[i].facts;

		if (facts->shows_release && rebase->twins[i].mod_revision &&
		    !revision_has_release(rebase->former, facts->release) &&
		    !job_list_has(&noted, facts->release) && job_list_add(&noted, facts->release))
			trail_add(&rebase->trail,
				  (struct trail_step){TRAIL_REINSTALLED, facts->identity,
						      rebase->sequence});
	}
}

/* A delivery awaits its hook before it has created the Job.  If it was interrupted then, the trail
 * still ends with the previous hook, which has succeeded unless this is a reset. */
static bool may_await_last_step(const struct rebase *rebase)
{
	const struct trail_step *last = last_step(&rebase->trail);
	const struct receipt *receipt = rebase->receipt;

	return last && (!receipt->applying[0] || receipt->request == REQUEST_RESET ||
			last->sequence == lineage_reach_of(receipt));
}

void rebase_match_runs(struct rebase *rebase)
{
	bool is_taken[TRAIL_MAX] = {0};
	int64_t reached = 0;

	/* take_step() changes the sequences of the trail. */
	rebase->may_await_last = may_await_last_step(rebase);
	for (size_t i = 0; i < rebase->run_count; i++) {
		struct rebase_run *run = &rebase->runs[i];

		rebase->has_earlier_content |= rebase_has_content(rebase, run->revision);
		run->is_due = !take_step(rebase, run, is_taken) && !is_past(rebase, run);
		if (!run->is_due)
			reached = run->sequence;
	}
	for (size_t i = 0; i < rebase->run_count; i++)
		rebase->runs[i].is_due &= rebase->runs[i].sequence >= reached;
	note_reinstalls(rebase);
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

bool rebase_changes_hook_object(const struct rebase *rebase)
{
	for (size_t i = 0; i < rebase->onto->count; i++) {
		const struct revision_object *object = &rebase->onto->objects[i];
		const struct revision_object *former = revision_find(rebase->former, object->key);
		struct bytes twin = rebase->twins[i].value;

		if (object->facts.is_hook && !object->facts.is_hook_run && twin.size &&
		    !twin_has(rebase->work, object, twin) &&
		    !(former && twin_has(rebase->work, former, twin)))
			return true;
	}
	return false;
}

/* A delivery expands a claim only if its base has a smaller one. */
static struct revision_object with_size_of(struct workspace *work, struct revision_object object,
					   struct bytes twin)
{
	const char *path = "spec.resources.requests.storage";
	json_t *ours, *theirs;

	if (!key_starts_with(object.key, "persistentvolumeclaims/") || !twin.size ||
	    twin.data[0] != object.value.data[0])
		return object;
	ours = stored_json(object.value);
	theirs = stored_json(twin);
	if (theirs && stored_quantity(object_json_text(ours, path)) >
			      stored_quantity(object_json_text(theirs, path))) {
		struct bytes resources = stored_path_get(work, twin, "spec.resources");

		object.value = stored_path_set(work, object.value, "spec.resources", resources);
		object.hash += crc32c(0, resources);
	}
	json_decref(ours);
	json_decref(theirs);
	return object;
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
	    ((is_finished && !rebase->receipt->recovering) ||
	     (is_unchanged && is_former_applied(rebase))))
		return true;
	/* A Job may be gone when it has finished. */
	if (object_kind_has(object->key, KIND_RUNS_ONCE) &&
	    (is_unchanged || trail_has(&rebase->trail, TRAIL_JOB, object->facts.content)))
		return true;
	if (is_finished && is_former_applied(rebase))
		return is_unchanged;
	return twin_has(rebase->work, object, twin);
}

/* Adds an object that the release drops, so that the next delivery deletes it.  A lost release may
 * have changed it.  It then gets another hash, so that a delivery does not skip it as unchanged if
 * the object returns first. */
static void add_dropped(const struct rebase *rebase, struct revision_object object,
			struct fleet_revision *base)
{
	bool is_known = !rebase->receipt->applying[0] && is_former_applied(rebase);

	if (!is_known && !object_kind_has(object.key, KIND_RUNS_ONCE) && !fleet_mistake(LOST_VALUE))
		object.hash++;
	revision_add(base, &object);
}

struct fleet_revision rebase_base(const struct rebase *rebase)
{
	const struct fleet_revision *onto = rebase->onto, *former = rebase->former;
	bool is_finished = !rebase->receipt->applying[0];
	struct fleet_revision base = revision_begin(rebase->work, onto->count + former->count);

	for (size_t i = 0; i < onto->count; i++) {
		const struct revision_object *object = &onto->objects[i];
		const struct revision_object *old = revision_find(former, object->key);
		struct revision_object own =
			with_size_of(rebase->work, *object, rebase->twins[i].value);

		if (site_has(rebase, object, rebase->twins[i].value))
			revision_add(&base, is_finished && rebase_has_content(rebase, onto) ? object
											    : &own);
		else if (old && ((is_finished && is_former_applied(rebase)) ||
				 twin_has(rebase->work, old, rebase->twins[i].value)))
			revision_add(&base, old);
	}
	if (!is_finished || rebase->receipt->recovering || !rebase_has_content(rebase, onto))
		for (size_t i = 0; i < former->count; i++)
			if (!revision_find(onto, former->objects[i].key))
				add_dropped(rebase, former->objects[i], &base);
	return revision_finish(base);
}

struct job_list rebase_awaited(const struct rebase *rebase, const struct fleet_revision *base)
{
	const struct trail_step *last = rebase->may_await_last ? last_step(&rebase->trail) : NULL;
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
