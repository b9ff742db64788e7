/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/rules/keep_local.h"

/* Adds the rule `draft`, of which only the pattern is set, as a copy of the rule that applied. */
static bool add_rule(struct rules *rules, const struct row_draft *draft, unsigned line)
{
	bool is_same;
	const struct rule *base = rules_base(rules, draft, &is_same);
	const uint8_t *origin = base->flow_origin;
	struct rule *rule = &rules->rows[is_same ? (size_t)(base - rules->rows) : rules->row_count];

	if (is_same && base->line && origin == base->pattern.data)
		return base->flow == FLOW_NEVER;
	if (!is_same) {
		if (rules->row_count == RULES_ROWS_MAX)
			return false;
		rules->row_count++;
		*rule = *base;
		rule->pattern = draft->rule.pattern;
		rule->component_count = components_of(rule->pattern, rule->components);
	}
	rule->line = line;
	rule->why = BYTES_LITERAL(
		"The rule file sets `flow: never` under another spelling of this key.");
	/* Narrower rules that set no flow of their own inherit the new one. */
	for (struct rule *row = rules->rows; row < rules->rows + rules->row_count; row++)
		if (row->flow_origin == origin && rule_covers(rule, row)) {
			row->flow = FLOW_NEVER;
			row->flow_origin = rule->pattern.data;
		}
	return true;
}

bool keep_local(struct reader *reader, const struct spelling *spelling, unsigned line)
{
	struct rules *rules = reader->rules;
	size_t kept = 0;

	if (!rules->has_written_hash && rules_table_hash(rules, rules->written_hash))
		reader->no_memory = true;
	rules->has_written_hash = true;
	for (size_t i = 0; i < spelling->count; i++) {
		const struct bytes parts[] = {spelling->resources[i], BYTES_LITERAL("/"),
					      spelling->rest};
		struct row_draft draft = {0};
		const char *problem = NULL;
		struct bytes key, other;

		if (slice_join(&rules->arena, parts, 3, &key) &&
		    file_key(reader, key, &key, &other) &&
		    draft_pattern(&draft, &rules->arena, key, &problem))
			kept += add_rule(rules, &draft, line);
		else if (!problem)
			reader->no_memory = true;
	}
	rules_sort(rules);
	return kept && (kept == spelling->count || rules->row_count < RULES_ROWS_MAX);
}
