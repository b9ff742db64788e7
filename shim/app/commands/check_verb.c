/* SPDX-License-Identifier: Apache-2.0 */
/* check_verb.c - `kedge check` and `kedge repair`. */
#include "shim/app/cli/verb.h"

#include "shim/app/cli/activity.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "shim/base/plural.h"
#include "shim/snapshot/check.h"
#include "shim/snapshot/input_file.h"

#include <stdlib.h>
#include <string.h>

/* The findings are collected, so that they do not mix with the progress line or with JSON. */
struct examination {
	struct check_report report;
	char *lines;
	size_t size;
	char problem[STORE_PROBLEM_BYTES];
};

static void begin(struct examination *examination, const char *title)
{
	examination->report.out = open_memstream(&examination->lines, &examination->size);
	activity_start(title);
}

/* Prints the findings as text, or begins a result that contains them. */
static void end(const struct invocation *call, struct examination *examination, struct out *out)
{
	const struct check_report *report = &examination->report;
	char *rest, *line;

	activity_stop();
	if (report->out)
		fclose(report->out);
	rest = examination->lines;
	if (rest && call->format == OUTPUT_TEXT)
		fputs(rest, stdout);
	fflush(stdout);
	out_init(out);
	out_bytes(out, "data-dir", bytes_of_string(call->location.data_dir));
	out_number(out, "rows", report->rows);
	out_number(out, "corrupt-rows", report->rows_damaged);
	out_begin_list(out, "findings");
	while (call->format != OUTPUT_TEXT && (line = strsep(&rest, "\n")))
		if (line[0])
			out_bytes(out, NULL, bytes_of_string(line));
	out_end(out);
	free(examination->lines);
}

static int finish(const struct invocation *call, struct out *out, enum err e)
{
	int status = e ? EXIT_FAILED : EXIT_OK;

	if (call->format != OUTPUT_TEXT && (!e || e == ERR_DAMAGED))
		status = verb_print(call, out);
	else
		out_fini(out);
	return e == ERR_DAMAGED ? EXIT_DAMAGED : status;
}

int check_run(const struct invocation *call)
{
	const char *data_dir = call->location.data_dir;
	struct examination examination = {0};
	char target[PATH_MAX];
	struct out out;
	enum err e;

	if (user_path_resolve(data_dir, target) == USER_PATH_FILE)
		return verb_cannot("it is a file, not a data directory. To check a snapshot, use"
				   " `kedge snapshot status FILE`",
				   "check %s", data_dir);
	begin(&examination, "Checking");
	e = store_check(data_dir, &examination.report, examination.problem);
	end(call, &examination, &out);
	out_truth(&out, "corrupt", e == ERR_DAMAGED);
	if (e == ERR_DAMAGED)
		plain_line(stderr,
			   "kedge: the data in %s is corrupt (findings: %lld). If only rows of the"
			   " log are affected, `kedge repair --from SNAPSHOT` can replace them."
			   " Otherwise, restore a snapshot into a new --data-dir.",
			   data_dir, (long long)examination.report.findings);
	else if (e)
		verb_cannot(examination.problem, "check %s", data_dir);
	else if (call->format == OUTPUT_TEXT)
		printf("Checked %s and found no corruption.\n",
		       COUNTED(examination.report.rows, "row"));
	return finish(call, &out, e);
}

int repair_run(const struct invocation *call)
{
	const char *data_dir = call->location.data_dir;
	struct examination examination = {0};
	struct check_report *report = &examination.report;
	bool is_dry_run = invocation_has(call, "--dry-run");
	struct input_file input;
	struct out out;
	enum err e;

	if (input_file_open(&input, invocation_text(call, "--from"), examination.problem)) {
		input_file_close(&input);
		return verb_cannot(examination.problem, "repair %s", data_dir);
	}
	begin(&examination, "Repairing");
	e = (is_dry_run ? store_repair_try : store_repair)(data_dir, input.path, report,
							   examination.problem);
	end(call, &examination, &out);
	input_file_reword(&input, examination.problem);
	input_file_close(&input);
	out_truth(&out, "dry-run", is_dry_run);
	out_number(&out, "repaired-rows", e ? 0 : report->rows_repaired);
	if (e)
		verb_cannot(examination.problem, "repair %s", data_dir);
	else if (call->format == OUTPUT_TEXT && is_dry_run)
		printf("Dry run: %lld of %s would be repaired. The data was not changed.\n",
		       (long long)report->rows_repaired, COUNTED(report->rows, "row"));
	else if (call->format == OUTPUT_TEXT)
		printf("Repaired %lld of %s. The old database is kept as "
		       "kedge.db.damaged.\n",
		       (long long)report->rows_repaired, COUNTED(report->rows, "row"));
	return finish(call, &out, e);
}
