/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/problem_list.h"

#include <stdio.h>
#include <string.h>

#define LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

bool problem_list_next(const struct problem_list *list, size_t *at,
		       struct listed_problem *ret_problem)
{
	while (list->text[*at]) {
		const char *word = list->text + *at;
		size_t size = strcspn(word, " "), severity = strcspn(word, ":= ");
		size_t letters = severity < size ? size - severity - 1 : 0;

		*at += size + (word[size] == ' ');
		if (!letters || letters >= PROBLEM_NAME_BYTES ||
		    strspn(word + severity + 1, LETTERS) != letters)
			continue;
		*ret_problem = (struct listed_problem){.severity = SEVERITY_WARNING};
		if (word[severity] == '=')
			ret_problem->severity = SEVERITY_UNKNOWN;
		else if (!strncmp(word, "critical:", 9))
			ret_problem->severity = SEVERITY_CRITICAL;
		memcpy(ret_problem->name, word + severity + 1, letters);
		return true;
	}
	return false;
}

bool problem_list_has_any(const struct problem_list *list)
{
	return strchr(list->text, ':');
}

void problem_list_add(struct problem_list *list, const char *name, enum severity severity)
{
	size_t used = strpbrk(list->text, ":=") ? strlen(list->text) : 0, letters = strlen(name);
	struct listed_problem listed;
	struct problem_list longer;
	int size;

	if (!letters || letters >= PROBLEM_NAME_BYTES || strspn(name, LETTERS) != letters)
		return;
	for (size_t at = 0; problem_list_next(list, &at, &listed);)
		if (!strcmp(listed.name, name))
			return;
	size = snprintf(longer.text, sizeof(longer.text), "%.*s%s%s%c%s", (int)used, list->text,
			used ? " " : "", severity_name(severity),
			severity_needs_operator(severity) ? ':' : '=', name);
	if (size < (int)sizeof(longer.text))
		*list = longer;
}

struct problem_list problem_list_for_wire(struct problem_list list)
{
	while (strlen(list.text) >= PROBLEM_LIST_WIRE_BYTES)
		*strrchr(list.text, ' ') = 0;
	return list;
}

struct problem_list problem_list_parse(struct bytes text)
{
	struct problem_list received = {0}, list = {0};
	struct listed_problem listed;

	if (bytes_equal(text, BYTES_LITERAL("none")))
		return PROBLEM_LIST_NONE;
	if (text.size)
		memcpy(received.text, text.data,
		       text.size < PROBLEM_LIST_BYTES ? text.size : PROBLEM_LIST_BYTES - 1);
	for (size_t at = 0; problem_list_next(&received, &at, &listed);)
		problem_list_add(&list, listed.name, listed.severity);
	return list;
}
