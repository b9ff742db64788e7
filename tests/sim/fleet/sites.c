/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/fleet/sites.h"

#include "tests/sim/fleet/helm.h"
#include "tests/sim/fleet/history.h"
#include "tests/sim/fleet/invariants.h"
#include "tests/sim/fleet/local_changes.h"
#include "tests/sim/fleet/operator.h"
#include "tests/sim/fleet/servers.h"

#define CRASH_MS 5000 /* A crashing Pod runs and waits for so long in turn. */

static void write_status(struct sim_site *site, const char *prefix, const char *key,
			 enum sim_health health)
{
	struct workspace work;
	struct kv old;

	workspace_init(&work);
	old = server_get(&work, &site->server, prefix, key);
	server_put(&site->server, old.key, object_with_status(&work, old.value, health));
	workspace_fini(&work);
}

static enum sim_health health_of(const struct sim_site *site, int index, int image)
{
	bool is_replaced = index != DATABASE && world.now_ms < site->pods_ready_ms;

	if (image == IMAGE_FAILS || (is_replaced && site->do_pods_fail))
		return HEALTH_FAILED;
	if (image == IMAGE_HANGS || (image == IMAGE_CRASHES && world.now_ms / CRASH_MS % 2) ||
	    is_replaced)
		return HEALTH_PROGRESSING;
	return HEALTH_READY;
}

/* Returns whether the object needs another turn. */
static bool reconcile_object(struct sim_site *site, int index)
{
	struct sim_object object = end_object(&site->edge, index);
	enum sim_health health = health_of(site, index, object.fields[0]);

	if (object.is_terminating) {
		if (one_in(3))
			apiserver_write(&site->server, site->edge.prefix, index,
					(struct sim_object){0});
		return true;
	}
	if (!object.exists || catalog[index].kind != SIM_DEPLOYMENT)
		return false;
	if (object.observed == object.generation && object.health == health)
		return object.fields[0] == IMAGE_CRASHES || world.now_ms < site->pods_ready_ms;
	if (object.fields[0] == IMAGE_CUTS_LINK && world.has_faults && !site->is_cut) {
		world_trace("    the new image cuts %s off", site->name);
		site->is_cut = true;
	}
	if (one_in(3))
		health = HEALTH_PROGRESSING;
	world_trace("    %s: %s is %sready", site->name, catalog[index].key,
		    health == HEALTH_READY ? "" : "not ");
	write_status(site, site->edge.prefix, catalog[index].key, health);
	return true;
}

void site_reconcile(struct sim_site *site)
{
	bool is_busy = false;

	if (site->is_manager_down || site->reconciled == store_head(site->server.store))
		return;
	for (int i = 0; i < PLACEMENTS; i++) {
		struct receipt receipt = end_receipt(&site->edge, i);

		if (receipt.observed == receipt.generation)
			continue;
		world_trace("    %s answers generation %lld of %s", site->name,
			    (long long)receipt.generation, placement_names[i]);
		write_status(site, "/registry/" RECEIPT_KEYS, placement_names[i], HEALTH_READY);
		invariants_note_answer(site, i);
	}
	for (int i = 0; i < OBJECTS; i++)
		is_busy |= reconcile_object(site, i);
	if (world.has_helm)
		is_busy |= helm_run_site(site);
	site->reconciled = is_busy ? 0 : store_head(site->server.store);
}

void site_check_held_changes(struct sim_site *site)
{
	if (!site->is_connected || (world.has_faults && one_in(3) != site->checks_late))
		return;
	held_check_at_site(&site->edge.held_check, site->edge.engine, site->edge.peer);
}

/* --- people ----------------------------------------------------------------------------------- */

void site_edit(struct sim_site *site, int index, bool may_create)
{
	struct sim_object object = end_object(&site->edge, index);
	int field = below(FIELDS);

	if (catalog[index].kind == SIM_NAMESPACE || object.is_terminating ||
	    (!object.exists && !may_create) || (world.has_helm && index == SETTINGS))
		return;
	if (!object.exists) {
		object = (struct sim_object){.exists = true, .fields = {1, 1}};
		invariants_note_takeover(site, index);
	}
	if (catalog[index].kind == SIM_DEPLOYMENT)
		histories[site->index].edited_ms = world.now_ms;
	local_change_forget(object.fields[field]);
	object.fields[field] = local_change_new(site, index, field);
	world_trace("  %s: %s = %d,%d", site->name, catalog[index].key, object.fields[0],
		    object.fields[1]);
	apiserver_write(&site->server, site->edge.prefix, index, object);
}

void site_claim_ownership(struct sim_site *site, int index)
{
	struct sim_object object = end_object(&site->edge, index);

	if (catalog[index].kind == SIM_NAMESPACE || !object.exists)
		return;
	world_trace("  %s: %s gets the annotation owner=site", site->name, catalog[index].key);
	object.is_site_owned = true;
	invariants_note_takeover(site, index);
	apiserver_write(&site->server, site->edge.prefix, index, object);
}

void site_delete(struct sim_site *site, int index)
{
	struct sim_object object = end_object(&site->edge, index);

	if (catalog[index].kind == SIM_NAMESPACE || !object.exists)
		return;
	world_trace("  %s: %s is deleted", site->name, catalog[index].key);
	for (int i = 0; i < FIELDS; i++)
		local_change_forget(object.fields[i]);
	invariants_note_takeover(site, index);
	object.exists = object.is_terminating = catalog[index].has_finalizer;
	apiserver_write(&site->server, site->edge.prefix, index, object);
}

void site_delete_receipt(struct sim_site *site, int placement)
{
	struct workspace work;

	world_trace("  %s: the receipt of %s is deleted", site->name, placement_names[placement]);
	invariants_note_lost_receipt(site);
	workspace_init(&work);
	server_put(
		&site->server,
		workspace_format(&work, "/registry/" RECEIPT_KEYS "%s", placement_names[placement]),
		BYTES_LITERAL(""));
	workspace_fini(&work);
}

void site_set_version(struct sim_site *site, int minor)
{
	struct workspace work;

	world_trace("  %s runs Kubernetes 1.%d", site->name, minor);
	site->minor = minor;
	workspace_init(&work);
	server_put(&site->server, BYTES_LITERAL("/registry/minions/node"),
		   object_node(&work, minor));
	workspace_fini(&work);
}

void site_repeat_version(struct sim_site *site)
{
	struct workspace work;
	bool is_reported;

	workspace_init(&work);
	is_reported =
		bytes_equal(server_get(&work, &site->server, "/registry/", "minions/node").value,
			    object_node(&work, site->minor));
	workspace_fini(&work);
	if (!is_reported)
		site_set_version(site, site->minor);
}
