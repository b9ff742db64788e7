/* SPDX-License-Identifier: Apache-2.0 */
/* doctor_verb.c - `kedge doctor`. */
#include "shim/app/cli/verb.h"

#include "deploy/machine/doctor/doctor.h"
#include "deploy/machine/doctor/record.h"
#include "deploy/machine/doctor/report_send.h"
#include "deploy/machine/doctor/shop_check.h"
#include "shim/app/commands/config_verb.h"
#include "shim/app/runtime/recorded_findings.h"
#include "shim/app/serve/preflight.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static void look(struct doctor *doctor)
{
	const struct config *config = doctor->config;
	struct machine_survey survey = {
		.config = config,
		.config_errors = doctor->findings->wrong_count ? doctor->findings : NULL,
		.preflight = preflight_check,
		.findings = doctor->findings,
	};

	setenv("ETCD_DATA_DIR", config->data_dir, 1);
	if (config->control_socket[0])
		setenv("KEDGE_CONTROL_SOCKET", config->control_socket, 1);
	else
		unsetenv("KEDGE_CONTROL_SOCKET");
	if (!doctor->findings->wrong_count)
		findings_say(doctor->findings, FINDING_OK, "configuration", NULL, "%s is valid",
			     config->file ? config->file : "the command line");
	if (config->data_dir[0]) { /* else the configuration could not be read */
		doctor_folder(doctor);
		doctor_disk(doctor);
		doctor_space(doctor);
		doctor_server(doctor);
		doctor_sites(doctor);
		survey_begin(&survey);
		shop_check(&survey);
		survey_fini(&survey);
	} else {
		doctor_kube(doctor);
	}
	doctor_certificates(doctor);
	doctor_clock(doctor);
	doctor_descriptors(doctor);
	doctor_sqlite(doctor);
}

static void print_level(const struct findings *findings, enum finding_level level, bool is_cause)
{
	static const char *const marks[] = {[FINDING_OK] = "ok     ",
					    [FINDING_NOTE] = "note   ",
					    [FINDING_UNKNOWN] = "unknown",
					    [FINDING_WARNING] = "WARNING",
					    [FINDING_WRONG] = "ERROR  "};

	for (size_t i = 0; i < findings->count; i++) {
		struct finding finding = findings->list[i];
		const char *mend = finding.mend;
		char line[8192];

		if (finding.level != level || finding.is_cause != is_cause)
			continue;
		finding.mend = NULL;
		finding_line(&finding, line, sizeof(line));
		plain_line(stdout, "%s  %s", marks[level], line);
		if (mend)
			plain_line(stdout, "%s  %s", level == FINDING_OK ? "       " : "    fix",
				   mend);
	}
}

/* Errors come last, so that they stay visible on a terminal.  A cause precedes what follows from
 * it. */
static void print_text(const struct findings *findings)
{
	for (enum finding_level level = FINDING_OK; level <= FINDING_WRONG; level++) {
		if (level == FINDING_WARNING) {
			print_level(findings, FINDING_WRONG, true);
			print_level(findings, FINDING_WARNING, true);
		}
		print_level(findings, level, false);
	}
}

static int report(const struct invocation *call, const struct findings *findings)
{
	struct out out;
	int status = EXIT_OK;

	if (call->format != OUTPUT_TEXT) {
		out_init(&out);
		out_truth(&out, "well", !findings->wrong_count);
		findings_out(findings, "findings", &out);
		status = verb_print(call, &out);
	} else {
		print_text(findings);
	}
	return findings->wrong_count ? EXIT_FAILED : status;
}

static int write_bundle(const struct doctor *doctor, const char *path)
{
	umask(077);
	if (doctor_bundle(doctor, path)) {
		plain_line(stderr, "Wrote the support bundle %s. Review it before you share it.",
			   path);
		return EXIT_OK;
	}
	plain_line(stderr,
		   "kedge: cannot write the support bundle %s: %s. Specify a file that does not"
		   " exist yet.",
		   path, strerror(errno));
	return EXIT_FAILED;
}

/* Findings do not fail this command, and it prints them only on request. */
static int record(const struct invocation *call, struct config *config,
		  const struct findings *config_errors)
{
	struct findings findings = {0};
	struct machine_survey survey = {.config = config,
					.config_errors = config_errors,
					.preflight = preflight_check,
					.findings = &findings};
	int status = EXIT_OK;
	json_t *saved;
	struct out out;

	if (!record_complete_config(config, !config_errors))
		return verb_cannot("out of memory", "record the findings");
	survey_begin(&survey);
	saved = record_run(&survey);
	if (!saved) {
		plain_line(stderr,
			   "kedge: cannot record the findings in %s: %s. Run this command as root, "
			   "or set KEDGE_CHECK_DIR to a directory that only you can write.",
			   recorded_findings_directory(), strerror(errno));
		status = EXIT_FAILED;
	} else if (call->format != OUTPUT_TEXT) {
		out_init(&out);
		out_truth(&out, "well", !findings.wrong_count);
		findings_out(&findings, "findings", &out);
		status = verb_print(call, &out);
	}
	json_decref(saved);
	survey_fini(&survey);
	findings_fini(&findings);
	return status;
}

static int examine(const struct invocation *call)
{
	const char *bundle = invocation_text(call, "--bundle");
	struct findings findings = {0};
	struct config config;
	struct doctor doctor = {.config = &config, .findings = &findings};
	bool is_valid; /* the valid parts of an invalid configuration are examined too */
	int status = config_select(call, &config, &findings, &is_valid);

	if (status)
		return status;
	if (invocation_has(call, "--record")) {
		status = record(call, &config, is_valid ? NULL : &findings);
	} else {
		look(&doctor);
		status = report(call, &findings);
	}
	if (bundle && write_bundle(&doctor, bundle))
		status = EXIT_FAILED;
	config_fini(&config);
	findings_fini(&findings);
	return status;
}

int doctor_run(const struct invocation *call)
{
	if (call->flag_count > 1)
		return verb_usage_error(call, "%s cannot be combined with %s.", call->flags[0].name,
					call->flags[1].name);
	if (invocation_has(call, "--site"))
		return site_doctor_run(call);
	return invocation_has(call, "--send") ? report_send_run(call) : examine(call);
}
