/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/output/health_problems.h"

#include "shim/base/plural.h"
#include "shim/base/thresholds.h"

#include <inttypes.h>

void health_problems_add_disk(struct problems *problems, int64_t free_bytes, int64_t bytes)
{
	int percent = percent_of(free_bytes, bytes);

	if (bytes && percent < THRESHOLD_DISK_FREE_PERCENT)
		problems_raise(problems, PROBLEM_DISK_ALMOST_FULL,
			       "The disk has %d%% of its space left.", percent);
}

void health_problems_add_inodes(struct problems *problems, int64_t free_inodes, int64_t inodes)
{
	if (inodes && free_inodes < THRESHOLD_FREE_INODES && free_inodes <= inodes / 20)
		problems_raise(problems, PROBLEM_INODES_LOW, "The disk has inodes for only %s.",
			       COUNTED(free_inodes, "more file"));
}

struct problem health_problem_of_control_plane(int64_t left_s, const char *remedy)
{
	struct problem problem = problem_of(PROBLEM_CONTROL_PLANE_CERTIFICATE_EXPIRES, remedy);

	if (left_s < THRESHOLD_CERTIFICATE_DAYS * DAY_S)
		problem.severity = SEVERITY_CRITICAL;
	return problem;
}

static void add_certificate(struct problems *problems, int64_t expiry_s, int64_t now_s)
{
	int64_t left_s = expiry_s - now_s;

	if (!expiry_s || left_s >= THRESHOLD_CERTIFICATE_DAYS * DAY_S)
		return;
	if (left_s < 0)
		problems_raise(problems, PROBLEM_CERTIFICATE_EXPIRES,
			       "The certificate of the client port has expired.");
	else
		problems_raise(problems, PROBLEM_CERTIFICATE_EXPIRES,
			       "The certificate of the client port expires in %s.",
			       COUNTED(left_s / DAY_S, "day"));
}

static void add_backup(struct problems *problems, int64_t backup_s, int64_t now_s)
{
	int64_t age_s = now_s - backup_s;

	if (!backup_s)
		problems_raise(problems, PROBLEM_BACKUP_TOO_OLD,
			       "The database has never been backed up.");
	else if (age_s < -DAY_S)
		problems_raise(problems, PROBLEM_BACKUP_TOO_OLD,
			       "The age of the newest backup is unknown, because it is dated in "
			       "the future.");
	else if (age_s > THRESHOLD_BACKUP_DAYS * DAY_S)
		problems_raise(problems, PROBLEM_BACKUP_TOO_OLD,
			       "The newest backup is %" PRId64 " days old.", age_s / DAY_S);
}

void health_problems_add(struct problems *problems, const struct health *health, int64_t now_s)
{
	int used = percent_of(health_quota_used_bytes(health), health->quota_bytes);

	if (health->corrupt_alarm)
		problems_raise(problems, PROBLEM_DATA_DAMAGED,
			       "The database is corrupt, or has lost values.");
	if (health->nospace_alarm)
		problems_raise(problems, PROBLEM_DATABASE_FULL,
			       "Writes are refused, because the database or its disk is full.");
	else if (used >= THRESHOLD_QUOTA_PERCENT)
		problems_raise(problems, PROBLEM_DATABASE_ALMOST_FULL,
			       "The database has used %d%% of its quota.", used);
	health_problems_add_disk(problems, health->disk_free_bytes, health->disk_bytes);
	if (health->slowest_commit_milliseconds > THRESHOLD_COMMIT_MS)
		problems_raise(problems, PROBLEM_DISK_SLOW,
			       "The slowest commit took up to %" PRId64 " ms in the last minute.",
			       health->slowest_commit_milliseconds);
	add_certificate(problems, health->certificate_expiry_timestamp_seconds, now_s);
	add_backup(problems, health->backup_timestamp_seconds, now_s);
}
