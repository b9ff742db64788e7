/* SPDX-License-Identifier: Apache-2.0 */
/* disk.c - how long a sync takes, how much room there is, and whether the file system is fit. */
#include "deploy/machine/doctor/doctor.h"
#include "deploy/machine/system/bounded.h"

#include "deploy/machine/doctor/problem_findings.h"
#include "shim/base/clock.h"
#include "shim/base/limits.h"
#include "shim/output/health_problems.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statfs.h>
#include <unistd.h>

#define SYNCS_MAX 50
#define SYNCS_NS (2 * NS_PER_SECOND) /* no further one is begun after that */
#define SYNCS_TIMEOUT_S 15	     /* for one that hangs */
#define SYNC_SLOW_NS (20 * NS_PER_MS)
#define SYNC_BAD_NS (200 * NS_PER_MS)

struct syncs {
	int error; /* errno of what failed; 0: nothing */
	int count;
	int64_t took_ns[SYNCS_MAX];
};

/* The data folder, or the one that it will be made in. */
static void existing_folder(const char *data_dir, char *path, size_t path_bytes)
{
	char *slash;

	snprintf(path, path_bytes, "%s", data_dir);
	while (access(path, F_OK) && (slash = strrchr(path, '/')))
		slash[slash == path] = 0;
	if (access(path, F_OK))
		snprintf(path, path_bytes, ".");
}

/* --- syncs ------------------------------------------------------------------------------------ */

/* As a commit does: a few KiB over what is there, then a sync. */
static void measure(int fd, struct syncs *syncs)
{
	static const char page[2 * DB_PAGE_BYTES];
	int64_t began_ns = clock_now_ns(&clock_system), now_ns = began_ns;

	while (!syncs->error && syncs->count < SYNCS_MAX && now_ns - began_ns < SYNCS_NS) {
		int64_t before_ns = now_ns;

		if (pwrite(fd, page, sizeof(page), 0) != (ssize_t)sizeof(page) || fdatasync(fd))
			syncs->error = errno ? errno : ENOSPC;
		now_ns = clock_now_ns(&clock_system);
		syncs->took_ns[syncs->count++] = now_ns - before_ns;
	}
}

static int measure_syncs(void *context, int out_fd)
{
	struct syncs syncs = {0};
	char path[4300];
	int fd;

	snprintf(path, sizeof(path), "%s/doctor-%d", (const char *)context, getpid());
	fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0) {
		syncs.error = errno;
	} else {
		unlink(path); /* now, for this process may be killed */
		measure(fd, &syncs);
	}
	return write(out_fd, &syncs, sizeof(syncs)) != (ssize_t)sizeof(syncs);
}

static int by_time(const void *a, const void *b)
{
	int64_t left = *(const int64_t *)a, right = *(const int64_t *)b;

	return (left > right) - (left < right);
}

static void judge_syncs(struct doctor *doctor, struct syncs *syncs)
{
	int64_t median_ns, longest_ns;
	enum finding_level level;

	qsort(syncs->took_ns, (size_t)syncs->count, sizeof(*syncs->took_ns), by_time);
	median_ns = syncs->took_ns[syncs->count / 2];
	longest_ns = syncs->took_ns[syncs->count - 1];
	level = median_ns >= SYNC_BAD_NS    ? FINDING_WRONG
		: median_ns >= SYNC_SLOW_NS ? FINDING_WARNING
					    : FINDING_OK;
	findings_say(doctor->findings, level, "disk",
		     level == FINDING_OK
			     ? NULL
			     : "every write waits for an fsync: check what else writes to this "
			       "disk (iotop). On an SD card, set light-writes to true and "
			       "commit-delay to 100ms. Otherwise, move data-dir to a faster disk",
		     "the median fsync takes %.1f ms; the slowest of %d took %.1f ms",
		     (double)median_ns / NS_PER_MS, syncs->count, (double)longest_ns / NS_PER_MS);
}

