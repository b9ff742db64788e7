/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/fleet/controllers.h"

#include "tests/sim/fleet/invariants.h"
#include "tests/sim/fleet/readiness.h"
#include "tests/sim/fleet/servers.h"
#include "tests/sim/fleet/steps.h"
#include "tests/sim/fleet/windows.h"

#include <stdlib.h>

#define QUIET_MS 2000
#define STEPS_PER_TURN 4

static int64_t wall_ms(void *context)
{
	return world.now_ms + ((const struct sim_controller *)context)->skew_ms;
}

/* Only the steps of controllers are disturbed, and commands are not. */
static bool suffers(struct sim_controller *controller, unsigned n)
{
	if (!world.has_faults || !controller->is_stepping || !one_in(n))
		return false;
	controller->is_informed = false;
	world.last_fault_ms = world.now_ms;
	return true;
}

static void note_read(struct sim_controller *controller, struct bytes key, int64_t mod_revision)
{
	if (controller->reads && key_starts_with(key, FLEET_TWINS))
		json_object_setn_new(controller->reads, (const char *)key.data, key.size,
				     json_integer(mod_revision));
}

static bool store_read(void *context, const struct range_op *ranges, size_t count,
		       struct arena *arena, struct range_result *ret_results)
{
	struct sim_controller *controller = context;

	if (controller->has_crashed || suffers(controller, 200))
		return false;
	if (suffers(controller, 100))
		steps_interfere(NULL);
	readiness_update();
	for (size_t i = 0; i < count; i++) {
		struct range_result *result = &ret_results[i];

		if (store_range(world.hub.reader, &ranges[i], arena, result))
			return false;
		note_read(controller, ranges[i].key, 0);
		for (size_t j = 0; j < result->kv_count; j++)
			note_read(controller, result->kvs[j].key, result->kvs[j].mod_revision);
	}
	return true;
}

static bool conditions_hold(const struct etcd_txn *txn)
{
	return server_commit(&world.hub,
			     &(struct etcd_txn){.conditions = txn->conditions,
						.condition_count = txn->condition_count});
}

static bool deletes_fleet_object(const struct etcd_txn *txn)
{
	for (size_t i = 0; i < txn->delete_count; i++) {
		struct bytes key = txn->deletes[i];

		if (slice_skip(&key, FLEET_OBJECTS) && object_index(key) >= 0)
			return true;
	}
	return false;
}

static void apply(struct sim_controller *controller, struct fleet_commit *commit)
{
	if (world.is_hub_full && commit->txn.put_count) {
		count_path(PATH_FULL);
		world.last_fault_ms = world.now_ms;
		commit->result = FLEET_FAILED;
	} else if (!conditions_hold(&commit->txn)) {
		count_path(PATH_CONFLICT);
		commit->result = FLEET_CONFLICT;
	} else {
		if (controller->is_stepping)
			invariants_check_transaction(controller, &commit->txn);
		commit->revision = server_commit(&world.hub, &commit->txn);
		commit->result = FLEET_COMMITTED;
	}
	/* A controller that empties a namespace reads the result only in its next step. */
	controller->is_informed &=
		commit->result == FLEET_COMMITTED && !deletes_fleet_object(&commit->txn);
}

static void commit_one(struct sim_controller *controller, struct fleet_commit *commit)
{
	bool writes_twin =
		commit->txn.put_count && key_starts_with(commit->txn.puts[0].key, FLEET_TWINS);

	commit->result = FLEET_FAILED;
	if (!controller->has_crashed && suffers(controller, 60)) {
		world_trace("    %s crashes", controller->name);
		count_path(PATH_CRASH);
		controller->has_crashed = true;
	}
	if (controller->has_crashed || suffers(controller, 60))
		return;
	if (suffers(controller, writes_twin ? 8 : 20))
		steps_interfere(&commit->txn);
	apply(controller, commit);
	if (!suffers(controller, 30))
		return;
	/* The answer is lost, and the client may send the transaction again. */
	count_path(PATH_UNKNOWN);
	if (one_in(2))
		apply(controller, commit);
	else
		commit->result = FLEET_FAILED;
}

static void store_commit(void *context, struct fleet_commit *commits, size_t count)
{
	size_t first = (size_t)below((int)count);

	for (size_t i = 0; i < count; i++)
		commit_one(context, &commits[(first + i) % count]);
}

static struct fleet_controller *make(struct sim_controller *controller, const char *only_site)
{
	const struct fleet_config config = {.store = &controller->store,
					    .rules = world.rules,
					    .kubernetes_minor = FLEET_MINOR,
					    .quiet_ms = QUIET_MS,
					    .txn_objects_max = world.txn_objects_max,
					    .zones = windows_zones,
					    .only_site = only_site};
	struct fleet_controller *made;

	controller->clock = (struct clock){.wall_ms = wall_ms, .context = controller};
	controller->store = (struct fleet_store){.context = controller,
						 .clock = &controller->clock,
						 .read = store_read,
						 .commit = store_commit};
	made = fleet_controller_new(&config);
	if (!made)
		abort();
	return made;
}

struct fleet_controller *controllers_new_command(const char *site)
{
	static struct sim_controller command;

	return make(&command, site);
}

void controller_stop(int index)
{
	fleet_controller_free(world.controllers[index].controller);
	json_decref(world.controllers[index].reads);
	world.controllers[index] = (struct sim_controller){0};
}

void controller_start(int index)
{
	struct sim_controller *controller = &world.controllers[index];

	controller_stop(index);
	*controller = (struct sim_controller){.name = index ? "controller 2" : "controller 1",
					      .skew_ms = index ? CLOCK_SKEW_MS : 0,
					      .watched = world.changes.count,
					      .reads = json_object()};
	readiness_note_start(controller);
	controller->controller = make(controller, NULL);
}

static void report_changes(struct sim_controller *controller)
{
	size_t end = world.changes.count;

	if (controller->is_lagging)
		end = controller->watched + (end > controller->watched && one_in(2));
	else if (controller->has_gap)
		fleet_controller_reload(controller->controller);
	controller->has_gap &= controller->is_lagging;
	for (; controller->watched < end; controller->watched++)
		fleet_controller_notify(controller->controller,
					bytes_of_string(world.changes.items[controller->watched]));
	controller->is_informed = end == world.changes.count && !controller->has_gap;
}

void controller_turn(struct sim_controller *controller)
{
	enum fleet_step step = FLEET_STEP_BUSY;

	if (!controller->controller || controller->is_stepping)
		return;
	for (int i = 1 + below(STEPS_PER_TURN); i && step == FLEET_STEP_BUSY; i--) {
		report_changes(controller);
		json_object_clear(controller->reads);
		controller->is_stepping = true;
		step = fleet_controller_step(controller->controller);
		controller->is_stepping = false;
		if (controller->has_crashed) {
			controller_start((int)(controller - world.controllers));
			return;
		}
		if (step == FLEET_STEP_IDLE && controller->is_informed)
			invariants_check_idle(controller);
	}
}
