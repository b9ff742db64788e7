/* SPDX-License-Identifier: Apache-2.0 */
/* columns_built_in.c - the main columns that kubectl shows for the common built-in resources. */
#include "sync/twin/query/columns.h"

#include "shim/base/slice.h"

struct built_in_column {
	struct column_spec spec;
	bool is_wide;
};

#define COLUMN(name, ...) {.spec = {.title = name, .style = __VA_ARGS__}}
#define WIDE(name, ...) {.spec = {.title = name, .style = __VA_ARGS__}, .is_wide = true}
#define AGE COLUMN("AGE", CELL_AGE, "metadata.creationTimestamp")
#define IMAGES WIDE("IMAGES", CELL_TEXT, "spec.template.spec.containers[*].image")
#define LIST(...) ((const struct built_in_column[]){__VA_ARGS__, {.is_wide = false}})

static const struct built_in_table {
	const char *plural;
	const struct built_in_column *columns; /* ends with a column that has no title */
} tables[] = {
	{"pods",
	 LIST(COLUMN("READY", CELL_POD_READY), COLUMN("STATUS", CELL_POD_STATUS),
	      COLUMN("RESTARTS", CELL_POD_RESTARTS), AGE, WIDE("IP", CELL_TEXT, "status.podIP"),
	      WIDE("NODE", CELL_TEXT, "spec.nodeName"))},
	{"deployments",
	 LIST(COLUMN("READY", CELL_FRACTION, "status.readyReplicas", "spec.replicas"),
	      COLUMN("UP-TO-DATE", CELL_NUMBER, "status.updatedReplicas"),
	      COLUMN("AVAILABLE", CELL_NUMBER, "status.availableReplicas"), AGE, IMAGES)},
	{"statefulsets",
	 LIST(COLUMN("READY", CELL_FRACTION, "status.readyReplicas", "spec.replicas"), AGE,
	      IMAGES)},
	{"daemonsets",
	 LIST(COLUMN("DESIRED", CELL_NUMBER, "status.desiredNumberScheduled"),
	      COLUMN("CURRENT", CELL_NUMBER, "status.currentNumberScheduled"),
	      COLUMN("READY", CELL_NUMBER, "status.numberReady"),
	      COLUMN("UP-TO-DATE", CELL_NUMBER, "status.updatedNumberScheduled"),
	      COLUMN("AVAILABLE", CELL_NUMBER, "status.numberAvailable"), AGE, IMAGES)},
	{"replicasets", LIST(COLUMN("DESIRED", CELL_NUMBER, "spec.replicas"),
			     COLUMN("CURRENT", CELL_NUMBER, "status.replicas"),
			     COLUMN("READY", CELL_NUMBER, "status.readyReplicas"), AGE, IMAGES)},
	{"jobs", LIST(COLUMN("STATUS", CELL_JOB_STATUS),
		      COLUMN("COMPLETIONS", CELL_FRACTION, "status.succeeded", "spec.completions"),
		      AGE, IMAGES)},
	{"cronjobs", LIST(COLUMN("SCHEDULE", CELL_TEXT, "spec.schedule"),
			  COLUMN("SUSPEND", CELL_TEXT, "spec.suspend"),
			  COLUMN("ACTIVE", CELL_COUNT, "status.active[*]"),
			  COLUMN("LAST SCHEDULE", CELL_AGE, "status.lastScheduleTime"), AGE)},
	{"services",
	 LIST(COLUMN("TYPE", CELL_TEXT, "spec.type"),
	      COLUMN("CLUSTER-IP", CELL_TEXT, "spec.clusterIP"),
	      COLUMN("EXTERNAL-IP", CELL_TEXT, "status.loadBalancer.ingress[*]['ip','hostname']",
		     "spec.externalIPs[*]"),
	      COLUMN("PORT(S)", CELL_SERVICE_PORTS), AGE,
	      WIDE("SELECTOR", CELL_LABELS, "spec.selector"))},
	{"ingresses",
	 LIST(COLUMN("CLASS", CELL_TEXT, "spec.ingressClassName"),
	      COLUMN("HOSTS", CELL_TEXT, "spec.rules[*].host"),
	      COLUMN("ADDRESS", CELL_TEXT, "status.loadBalancer.ingress[*]['ip','hostname']"),
	      AGE)},
	{"nodes",
	 LIST(COLUMN("STATUS", CELL_NODE_STATUS), COLUMN("ROLES", CELL_NODE_ROLES), AGE,
	      COLUMN("VERSION", CELL_TEXT, "status.nodeInfo.kubeletVersion"),
	      WIDE("INTERNAL-IP", CELL_TEXT, "status.addresses[?(@.type=='InternalIP')].address"),
	      WIDE("OS-IMAGE", CELL_TEXT, "status.nodeInfo.osImage"),
	      WIDE("KERNEL-VERSION", CELL_TEXT, "status.nodeInfo.kernelVersion"),
	      WIDE("CONTAINER-RUNTIME", CELL_TEXT, "status.nodeInfo.containerRuntimeVersion"))},
	{"namespaces", LIST(COLUMN("STATUS", CELL_TEXT, "status.phase"), AGE)},
	{"configmaps", LIST(COLUMN("DATA", CELL_COUNT, "data.*", "binaryData.*"), AGE)},
	{"secrets",
	 LIST(COLUMN("TYPE", CELL_TEXT, "type"), COLUMN("DATA", CELL_COUNT, "data.*"), AGE)},
	{"persistentvolumeclaims",
	 LIST(COLUMN("STATUS", CELL_TEXT, "status.phase"),
	      COLUMN("VOLUME", CELL_TEXT, "spec.volumeName"),
	      COLUMN("CAPACITY", CELL_TEXT, "status.capacity.storage"),
	      COLUMN("STORAGECLASS", CELL_TEXT, "spec.storageClassName"), AGE)},
	{"persistentvolumes",
	 LIST(COLUMN("CAPACITY", CELL_TEXT, "spec.capacity.storage"),
	      COLUMN("STATUS", CELL_TEXT, "status.phase"),
	      COLUMN("CLAIM", CELL_TEXT, "spec.claimRef.name"),
	      COLUMN("STORAGECLASS", CELL_TEXT, "spec.storageClassName"), AGE)},
	{"events", LIST(COLUMN("LAST SEEN", CELL_AGE, "series.lastObservedTime",
			       "['lastTimestamp','eventTime']"),
			COLUMN("TYPE", CELL_TEXT, "type"), COLUMN("REASON", CELL_TEXT, "reason"),
			COLUMN("OBJECT", CELL_TEXT, "involvedObject.name"),
			COLUMN("MESSAGE", CELL_TEXT, "message"))},
	{"sites.kedge.dev", LIST(COLUMN("CONFLICTS", CELL_NUMBER, "status.conflicts"),
				 COLUMN("HELD", CELL_NUMBER, "status.held"),
				 WIDE("KEDGE", CELL_TEXT, "status.kedgeVersion"),
				 WIDE("MESSAGE", CELL_TEXT, "status.message"))},
	{NULL, LIST(AGE)},
};

bool columns_add_built_in(struct table_columns *columns, struct bytes plural, bool is_wide)
{
	const struct built_in_table *table = tables;

	while (table->plural && !slice_is(plural, table->plural))
		table++;
	for (const struct built_in_column *column = table->columns; column->spec.title; column++)
		if ((is_wide || !column->is_wide) && !columns_add(columns, &column->spec))
			return false;
	return true;
}
