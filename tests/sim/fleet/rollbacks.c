/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/fleet/rollbacks.h"

#include "tests/sim/fleet/invariants.h"
#include "tests/sim/fleet/operator.h"
#include "tests/sim/fleet/readiness.h"
#include "tests/sim/fleet/servers.h"
#include "tests/sim/fleet/stages.h"

#define PATH_MAX_LENGTH 256
#define OVERDUE_TICKS 12 /* after the progress deadline; a rollback needs a few round trips */

struct course {
	const struct known_revision *path[PATH_MAX_LENGTH]; /* the deliveries, in their order */
	int length;
	int proven; /* the length when the site was last ready in a stage that had passed, or 0 */
	const struct known_revision *goal; /* of the last delivery */
	const struct known_revision *rejected;
	int rejected_releases; /* how often that revision had been released */
	int64_t expected_ms;   /* since when nothing has stood in the way of a rollback, or 0 */
	int overdue_ticks;
};

static struct course courses[SITES_MAX][PLACEMENTS];

static bool may_migrate(const struct known_revision *from, const struct known_revision *to)
{
	for (int i = 0; i < OBJECTS; i++) {
		const struct sim_object *old = &from->objects[i], *new = &to->objects[i];

		if ((i == DATABASE && !object_has_same_fields(old, new)) ||
		    (old->exists && new->exists && old->selector != new->selector))
			return true;
	}
	return starts_job(from, to);
}

static bool has_migrated_since(const struct course *course, int at)
{
	/* A pre-upgrade hook runs beside the version that it makes obsolete. */
	if (course->path[at]->jobs[MIGRATION].version > chart_version(course->path[at]))
		return true;
	for (int i = at + 1; i < course->length; i++)
		if (may_migrate(course->path[at], course->path[i]))
			return true;
	return false;
}

/* Whether the target is `good`, plus the objects that only the failed revision has. */
static bool returns_to(const struct delivery *delivery, const struct known_revision *good)
{
	for (int i = 0; i < OBJECTS; i++)
		if (!object_has_same_fields(&delivery->target->objects[i],
					    good->objects[i].exists ? &good->objects[i]
								    : &delivery->base->objects[i]))
			return false;
	return good->releases && good->was_ready_at[delivery->site->index];
}

static void check_rollback(const struct delivery *delivery, const struct course *course)
{
	const struct known_revision *good = revision_named(delivery->after.notes.good);
	int at = course->length - 1;

	if (!world.model.placements[delivery->placement].rolls_back)
		delivery_fail(delivery, "F14", "rolls back although the Placement halts", "");
	if (!readiness_may_have_failed(delivery->controller, delivery->site, delivery->placement))
		delivery_fail(delivery, "F14", "rolls back a site that has not failed", "");
	readiness_check_failure(delivery->controller, delivery->site, delivery->placement);
	if (!returns_to(delivery, good))
		delivery_fail(delivery, "F14", "returns to objects that were never ready there",
			      "");
	while (at >= 0 && course->path[at] != good)
		at--;
	if (at + 1 < course->proven)
		delivery_fail(delivery, "F14", "undoes the proven revision ",
			      course->path[course->proven - 1]->name);
	if (may_migrate(good, delivery->base) || starts_job(delivery->base, delivery->target) ||
	    (at >= 0 && has_migrated_since(course, at)))
		delivery_fail(delivery, "F15", "rolls back although data may have been migrated",
			      "");
	count_path(PATH_ROLLBACK);
	world.result->paths[PATH_ROLLBACK_BESIDE_HOLD] += site_held_changes(delivery->site) > 0;
}

static bool is_in_twin(const struct course *course, const struct receipt *receipt)
{
	return course->length &&
	       !strcmp(course->path[course->length - 1]->name,
		       receipt->applying[0] ? receipt->applying : receipt->revision);
}

bool rollbacks_has_rejected(const struct sim_site *site, int placement, const char *revision)
{
	const struct course *course = &courses[site->index][placement];

	return course->rejected == revision_named(revision) &&
	       course->rejected->releases == course->rejected_releases &&
	       is_in_twin(course, &readiness_of(site, placement)->receipt);
}

void rollbacks_check_beginning(const struct delivery *delivery)
{
	struct course *course = &courses[delivery->site->index][delivery->placement];
	const struct known_revision *failed;

	if (!is_in_twin(course, &delivery->before) || delivery->base == &empty_revision ||
	    course->length == PATH_MAX_LENGTH)
		*course = (struct course){0};
	course->expected_ms = 0;
	if (delivery->is_rollback)
		check_rollback(delivery, course);
	if (rollbacks_has_rejected(delivery->site, delivery->placement, delivery->goal.name)) {
		if (!is_reset(delivery))
			delivery_fail(delivery, "F14", "tries a rejected release again", "");
		count_path(PATH_RETRY);
	}
	if (course->length && delivery->target == delivery->base)
		return;
	failed = course->goal ? course->goal : delivery->base;
	world.result->paths[PATH_REPLAY_UNDONE] +=
		delivery->is_rollback && delivery->before.notes.finishing;
	course->rejected = delivery->is_rollback ? failed : NULL;
	course->rejected_releases = failed->releases;
	course->goal = revision_named(delivery->goal.name);
	course->path[course->length++] = delivery->target;
}

