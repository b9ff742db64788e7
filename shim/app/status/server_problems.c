/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/status/server_problems.h"

#include "shim/app/runtime/recorded_findings.h"
#include "shim/app/runtime/unfinished_merge.h"
#include "shim/base/clock.h"
#include "shim/base/plural.h"
#include "shim/base/thresholds.h"
#include "shim/output/health_problems.h"
#include "shim/pair/pair.h"
#include "shim/repair/repair_log.h"
#include "shim/store/client_wait.h"
#include "shim/store/files/data_files.h"
#include "shim/store/obstacle.h"
#include "sync/enrol/hub.h"
#include "sync/enrol/join_failure.h"
#include "sync/host/journal_events.h"
#include "sync/service/sync_problems.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/resource.h>

/* --- the store -------------------------------------------------------------------------------- */

static void add_commits(struct program *program, const struct self_report *report,
			struct problems *problems)
{
	struct store_obstacle obstacle;

	if (report->is_stuck || program->watchdog.has_warned)
		problems_raise(problems, PROBLEM_CANNOT_COMMIT,
			       "The disk does not respond, so writes time out.");
	else if (report->is_read_only)
		problems_raise(problems, PROBLEM_CANNOT_COMMIT,
			       "The file system of the data directory is read-only.");
	else if (store_refuses(program->store, &obstacle) && obstacle.err != ERR_NO_SPACE &&
		 obstacle.err != ERR_CORRUPT)
		problems_report(problems, problem_of(PROBLEM_CANNOT_COMMIT, obstacle.mend),
				"Writes are refused: %s.", obstacle.text);
	else if (report->read_error && report->read_error != ERR_DAMAGED)
		problems_report(problems,
				problem_of(PROBLEM_CANNOT_COMMIT,
					   "Fix the cause that the server's log names."),
				"The database cannot be read: %s.", err_text(report->read_error));
}

static void add_health(struct program *program, int64_t now_s, struct problems *problems)
{
	static const char remedy_with_sync[] =
		"kedge repairs what it can by itself. A site gets lost values back from its hub, "
		"and a hub from its sites, so connect them first. If this problem stays after "
		"that, `kedge check` lists the keys that neither has. Stop the server, and run "
		"`kedge repair --from SNAPSHOT` with a snapshot that has them, or "
		"`kedge repair --accept-loss` to give them up. In a pair, stop both members first. "
		"A site keeps the objects that those keys own.";
	struct health health;

	vitals_health(&program->vitals, &health);
	if (health.corrupt_alarm && program->sync) {
		problems_report(problems, problem_of(PROBLEM_DATA_DAMAGED, remedy_with_sync),
				"The database is corrupt, or has lost values.");
		health.corrupt_alarm = 0;
	}
	health_problems_add(problems, &health, now_s);
}

static void add_client_wait(struct program *program, struct problems *problems)
{
	static const char unblock[] =
		"Fix the cause that the server's log names, such as a full disk. The merge then "
		"continues by itself.";
	const char *remedy = unfinished_merge_remedy(program);
	const char *merge = client_wait_has(program->store, CLIENT_WAIT_RESYNC)
				    ? "a large resync"
				    : "the merge after a split brain";
	struct problem waiting = problem_of(PROBLEM_CLIENTS_WAIT, NULL);
	int64_t idle_s = client_wait_idle_s(program->store);

	waiting.condition = "clients-wait";
	if (remedy && client_wait_has(program->store, CLIENT_WAIT_RECOVERY))
		problems_report(problems, problem_of(PROBLEM_CANNOT_COMMIT, remedy),
				"The database has lost data, so clients wait until the site has "
				"recovered from its hub.");
	else if (remedy)
		problems_report(problems, problem_of(PROBLEM_CANNOT_COMMIT, remedy),
				"Clients wait for %s, which this server cannot finish.", merge);
	else if (idle_s >= THRESHOLD_MERGE_IDLE_S)
		problems_report(problems, problem_of(PROBLEM_CANNOT_COMMIT, unblock),
				"Clients wait for %s, which has made no progress for %s.", merge,
				COUNTED(idle_s / 60, "minute"));
	else if (client_wait_is_on(program->store))
		problems_report(problems, waiting, "Clients wait until %s is complete.", merge);
}

/* The remedy for a database file that is gone, or NULL if the file is in place.  A member of a pair
 * can get an exact copy from the other member. */
