/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/service/status_print.h"

#include "shim/base/plain.h"
#include "shim/output/text_table.h"
#include "sync/core/object/object_json.h"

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

/* The members of `sites` are counts, and all others are texts. */
static bool add_cell(struct text_table *table, const json_t *row, const char *path)
{
	char count[24];

	if (strncmp(path, "sites.", strlen("sites.")) != 0)
		return text_table_add(table, bytes_of_string(or_dash(row, path)));
	snprintf(count, sizeof(count), "%lld", (long long)object_json_integer(row, path));
	return text_table_add(table, bytes_of_string(count));
}

static bool print_table(const json_t *rows, const char *const *headings, const char *const *paths)
{
	struct text_table table;
	bool ok;

	text_table_init(&table, stdout);
	ok = text_table_add_row(&table, headings);
	for (size_t i = 0; ok && i < json_array_size(rows); i++) {
		for (const char *const *path = paths; ok && *path; path++)
			ok = add_cell(&table, json_array_get(rows, i), *path);
		text_table_end_row(&table, ok);
	}
	text_table_fini(&table);
	return ok;
}

/* Placements and stages have the same columns, except for the meaning of the revision. */
static bool print_counts(const json_t *rows, const char *heading, const char *revision_heading,
			 const char *revision)
{
	return print_table(
		rows,
		(const char *[]){heading, "PHASE", revision_heading, "READY", "PROGRESSING",
				 "WAITING", "AWAY", "MODIFIED", "HELD", "BLOCKED", "FAILED", NULL},
		(const char *[]){"name", "phase", revision, "sites.ready", "sites.progressing",
				 "sites.waiting", "sites.away", "sites.modified", "sites.held",
				 "sites.blocked", "sites.failed", NULL});
}

static bool print_placements(const json_t *rows)
{
	if (!json_array_size(rows)) {
		plain_line(stdout, "There are no Placements.");
		return true;
	}
	if (!print_counts(rows, "NAME", "REVISION", "revision"))
		return false;
	for (size_t i = 0; i < json_array_size(rows); i++) {
		const json_t *row = json_array_get(rows, i);

		if (!object_json_is(row, "phase", "Complete") ||
		    !json_is_true(json_object_get(row, "upToDate")))
			plain_line(stdout, "%s: %s.", or_dash(row, "name"), status_message_of(row));
	}
	return true;
}

static void print_warning(const char *warning)
{
	if (!warning[0])
		return;
	putchar('\n');
	plain_line(stdout, "Warning: %s.", warning);
}

static void print_unjudged(const json_t *report)
{
	const json_t *kinds = json_object_get(report, "unjudgedKinds");

	if (json_array_size(kinds))
		print_warning(
			"Objects of the following kinds can count as ready although they have "
			"failed. Add rules for them to spec.health");
	for (size_t i = 0; i < json_array_size(kinds); i++)
		if (json_is_string(json_array_get(kinds, i)))
			plain_line(stdout, "  %s", json_string_value(json_array_get(kinds, i)));
}

static bool print_placement(const json_t *report)
{
	const json_t *stages = json_object_get(report, "stages"),
		     *problems = json_object_get(report, "problems");
	bool ok = true;

	plain_line(stdout, "Placement:  %s", or_dash(report, "name"));
	plain_line(stdout, "Revision:   %s", or_dash(report, "revision"));
	plain_line(stdout, "Phase:      %s", or_dash(report, "phase"));
	plain_line(stdout, "%s.", status_message_of(report));
	if (json_array_size(stages)) {
		putchar('\n');
		ok = print_counts(stages, "STAGE", "LAST PASSED", "passedRevision");
	}
	if (ok && json_array_size(problems)) {
		putchar('\n');
		ok = print_table(problems, (const char *[]){"SITE", "STATE", "MESSAGE", NULL},
				 (const char *[]){"site", "state", "message", NULL});
	}
	print_warning(object_json_text(report, "warning"));
	print_warning(object_json_text(report, "imageWarning"));
	print_unjudged(report);
	return ok;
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

bool status_print(const json_t *report)
{
	if (json_object_get(report, "placements"))
		return print_placements(json_object_get(report, "placements"));
	if (!json_object_get(report, "site"))
		return print_placement(report);
	print_site(report);
	print_unjudged(report);
	return true;
}
