/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/fleet/stages.h"

#include "tests/sim/fleet/servers.h"

int stage_of(const struct sim_site *site, int placement)
{
	const struct placement_model *model = &world.model.placements[placement];
	const struct site_model *labels = &world.model.sites[site->index];

	if (!model->exists || model->is_invalid || model->selector == SELECT_NOTHING ||
	    (model->selector == SELECT_SHOPS && !labels->is_shop))
		return NO_STAGE;
	return model->has_stages && !labels->is_canary;
}

int stage_slot(int placement, int stage)
{
	return world.model.placements[placement].has_stages ? stage : 2;
}

const char *passed_revision(const struct rollout *rollout, int placement, int stage)
{
	static const char *const names[] = {"canary", "rest", "all"};

	for (size_t i = 0; i < rollout->stage_count; i++)
		if (!strcmp(rollout->stages[i].name, names[stage_slot(placement, stage)]))
			return rollout->stages[i].passed;
	return "";
}

enum sim_health health_in_twin(const struct sim_site *site, const char *revision)
{
	enum sim_health health = HEALTH_READY;

	for (int i = 0; i < OBJECTS && health != HEALTH_FAILED; i++)
		if (revision_named(revision)->objects[i].exists &&
		    end_object(&site->twin, i).health != HEALTH_READY)
			health = end_object(&site->twin, i).health;
	return health;
}

bool may_hold_delivery(const struct sim_site *site, int placement, const struct receipt *receipt)
{
	const struct site_history *history = &histories[site->index];

	return history->holds[placement] && site_held_changes(site) &&
	       history->confirmed[placement] == receipt->delivered_generation;
}

struct stage_truth count_stage(const struct sim_controller *controller, int placement, int stage,
			       const char *revision)
{
	struct stage_truth truth = {0};

	EACH_SITE (site) {
		enum sim_health health = HEALTH_PROGRESSING;
		struct receipt receipt;

		if (stage_of(site, placement) != stage)
			continue;
		truth.selected++;
		receipt = end_receipt(&site->twin, placement);
		if (strcmp(receipt.applying[0] ? receipt.applying : receipt.revision, revision) !=
		    0)
			continue;
		if (!receipt.applying[0] && receipt.observed >= receipt.delivered_generation)
			health = health_in_twin(site, revision);
		if (health == HEALTH_READY)
			truth.ready += !world.model.sites[site->index].held &&
				       !may_hold_delivery(site, placement, &receipt);
		else if (world.now_ms + controller->skew_ms - receipt.delivered_ms >
			 (health == HEALTH_FAILED ? RECEIPT_GRACE_MS : DEADLINE_MS))
			truth.failed++;
		else
			truth.progressing += !receipt.applying[0];
	}
	return truth;
}

void check_stage_has_passed(const struct sim_controller *controller, int placement, int stage,
			    const char *revision)
{
	const struct placement_model *model = &world.model.placements[placement];
	struct stage_truth truth = count_stage(controller, placement, stage, revision);

	if (truth.ready * 100 < truth.selected * model->min_ready_percent ||
	    truth.failed > model->max_failed || truth.progressing ||
	    (model->has_stages && !stage && !truth.selected))
		world_fail(
			"F8",
			"stage %d of %s counts as passed for %s, but of its %d sites %d are ready, "
			"%d progressing and %d failed",
			stage, placement_names[placement], revision, truth.selected, truth.ready,
			truth.progressing, truth.failed);
}
