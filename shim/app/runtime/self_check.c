/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/self_check.h"

#include "shim/base/clock.h"
#include "shim/base/list.h"
#include "shim/metrics/process.h"
#include "shim/repair/repair_log.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/statvfs.h>
#include <unistd.h>

void self_check_init(struct self_check *check)
{
	pthread_mutex_init(&check->lock, NULL);
}

void self_check_fini(struct self_check *check)
{
	pthread_mutex_destroy(&check->lock);
}

static void examine_disk(const char *data_dir, struct self_report *report)
{
	struct statvfs disk;

	report->is_read_only = faccessat(AT_FDCWD, data_dir, W_OK, AT_EACCESS) && errno == EROFS;
	report->kept = set_aside_usage(data_dir, NULL);
	report->repairs = repair_log_count_corrupt(data_dir, REPAIR_REPORTED_DAYS);
	if (statvfs(data_dir, &disk))
		return;
	report->free_bytes = (int64_t)(disk.f_bavail * disk.f_frsize);
	report->inodes = (int64_t)disk.f_files;
	report->free_inodes = (int64_t)disk.f_favail;
}

static void tick(struct ticker *ticker)
{
	struct self_check *check = container_of(ticker, struct self_check, ticker);
	const struct self_check_sources *sources = &check->sources;
	struct self_report report = {0};
	struct problem_list problems;

	pthread_mutex_lock(&check->lock);
	check->began_ns = clock_now_ns(&clock_system);
	pthread_mutex_unlock(&check->lock);

	report.files = file_check_run(&check->files);
	report.open_files = (int64_t)process_open_files();
	examine_disk(sources->data_dir, &report);
	if (report.files.is_database_in_place) {
		report.read_error = store_probe(sources->store);
		sources->consider_repair(sources->context, report.repair_obstacle);
		sources->check_sync(sources->context);
		control_check(sources->control);
		if (sources->pod_socket)
			control_check(sources->pod_socket);
	}
	pthread_mutex_lock(&check->lock);
	check->report = report;
	check->began_ns = clock_now_ns(&clock_system);
	pthread_mutex_unlock(&check->lock);

	problems = sources->summarize(sources->context);
	pthread_mutex_lock(&check->lock);
	check->problems = problems;
	check->began_ns = 0;
	pthread_mutex_unlock(&check->lock);
}

enum err self_check_start(struct self_check *check, const struct self_check_sources *sources)
{
	check->sources = *sources;
	check->files.directories[IN_DATA_DIR] = sources->data_dir;
	check->files.directories[IN_CERT_DIR] = sources->cert_dir;
	check->files.directories[IN_AUTO_TLS_DIR] =
		sources->has_auto_tls ? sources->data_dir : NULL;
	check->ticker =
		(struct ticker){.name = "kedge-check", .tick = tick, .period_ms = SELF_CHECK_MS};
	return ticker_start(&check->ticker);
}

void self_check_stop(struct self_check *check)
{
	ticker_stop(&check->ticker);
}

/* Under the lock. */
static bool is_stuck(const struct self_check *check)
{
	return check->began_ns &&
	       clock_now_ns(&clock_system) - check->began_ns > SELF_CHECK_STUCK_S * NS_PER_SECOND;
}

struct self_report self_check_report(struct self_check *check)
{
	struct self_report report;

	pthread_mutex_lock(&check->lock);
	report = check->report;
	report.is_stuck = is_stuck(check);
	pthread_mutex_unlock(&check->lock);
	return report;
}

struct problem_list self_check_problems(struct self_check *check)
{
	struct problem_list problems;

	pthread_mutex_lock(&check->lock);
	problems = check->problems;
	if (is_stuck(check))
		problem_list_add(&problems, problem_kinds[PROBLEM_CANNOT_COMMIT].name,
				 SEVERITY_CRITICAL);
	pthread_mutex_unlock(&check->lock);
	return problems;
}
