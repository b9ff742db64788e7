/* SPDX-License-Identifier: Apache-2.0 */
/* doubts.c - what is right in a rule file, and may match nothing all the same.  It is in effect: a
 * kind may be newer than kedge, and a namespace may come. */
#include "sync/core/rules/file.h"
#include "sync/core/rules/kind.h"
#include "sync/core/rules/spelling.h"

#include <stdarg.h>
#include <stdio.h>

void file_doubt(struct reader *reader, const yaml_node_t *node, const char *format, ...)
{
	struct rules *rules = reader->rules;
	char text[RULES_DOUBT_BYTES];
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

/* --- names ------------------------------------------------------------------------------------ */

void file_doubt_namespace(struct reader *reader, const yaml_node_t *node, struct bytes name)
{
	if (!may_be_namespace(name))
		file_doubt(
			reader, node,
			"%.*s is not a valid namespace name; use lower-case letters, digits and -",
			TEXT_OF(name));
}

void file_doubt_kind(struct reader *reader, const yaml_node_t *node, struct bytes name)
{
	char advice[SPELLING_ADVICE_BYTES];
	struct spelling spelling;

	spelling_of_kind(name, &spelling);
	if (spelling.cause)
		file_doubt(reader, node, "the kind %.*s %s nothing: %s", TEXT_OF(name),
			   spelling.is_guess ? "may match" : "matches",
			   spelling_advise(&spelling, advice));
}

void file_doubt_scope(struct reader *reader, const yaml_node_t *node, const struct gates_keys *keys)
{
	for (size_t i = 0; keys->namespace_count && i < keys->kind_count; i++) {
		const struct kind *kind = kind_find(keys->kinds[i]);

		if (kind && !kind->is_namespaced && !slice_is(keys->kinds[i], "namespaces"))
			file_doubt(reader, node,
				   "this entry matches no %.*s, because they have no namespace; "
				   "list them in an entry without `namespaces`",
				   TEXT_OF(keys->kinds[i]));
	}
}

void file_doubt_version(struct reader *reader, const yaml_node_t *node, struct bytes version)
{
	struct bytes parts[RULE_COMPONENTS_MAX];
	size_t count = components_of(version, parts);
	struct bytes last = count ? parts[count - 1] : version;

	if (count == 2 && slice_is(parts[0], "core"))
		file_doubt(reader, node, "%.*s matches no object; write %.*s", TEXT_OF(version),
			   TEXT_OF(last));
	else if (!glob_is_plain(version) || count > 2 || last.size < 2 || last.data[0] != 'v' ||
		 last.data[1] > '9')
		file_doubt(reader, node,
			   "%.*s is not an API version, so it matches no object; write it like "
			   "apiVersion, for example resource.k8s.io/v1",
			   TEXT_OF(version));
}
