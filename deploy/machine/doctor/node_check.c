/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/doctor/node_check.h"

#include "deploy/machine/doctor/doctor.h"
#include "deploy/machine/doctor/k3s_node.h"
#include "deploy/machine/doctor/pod_network.h"
#include "deploy/machine/doctor/shop_judge.h"
#include "deploy/machine/doctor/verdict.h"
#include "deploy/machine/doctor/workloads.h"
#include "deploy/machine/system/bounded.h"
#include "shim/app/runtime/recorded_findings.h"
#include "sync/core/object/object_json.h"

#include <string.h>

#define WORKLOADS_TIMEOUT_S 10
#define WORKLOADS_AGE_MAX_S 300
#define WORKLOADS_AGE_AFTER_PROBLEM_S 40 /* so that an old finding raises no alarm */

struct workload_query {
	const struct machine_survey *survey;
	const struct kube_api *api;
	struct workload_facts facts;
};

/* With resourceVersion=0, the API server answers from its cache. */
static json_t *query_in_child(void *context)
{
	struct workload_query *query = context;
	const struct machine_survey *survey = query->survey;
	json_t *pods, *volumes, *result = NULL;
	struct findings findings = {0};
	struct rules *rules = NULL;

	pods = kube_api_get(query->api, "/api/v1/pods?resourceVersion=0&fieldSelector="
					"status.phase!=Succeeded,status.phase!=Failed");
	volumes = kube_api_get(query->api, "/api/v1/persistentvolumes?resourceVersion=0");
	if (!survey->config_errors && service_user_become(&survey->user))
		rules = doctor_twin_rules(survey->config);
	if (pods && volumes) {
		query->facts.pods = json_object_get(pods, "items");
		query->facts.volumes = json_object_get(volumes, "items");
		query->facts.rules = rules;
		workloads_judge(&query->facts, &findings);
		result = verdicts_encode(&findings);
	}
	findings_fini(&findings);
	rules_free(rules);
	json_decref(pods);
	json_decref(volumes);
	return result;
}

static json_t *query_workloads(void *query)
{
	return bounded_json(WORKLOADS_TIMEOUT_S, query_in_child, query);
}

/* Returns the hub's list of the namespaces that replicate, "" for all, or NULL if it is unknown. */
static const char *replicated_namespaces(const json_t *status)
{
	const json_t *hub = json_array_get(json_object_get(status, "peers"), 0);

	return object_json_is(hub, "engine", "ready") && json_object_get(hub, "last-even")
		       ? object_json_text(hub, "namespaces")
		       : NULL;
}

static void check_workloads(const struct machine_survey *survey, const struct kube_api *api,
			    const json_t *nodes)
{
	const char *namespaces = replicated_namespaces(survey->status);
	struct workload_query query = {
		survey,
		api,
		{.namespaces = namespaces, .nodes = nodes, .is_for_hub = survey->memory}};
	char inputs[COVER_BYTES_MAX + 128];
	const bool had_problem = json_is_true(json_object_get(survey->memory, "workloads-problem"));
	const struct survey_step step = {"workloads", inputs,
					 had_problem ? WORKLOADS_AGE_AFTER_PROBLEM_S
						     : WORKLOADS_AGE_MAX_S,
					 query_workloads, &query};
	const size_t warnings = survey->findings->warning_count;
	size_t image_count = 0;
	json_t *found;

	for (size_t i = 0; i < json_array_size(nodes); i++)
		image_count +=
			json_array_size(object_json_at(json_array_get(nodes, i), "status.images"));
	snprintf(inputs, sizeof(inputs), "%zu %zu %s %s", image_count, nodes_count_for_pods(nodes),
		 namespaces ? namespaces : "?",
		 object_json_text(json_object_get(survey->units, "kedge.service"), "InvocationID"));
	found = survey_cached(survey->memory, &step, recorded_findings_now_s());
	verdicts_decode(found, survey->findings);
	json_object_set_new(survey->memory, "workloads-problem",
			    json_boolean(survey->findings->warning_count > warnings));
	if (!found)
		findings_say(survey->findings, FINDING_UNKNOWN, "workloads", NULL,
			     "the API server did not list the Pods and volumes");
	json_decref(found);
}

/* The name of a Node need not be the host name, so its address also identifies it. */
static const json_t *find_own_node(const json_t *nodes, const char *virtual_ip)
{
	const json_t *found = NULL;
	char name[HOST_VALUE_BYTES];

	k3s_node_name(name);
	for (size_t i = 0; i < json_array_size(nodes); i++) {
		const json_t *node = json_array_get(nodes, i);
		const char *address = node_internal_address(node);

		if (object_json_is(node, "metadata.name", name))
			return node;
		if (address[0] && strcmp(address, virtual_ip) != 0 && !is_foreign_address(address))
			found = node;
	}
	return found;
}

void node_check(const struct machine_survey *survey, const struct kube_api *api,
		const json_t *nodes, const char *virtual_ip)
{
	const json_t *node = find_own_node(nodes, virtual_ip);
	const struct node_facts facts = {
		.node = node,
		.nodes = nodes,
		.has_partner = virtual_ip[0] || json_object_get(survey->status, "pair-status") ||
			       json_array_size(nodes) > 1,
		.virtual_ip = virtual_ip,
		.tunnel_is_foreign = is_foreign_address(node_flannel_text(node, "public-ip")),
	};

	/* Other control planes can run without a kubelet. */
	if (!node && (!survey->is_set_up || k3s_mentions("disable-agent")))
		return;
	node_judge(&facts, survey->findings);
	pod_network_check(node, nodes, survey->findings);
	/* The leader reports for both machines, because only it knows what replicates. */
	if (!(survey->memory && object_json_is(survey->status, "pair-status.state", "follower")))
		check_workloads(survey, api, nodes);
}
