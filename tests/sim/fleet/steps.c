/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/fleet/steps.h"

#include "tests/sim/fleet/controllers.h"
#include "tests/sim/fleet/episodes.h"
#include "tests/sim/fleet/faults.h"
#include "tests/sim/fleet/helm.h"
#include "tests/sim/fleet/operator.h"
#include "tests/sim/fleet/recovery.h"
#include "tests/sim/fleet/servers.h"
#include "tests/sim/fleet/sites.h"
#include "tests/sim/fleet/windows.h"

/* The first Placement has more objects, and gets more of the changes. */
static int some_placement(void)
{
	return one_in(4);
}

/* --- the operator ----------------------------------------------------------------------------- */

static void change_object(void)
{
	int index = below(OBJECTS);
	struct sim_object object = fleet_object(index);

	if (!object.exists || catalog[index].kind == SIM_NAMESPACE || object.is_of_chart)
		return;
	object.fields[below(FIELDS)] = 1 + below(GOOD_VALUES);
	operator_write_object(index, object);
}

void set_bad_image(void)
{
	int index = main_workload(world.has_helm || some_placement());
	struct sim_object object = fleet_object(index);

	object.fields[0] = IMAGE_FAILS + below(world.is_unattended ? 4 : 3);
	if (object.exists)
		operator_write_object(index, object);
}

static void apply_manifests(void)
{
	operator_apply_manifests(some_placement());
}

/* Half of the time, the object is created again at once, with a new UID.  A Deployment may then
 * have another selector. */
static void delete_object(void)
{
	int index = below(OBJECTS);
	struct sim_object object = fleet_object(index);

	if (!object.exists || catalog[index].kind == SIM_NAMESPACE)
		return;
	operator_write_object(index, (struct sim_object){0});
	object.fields[0] = 1 + below(GOOD_VALUES);
	object.selector ^= catalog[index].kind == SIM_DEPLOYMENT && one_in(2);
	if (one_in(2))
		operator_write_object(index, object);
}

static void change_selector(void)
{
	int index = main_workload(some_placement());
	struct sim_object object = fleet_object(index);

	object.selector ^= 1;
	operator_write_object(index, (struct sim_object){0});
	operator_write_object(index, object);
}

/* Deletes the namespace, or everything in it, as an empty directory in Git does. */
static void delete_everything(void)
{
	bool deletes_namespace = one_in(2);
	int placement = some_placement();

	for (int i = 0; i < OBJECTS; i++) {
		struct sim_object object = fleet_object(i);

		if (!object.exists || catalog[i].placement != placement ||
		    (catalog[i].kind == SIM_NAMESPACE) != deletes_namespace)
			continue;
		object.exists = object.is_terminating = deletes_namespace;
		operator_write_object(i, object);
	}
}

static void move_object(void)
{
	for (int i = 0; i < OBJECTS; i++) {
		struct sim_object object = fleet_object(i);

		object.is_moved = !object.is_moved;
		if (object.exists && catalog[i].is_movable)
			operator_write_object(i, object);
	}
}

static struct placement_model some_spec(void)
{
	struct placement_model model = {.exists = true};

	model.has_stages = !one_in(4);
	model.soaks = one_in(3);
	model.is_manual = one_in(3);
	model.replaces_existing = one_in(3);
	model.selector = one_in(2) ? SELECT_ALL : SELECT_SHOPS;
	model.max_concurrent = one_in(3);
	model.max_failed = one_in(world.is_unattended ? 2 : 4);
	model.min_ready_percent = one_in(4) ? 100 : 50;
	model.has_images = world.has_kubelets && !one_in(4);
	model.rolls_back = world.is_unattended && !one_in(4);
	model.soaks |= world.is_unattended && one_in(3);
	return model;
}

static void change_spec(void)
{
	int placement = some_placement();

	operator_write_placement(placement, some_spec());
}

static void break_placement(int placement)
{
	struct placement_model model = world.model.placements[placement];
	int how = below(4);

	model.exists &= how != 0;
	model.is_invalid |= how == 1;
	model.is_paused |= how == 2;
	model.selector = how == 3 ? SELECT_NOTHING : model.selector;
	operator_write_placement(placement, model);
}

