/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/doctor/problem_findings.h"

#include <stdio.h>
#include <string.h>

static const enum finding_level levels[] = {
	[SEVERITY_CRITICAL] = FINDING_WRONG,  [SEVERITY_WARNING] = FINDING_WARNING,
	[SEVERITY_UNKNOWN] = FINDING_UNKNOWN, [SEVERITY_INFO] = FINDING_NOTE,
	[SEVERITY_NONE] = FINDING_OK,
};

/* The doctor and the server both examine the disk. */
static bool is_repeated(const struct findings *findings, const struct finding *finding)
{
	for (size_t i = 0; i < findings->count; i++)
		if (findings->list[i].text && !strcmp(findings->list[i].text, finding->text))
			return true;
	return false;
}

void problem_findings_add(struct findings *findings, const struct problem *problem,
			  const char *subject)
{
	const char *site = problem->site, *machine = problem->machine;
	enum problem_id id = problem_named(problem->name);
	char text[PROBLEM_CAUSE_BYTES];
	struct finding finding = {.level = levels[problem->severity],
				  .subject = site		? "sync"
					     : problem->subject ? problem->subject
								: subject,
				  .text = text,
				  .mend = problem->remedy,
				  .is_cause = problem->is_cause,
				  .alert = id ? problem_kinds[id].name : NULL};

	snprintf(text, sizeof(text), "%s%s%s%s%s", site ? site : "", site ? ": " : "",
		 machine ? machine : "", machine ? ": " : "", problem->cause);
	/* The exit status must show a degraded pair. */
	if (finding.level == FINDING_WARNING && !strcmp(finding.subject, "pair"))
		finding.level = FINDING_WRONG;
	if (!is_repeated(findings, &finding))
		findings_add(findings, &finding);
}

static bool is_of_pair(const json_t *status, const json_t *entry)
{
	const json_t *pair = json_object_get(status, "pair-status"), *condition;
	size_t i;

	json_array_foreach(json_object_get(pair, "conditions"), i, condition)
	{
		if (json_equal(json_object_get(condition, "condition"),
			       json_object_get(entry, "condition")))
			return true;
	}
	return false;
}

void problem_findings_add_status(struct findings *findings, const json_t *status)
{
	const json_t *entry;
	size_t i;

	json_array_foreach(json_object_get(status, "problems"), i, entry)
	{
		const struct problem problem = problem_from_json(entry);

		if (problem.site || !problem.is_from_machine)
			problem_findings_add(findings, &problem,
					     is_of_pair(status, entry) ? "pair" : "server");
	}
}
