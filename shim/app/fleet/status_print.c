/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/fleet/status_print.h"

#include "shim/base/plain.h"
#include "sync/object/object_json.h"

#define COUNTS_HEADING "READY  PROGRESSING  WAITING  AWAY  MODIFIED  HELD  BLOCKED  FAILED"

const char *status_message_of(const json_t *report)
{
	if (json_is_true(json_object_get(report, "upToDate")))
		return object_json_text(report, "message");
	return "The status does not reflect the latest changes yet. If this lasts, check that "
	       "kedge fleet serve is running, and that the hub is not full";
}

static const char *or_dash(const json_t *json, const char *name)
{
	const char *text = object_json_text(json, name);

	return text[0] ? text : "-";
}

static int width_of(const json_t *rows, const char *name, const char *heading)
{
	size_t width = strlen(heading);

	for (size_t i = 0; i < json_array_size(rows); i++) {
		size_t size = strlen(object_json_text(json_array_get(rows, i), name));

		width = size > width ? size : width;
	}
	return (int)width;
}

static long long count_of(const json_t *row, const char *name)
{
	return object_json_integer(json_object_get(row, "sites"), name);
}

/* Placements and stages have the same columns, except for the meaning of the revision. */
static void print_counts(const json_t *rows, const char *heading, const char *revision_heading,
			 const char *revision)
{
	int name = width_of(rows, "name", heading), phase = width_of(rows, "phase", "PHASE");

	plain_line(stdout, "%-*s  %-*s  %-11s  " COUNTS_HEADING, name, heading, phase, "PHASE",
		   revision_heading);
	for (size_t i = 0; i < json_array_size(rows); i++) {
		const json_t *row = json_array_get(rows, i);

		plain_line(stdout,
			   "%-*s  %-*s  %-11s  %-5lld  %-11lld  %-7lld  %-4lld  %-8lld  %-4lld  "
			   "%-7lld  %lld",
			   name, or_dash(row, "name"), phase, or_dash(row, "phase"),
			   or_dash(row, revision), count_of(row, "ready"),
			   count_of(row, "progressing"), count_of(row, "waiting"),
			   count_of(row, "away"), count_of(row, "modified"), count_of(row, "held"),
			   count_of(row, "blocked"), count_of(row, "failed"));
	}
}

static void print_placements(const json_t *rows)
{
	if (!json_array_size(rows)) {
		plain_line(stdout, "There are no Placements.");
		return;
	}
	print_counts(rows, "NAME", "REVISION", "revision");
	for (size_t i = 0; i < json_array_size(rows); i++) {
		const json_t *row = json_array_get(rows, i);

		if (!object_json_is(row, "phase", "Complete") ||
		    !json_is_true(json_object_get(row, "upToDate")))
			plain_line(stdout, "%s: %s.", or_dash(row, "name"), status_message_of(row));
	}
}

static void print_placement(const json_t *report)
{
	const json_t *stages = json_object_get(report, "stages"),
		     *problems = json_object_get(report, "problems");
	int site = width_of(problems, "site", "SITE"), state = width_of(problems, "state", "STATE");

	plain_line(stdout, "Placement:  %s", or_dash(report, "name"));
	plain_line(stdout, "Revision:   %s", or_dash(report, "revision"));
	plain_line(stdout, "Phase:      %s", or_dash(report, "phase"));
	plain_line(stdout, "%s.", status_message_of(report));
	if (json_array_size(stages)) {
		putchar('\n');
		print_counts(stages, "STAGE", "LAST PASSED", "passedRevision");
	}
	for (size_t i = 0; i < json_array_size(problems); i++) {
		const json_t *row = json_array_get(problems, i);

		if (!i)
			printf("\n%-*s  %-*s  MESSAGE\n", site, "SITE", state, "STATE");
		plain_line(stdout, "%-*s  %-*s  %s", site, or_dash(row, "site"), state,
			   or_dash(row, "state"), or_dash(row, "message"));
	}
	if (object_json_text(report, "warning")[0]) {
		putchar('\n');
		plain_line(stdout, "Warning: %s.", object_json_text(report, "warning"));
	}
}

static void print_object(const json_t *object)
{
	const json_t *fields = json_object_get(object, "fields");

	plain_line(stdout, "%s", or_dash(object, "key"));
	if (object_json_is(object, "health", "Missing"))
		plain_line(stdout, "  deleted at the site");
	else if (json_is_true(json_object_get(object, "modified")) && !json_array_size(fields))
		plain_line(stdout, "  rewritten at the site in another encoding or version");
	if (object_json_text(object, "reason")[0])
		plain_line(stdout, "  %s: %s", or_dash(object, "health"),
			   or_dash(object, "reason"));
	for (size_t i = 0; i < json_array_size(fields); i++)
		plain_line(stdout, "  changed at the site: %s",
			   json_string_value(json_array_get(fields, i)));
}

static void print_site(const json_t *report)
{
	const json_t *objects = json_object_get(report, "objects"),
		     *replaced = json_object_get(report, "replaced");

	plain_line(stdout, "Site:      %s", or_dash(report, "site"));
	plain_line(stdout, "Stage:     %s", or_dash(report, "stage"));
	plain_line(stdout, "Revision:  %s (the current one is %s)", or_dash(report, "revision"),
		   or_dash(report, "currentRevision"));
	plain_line(stdout, "State:     %s", or_dash(report, "state"));
	plain_line(stdout, "%s.", or_dash(report, "message"));
	for (size_t i = 0; i < json_array_size(objects); i++) {
		if (!i)
			putchar('\n');
		print_object(json_array_get(objects, i));
	}
	for (size_t i = 0; i < json_array_size(replaced); i++) {
		if (!i)
			printf("\nLocal changes were replaced. Add --replaced to print these saved "
			       "copies:\n");
		plain_line(stdout, "  %s", json_string_value(json_array_get(replaced, i)));
	}
}

void status_print(const json_t *report)
{
	if (json_object_get(report, "placements"))
		print_placements(json_object_get(report, "placements"));
	else if (json_object_get(report, "site"))
		print_site(report);
	else
		print_placement(report);
}