static void break_some_placement(void)
{
	break_placement(some_placement());
}

static void repair_placements(void)
{
	for (int i = 0; i < PLACEMENTS; i++) {
		struct placement_model model = world.model.placements[i];

		if (model.exists && !model.is_invalid && !model.is_paused &&
		    model.selector != SELECT_NOTHING)
			continue;
		model.exists = true;
		model.is_invalid = model.is_paused = false;
		model.selector = SELECT_SHOPS;
		operator_write_placement(i, model);
	}
}

/* The first site remains a canary, so that most rollouts can proceed. */
static void relabel(const struct sim_site *site)
{
	struct site_model model = world.model.sites[site->index];

	if (!site->index || one_in(5))
		model.city = 1 + below(GOOD_VALUES);
	else if (!model.is_shop || one_in(3))
		model.is_shop = !model.is_shop;
	else
		model.is_canary = !model.is_canary;
	operator_write_site(site, model);
}

static void relabel_some_site(void)
{
	relabel(some_site());
}

static void approve(void)
{
	for (int i = 0; i < PLACEMENTS; i++)
		operator_approve(i);
}

static void recover(void)
{
	recovery_run_command(some_placement());
}

static void reset_site(void)
{
	int placement = some_placement();

	operator_request(placement, some_site(), REQUEST_RESET);
}

/* The command is refused for sites that are selected. */
static void remove_from_sites(void)
{
	int placement = some_placement();

	EACH_SITE (site)
		if (!one_in(3))
			operator_request(placement, site, REQUEST_REMOVE);
}

/* The steps of an uninstallation rarely come together by chance. */
static void unselect_and_remove(void)
{
	struct sim_site *site = &world.sites[1 + below(world.site_count - 1)];
	struct site_model model = world.model.sites[site->index];

	model.is_shop = false;
	operator_write_site(site, model);
	site->is_cut |= one_in(2);
	operator_request(some_placement(), site, REQUEST_REMOVE);
	if (one_in(2))
		return;
	/* The operator has a change of mind. */
	model.is_shop = true;
	operator_write_site(site, model);
}

/* --- unattended rollouts ---------------------------------------------------------------------- */

static void change_window(void)
{
	struct sim_site *site = some_site();
	struct site_model model = world.model.sites[site->index];

	model.window = windows_choose();
	world_trace("  %s gets a window of kind %d", site->name, model.window.kind);
	operator_write_site(site, model);
}

/* Half of the time, the window is about to close. */
static void wait_for_window(void)
{
	const struct sim_site *site = some_site();
	int64_t ms = windows_wait_ms(site);

	if (ms && one_in(2))
		ms += world.model.sites[site->index].window.minutes * 60000 - below(8000);
	world_tick(ms);
}

static void approve_now(void)
{
	change_object();
	for (int i = 0; i < PLACEMENTS; i++)
		operator_approve_now(i);
}

static void skip_away(void)
{
	for (int i = 0; i < PLACEMENTS; i++)
		operator_skip_away(i);
}

static void replace_pods(void)
{
	struct sim_site *site = some_site();

	world_trace("  %s replaces Pods", site->name);
	site->pods_ready_ms = world.now_ms + below(one_in(4) ? 3 * DEADLINE_MS : SOAK_MS);
	site->reconciled = 0;
}

/* --- people at the sites ---------------------------------------------------------------------- */

static void edit_locally(void)
{
	struct sim_site *site = some_site();

	site_edit(site, below(OBJECTS), false);
}

static void take_over_locally(void)
{
	struct sim_site *site = some_site();
	int index = below(OBJECTS);

	if (one_in(3)) {
		site_delete(site, index);
		return;
	}
	site_claim_ownership(site, index);
	site_edit(site, index, true);
}

static void delete_receipt(void)
{
	struct sim_site *site = some_site();

	site_delete_receipt(site, some_placement());
}

static void change_version(void)
{
	struct sim_site *site = some_site();

	site_set_version(site, FLEET_MINOR - one_in(3));
}

/* --- choosing steps --------------------------------------------------------------------------- */

