/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/db/wal_index.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* Words in the machine's byte order: https://www.sqlite.org/walformat.html, section 2.1. */
enum {
	WORD_VERSION = 0,
	WORD_FRAMES = 4,
	WORD_FRAME_SUM = 6,
	WORD_SALT = 8,
	WORD_SUM = 10,
	WORD_CHECKPOINTED = 24,
	HEADER_WORDS,
};

static bool is_valid(const uint32_t *words)
{
	struct wal_sum sum = {0};

	for (int i = 0; i < WORD_SUM; i += 2) {
		sum.a += words[i] + sum.b;
		sum.b += words[i + 1] + sum.a;
	}
	return words[WORD_VERSION] == WAL_VERSION && sum.a == words[WORD_SUM] &&
	       sum.b == words[WORD_SUM + 1];
}

static int open_index(const char *db_path, int flags)
{
	char path[PATH_MAX];

	if (snprintf(path, sizeof(path), "%s-shm", db_path) < (int)sizeof(path))
		return open(path, flags | O_CLOEXEC);
	errno = ENAMETOOLONG;
	return -1;
}

struct wal_index wal_index_read(const char *db_path)
{
	struct wal_index index = {0};
	uint32_t words[HEADER_WORDS];
	int fd = open_index(db_path, O_RDONLY);

	if (fd < 0)
		return index;
	if (pread(fd, words, sizeof(words), 0) == (ssize_t)sizeof(words) && is_valid(words)) {
		index.frames = words[WORD_FRAMES];
		if (words[WORD_CHECKPOINTED] <= index.frames) /* no checksum covers it */
			index.checkpointed = words[WORD_CHECKPOINTED];
		index.sum = (struct wal_sum){words[WORD_FRAME_SUM], words[WORD_FRAME_SUM + 1]};
		memcpy(index.salt, words + WORD_SALT, sizeof(index.salt));
	}
	close(fd);
	return index;
}

int wal_index_invalidate(const char *db_path)
{
	static const uint32_t zeros[WORD_CHECKPOINTED]; /* both copies of the header */
	int fd = open_index(db_path, O_RDWR);
	int error = fd < 0 || pwrite(fd, zeros, sizeof(zeros), 0) < 0 ? errno : 0;

	if (fd >= 0)
		close(fd);
	return error;
}
