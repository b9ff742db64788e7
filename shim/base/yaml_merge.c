/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/yaml_merge.h"

#include <stdlib.h>

enum progress { WAITING, IN_WORK, DONE };

struct pair {
	yaml_node_pair_t nodes;
	bool is_merged;
};

struct pairs {
	struct pair *list;
	size_t count;
	size_t room;
};

struct merger {
	yaml_document_t *document;
	struct yaml_problem *problem;
	uint8_t *progress; /* of each node */
	size_t merged;
};

static yaml_node_t *node_of(struct merger *merger, int number)
{
	return yaml_document_get_node(merger->document, number);
}

static struct bytes text_of(struct merger *merger, int number)
{
	const yaml_node_t *node = node_of(merger, number);

	return node->type == YAML_SCALAR_NODE
		       ? bytes_of(node->data.scalar.value, node->data.scalar.length)
		       : (struct bytes){0};
}

static bool is_merge(struct merger *merger, const yaml_node_pair_t *pair)
{
	const yaml_node_t *key = node_of(merger, pair->key);

	return key->type == YAML_SCALAR_NODE && key->data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
	       bytes_equal(text_of(merger, pair->key), BYTES_LITERAL("<<"));
}

/* Always ERR_MALFORMED. */
static enum err refuse(struct merger *merger, const yaml_node_pair_t *pair, const char *mend,
		       const char *text)
{
	return yaml_refuse(merger->problem, node_of(merger, pair->key)->start_mark, mend, text);
}

/* In the place of what came by a merge under this name, else behind all others. */
static enum err put(struct merger *merger, struct pairs *pairs, struct pair pair)
{
	struct bytes name = text_of(merger, pair.nodes.key);
	struct pair *list;

	for (size_t i = 0; i < pairs->count; i++) {
		if (!pairs->list[i].is_merged ||
		    !bytes_equal(text_of(merger, pairs->list[i].nodes.key), name))
			continue;
		pairs->list[i] = pair;
		return ERR_OK;
	}
	if (pairs->count == pairs->room) {
		list = reallocarray(pairs->list, pairs->room * 2 + 16, sizeof(*list));
		if (!list)
			return fault(ERR_NOMEM, "%zu lines of YAML", pairs->room);
		pairs->list = list;
		pairs->room = pairs->room * 2 + 16;
	}
	pairs->list[pairs->count++] = pair;
	return ERR_OK;
}

static enum err resolve(struct merger *merger, int number);

static enum err merge_block(struct merger *merger, struct pairs *pairs, const yaml_node_pair_t *at,
			    int number)
{
	const yaml_node_t *block = node_of(merger, number);
	enum err e = ERR_OK;

	if (block->type != YAML_MAPPING_NODE)
		return refuse(merger, at, "write  <<: *name  or  <<: [*name, *name]",
			      "the value of the merge key << must be a mapping, an alias of one, "
			      "or a list of them");
	if (merger->progress[number] == IN_WORK)
		return refuse(merger, at, "remove the circular reference",
			      "the merge key << refers to the mapping that contains it");
	e = resolve(merger, number);
	for (size_t i = 0;
	     !e && i < (size_t)(block->data.mapping.pairs.top - block->data.mapping.pairs.start);
	     i++) {
		if (merger->merged++ == YAML_MERGED_PAIRS_MAX)
			return refuse(merger, at, "use fewer merge keys",
				      "the merge keys expand to more than 10000 entries");
		e = put(merger, pairs, (struct pair){block->data.mapping.pairs.start[i], true});
	}
	return e;
}

/* The first of a list wins, so it comes last. */
static enum err merge(struct merger *merger, struct pairs *pairs, const yaml_node_pair_t *pair)
{
	const yaml_node_t *value = node_of(merger, pair->value);
	enum err e = ERR_OK;

	if (value->type != YAML_SEQUENCE_NODE)
		return merge_block(merger, pairs, pair, pair->value);
	for (yaml_node_item_t *item = value->data.sequence.items.top;
	     !e && item > value->data.sequence.items.start; item--)
		e = merge_block(merger, pairs, pair, item[-1]);
	return e;
}

/* The block's pairs become those that it stands for. */
static enum err replace(struct merger *merger, int number, const struct pairs *pairs)
{
	yaml_node_t *block = node_of(merger, number);

	block->data.mapping.pairs.top = block->data.mapping.pairs.start;
	for (size_t i = 0; i < pairs->count; i++)
		if (!yaml_document_append_mapping_pair(merger->document, number,
						       pairs->list[i].nodes.key,
						       pairs->list[i].nodes.value))
			return fault(ERR_NOMEM, "%zu lines of YAML", pairs->count);
	return ERR_OK;
}

static bool has_merge(struct merger *merger, const yaml_node_t *block)
{
	for (yaml_node_pair_t *pair = block->data.mapping.pairs.start;
	     pair < block->data.mapping.pairs.top; pair++)
		if (is_merge(merger, pair))
			return true;
	return false;
}

static enum err resolve(struct merger *merger, int number)
{
	const yaml_node_t *block = node_of(merger, number);
	struct pairs pairs = {0};
	enum err e = ERR_OK;

	if (merger->progress[number] == DONE || !has_merge(merger, block))
		return ERR_OK;
	merger->progress[number] = IN_WORK;
	for (yaml_node_pair_t *pair = block->data.mapping.pairs.start;
	     !e && pair < block->data.mapping.pairs.top; pair++)
		e = is_merge(merger, pair) ? merge(merger, &pairs, pair)
					   : put(merger, &pairs, (struct pair){*pair, false});
	if (!e)
		e = replace(merger, number, &pairs);
	free(pairs.list);
	merger->progress[number] = DONE;
	return e;
}

enum err yaml_merge(yaml_document_t *document, struct yaml_problem *ret_problem)
{
	size_t count = (size_t)(document->nodes.top - document->nodes.start);
	struct merger merger = {document, ret_problem, calloc(count + 1, 1), 0};
	enum err e = merger.progress ? ERR_OK : fault(ERR_NOMEM, "%zu YAML nodes", count);

	/* Numbers of nodes begin at 1. */
	for (size_t i = 1; !e && i <= count; i++)
		if (node_of(&merger, (int)i)->type == YAML_MAPPING_NODE)
			e = resolve(&merger, (int)i);
	free(merger.progress);
	return e;
}
