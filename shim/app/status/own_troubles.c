/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/status/own_troubles.h"

#include "shim/app/runtime/unfinished_merge.h"
#include "shim/app/status/trouble.h"
#include "shim/base/clock.h"
#include "shim/base/plural.h"
#include "shim/pair/pair.h"
#include "shim/repair/repair_log.h"
#include "shim/store/client_wait.h"
#include "shim/store/obstacle.h"
#include "sync/enrol/hub.h"
#include "sync/enrol/join_failure.h"
#include "sync/host/journal_events.h"

#include <inttypes.h>
#include <string.h>

#define FREE_INODES_MIN 1000 /* or a twentieth of all inodes, if that is less */
#define KEPT_COUNT_MAX 100   /* a member stops rejoining at KEPT_FILES_MAX */
#define KEPT_SHARE 4	     /* of the free space */

static void put_commits(struct program *program, const struct self_report *report, struct out *out)
{
	struct trouble_kind kind = {
		"KedgeCannotCommit", "critical",
		"Check the disk with `dmesg`. kedge continues when the disk works again."};
	struct store_obstacle obstacle;

	if (report->is_stuck || program->watchdog.has_warned) {
		trouble_say(out, &kind, "The disk does not respond, so writes time out.");
	} else if (report->is_read_only) {
		trouble_say(out, &kind, "The file system of the data directory is read-only.");
	} else if (store_refuses(program->store, &obstacle) && obstacle.err != ERR_NO_SPACE &&
		   obstacle.err != ERR_CORRUPT) {
		kind.todo = obstacle.mend;
		trouble_say(out, &kind, "Writes are refused: %s.", obstacle.text);
	} else if (report->read_error && report->read_error != ERR_DAMAGED) {
		kind.todo = "Fix the cause that the server's log names.";
		trouble_say(out, &kind, "The database cannot be read: %s.",
			    err_text(report->read_error));
	}
}

static void put_health(struct program *program, int64_t now_s, struct out *out)
{
	static const struct trouble_kind damaged = {
		"KedgeDataDamaged", "critical",
		"kedge repairs what it can by itself. A site gets lost values back from its hub, "
		"and a hub from its sites, so connect them first. If this problem stays after "
		"that, `kedge check` lists the keys that neither has. Stop the server, and run "
		"`kedge repair --from SNAPSHOT` with a snapshot that has them, or "
		"`kedge repair --accept-loss` to give them up. In a pair, stop both members first. "
		"A site keeps the objects that those keys own."};
	struct health health;

	vitals_health(&program->vitals, &health);
	if (health.corrupt_alarm && program->sync) {
		trouble_say(out, &damaged, "The database is corrupt.");
		health.corrupt_alarm = 0;
	}
	trouble_put(out, &health, now_s);
}

static void put_client_wait(struct program *program, struct out *out)
{
	const struct trouble_kind stuck = {"KedgeCannotCommit", "critical",
					   unfinished_merge_remedy(program)};
	const char *merge = client_wait_has(program->store, CLIENT_WAIT_RESYNC)
				    ? "a large resync"
				    : "the merge after a split brain";

	if (stuck.todo && client_wait_has(program->store, CLIENT_WAIT_RECOVERY)) {
		trouble_say(out, &stuck,
			    "The database has lost data, so clients wait until the site has "
			    "recovered from its hub.");
	} else if (stuck.todo) {
		trouble_say(out, &stuck, "Clients wait for %s, which this server cannot finish.",
			    merge);
	} else if (client_wait_is_on(program->store)) {
		out_begin(out, NULL);
		out_format(out, "alert", "%s", "");
		out_format(out, "condition", "%s", "clients-wait");
		out_format(out, "severity", "%s", "warning");
		out_format(out, "says", "Clients wait until %s is complete.", merge);
		out_format(out, "do", "%s",
			   "No action is needed. If the revision stops rising, see the log.");
		out_end(out);
	}
}

static void put_files(const struct self_report *report, struct out *out)
{
	static const struct trouble_kind inodes = {
		"KedgeInodesLow", "critical",
		"Delete files that are no longer needed; see `df -i`."};
	static const struct trouble_kind kept = {
		"KedgeKeptFilesLarge", "warning",
		"Move the files and directories named kedge.db.*-N to another disk. kedge never "
		"deletes them, because they may have the only copy of a write."};

	for (size_t i = 0; i < report->files.count; i++) {
		const struct file_fault *file = &report->files.list[i];
		const struct trouble_kind kind = {"KedgeStateFileInvalid", "critical",
						  file->remedy};

		trouble_say(out, &kind, "`%s` in the %s directory %s.", file->name,
			    file->directory == IN_CERT_DIR ? "certificate" : "data", file->state);
	}
	if (report->inodes && report->free_inodes < FREE_INODES_MIN &&
	    report->free_inodes <= report->inodes / 20)
		trouble_say(out, &inodes, "The disk can take only %s.",
			    COUNTED(report->free_inodes, "more file"));
	if (report->kept.count >= KEPT_COUNT_MAX ||
	    report->kept.bytes > report->free_bytes / KEPT_SHARE)
		trouble_say(out, &kept, "The data directory has %s, with %" PRId64 " MiB in all.",
			    COUNTED(report->kept.count, "kept database"),
			    report->kept.bytes / (int64_t)MIB);
}

