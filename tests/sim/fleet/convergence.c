/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/fleet/convergence.h"

#include "sync/kube/site_card.h"
#include "tests/sim/fleet/advice.h"
#include "tests/sim/fleet/controllers.h"
#include "tests/sim/fleet/helm.h"
#include "tests/sim/fleet/kubelets.h"
#include "tests/sim/fleet/local_changes.h"
#include "tests/sim/fleet/operator.h"
#include "tests/sim/fleet/servers.h"
#include "tests/sim/fleet/sites.h"
#include "tests/sim/fleet/windows.h"

#include <stdio.h>

#define ROUNDS_MAX 150 /* A site that kept crashing must stay ready for ten minutes. */
#define TICKS_PER_ROUND 4
#define TICK_MS 2000

static char problem[FLEET_MESSAGE_BYTES]; /* why the fleet has not converged */

static bool has_state(const struct sim_site *site, int placement, const char *state)
{
	json_t *object = hub_json(FLEET_OBJECTS SITE_CARDS, site->name);
	const char *found = state_label(object, placement);
	bool has = !strcmp(found, state);

	message_set(problem, "%s is %s for %s", site->name, found, placement_names[placement]);
	json_decref(object);
	return has;
}

static bool is_complete(int placement)
{
	json_t *object = hub_json(FLEET_OBJECTS PLACEMENT_KEYS, placement_names[placement]);
	bool is = object_json_is(object, "status.phase", "Complete");

	message_set(problem, "%s is %s: %s", placement_names[placement],
		    object_json_text(object, "status.phase"),
		    object_json_text(object, "status.message"));
	json_decref(object);
	return is;
}

static bool has_objects(const struct sim_site *site)
{
	for (int i = 0; i < OBJECTS; i++) {
		struct sim_object wanted = fleet_object(i), found = end_object(&site->edge, i);

		message_set(problem, "%s at %s is %d,%d instead of %d,%d", catalog[i].key,
			    site->name, found.fields[0], found.fields[1], wanted.fields[0],
			    wanted.fields[1]);
		if (!found.exists || !object_has_same_fields(&wanted, &found))
			return false;
		message_set(problem, "the fleet's %s has no status", catalog[i].key);
		if (wanted.health != HEALTH_READY)
			return false;
	}
	return true;
}

static bool has_values(const struct sim_site *site, int placement)
{
	struct workspace work;
	char key[64];
	int city;

	snprintf(key, sizeof(key), "configmaps/%s/site", placement_names[placement]);
	workspace_init(&work);
	city = object_data(server_get(&work, &site->server, site->edge.prefix, key).value, "CITY");
	workspace_fini(&work);
	message_set(problem, "%s at %s has old values", key, site->name);
	return city == world.model.sites[site->index].city;
}

/* With `is_exact`, the sites that are connected must have no local changes. */
static bool has_converged(bool is_exact)
{
	for (int i = 0; i < PLACEMENTS; i++) {
		if (!is_complete(i))
			return false;
		EACH_SITE (site)
			if (!site->is_cut &&
			    (!(has_state(site, i, "Ready") ||
			       (!is_exact && has_state(site, i, "Modified"))) ||
			     (is_exact && (!has_values(site, i) || (!i && !has_objects(site))))))
				return false;
	}
	message_set(problem, "Helm does not finish");
	return helm_is_done();
}

static void pass_round(void)
{
	for (int i = 0; i < TICKS_PER_ROUND; i++)
		world_tick(TICK_MS);
}

static void wait_for_window(void)
{
	EACH_SITE (site)
		for (int i = 0; i < PLACEMENTS; i++)
			if (windows_wait_ms(site) && has_state(site, i, "Scheduled")) {
				world_tick(windows_wait_ms(site));
				return;
			}
}

static void converge(const char *invariant, bool is_exact)
{
	for (int round = 0; round < ROUNDS_MAX; round++) {
		pass_round();
		if (has_converged(is_exact))
			return;
		for (int i = 0; i < PLACEMENTS; i++)
			advice_follow(i);
		EACH_SITE (site)
			site_repeat_version(site);
		if (round % 2)
			wait_for_window();
	}
	has_converged(is_exact);
	world_fail(invariant, "%s", problem);
}

