/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/status/status.h"

#include "shim/app/status/server_problems.h"
#include "shim/base/clock.h"
#include "shim/base/version.h"
#include "sync/service/status.h"

#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

static int64_t wall_ms(void)
{
	return clock_system.wall_ms(clock_system.context);
}

/* --- this server ------------------------------------------------------------------------------ */

void status_put_figures(struct out *out, const struct health *health)
{
	out_time(out, "started", health->start_timestamp_seconds * 1000);
	out_number(out, "revision", health->revision);
	out_number(out, "keys", health->keys);
	out_number(out, "database-bytes", health->database_bytes);
	out_number(out, "quota-bytes", health->quota_bytes);
	out_number(out, "quota-used-bytes", health_quota_used_bytes(health));
	out_number(out, "disk-free-bytes", health->disk_free_bytes);
	out_number(out, "disk-bytes", health->disk_bytes);
	out_number(out, "memory-bytes", health->memory_bytes);
	out_number(out, "clients", health->clients);
	out_number(out, "watches", health->watchers);
	out_number(out, "slowest-commit-ms", health->slowest_commit_milliseconds);
	out_time(out, "client-certificate-expires",
		 health->certificate_expiry_timestamp_seconds * 1000);
	out_time(out, "backup", health->backup_timestamp_seconds * 1000);
}

static void put_series(struct out *out, const char *name, const struct vitals_sample *samples,
		       size_t count, size_t offset)
{
	out_begin_list(out, name);
	for (size_t i = 0; i < count; i++) {
		int64_t value;

		memcpy(&value, (const char *)&samples[i] + offset, sizeof(value));
		out_number(out, NULL, value);
	}
	out_end(out);
}

#define PUT_SERIES(out, name, samples, count, field)                                               \
	put_series(out, name, samples, count, offsetof(struct vitals_sample, field))

static void put_history(struct program *program, struct out *out)
{
	struct vitals_sample *samples = calloc(VITALS_SAMPLES, sizeof(*samples));
	size_t count = samples ? vitals_history(&program->vitals, samples) : 0;

	out_begin(out, "history");
	out_number(out, "seconds-between", VITALS_EVERY_MS / 1000);
	PUT_SERIES(out, "requests", samples, count, calls);
	PUT_SERIES(out, "slowest-commit-ms", samples, count, slowest_commit_ms);
	PUT_SERIES(out, "clients", samples, count, clients);
	PUT_SERIES(out, "watches", samples, count, watchers);
	PUT_SERIES(out, "database-bytes", samples, count, database_bytes);
	PUT_SERIES(out, "memory-bytes", samples, count, memory_bytes);
	out_end(out);
	free(samples);
}

static void put_slowest(struct program *program, struct out *out)
{
	struct slow_call calls[SLOWEST_KEPT];
	size_t count = slowest_read(&program->slowest, clock_now_ns(&clock_system), calls);

	out_begin_list(out, "slowest-requests");
	for (size_t i = 0; i < count; i++) {
		out_begin(out, NULL);
		out_format(out, "request", "%s", calls[i].method->name);
		out_format(out, "key", "%s", calls[i].key);
		out_number(out, "ms", calls[i].took_ns / NS_PER_MS);
		out_time(out, "ended", calls[i].ended_ms);
		out_format(out, "client", "%s", calls[i].peer);
		out_number(out, "status", calls[i].status);
		out_end(out);
	}
	out_end(out);
}

void status_put_authentication(struct program *program, struct out *out)
{
	static const char *const states[] = {[LOCKOUT_NONE] = "ok",
					     [LOCKOUT_WARNING] = "warning",
					     [LOCKOUT_CRITICAL] = "critical"};
	struct lockout_report report;

	lockout_report(&program->lockout, &report);
	if (!report.is_enabled)
		return;
	out_begin(out, "authentication");
	out_truth(out, "enabled", true);
	out_format(out, "state", "%s", states[report.level]);
	if (report.level) {
		out_bytes(out, "problem", bytes_of_string(report.problem));
		out_bytes(out, "remedy", bytes_of_string(report.remedy));
	}
	out_end(out);
}

/* --- the pair --------------------------------------------------------------------------------- */

void status_put_pair(struct program *program, struct out *out)
{
	if (program->report_pair)
		program->report_pair(program, OUT_JSON, out);
}

/* --- the whole -------------------------------------------------------------------------------- */

static void put_problems(struct program *program, struct out *out)
{
	struct problems problems;

	problems_init(&problems, PROBLEMS_WITH_TEXTS);
	server_problems_collect(program, &problems);
	problems_put(&problems, "troubles", out);
	problems_fini(&problems);
}

void status_page_put(struct program *program, struct out *out)
{
	char machine[HOST_NAME_MAX + 1] = "";
	struct health health;

	gethostname(machine, sizeof(machine) - 1);
	vitals_health(&program->vitals, &health);
	health.revision = store_head(program->store);
	out_format(out, "version", "%s", KEDGE_VERSION);
	out_format(out, "machine", "%s", machine);
	out_time(out, "now", wall_ms());
	put_problems(program, out);
	status_put_authentication(program, out);
	status_put_pair(program, out);
	status_put_figures(out, &health);
	put_history(program, out);
	put_slowest(program, out);
	if (!program->sync) {
		out_format(out, "role", "alone");
		return;
	}
	status_put_role(program->sync, out);
	status_put_conflicts(program->sync, out, STATUS_CONFLICTS_MAX);
}
