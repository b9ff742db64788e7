/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/files/seen.h"

#include "shim/base/clock.h"
#include "shim/base/crc32c.h"
#include "shim/base/log.h"
#include "shim/base/small_file.h"
#include "shim/store/files/datadir.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* Linux writes a changed page after 30 s; whatever changes in it before that costs no more. */
#define CACHED_NS (20 * NS_PER_SECOND)
#define REST_NS (600 * NS_PER_SECOND)

#define LINE_BYTES 96 /* always as long, and within one sector */

/* --- the line --------------------------------------------------------------------------------- */

static size_t encode(const struct seen *seen, char line[LINE_BYTES])
{
	int used = snprintf(line, LINE_BYTES, "cluster %016" PRIx64 " revision %020" PRId64,
			    seen->cluster_id, seen->revision);
	uint32_t sum = crc32c(0, bytes_of(line, (size_t)used));

	used += snprintf(line + used, LINE_BYTES - (size_t)used, " sum %08x\n", sum);
	return (size_t)used;
}

/* Half a line, or one that somebody changed, says nothing. */
static void decode(struct seen *seen, const char *line, size_t size)
{
	struct seen read = {0};
	char again[LINE_BYTES];

	if (sscanf(line, "cluster %" SCNx64 " revision %" SCNd64, &read.cluster_id,
		   &read.revision) != 2 ||
	    size < encode(&read, again) || memcmp(line, again, strlen(again)) != 0)
		return;
	seen->cluster_id = read.cluster_id;
	seen->revision = read.revision;
}

/* --- the file --------------------------------------------------------------------------------- */

static void give_up(struct seen *seen, int why)
{
	log_warn("cannot record the latest revision that clients have seen, so kedge cannot detect "
		 "a rollback to an older database; check the owner and permissions of the file",
		 LOG_STRING("file", SEEN_NAME), LOG_STRING("error", strerror(why)));
	if (seen->fd >= 0)
		close(seen->fd);
	seen->fd = -1;
}

struct seen seen_read(const char *data_dir)
{
	char *path = datadir_path(data_dir, SEEN_NAME), line[LINE_BYTES];
	ssize_t size = path ? small_file_read(path, line, sizeof(line)) : -1;
	struct seen seen = {.fd = -1};

	if (size > 0)
		decode(&seen, line, (size_t)size);
	free(path);
	return seen;
}

void seen_open(struct seen *seen, const char *data_dir)
{
	char *path = datadir_path(data_dir, SEEN_NAME);
	char line[LINE_BYTES] = "";
	ssize_t size;

	*seen = (struct seen){.fd = -1};
	if (path)
		seen->fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	free(path);
	size = seen->fd < 0 ? -1 : pread(seen->fd, line, sizeof(line) - 1, 0);
	if (size < 0)
		give_up(seen, errno);
	else
		decode(seen, line, (size_t)size);
}

void seen_set(struct seen *seen, uint64_t cluster_id, int64_t revision)
{
	char line[LINE_BYTES];
	size_t size;

	seen->newest = revision;
	if (seen->fd < 0 || (seen->cluster_id == cluster_id && seen->revision == revision))
		return;
	seen->cluster_id = cluster_id;
	seen->revision = revision;
	size = encode(seen, line);
	errno = ENOSPC; /* if it is cut short */
	if (pwrite(seen->fd, line, size, 0) != (ssize_t)size)
		give_up(seen, errno);
}

void seen_release(const char *data_dir)
{
	struct seen seen = seen_read(data_dir);

	if (!seen.revision)
		return;
	seen_open(&seen, data_dir);
	seen_set(&seen, 0, seen.revision);
	if (seen.fd >= 0 && fsync(seen.fd)) /* The old line would report a lost database. */
		give_up(&seen, errno);
	seen_close(&seen);
}

bool seen_is_released(const struct seen *seen)
{
	return seen->revision && !seen->cluster_id;
}

void seen_commit(struct seen *seen, int64_t revision, uint64_t folds, int64_t now_ns)
{
	if (revision == seen->newest)
		return;
	seen->newest = revision;
	if (now_ns >= seen->cached_until_ns) {
		if (folds == seen->folds && now_ns < seen->due_ns)
			return;
		seen->cached_until_ns = now_ns + CACHED_NS;
		seen->due_ns = now_ns + REST_NS;
	}
	seen->folds = folds;
	seen_set(seen, seen->cluster_id, revision);
}

void seen_close(struct seen *seen)
{
	if (seen->fd >= 0)
		close(seen->fd);
	seen->fd = -1;
}