static const char *database_remedy(const struct program *program, const struct self_report *report)
{
	static const char take_other_copy[] =
		"Do not stop this member yet: it may have the only copy open. Put the file back. "
		"If you cannot, wait until `kedge pair status` shows `in sync`, and run "
		"`systemctl restart kedge` here. This member then uses the copy that it saves when "
		"it stops, or the other member's "
		"database. If the other member is lost, or does not get in sync, see the manual's "
		"how-to/repair-data.md.";
	const char *rescue = data_file_find(STORE_DB_NAME)->if_missing;

	for (size_t i = 0; i < report->files.count; i++)
		if (report->files.list[i].remedy == rescue)
			return program->pair ? take_other_copy : rescue;
	return NULL;
}

const char *server_problems_rescue(struct program *program)
{
	const struct self_report report = self_check_report(&program->self_check);

	return database_remedy(program, &report);
}

static void add_files(const struct program *program, const struct self_report *report,
		      struct problems *problems)
{
	const char *stopped_by = program->damaged_sync_file, *rescue = problems->rescue;

	if (program->shared_remedy)
		problems_report(problems,
				problem_of(PROBLEM_SYNC_UNSUPPORTED, program->shared_remedy),
				"Sync is stopped: %s.", program->sync_damage);
	else if (stopped_by)
		problems_report(problems,
				problem_of(PROBLEM_STATE_FILE_INVALID,
					   "Correct the file, or restore it from a backup. kedge "
					   "then restarts and resumes sync by itself."),
				"Sync is stopped: %s.", program->sync_damage);
	for (size_t i = 0; i < report->files.count; i++) {
		const struct file_fault *file = &report->files.list[i];
		const bool needs_rescue = rescue && data_file_is(file->name, FILE_IN_USE) &&
					  data_file_is(file->name, FILE_OPEN);
		struct problem problem = problem_of(PROBLEM_STATE_FILE_INVALID,
						    needs_rescue ? rescue : file->remedy);

		if (stopped_by && !strcmp(basename(file->name), stopped_by))
			continue;
		problem.is_cause = needs_rescue;
		problems_report(problems, problem, "`%s` in the %s directory %s.", file->name,
				file->directory == IN_CERT_DIR ? "certificate" : "data",
				file->state);
	}
	health_problems_add_inodes(problems, report->free_inodes, report->inodes);
	if (report->kept.count >= THRESHOLD_KEPT_COUNT ||
	    report->kept.bytes > report->free_bytes / 100 * THRESHOLD_KEPT_PERCENT)
		problems_raise(problems, PROBLEM_KEPT_FILES_LARGE,
			       "The data directory has %s, with %" PRId64 " MiB in all.",
			       COUNTED(report->kept.count, "kept database"),
			       report->kept.bytes / (int64_t)MIB);
}

/* Without a backup of the identity, the operator adds the sites to the running hub again. */
static void add_missing_identity(const struct program *program, struct problems *problems)
{
	const enum missing_identity missing = program->missing_identity;
	struct problem problem =
		problem_of(PROBLEM_STATE_FILE_INVALID, missing_identity_texts[missing].remedy);

	if (!missing || program->damaged_sync_file ||
	    (missing == MISSING_HUB && origin_has_sites(program->config.data_dir)))
		return;
	problem.condition = "identity-missing";
	problems_report(problems, problem, "%s", missing_identity_texts[missing].cause);
}

static void add_repairs(const struct self_report *report, struct problems *problems)
{
	static const char replace[] =
		"Replace the disk, and then delete " REPAIR_LOG_NAME " in the data directory.";
	static const char wait[] = "The repair begins by itself when that cause is gone.";

	if (report->repairs)
		problems_report(problems, problem_of(PROBLEM_DISK_FAILING, replace),
				"The database has needed %s in the last %d days.",
				COUNTED(report->repairs, "repair"), REPAIR_REPORTED_DAYS);
	if (report->repair_obstacle[0])
		problems_report(problems, problem_of(PROBLEM_DATA_DAMAGED, wait),
				"The database cannot be repaired now: %s.",
				report->repair_obstacle);
}

/* --- the process ------------------------------------------------------------------------------ */

