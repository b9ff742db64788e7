/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/fleet/recovery.h"

#include "sync/fleet/recover.h"
#include "tests/sim/fleet/controllers.h"
#include "tests/sim/fleet/helm.h"
#include "tests/sim/fleet/invariants.h"
#include "tests/sim/fleet/operator.h"
#include "tests/sim/fleet/servers.h"

static bool was_rebased[SITES_MAX][PLACEMENTS]; /* since the last restore */

void recovery_back_up_hub(void)
{
	world_trace("  the hub is backed up");
	server_back_up(&world.hub);
	world.backup_model = world.model;
}

/* Does what `kedge snapshot restore` does to the rollout records. */
static void hold_rollouts(void)
{
	struct workspace work;

	workspace_init(&work);
	for (int i = 0; i < PLACEMENTS; i++) {
		struct rollout rollout = hub_rollout(i);

		if (!rollout.current[0])
			continue;
		rollout_hold(&rollout);
		server_put(&world.hub,
			   workspace_format(&work, FLEET_ROLLOUTS "%s", placement_names[i]),
			   rollout_write(&work, &rollout));
		world.model.held_sequence[i] = rollout.sequence;
		count_path(PATH_HUB_HOLD);
	}
	workspace_fini(&work);
}

void recovery_restore_hub(void)
{
	world_trace("  the hub is restored");
	count_path(PATH_HUB_RESTORE);
	server_restore(&world.hub, false);
	world.model = world.backup_model;
	if (world.restores_hold)
		hold_rollouts();
	helm_note_restore();
	memset(was_rebased, 0, sizeof(was_rebased));
	invariants_note_restore(NULL);
	for (int i = 0; i < CONTROLLERS; i++)
		world.controllers[i].has_gap = true;
}

void recovery_run_command(int placement)
{
	struct fleet_controller *command = controllers_new_command(NULL);
	char message[FLEET_MESSAGE_BYTES] = "Helm comes first";
	json_t *report = NULL;

	if (placement || helm_is_done())
		report = fleet_recover(command, placement_names[placement], RECOVER_DECIDES,
				       message);
	world_trace("  recover %s: %s", placement_names[placement], report ? "decided" : message);
	if (report) {
		world.model.decided_ms[placement] = world.now_ms;
		world.model.held_sequence[placement] = 0;
		if (!hub_rollout(placement).lineage.decision.has_restarted)
			world.model.first_decided_ms[placement] = world.now_ms;
	}
	json_decref(report);
	fleet_controller_free(command);
}

void recovery_check_delivery(const struct delivery *delivery)
{
	const struct sim_site *site = delivery->site;
	struct receipt actual = end_receipt(&site->edge, delivery->placement);

	if (delivery->after.values_ms != delivery->before.values_ms)
		world.model.values_ms[site->index][delivery->placement] = delivery->after.values_ms;
	if (!delivery->name[0])
		return; /* The operator has asked for the removal. */
	/* A controller that has not heard of the restore may finish a lost delivery. */
	if (delivery->controller->has_gap && delivery->before.applying[0] &&
	    !strcmp(delivery->name, delivery->before.applying))
		return;
	if (!delivery->before.applying[0] && !delivery->is_rollback && delivery->goal.sequence &&
	    delivery->goal.sequence <= world.model.held_sequence[delivery->placement])
		delivery_fail(delivery, "F12", "begins a release of the backup without a decision",
			      "");
	if (is_lost(delivery->placement, &delivery->before))
		delivery_fail(delivery, "F12", "changes a site that is ahead", "");
	/* A rebase may be on its way to the site, or the site's own restore on its way here. */
	if (is_lost(delivery->placement, &actual) &&
	    !was_rebased[site->index][delivery->placement] && !site->server.backup)
		delivery_fail(delivery, "F12", "trusts an old twin, but the site has ",
			      actual.revision);
}

/* The number of the first later release with what the site runs, or 0. */
static int find_repetition(const struct delivery *delivery)
{
	const struct receipt *receipt = &delivery->before;
	const char *running = receipt->applying[0] ? receipt->applying : receipt->revision;

	for (int i = 1; i <= world.model.release[delivery->placement]; i++) {
		const struct release *release = &world.model.releases[delivery->placement][i];

		if (release->sequence > receipt->sequence &&
		    has_same_content(revision_named(release->name), revision_named(running)))
			return i;
	}
	return 0;
}

void recovery_check_rebase(const struct delivery *delivery)
{
	struct site_history *history = &histories[delivery->site->index];
	int placement = delivery->placement, repetition = find_repetition(delivery);

	if (!history->was_restored)
		delivery_fail(delivery, "F5", "does not raise the receipt's generation", "");
	/* After an earlier rebase, the receipt names only a part of what the site runs. */
	if (!repetition && !delivery->before.recovering &&
	    world.model.decided_ms[placement] + CLOCK_SKEW_MS < delivery->before.sequence)
		delivery_fail(delivery, "F12", "gives up a lost release without a decision", "");
	count_path(repetition ? PATH_REPEATED : PATH_DECIDED);
	if (!world.model.decided_ms[placement])
		history->release[placement] = repetition;
	was_rebased[delivery->site->index][placement] = true;
	invariants_note_lost_receipt(delivery->site);
}
