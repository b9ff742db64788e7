/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/service/fleet_serve.h"

#include "shim/app/cli/verb.h"
#include "shim/base/exit.h"
#include "shim/base/log.h"
#include "shim/base/plain.h"
#include "shim/base/problem.h"
#include "sync/etcd/keys.h"
#include "sync/fleet/service/command_api.h"
#include "sync/fleet/service/command_registration.h"
#include "sync/fleet/service/controller_thread.h"
#include "sync/fleet/service/fleet_port.h"
#include "sync/fleet/service/fleet_roles.h"
#include "sync/fleet/service/rollout_metrics.h"
#include "sync/fleet/service/site_objects.h"
#include "sync/fleet/service/twin_gateway.h"
#include "sync/twin/apiserver/apiserver.h"
#include "sync/twin/client/site_states.h"

#include <stdio.h>

#define ROUND_PAUSE_MS 2000
#define ROUND_PAUSE_FACTOR 5 /* times a round's duration, which bounds the load of a large fleet */

/* Webhooks run at the sites, and the other two admission plugins need controllers. */
#define PLUGINS_OF_SITES \
	"ValidatingAdmissionWebhook,MutatingAdmissionWebhook,ServiceAccount,ResourceQuota"
/* These would apply the fleet's classes, which may be meant for other sites. */
#define PLUGINS_OF_CLASSES \
	"DefaultStorageClass,DefaultIngressClass,Priority,PersistentVolumeClaimResize"

struct fleet_service {
	struct apiserver_settings settings;
	struct apiserver server;
	struct controller_thread *controller;
	struct rollout_metrics *metrics;
	struct fleet_roles roles;
	struct command_registration commands;
	struct twin_gateway gateway;
	struct fleet_port *port; /* NULL: the API server listens at the address itself */
	json_t *checksums;	 /* for site_objects_update() */
	char problem[STORE_PROBLEM_BYTES];
};

/* --- the start -------------------------------------------------------------------------------- */

/* A hub on an etcd has Site objects at its client port, but no twins. */
static enum err check_store(struct fleet_service *fleet, const json_t *states)
{
	struct etcd_client *etcd = fleet->server.hub.etcd;
	int64_t revision, count = 1;
	enum err e = ERR_OK;

	if (json_object_size(states))
		e = keys_count(etcd, "/sites", &revision, &count, fleet->problem);
	if (e || count)
		return e;
	return problem_say(fleet->problem, ERR_MALFORMED,
			   "%.100s has no twins. For a hub that uses --sync-etcd, specify the"
			   " endpoints of that etcd",
			   etcd_client_name(etcd));
}

/* If `versions` is NULL, only the store is checked. */
static enum err survey_sites(struct fleet_service *fleet, struct node_versions *versions)
{
	struct etcd_client *etcd = fleet->server.hub.etcd;
	json_t *states = json_object();
	enum err e = site_states_read(etcd, states, fleet->problem);

	if (!e)
		e = check_store(fleet, states);
	for (void *at = json_object_iter(states); !e && versions && at;
	     at = json_object_iter_next(states, at))
		if (!strstr(json_string_value(json_object_iter_value(at)), "\"state\":\"Removed\""))
			e = kube_version_of_nodes(etcd, json_object_iter_key(at), versions,
						  fleet->problem);
	json_decref(states);
	return e;
}

/* The fleet's objects must be readable at the oldest site.  A site that is too old for the binary
 * does not keep the others from being served. */
static int choose_version(struct fleet_service *fleet, int given_minor)
{
	struct apiserver_binary *binary = &fleet->settings.binary;
	struct node_versions versions = {.oldest = given_minor};
	int status, minor;

	if (survey_sites(fleet, given_minor ? NULL : &versions))
		return verb_cannot(fleet->problem, "read the sites");
	status = apiserver_binary_find(fleet->server.call, versions.oldest, binary);
	if (status)
		return status;
	minor = versions.oldest && versions.oldest < binary->minor ? versions.oldest
								   : binary->minor;
	minor = minor < binary->oldest_minor ? binary->oldest_minor : minor;
	fleet->settings.emulated_minor = minor;
	if (given_minor && minor != given_minor) {
		plain_line(stderr,
			   "kedge: cannot emulate Kubernetes 1.%d: %s can serve only 1.%d to 1.%d.",
			   given_minor, binary->path, binary->oldest_minor, binary->minor);
		apiserver_binary_advise(given_minor);
		return EXIT_FAILED;
	}
	if (versions.oldest && versions.oldest < minor)
		plain_line(
			stderr,
			"kedge: warning: some sites run Kubernetes 1.%d, but %s can serve only 1.%d"
			" to 1.%d. Upgrade those sites, or install kube-apiserver-1.%d.",
			versions.oldest, binary->path, binary->oldest_minor, binary->minor,
			versions.oldest);
	plain_line(stderr, "kedge: the fleet's API server runs as Kubernetes 1.%d.", minor);
	return EXIT_OK;
}

