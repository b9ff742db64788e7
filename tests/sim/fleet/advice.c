/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/fleet/advice.h"

#include "tests/sim/fleet/helm.h"
#include "tests/sim/fleet/history.h"
#include "tests/sim/fleet/invariants.h"
#include "tests/sim/fleet/operator.h"
#include "tests/sim/fleet/recovery.h"
#include "tests/sim/fleet/servers.h"
#include "tests/sim/fleet/sites.h"

/* The message begins with the object's key. */
static void delete_named_object(struct sim_site *site, const char *message)
{
	int index = object_index(slice_until(bytes_of_string(message), ' '));

	/* Only a restored hub can lack the approval for a change of a selector. */
	if (index >= 0 && world.hub.backup && histories[site->index].was_restored)
		site_delete(site, index);
}

static void reset_once(int placement, const struct sim_site *site, const char *state)
{
	struct receipt receipt = end_receipt(&site->twin, placement);

	if ((receipt.request != REQUEST_RESET || receipt.applying[0]) &&
	    (strcmp(state, "Blocked") != 0 || invariants_may_be_blocked(site)))
		operator_request(placement, site, REQUEST_RESET);
}

static void follow_site_advice(int placement, struct sim_site *site, const json_t *problem)
{
	const char *message = object_json_text(problem, "message");

	if (strstr(message, "kedge pending list") || strstr(message, "pending approval")) {
		site_approve_held_changes(site);
		invariants_note_approval(site);
	}
	if (strstr(message, "delete the object at the site"))
		delete_named_object(site, message);
	if (strstr(message, "kedge fleet reset"))
		reset_once(placement, site, object_json_text(problem, "state"));
}

static bool advises(const json_t *status, const char *text)
{
	const json_t *problem;
	size_t i;

	json_array_foreach(json_object_get(status, "problems"), i, problem)
	{
		if (strstr(object_json_text(problem, "message"), text))
			return true;
	}
	return strstr(object_json_text(status, "message"), text);
}

void advice_follow(int placement)
{
	json_t *object = hub_json(FLEET_OBJECTS PLACEMENT_KEYS, placement_names[placement]);
	const json_t *status = json_object_get(object, "status"), *problem;
	size_t i;

	operator_apply_manifests(placement);
	if (object_json_is(status, "phase", "NeedsApproval"))
		operator_approve(placement);
	/* Outside a recovery, a rollout must complete without leaving sites out. */
	if (object_json_is(status, "phase", "NeedsRecovery") && advises(status, "--skip-away"))
		operator_skip_away(placement);
	if (!placement && advises(status, "do not let Helm wait"))
		helm_stop_waiting();
	if (advises(status, "kedge fleet recover"))
		recovery_run_command(placement);
	json_array_foreach(json_object_get(status, "problems"), i, problem)
	{
		EACH_SITE (site)
			if (object_json_is(problem, "site", site->name))
				follow_site_advice(placement, site, problem);
	}
	json_decref(object);
}
