/* SPDX-License-Identifier: Apache-2.0 */
/* file_review.c - finds the rules and namespace entries of a valid file that match nothing, or
 * whose effect another part of the file cancels. */
#include "sync/core/rules/keep_local.h"
#include "sync/core/rules/kind.h"

#include <stdio.h>
#include <strings.h>

/* A rule of the file, and the form of the keys that it can match. */
struct rule_review {
	struct reader *reader;
	const yaml_node_t *node;
	struct bytes written;
	struct rule rule;
	const struct kind *kind; /* NULL unless the resource is built in */
	size_t resource_parts;
	size_t key_parts; /* the most that a key can have */
};

static bool sets(const struct rule_review *review, const char *name)
{
	return file_value(review->reader, review->node, name);
}

static bool sets_never(const struct rule_review *review)
{
	const yaml_node_t *flow = file_value(review->reader, review->node, "flow");

	return flow && !strcasecmp((const char *)flow->data.scalar.value, "never");
}

static size_t count_settings(const yaml_node_t *mapping)
{
	return (size_t)(mapping->data.mapping.pairs.top - mapping->data.mapping.pairs.start);
}

/* Each function warn_*() returns whether it warned. */
static bool warn_spelling(const struct rule_review *review)
{
	char advice[SPELLING_ADVICE_BYTES];
	struct spelling spelling;

	spelling_of_key(review->rule.pattern, &spelling);
	if (!spelling.cause)
		return false;
	spelling_advise(&spelling, advice);
	if (!spelling.is_guess && sets_never(review) &&
	    keep_local(review->reader, &spelling, review->rule.line))
		file_doubt(review->reader, review->node,
			   "`flow: never` applies to %.*s, although the key is misspelled: %s",
			   TEXT_OF(review->written), advice);
	else
		file_doubt(review->reader, review->node, "the key %.*s %s nothing: %s",
			   TEXT_OF(review->written), spelling.is_guess ? "may match" : "matches",
			   advice);
	return true;
}

static bool warn_form(const struct rule_review *review)
{
	const struct kind *kind = review->kind;
	struct bytes resource =
		kind ? kind_plural(bytes_of_string(kind->stored)) : BYTES_LITERAL("GROUP/PLURAL");
	struct bytes namespace = review->rule.components[review->resource_parts];
	size_t parts = review->rule.component_count;

	if (kind && !kind->names[0])
		return false;
	if (slice_is(resource, "services"))
		resource = BYTES_LITERAL("svc");
	if (parts > review->key_parts)
		file_doubt(review->reader, review->node,
			   "this rule matches nothing: keys of this resource have the form %.*s/%s",
			   TEXT_OF(resource),
			   !kind || kind->is_namespaced ? "NAMESPACE/NAME" : "NAME");
	else if ((kind ? kind->is_namespaced && parts > review->resource_parts
		       : parts == review->key_parts) &&
		 !may_be_namespace(namespace))
		file_doubt(review->reader, review->node,
			   "this rule matches nothing: %.*s is not a valid namespace name, which "
			   "has only lower-case letters, digits and -; to match an object with "
			   "this name in every namespace, write %.*s/*/%.*s",
			   TEXT_OF(namespace), TEXT_OF(resource), TEXT_OF(namespace));
	else
		return false;
	return true;
}

/* The pattern of the keys that two overlapping rules have in common.  `first` takes precedence. */
static struct rule intersect(const struct rule *first, const struct rule *second)
{
	struct rule common = *first;

	for (size_t i = 0; i < second->component_count; i++)
		if (glob_order(second->components[i], common.components[i]) < 0)
			common.components[i] = second->components[i];
	return common;
}

/* A rule that takes precedence inherits from a wider rule, but not from one that only overlaps. */
static bool warn_overlap(const struct rule_review *review, const struct rule *other)
{
	char key[RULES_DOUBT_BYTES] = "";
	struct row_draft common;
	bool is_same;

	if (!sets_never(review) || other->flow == FLOW_NEVER ||
	    other->flow_origin == other->pattern.data || !rule_overlaps(other, &review->rule))
		return false;
	common.rule = intersect(other, &review->rule);
	if (rule_covers(&review->rule, other) ||
	    rules_base(review->reader->rules, &common, &is_same) != other)
		return false;
	for (size_t i = 0; i < common.rule.component_count; i++)
		snprintf(key + strlen(key), sizeof(key) - strlen(key), "%s%.*s", i ? "/" : "",
			 TEXT_OF(common.rule.components[i]));
	file_doubt(review->reader, review->node,
		   "`flow: never` has no effect on the objects that line %u also matches; add a "
		   "rule with `flow: never` for %s",
		   other->line, key);
	return true;
}

static bool warn_shadowed(const struct rule_review *review)
{
	const struct rule *rule = &review->rule;
	struct rule all = *rule;

	/* The key of a custom resource may lack the namespace. */
	while (all.component_count <
	       (review->kind ? review->key_parts : review->resource_parts + 1))
		all.components[all.component_count++] = BYTES_LITERAL("*");
	for (const struct rule *other = review->reader->rules->rows; rule_order(other, rule) < 0;
	     other++) {
		bool inherits = rule_covers(rule, other);

		if (!other->line)
			continue;
		if (rule_covers(other, &all) &&
		    (!inherits || (sets(review, "flow") && other->flow != rule->flow))) {
			file_doubt(review->reader, review->node,
				   "%s has no effect: line %u matches all its objects and takes "
				   "precedence; narrow that rule, or merge the two",
				   inherits ? "this flow" : "this rule", other->line);
			return true;
		}
		if (warn_overlap(review, other))
			return true;
	}
	return false;
}

