/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/fleet/stages.h"

#include "tests/sim/fleet/readiness.h"
#include "tests/sim/fleet/rollbacks.h"
#include "tests/sim/fleet/servers.h"

const char *const stage_names[3] = {"canary", "rest", "all"};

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

bool stage_soaks(int placement, int stage)
{
	return !stage_slot(placement, stage) && world.model.placements[placement].soaks;
}

const char *passed_revision(const struct rollout *rollout, int placement, int stage)
{
	for (size_t i = 0; i < rollout->stage_count; i++)
		if (!strcmp(rollout->stages[i].name, stage_names[stage_slot(placement, stage)]))
			return rollout->stages[i].passed;
	return "";
}

enum sim_health health_in_twin(const struct sim_site *site, const char *revision)
{
	enum sim_health health = HEALTH_READY;

	for (int i = 0; i < OBJECTS && health != HEALTH_FAILED; i++)
		if (catalog[i].kind == SIM_DEPLOYMENT &&
		    revision_named(revision)->objects[i].exists &&
		    end_object(&site->twin, i).health != HEALTH_READY)
			health = end_object(&site->twin, i).health;
	return health;
}

bool may_hold_delivery(const struct sim_site *site, int placement, const struct receipt *receipt)
{
	const struct site_history *history = &histories[site->index];

	return history->holds[placement] && site_holds_for(site, placement) &&
	       history->confirmed[placement] == receipt->delivered_generation;
}

static bool may_be_absent(const struct sim_site *site, const struct receipt *receipt)
{
	const struct site_model *model = &world.model.sites[site->index];

	return model->is_away || model->window.kind == NEVER ||
	       receipt->observed < receipt->generation;
}

static bool has_lost_values(const struct sim_site *site, int placement,
			    const struct receipt *receipt)
{
	return receipt->values_ms > world.model.values_ms[site->index][placement] &&
	       receipt->values_ms > world.model.decided_ms[placement];
}

struct stage_truth count_stage(const struct sim_controller *controller, int placement, int stage,
			       const char *revision)
{
	struct stage_truth truth = {0};

	EACH_SITE (site) {
		const struct readiness *record = readiness_of(site, placement);
		const struct receipt *receipt = &record->receipt;

		if (stage_of(site, placement) != stage)
			continue;
		truth.selected++;
		if (is_lost(placement, receipt) || has_lost_values(site, placement, receipt)) {
			truth.ahead++;
			continue;
		}
		truth.absent += may_be_absent(site, receipt);
		truth.rolled_back += rollbacks_has_rejected(site, placement, revision);
		if (strcmp(receipt->applying[0] ? receipt->applying : receipt->revision,
			   revision) != 0)
			continue;
		if (record->health == HEALTH_READY) {
			bool is_ready = !receipt->hold &&
					(receipt->attributes_holds ||
					 !world.model.sites[site->index].held) &&
					!may_hold_delivery(site, placement, receipt);

			truth.ready += is_ready;
			truth.ready_absent += is_ready && may_be_absent(site, receipt);
		} else if (world.now_ms + controller->skew_ms - receipt->delivered_ms >
			   (record->health == HEALTH_FAILED ? RECEIPT_GRACE_MS : DEADLINE_MS)) {
			truth.failed++;
		} else if (record->was_ready) {
			truth.recovering++;
		} else {
			truth.progressing += !receipt->applying[0];
		}
	}
	return truth;
}

static bool has_enough_sites(int placement, int stage, struct stage_truth truth)
{
	int percent = world.model.placements[placement].min_ready_percent;

	/* The lost changes must be repeated before such a site can take part. */
	truth.ready += truth.ahead;
	if (world.model.skips_away[placement][stage_slot(placement, stage)])
		return truth.ready * 100 >=
		       (truth.selected - truth.absent + truth.ready_absent) * percent;
	return truth.ready * 100 >= truth.selected * percent;
}

void check_stage_has_passed(const struct sim_controller *controller, int placement, int stage,
			    const char *revision)
{
	const struct placement_model *model = &world.model.placements[placement];
	struct stage_truth truth = count_stage(controller, placement, stage, revision);

	if (truth.rolled_back && truth.failed + truth.rolled_back > model->max_failed)
		world_fail("F14", "stage %d of %s counts as passed for %s after %d rollbacks",
			   stage, placement_names[placement], revision, truth.rolled_back);
	if (!has_enough_sites(placement, stage, truth) ||
	    truth.failed + truth.recovering > model->max_failed || truth.progressing ||
	    (model->has_stages && !stage && !truth.selected))
		world_fail(
			"F8",
			"stage %d of %s counts as passed for %s, but of its %d sites %d are ready, "
			"%d progressing and %d failed",
			stage, placement_names[placement], revision, truth.selected, truth.ready,
			truth.progressing + truth.recovering, truth.failed);
}
