/* SPDX-License-Identifier: Apache-2.0 */
/* check_verb.c - `kedge check` and `kedge repair`. */
#include "shim/app/cli/verb.h"

#include "shim/app/cli/activity.h"
#include "shim/app/cli/ownership.h"
#include "shim/app/repair/sync_recovery.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "shim/base/plural.h"
#include "shim/pair/pair.h"
#include "shim/pair/repair/offline.h"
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
			   "kedge: the data in %s is corrupt (findings: %lld). A server repairs "
			   "what it can by"
			   " itself. `kedge repair` does the same for a stopped one, and names the"
			   " choices for data that is lost.",
			   data_dir, (long long)examination.report.findings);
	else if (e)
		verb_cannot(examination.problem, "check %s", data_dir);
	else if (call->format == OUTPUT_TEXT)
		printf("Checked %s and found no corruption.\n",
		       COUNTED(examination.report.rows, "row"));
	return finish(call, &out, e);
}

/* --- kedge repair ----------------------------------------------------------------------------- */

/* The server completes an interrupted replacement, so it must own the files by then. */
static bool hand_over(const void *ownership)
{
	return ownership_restore(ownership);
}

static enum err repair(const struct invocation *call, const char *snapshot,
		       struct examination *examination, struct rebuild_outcome *ret_outcome)
{
	const struct rebuild_donor donor = {.path = snapshot, .is_required = true};
	const char *given_up[GIVEN_UP_MAX + 1] = {0};
	bool accepts_loss = invocation_has(call, "--accept-loss");
	struct ownership ownership;
	struct rebuild_options options = {
		.data_dir = call->location.data_dir,
		.donors = &donor,
		.donor_count = snapshot != NULL,
		.accepted = accepts_loss ? ~0u : LOSSES_SERVED | LOSS_GIVEN_UP,
		.given_up = given_up,
		.gives_up_all = accepts_loss,
		.is_dry_run = invocation_has(call, "--dry-run"),
		.hand_over = hand_over,
		.owner = &ownership,
	};

	ownership_note(&ownership, options.data_dir);
	invocation_list(call, "--give-up", given_up, GIVEN_UP_MAX);
	sync_recovery_prepare(&options);
	return repair_rebuild(&options, &examination->report, ret_outcome, examination->problem);
}

static void print_outcome(const struct check_report *report, const struct rebuild_outcome *outcome)
{
	printf("%s %s: corrected %s, took %s from other copies, and dropped %s.\n",
	       outcome->kept[0] ? "Rebuilt" : "Dry run: rebuilt", COUNTED(report->rows, "row"),
	       COUNTED(outcome->corrected_pages, "flipped bit"),
	       COUNTED(report->rows_repaired, "row"),
	       COUNTED(outcome->dropped_rows, "old version"));
	puts(outcome->kept[0] ? "The old database is kept as kedge.db.damaged."
			      : "The data was not changed.");
}

/* This advice comes before any that gives up data. */
static void advise_pair(const char *data_dir)
{
	fflush(stdout);
	if (pair_is_configured(data_dir))
		plain_line(
			stderr,
			"kedge: the other member of the pair may have the missing data. Before you "
			"give up any data, start this member and, if it still works, the other "
			"one. "
			"Then follow the advice of `kedge pair status`.");
}

int repair_run(const struct invocation *call)
{
	const char *data_dir = call->location.data_dir, *from = invocation_text(call, "--from");
	struct examination examination = {0};
	struct rebuild_outcome outcome = {0};
	struct input_file input = {0};
	struct out out;
	enum err e;

	if (from && input_file_open(&input, from, examination.problem)) {
		input_file_close(&input);
		return verb_cannot(examination.problem, "repair %s", data_dir);
	}
	begin(&examination, "Repairing");
	e = repair(call, from ? input.path : NULL, &examination, &outcome);
	end(call, &examination, &out);
	if (from) {
		input_file_reword(&input, examination.problem);
		input_file_close(&input);
	}
	out_truth(&out, "dry-run", invocation_has(call, "--dry-run"));
	out_number(&out, "repaired-rows", e ? 0 : examination.report.rows_repaired);
	out_number(&out, "corrected-bits", e ? 0 : outcome.corrected_pages);
	out_number(&out, "lost-values", outcome.lost_values);
	out_truth(&out, "lossless", !e && !outcome.losses);
	if (e == ERR_DAMAGED && outcome.losses)
		advise_pair(data_dir);
	if (e)
		verb_cannot(examination.problem, "repair %s", data_dir);
	else if (call->format == OUTPUT_TEXT)
		print_outcome(&examination.report, &outcome);
	if (e || !outcome.lost_values)
		return finish(call, &out, e);
	advise_pair(data_dir);
	plain_line(
		stderr,
		"kedge: %s cannot be repaired, so requests that need such a key fail. A running "
		"site"
		" gets back the values that its hub has. Otherwise, try another"
		" snapshot with `kedge repair --from SNAPSHOT`, remove one key with"
		" `kedge repair --give-up KEY`, or remove all with `kedge repair --accept-loss`.",
		COUNTED(outcome.lost_values, "value"));
	return finish(call, &out, ERR_DAMAGED);
}
