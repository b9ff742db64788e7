/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/restart_backoff.h"

#include "shim/base/clock.h"
#include "shim/base/limits.h"
#include "shim/base/log.h"
#include "shim/base/retry_delay.h"
#include "shim/base/small_file.h"

#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define VARIABLE "_KEDGE_FAILED_RUNS"
#define FREE_FAILURES 4
#define LONG_RUN_NS (300 * NS_PER_SECOND) /* a run of this length resets the count */
#define START_BYTES (9 * MIB)		  /* about one WAL; limits the delay to two minutes */

static bool find_file(const struct restart_backoff *backoff, char path[PATH_MAX])
{
	const char *directories = getenv("RUNTIME_DIRECTORY");

	if (!backoff->is_service || !directories || directories[0] != '/')
		return false;
	snprintf(path, PATH_MAX, "%.*s/failed-runs", (int)strcspn(directories, ":"), directories);
	return true;
}

static bool sleep_unless_stopped(struct systemd *systemd, unsigned failures)
{
	int64_t delay_ms = retry_delay_ms(failures - FREE_FAILURES, START_BYTES);
	sigset_t stops;

	sigemptyset(&stops);
	sigaddset(&stops, SIGTERM);
	sigaddset(&stops, SIGINT);
	log_warn("delaying the start, because kedge keeps failing. Fix the error that is logged "
		 "above. To start at once, restart the service",
		 LOG_INT("failures", failures), LOG_INT("delay-ms", delay_ms));
	for (int left_s = (int)(delay_ms / MS_PER_SECOND); left_s > 0; left_s--) {
		systemd_notify(systemd, "%sSTATUS=failed %u times in a row; starting in %d s",
			       systemd->watchdog_ns ? "WATCHDOG=1\n" : "", failures, left_s);
		if (sigtimedwait(&stops, NULL, &(struct timespec){.tv_sec = 1}) > 0)
			return false;
	}
	return true;
}

bool restart_backoff_wait(struct restart_backoff *backoff, struct systemd *systemd)
{
	const char *inherited = getenv(VARIABLE);
	char path[PATH_MAX];

	backoff->is_service = systemd->fd >= 0;
	if (inherited)
		backoff->failures = (unsigned)strtoul(inherited, NULL, 10);
	if (find_file(backoff, path)) {
		backoff->failures = (unsigned)small_file_number(path, "", backoff->failures);
		unlink(path); /* a kill after a long run must not find an old count */
	}
	if (backoff->failures > FREE_FAILURES && !sleep_unless_stopped(systemd, backoff->failures))
		return false;
	backoff->started_ns = clock_now_ns(&clock_system);
	return true;
}

void restart_backoff_record(struct restart_backoff *backoff, bool has_failed)
{
	char path[PATH_MAX], text[16];

	if (!has_failed || clock_now_ns(&clock_system) - backoff->started_ns >= LONG_RUN_NS)
		backoff->failures = 0;
	if (!has_failed)
		return;
	snprintf(text, sizeof(text), "%u\n", ++backoff->failures);
	if (find_file(backoff, path))
		small_file_replace(path, bytes_of_string(text), 0600);
}

void restart_backoff_export(struct restart_backoff *backoff, char **variables)
{
	while (*variables && strncmp(*variables, VARIABLE "=", sizeof(VARIABLE)) != 0)
		variables++;
	if (!*variables)
		variables[1] = NULL;
	snprintf(backoff->variable, sizeof(backoff->variable), VARIABLE "=%u", backoff->failures);
	*variables = backoff->variable;
}
