/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/doctor/failover_check.h"

#include "deploy/machine/doctor/address_probe.h"
#include "deploy/machine/doctor/k3s_node.h"
#include "deploy/machine/doctor/node_check.h"
#include "deploy/machine/doctor/verdict.h"
#include "deploy/machine/system/bounded.h"
#include "sync/core/object/object_json.h"

#include <string.h>
#include <unistd.h>

#define ELECTION_S 3 /* keepalived needs about 2 s to choose a holder */
#define HOLDER_TIMEOUT_S 6
#define NOBODY 65534

/* Both `kedge setup k3s` and the manual name the instance "api". */
static void find_virtual_ip(char ret_address[HOST_VALUE_BYTES],
			    char ret_interface[HOST_VALUE_BYTES])
{
	char text[HOST_FILE_BYTES], configured[HOST_VALUE_BYTES] = "";
	const char *instance =
		host_file_read(KEEPALIVED_CONF, text) ? strstr(text, "vrrp_instance api ") : NULL;
	const char *list = instance ? strstr(instance, "virtual_ipaddress") : NULL;

	if (!list || sscanf(list, "virtual_ipaddress { %15[0-9.]", configured) != 1 ||
	    !strchr(configured, '.'))
		configured[0] = 0;
	if (!host_setting_find(SITE_OPTIONS_FILE, "virtual-ip", ret_address))
		memcpy(ret_address, configured, sizeof(configured));
	if (!list || strcmp(ret_address, configured) != 0 ||
	    !host_setting_next(instance, "interface", ret_interface))
		ret_interface[0] = 0;
}

static bool is_unsettled(const struct virtual_ip_facts *facts)
{
	return facts->is_held_elsewhere == (facts->is_held_here ? EVIDENCE_YES : EVIDENCE_NO);
}

/* The process has the key of the cluster's administrator, so it must not become the user kedge. */
static void give_up_root(void)
{
	if (!service_user_become(&(struct service_user){.uid = NOBODY, .gid = NOBODY}))
		_exit(1);
}

static int ask_in_child(void *api, int out_fd)
{
	char why[KUBE_API_WHY_BYTES];

	kube_api_is_ready(api, why);
	return dprintf(out_fd, "%s", why) < 0;
}

/* Any device in the network can answer at the virtual IP, so root does not talk to it. */
static void ask_holder(const struct machine_survey *survey, const struct kube_api *api,
		       const char *address, char why[KUBE_API_WHY_BYTES])
{
	struct buffer out = BUFFER_INIT(KUBE_API_WHY_BYTES);
	struct kube_api holder = *api;
	int result;

	snprintf(holder.host, sizeof(holder.host), "%s", address);
	holder.before_handshake = give_up_root;
	result = bounded_run(HOLDER_TIMEOUT_S, ask_in_child, &holder, &out);
	if (result == BOUNDED_TIMEOUT)
		snprintf(why, KUBE_API_WHY_BYTES, "no response");
	else if (result)
		findings_say(survey->findings, FINDING_UNKNOWN, "virtual IP", NULL,
			     "the process that checks the API at %s has failed", address);
	else
		snprintf(why, KUBE_API_WHY_BYTES, "%.*s", (int)out.size,
			 (const char *)buffer_bytes(&out).data);
	buffer_fini(&out);
}

static void check_virtual_ip(const struct machine_survey *survey, const struct kube_api *api,
			     const char *address, const char *interface)
{
	const json_t *unit = json_object_get(survey->units, "keepalived.service");
	char why[KUBE_API_WHY_BYTES] = "";
	struct virtual_ip_facts facts = {
		.address = address,
		.interface = interface,
		.keepalived = systemctl_state(unit),
		.is_disabled = systemctl_is_disabled(unit),
		.api_error = why,
	};

	address_probe(&facts);
	/* Without --record, there is no grace period that would hide an election. */
	if (!survey->memory && is_unsettled(&facts)) {
		sleep(ELECTION_S);
		address_probe(&facts);
	}
	/* Another timeout would delay the report about a server that is down. */
	if (api && survey->status)
		ask_holder(survey, api, address, why);
	virtual_ip_judge(&facts, survey->findings);
}

/* If this check fails although the API server is ready, the address would not move here. */
static void check_tracking_script(struct findings *findings)
{
	static const char *const words[] = {CURL, "-fsk",     "-m",	      "2", "--noproxy",
					    "*",  "--config", API_CHECK_FILE, NULL};
	struct buffer out = BUFFER_INIT(KUBE_API_WHY_BYTES);
	char text[HOST_FILE_BYTES];

	if (host_file_read(KEEPALIVED_CONF, text) && strstr(text, API_CHECK_FILE) &&
	    bounded_command(HOLDER_TIMEOUT_S, words, &out))
		findings_report(
			findings,
			VERDICT(FAILOVER_BROKEN, "keepalived", GRACE_BOOT_S,
				"install curl, and restore " API_CHECK_FILE
				", for example by repeating `kedge setup k3s`"),
			"the virtual IP would not move to this machine, because keepalived's check "
			"of the API server fails although that server is ready");
	buffer_fini(&out);
}

/* A machine cannot see that its own firewall blocks clients, so each one tests the other. */
static void check_other_api(const struct machine_survey *survey, const struct kube_api *api,
			    const json_t *nodes)
{
	for (size_t i = 0; i < json_array_size(nodes); i++) {
		const json_t *node = json_array_get(nodes, i);
		const char *address = node_internal_address(node);
		char why[KUBE_API_WHY_BYTES] = "";

		if (!json_object_get(object_json_at(node, "metadata.labels"),
				     "node-role.kubernetes.io/control-plane") ||
		    !node_is_ready(node) || !is_foreign_address(address))
			continue;
		ask_holder(survey, api, address, why);
		if (why[0])
			findings_report(survey->findings,
					VERDICT(FAILOVER_BROKEN, "other machine", GRACE_BOOT_S,
						"allow the port of the API server in the firewall "
						"of that machine, and run `kedge doctor` there"),
					"clients could not use the other machine, because its "
					"Kubernetes API fails from this one: %s",
					why);
		return;
	}
}

void failover_check(const struct machine_survey *survey, const struct kube_api *api, bool is_ready,
		    const json_t *nodes)
{
	char address[HOST_VALUE_BYTES] = "", interface[HOST_VALUE_BYTES];

	if (survey->is_service)
		find_virtual_ip(address, interface);
	if (address[0])
		check_virtual_ip(survey, api, address, interface);
	if (!is_ready)
		return;
	if (address[0]) {
		check_tracking_script(survey->findings);
		check_other_api(survey, api, json_object_get(nodes, "items"));
	}
	if (nodes)
		node_check(survey, api, json_object_get(nodes, "items"), address);
	else
		findings_say(survey->findings, FINDING_UNKNOWN, "node", NULL,
			     "the API server did not list the Nodes");
}