/* In runs with Helm, no step destroys the data of a site, so each hook must run exactly once. */
enum step_runs { ALL_RUNS, UNATTENDED, WITH_HELM, WITHOUT_HELM, UNATTENDED_HELM, WITH_HOLD, RARE };

/* A run leaves out each optional kind half of the time, so that the others reach deeper states. */
static const struct {
	void (*take)(void);
	int weight;
	bool is_optional;
	enum step_runs runs;
} kinds[] = {
	{change_object, 14, false, ALL_RUNS},
	{apply_manifests, 4, false, ALL_RUNS},
	{approve, 6, false, ALL_RUNS},
	{repair_placements, 4, false, ALL_RUNS},
	{repair_site, 10, false, ALL_RUNS},
	{repair_hub, 5, false, ALL_RUNS},
	{edit_locally, 6, false, ALL_RUNS},
	{relabel_some_site, 6, false, ALL_RUNS},
	{break_site, 5, false, ALL_RUNS},
	{set_bad_image, 3, true, ALL_RUNS},
	{delete_object, 4, true, WITHOUT_HELM},
	{change_selector, 1, true, WITHOUT_HELM},
	{delete_everything, 1, true, WITHOUT_HELM},
	{move_object, 4, true, WITHOUT_HELM},
	{change_spec, 2, true, ALL_RUNS},
	{break_some_placement, 2, true, ALL_RUNS},
	{reset_site, 2, true, ALL_RUNS},
	{remove_from_sites, 4, true, WITHOUT_HELM},
	{unselect_and_remove, 2, true, WITHOUT_HELM},
	{take_over_locally, 3, true, WITHOUT_HELM},
	{delete_receipt, 1, true, WITHOUT_HELM},
	{change_version, 2, true, ALL_RUNS},
	{fill_hub, 1, true, ALL_RUNS},
	{disturb_controller, 4, true, ALL_RUNS},
	{restart_server, 1, true, ALL_RUNS},
	{back_up_or_restore_hub, 3, true, ALL_RUNS},
	{back_up_or_restore_site, 4, true, WITHOUT_HELM},
	{change_window, 4, false, UNATTENDED},
	{wait_for_window, 4, false, UNATTENDED},
	{approve_now, 2, true, UNATTENDED},
	{skip_away, 5, true, UNATTENDED},
	{replace_pods, 4, true, UNATTENDED},
	{wait_calmly, 2, false, UNATTENDED},
	{release_good_and_bad, 4, false, UNATTENDED},
	{recover, 2, true, ALL_RUNS},
	{lose_one_release, 1, true, WITH_HELM},
	{lose_upgrades, 3, true, WITH_HELM},
	{miss_upgrade_and_fail, 2, true, UNATTENDED_HELM},
	{upgrade_at_dawn, 2, true, UNATTENDED_HELM},
	{upgrade_chart, 12, false, WITH_HELM},
	{wait_calmly, 3, false, WITH_HELM},
	{lose_release_and_decide, 1, false, WITH_HOLD},
	{lose_relapses, 1, false, RARE},
	{lose_change_of_dropped_object, 1, false, RARE},
	{lose_change_of_selector, 1, false, RARE},
	{keep_broken_image, 2, false, RARE},
};

#define REVEALING_WEIGHT 40
#define KINDS (sizeof(kinds) / sizeof(*kinds))

static int weights[KINDS], total_weight;

