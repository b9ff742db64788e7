/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/serve/status_report.h"

#include "shim/app/status/status.h"
#include "shim/app/status/trouble.h"
#include "shim/base/clock.h"
#include "sync/inspect/advice.h"
#include "sync/service/status.h"

#include <string.h>

#define TEXT_PROBLEMS_MAX 20 /* a large fleet would fill the terminal; JSON has all */

static const char *text_of(const json_t *object, const char *name)
{
	const char *text = json_string_value(json_object_get(object, name));

	return text ? text : "";
}

static bool has_severity(const json_t *problem, const char *severity)
{
	return !strcmp(text_of(problem, "severity"), severity);
}

static bool is_listed(const json_t *problems, const char *alert, const char *site)
{
	const json_t *problem;
	size_t i;

	json_array_foreach(problems, i, problem)
	{
		if (!strcmp(text_of(problem, "alert"), alert) &&
		    !strcmp(text_of(problem, "site"), site))
			return true;
	}
	return false;
}

/* Faults that only the row of a site in `kedge status` shows. */
static const struct row_fault {
	const char *field;
	const char *value; /* NULL: any */
	const char *alert;
	const char *severity;
	const char *says;
	const char *remedy;
} row_faults[] = {
	{"engine", "failed", "KedgeEngineDead", "critical", "The sync engine has failed.",
	 "Fix the cause that the server's log names, then run `kedge resume`."},
	{"roots", "DIFFERENT", "KedgeSitesDiffer", "warning",
	 "The hub and the site received the same writes, but their state hashes differ.",
	 "Run `kedge doctor --bundle FILE` on both, and follow the runbook of this alert."},
	{"too-large-for-peer", NULL, "KedgeKeyTooLarge", "warning",
	 "An object is too large for the peer and is not replicated.",
	 "The server's log names the object and the limit to raise."},
};

static void add_row_faults(struct out *page, json_t *problems, const json_t *row)
{
	const char *site = text_of(row, json_object_get(row, "peer") ? "peer" : "site");

	for (size_t i = 0; i < sizeof(row_faults) / sizeof(*row_faults); i++) {
		const struct row_fault *known = &row_faults[i];
		const char *value = text_of(row, known->field);

		if (!value[0] || (known->value && strcmp(value, known->value) != 0) ||
		    is_listed(problems, known->alert, site))
			continue;
		if (json_array_append_new(
			    problems, json_pack("{ss ss ss ss ss}", "alert", known->alert,
						"severity", known->severity, "says", known->says,
						"do", ADVICE(known->remedy, site), "site", site)))
			page->err = fault(ERR_NOMEM, "the list of problems");
	}
}

/* The text form of `status` has lost rows and fields, so it needs a fresh list of sites. */
static void add_row_problems(struct program *program, struct out *page, json_t *problems,
			     const json_t *status)
{
	const json_t *rows, *row;
	struct out fresh;
	size_t i;

	out_init(&fresh);
	if (!status) {
		status_put(program->sync, &fresh);
		status = fresh.open[0];
	}
	rows = json_object_get(status, json_object_get(status, "sites") ? "sites" : "peers");
	json_array_foreach(rows, i, row)
	{
		add_row_faults(page, problems, row);
	}
	out_fini(&fresh);
}

/* A notice such as a missing backup is reported by that site itself, not by its hub. */
static void add_site_problems(struct out *page, json_t *problems, const char *site,
			      json_t *troubles)
{
	json_t *trouble;
	size_t i;

	json_array_foreach(troubles, i, trouble)
	{
		if (!has_severity(trouble, "info") &&
		    (json_object_set_new(trouble, "site", out_json_text(bytes_of_string(site))) ||
		     json_array_append(problems, trouble)))
			page->err = fault(ERR_NOMEM, "the list of problems");
	}
}

/* The page lists only STATUS_SITES_MAX sites. */
static void add_unlisted(struct out *page, json_t *problems, const struct fleet *fleet,
			 const json_t *listed)
{
	int64_t now_s = clock_system.wall_ms(clock_system.context) / MS_PER_SECOND;

	for (size_t i = 0; i < fleet->count && !page->err; i++) {
		const struct fleet_site *site = &fleet->sites[i];
		struct out out;

		if (json_object_get(listed, site->enrolled.name))
			continue;
		out_init(&out);
		out_begin_list(&out, "troubles");
		trouble_put_site(&out, site, now_s);
		out_end(&out);
		page->err = out.err;
		add_site_problems(page, problems, site->enrolled.name,
				  json_object_get(out.open[0], "troubles"));
		out_fini(&out);
	}
}

/* Returns the page's own list, extended by the problems of all sites. */
static json_t *gather(struct program *program, struct out *page)
{
	json_t *problems, *site, *listed = json_object();
	size_t i;

	status_page_put(program, page);
	problems = json_object_get(page->open[0], "troubles");
	json_array_foreach(json_object_get(page->open[0], "sites"), i, site)
	{
		json_object_set(listed, text_of(site, "site"), json_true());
		add_site_problems(page, problems, text_of(site, "site"),
				  json_object_get(site, "troubles"));
	}
	if (program->sync)
		add_unlisted(page, problems, sync_daemon_fleet(program->sync), listed);
	json_decref(listed);
	return problems;
}

static void put_problem(struct out *out, enum out_form form, json_t *problem)
{
	const char *site = text_of(problem, "site"), *alert = text_of(problem, "alert");

	if (form == OUT_JSON) {
		out_json(out, NULL, json_incref(problem));
		return;
	}
	out_begin(out, NULL);
	out_begin_list(out, "text");
	out_format(out, NULL, "%s: %s%s%s%s%s%s", text_of(problem, "severity"), site,
		   site[0] ? ": " : "", text_of(problem, "says"), alert[0] ? " (" : "", alert,
		   alert[0] ? ")" : "");
	out_format(out, NULL, "%s", text_of(problem, "do"));
	out_end(out);
	out_end(out);
}

void status_report_problems(struct program *program, enum out_form form, struct out *out)
{
	size_t i, count = 0, count_max = form == OUT_TEXT ? TEXT_PROBLEMS_MAX : SIZE_MAX;
	bool needs_operator = false;
	json_t *problems, *problem, *earlier;
	struct out page;

	out_init(&page);
	problems = gather(program, &page);
	if (program->sync)
		add_row_problems(program, &page, problems, form == OUT_JSON ? out->open[0] : NULL);
	if (page.err && !out->err)
		out->err = page.err;
	/* The text form of the table of sites may have listed problems already. */
	earlier = json_incref(json_object_get(out->open[0], "problems"));
	out_begin_list(out, "problems");
	for (int rank = 0; rank < 3; rank++)
		json_array_foreach(problems, i, problem)
		{
			bool is_info = has_severity(problem, "info");

			needs_operator |= !is_info;
			if (rank == !has_severity(problem, "critical") + is_info &&
			    count++ < count_max)
				put_problem(out, form, problem);
		}
	json_array_foreach(earlier, i, problem)
	{
		out_json(out, NULL, json_incref(problem));
	}
	json_decref(earlier);
	out_end(out);
	if (count > count_max)
		out_format(out, "more-problems", "%zu; use --output json to list all",
			   count - count_max);
	out_truth(out, "needs-operator", needs_operator);
	out_fini(&page);
}