static void repair_everything(void)
{
	world.has_faults = world.is_hub_full = world.is_loss_unnoticed = false;
	helm_publish_correction();
	for (int i = 0; i < CONTROLLERS; i++)
		world.controllers[i].is_lagging = false;
	if (!world.controllers[0].controller)
		controller_start(0);
	EACH_SITE (site) {
		struct site_model model = world.model.sites[site->index];

		site->is_cut = site->is_stalled = site->is_manager_down = false;
		site_set_version(site, FLEET_MINOR);
		site->pods_ready_ms = 0;
		if (model.window.kind != DAILY)
			model.window.kind = ALWAYS;
		model.is_shop = true;
		model.is_canary = !site->index;
		operator_write_site(site, model);
	}
	for (int i = 0; i < PLACEMENTS; i++) {
		struct placement_model model = world.model.placements[i];

		model.exists = true;
		model.is_invalid = model.is_paused = false;
		model.selector = SELECT_ALL;
		model.min_ready_percent = 50;
		operator_write_placement(i, model);
		operator_apply_manifests(i);
	}
}

/* The manual says to keep or reset the change at a site that is Modified. */
static void reset_modified_sites(void)
{
	EACH_SITE (site)
		for (int i = 0; i < PLACEMENTS; i++)
			if (has_state(site, i, "Modified"))
				operator_request(i, site, REQUEST_RESET);
}

/* A disconnected site does not hold up a rollout, and catches up afterwards. */
static void roll_out_without_one_site(void)
{
	struct sim_site *absent = &world.sites[world.site_count - 1];
	struct sim_object object = fleet_object(WEB);

	world_trace("  %s is disconnected", absent->name);
	absent->is_cut = true;
	object.fields[0] = GOOD_VALUES + 1;
	operator_write_object(WEB, object);
	converge("away", true);
	world_trace("  %s is connected", absent->name);
	absent->is_cut = false;
	converge("converge", true);
}

static bool has_late_site_object(void)
{
	EACH_SITE (site)
		if (world.model.sites[site->index].held != site_held_changes(site))
			return true;
	return false;
}

static void check_silence(void)
{
	size_t changes;

	/* The hub updates a Site's count of held changes at a random time. */
	for (int round = 0; round < ROUNDS_MAX && has_late_site_object(); round++)
		pass_round();
	pass_round();
	changes = world.changes.count;
	for (int i = 0; i < CONTROLLERS; i++)
		controller_start(i);
	pass_round();
	world_tick(2 * DEADLINE_MS);
	pass_round();
	for (; changes < world.changes.count; changes++) {
		const char *key = world.changes.items[changes];

		if (!key_starts_with(bytes_of_string(key), FLEET_REVISIONS)) /* unused ones */
			world_fail("F5", "new controllers write %s in a converged fleet", key);
	}
}

/* Each revision needs one holder, because all Deployments run on all nodes. */
static void check_holders(void)
{
	EACH_SITE (site)
		for (int i = 0; i < OBJECTS; i++) {
			int placement = catalog[i].placement;

			if (catalog[i].kind == SIM_DEPLOYMENT &&
			    world.model.placements[placement].has_images &&
			    (!kubelets_hold(&site->edge, placement, fleet_object(i).fields[0]) ||
			     kubelets_count_holders(&site->edge, placement) > 2))
				world_fail("F11", "%s has the wrong holders for %s", site->name,
					   catalog[i].key);
		}
}

void convergence_check(void)
{
	world_trace("the faults stop");
	world_pass_calmly(world.is_unattended ? 3 : 0);
	repair_everything();
	converge("converge", false);
	local_changes_check();
	world_trace("local changes are reset");
	reset_modified_sites();
	converge("converge", true);
	local_changes_check();
	roll_out_without_one_site();
	check_silence();
	check_holders();
}