/* Definitions are stored before the API server starts, so it serves them once it is ready. */
static int install_definitions(struct fleet_service *fleet)
{
	if (site_objects_define(fleet->server.hub.etcd, fleet->problem))
		return verb_cannot(fleet->problem, "install the definition of Site");
	return EXIT_OK;
}

/* --- the service ------------------------------------------------------------------------------ */

/* Returns how long to wait before the next round.  A failure is logged when it begins and ends. */
static int64_t update_sites(struct fleet_service *fleet, bool *is_failing)
{
	struct etcd_client *etcd = fleet->server.hub.etcd;
	int64_t start_ms = child_now_ms(), pause_ms;
	bool has_failed = site_objects_define(etcd, fleet->problem) ||
			  site_objects_update(etcd, fleet->checksums, fleet->problem);

	if (has_failed && !*is_failing)
		log_warn("fleet: cannot update the Site objects",
			 LOG_STRING("why", fleet->problem));
	else if (!has_failed && *is_failing)
		log_info("fleet: the Site objects are current again");
	*is_failing = has_failed;
	pause_ms = ROUND_PAUSE_FACTOR * (child_now_ms() - start_ms);
	return has_failed || pause_ms < ROUND_PAUSE_MS ? ROUND_PAUSE_MS : pause_ms;
}

static void update_twins_and_metrics(struct fleet_service *fleet, int64_t step_s)
{
	struct twin_usage twins;

	twin_gateway_update(&fleet->gateway, fleet->server.hub.etcd, &twins);
	rollout_metrics_update(fleet->metrics, fleet->server.hub.etcd, step_s, &twins);
}

static int open_apis(struct fleet_service *fleet)
{
	int status = command_api_open(&fleet->server.hub.access, &fleet->settings.egress);

	if (!status)
		status = twin_gateway_open(&fleet->gateway, &fleet->server);
	if (!status && fleet->gateway.pool)
		status = fleet_port_open(&fleet->server, &fleet->settings.front, &fleet->port);
	fleet->commands.serves_twins = fleet->gateway.pool;
	fleet->settings.egress.next = &fleet->gateway.service;
	return status;
}

static int start_metrics(struct fleet_service *fleet)
{
	const char *urls = invocation_text(fleet->server.call, "--listen-metrics-urls");
	int status = urls && *urls ? rollout_metrics_start(urls, &fleet->metrics) : EXIT_OK;

	update_twins_and_metrics(fleet, 0);
	return status;
}

static int serve(struct fleet_service *fleet)
{
	bool is_failing = false;
	int64_t pause_ms = update_sites(fleet, &is_failing);
	int status = controller_thread_start(fleet->server.call, &fleet->server.hub,
					     &fleet->settings, &fleet->controller);

	if (!status)
		status = apiserver_start(&fleet->server, &fleet->settings);
	if (status)
		return status;
	controller_thread_use_apiserver(fleet->controller, &fleet->server);
	command_registration_update(&fleet->commands, &fleet->server);
	fleet_roles_update(&fleet->roles, &fleet->server);
	while (apiserver_keep_running(&fleet->server, pause_ms, &status)) {
		command_registration_update(&fleet->commands, &fleet->server);
		fleet_roles_update(&fleet->roles, &fleet->server);
		pause_ms = update_sites(fleet, &is_failing);
		update_twins_and_metrics(fleet, controller_thread_success_s(fleet->controller));
	}
	return status;
}

int fleet_serve_run(const struct invocation *call)
{
	struct fleet_service fleet = {
		.settings =
			{
				.name = "fleet",
				.registry = FLEET_REGISTRY,
				.node_ports = FLEET_NODE_PORTS,
				.disabled_admission_plugins =
					PLUGINS_OF_SITES "," PLUGINS_OF_CLASSES,
			},
	};
	int given_minor = 0, status = kube_version_of_flag(call, &given_minor);

	if (!status)
		status = service_range_of_flag(call, &fleet.settings.service_range);
	if (status)
		return status;
	fleet.checksums = json_object();
	status = apiserver_open(&fleet.server, call, true);
	if (!status)
		status = choose_version(&fleet, given_minor);
	if (!status)
		status = fleet_roles_decide(&fleet.server);
	if (!status)
		status = install_definitions(&fleet);
	if (!status)
		status = open_apis(&fleet);
	if (!status)
		status = start_metrics(&fleet);
	if (!status)
		status = serve(&fleet);
	rollout_metrics_stop(fleet.metrics);
	controller_thread_stop(fleet.controller);
	apiserver_close(&fleet.server);
	fleet_port_close(fleet.port);
	twin_gateway_close(&fleet.gateway);
	command_api_close(&fleet.settings.egress);
	json_decref(fleet.checksums);
	return status > CHILD_SIGNAL_STATUS ? EXIT_OK : status;
}
