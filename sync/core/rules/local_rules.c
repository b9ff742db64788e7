/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/rules/local_rules.h"

#include "sync/core/rules/internal.h"

bool rule_stays_at_site(const struct rule *rule)
{
	return rule->flow == FLOW_NEVER || rule->flow == FLOW_DOWN || rule->except_type_count;
}

/* --- writing ---------------------------------------------------------------------------------- */

static bool put_line(struct buffer *summary, const char *kind, enum rules_flow flow,
		     struct bytes pattern)
{
	return buffer_append_format(summary, "%s %s %.*s\n", kind, rules_flow_words[flow],
				    TEXT_OF(pattern));
}

/* Only the receiver enforces a direction, so a site's own `flow: down` keeps nothing local. */
static enum rules_flow effective_flow(const struct rules *rules, enum rules_flow flow)
{
	return flow == FLOW_DOWN && rules_are_of_site(rules) ? FLOW_BOTH : flow;
}

static bool is_local(const struct rules *rules, const struct rule *rule)
{
	return rule->except_type_count ||
	       (rule_stays_at_site(rule) && effective_flow(rules, rule->flow) != FLOW_BOTH);
}

/* The rule that `secrets: never` adds has no line. */
static bool is_local_by_file(const struct rules *rules, const struct rule *rule)
{
	return rule->line ? is_local(rules, rule)
			  : rule->flow == FLOW_NEVER && slice_is(rule->pattern, "secrets");
}

static bool is_exception(const struct rules *rules, const struct rule *rule)
{
	for (const struct rule *later = rule + 1; later < rules->rows + rules->row_count; later++)
		if (is_local_by_file(rules, later) && rule_overlaps(rule, later))
			return !is_local(rules, rule);
	return false;
}

static enum rules_flow flow_of(const struct rules *rules, size_t at)
{
	const struct rules_namespace *namespace = &rules->namespaces[at];

	return namespace->has_flow ? effective_flow(rules, namespace->flow) : FLOW_BOTH;
}

static bool is_namespace_needed(const struct rules *rules, size_t at)
{
	for (size_t i = at; i < rules->namespace_count; i++) {
		enum rules_flow flow = flow_of(rules, i);

		if ((flow == FLOW_NEVER || flow == FLOW_DOWN) &&
		    (i == at || i >= rules->namespace_plain))
			return true;
	}
	return false;
}

bool local_rules_write(const struct rules *rules, struct buffer *summary)
{
	bool fits = true;

	for (size_t i = 0; fits && i < rules->row_count; i++) {
		const struct rule *rule = &rules->rows[i];

		if (is_local_by_file(rules, rule))
			fits = put_line(summary, "rule", FLOW_NEVER, rule->pattern);
		else if (is_exception(rules, rule))
			fits = put_line(summary, "rule", FLOW_BOTH, rule->pattern);
	}
	for (size_t i = 0; fits && i < rules->namespace_count; i++)
		if (is_namespace_needed(rules, i))
			fits = put_line(summary, "namespace", flow_of(rules, i),
					rules->namespaces[i].pattern);
	return fits;
}

/* --- searching -------------------------------------------------------------------------------- */

struct local_search {
	struct bytes summary;
	const char *kind;
	struct bytes path;
	bool is_only_up; /* A namespace with `flow: down` still sends such objects. */
};

static bool next_line(struct bytes *rest, const char *kind, struct local_rule *line)
{
	while (rest->size) {
		line->pattern = slice_cut(rest, '\n');
		line->kind = slice_cut(&line->pattern, ' ');
		line->flow = slice_cut(&line->pattern, ' ');
		if (slice_is(line->kind, kind))
			return true;
	}
	return false;
}

/* The open parts of the path are taken from `sample`. */
static bool matches(struct bytes pattern, struct bytes path, struct bytes sample)
{
	while (pattern.size && path.size) {
		struct bytes part = slice_cut(&path, '/'), filler = slice_cut(&sample, '/');

		if (filler.size && slice_is(part, LOCAL_RULES_ANY))
			part = filler;
		if (!glob_match(slice_cut(&pattern, '/'), part))
			return false;
	}
	return !pattern.size;
}

/* Whether the line is the first that matches some object of the query. */
static bool applies(const struct local_search *search, const struct local_rule *line)
{
	struct bytes rest = search->summary;
	struct local_rule first;

	if (!matches(line->pattern, search->path, line->pattern))
		return false;
	while (next_line(&rest, search->kind, &first))
		if (matches(first.pattern, search->path, line->pattern))
			return first.kind.data == line->kind.data;
	return false;
}

static bool find_line(const struct local_search *search, struct local_rule *ret_rule)
{
	struct bytes rest = search->summary;
	struct local_rule line;

	while (next_line(&rest, search->kind, &line)) {
		bool keeps = slice_is(line.flow, "never") ||
			     (slice_is(line.flow, "down") && !search->is_only_up);

		if (keeps && applies(search, &line)) {
			*ret_rule = line;
			return true;
		}
	}
	return false;
}

bool local_rules_find(const struct rules *rules, struct bytes summary, struct bytes query,
		      struct local_rule *ret_rule)
{
	size_t registry = rules->registry.size;
	const struct local_search by_key = {
		summary, "rule", bytes_of(query.data + registry, query.size - registry), false};
	const struct local_search by_namespace = {summary, "namespace",
						  rules_key_of(rules, query).namespace,
						  rules_find(rules, query)->flow == FLOW_UP};

	return find_line(&by_key, ret_rule) || find_line(&by_namespace, ret_rule);
}
