/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/fleet/operator.h"

#include "sync/fleet/commands.h"
#include "sync/kube/site_card.h"
#include "tests/sim/fleet/controllers.h"
#include "tests/sim/fleet/invariants.h"
#include "tests/sim/fleet/servers.h"
#include "tests/sim/fleet/stages.h"
#include "tests/sim/fleet/windows.h"

#include <stdio.h>

struct sim_object fleet_object(int index)
{
	return end_object(&(struct link_end){.server = &world.hub, .prefix = FLEET_OBJECTS}, index);
}

struct sim_job fleet_job(enum sim_job_kind kind)
{
	return job_decode(hub_json(FLEET_OBJECTS, job_keys[kind]));
}

json_t *hub_json(const char *prefix, const char *name)
{
	return server_json(&world.hub, prefix, name);
}

const char *state_label(const json_t *site, int placement)
{
	const char *state;
	char label[64];

	snprintf(label, sizeof(label), PLACEMENT_STATE_LABEL "%s", placement_names[placement]);
	state = json_string_value(json_object_get(object_json_at(site, "metadata.labels"), label));
	return state ? state : "unlabelled";
}

struct rollout hub_rollout(int placement)
{
	struct rollout rollout;
	struct workspace work;

	workspace_init(&work);
	rollout_read(
		server_get(&work, &world.hub, FLEET_ROLLOUTS, placement_names[placement]).value,
		&rollout);
	workspace_fini(&work);
	return rollout;
}

/* --- objects ---------------------------------------------------------------------------------- */

void apiserver_write(struct server *server, const char *prefix, int index, struct sim_object object)
{
	const char *manager = server == &world.hub ? "kubectl-apply" : "kubectl-edit";
	struct workspace work;
	struct kv old;

	workspace_init(&work);
	old = server_get(&work, server, prefix, catalog[index].key);
	snprintf(object.uid, sizeof(object.uid), "%08d-0000-4000-8000-000000000000", ++world.uids);
	server_put(server, old.key,
		   object.exists
			   ? object_encode(&work, index, old.value, &object, manager, world.now_ms)
			   : BYTES_LITERAL(""));
	workspace_fini(&work);
}

void operator_write_object(int index, struct sim_object object)
{
	if (world.is_hub_full)
		return;
	if (object.exists && !object.is_terminating)
		world_trace("  fleet: %s = %d,%d%s", catalog[index].key, object.fields[0],
			    object.fields[1], object.is_moved ? ", for the other Placement" : "");
	else
		world_trace("  fleet: %s is deleted", catalog[index].key);
	world.changed_ms = world.now_ms;
	if (object.is_moved)
		invariants_note_move();
	apiserver_write(&world.hub, FLEET_OBJECTS, index, object);
}

void operator_apply_manifests(int placement)
{
	bool is_of_chart = world.has_helm && !placement;

	for (int i = 0; i < OBJECTS; i++) {
		struct sim_object object = fleet_object(i);
		int value = catalog[i].kind != SIM_NAMESPACE;

		if (catalog[i].placement != placement)
			continue;
		if (object.is_terminating)
			return;
		if (!object.exists)
			object = (struct sim_object){.exists = true,
						     .is_of_chart = is_of_chart && value,
						     .fields = {value, value}};
		else if (object.fields[0] >= IMAGE_FAILS && !is_of_chart)
			object.fields[0] = 1;
		else
			continue;
		operator_write_object(i, object);
	}
}

/* --- Placements and Sites --------------------------------------------------------------------- */

static json_t *make_stage(const char *name, const struct placement_model *model)
{
	return json_pack("{ss si si so}", "name", name, "maxConcurrent", model->max_concurrent,
			 "maxFailed", model->max_failed, "minReady",
			 json_sprintf("%d%%", model->min_ready_percent));
}

static json_t *make_spec(const struct placement_model *model)
{
	json_t *selector = model->selector == SELECT_ALL
				   ? json_object()
				   : json_pack("{s{ss}}", "matchLabels", "type",
					       model->selector == SELECT_SHOPS ? "shop" : "shpo");
	json_t *stages = json_array(),
	       *last = make_stage(model->has_stages ? "rest" : "all", model);

	if (model->has_stages) {
		json_t *canary = make_stage("canary", model);

		json_object_set_new(canary, "siteSelector",
				    json_pack("{s{ss}}", "matchLabels", "ring", "canary"));
		json_object_set_new(canary, "soak",
				    json_sprintf("%ds", model->soaks ? SOAK_MS / 1000 : 0));
		json_array_append_new(stages, canary);
		if (model->is_manual)
			json_object_set_new(last, "approval", json_string("Manual"));
	}
	json_array_append_new(stages, last);
	return json_pack(
		"{ss* so* so so sb ss so}", "onFailure", model->rolls_back ? "RollBack" : NULL,
		"images", model->has_images ? json_pack("{ss}", "deadline", "1m") : NULL,
		"siteSelector", selector, "stages", stages, "paused", model->is_paused, "existing",
		model->replaces_existing ? "Replace" : "Block", "progressDeadline",
		model->is_invalid ? json_string("soon") : json_sprintf("%ds", DEADLINE_MS / 1000));
}

