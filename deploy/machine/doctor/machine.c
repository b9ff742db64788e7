/* SPDX-License-Identifier: Apache-2.0 */
/* machine.c - the date, file descriptors, the SQLite library, and whether the server answers. */
#include "deploy/machine/doctor/doctor.h"
#include "deploy/machine/doctor/pair.h"
#include "deploy/machine/doctor/problem_findings.h"
#include "deploy/machine/doctor/verdict.h"
#include "deploy/machine/system/bounded.h"
#include "shim/base/plural.h"
#include "shim/base/small_file.h"
#include "shim/store/db/conn.h"
#include "sync/enrol/hub.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/timex.h>
#include <time.h>

#define DESCRIPTORS_WANTED 4096		/* an apiserver alone opens more than a hundred */
#define SERVER_TIMEOUT_S 10

/* --- the date --------------------------------------------------------------------------------- */

void doctor_clock(struct doctor *doctor)
{
	static const char set_it[] =
		"set the date with timedatectl set-time, or start chrony or systemd-timesyncd";
	struct timex clock = {0};
	time_t now = time(NULL);
	char text[64] = "";
	struct tm date;

	if (gmtime_r(&now, &date))
		strftime(text, sizeof(text), "%Y-%m-%d %H:%M UTC", &date);
	if (now < ENROL_CLOCK_MIN_S)
		findings_report(doctor->findings, ROOT_CAUSE("clock", set_it),
				"the time is %s, which is in the past: certificates are not valid "
				"yet, so TLS connections of clients and sites fail",
				text);
	else if (adjtimex(&clock) == TIME_ERROR)
		findings_say(doctor->findings, FINDING_WARNING, "clock",
			     "start chrony or systemd-timesyncd",
			     "the time is %s and is not synchronized; certificate checks and "
			     "last-write-wins conflict resolution need a correct clock",
			     text);
	else
		findings_say(doctor->findings, FINDING_OK, "clock", NULL,
			     "the time is %s and is synchronized", text);
}

/* --- file descriptors ------------------------------------------------------------------------- */

/* Of the server where one runs, else what it would get from here. */
static uint64_t descriptors_of(pid_t server)
{
	struct rlimit limit = {0};
	char path[64];

	if (!server)
		return getrlimit(RLIMIT_NOFILE, &limit) ? 0 : (uint64_t)limit.rlim_cur;
	snprintf(path, sizeof(path), "/proc/%d/limits", (int)server);
	return small_file_number(path, "Max open files", 0);
}

void doctor_descriptors(struct doctor *doctor)
{
	uint64_t count = descriptors_of(doctor->server);
	bool is_few = count < DESCRIPTORS_WANTED;

	if (!count)
		return;
	findings_say(doctor->findings, is_few ? FINDING_WARNING : FINDING_OK, "file descriptors",
		     is_few ? "set LimitNOFILE=65536 in the systemd unit, or run ulimit -n 65536 "
			      "before a manual start"
			    : NULL,
		     "%s can open %" PRIu64 " files; each client connection uses one",
		     doctor->server ? "the server" : "a server started from this shell", count);
}

/* --- the SQLite library ----------------------------------------------------------------------- */

void doctor_sqlite(struct doctor *doctor)
{
	const char *problem = conn_library_problem();

	if (problem)
		findings_say(doctor->findings, FINDING_WRONG, "SQLite",
			     "replace the library before kedge restarts; do not repair the data",
			     "%s", problem);
	else
		findings_say(doctor->findings, FINDING_OK, "SQLite", NULL,
			     "version %s passes the self-test", sqlite3_libversion());
}

/* --- the server ------------------------------------------------------------------------------- */

static void judge_status(struct doctor *doctor, const json_t *status)
{
	const char *because = json_string_value(json_object_get(status, "because"));

	if (because)
		findings_say(doctor->findings, FINDING_WRONG, "server",
			     json_string_value(json_object_get(status, "do")),
			     "writes are refused: %s", because);
	else if (json_is_false(json_object_get(json_object_get(status, "pair-status"), "serves")))
		findings_say(doctor->findings, FINDING_WARNING, "server", "run kedge pair status",
			     "running, but not serving clients");
	else
		findings_say(doctor->findings, FINDING_OK, "server", NULL,
			     "responding at revision %lld with %s",
			     json_integer_value(json_object_get(status, "revision")),
			     COUNTED(json_integer_value(json_object_get(status, "keys")), "key"));
}

/* What is wrong with these two features is among the server's problems. */
static void confirm_features(struct doctor *doctor, const json_t *status)
{
	const json_t *authentication = json_object_get(status, "authentication");
	const char *level = json_string_value(json_object_get(status, "pod-access"));

	if (authentication && !json_object_get(authentication, "problem"))
		findings_say(doctor->findings, FINDING_OK, "authentication", NULL,
			     "enabled, and no client is known to be locked out");
	if (level && !json_object_get(status, "pod-access-problem"))
		findings_say(doctor->findings, FINDING_OK, "pod-access", NULL,
			     "set to %s, and the site has a token for its API server", level);
}

void doctor_server(struct doctor *doctor)
{
	static const char *const words[] = {"/proc/self/exe", "status", "--output", "json", NULL};
	struct buffer out = BUFFER_INIT(4 * OUT_BYTES_MAX);
	json_t *status = NULL;

	if (!doctor->server) {
		doctor_pair_state(doctor);
		findings_say(doctor->findings, FINDING_WARNING, "server",
			     "run systemctl start kedge; journalctl -u kedge shows why the server "
			     "stopped",
			     "no server is running on this data directory");
	} else {
		if (!bounded_command(SERVER_TIMEOUT_S, words, &out))
			status = json_loadb((const char *)buffer_bytes(&out).data, out.size, 0,
					    NULL);
		if (status)
			judge_status(doctor, status);
		else
			findings_say(
				doctor->findings, FINDING_WRONG, "server",
				"check the server log (journalctl -u kedge); if the problem "
				"persists, restart the server",
				"process %d has locked the data directory but does not respond",
				(int)doctor->server);
		problem_findings_add_status(doctor->findings, status);
		confirm_features(doctor, status);
		doctor_pair(doctor, status);
	}
	json_decref(status);
	buffer_fini(&out);
}
