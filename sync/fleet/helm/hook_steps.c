/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/helm/hook_steps.h"

#include "sync/fleet/objects/object_kind.h"

static uint64_t sum_without_hooks(const struct fleet_revision *revision)
{
	uint64_t sum = 0;

	for (size_t i = 0; i < revision->count; i++)
		if (!revision->objects[i].facts.is_hook)
			sum += revision->objects[i].hash;
	return sum;
}

bool hook_steps_differ_only_in_hooks(const struct fleet_revision *a, const struct fleet_revision *b)
{
	return sum_without_hooks(a) == sum_without_hooks(b);
}

struct fleet_revision hook_steps_without_runs(struct workspace *work,
					      const struct fleet_revision *step,
					      const struct fleet_revision *base)
{
	struct fleet_revision revision = revision_begin(work, step->count);

	for (size_t i = 0; i < step->count; i++)
		if (!step->objects[i].facts.is_hook_run ||
		    revision_has_same(base, &step->objects[i]))
			revision_add(&revision, &step->objects[i]);
	return revision_finish(revision);
}

/* --- a new site ------------------------------------------------------------------------------- */

static bool must_wait(const struct hook_log *log, const struct job_list *sources, uint32_t release)
{
	for (size_t i = 0; i < log->count; i++)
		if (log->runs[i].release == release &&
		    (log->runs[i].install_events & BEFORE_INSTALL) &&
		    job_list_has(sources, log->runs[i].source))
			return true;
	return false;
}

const struct hook_run *hook_steps_next_install(const struct hook_log *log,
					       const struct job_list *sources)
{
	const struct hook_run *next = NULL;

	for (size_t i = 0; i < log->count; i++) {
		const struct hook_run *run = &log->runs[i];

		if (!run->install_events || !job_list_has(sources, run->source) ||
		    (!(run->install_events & BEFORE_INSTALL) &&
		     must_wait(log, sources, run->release)))
			continue;
		if (!next || run->first_sequence < next->first_sequence)
			next = run;
	}
	return next;
}

static bool is_installed_now(const struct revision_object *object, const struct hook_log *log,
			     const struct job_list *sources)
{
	if (!object || object->facts.is_hook_run)
		return false;
	/* Namespaces and definitions never wait, because other objects may need them. */
	return object->facts.is_hook || object_kind_has(object->key, KIND_OWN_STATUS) ||
	       !must_wait(log, sources, object->facts.release);
}

struct fleet_revision hook_steps_install(struct workspace *work, const struct hook_step *step,
					 const struct hook_log *log, const struct job_list *sources)
{
	struct fleet_revision revision =
		revision_begin(work, step->target->count + step->logged->count);

	for (size_t i = 0; i < step->target->count; i++)
		if (is_installed_now(&step->target->objects[i], log, sources))
			revision_add(&revision, &step->target->objects[i]);
	for (size_t i = 0; i < step->logged->count; i++) {
		const struct revision_object *object = &step->logged->objects[i];
		const struct object_facts *facts = &object->facts;

		if (facts->is_hook && facts->release == step->run->release &&
		    (!facts->is_hook_run || facts->identity == step->run->identity) &&
		    !is_installed_now(revision_find(step->target, object->key), log, sources))
			revision_add(&revision, object);
	}
	return revision_finish(revision);
}

/* --- a returning site ------------------------------------------------------------------------- */

/* Whether the revision has the hook's Helm release, but from another `helm install`. */
static bool has_other_installation(const struct fleet_revision *revision,
				   const struct hook_step *step)
{
	for (size_t i = 0; i < revision->count; i++) {
		const struct revision_object *object = &revision->objects[i];

		if (object->facts.shows_release && object->facts.release == step->run->release &&
		    revision_has_same(step->logged, object))
			return false;
	}
	return revision_has_release(revision, step->run->release);
}

bool hook_steps_is_needed(const struct hook_step *step)
{
	uint32_t release = step->run->release;

	if (step->run->cause == CAUSE_INSTALL)
		return !has_other_installation(step->base, step);
	return step->run->cause != CAUSE_DELETE || (!has_other_installation(step->target, step) &&
						    (revision_has_release(step->base, release) ||
						     !revision_has_release(step->logged, release)));
}

struct fleet_revision hook_steps_replay(struct workspace *work, const struct hook_step *step)
{
	struct fleet_revision revision =
		revision_begin(work, step->logged->count + step->base->count);

	for (size_t i = 0; i < step->logged->count; i++)
		revision_add(&revision, &step->logged->objects[i]);
	for (size_t i = 0; i < step->base->count; i++) {
		const struct revision_object *object = &step->base->objects[i];

		if (!object->facts.is_hook_run && !revision_find(step->logged, object->key) &&
		    revision_find(step->target, object->key))
			revision_add(&revision, object);
	}
	return revision_finish(revision);
}

struct fleet_revision hook_steps_on_base(struct workspace *work, const struct hook_step *step)
{
	struct fleet_revision revision =
		revision_begin(work, step->logged->count + step->base->count);

	for (size_t i = 0; i < step->logged->count; i++)
		if (step->logged->objects[i].facts.is_hook)
			revision_add(&revision, &step->logged->objects[i]);
	for (size_t i = 0; i < step->base->count; i++) {
		const struct revision_object *object = &step->base->objects[i];
		const struct revision_object *logged = revision_find(step->logged, object->key);

		if (!logged || !logged->facts.is_hook)
			revision_add(&revision, object);
	}
	return revision_finish(revision);
}
