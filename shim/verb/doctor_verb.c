/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/verb/verb.h"

#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "shim/config/flag.h"
#include "shim/doctor/doctor.h"
#include "shim/verb/config_verb.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static const char usage[] =
	"Usage:\n"
	"  kedge doctor [FILE] [--bundle BUNDLE] [flags of kedge serve]\n"
	"      Looks at configuration, data folder, disk (how long a sync takes), space,\n"
	"      clock, certificates, file descriptors, the server and its sites, and says\n"
	"      what to do.  Exit status 0: all is well, or there are warnings; 1: not.\n"
	"      --bundle writes what helps somebody who is not there into BUNDLE, a new\n"
	"      .tar.gz: configuration, log, metrics, figures of the machine.  Neither\n"
	"      keys nor stored values are in it.\n"
	"\n"
	"  --output json   for programs\n"
	"Without FILE and flags: " SERVICE_CONFIG_FILE ", where it exists.\n";

/* Takes --bundle out of the words; false: its value is missing. */
static bool take_bundle(int *count, char **args, const char **ret_bundle)
{
	int kept = 0;

	for (int i = 0; i < *count; i++) {
		const char *value = flag_value(*count, args, &i, "--bundle");

		if (value)
			*ret_bundle = value;
		else if (strcmp(args[i], "--bundle") != 0)
			args[kept++] = args[i];
		else
			return false;
	}
	*count = kept;
	return !*ret_bundle || **ret_bundle;
}

static void look(struct doctor *doctor)
{
	const struct config *config = doctor->config;

	setenv("ETCD_DATA_DIR", config->data_dir, 1);
	if (config->control_socket[0])
		setenv("KEDGE_CONTROL_SOCKET", config->control_socket, 1);
	else
		unsetenv("KEDGE_CONTROL_SOCKET");
	if (!doctor->findings->wrong_count)
		findings_say(doctor->findings, FINDING_OK, "configuration", NULL, "%s is right",
			     config->file ? config->file : "the command line");
	if (config->data_dir[0]) { /* else the configuration could not be read */
		doctor_folder(doctor);
		doctor_disk(doctor);
		doctor_space(doctor);
		doctor_server(doctor);
		doctor_sites(doctor);
	}
	doctor_certificates(doctor);
	doctor_kube(doctor);
	doctor_clock(doctor);
	doctor_descriptors(doctor);
	doctor_sqlite(doctor);
}

/* What is wrong comes last, where a terminal shows it. */
static void print_text(const struct findings *findings)
{
	static const char *const marks[] = {[FINDING_OK] = "ok     ",
					    [FINDING_WARNING] = "WARNING",
					    [FINDING_WRONG] = "ERROR  "};

	for (int level = FINDING_OK; level <= FINDING_WRONG; level++)
		for (size_t i = 0; i < findings->count; i++) {
			struct finding finding = findings->list[i];
			const char *mend = finding.mend;
			char line[8192];

			if ((int)finding.level != level)
				continue;
			finding.mend = NULL;
			finding_line(&finding, line, sizeof(line));
			plain_line(stdout, "%s  %s", marks[level], line);
			if (mend)
				plain_line(stdout, "%s  %s",
					   level == FINDING_OK ? "       " : "    fix", mend);
		}
}

static int tell(const struct findings *findings, bool json)
{
	struct out out;
	int status = EXIT_OK;

	if (json) {
		out_init(&out);
		out_truth(&out, "well", !findings->wrong_count);
		findings_out(findings, "findings", &out);
		status = verb_print(&out, OUT_JSON) ? EXIT_FAILED : EXIT_OK;
	} else {
		print_text(findings);
	}
	return findings->wrong_count ? EXIT_FAILED : status;
}

static int write_bundle(const struct doctor *doctor, const char *path)
{
	umask(077);
	if (doctor_bundle(doctor, path)) {
		plain_line(stderr, "kedge doctor: %s is written; look into it before you send it",
			   path);
		return EXIT_OK;
	}
	plain_line(stderr,
		   "kedge doctor: %s cannot be written: %s; name a file that does not exist"
		   " yet",
		   path, strerror(errno));
	return EXIT_FAILED;
}

int doctor_main(int arg_count, char **args)
{
	struct config_asked asked = {0};
	struct findings findings = {0};
	struct config config;
	struct doctor doctor = {.config = &config, .findings = &findings};
	const char *bundle = NULL;
	int status;

	if (verb_wants_help(arg_count, args))
		return verb_usage(usage, EXIT_OK);
	if (!take_bundle(&arg_count, args, &bundle) || !config_asked_read(&asked, arg_count, args))
		return verb_usage(usage, EXIT_USAGE);
	if (!config_init(&config))
		return verb_fail("doctor", "out of memory");
	/* What is right in a configuration with mistakes is looked at all the same. */
	config_load(&config, asked.flag_count, asked.flags, environ, &findings);
	look(&doctor);
	status = tell(&findings, asked.json);
	if (bundle && write_bundle(&doctor, bundle))
		status = EXIT_FAILED;
	config_fini(&config);
	findings_fini(&findings);
	return status;
}
