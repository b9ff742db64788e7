/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/rules/file.h"

#include <stdlib.h>

#define COALESCE_SECONDS_MAX 86400

/* --- rows ------------------------------------------------------------------------------------- */

static bool row_identity(struct reader *reader, yaml_node_t *node, void *target)
{
	enum rules_winner *winner = &((struct row_draft *)target)->rule.identity;

	if (!set_word(reader, node, winner))
		return false;
	return *winner != WINNER_CREATOR ||
	       file_fail(reader, node,
			 "identity cannot be creator, because each of the two objects has its own "
			 "creator; use site, cloud, home, owner or lww");
}

static bool row_coalesce(struct reader *reader, yaml_node_t *node, void *target)
{
	int64_t seconds;

	if (!set_number(reader, node, &seconds))
		return false;
	((struct row_draft *)target)->rule.coalesce_s = (unsigned)seconds;
	return true;
}

static bool row_winners(struct reader *reader, yaml_node_t *node, void *target)
{
	struct row_draft *draft = target;
	struct words words = {"a winner", rules_winner_words, RULES_WINNERS};

	if (node->type != YAML_MAPPING_NODE)
		return file_fail(reader, node,
				 "winners must be a mapping of `field: winner` lines");
	if (file_value(reader, node, "*"))
		draft->rule.column_count = 0;
	for (const yaml_node_pair_t *pair = node->data.mapping.pairs.start;
	     pair < node->data.mapping.pairs.top; pair++) {
		const yaml_node_t *key = file_node(reader, pair->key);
		const char *problem;
		struct bytes column = {0};
		int winner;

		if (!file_text(reader, key, "a field", &column) ||
		    !file_word(reader, file_node(reader, pair->value), &words, &winner))
			return false;
		if (file_is_twice(reader, node, pair, column))
			return file_fail(reader, key, "this field is listed twice; remove one");
		if (!draft_winner(draft, &reader->rules->arena, column, (enum rules_winner)winner,
				  &problem))
			return file_fail_build(reader, key, problem);
	}
	return true;
}

static bool row_types(struct reader *reader, yaml_node_t *node, void *target)
{
	struct row_draft *draft = target;
	struct bytes *types =
		arena_calloc(&reader->rules->arena, RULES_COLUMNS_MAX, sizeof(*types));
	size_t count = file_count(node);

	if (!types)
		return file_fail_build(reader, node, NULL);
	if (node->type != YAML_SEQUENCE_NODE)
		return file_fail(reader, node,
				 "except-types must be a list, for example [type, type] or []");
	for (size_t i = 0; i < count; i++) {
		if (i == RULES_COLUMNS_MAX)
			return file_fail(reader, node, "too many types; the limit is %d",
					 RULES_COLUMNS_MAX);
		if (!file_keep_text(reader, file_item(reader, node, i), "a type", &types[i]))
			return false;
	}
	draft->rule.except_types = types;
	draft->rule.except_type_count = count;
	return true;
}

#define ROW(member) offsetof(struct row_draft, rule.member)

static const struct setting row_list[] = {
	{"key", set_already, 0, NULL, 0},
	{"flow", set_word, ROW(flow), rules_flow_words, RULES_FLOWS},
	{"existence", set_word, ROW(existence), rules_existence_words, RULES_EXISTENCES},
	{"winners", row_winners, 0, NULL, 0},
	{"identity", row_identity, 0, rules_winner_words, RULES_WINNERS},
	{"home", set_word, ROW(home), rules_home_words, RULES_HOMES},
	{"group", set_word, ROW(group), rules_group_words, GROUPS},
	{"guarded", set_truth, ROW(guarded), NULL, 0},
	{"atomic", set_truth, ROW(atomic), NULL, 0},
	{"coalesce-seconds", row_coalesce, 0, NULL, COALESCE_SECONDS_MAX},
	{"except-types", row_types, 0, NULL, 0},
	{"why", set_text, ROW(why), NULL, 0},
};

