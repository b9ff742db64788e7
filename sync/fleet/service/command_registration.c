/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/service/command_registration.h"

#include "shim/base/log.h"
#include "sync/core/object/object_json.h"
#include "sync/core/rules/api_carrier.h"
#include "sync/fleet/layout.h"
#include "sync/fleet/service/command_api.h"
#include "sync/fleet/service/command_route.h"
#include "sync/fleet/service/twin_gateway.h"
#include "sync/twin/client/stored_object.h"

#define NAMESPACE "kube-system"
#define SERVICE "kedge-commands"
#define SERVICE_KEY FLEET_OBJECTS "services/specs/" NAMESPACE "/" SERVICE
#define COMMANDS_KEY FLEET_OBJECTS API_SERVICE_KEYS COMMAND_VERSION "." COMMAND_GROUP
#define TWINS_KEY FLEET_OBJECTS API_SERVICE_KEYS TWIN_VERSION "." TWIN_GROUP

/* An ExternalName needs neither a cluster IP nor endpoints, and Go uses no proxy for localhost. */
static json_t *service(void)
{
	return json_pack("{ss ss s{ss ss s{ss}} s{ss ss}}", "apiVersion", "v1", "kind", "Service",
			 "metadata", "name", SERVICE, "namespace", NAMESPACE, "labels",
			 PLACEMENT_LABEL, "none", "spec", "type", "ExternalName", "externalName",
			 "localhost");
}

/* All API servers share this status.  One that cannot reach the API, such as one with its own
 * egress-selector-config-file, would make it unavailable for all, and they would overwrite each
 * other without a pause.  The second condition is invalid on purpose, so that validation refuses
 * their updates. */
static json_t *pinned_status(void)
{
	return json_pack("{s[{ss ss ss ss} {ss ss}]}", "conditions", "type", "Available", "status",
			 "True", "reason", "Passed", "message", "all checks passed", "type",
			 "PinnedByKedge", "status", "Always");
}

/* The egress socket belongs to the API server's parent, so TLS need not identify the server. */
static json_t *api_service(const char *version, const char *group, int port)
{
	json_t *spec =
		json_pack("{ss ss si si sb s{ss ss si}}", "group", group, "version", version,
			  "groupPriorityMinimum", 1, "versionPriority", 1, "insecureSkipTLSVerify",
			  true, "service", "namespace", NAMESPACE, "name", SERVICE, "port", port);

	return json_pack("{ss ss s{ss++ s{ss ss}} so so}", "apiVersion",
			 "apiregistration.k8s.io/v1", "kind", "APIService", "metadata", "name",
			 version, ".", group, "labels", PLACEMENT_LABEL, "none",
			 "kube-aggregator.kubernetes.io/automanaged",
			 port == COMMAND_API_PORT ? "onstart" : "false", "spec", spec, "status",
			 pinned_status());
}

static enum err make_object(void *context, const struct kube_birth *birth, struct bytes old,
			    struct buffer *value)
{
	json_t *wanted = context;
	json_t *object = kube_object(old, object_json_text(wanted, "metadata.name"), birth);
	enum err e;

	json_object_del(object, "spec");
	json_object_del(object, "status");
	e = kube_print(json_object_update_recursive(object, wanted) ? NULL : object, value);
	if (bytes_equal(old, buffer_bytes(value)))
		value->size = 0;
	json_decref(object);
	return e;
}

static enum err update(struct etcd_client *etcd, const char *key, json_t *wanted, char *problem)
{
	enum err e = stored_object_update(etcd, key, make_object, wanted, problem);

	json_decref(wanted);
	return e;
}

void command_registration_update(struct command_registration *registration,
				 const struct apiserver *server)
{
	char problem[STORE_PROBLEM_BYTES] =
		"the API server has its own egress-selector-config-file";
	bool has_failed =
		!server->egress || update(server->hub.etcd, SERVICE_KEY, service(), problem) ||
		update(server->hub.etcd, COMMANDS_KEY,
		       api_service(COMMAND_VERSION, COMMAND_GROUP, COMMAND_API_PORT), problem) ||
		(registration->serves_twins &&
		 update(server->hub.etcd, TWINS_KEY,
			api_service(TWIN_VERSION, TWIN_GROUP, TWIN_GATEWAY_PORT), problem));

	if (has_failed && !registration->is_failing)
		log_warn("fleet: cannot register the APIs for remote commands and twins",
			 LOG_STRING("why", problem));
	registration->is_failing = has_failed;
}
