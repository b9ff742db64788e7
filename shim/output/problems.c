/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/output/problems.h"

#include "shim/base/grow.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void problems_init(struct problems *problems, enum problems_detail detail)
{
	*problems = (struct problems){.worst = SEVERITY_NONE, .detail = detail};
	arena_init(&problems->texts, PROBLEMS_BYTES_MAX);
}

void problems_fini(struct problems *problems)
{
	free(problems->list);
	arena_fini(&problems->texts);
}

struct problem problem_of(enum problem_id id, const char *remedy)
{
	const struct problem_kind *kind = &problem_kinds[id];

	return (struct problem){.name = kind->name,
				.severity = kind->severity,
				.is_cause = id == PROBLEM_CLOCK_WRONG,
				.remedy = remedy ? remedy : kind->remedy};
}

static bool copy_text(struct problems *problems, const char **text)
{
	if (!*text)
		return true;
	*text = arena_text(&problems->texts, bytes_of_string(*text));
	return *text;
}

static bool copy_texts(struct problems *problems, struct problem *problem)
{
	if (problems->detail == PROBLEMS_NAMES_ONLY)
		problem->cause = problem->remedy = problem->machine = problem->subject = NULL;
	return copy_text(problems, &problem->name) && copy_text(problems, &problem->cause) &&
	       copy_text(problems, &problem->remedy) && copy_text(problems, &problem->machine) &&
	       copy_text(problems, &problem->subject);
}

void problems_add(struct problems *problems, const struct problem *problem)
{
	struct problem copy = *problem;
	char remedy[PROBLEM_CAUSE_BYTES];
	size_t at = problems->count;

	if (problems->rescue && problem->remedy && problem->remedy != problems->rescue) {
		snprintf(remedy, sizeof(remedy),
			 "Do not stop or restart this server until you have followed the advice "
			 "of `kedge status` for its database file. %s",
			 problem->remedy);
		copy.remedy = remedy;
	}
	if (copy.severity < problems->worst)
		problems->worst = copy.severity;
	if (!copy_texts(problems, &copy) ||
	    (at == problems->capacity &&
	     !grow_on_heap(&problems->list, &problems->capacity, 8, sizeof(copy)))) {
		problems->omitted++;
		return;
	}
	for (; at && problems->list[at - 1].severity > copy.severity; at--)
		problems->list[at] = problems->list[at - 1];
	problems->list[at] = copy;
	problems->count++;
}

void problems_report(struct problems *problems, struct problem problem, const char *format, ...)
{
	char cause[PROBLEM_CAUSE_BYTES];
	va_list arguments;

	if (problems->detail == PROBLEMS_WITH_TEXTS) {
		va_start(arguments, format);
		vsnprintf(cause, sizeof(cause), format, arguments);
		va_end(arguments);
		problem.cause = cause;
	}
	problems_add(problems, &problem);
}

bool problems_have(const struct problems *problems, const char *name, enum severity severity)
{
	for (size_t i = 0; i < problems->count && problems->list[i].severity <= severity; i++)
		if (!strcmp(problems->list[i].name, name))
			return true;
	return false;
}

void problems_add_listed(struct problems *problems, const struct problem_list *list)
{
	struct listed_problem listed;

	for (size_t at = 0; problem_list_next(list, &at, &listed);) {
		struct problem problem = problem_of(problem_named(listed.name), NULL);

		problem.name = listed.name;
		problem.severity = listed.severity;
		if (!problems_have(problems, listed.name, listed.severity))
			problems_report(problems, problem, "The site reports the problem %s.",
					listed.name);
	}
}

/* --- forms ------------------------------------------------------------------------------------ */

struct problem_list problems_summarize(const struct problems *problems)
{
	struct problem_list list = problems->omitted ? (struct problem_list){0} : PROBLEM_LIST_NONE;

	for (size_t i = 0; i < problems->count; i++) {
		const struct problem *problem = &problems->list[i];

		if (severity_needs_operator(problem->severity) ||
		    !strcmp(problem->name, problem_kinds[PROBLEM_CHECKS_STALE].name))
			problem_list_add(&list, problem->name, problem->severity);
	}
	return list;
}

static void put_problem(const struct problem *problem, struct out *out)
{
	out_begin(out, NULL);
	out_bytes(out, "alert", bytes_of_string(problem->name));
	if (problem->condition)
		out_bytes(out, "condition", bytes_of_string(problem->condition));
	out_bytes(out, "severity", bytes_of_string(severity_name(problem->severity)));
	out_bytes(out, "says", bytes_of_string(problem->cause));
	out_bytes(out, "do", bytes_of_string(problem->remedy));
	if (problem->site)
		out_bytes(out, "site", bytes_of_string(problem->site));
	if (problem->machine)
		out_bytes(out, "machine", bytes_of_string(problem->machine));
	if (problem->subject)
		out_bytes(out, "subject", bytes_of_string(problem->subject));
	if (problem->is_from_machine)
		out_format(out, "source", "machine");
	if (problem->is_cause)
		out_truth(out, "is-cause", true);
	out_end(out);
}

/* The collection has its own bound, so it must not make the answer of a large hub too large. */
void problems_put(const struct problems *problems, const char *name, struct out *out)
{
	size_t bytes = out->bytes;

	out_begin_list(out, name);
	for (size_t i = 0; i < problems->count; i++) {
		put_problem(&problems->list[i], out);
		out->bytes = bytes;
	}
	out_end(out);
}

static const char *text_or(const json_t *object, const char *name, const char *missing)
{
	const char *text = json_string_value(json_object_get(object, name));

	return text && text[0] ? text : missing;
}

bool problem_is_cause(const json_t *object)
{
	return json_is_true(json_object_get(object, "is-cause"));
}

struct problem problem_from_json(const json_t *object)
{
	struct problem problem = {
		.name = text_or(object, "alert", ""),
		.severity = severity_named(text_or(object, "severity", "")),
		.cause = text_or(object, "says", ""),
		.remedy = text_or(object, "do", NULL),
		.site = text_or(object, "site", NULL),
		.machine = text_or(object, "machine", NULL),
		.subject = text_or(object, "subject", NULL),
		.is_from_machine = !strcmp(text_or(object, "source", ""), "machine"),
		.is_cause = problem_is_cause(object),
	};

	/* Without a valid name, the problem would be missing from metrics and Site objects. */
	if (severity_needs_operator(problem.severity) &&
	    (!problem.name[0] || strlen(problem.name) >= PROBLEM_NAME_BYTES))
		problem.name = problem_kinds[PROBLEM_MACHINE_CHECK].name;
	if (!problem.remedy)
		problem.remedy = problem_kinds[problem_named(problem.name)].remedy;
	return problem;
}
