/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/rules/internal.h"

#include <stdlib.h>

/* Keys that are no objects: the apiserver's housekeeping, foreign keys, reserved prefixes. */
static const char why_outside[] = "The key is not an object under the registry prefix. It is "
				  "internal to the apiserver, or belongs to another application.";
static const struct rule_column no_columns[] = {{.winner = WINNER_LWW}};
#define OUTSIDE(number)                                                                            \
	{                                                                                          \
		.flow = FLOW_NEVER, .group = (number), .columns = no_columns, .column_count = 1,   \
		.why = {(const uint8_t *)why_outside, sizeof(why_outside) - 1},                    \
	}
static const struct rule outside[GROUPS] = {
	[GROUP_CORE] = OUTSIDE(GROUP_CORE),
	[GROUP_EVENTS] = OUTSIDE(GROUP_EVENTS),
};

/* What stands behind the registry's prefix, in components; 0: no object. */
static size_t path_of(const struct rules *rules, struct bytes key,
		      struct bytes ret_components[RULE_COMPONENTS_MAX])
{
	struct bytes registry = rules->registry;
	size_t count;

	if (key.size <= registry.size || memcmp(key.data, registry.data, registry.size) != 0)
		return 0;
	count = components_of(bytes_of(key.data + registry.size, key.size - registry.size),
			      ret_components);
	/* A resource and a name at the least. */
	return count < 2 || !ret_components[count - 1].size ? 0 : count;
}

/* Nearly all rules are of another resource, and its first letter tells. */
static inline bool begins_otherwise(struct bytes glob, struct bytes text)
{
	return glob.size && text.size && glob.data[0] != '*' && glob.data[0] != text.data[0];
}

static const struct rule *find_row(const struct rules *rules, const struct bytes *components,
				   size_t count)
{
	for (size_t i = 0; count && i < rules->row_count; i++)
		if (!begins_otherwise(rules->rows[i].components[0], components[0]) &&
		    rule_matches(&rules->rows[i], components, count))
			return &rules->rows[i];
	return NULL;
}

/* An object of an apiserver with another prefix goes in the group in which a peer with that prefix
 * in its table tells of it. */
static const struct rule *find_outside(const struct rules *rules, struct bytes key)
{
	size_t registry = rules_find_registry(key);
	struct bytes components[RULE_COMPONENTS_MAX];
	const struct rule *row;

	if (!registry)
		return &outside[GROUP_CORE];
	row = find_row(
		rules, components,
		components_of(bytes_of(key.data + registry, key.size - registry), components));
	return &outside[row ? row->group : GROUP_CORE];
}

const struct rule *rules_find(const struct rules *rules, struct bytes key)
{
	struct bytes components[RULE_COMPONENTS_MAX];
	size_t count = path_of(rules, key, components);
	const struct rule *row = find_row(rules, components, count);

	if (row)
		return site_secrets_refine(rules, row, components, count);
	row = site_secrets_find_bootstrap(rules, key);
	return row ? row : find_outside(rules, key);
}

/* A group with a dot, and services, are followed by the resource. */
static size_t resource_components(struct bytes first)
{
	bool two = memchr(first.data, '.', first.size) ||
		   bytes_equal(first, BYTES_LITERAL("services"));

	return two ? 2 : 1;
}

struct rules_key rules_key_of(const struct rules *rules, struct bytes key)
{
	struct bytes components[RULE_COMPONENTS_MAX];
	size_t count = path_of(rules, key, components), resource;
	struct rules_key parts = {0};

	if (!count || !components[0].size)
		return parts;
	resource = resource_components(components[0]);
	if (count <= resource || count > resource + 2)
		return parts;
	parts.resource = bytes_of(components[0].data,
				  (size_t)(components[resource - 1].data +
					   components[resource - 1].size - components[0].data));
	parts.name = components[count - 1];
	if (count == resource + 2)
		parts.namespace = components[resource];
	else if (bytes_equal(parts.resource, BYTES_LITERAL("namespaces")))
		parts.namespace = parts.name;
	return parts;
}

static int by_pattern(const void *name, const void *said)
{
	return bytes_compare(*(const struct bytes *)name,
			     ((const struct rules_namespace *)said)->pattern);
}

const struct rules_namespace *rules_namespace_of(const struct rules *rules, struct bytes name)
{
	const struct rules_namespace *said;

	if (!name.size || !rules->namespace_count)
		return NULL;
	said = bsearch(&name, rules->namespaces, rules->namespace_plain, sizeof(*said), by_pattern);
	for (size_t i = rules->namespace_plain; !said && i < rules->namespace_count; i++)
		if (glob_match(rules->namespaces[i].pattern, name))
			said = &rules->namespaces[i];
	return said;
}

/* Types, opaque values and the order of fields go with the spec: they are one decision. */
static bool column_matches(const struct rule_column *column, const struct column_id *id)
{
	struct bytes field = id->field.size ? id->field : BYTES_LITERAL("spec");

	if (!column->field.size)
		return true;
	return bytes_equal(column->field, field) &&
	       (!column->sub.size || bytes_equal(column->sub, id->sub)) &&
	       (!column->entry.size || bytes_equal(column->entry, id->entry));
}

const struct rule_column *rule_column(const struct rule *rule, const struct column_id *id)
{
	const struct rule_column *column = rule->columns;

	while (!column_matches(column, id))
		column++;
	return column;
}

const struct rule *rules_row(const struct rules *rules, size_t number)
{
	return number < rules->row_count ? &rules->rows[number] : NULL;
}

struct bytes rules_registry(const struct rules *rules)
{
	return rules->registry;
}
