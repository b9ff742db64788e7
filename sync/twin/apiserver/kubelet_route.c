/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/apiserver/kubelet_route.h"

#include "shim/app/cli/location.h"
#include "shim/app/runtime/pod_socket.h"
#include "sync/core/limits.h"
#include "sync/etcd/keys.h"
#include "sync/fleet/edit/stored.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define DEFAULT_KUBELET_PORT 10250

/* Other endpoints may belong to another hub, where the same name means a different site. */
static bool is_local_hub(const char *endpoints)
{
	const char *scheme_end = strstr(endpoints, "://");
	const char *address = scheme_end ? scheme_end + 3 : endpoints;

	return !strcmp(address, "/run/kedge/kedge.sock") || !strcmp(address, "127.0.0.1:2379") ||
	       !strcmp(address, "localhost:2379");
}

void kubelet_route_init(struct kubelet_route *route, const struct invocation *call,
			const struct hub_client *hub)
{
	struct location_flags flags = {.control_socket = invocation_text(call, "--control-socket"),
				       .config_file = invocation_text(call, "--config-file"),
				       .asks_server = true,
				       .needs_no_access = true};
	const char *variable = getenv("KEDGE_CONTROL_SOCKET");
	struct location location = {0};

	*route = (struct kubelet_route){.site = call->argument};
	if (!flags.control_socket && !flags.config_file && !(variable && variable[0])) {
		if (!hub->config_file && !is_local_hub(hub->endpoints))
			return;
		if (!access(SERVICE_CONFIG_FILE, R_OK))
			flags.config_file = SERVICE_CONFIG_FILE;
		else if (errno == EACCES)
			return;
	}
	if (!flags.config_file && hub->config_file) {
		flags.config_file = hub->config_file;
		flags.control_socket = flags.control_socket ? flags.control_socket : variable;
	}
	flags.uses_data_dir = flags.config_file;
	if (location_find(&flags, &location))
		return;
	pod_socket_path(location.control_socket, route->pod_socket);
	memcpy(route->data_dir, location.data_dir, sizeof(route->data_dir));
}

bool kubelet_route_has_port(const struct kubelet_route *route, int port)
{
	for (size_t i = 0; port > 0 && i < KUBELET_PORTS_MAX; i++)
		if (route->ports[i] == port)
			return true;
	return port == DEFAULT_KUBELET_PORT;
}

static enum err take_port(void *context, const struct kv *kv, char *problem)
{
	struct kubelet_route *route = context;
	json_t *node = stored_json(kv->value);
	int64_t port = object_json_integer(node, "status.daemonEndpoints.kubeletEndpoint.Port");

	(void)problem;
	json_decref(node);
	if (port > 0 && port <= UINT16_MAX && !kubelet_route_has_port(route, (int)port)) {
		route->ports[route->next_port] = (int)port;
		route->next_port = (route->next_port + 1) % KUBELET_PORTS_MAX;
	}
	return ERR_OK;
}

void kubelet_route_read_ports(struct kubelet_route *route, struct etcd_client *etcd)
{
	const struct keys_taker taker = {.key = take_port, .context = route};
	char prefix[SPACE_BYTES_MAX], problem[STORE_PROBLEM_BYTES];

	snprintf(prefix, sizeof(prefix), TWINS_PREFIX "%s/registry/minions/", route->site);
	(void)keys_read(etcd, prefix, 0, &taker, problem);
}