static const struct rules_namespace *namespace_of(const struct rule_review *review)
{
	struct bytes name = review->rule.components[review->resource_parts];

	if (!review->kind || !review->kind->is_namespaced ||
	    review->rule.component_count <= review->resource_parts || !glob_is_plain(name))
		return NULL;
	return rules_namespace_of(review->reader->rules, name);
}

static bool warn_settings(const struct rule_review *review)
{
	const struct rules_subject subject = {.rule = &review->rule, .said = namespace_of(review)};
	size_t others =
		count_settings(review->node) - 1 - sets(review, "why") - sets(review, "flow");
	enum rules_flow flow = rules_flow(&subject, NULL);

	if (subject.said && flow != review->rule.flow &&
	    (sets(review, "flow") || flow == FLOW_NEVER))
		file_doubt(review->reader, review->node,
			   "the namespace entry in line %u overrides this rule with `flow: %s`; "
			   "remove one of the two",
			   subject.said->line, rules_flow_words[flow]);
	else if (flow == FLOW_NEVER && sets(review, "flow") && !sets_never(review))
		file_doubt(review->reader, review->node,
			   "this rule has no effect: `secrets: never` under `gates:` overrides it; "
			   "replace that setting with a rule for secrets that has `flow: never`");
	else if (flow == FLOW_NEVER && others && !sets(review, "flow"))
		file_doubt(review->reader, review->node,
			   "this rule has no effect on sync, because it inherits `flow: never`; "
			   "set a flow to replicate these objects");
	/* Naming a credential or a default RBAC object is enough to replicate it. */
	else if (!others && !sets(review, "flow") &&
		 review->rule.component_count < review->key_parts)
		file_doubt(review->reader, review->node,
			   "this rule sets nothing; add a setting such as `flow: never`");
	else
		return false;
	return true;
}

static bool review_rule(struct reader *reader, const yaml_node_t *node)
{
	struct rule_review review = {.reader = reader, .node = node};
	struct row_draft draft = {0};
	struct bytes key, other;
	const char *problem;
	bool is_same;

	if (!file_text(reader, file_value(reader, node, "key"), "key", &review.written) ||
	    !file_key(reader, review.written, &key, &other) ||
	    !draft_pattern(&draft, &reader->rules->arena, key, &problem))
		return false;
	review.rule = *rules_base(reader->rules, &draft, &is_same);
	review.kind = kind_of_path(review.rule.pattern);
	review.resource_parts = !review.kind || strchr(review.kind->stored, '/') ? 2 : 1;
	review.key_parts = review.resource_parts + 1 + (!review.kind || review.kind->is_namespaced);
	/* file_rows() has already reported a rule that another one with the same key replaces. */
	if (review.rule.line && review.rule.line != node->start_mark.line + 1 &&
	    sets(&review, "flow"))
		return true;
	if (!warn_spelling(&review) && !warn_form(&review) && !warn_settings(&review) &&
	    !warn_shadowed(&review))
		file_review_fields(reader, node, &review.rule);
	return !reader->no_memory;
}

/* The entry that would apply to the namespaces of `entry` if that did not exist. */
static const struct rules_namespace *wider_entry(const struct rules *rules,
						 const struct rules_namespace *entry)
{
	for (size_t i = rules->namespace_plain; i < rules->namespace_count; i++)
		if (&rules->namespaces[i] > entry &&
		    glob_match(rules->namespaces[i].pattern, entry->pattern))
			return &rules->namespaces[i];
	return NULL;
}

static void review_namespace(struct reader *reader, const struct rules_namespace *entry)
{
	const struct rules_namespace *wider = wider_entry(reader->rules, entry);
	const yaml_node_t node = {.start_mark.line = entry->line - 1};
	bool has_owner = entry->owner != OWNER_NONE || entry->home_name.size;

	if (wider && wider->has_flow && !entry->has_flow && wider->flow != FLOW_BOTH)
		file_doubt(reader, &node,
			   "`flow: %s` in line %u has no effect on %.*s, because entries do not "
			   "inherit settings; set a flow in this entry",
			   rules_flow_words[wider->flow], wider->line, TEXT_OF(entry->pattern));
	else if (!wider && !entry->has_flow && !has_owner)
		file_doubt(reader, &node, "this entry sets nothing; add `owner`, `home` or `flow`");
	else if (entry->owner != OWNER_NONE && entry->home_name.size)
		file_doubt(reader, &node,
			   "`home` has no effect in an entry with `owner`; remove one of the two");
}

bool file_review(struct reader *reader, const yaml_node_t *root)
{
	const yaml_node_t *rows = file_value(reader, root, "rules");
	const yaml_node_t *bootstrap =
		file_value(reader, file_value(reader, root, "gates"), "k3s-bootstrap");
	const struct rules *rules = reader->rules;

	for (size_t i = 0; i < rules->namespace_count; i++)
		review_namespace(reader, &rules->namespaces[i]);
	for (size_t i = 0; i < file_count(rows); i++)
		if (!review_rule(reader, file_item(reader, rows, i)))
			return false;
	if (rules->backs_up_bootstrap == SITE_SETTING_ON && !rules_replicate_bootstrap(rules))
		file_doubt(reader, bootstrap,
			   "`k3s-bootstrap: backup` has no effect unless "
			   "Secrets replicate");
	return true;
}
