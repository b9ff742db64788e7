/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/fleet/kubelets.h"

#include "tests/sim/fleet/servers.h"

#define NODES 2
#define TEXT(...) ((const char *)workspace_format(work, __VA_ARGS__).data)

static struct range_result list(struct workspace *work, const struct link_end *end,
				const char *resource, int placement)
{
	const char *stem = TEXT("%s%s/%s", end->prefix, resource, placement_names[placement]);
	const struct range_op range = {.key = workspace_format(work, "%s/", stem),
				       .end = workspace_format(work, "%s0", stem)};
	struct range_result result;

	if (store_range(end->server->reader, &range, &work->arena, &result))
		world_fail("host", "cannot list %s", stem);
	return result;
}

static bool contains(struct bytes value, const char *text)
{
	return value.size && memmem(value.data, value.size, text, strlen(text));
}

static bool is_ready(struct workspace *work, const struct link_end *end, int node)
{
	return contains(server_get(work, end->server, end->prefix, TEXT("minions/n%d", node)).value,
			"True");
}

/* The part of a key from the namespace on. */
static const char *path_of(struct workspace *work, const struct link_end *end, struct bytes key)
{
	slice_skip(&key, end->prefix);
	slice_cut(&key, '/');
	return TEXT("%.*s", BYTES_ARGS(key));
}

static struct kv pod_of(struct workspace *work, const struct link_end *end, const struct kv *holder,
			int node)
{
	return server_get(work, end->server, end->prefix,
			  TEXT("pods/%s-%d", path_of(work, end, holder->key), node));
}

static void put(struct workspace *work, struct sim_site *site, struct bytes key, json_t *object)
{
	server_put(&site->server, key, stored_json_print(work, object));
	json_decref(object);
}

static void run_node(struct workspace *work, struct sim_site *site, int node)
{
	bool was_ready = is_ready(work, &site->edge, node);

	if (world.has_faults ? !one_in(was_ready ? 60 : 4) : was_ready)
		return;
	world_trace("    node %d of %s %s", node, site->name, was_ready ? "fails" : "is ready");
	put(work, site, workspace_format(work, "%sminions/n%d", site->edge.prefix, node),
	    json_pack("{ss ss s{ss} s{s[{ss ss}]}}", "apiVersion", "v1", "kind", "Node", "metadata",
		      "name", TEXT("n%d", node), "status", "conditions", "type", "Ready", "status",
		      was_ready ? "Unknown" : "True"));
}

static void run_pods(struct workspace *work, struct sim_site *site, int placement)
{
	const struct link_end *end = &site->edge;
	struct range_result found = list(work, end, "pods", placement);

	for (size_t i = 0; i < found.kv_count; i++) {
		const char *path = path_of(work, end, found.kvs[i].key);

		if (!server_get(work, end->server, end->prefix,
				TEXT("daemonsets/%.*s", (int)strlen(path) - 2, path))
			     .mod_revision)
			server_put(end->server, found.kvs[i].key, BYTES_LITERAL(""));
	}
	found = list(work, end, "daemonsets", placement);
	for (size_t i = 0; i < found.kv_count; i++)
		for (int node = 0; node < NODES; node++) {
			struct kv pod = pod_of(work, end, &found.kvs[i], node);

			if (!pod.mod_revision && is_ready(work, end, node) && one_in(3))
				put(work, site, pod.key,
				    json_pack("{ss ss s{ss} s{ss} s{ss}}", "apiVersion", "v1",
					      "kind", "Pod", "metadata", "name", "holder", "spec",
					      "nodeName", TEXT("n%d", node), "status", "phase",
					      "Running"));
		}
}

void kubelets_run(struct sim_site *site)
{
	struct workspace work;

	if (!world.has_kubelets)
		return;
	workspace_init(&work);
	for (int node = 0; node < NODES; node++)
		run_node(&work, site, node);
	for (int i = 0; i < PLACEMENTS && !site->is_manager_down; i++)
		run_pods(&work, site, i);
	workspace_fini(&work);
}

static bool node_holds(struct workspace *work, const struct link_end *end, int node, int placement,
		       int image)
{
	struct range_result holders = list(work, end, "daemonsets", placement);

	for (size_t i = 0; i < holders.kv_count; i++)
		if (contains(holders.kvs[i].value, TEXT(VALUE_FORMAT, image)) &&
		    pod_of(work, end, &holders.kvs[i], node).mod_revision)
			return true;
	return false;
}

bool kubelets_hold(const struct link_end *end, int placement, int image)
{
	struct workspace work;
	bool holds = true;

	workspace_init(&work);
	for (int node = 0; node < NODES; node++)
		holds &= !is_ready(&work, end, node) ||
			 node_holds(&work, end, node, placement, image);
	workspace_fini(&work);
	return holds;
}

size_t kubelets_count_holders(const struct link_end *end, int placement)
{
	struct workspace work;
	size_t count;

	workspace_init(&work);
	count = list(&work, end, "daemonsets", placement).kv_count;
	workspace_fini(&work);
	return count;
}