/* What a row does not say is as in the row that it changes, or as in the one that held before. */
static void inherit(struct reader *reader, struct row_draft *draft, const yaml_node_t *node)
{
	struct rule mine = draft->rule;
	bool same;
	const struct rule *base = rules_base(reader->rules, draft, &same);

	draft->rule = *base;
	draft->rule.pattern = mine.pattern;
	memcpy(draft->rule.components, mine.components, sizeof(mine.components));
	draft->rule.component_count = mine.component_count;
	draft->rule.line = (unsigned)node->start_mark.line + 1;
	if (file_value(reader, node, "flow"))
		draft->rule.flow_origin = mine.pattern.data;
	if (!same)
		draft->rule.why = BYTES_LITERAL("Set in the rule file.");
	memcpy(draft->columns, base->columns, base->column_count * sizeof(*draft->columns));
}

static bool read_row(struct reader *reader, yaml_node_t *node, struct row_draft *draft)
{
	const char *problem;

	inherit(reader, draft, node);
	draft->rule.is_guard_stated |= file_value(reader, node, "guarded") != NULL;
	draft->rule.may_delete_win &= !file_value(reader, node, "existence");
	draft->rule.writes_fields &= !file_value(reader, node, "atomic");
	if (!file_settings(reader, node, SETTINGS("a rule", row_list), draft))
		return false;
	return draft_finish(draft, reader->rules, &problem) ||
	       file_fail_build(reader, node, problem);
}

/* A row before it is read: wide ones come first, so that the order of the lines does not count. */
struct waiting {
	yaml_node_t *node;
	struct row_draft draft;
	bool is_renamed; /* by kedge: a row that was written so goes before it */
};

static int compare_waiting(const void *a, const void *b)
{
	const struct waiting *rows[2] = {a, b};
	int order = -rule_order(&rows[0]->draft.rule, &rows[1]->draft.rule);

	if (order)
		return order;
	if (rows[0]->is_renamed != rows[1]->is_renamed)
		return rows[0]->is_renamed ? 1 : -1;
	return rows[0]->node->start_mark.line < rows[1]->node->start_mark.line ? -1 : 1;
}

static bool find_key(struct reader *reader, yaml_node_t *row, yaml_node_t **ret_node,
		     struct bytes *ret_text)
{
	if (row->type != YAML_MAPPING_NODE)
		return file_fail(reader, row, "a rule must be a mapping of `name: value` lines");
	*ret_node = file_value(reader, row, "key");
	if (!*ret_node)
		return file_fail(reader, row, "a rule needs a key, for example `key: configmaps`");
	return file_text(reader, *ret_node, "key", ret_text);
}

/* One row, or one for each thing that its key may mean. */
static bool read_key(struct reader *reader, yaml_node_t *row, struct waiting *list, size_t *count)
{
	struct bytes written = {0}, keys[2] = {{0}};
	yaml_node_t *node = NULL;
	const char *problem;

	if (!find_key(reader, row, &node, &written))
		return false;
	if (!file_key(reader, written, &keys[0], &keys[1]))
		return file_fail_build(reader, node, NULL);
	for (size_t i = 0; i < 2 && keys[i].size; i++) {
		struct waiting *waiting = &list[(*count)++];

		waiting->node = row;
		waiting->is_renamed = !bytes_equal(keys[i], written);
		if (!draft_pattern(&waiting->draft, &reader->rules->arena, keys[i], &problem))
			return file_fail_build(reader, node, problem);
	}
	return true;
}

static bool read_sorted(struct reader *reader, struct waiting *list, size_t count)
{
	const struct waiting *last = NULL;
	bool ok = true;

	if (count)
		qsort(list, count, sizeof(*list), compare_waiting);
	for (size_t i = 0; ok && i < count; i++) {
		bool is_twice = last && !rule_order(&last->draft.rule, &list[i].draft.rule);

		if (is_twice && !list[i].is_renamed)
			return file_fail(reader, list[i].node,
					 "line %zu has the same key; merge the two rules",
					 last->node->start_mark.line + 1);
		if (is_twice) {
			file_doubt(reader, list[i].node,
				   "this rule has no effect: line %zu matches the same keys",
				   last->node->start_mark.line + 1);
			continue;
		}
		last = &list[i];
		ok = read_row(reader, list[i].node, &list[i].draft);
	}
	return ok;
}

