/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/fleet/readiness.h"

#include "tests/sim/fleet/operator.h"
#include "tests/sim/fleet/servers.h"
#include "tests/sim/fleet/stages.h"

#define RELAPSES_TO_FAIL 3
#define PAST_MAX 128

static struct readiness records[SITES_MAX][PLACEMENTS];

/* The records of earlier deliveries with relapses.  A restore can bring their receipts back. */
static struct past_records {
	struct readiness list[PAST_MAX];
	int count;
} past_records[SITES_MAX][PLACEMENTS];

static bool is_same_delivery(const struct receipt *a, const struct receipt *b)
{
	return a->delivered_generation == b->delivered_generation &&
	       a->delivered_ms == b->delivered_ms;
}

static void remember(struct past_records *past, const struct readiness *record)
{
	if (!record->relapses)
		return;
	if (past->count == PAST_MAX)
		world_fail("host", "there are too many deliveries with relapses");
	past->list[past->count++] = *record;
}

static int recall_relapses(const struct past_records *past, const struct receipt *receipt)
{
	for (int i = past->count; i--;)
		if (is_same_delivery(&past->list[i].receipt, receipt))
			return past->list[i].relapses;
	return 0;
}

/* A rebase dates the receipt anew without a delivery, so the site's readiness still counts. */
static bool was_ready_before_rebase(const struct sim_site *site, const struct readiness *record,
				    const struct receipt *receipt)
{
	return receipt->revision[0] && receipt->generation == record->receipt.generation &&
	       receipt->delivered_generation == record->receipt.delivered_generation &&
	       receipt->delivered_ms > record->receipt.delivered_ms &&
	       (record->was_ready || revision_named(receipt->revision)->was_ready_at[site->index]);
}

static void examine(const struct sim_site *site, int placement)
{
	struct readiness *record = &records[site->index][placement];
	struct receipt receipt = end_receipt(&site->twin, placement);
	enum sim_health health = HEALTH_PROGRESSING;

	if (!is_same_delivery(&receipt, &record->receipt)) {
		struct past_records *past = &past_records[site->index][placement];
		bool was_ready = was_ready_before_rebase(site, record, &receipt);
		int relapses = was_ready ? record->relapses : recall_relapses(past, &receipt);

		remember(past, record);
		*record = (struct readiness){
			.changed_ms = world.now_ms, .was_ready = was_ready, .relapses = relapses};
	}
	if (receipt.revision[0] && !receipt.applying[0] &&
	    receipt.observed >= receipt.delivered_generation)
		health = health_in_twin(site, receipt.revision);
	if ((health == HEALTH_READY) != (record->health == HEALTH_READY)) {
		record->changed_ms = world.now_ms;
		record->relapses += health != HEALTH_READY;
	}
	if (health == HEALTH_READY)
		record->was_ready = revision_named(receipt.revision)->was_ready_at[site->index] =
			true;
	record->receipt = receipt;
	record->health = health;
}

void readiness_update(void)
{
	static size_t watched;
	bool has_changed[SITES_MAX] = {false};

	for (; watched < world.changes.count; watched++)
		EACH_SITE (site)
			has_changed[site->index] |= key_starts_with(
				bytes_of_string(world.changes.items[watched]), site->twin.prefix);
	EACH_SITE (site)
		for (int i = 0; i < PLACEMENTS && has_changed[site->index]; i++)
			examine(site, i);
}

const struct readiness *readiness_of(const struct sim_site *site, int placement)
{
	readiness_update();
	return &records[site->index][placement];
}

static bool is_proven(const struct receipt *receipt)
{
	return receipt->checked_generation == receipt->delivered_generation &&
	       receipt->hold != HOLD_OWN && !receipt->awaited.count;
}