/* The search for one of these mistakes favors the step that can reveal it. */
static void (*const revealing[FLEET_MISTAKE_COUNT + 1])(void) = {
	[FLEET_MISTAKE_TWO_OWNERS] = move_object,
	[FLEET_MISTAKE_NO_CAS] = change_object,
	[FLEET_MISTAKE_EARLY_ANSWER] = change_object,
	[FLEET_MISTAKE_NO_FENCE] = change_object,
	[FLEET_MISTAKE_NO_RESTART] = lose_release_and_decide,
	[FLEET_MISTAKE_LOST_VALUE] = lose_change_of_dropped_object,
	[FLEET_MISTAKE_PRUNE_UNAPPROVED] = delete_object,
	[FLEET_MISTAKE_STEP_BACK] = relabel_some_site,
	[FLEET_MISTAKE_RECREATE_BY_UID] = delete_object,
	[FLEET_MISTAKE_RECREATE_UNAPPROVED] = change_selector,
	[FLEET_MISTAKE_NO_LINEAGE] = lose_upgrades,
	[FLEET_MISTAKE_NEWEST_ONLY] = lose_upgrades,
	[FLEET_MISTAKE_REPEAT_HOOKS] = lose_upgrades,
	[FLEET_MISTAKE_FOUND_ANSWER] = lose_one_release,
	[FLEET_MISTAKE_ANY_HOUR] = change_window,
	[FLEET_MISTAKE_FORGET_REJECTED] = release_good_and_bad,
	[FLEET_MISTAKE_RETRY_REJECTED] = release_good_and_bad,
	[FLEET_MISTAKE_UNDO_MIGRATION] = release_good_and_bad,
};

void steps_choose_run(void)
{
	enum fleet_mistake_number sought = world.plan->sought;

	if (sought == FLEET_MISTAKE_COUNT) {
		world.has_kubelets = world.plan->seed % 3 == 1;
		world.is_unattended = world.plan->seed % 2 == 0;
		world.has_helm = world.plan->seed % 5 >= 3;
		world.restores_hold = world.plan->seed % 7 < 3;
		world.has_rare_histories = world.plan->seed % 11 == 10 && !world.has_helm;
	}
	world.has_kubelets |= sought == FLEET_MISTAKE_NO_DOWNLOAD;
	for (size_t i = 0; i < KINDS; i++)
		if (kinds[i].take == revealing[sought]) {
			world.is_unattended = kinds[i].runs == UNATTENDED;
			world.has_helm = kinds[i].runs == WITH_HELM;
		}
}

void steps_begin(void)
{
	const bool applies[] = {true,
				world.is_unattended,
				world.has_helm,
				!world.has_helm,
				world.is_unattended && world.has_helm,
				world.restores_hold,
				world.has_rare_histories};
	bool has_windows = world.is_unattended && one_in(3);

	for (size_t i = 0; i < KINDS; i++) {
		weights[i] = kinds[i].is_optional && one_in(2) ? 0 : kinds[i].weight;
		weights[i] *= kinds[i].is_optional && one_in(6) ? 4 : 1;
		weights[i] *= applies[kinds[i].runs];
		if (kinds[i].take == revealing[world.plan->sought])
			weights[i] = REVEALING_WEIGHT;
		total_weight += weights[i];
	}
	EACH_SITE (site) {
		site_set_version(site, FLEET_MINOR);
		operator_write_site(
			site,
			(struct site_model){.is_shop = true,
					    .is_canary = !site->index || one_in(3),
					    .city = 1,
					    .window = has_windows ? windows_choose()
								  : (struct window_model){0}});
	}
	for (int i = 0; i < PLACEMENTS; i++) {
		operator_apply_manifests(i);
		operator_write_placement(i, some_spec());
	}
	if (world.has_helm)
		helm_begin();
	controller_start(0);
	if (one_in(2))
		controller_start(1);
}

void steps_take_one(void)
{
	size_t kind = 0;

	for (int at = below(total_weight); at >= weights[kind]; kind++)
		at -= weights[kind];
	kinds[kind].take();
}

void steps_interfere(const struct etcd_txn *txn)
{
	struct sim_site *site = some_site();
	int index = below(OBJECTS), how = below(8);

	for (size_t i = 0; txn && i < txn->put_count; i++)
		EACH_SITE (target) {
			struct bytes key = txn->puts[i].key;

			if (!slice_skip(&key, target->twin.prefix))
				continue;
			site = target;
			index = object_index(key) < 0 ? index : object_index(key);
		}
	world_trace("    between two requests:");
	if (how < 3)
		site_edit(site, index, false);
	else if (how == 3)
		relabel(site);
	else if (how == 4)
		change_object();
	/* Otherwise an edit crosses the transaction on the link. */
	if (how)
		servers_sync();
	for (int i = 0; i < CONTROLLERS && how > 3; i++)
		controller_turn(&world.controllers[i]);
}