void operator_write_placement(int placement, struct placement_model model)
{
	const char *name = placement_names[placement];
	json_t *old, *object = NULL;

	if (world.is_hub_full)
		return;
	world.model.placements[placement] = model;
	old = hub_json(FLEET_OBJECTS PLACEMENT_KEYS, name);
	if (model.exists)
		object = json_pack("{ss ss s{ss sI} so sO*}", "apiVersion", "kedge.dev/v1alpha1",
				   "kind", "Placement", "metadata", "name", name, "generation",
				   (json_int_t)object_json_integer(old, "metadata.generation") + 1,
				   "spec", make_spec(&model), "status",
				   json_object_get(old, "status"));
	if (world.plan->is_traced) {
		char text[1024] = "is deleted";

		if (object)
			json_dumpb(json_object_get(object, "spec"), text, sizeof(text) - 1,
				   JSON_COMPACT);
		world_trace("  fleet: Placement %s %s", name, text);
	}
	server_put_json(&world.hub, FLEET_OBJECTS PLACEMENT_KEYS, name, object);
	json_decref(old);
}

void operator_write_site(const struct sim_site *site, struct site_model model)
{
	const char *type = model.is_shop ? "shop" : "depot";
	const char *ring = model.is_canary ? "canary" : "main";
	const char *state = card_states[model.is_away ? CARD_AWAY : CARD_IN_SYNC];
	json_t *old, *labels;

	if (world.is_hub_full)
		return;
	world.model.sites[site->index] = model;
	world_trace("  fleet: Site %s is %s, %s, %s, city %d, %lld held", site->name, type, ring,
		    state, model.city, (long long)model.held);
	old = hub_json(FLEET_OBJECTS SITE_CARDS, site->name);
	labels = old ? json_incref(object_json_at(old, "metadata.labels")) : json_object();
	json_object_update_new(labels, json_pack("{ss ss}", "type", type, "ring", ring));
	server_put_json(&world.hub, FLEET_OBJECTS SITE_CARDS, site->name,
			json_pack("{ss ss s{ss so s{so* so}} s{ss sI s[{ss ss}]}}", "apiVersion",
				  "kedge.dev/v1alpha1", "kind", "Site", "metadata", "name",
				  site->name, "labels", labels, "annotations", WINDOW_ANNOTATION,
				  windows_annotation(model.window), "values.kedge.dev/CITY",
				  json_sprintf("%d", model.city), "status", "state", state,
				  "heldAtSite", (json_int_t)model.held, "conditions", "type",
				  "Healthy", "status", "True"));
	json_decref(old);
}

/* --- commands --------------------------------------------------------------------------------- */

void operator_approve(int placement)
{
	struct fleet_controller *command = controllers_new_command("");
	char message[FLEET_MESSAGE_BYTES];

	if (fleet_approve(command, placement_names[placement], NULL, APPROVE_NEXT, message)) {
		struct rollout rollout = hub_rollout(placement);

		world_trace("  approve %s: %s", placement_names[placement], message);
		count_path(PATH_APPROVAL);
		if (strstr(message, "removals"))
			TEXT_SET(world.model.approved_removals[placement], rollout.pending);
		else
			world.model.is_stage_approved[placement] = true;
	}
	fleet_controller_free(command);
}

void operator_approve_now(int placement)
{
	struct fleet_controller *command = controllers_new_command("");
	char message[FLEET_MESSAGE_BYTES];

	if (fleet_approve(command, placement_names[placement], NULL, APPROVE_NOW, message)) {
		world_trace("  approve %s --now: %s", placement_names[placement], message);
		if (sscanf(message, "Revision %10s", world.model.urgent[placement]) != 1)
			world_fail("F13", "the approval names no revision: %s", message);
	}
	fleet_controller_free(command);
}

void operator_skip_away(int placement)
{
	struct fleet_controller *command = controllers_new_command("");
	char message[FLEET_MESSAGE_BYTES];

	if (fleet_approve(command, placement_names[placement], NULL, APPROVE_SKIP_AWAY, message)) {
		world_trace("  approve %s --skip-away: %s", placement_names[placement], message);
		count_path(PATH_SKIP);
		for (int i = 0; i < 3; i++)
			world.model.skips_away[placement][i] |=
				strstr(message, stage_names[i]) != NULL;
	}
	fleet_controller_free(command);
}

void operator_request(int placement, const struct sim_site *site, enum receipt_request request)
{
	struct fleet_controller *command = controllers_new_command(site->name);
	char message[FLEET_MESSAGE_BYTES];

	if (fleet_request(command, placement_names[placement], request, message)) {
		world_trace("  %s %s at %s", request == REQUEST_RESET ? "reset" : "remove",
			    placement_names[placement], site->name);
		invariants_note_request(site, placement, request);
	}
	fleet_controller_free(command);
}