void doctor_disk(struct doctor *doctor)
{
	struct buffer out = BUFFER_INIT(sizeof(struct syncs));
	struct syncs syncs = {0};
	char folder[4096];
	int result;

	existing_folder(doctor->config->data_dir, folder, sizeof(folder));
	result = bounded_run(SYNCS_TIMEOUT_S, measure_syncs, folder, &out);
	if (out.size == sizeof(syncs))
		memcpy(&syncs, buffer_bytes(&out).data, sizeof(syncs));
	buffer_fini(&out);
	if (result == BOUNDED_TIMEOUT)
		findings_say(doctor->findings, FINDING_WRONG, "disk",
			     "check dmesg and the disk's health (smartctl), and replace the disk "
			     "if it is failing",
			     "an fsync did not finish within %d s", SYNCS_TIMEOUT_S);
	else if (syncs.error || !syncs.count)
		findings_say(doctor->findings, FINDING_WRONG, "disk",
			     geteuid() && syncs.error == EACCES
				     ? "run this command as root"
				     : "free some disk space, or check dmesg",
			     "cannot write and fsync a test file in %s: %s", folder,
			     strerror(syncs.error));
	else
		judge_syncs(doctor, &syncs);
}

/* --- space ------------------------------------------------------------------------------------ */

static const struct {
	long magic;
	enum finding_level level;
	const char *text;
} file_systems[] = {
	{NFS_SUPER_MAGIC, FINDING_WRONG,
	 "is on NFS, which lacks the locking and fsync guarantees that SQLite needs"},
	{SMB_SUPER_MAGIC, FINDING_WRONG,
	 "is on SMB, which lacks the locking and fsync guarantees that SQLite needs"},
	{0xff534d42, FINDING_WRONG,
	 "is on CIFS, which lacks the locking and fsync guarantees that SQLite needs"},
	{0xfe534d42, FINDING_WRONG,
	 "is on SMB 2, which lacks the locking and fsync guarantees that SQLite needs"},
	{V9FS_MAGIC, FINDING_WRONG, "is on 9p, which lacks the shared memory that SQLite needs"},
	{TMPFS_MAGIC, FINDING_WRONG, "is on tmpfs, so a reboot loses all data"},
	{RAMFS_MAGIC, FINDING_WRONG, "is on ramfs, so a reboot loses all data"},
	{MSDOS_SUPER_MAGIC, FINDING_WRONG,
	 "is on FAT, which has no file ownership and can be corrupted by a power failure"},
	{OVERLAYFS_SUPER_MAGIC, FINDING_WARNING,
	 "is on a container's overlay file system, so the data is deleted with the container"},
	{FUSE_SUPER_MAGIC, FINDING_WARNING,
	 "is on FUSE, so durability depends on how the driver implements fsync"},
};

static void look_at_type(struct doctor *doctor, const char *folder, long type)
{
	for (size_t i = 0; i < sizeof(file_systems) / sizeof(*file_systems); i++)
		if (file_systems[i].magic == type)
			findings_say(doctor->findings, file_systems[i].level, "file system",
				     "put data-dir on a local disk with ext4 or xfs", "%s %s",
				     folder, file_systems[i].text);
}

void doctor_space(struct doctor *doctor)
{
	const struct config *config = doctor->config;
	int64_t quota =
		config->quota_backend_bytes ? config->quota_backend_bytes : QUOTA_BYTES_DEFAULT;
	struct statfs found;
	char folder[4096];
	struct problems problems;
	int64_t free_bytes;

	existing_folder(config->data_dir, folder, sizeof(folder));
	if (statfs(folder, &found)) {
		findings_say(doctor->findings, FINDING_WRONG, "space",
			     geteuid() ? "run this command as root" : "check dmesg",
			     "cannot examine %s: %s", folder, strerror(errno));
		return;
	}
	look_at_type(doctor, folder, (long)found.f_type);
	free_bytes = (int64_t)found.f_bavail * (int64_t)found.f_bsize;
	problems_init(&problems, PROBLEMS_WITH_TEXTS);
	health_problems_add_disk(&problems, free_bytes,
				 (int64_t)found.f_blocks * (int64_t)found.f_bsize);
	health_problems_add_inodes(&problems, (int64_t)found.f_ffree, (int64_t)found.f_files);
	for (size_t i = 0; i < problems.count; i++)
		problem_findings_add(doctor->findings, &problems.list[i], "space");
	if (!problems.count)
		findings_say(doctor->findings, FINDING_OK, "space", NULL,
			     quota < 0 ? "%lld MiB are free"
				       : "%lld MiB are free; the database may grow to %lld MiB"
					 " (quota-backend-bytes)",
			     (long long)(free_bytes / MIB), (long long)(quota / MIB));
	problems_fini(&problems);
}
