/* SPDX-License-Identifier: Apache-2.0 */
/* Tarjan's algorithm for strongly connected components, without recursion.  The graph has a node
 * for each change, followed by one for each provided effect.  A change points to the first node of
 * each effect that it needs.  That node points to its provider, and to the next node of the same
 * effect, so the number of edges is linear even if many changes have the same effect. */
#include "sync/core/merge/change_order.h"

#include <stdlib.h>

struct order_node {
	uint64_t effect;
	struct order_node *provider; /* NULL in the node of a change */
	struct order_node *caller;
	struct order_node *below; /* on the stack of nodes that have no group yet */
	size_t number;		  /* in the order of visits; 0 before the visit */
	size_t lowest;
	size_t next_edge;
	size_t group;
	bool is_blocked;
};

struct order_graph {
	const struct ordered_change *changes;
	size_t change_count;
	struct order_node *nodes;
	size_t node_count;
	uint64_t required_bits; /* Needs without these bits are ignored. */
	struct order_node *stack;
	size_t visits;
	size_t groups;
};

static int compare_nodes(const void *left, const void *right)
{
	const struct order_node *a = left, *b = right;

	if (a->effect != b->effect)
		return a->effect < b->effect ? -1 : 1;
	return (a->provider > b->provider) - (a->provider < b->provider);
}

static int compare_changes(const void *left, const void *right)
{
	const struct ordered_change *a = left, *b = right;

	if (a->group != b->group)
		return a->group < b->group ? -1 : 1;
	return (a->position > b->position) - (a->position < b->position);
}

/* Returns the first node of the effect from position `low` on, or NULL. */
static struct order_node *find_effect(const struct order_graph *graph, size_t low, uint64_t effect)
{
	for (size_t high = graph->node_count; low < high;) {
		size_t middle = low + (high - low) / 2;

		if (graph->nodes[middle].effect < effect)
			low = middle + 1;
		else
			high = middle;
	}
	return low < graph->node_count && graph->nodes[low].effect == effect ? &graph->nodes[low]
									     : NULL;
}

static struct order_node *next_target(const struct order_graph *graph, struct order_node *node)
{
	size_t at = (size_t)(node - graph->nodes);
	struct order_node *target = NULL;

	if (node->provider) {
		if (++node->next_edge == 1)
			return node->provider;
		return node->next_edge == 2 ? find_effect(graph, at + 1, node->effect) : NULL;
	}
	while (!target && node->next_edge < graph->changes[at].effects.needs.count) {
		uint64_t need = graph->changes[at].effects.needs.list[node->next_edge++];

		if ((need & graph->required_bits) == graph->required_bits)
			target = find_effect(graph, graph->change_count, need);
	}
	return target;
}

static struct order_node *enter(struct order_graph *graph, struct order_node *node,
				struct order_node *caller)
{
	node->number = node->lowest = ++graph->visits;
	node->caller = caller;
	node->below = graph->stack;
	graph->stack = node;
	return node;
}

static void inherit(struct order_node *node, const struct order_node *target)
{
	node->is_blocked |= target->is_blocked;
	if (!target->group && target->lowest < node->lowest)
		node->lowest = target->lowest;
}

static struct order_node *leave(struct order_graph *graph, struct order_node *node)
{
	if (node->lowest == node->number) {
		graph->groups++;
		for (; graph->stack && !node->group; graph->stack = graph->stack->below) {
			graph->stack->group = graph->groups;
			graph->stack->is_blocked = node->is_blocked;
		}
	}
	if (node->caller)
		inherit(node->caller, node);
	return node->caller;
}

static void visit(struct order_graph *graph, struct order_node *root)
{
	for (struct order_node *node = enter(graph, root, NULL); node;) {
		struct order_node *target = next_target(graph, node);

		if (!target)
			node = leave(graph, node);
		else if (!target->number)
			node = enter(graph, target, node);
		else
			inherit(node, target);
	}
}

static enum err sort_by(struct ordered_change *changes, size_t count, uint64_t required_bits)
{
	struct order_graph graph = {.changes = changes,
				    .change_count = count,
				    .node_count = count,
				    .required_bits = required_bits};
	size_t effects = 0;

	for (size_t i = 0; i < count; i++)
		effects += changes[i].effects.provides.count;
	graph.nodes = calloc(count + effects, sizeof(*graph.nodes));
	if (!graph.nodes)
		return fault(ERR_NOMEM, "the order of %zu changes", count);
	for (size_t i = 0; i < count; i++) {
		const struct effects *provides = &changes[i].effects.provides;

		graph.nodes[i].is_blocked = changes[i].is_blocked;
		for (size_t j = 0; j < provides->count; j++)
			graph.nodes[graph.node_count++] = (struct order_node){
				.effect = provides->list[j], .provider = &graph.nodes[i]};
	}
	qsort(graph.nodes + count, effects, sizeof(*graph.nodes), compare_nodes);
	for (size_t i = 0; i < count; i++) {
		if (!graph.nodes[i].number)
			visit(&graph, &graph.nodes[i]);
		changes[i].group = graph.nodes[i].group;
		changes[i].is_blocked = graph.nodes[i].is_blocked;
		changes[i].position = i;
	}
	free(graph.nodes);
	qsort(changes, count, sizeof(*changes), compare_changes);
	return ERR_OK;
}

enum err change_order_sort(struct ordered_change *changes, size_t count)
{
	enum err e = count ? sort_by(changes, count, EFFECT_STRICT) : ERR_OK;

	return e || !count ? e : sort_by(changes, count, 0);
}