static void add_process(const struct program *program, const struct self_report *report,
			int64_t now_s, struct problems *problems)
{
	unsigned crashes = crash_loop_count(&program->crash_loop, now_s);
	struct rlimit limit = {0};
	int used;

	if (crashes)
		problems_raise(problems, PROBLEM_RESTARTING,
			       "The server has crashed or was killed %u times in a row.", crashes);
	getrlimit(RLIMIT_NOFILE, &limit);
	used = percent_of(report->open_files, (int64_t)limit.rlim_cur);
	if (used >= THRESHOLD_OPEN_FILES_PERCENT)
		problems_raise(problems, PROBLEM_OUT_OF_FILES,
			       "The server uses %d%% of its file descriptors.", used);
}

static void add_lockout(struct program *program, struct problems *problems)
{
	struct lockout_report report;
	struct problem problem;

	lockout_report(&program->lockout, &report);
	if (!report.level)
		return;
	problem = problem_of(PROBLEM_CLIENTS_LOCKED_OUT, report.remedy);
	problem.subject = "authentication";
	if (report.level != LOCKOUT_CRITICAL)
		problem.severity = SEVERITY_WARNING;
	problems_report(problems, problem, "%s", report.problem);
}

static void add_join(struct program *program, int64_t now_s, struct problems *problems)
{
	struct join_failure failure;
	char remedy[sizeof(failure.remedy) + 64];
	struct problem problem;

	if (program->sync || !join_failure_load(program->config.data_dir, now_s, &failure))
		return;
	snprintf(remedy, sizeof(remedy), "%s. The server keeps serving, and the join is retried.",
		 failure.remedy);
	problem = problem_of(PROBLEM_JOIN_FAILED, remedy);
	problem.subject = "join";
	problem.condition = failure.is_refused ? "join-refused" : "join-waiting";
	if (failure.is_refused)
		problem.severity = SEVERITY_CRITICAL;
	problems_report(problems, problem, "This server has not joined its hub yet: %s.",
			failure.cause);
}

static void add_journal(struct problems *problems)
{
	if (journal_events_is_recent(JOURNAL_OVERFLOW))
		problems_raise(problems, PROBLEM_CONFLICT_JOURNAL_FULL,
			       "A full conflict journal dropped values in the last 24 hours.");
	if (journal_events_is_recent(JOURNAL_RESENT))
		problems_raise(problems, PROBLEM_WRITES_RESENT,
			       "After a rollback or a promotion, a machine has resent writes that "
			       "may have "
			       "undone deletions.");
}

/* --- the machine ------------------------------------------------------------------------------ */

static void add_clock(struct program *program, int64_t now_s, struct problems *problems)
{
	if (now_s < ENROL_CLOCK_MIN_S)
		problems_raise(
			problems, PROBLEM_CLOCK_WRONG,
			"The clock shows a date before 2026, so certificates may be rejected.");
	else if (now_s < vitals_expiry(&program->vitals).begin_s)
		problems_raise(problems, PROBLEM_CLOCK_WRONG,
			       "By this machine's clock, the certificate of the client port is not "
			       "valid yet.");
}

void server_problems_add_kube(struct problems *problems,
			      const struct kube_certificates *certificates, int64_t now_s)
{
	size_t soon = kube_certificates_soon(certificates, now_s);
	char names[KUBE_TEXT_BYTES];

	for (size_t i = 0; i < soon; i++) {
		const struct kube_certificate *first = &certificates->soonest[i];
		const struct problem problem = health_problem_of_control_plane(
			first->expiry_s - now_s, kube_certificate_mend(first));

		if (kube_certificates_name(certificates, i, now_s, names))
			problems_report(problems, problem, "Kubernetes control plane: %s.", names);
	}
}

static bool is_known_to_server(const struct problems *problems, const struct problem *finding)
{
	for (size_t i = 0; i < problems->count; i++) {
		const struct problem *known = &problems->list[i];

		if (!known->is_from_machine && known->severity <= finding->severity &&
		    known->name[0] && !strcmp(known->name, finding->name))
			return true;
	}
	return false;
}

/* This server is running, so a finding that it is down is out of date. */
static void add_findings(const json_t *report, struct problems *problems)
{
	const json_t *finding;
	size_t i;

	json_array_foreach(json_object_get(report, "findings"), i, finding)
	{
		struct problem problem = problem_from_json(finding);

		problem.site = NULL;
		if (problem.is_from_machine && problem_named(problem.name) != PROBLEM_SERVER_DOWN &&
		    !is_known_to_server(problems, &problem))
			problems_add(problems, &problem);
	}
}