static void put_repairs(const struct self_report *report, struct out *out)
{
	static const struct trouble_kind failing = {
		"KedgeDiskFailing", "warning",
		"Replace the disk, and then delete " REPAIR_LOG_NAME " in the data directory."};
	static const struct trouble_kind blocked = {
		"KedgeDataDamaged", "critical",
		"The repair begins by itself when that cause is gone."};

	if (report->repairs)
		trouble_say(out, &failing, "The database has needed %s in the last %d days.",
			    COUNTED(report->repairs, "repair"), REPAIR_REPORTED_DAYS);
	if (report->repair_obstacle[0])
		trouble_say(out, &blocked, "The database cannot be repaired now: %s.",
			    report->repair_obstacle);
}

static void put_clock(struct program *program, int64_t now_s, struct out *out)
{
	static const struct trouble_kind kind = {
		"KedgeClockWrong", "warning",
		"Set the clock; `timedatectl` shows whether it is synchronized."};

	if (now_s < ENROL_CLOCK_MIN_S)
		trouble_say(out, &kind,
			    "The clock shows a date before 2026, so certificates may be rejected.");
	else if (now_s < vitals_expiry(&program->vitals).begin_s)
		trouble_say(out, &kind,
			    "By this machine's clock, the certificate of the client port is not "
			    "valid yet.");
}

static void put_join(struct program *program, int64_t now_s, struct out *out)
{
	struct join_failure failure;

	if (program->sync || !join_failure_load(program->config.data_dir, now_s, &failure))
		return;
	out_begin(out, NULL);
	out_format(out, "alert", "%s", "");
	out_format(out, "condition", "%s", failure.is_refused ? "join-refused" : "join-waiting");
	out_format(out, "severity", "%s", failure.is_refused ? "critical" : "warning");
	out_format(out, "says", "This server has not joined its hub yet: %s.", failure.cause);
	out_format(out, "do", "%s. The server keeps serving, and the join is retried.",
		   failure.remedy);
	out_end(out);
}

static void put_journal(struct out *out)
{
	static const struct trouble_kind full = {
		"KedgeConflictJournalFull", "warning",
		"Run `kedge conflicts list`, and restore the values that you need before they are "
		"dropped too."};
	static const struct trouble_kind resent = {
		"KedgeWritesResent", "info",
		"Check the entries with the state \"resent\" in `kedge conflicts list`, and delete "
		"again what should not exist."};

	if (journal_events_is_recent(JOURNAL_OVERFLOW))
		trouble_say(out, &full,
			    "A full conflict journal dropped values in the last 24 hours.");
	if (journal_events_is_recent(JOURNAL_RESENT))
		trouble_say(out, &resent,
			    "A machine was rolled back, and its writes may have undone deletions.");
}

void own_troubles_put(struct program *program, struct out *out)
{
	int64_t now_s = clock_system.wall_ms(clock_system.context) / MS_PER_SECOND;
	const struct self_report report = self_check_report(&program->self_check);
	struct kube_certificates kube;
	struct lockout_report lockout;

	lockout_report(&program->lockout, &lockout);
	trouble_put_lockout(out, &lockout);
	put_health(program, now_s, out);
	put_commits(program, &report, out);
	put_client_wait(program, out);
	put_files(&report, out);
	put_repairs(&report, out);
	put_clock(program, now_s, out);
	put_join(program, now_s, out);
	put_journal(out);
	vitals_kube(&program->vitals, &kube);
	trouble_put_kube(out, &kube, now_s);
}

static void add_names(struct problem_list *list, const json_t *troubles, int rank)
{
	const json_t *trouble;
	size_t i;

	json_array_foreach(troubles, i, trouble)
	{
		const char *alert = json_string_value(json_object_get(trouble, "alert"));

		if (alert && trouble_rank(trouble) == rank)
			problem_list_add(list, alert, rank == 0);
	}
}

struct problem_list own_troubles_summarize(void *context)
{
	struct problem_list list = PROBLEM_LIST_NONE;
	struct program *program = context;
	struct out out;

	out_init(&out);
	out_begin_list(&out, "troubles");
	own_troubles_put(program, &out);
	out_end(&out);
	if (program->report_pair)
		program->report_pair(program, OUT_JSON, &out);
	for (int rank = 0; rank < 2; rank++) {
		add_names(&list, json_object_get(out.open[0], "troubles"), rank);
		add_names(
			&list,
			json_object_get(json_object_get(out.open[0], "pair-status"), "conditions"),
			rank);
	}
	if (out.err)
		list = (struct problem_list){0};
	out_fini(&out);
	return list;
}

static void add_except_role(struct problem_list *list, const struct problem_list *summary)
{
	struct listed_problem problem;

	for (size_t at = 0; problem_list_next(summary, &at, &problem);)
		if (strcmp(problem.name, "KedgePairWaits") != 0 &&
		    strcmp(problem.name, "KedgePairAlone") != 0)
			problem_list_add(list, problem.name, problem.is_critical);
}

struct problem_list own_troubles_of_site(struct program *program)
{
	const struct problem_list own = self_check_problems(&program->self_check);
	struct problem_list list = own.text[0] ? PROBLEM_LIST_NONE : own;
	struct pair_status status;

	if (!program->pair)
		return own;
	/* A new leader reports at once, while both summaries still describe the previous roles.
	 * Only the current role counts, and a member that waits has no connection to the hub. */
	pair_get_status(program->pair, &status);
	add_except_role(&list, &own);
	add_except_role(&list, &status.peer_problems);
	if (status.role == PAIR_DEGRADED)
		problem_list_add(&list, "KedgePairAlone", false);
	return list;
}
