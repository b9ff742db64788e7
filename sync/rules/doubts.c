/* SPDX-License-Identifier: Apache-2.0 */
/* doubts.c - what is right in a rule file, and may match nothing all the same.  It is in effect: a
 * kind may be newer than kedge, and a namespace may come. */
#include "sync/rules/file.h"
#include "sync/rules/kind.h"

#include "sync/codec/layout.h"

#include <stdarg.h>
#include <stdio.h>

#define DOUBT_BYTES_MAX 512

void file_doubt(struct reader *reader, const yaml_node_t *node, const char *format, ...)
{
	struct rules *rules = reader->rules;
	char text[DOUBT_BYTES_MAX];
	int used = snprintf(text, sizeof(text), "line %zu: ", node->start_mark.line + 1);
	struct bytes copy;
	va_list args;

	if (rules->doubt_count == RULES_DOUBTS_MAX)
		return;
	va_start(args, format);
	vsnprintf(text + used, sizeof(text) - (size_t)used, format, args);
	va_end(args);
	if (rules->doubt_count && !strcmp(rules->doubts[rules->doubt_count - 1], text))
		return;
	if (arena_copy(&rules->arena, bytes_of(text, strlen(text) + 1), &copy))
		rules->doubts[rules->doubt_count++] = (const char *)copy.data;
}

const char *rules_doubt(const struct rules *rules, size_t number)
{
	return number < rules->doubt_count ? rules->doubts[number] : NULL;
}

/* --- names ------------------------------------------------------------------------------------ */

static int size_of(struct bytes text)
{
	return text.size > 60 ? 60 : (int)text.size;
}

#define TEXT(bytes) size_of(bytes), (const char *)(bytes).data

void file_doubt_namespace(struct reader *reader, const yaml_node_t *node, struct bytes name)
{
	if (!may_be_namespace(name))
		file_doubt(
			reader, node,
			"%.*s is not a valid namespace name; use lower-case letters, digits and -",
			TEXT(name));
}

void file_doubt_kind(struct reader *reader, const yaml_node_t *node, struct bytes name)
{
	const struct kind *near;

	if (!glob_is_plain(name) || kind_find(name) || memchr(name.data, '.', name.size))
		return;
	near = kind_near(name);
	if (near) /* else it is a custom resource's */
		file_doubt(reader, node,
			   "%.*s is not a built-in Kubernetes resource; did you mean %.*s?",
			   TEXT(name), (int)strcspn(near->names, " "), near->names);
}

void file_doubt_version(struct reader *reader, const yaml_node_t *node, struct bytes version)
{
	struct bytes parts[RULE_COMPONENTS_MAX];
	size_t count = components_of(version, parts);
	struct bytes last = count ? parts[count - 1] : version;

	if (count > 2 || last.size < 2 || last.data[0] != 'v' || last.data[1] > '9')
		file_doubt(reader, node,
			   "%.*s is not an API version, so it matches no object; write it like "
			   "apiVersion, for example resource.k8s.io/v1",
			   TEXT(version));
}

void file_doubt_site(struct reader *reader, const yaml_node_t *node, struct bytes name)
{
	if (reader->rules->profile == PROFILE_SHARED) /* a twin has one */
		file_doubt(reader, node,
			   "%.*s has no effect: sites with profile shared do not know each other's "
			   "names; use owner: site or owner: cloud",
			   TEXT(name));
}

/* --- rows ------------------------------------------------------------------------------------- */

static const struct kind *kind_of(const struct rule *rule, size_t *ret_parts)
{
	for (size_t i = 0; i < rules_kind_count; i++) {
		struct bytes stored = bytes_of_string(rules_kinds[i].stored);
		struct bytes parts[RULE_COMPONENTS_MAX];
		size_t count = components_of(stored, parts), same = 0;

		while (same < count && same < rule->component_count &&
		       bytes_equal(parts[same], rule->components[same]))
			same++;
		*ret_parts = count;
		if (same == count)
			return &rules_kinds[i];
	}
	return NULL;
}

static void doubt_resource(struct reader *reader, const yaml_node_t *node, const struct rule *rule)
{
	struct bytes first = rule->components[0];
	const struct kind *near = kind_near(first);

	if (bytes_equal(first, BYTES_LITERAL("services")))
		return; /* with their endpoints */
	file_doubt(
		reader, node,
		"this rule may match nothing: %.*s is not a built-in Kubernetes resource%s%.*s%s",
		TEXT(first), near ? "; did you mean " : "",
		near ? (int)strcspn(near->names, " ") : 0, near ? near->names : "",
		near ? "?" : "; write a custom resource as example.com/widgets");
}

void file_doubt_row(struct reader *reader, const yaml_node_t *node, const struct rule *rule)
{
	struct bytes first = rule->components[0];
	const struct kind *kind;
	size_t parts = 0, left;

	if (!glob_is_plain(first))
		return;
	kind = kind_of(rule, &parts);
	if (!kind) {
		if (!memchr(first.data, '.', first.size))
			doubt_resource(reader, node, rule);
		return;
	}
	left = rule->component_count - parts;
	if (kind->names[0] && left > (kind->is_namespaced ? 2U : 1U))
		file_doubt(reader, node,
			   "this rule matches nothing: keys of this resource have the form %.*s/%s",
			   (int)strcspn(kind->names, " "), kind->names,
			   kind->is_namespaced ? "NAMESPACE/NAME" : "NAME");
	else if (kind->is_namespaced && left && !may_be_namespace(rule->components[parts]))
		file_doubt(reader, node,
			   "this rule matches nothing: %.*s is not a valid namespace name; to "
			   "match an object with this name in every namespace, write %.*s/*/%.*s",
			   TEXT(rule->components[parts]), (int)strcspn(kind->names, " "),
			   kind->names, TEXT(rule->components[parts]));
}

void file_doubt_column(struct reader *reader, const yaml_node_t *node, struct bytes text)
{
	struct rule_column column;

	if (column_read(text, &column) && (column.sub.size || column.entry.size) &&
	    !layout_is_cut(column.field, column.sub))
		file_doubt(reader, node,
			   "this winner has no effect: %.*s is not merged at that level of detail",
			   TEXT(column.field));
}
