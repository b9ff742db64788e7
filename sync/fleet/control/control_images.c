/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/control/control_images.h"

#include "sync/fleet/control/control_holders.h"
#include "sync/fleet/control/control_hooks.h"
#include "sync/fleet/control/control_rebase.h"
#include "sync/fleet/images/image_holder.h"
#include "sync/fleet/mistakes.h"

#include <stdlib.h>

static bool uses_holders(const struct site_slot *slot)
{
	return slot->placement->spec.images.helper || slot->receipt.images.running ||
	       slot->receipt.images.download[0];
}

bool control_images_depend_on(const struct site_slot *slot, struct bytes key)
{
	return uses_holders(slot) &&
	       (key_starts_with(key, "minions/") || key_starts_with(key, "serviceaccounts/") ||
		key_starts_with(key, "limitranges/") || key_starts_with(key, "namespaces/") ||
		slot->images.is_refused || image_holder_owns(slot->placement->name, key));
}

/* The release for which the site downloads, unless that is superseded, or else its own. */
static struct rollout_target find_goal(const struct site_slot *slot)
{
	const struct rollout *rollout = &slot->placement->rollout;
	const struct rollout_stage *stage = &rollout->stages[slot->stage];
	const char *download = slot->receipt.images.download;

	if (download[0] && !strcmp(download, rollout->current))
		return (struct rollout_target){rollout->current, rollout->sequence};
	if (download[0] && !strcmp(download, stage->passed))
		return (struct rollout_target){stage->passed, stage->passed_sequence};
	return (struct rollout_target){slot->receipt.revision, slot->receipt.sequence};
}

/* Whether the site needs a delivery to reach the goal. */
static bool is_switch(const struct site_slot *slot, struct rollout_target goal)
{
	return strcmp(goal.revision, slot->receipt.revision) != 0 ||
	       slot->fields != slot->receipt.fields ||
	       hook_log_is_ahead(&slot->placement->rollout.hooks, &slot->receipt, goal.sequence);
}

/* --- the record in the receipt ---------------------------------------------------------------- */

static bool is_same(const struct receipt_images *a, const struct receipt_images *b)
{
	return a->running == b->running && a->good == b->good && a->previous == b->previous &&
	       !strcmp(a->download, b->download);
}

static void begin_download(struct receipt_images *images, const struct holder_survey *survey)
{
	if (strcmp(images->download, survey->goal_name) != 0)
		images->download_ms = survey->delivery->now_ms;
	TEXT_SET(images->download, survey->goal_name);
}

/* The images of a revision that never became ready do not displace those for its rollback. */
static void finish_download(struct receipt_images *images, const struct holder_survey *survey)
{
	if (images->running != survey->set &&
	    (images->good == images->running || !images->previous))
		images->previous = images->running;
	if (!json_object_size(survey->holders))
		images->previous = 0;
	images->running = survey->set;
	images->download[0] = 0;
	images->download_ms = 0;
}

/* A revision without new images does not wait, even if a holder was evicted.  It may be the fix. */
static bool must_download(const struct holder_survey *survey, bool switches)
{
	const struct receipt_images *images = &survey->slot->receipt.images;

	if (survey->lacks_holders || survey->is_refused)
		return true;
	return survey->verdict.progress >= IMAGES_AWAITED && !fleet_mistake(NO_DOWNLOAD) &&
	       (survey->set != images->running || (switches && survey->has_step) ||
		!strcmp(images->download, survey->goal_name));
}

static bool is_good(const struct site_slot *slot)
{
	const struct rollout *rollout = &slot->placement->rollout;

	if (!strcmp(slot->receipt.revision, rollout->current))
		return !(slot->all_marks & ~MARK_MODIFIED);
	return !strcmp(slot->receipt.revision, rollout->stages[slot->stage].passed);
}

static void plan_download(const struct holder_survey *survey, bool switches, struct site_plan *plan)
{
	struct receipt_images *images = &plan->receipt.images;

	holders_create(survey, &plan->txn);
	if (must_download(survey, switches)) {
		begin_download(images, survey);
	} else if (!switches) {
		finish_download(images, survey);
		if (is_good(survey->slot))
			images->good = images->running;
	}
	/* Before a switch, the running set may still need a holder that the goal replaces. */
	if (!switches || must_download(survey, switches))
		holders_prune(survey, images, &plan->txn);
}

/* spec.images came together with a new revision.  The site does not wait for the holders of the
 * running one, whose images may have left the registry. */
static void plan_first_set(const struct holder_survey *next, struct site_plan *plan)
{
	struct site_delivery delivery = *next->delivery;
	struct holder_survey survey = {next->controller, next->work, next->slot, &delivery,
				       .goal = delivery.base};

	delivery.target = delivery.base;
	holders_survey(&survey);
	holders_create(&survey, &plan->txn);
	begin_download(&plan->receipt.images, next);
	if (!plan->txn.put_count)
		plan->receipt.images.running = survey.set;
	holders_fini(&survey);
}

/* The record goes last, because nothing looks for holders without it. */
static void plan_removal(const struct holder_survey *survey, struct site_plan *plan)
{
	const struct receipt_images none = {0};

	holders_prune(survey, &none, &plan->txn);
	if (!plan->txn.delete_count)
		plan->receipt.images = none;
}

static void forget_findings(struct site_slot *slot)
{
	free(slot->images.message);
	slot->images = (struct slot_images){0};
}