void rollbacks_forget(const struct sim_site *site)
{
	memset(courses[site->index], 0, sizeof(courses[site->index]));
}

/* --- progress --------------------------------------------------------------------------------- */

static bool is_undisturbed(const struct sim_site *site, int placement)
{
	return world.model.placements[placement].rolls_back &&
	       stage_of(site, placement) != NO_STAGE && !world.model.sites[site->index].is_away &&
	       !world.is_hub_full &&
	       world.now_ms > world.last_fault_ms + RETRY_MS + CLOCK_SKEW_MS &&
	       is_in_twin(&courses[site->index][placement],
			  &readiness_of(site, placement)->receipt);
}

void rollbacks_note_idle(const struct sim_controller *controller)
{
	EACH_SITE (site)
		for (int i = 0; i < PLACEMENTS; i++) {
			const struct readiness *record = readiness_of(site, i);
			struct course *course = &courses[site->index][i];
			struct rollout rollout;

			if (course->proven == course->length || course->rejected ||
			    !is_undisturbed(site, i) ||
			    !record->was_seen_ready[controller - world.controllers] ||
			    record->relapses ||
			    (stage_soaks(i, stage_of(site, i)) &&
			     world.now_ms - record->receipt.delivered_ms <
				     DEADLINE_MS + 2 * SOAK_MS))
				continue;
			rollout = hub_rollout(i);
			if (!strcmp(passed_revision(&rollout, i, stage_of(site, i)),
				    record->receipt.revision))
				course->proven = course->length;
		}
}

static bool is_reachable(const struct sim_site *site, int placement)
{
	return !site->is_cut && !site->is_stalled && !site->is_manager_down &&
	       site->minor == FLEET_MINOR && !site_holds_for(site, placement) &&
	       world.model.sites[site->index].window.kind != NEVER &&
	       !invariants_may_be_blocked(site) && world.controllers[0].controller &&
	       !world.controllers[0].is_lagging;
}

static bool has_same_workloads(const struct known_revision *a, const struct known_revision *b)
{
	return object_has_same_fields(&a->objects[WEB], &b->objects[WEB]) &&
	       object_has_same_fields(&a->objects[DATABASE], &b->objects[DATABASE]);
}

/* Workloads beside which a migration once ran may be older than the data, in any chart version.
 * The manual counts a pre-upgrade hook, and a Job that was released without a change to them. */
static bool may_be_obsolete(const struct course *course, const struct known_revision *good)
{
	for (int i = 0; i < course->length; i++) {
		const struct known_revision *earlier = course->path[i];
		bool ran_job_alone = i && starts_job(course->path[i - 1], earlier) &&
				     has_same_workloads(course->path[i - 1], earlier);

		if ((ran_job_alone || earlier->jobs[MIGRATION].version > chart_version(earlier)) &&
		    has_same_workloads(earlier, good))
			return true;
	}
	return false;
}

/* The controller may have proven a later revision than the simulator.  If that one lacks the
 * workload, the failed update has only added it, and a rollback deletes nothing. */
static bool was_ready_without(const struct course *course, const struct sim_site *site,
			      int workload)
{
	for (int i = course->proven; i < course->length; i++)
		if (!course->path[i]->objects[workload].exists &&
		    course->path[i]->was_ready_at[site->index])
			return true;
	return false;
}

static bool must_roll_back(const struct sim_site *site, int placement)
{
	const struct course *course = &courses[site->index][placement];
	const struct readiness *record = readiness_of(site, placement);
	int workload = main_workload(placement), image, good_image;

	if (!course->proven || course->rejected || record->was_ready || record->receipt.request ||
	    world.model.placements[placement].is_paused || !is_undisturbed(site, placement))
		return false;
	image = course->path[course->length - 1]->objects[workload].fields[0];
	good_image = course->path[course->proven - 1]->objects[workload].fields[0];
	return (image == IMAGE_FAILS || image == IMAGE_HANGS) && good_image &&
	       good_image != image &&
	       !course->path[course->length - 1]->was_ready_at[site->index] &&
	       !has_migrated_since(course, course->proven - 1) &&
	       !may_be_obsolete(course, course->path[course->proven - 1]) &&
	       !was_ready_without(course, site, workload) && is_reachable(site, placement);
}

void rollbacks_check_progress(void)
{
	EACH_SITE (site)
		for (int i = 0; i < PLACEMENTS; i++) {
			struct course *course = &courses[site->index][i];

			if (world.has_faults || !must_roll_back(site, i)) {
				course->expected_ms = 0;
			} else if (!course->expected_ms) {
				course->expected_ms = world.now_ms;
				course->overdue_ticks = 0;
				count_path(PATH_EXPECTED);
			} else if (world.now_ms > course->expected_ms + DEADLINE_MS &&
				   ++course->overdue_ticks > OVERDUE_TICKS) {
				world_fail("undo", "%s has failed with %s, and is not rolled back",
					   site->name, placement_names[i]);
			}
		}
}

bool rollbacks_are_expected(void)
{
	EACH_SITE (site)
		for (int i = 0; i < PLACEMENTS; i++)
			if (courses[site->index][i].expected_ms)
				return true;
	return false;
}