bool file_rows(struct reader *reader, yaml_node_t *node, void *target)
{
	struct waiting *list;
	size_t rows = file_count(node), count = 0;
	bool ok = true;

	(void)target;
	if (node->type != YAML_SEQUENCE_NODE)
		return file_fail(reader, node,
				 "rules must be a list whose entries begin with `- key:`");
	if (rows > RULES_ROWS_MAX)
		return file_fail(reader, node, "too many rules; the limit is %d", RULES_ROWS_MAX);
	list = calloc(2 * rows + 1, sizeof(*list));
	if (!list)
		return file_fail_build(reader, node, NULL);
	for (size_t i = 0; ok && i < rows; i++)
		ok = read_key(reader, file_item(reader, node, i), list, &count);
	ok = ok && read_sorted(reader, list, count);
	free(list);
	return ok;
}

/* --- namespaces ------------------------------------------------------------------------------- */

static bool said_name(struct reader *reader, yaml_node_t *node, void *target)
{
	struct rules_namespace *said = target;

	if (!file_keep_name(reader, node, "namespace", &said->pattern))
		return false;
	if (memchr(said->pattern.data, '/', said->pattern.size))
		return file_fail(reader, node, "a namespace name must not contain a slash");
	file_doubt_namespace(reader, node, said->pattern);
	for (size_t i = 0; i < reader->rules->namespace_count; i++)
		if (bytes_equal(reader->rules->namespaces[i].pattern, said->pattern))
			return file_fail(reader, node,
					 "line %u already lists this namespace; merge the entries",
					 reader->rules->namespaces[i].line);
	return true;
}

static bool said_home(struct reader *reader, yaml_node_t *node, void *target)
{
	struct rules_namespace *said = target;
	struct bytes name = {0};

	if (!file_keep_name(reader, node, "home", &said->home_name))
		return false;
	if (rules_owner_of(said->home_name, &name) != OWNER_NAMED)
		return file_fail(reader, node, "home must be the name of one site");
	return true;
}

static bool said_owner(struct reader *reader, yaml_node_t *node, void *target)
{
	struct rules_namespace *said = target;
	struct bytes text = {0};

	if (!file_keep_name(reader, node, "owner", &text))
		return false;
	said->owner = rules_owner_of(text, &said->owner_name);
	return true;
}

static bool said_flow(struct reader *reader, yaml_node_t *node, void *target)
{
	struct rules_namespace *said = target;

	said->has_flow = set_word(reader, node, &said->flow);
	return said->has_flow;
}

static const struct setting said_list[] = {
	{"namespace", said_name, 0, NULL, 0},
	{"home", said_home, 0, NULL, 0},
	{"owner", said_owner, 0, NULL, 0},
	{"flow", said_flow, 0, rules_flow_words, RULES_FLOWS},
};

static bool read_said(struct reader *reader, yaml_node_t *node)
{
	struct rules_namespace *said = &reader->rules->namespaces[reader->rules->namespace_count];

	*said = (struct rules_namespace){.line = (unsigned)node->start_mark.line + 1};
	if (!file_settings(reader, node, SETTINGS("a namespace entry", said_list), said))
		return false;
	if (!said->pattern.size)
		return file_fail(
			reader, node,
			"the entry needs a namespace name, for example `namespace: payments`");
	reader->rules->namespace_count++;
	return true;
}

bool file_namespaces(struct reader *reader, yaml_node_t *node, void *target)
{
	struct rules *rules = reader->rules;
	size_t count = file_count(node);

	(void)target;
	if (node->type != YAML_SEQUENCE_NODE)
		return file_fail(
			reader, node,
			"namespaces must be a list whose entries begin with `- namespace:`");
	if (count > RULES_NAMESPACES_MAX)
		return file_fail(reader, node, "too many namespaces; the limit is %d",
				 RULES_NAMESPACES_MAX);
	rules->namespaces = arena_calloc(&rules->arena, count + 1, sizeof(*rules->namespaces));
	if (!rules->namespaces)
		return file_fail_build(reader, node, NULL);
	for (size_t i = 0; i < count; i++)
		if (!read_said(reader, file_item(reader, node, i)))
			return false;
	return true;
}