static void add_recorded(const char *data_dir, struct problems *problems)
{
	json_t *record = recorded_findings_load(data_dir);
	int64_t checked_s = json_integer_value(json_object_get(record, "uptime-s"));
	int64_t now_s = recorded_findings_now_s();

	if (!record)
		return;
	/* A time in the future belongs to an earlier boot. */
	if (checked_s > now_s || checked_s < now_s - RECORDED_FINDINGS_STALE_S)
		problems_raise(problems, PROBLEM_CHECKS_STALE,
			       "The checks of this machine have stopped running, so the state of "
			       "Kubernetes is unknown.");
	else
		add_findings(json_object_get(record, "report"), problems);
	json_decref(record);
}

/* --- the collection --------------------------------------------------------------------------- */

/* Any thread may run this part. */
static void collect_without_sync(struct program *program, struct problems *problems)
{
	int64_t now_s = clock_system.wall_ms(clock_system.context) / MS_PER_SECOND;
	const struct self_report report = self_check_report(&program->self_check);
	struct kube_certificates kube;

	problems->rescue = database_remedy(program, &report);
	add_lockout(program, problems);
	add_health(program, now_s, problems);
	add_commits(program, &report, problems);
	add_client_wait(program, problems);
	add_files(program, &report, problems);
	add_missing_identity(program, problems);
	add_repairs(&report, problems);
	add_process(program, &report, now_s, problems);
	add_clock(program, now_s, problems);
	add_join(program, now_s, problems);
	add_journal(problems);
	vitals_kube(&program->vitals, &kube);
	server_problems_add_kube(problems, &kube, now_s);
	if (program->add_pair_problems)
		program->add_pair_problems(program, problems);
	add_recorded(program->config.data_dir, problems);
}

void server_problems_collect(struct program *program, struct problems *problems)
{
	collect_without_sync(program, problems);
	if (program->sync)
		sync_problems_add_own(program->sync, problems);
}

struct problem_list server_problems_summarize(void *context)
{
	struct problem_list list;
	struct problems problems;

	problems_init(&problems, PROBLEMS_NAMES_ONLY);
	collect_without_sync(context, &problems);
	list = problems_summarize(&problems);
	problems_fini(&problems);
	return list;
}

/* If the first list is not known, the result does not claim that there is no problem. */
static struct problem_list merge(struct problem_list first, struct problem_list second)
{
	struct problems problems;

	problems_init(&problems, PROBLEMS_NAMES_ONLY);
	problems_add_listed(&problems, &first);
	problems_add_listed(&problems, &second);
	if (problems.count)
		first = problems_summarize(&problems);
	problems_fini(&problems);
	return first;
}

struct problem_list server_problems_for_metrics(struct program *program)
{
	const struct problem_list own = self_check_problems(&program->self_check);

	return program->sync ? merge(own, sync_problems_for_metrics(program->sync)) : own;
}

/* An ordinary reboot of the other member must raise no alarm at the hub. */
static bool is_alone_for_hub(const struct program *program, const struct pair_status *status)
{
	int64_t since_ns = program->degraded_ns, now_ns = clock_now_ns(&clock_system);

	return status->role == PAIR_DEGRADED &&
	       (status->facts.unfenced ||
		(since_ns && now_ns - since_ns > THRESHOLD_REBOOT_S * NS_PER_SECOND));
}

/* A new leader reports at once, while both summaries still describe the previous roles.  Only the
 * current role counts, and a member that waits has no connection to the hub. */
static struct problem_list with_current_role(struct problem_list summary, bool is_alone)
{
	const struct problem_kind *alone = &problem_kinds[PROBLEM_PAIR_ALONE];
	struct problem_list list = summary.text[0] ? PROBLEM_LIST_NONE : summary;
	struct listed_problem problem;

	for (size_t at = 0; problem_list_next(&summary, &at, &problem);) {
		enum problem_id id = problem_named(problem.name);

		if (id != PROBLEM_PAIR_WAITS && id != PROBLEM_PAIR_ALONE)
			problem_list_add(&list, problem.name, problem.severity);
	}
	if (is_alone)
		problem_list_add(&list, alone->name, alone->severity);
	return list;
}

struct problem_list server_problems_for_hub(struct program *program)
{
	struct problem_list list = merge(self_check_problems(&program->self_check),
					 sync_problems_for_hub(program->sync));
	struct pair_status status;

	if (program->pair) {
		pair_get_status(program->pair, &status);
		list = with_current_role(merge(list, status.peer_problems),
					 is_alone_for_hub(program, &status));
	}
	return problem_list_for_wire(list);
}
