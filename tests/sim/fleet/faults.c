/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/fleet/faults.h"

#include "tests/sim/fleet/controllers.h"
#include "tests/sim/fleet/invariants.h"
#include "tests/sim/fleet/recovery.h"
#include "tests/sim/fleet/servers.h"

void break_site(void)
{
	struct sim_site *site = some_site();
	int how = below(5);

	site->is_cut |= how < 2;
	site->is_stalled |= how == 2 || how == 3;
	site->is_manager_down |= how == 4;
	world_trace("  %s %s", site->name,
		    how < 2   ? "is disconnected"
		    : how < 4 ? "has a stalled link"
			      : "loses its controller manager");
}

void repair_site(void)
{
	struct sim_site *site = some_site();

	world_trace("  %s is repaired", site->name);
	site->is_cut = site->is_stalled = site->is_manager_down = false;
	site_approve_held_changes(site);
	invariants_note_approval(site);
}

void fill_hub(void)
{
	world_trace("  the hub is full");
	world.is_hub_full = true;
}

void disturb_controller(void)
{
	int index = below(CONTROLLERS);
	struct sim_controller *controller = &world.controllers[index];

	if (!controller->controller) {
		world_trace("  controller %d starts", index + 1);
		controller_start(index);
	} else if (one_in(2)) {
		world_trace("  controller %d stops", index + 1);
		controller_stop(index);
	} else {
		world_trace("  the watch of controller %d lags", index + 1);
		controller->is_lagging = true;
	}
}

void repair_hub(void)
{
	world_trace("  the hub has room, and the watches catch up");
	world.is_hub_full = false;
	for (int i = 0; i < CONTROLLERS; i++)
		world.controllers[i].is_lagging = false;
	if (!world.controllers[0].controller)
		controller_start(0);
}

void restart_server(void)
{
	struct sim_site *site = one_in(2) ? some_site() : NULL;

	world_trace("  %s restarts", site ? site->name : "the hub");
	server_restart(site ? &site->server : &world.hub);
}

void back_up_or_restore_hub(void)
{
	if (!world.hub.backup || one_in(3))
		recovery_back_up_hub();
	else
		recovery_restore_hub();
}

void back_up_or_restore_site(void)
{
	struct sim_site *site = &world.sites[below(2)];
	bool rolls_back = one_in(2);
	bool is_held[OBJECTS];

	if (!site->server.backup || one_in(3)) {
		world_trace("  %s is backed up", site->name);
		server_back_up(&site->server);
		return;
	}
	world_trace("  %s is restored%s", site->name,
		    rolls_back ? " with the policy rollback" : "");
	count_path(PATH_SITE_RESTORE);
	server_restore(&site->server, rolls_back);
	site->reconciled = 0;
	/* A rollback leaves out the objects whose changes were held at the time of the backup. */
	site_find_held_objects(site, is_held);
	for (int i = 0; rolls_back && i < OBJECTS; i++)
		if (is_held[i])
			invariants_note_takeover(site, i);
	invariants_note_restore(site);
}
