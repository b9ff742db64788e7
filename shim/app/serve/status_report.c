/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/serve/status_report.h"

#include "shim/app/status/server_problems.h"
#include "sync/service/asks.h"
#include "sync/service/sync_problems.h"

#define TEXT_PROBLEMS_MAX 20 /* a large fleet would fill the terminal */

static void put_line(const struct problem *problem, struct out *out)
{
	const char *site = problem->site, *machine = problem->machine, *name = problem->name;

	out_begin(out, NULL);
	out_begin_list(out, "text");
	out_format(out, NULL, "%s: %s%s%s%s%s%s%s%s", severity_name(problem->severity),
		   site ? site : "", site ? ": " : "", machine ? machine : "", machine ? ": " : "",
		   problem->cause, name[0] ? " (" : "", name, name[0] ? ")" : "");
	out_format(out, NULL, "%s", problem->remedy);
	out_end(out);
	out_end(out);
}

static void put_text(const struct problems *problems, struct out *out)
{
	/* The table of sites may have left details under the same name. */
	json_t *details = json_incref(json_object_get(out->open[0], "problems")), *detail;
	size_t i;

	out_begin_list(out, "problems");
	for (int is_cause = 1; is_cause >= 0; is_cause--)
		for (i = 0; i < problems->count && i < TEXT_PROBLEMS_MAX; i++)
			if (problems->list[i].is_cause == is_cause)
				put_line(&problems->list[i], out);
	json_array_foreach(details, i, detail)
	{
		out_json(out, NULL, json_incref(detail));
	}
	json_decref(details);
	out_end(out);
	if (problems->count > TEXT_PROBLEMS_MAX)
		out_format(out, "more-problems", "%zu; use --output json to list all",
			   problems->count - TEXT_PROBLEMS_MAX);
}

void status_report_volumes(struct program *program, const struct control_request *request,
			   struct out *out)
{
	json_t *volumes = volume_keeper_list(program->keeper);
	bool is_complete = !program->sync || !volumes ||
			   sync_daemon_list_kept_volumes(program->sync, request->site, volumes);

	if (json_array_size(volumes) || request->to.form == OUT_JSON)
		out_json(out, "kept-volumes", json_incref(volumes));
	if (!is_complete)
		out_format(out, "more-kept-volumes", "not all sites were read; add --site NAME");
	if (json_array_size(volumes)) {
		out_format(out, "free-a-volume", "%s", VOLUME_FREE_COMMAND);
		out_format(out, "keep-it-for-good", "kubectl annotate pv NAME %s-",
			   KEPT_UNTIL_ANNOTATION);
	}
	json_decref(volumes);
}

void status_report_problems(struct program *program, enum out_form form, struct out *out)
{
	struct problems problems;

	problems_init(&problems, PROBLEMS_WITH_TEXTS);
	server_problems_collect(program, &problems);
	if (program->sync)
		sync_problems_add_sites(program->sync, &problems);
	if (form == OUT_JSON)
		problems_put(&problems, "problems", out);
	else
		put_text(&problems, out);
	if (problems.omitted)
		out_number(out, "problems-omitted", (int64_t)problems.omitted);
	out_truth(out, "needs-operator", severity_needs_operator(problems.worst));
	problems_fini(&problems);
}
