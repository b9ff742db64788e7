/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/doctor/limit_check.h"

#include "deploy/machine/doctor/doctor.h"
#include "deploy/machine/doctor/verdict.h"
#include "sync/core/object/object_json.h"
#include "sync/fleet/layout.h"

#define UNPROTECTED \
	"/api/v1/namespaces?labelSelector=" POD_SECURITY_LABEL "+notin+(baseline,restricted)"

bool limit_read(const struct config *config, char list[HUB_LIMIT_BYTES])
{
	struct rules *rules = doctor_configured_rules(config);
	struct bytes found;

	list[0] = 0;
	if (!rules)
		return false;
	found = rules_gates_at(rules, 0)->hub_manages;
	if (found.size)
		snprintf(list, HUB_LIMIT_BYTES, "%.*s", (int)found.size, (const char *)found.data);
	rules_free(rules);
	return true;
}

/* The gate holds new workloads in such a namespace, but earlier ones can now create their Pods. */
static void check_labels(struct findings *findings, const struct kube_api *api, const char *list)
{
	json_t *answer = kube_api_get(api, UNPROTECTED), *items = json_object_get(answer, "items");

	if (!answer)
		findings_say(findings, FINDING_UNKNOWN, "hub-manages",
			     "run `kubectl get namespaces --show-labels`",
			     "the Pod Security levels were not checked, because the namespaces "
			     "cannot be listed");
	for (size_t i = 0; i < json_array_size(items); i++) {
		const char *name = object_json_text(json_array_get(items, i), "metadata.name");

		if (!strcmp(name, RECEIPT_NAMESPACE) ||
		    rules_lists_namespace(bytes_of_string(list), bytes_of_string(name)))
			findings_report(
				findings,
				VERDICT(MACHINE_CHECK, "hub-manages", GRACE_CHANGE_S,
					"run `kubectl label --overwrite namespace "
					"NAME " POD_SECURITY_LABEL "=baseline`"),
				"the hub manages the namespace %s, which allows privileged Pods",
				name);
	}
	json_decref(answer);
}

void limit_check_machine(const struct machine_survey *survey, const struct kube_api *api)
{
	char list[HUB_LIMIT_BYTES], chosen[HOST_VALUE_BYTES];

	if (survey->config->sync_listen[0] || !limit_read(survey->config, list))
		return;
	if (list[0] && api)
		check_labels(survey->findings, api, list);
	if (!list[0] && survey->is_set_up &&
	    host_setting_find(SITE_OPTIONS_FILE, "hub-manages", chosen))
		findings_report(survey->findings,
				VERDICT(MACHINE_CHECK, "hub-manages", GRACE_CHANGE_S,
					"repeat `kedge setup k3s`"),
				"this machine was set up to limit its hub, but its sync rules have "
				"no such gate");
}