bool readiness_may_have_failed(const struct sim_controller *controller, const struct sim_site *site,
			       int placement)
{
	const struct readiness *record = readiness_of(site, placement);

	return world.now_ms + CLOCK_SKEW_MS - record->receipt.delivered_ms >= RECEIPT_GRACE_MS &&
	       (record->health != HEALTH_READY || record->relapses >= RELAPSES_TO_FAIL ||
		!is_proven(&record->receipt) || !controller->is_informed);
}

static bool runs_crashing_image(const struct sim_site *site, int placement)
{
	struct sim_object object = end_object(&site->twin, main_workload(placement));

	return object.fields[0] == IMAGE_CRASHES && object.health != HEALTH_READY &&
	       histories[site->index].edited_ms + CLOCK_SKEW_MS <
		       records[site->index][placement].receipt.delivered_ms;
}

void readiness_note_idle(const struct sim_controller *controller)
{
	ptrdiff_t index = controller - world.controllers;

	readiness_update();
	EACH_SITE (site)
		for (int i = 0; i < PLACEMENTS; i++) {
			struct readiness *record = &records[site->index][i];

			if (stage_of(site, i) == NO_STAGE || !is_proven(&record->receipt) ||
			    is_lost(i, &record->receipt)) {
				record->was_seen_ready[index] = false;
				record->seen_crash_ms[index] = 0;
			} else if (record->health == HEALTH_READY) {
				record->was_seen_ready[index] = true;
			} else if (record->was_seen_ready[index] && !stage_of(site, i) &&
				   stage_soaks(i, 0) &&
				   world.now_ms + CLOCK_SKEW_MS - record->receipt.delivered_ms <
					   DEADLINE_MS + SOAK_MS &&
				   runs_crashing_image(site, i)) {
				record->seen_crash_ms[index] = world.now_ms;
			}
		}
}

void readiness_note_start(const struct sim_controller *controller)
{
	EACH_SITE (site)
		for (int i = 0; i < PLACEMENTS; i++) {
			records[site->index][i].was_seen_ready[controller - world.controllers] =
				false;
			records[site->index][i].seen_crash_ms[controller - world.controllers] = 0;
		}
}

void readiness_note_hub_restore(void)
{
	for (int i = 0; i < CONTROLLERS; i++)
		readiness_note_start(&world.controllers[i]);
	EACH_SITE (site)
		for (int i = 0; i < PLACEMENTS; i++)
			examine(site, i);
}

void readiness_check_failure(const struct sim_controller *controller, const struct sim_site *site,
			     int placement)
{
	const struct readiness *record = readiness_of(site, placement);

	if (!controller->is_informed || !record->was_seen_ready[controller - world.controllers] ||
	    !is_proven(&record->receipt))
		return;
	/* A restored site that holds the delivery has lost it, which is not a relapse. */
	if (record->receipt.observed < record->receipt.delivered_generation)
		return;
	count_path(PATH_RELAPSED);
	/* After a second relapse, the controller may have missed the recovery from the first. */
	if (record->health == HEALTH_READY
		    ? record->relapses < RELAPSES_TO_FAIL
		    : record->health == HEALTH_PROGRESSING && record->relapses == 1 &&
			      world.now_ms + CLOCK_SKEW_MS - record->changed_ms < DEADLINE_MS)
		world_fail("relapse", "%s gives %s no time to recover with %s", controller->name,
			   site->name, placement_names[placement]);
}

void readiness_check_soak(const struct sim_controller *controller, int placement)
{
	int crashing = 0;

	EACH_SITE (site) {
		const struct readiness *record = readiness_of(site, placement);

		crashing += !stage_of(site, placement) &&
			    !strcmp(record->receipt.revision, hub_rollout(placement).current) &&
			    world.now_ms + CLOCK_SKEW_MS -
					    record->seen_crash_ms[controller - world.controllers] <
				    SOAK_MS;
	}
	if (crashing > world.model.placements[placement].max_failed)
		world_fail("relapse", "the canary of %s passes while %d sites keep crashing",
			   placement_names[placement], crashing);
}
