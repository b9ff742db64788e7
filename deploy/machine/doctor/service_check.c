/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/doctor/service_check.h"

#include "deploy/machine/doctor/doctor.h"
#include "deploy/machine/doctor/public_text.h"
#include "deploy/machine/doctor/verdict.h"
#include "deploy/machine/system/bounded.h"
#include "shim/app/runtime/last_failure.h"
#include "shim/base/exit.h"
#include "shim/base/limits.h"
#include "sync/core/object/object_json.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define INSPECT_TIMEOUT_S 5
#define FULL_BYTES ((uint64_t)16 * MIB) /* a start may need to write a whole WAL */
#define THEN_START ", then run `systemctl restart kedge`"
#define SEE_LOG "fix the cause that `journalctl -u kedge` shows" THEN_START

/* --- the cause of an outage ------------------------------------------------------------------- */

struct outage_cause {
	const char *text;
	const char *detail;
	const char *remedy;
};

static bool has_result(const struct outage_facts *facts, const char *result)
{
	return facts->result && !strcmp(facts->result, result);
}

/* A fault of the disk comes first, because it makes the later checks fail too. */
static struct outage_cause find_fault(const struct outage_facts *facts)
{
	bool has_exited = has_result(facts, "exit-code");

	if (facts->disk_hangs)
		return (struct outage_cause){
			"its disk does not respond", "",
			"check the disk with `dmesg`, and replace it if it is failing"};
	if (facts->is_read_only)
		return (struct outage_cause){"the file system of its data directory is read-only",
					     "",
					     "check the disk with `dmesg`, and repair the file "
					     "system or replace the disk" THEN_START};
	if (facts->is_full)
		return (struct outage_cause){"its disk is full", "",
					     "free some space (see `df` and `df -i`)" THEN_START};
	if (has_exited && facts->exit_status == EXIT_DAMAGED)
		return (struct outage_cause){"its data is corrupt", "",
					     "run `kedge check`, and follow its advice and that of "
					     "`journalctl -u kedge`" THEN_START};
	if (facts->config_error && facts->config_error[0] && !facts->has_process)
		return (struct outage_cause){
			"it cannot use its configuration: ", facts->config_error,
			"correct what `kedge doctor` reports on that machine" THEN_START};
	if (has_exited && facts->exit_status == EXIT_USAGE)
		return (struct outage_cause){"its configuration was invalid at the last start", "",
					     "run `kedge config check`" THEN_START};
	if (has_result(facts, "oom-kill"))
		return (struct outage_cause){
			"it was killed for lack of memory", "",
			"free some memory, or raise the limit of kedge.service"};
	if (facts->last_failure && facts->last_failure[0])
		return (struct outage_cause){"its last run failed: ", facts->last_failure, SEE_LOG};
	if (facts->file_error && facts->file_error[0] && !facts->has_process)
		return (struct outage_cause){"it cannot use its ", facts->file_error,
					     "correct that" THEN_START};
	if (facts->unit == UNIT_FAILED || (facts->unit == UNIT_RESTARTING && !facts->has_process))
		return (struct outage_cause){"systemd reports the result ",
					     facts->result ? facts->result : "unknown", SEE_LOG};
	return (struct outage_cause){0};
}

void outage_judge(const struct outage_facts *facts, struct findings *findings)
{
	struct outage_cause cause = find_fault(facts);
	int grace_s = facts->unit == UNIT_FAILED ? 0 : GRACE_RESTART_S;

	if (cause.text)
		findings_report(findings, VERDICT(SERVER_DOWN, "service", grace_s, cause.remedy),
				"kedge %s, because %s%s",
				facts->unit == UNIT_RUNNING ? "does not respond" : "is down",
				cause.text, cause.detail);
	else if (facts->unit == UNIT_STARTING || facts->unit == UNIT_RESTARTING)
		findings_report(findings,
				VERDICT(SERVER_DOWN, "service",
					facts->unit == UNIT_STARTING ? GRACE_BOOT_S : grace_s,
					"see `journalctl -u kedge` and `systemctl list-jobs`"),
				"kedge has not finished starting");
	else if (facts->has_process || facts->unit == UNIT_RUNNING)
		findings_report(findings, VERDICT(SERVER_DOWN, "service", grace_s, SEE_LOG),
				"kedge is running, but does not respond");
	else if (facts->unit == UNIT_UNKNOWN)
		findings_report(findings,
				VERDICT(SERVER_DOWN, "service", grace_s,
					"read the end of the server's log, and start the server"),
				"kedge is stopped, or has failed to start");
	else
		findings_report(
			findings,
			VERDICT(SERVER_DOWN, "service", grace_s, "run `systemctl start kedge`"),
			"kedge is stopped");
}