/* Surveys the site, notes the findings in its slot, and plans the next write if there is one. */
static enum image_gate plan_holders(struct holder_survey *survey, struct site_slot *slot,
				    bool switches, struct site_plan *plan)
{
	struct slot_images *found = &slot->images;

	plan->receipt = slot->receipt;
	holders_survey(survey);
	if (!survey->goal)
		plan_removal(survey, plan);
	else if (switches && slot->receipt.sequence && !slot->receipt.images.running &&
		 slot->fields == slot->receipt.fields)
		plan_first_set(survey, plan);
	else
		plan_download(survey, switches, plan);
	forget_findings(slot);
	if (control_excuse_size(survey->controller) || survey->controller->has_failed ||
	    survey->work->failed) {
		if (!survey->controller->has_failed)
			control_block(
				slot,
				"The site's Nodes or holders of images are too large to read");
		return GATE_WAIT;
	}
	*found = (struct slot_images){
		.progress = survey->verdict.progress,
		.message = survey->verdict.progress ? strdup(survey->verdict.message) : NULL,
		.is_refused = survey->is_refused,
		.is_pending = survey->goal && must_download(survey, switches),
		.needs_write = plan->txn.condition_count ||
			       !is_same(&plan->receipt.images, &slot->receipt.images),
	};
	if (!found->needs_write)
		return found->is_pending ? GATE_WAIT : GATE_OPEN;
	receipt_ask(&plan->receipt, survey->delivery->now_ms);
	plan->receipt.late_answers = slot->receipt.late_answers;
	site_plan_put_receipt(&plan->txn, survey->delivery, &plan->receipt);
	return GATE_WRITE;
}

enum image_gate control_gate_images(struct fleet_controller *controller, struct site_slot *slot,
				    const char *goal, struct site_delivery *delivery,
				    struct site_plan *plan)
{
	struct holder_survey survey = {controller, plan->txn.work, slot, .delivery = delivery};
	enum image_gate gate;

	if (!uses_holders(slot) || slot->receipt.applying[0] ||
	    (goal[0] && delivery->base == delivery->target &&
	     delivery->receipt.fields == slot->receipt.fields))
		return GATE_OPEN;
	if (goal[0] && slot->placement->spec.images.helper)
		survey.goal = control_revision(controller, slot->placement, goal);
	survey.goal_name = goal;
	gate = plan_holders(&survey, slot, true, plan);
	if (gate == GATE_OPEN && survey.goal && !delivery->is_intermediate)
		finish_download(&delivery->receipt.images, &survey);
	if (gate == GATE_OPEN && survey.goal && delivery->is_intermediate) {
		begin_download(&delivery->receipt.images, &survey);
		delivery->receipt.images.download_ms = delivery->now_ms; /* for the next step */
	}
	holders_fini(&survey);
	return gate;
}

/* Finds the step that a delivery would take.  false: the holders must stay as they are for now. */
static bool find_step(struct holder_survey *survey, struct site_delivery *delivery)
{
	const struct site_slot *slot = survey->slot;
	struct tracked_placement *placement = slot->placement;
	struct rollout_target goal = find_goal(slot);
	char message[FLEET_MESSAGE_BYTES];

	if (hook_log_is_awaited(&placement->rollout.hooks, &slot->receipt))
		return false;
	survey->goal_name = delivery->revision = goal.revision;
	delivery->sequence = goal.sequence;
	if (!control_find_revisions(survey->controller, slot, &slot->receipt, delivery))
		return false;
	survey->goal = delivery->target;
	/* Only a delivery, which waits for the site's turn, begins the download for a switch. */
	return !is_switch(slot, goal) || (!strcmp(goal.revision, slot->receipt.images.download) &&
					  control_route_hooks(survey->controller, survey->work,
							      placement, delivery, message));
}

bool control_plan_images(struct fleet_controller *controller, struct site_slot *slot,
			 struct site_delivery delivery, struct site_plan *plan)
{
	struct holder_survey survey = {controller, plan->txn.work, slot, .delivery = &delivery};
	enum image_gate gate;

	forget_findings(slot);
	if (slot->stage == PLACEMENT_NO_STAGE || !slot->receipt.generation ||
	    slot->receipt.applying[0])
		return false;
	if (slot->placement->spec.images.helper && find_goal(slot).revision[0] &&
	    !find_step(&survey, &delivery))
		return false;
	gate = plan_holders(&survey, slot, is_switch(slot, find_goal(slot)), plan);
	holders_fini(&survey);
	return gate == GATE_WRITE;
}

void control_examine_images(struct fleet_controller *controller, struct site_slot *slot,
			    const struct site_view *view)
{
	struct workspace work;

	forget_findings(slot);
	if (!uses_holders(slot))
		return;
	workspace_init(&work);
	control_plan_images(controller, slot, control_delivery(controller, slot, view),
			    &(struct site_plan){.txn = {.work = &work}});
	control_excuse_size(controller); /* The rehearsal reports it. */
	workspace_fini(&work);
}

/* --- the state of a site ---------------------------------------------------------------------- */

bool control_awaits_images(const struct site_slot *slot)
{
	return slot->images.is_pending && slot->stage != PLACEMENT_NO_STAGE &&
	       !slot->receipt.applying[0] && is_switch(slot, find_goal(slot));
}

/* The download for an earlier revision never blocks, because that would halt the current one. */
enum download_state control_download_state(const struct site_slot *slot, int64_t now_ms)
{
	const struct receipt_images *images = &slot->receipt.images;

	if (!slot->images.is_pending || strcmp(images->download, find_goal(slot).revision) != 0)
		return DOWNLOAD_NONE;
	if (strcmp(images->download, slot->placement->rollout.current) != 0)
		return DOWNLOAD_RUNNING;
	return slot->images.is_refused || llabs(now_ms - images->download_ms) >
						  slot->placement->spec.images.deadline_ms
		       ? DOWNLOAD_BLOCKED
		       : DOWNLOAD_RUNNING;
}
