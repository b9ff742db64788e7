/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/setup/unit_restart.h"

#include "deploy/machine/setup/setup.h"
#include "deploy/machine/system/bounded.h"
#include "deploy/machine/system/systemctl.h"
#include "shim/app/runtime/last_failure.h"
#include "shim/base/clock.h"
#include "shim/base/plain.h"
#include "sync/core/object/object_json.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define POLL_US (100 * 1000)
#define COMMAND_TIMEOUT_S 10
#define LOG_BYTES_MAX 65536
#define PATIENCE_S 45
#define START_S_MAX 1000 /* more than kedge.service allows for a stop and a start */
#define RESTARTS_MAX 3	 /* A member of a pair can restart on purpose. */

enum start { START_PENDING, START_ENDED, START_FAILED, START_INVALID, START_BLOCKED };

static enum start judge(const json_t *unit, int64_t waited_s)
{
	const enum unit_state state = systemctl_state(unit);
	const bool has_job = object_json_text(unit, "Job")[0];

	if (state == UNIT_FAILED && !has_job && object_json_is(unit, "ExecMainStatus", "2"))
		return START_INVALID;
	if (waited_s > START_S_MAX || (state == UNIT_FAILED && !has_job))
		return START_FAILED;
	if (state == UNIT_RESTARTING &&
	    (strtol(object_json_text(unit, "NRestarts"), NULL, 10) >= RESTARTS_MAX ||
	     (waited_s > PATIENCE_S && object_json_is(unit, "SubState", "auto-restart"))))
		return START_FAILED;
	if (has_job && waited_s > PATIENCE_S && object_json_is(unit, "ActiveState", "inactive"))
		return START_BLOCKED;
	if (has_job || state == UNIT_STARTING || state == UNIT_RESTARTING ||
	    object_json_is(unit, "ActiveState", "deactivating"))
		return START_PENDING;
	return START_ENDED;
}

/* The last lines that the service itself has logged include its fatal error. */
static void print_log(const char *unit)
{
	char match[128];
	const char *const words[] = {"journalctl", "--quiet",	   "--since=-2min",
				     "--lines=12", "--output=cat", match,
				     NULL};
	struct buffer output = BUFFER_INIT(LOG_BYTES_MAX);

	snprintf(match, sizeof(match), "_SYSTEMD_UNIT=%s.service", unit);
	if (!bounded_command(COMMAND_TIMEOUT_S, words, &output) && output.size &&
	    buffer_append(&output, bytes_of("", 1))) {
		char *rest = (char *)output.data + BUFFER_HEADROOM;

		fputs("Its log ends with:\n", stderr);
		while (rest && rest[0])
			plain_line(stderr, "  %s", strsep(&rest, "\n"));
	}
	buffer_fini(&output);
}

/* A server with an invalid configuration saves no cause, so a saved one would be older. */
static bool report_failure(const char *unit, enum start start)
{
	char cause[PROBLEM_BYTES] = "";

	if (!strcmp(unit, "kedge") && start != START_INVALID)
		last_failure_load("/run/kedge", cause);
	setup_fail("%s does not start%s%s. For details, run `journalctl -u %s`", unit,
		   cause[0] ? ": " : "", cause, unit);
	if (!cause[0])
		print_log(unit);
	return false;
}

static enum start await_start(const char *unit)
{
	const int64_t since_ns = clock_now_ns(&clock_system);
	enum start start = START_PENDING;
	bool has_said = false;

	while (start == START_PENDING) {
		const int64_t waited_s = (clock_now_ns(&clock_system) - since_ns) / NS_PER_SECOND;
		json_t *units;

		usleep(waited_s ? 5 * POLL_US : POLL_US);
		units = systemctl_show((const char *[]){unit, NULL});
		start = judge(json_object_get(units, unit), waited_s);
		json_decref(units);
		if (start == START_PENDING && waited_s > PATIENCE_S && !has_said) {
			fprintf(stderr,
				"%s is still starting. To see what it does, run `journalctl -u "
				"%s`.\n",
				unit, unit);
			has_said = true;
		}
	}
	return start;
}

bool unit_restart(const char *unit)
{
	char problem[PROBLEM_BYTES];
	enum start start;

	/* This resets the count of restarts.  It fails for a unit that has never run. */
	(void)systemctl_run("reset-failed", unit, problem);
	if (!systemctl_queue("restart", unit, problem))
		return setup_fail("%s", problem);
	start = await_start(unit);
	if (start == START_BLOCKED)
		return setup_fail(
			"%s does not start, because it waits for another unit, such as the "
			"network or a mount. To see which, run `systemctl list-jobs`",
			unit);
	if (start == START_FAILED || start == START_INVALID)
		return report_failure(unit, start);
	/* If the job has ended without a start, systemctl names the cause. */
	return systemctl_run("start", unit, problem) || setup_fail("%s", problem);
}