/* --- what the service's user sees ------------------------------------------------------------- */

static bool check_readable(const char *path, int mode, struct findings *findings)
{
	char *remedy;

	if (!access(path, mode) || errno != EACCES)
		return true;
	remedy = findings_command(
		"give the group kedge access to it and to its directory, or run `chmod a+rX ", path,
		"` if it has no password");
	findings_report(findings,
			VERDICT(CONFIGURATION_INVALID, "configuration", GRACE_CHANGE_S, remedy),
			"the service's user cannot read %s, so kedge cannot start", path);
	free(remedy);
	return false;
}

static void check_config_files(const struct config *config, struct findings *findings)
{
	char directory[PATH_MAX];

	snprintf(directory, sizeof(directory), "%s.d", config->file);
	if (!check_readable(config->file, R_OK, findings) ||
	    !check_readable(directory, R_OK | X_OK, findings))
		return;
	for (size_t i = 0; i < config->drop_ins.gl_pathc; i++)
		check_readable(config->drop_ins.gl_pathv[i], R_OK, findings);
}

static const char *shown_text(const struct machine_survey *survey, const char *text,
			      char buffer[PUBLIC_TEXT_BYTES])
{
	return survey->memory && text ? public_text(text, survey->config->data_dir, buffer) : text;
}

static void copy_errors(const struct machine_survey *survey, const struct findings *from,
			const struct finding *kind, struct findings *to)
{
	char line[PUBLIC_TEXT_BYTES], text[PUBLIC_TEXT_BYTES];

	for (size_t i = 0; i < from->count; i++) {
		struct finding error = from->list[i];

		/* Such a remedy is for a user who runs the doctor without enough privileges. */
		if (error.mend && strstr(error.mend, "as root"))
			error.mend = NULL;
		finding_line(&error, line, sizeof(line));
		if (from->list[i].level == FINDING_WRONG)
			findings_report(to, kind, "%s", shown_text(survey, line, text));
	}
}

/* A line that cannot be parsed may hold anything, so a report gives only its position. */
static void locate_errors(const struct findings *errors, const struct finding *kind,
			  struct findings *findings)
{
	for (size_t i = 0; i < errors->count; i++) {
		const char *where = errors->list[i].where;

		if (errors->list[i].level == FINDING_WRONG)
			findings_report(findings, kind,
					"%s is invalid or cannot be read, so kedge cannot start",
					where ? where : "the configuration");
	}
}

static void check_config(const struct machine_survey *survey, bool is_writable,
			 struct findings *findings)
{
	const struct finding *kind = VERDICT(
		CONFIGURATION_INVALID, "configuration", GRACE_CHANGE_S,
		"correct the configuration; `kedge doctor` on that machine has the details");
	struct findings predicted = {0};

	if (survey->config->file)
		check_config_files(survey->config, findings);
	if (survey->config_errors && survey->memory)
		locate_errors(survey->config_errors, kind, findings);
	/* On a bad disk, the prediction would blame the configuration. */
	if (!survey->config_errors && is_writable)
		survey->preflight(survey->config, &predicted);
	copy_errors(survey, &predicted, kind, findings);
	findings_fini(&predicted);
}

/* Returns whether a server has locked the data directory. */
static bool check_files(const struct machine_survey *survey, struct findings *findings)
{
	struct findings found = {0};
	struct doctor doctor = {.config = survey->config, .findings = &found};

	doctor_folder(&doctor);
	/* Without --record, the doctor shows these checks in full. */
	if (survey->memory) {
		doctor_sqlite(&doctor);
		copy_errors(survey, &found, VERDICT(MACHINE_CHECK, "files", GRACE_RESTART_S, NULL),
			    findings);
	}
	findings_fini(&found);
	return doctor.server;
}

static json_t *inspect_as_user(void *context)
{
	char failure[PROBLEM_BYTES] = "", text[PUBLIC_TEXT_BYTES];
	bool has_disk, is_read_only, is_full, has_process;
	const struct machine_survey *survey = context;
	struct findings config = {0}, files = {0};
	struct statvfs disk;
	json_t *result;

	if (!service_user_become(&survey->user))
		return NULL;
	has_disk = !statvfs(survey->config->data_dir, &disk);
	is_read_only = has_disk && (disk.f_flag & ST_RDONLY);
	is_full = has_disk && ((uint64_t)disk.f_bavail * disk.f_frsize < FULL_BYTES ||
			       (disk.f_files && !disk.f_favail));
	has_process = check_files(survey, &files);
	check_config(survey, has_disk && !is_read_only && !is_full, &config);
	last_failure_load(survey->units ? "/run/kedge" : getenv("RUNTIME_DIRECTORY"), failure);
	result = json_pack("{sb sb sb so so so}", "read-only", is_read_only, "full", is_full,
			   "process", has_process, "failure",
			   out_json_text(bytes_of_string(shown_text(survey, failure, text))),
			   "config", verdicts_encode(&config), "files", verdicts_encode(&files));
	findings_fini(&config);
	findings_fini(&files);
	return result;
}

