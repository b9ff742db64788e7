/* SPDX-License-Identifier: Apache-2.0 */
/* file.c - a rule file: rows that change or add to the built-in ones, what is said of
 * namespaces, and this side's gates.  Every name that is not known is refused. */
#include "sync/core/rules/file.h"

#include <stdio.h>

static bool root_registry(struct reader *reader, yaml_node_t *node, void *target)
{
	struct rules *rules = reader->rules;
	struct bytes text = {0};

	(void)target;
	if (!file_text(reader, node, "registry", &text))
		return false;
	if (text.data[0] != '/')
		return file_fail(
			reader, node,
			"registry must be the apiserver's --etcd-prefix, for example /registry");
	text.size -= text.data[text.size - 1] == '/';
	return slice_join(&rules->arena, (struct bytes[]){text, BYTES_LITERAL("/")}, 2,
			  &rules->registry) ||
	       file_fail_build(reader, node, NULL);
}

static const struct setting root_list[] = {
	{"profile", set_already, 0, NULL, 0},
	{"registry", root_registry, 0, NULL, 0},
	{"namespaces", file_namespaces, 0, NULL, 0},
	{"gates", file_gates, 0, NULL, 0},
	{"rules", file_rows, 0, NULL, 0},
};

/* Such a file has never applied to twins, and one left at a hub must not stop their sync.  A limit
 * for the hub must not be dropped, however. */
static bool ignore_shared_file(struct reader *reader, yaml_node_t *root, yaml_node_t *profile)
{
	if (file_value(reader, file_value(reader, root, "gates"), "hub-manages"))
		return file_fail(reader, profile, "hub-manages needs `profile: twin`");
	file_doubt(
		reader, profile,
		"the rule file has no effect, because the profile shared was removed, and a "
		"site with this file does not sync; review its rules, and write `profile: twin`");
	reader->rules->is_for_shared = true;
	rules_sort(reader->rules);
	return file_review(reader, NULL) || file_fail_build(reader, root, NULL);
}

static bool read_document(struct reader *reader)
{
	static const char *const profiles[] = {"twin", "shared"};
	const struct words words = {"profile", profiles, 2};
	yaml_node_t *root = yaml_document_get_root_node(&reader->document);
	yaml_node_t *profile = file_value(reader, root, "profile");
	int is_shared = 0;

	if (profile && !file_word(reader, profile, &words, &is_shared))
		return false;
	if (rules_new(&reader->rules))
		return file_fail_build(reader, profile, NULL);
	if (is_shared)
		return ignore_shared_file(reader, root, profile);
	if (root && !(file_settings(reader, root, SETTINGS("a rule file", root_list), reader) &&
		      file_gates_close(reader, root)))
		return false;
	rules_sort(reader->rules);
	return file_review(reader, root) || file_fail_build(reader, root, NULL);
}

/* --- YAML ------------------------------------------------------------------------------------- */

static bool fail_yaml(enum err e, const struct yaml_problem *problem, struct reader *reader)
{
	reader->no_memory = e == ERR_NOMEM;
	snprintf(reader->problem, RULES_PROBLEM_BYTES, "line %zu, column %zu: %s; %s",
		 problem->line, problem->column, problem->text, problem->mend ? problem->mend : "");
	return false;
}

/* One document and no more. */
static bool read_yaml(struct bytes yaml, struct reader *reader)
{
	struct yaml_problem problem;
	size_t next_line = 0;
	enum err e = yaml_text_load(yaml, &reader->document, &next_line, &problem);
	bool ok;

	if (e)
		return fail_yaml(e, &problem, reader);
	ok = read_document(reader);
	yaml_document_delete(&reader->document);
	if (ok && next_line)
		snprintf(reader->problem, RULES_PROBLEM_BYTES,
			 "line %zu, column 1: a second YAML document begins here; merge the "
			 "documents into one",
			 next_line);
	return ok && !next_line;
}

enum err rules_parse(struct bytes yaml, struct rules **ret_rules, char problem[RULES_PROBLEM_BYTES])
{
	struct reader reader = {.problem = problem};

	problem[0] = 0;
	if (yaml.size > RULES_FILE_BYTES_MAX) {
		snprintf(problem, RULES_PROBLEM_BYTES, "the file has %zu bytes; the limit is %d",
			 yaml.size, RULES_FILE_BYTES_MAX);
		return ERR_MALFORMED;
	}
	if (read_yaml(yaml, &reader)) {
		reader.rules->is_from_file = true;
		*ret_rules = reader.rules;
		return ERR_OK;
	}
	rules_free(reader.rules);
	return reader.no_memory ? fault(ERR_NOMEM, "a rule file of %zu bytes", yaml.size)
				: ERR_MALFORMED;
}
