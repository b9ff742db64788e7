/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/fleet/episodes.h"

#include "tests/sim/fleet/helm.h"
#include "tests/sim/fleet/operator.h"
#include "tests/sim/fleet/recovery.h"
#include "tests/sim/fleet/servers.h"
#include "tests/sim/fleet/sites.h"
#include "tests/sim/fleet/steps.h"
#include "tests/sim/fleet/windows.h"

static void scale(int index)
{
	struct sim_object object = fleet_object(index);

	object.fields[1] = object.fields[1] % GOOD_VALUES + 1;
	if (object.exists && !object.is_of_chart)
		operator_write_object(index, object);
}

void wait_calmly(void)
{
	world_pass_calmly(one_in(4) ? 40 : 8);
}

void release_good_and_bad(void)
{
	for (int i = 0; i < PLACEMENTS; i++)
		operator_apply_manifests(i);
	world_pass_calmly(8);
	if (one_in(3))
		scale(DATABASE);
	set_bad_image();
	wait_calmly();
	EACH_SITE (site)
		for (int i = 0; i < PLACEMENTS; i++)
			if (end_receipt(&site->twin, i).notes.rejected && one_in(4))
				operator_request(i, site, REQUEST_RESET);
}

void upgrade_chart(void)
{
	world.is_loss_unnoticed = false;
	helm_publish();
}

static void upgrade_and_wait(void)
{
	upgrade_chart();
	for (int ticks = below(60); ticks && !helm_is_done(); ticks--) {
		world_tick(2000);
		operator_approve(0);
	}
	world_pass_calmly(below(8));
}

static void finish_upgrade(void)
{
	world.is_loss_unnoticed = false;
	for (int i = 0; i < 8 && !helm_is_done(); i++)
		world_pass_calmly(4);
	world_pass_calmly(6);
}

void miss_upgrade_and_fail(void)
{
	struct sim_site *site = &world.sites[world.site_count - 1];
	struct placement_model model = world.model.placements[0];

	model.rolls_back = true;
	model.min_ready_percent = 50;
	model.has_stages = false;
	operator_write_placement(0, model);
	world_trace("  %s misses an upgrade, and then fails", site->name);
	EACH_SITE (each) {
		struct site_model labels = world.model.sites[each->index];

		each->is_cut = each->is_stalled = each->is_manager_down = false;
		labels.is_shop = true;
		labels.window.kind = ALWAYS;
		operator_write_site(each, labels);
	}
	finish_upgrade();
	site->is_cut = true;
	helm_publish_undoable();
	finish_upgrade();
	site->is_cut = false;
	site->pods_ready_ms = world.now_ms + 2 * DEADLINE_MS;
	site->do_pods_fail = true;
	world_pass_calmly(20);
	site->do_pods_fail = false;
}

void upgrade_at_dawn(void)
{
	upgrade_chart();
	for (int ticks = 0; ticks < 20 && !helm_is_done(); ticks++)
		world_tick(2000);
	EACH_SITE (site) {
		struct site_model model = world.model.sites[site->index];

		model.window = windows_just_closed();
		operator_write_site(site, model);
	}
	upgrade_and_wait();
}

static bool is_asked(void)
{
	struct receipt receipt = end_receipt(&world.sites[0].twin, catalog[TILL].placement);

	return receipt_is_asked(&receipt);
}

void lose_one_release(void)
{
	scale(TILL);
	for (int i = 0; i < 10 && !is_asked(); i++)
		world_tick(1000);
	servers_sync();
	EACH_SITE (site)
		site_reconcile(site);
	servers_sync();
	recovery_back_up_hub();
	scale(TILL);
	for (int i = 0; i < 10; i++)
		world_tick(1000);
	EACH_SITE (site)
		site->is_stalled |= one_in(2);
	recovery_restore_hub();
}

void lose_upgrades(void)
{
	recovery_back_up_hub();
	for (int upgrades = 1 + below(2); upgrades; upgrades--)
		upgrade_and_wait();
	recovery_restore_hub();
}

void lose_release_and_decide(void)
{
	int placement = catalog[TILL].placement;

	for (int release = 0; release < 2; release++) {
		if (release)
			recovery_back_up_hub();
		scale(TILL);
		world_pass_calmly(8);
		operator_approve(placement);
		world_pass_calmly(4);
	}
	recovery_restore_hub();
	world_pass_calmly(below(4));
	recovery_run_command(placement);
	world_pass_calmly(4);
}

/* --- rare histories --------------------------------------------------------------------------- */

static void approve_and_wait(int placement)
{
	for (int i = 0; i < 3; i++) {
		world_pass_calmly(4);
		operator_approve(placement);
	}
	world_pass_calmly(4);
}

static void relapse(struct sim_site *site)
{
	world_trace("  %s replaces Pods", site->name);
	site->pods_ready_ms = world.now_ms + SOAK_MS;
	site->reconciled = 0;
	world_pass_calmly(16); /* Relapses within a minute count as one. */
}

void lose_relapses(void)
{
	struct sim_site *site = some_site();

	recovery_back_up_hub();
	operator_request(catalog[TILL].placement, site, REQUEST_RESET);
	world_pass_calmly(6);
	for (int relapses = 1 + below(3); relapses; relapses--)
		relapse(site);
	recovery_restore_hub();
	world_pass_calmly(4);
	relapse(site);
}

static bool has_rebased_site(int placement)
{
	EACH_SITE (site)
		if (end_receipt(&site->twin, placement).recovering)
			return true;
	return false;
}

void lose_change_of_dropped_object(void)
{
	int placement = catalog[TILL_SETTINGS].placement;
	struct sim_object object;

	operator_apply_manifests(placement);
	approve_and_wait(placement);
	object = fleet_object(TILL_SETTINGS);
	recovery_back_up_hub();
	scale(TILL_SETTINGS);
	approve_and_wait(placement);
	recovery_restore_hub();
	operator_write_object(TILL_SETTINGS, (struct sim_object){0});
	approve_and_wait(placement);
	recovery_run_command(placement);
	for (int i = 0; i < 10 && !has_rebased_site(placement); i++)
		world_tick(1000);
	if (object.exists)
		operator_write_object(TILL_SETTINGS, object);
	approve_and_wait(placement);
}

void lose_change_of_selector(void)
{
	struct sim_object object = fleet_object(TILL);

	if (!object.exists)
		return;
	recovery_back_up_hub();
	object.selector ^= 1;
	operator_write_object(TILL, (struct sim_object){0});
	operator_write_object(TILL, object);
	approve_and_wait(catalog[TILL].placement);
	recovery_restore_hub();
	world_pass_calmly(4);
}

void keep_broken_image(void)
{
	struct sim_object object = fleet_object(TILL);

	if (!object.exists)
		return;
	object.fields[0] = IMAGE_FAILS;
	operator_write_object(TILL, object);
	world_pass_calmly(4);
	site_claim_ownership(&world.sites[0], TILL);
	operator_apply_manifests(catalog[TILL].placement);
	world_pass_calmly(4);
	scale(TILL_SETTINGS);
}