/* --- the checks ------------------------------------------------------------------------------- */

static void check_outage(const struct machine_survey *survey, json_t *seen)
{
	const json_t *unit = json_object_get(survey->units, "kedge.service");
	const struct outage_facts facts = {
		.unit = systemctl_state(unit),
		.result = object_json_text(unit, "Result"),
		.exit_status = (int)strtol(object_json_text(unit, "ExecMainStatus"), NULL, 10),
		.has_process = json_is_true(json_object_get(seen, "process")),
		.disk_hangs = !seen,
		.is_read_only = json_is_true(json_object_get(seen, "read-only")),
		.is_full = json_is_true(json_object_get(seen, "full")),
		.config_error = object_json_text(json_array_get(json_object_get(seen, "config"), 0),
						 "text"),
		.file_error =
			object_json_text(json_array_get(json_object_get(seen, "files"), 0), "text"),
		.last_failure = object_json_text(seen, "failure"),
	};

	/* Without --record, doctor_server() has reported the outage, and only its cause is new. */
	if (survey->memory || find_fault(&facts).text)
		outage_judge(&facts, survey->findings);
	/* A report does not repeat the cause of the outage as a second problem. */
	if (survey->memory && find_fault(&facts).detail == facts.config_error &&
	    facts.config_error[0])
		json_array_remove(json_object_get(seen, "config"), 0);
}

static void check_timer(const struct machine_survey *survey)
{
	const json_t *timer = json_object_get(survey->units, CHECK_TIMER);
	enum unit_state state = systemctl_state(timer);

	if (state == UNIT_RUNNING && !systemctl_is_disabled(timer))
		findings_say(survey->findings, FINDING_OK, "checks", NULL,
			     CHECK_TIMER " checks this machine regularly");
	else if (object_json_is(timer, "LoadState", "masked"))
		findings_say(survey->findings, FINDING_NOTE, "checks", NULL,
			     CHECK_TIMER " is masked, so nothing checks this machine regularly");
	else if (survey->is_set_up && state != UNIT_UNKNOWN)
		findings_say(survey->findings, FINDING_WARNING, "checks",
			     state == UNIT_MISSING ? "install kedge-check.service and " CHECK_TIMER
						     ", then repeat `kedge setup k3s`"
						   : "repeat `kedge setup k3s`, or run `systemctl "
						     "enable --now " CHECK_TIMER "`",
			     CHECK_TIMER " is off, so neither `kedge status` nor the hub shows "
					 "whether Kubernetes works");
}

void service_check(const struct machine_survey *survey)
{
	json_t *seen;

	if (!survey->is_service && !survey->memory)
		return;
	check_timer(survey);
	if (geteuid() && geteuid() != survey->user.uid) {
		findings_say(survey->findings, FINDING_UNKNOWN, "service",
			     "run `sudo kedge doctor`",
			     "this user cannot check whether the service would start");
		return;
	}
	seen = bounded_json(INSPECT_TIMEOUT_S, inspect_as_user, (void *)survey);
	if (!survey->status)
		check_outage(survey, seen);
	else if (!seen)
		findings_say(survey->findings, FINDING_UNKNOWN, "service",
			     "check the disk with `dmesg`",
			     "the files of the service could not be read in time");
	verdicts_decode(json_object_get(seen, "config"), survey->findings);
	verdicts_decode(json_object_get(seen, "files"), survey->findings);
	json_decref(seen);
}

static json_t *check_access_as_user(void *context)
{
	const struct machine_survey *survey = context;
	struct findings findings = {0};
	json_t *result;

	if (service_user_become(&survey->user))
		check_config_files(survey->config, &findings);
	result = verdicts_encode(&findings);
	findings_fini(&findings);
	return result;
}

void service_check_access(const struct machine_survey *survey)
{
	json_t *found = survey->is_service ? bounded_json(INSPECT_TIMEOUT_S, check_access_as_user,
							  (void *)survey)
					   : NULL;

	verdicts_decode(found, survey->findings);
	json_decref(found);
}
