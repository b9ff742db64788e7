/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/crash_loop.h"

#include "shim/base/small_file.h"
#include "shim/base/thresholds.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static bool is_recent(int64_t then_s, int64_t now_s)
{
	return then_s > now_s - THRESHOLD_STABLE_RUN_S && then_s < now_s + THRESHOLD_STABLE_RUN_S;
}

static void save(const struct crash_loop *loop, unsigned crashes)
{
	int fd;

	unlink(loop->path);
	fd = crashes ? open(loop->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600) : -1;
	if (fd < 0)
		return;
	dprintf(fd, "crashes %u\nstarted %" PRId64 "\n", crashes, loop->started_s);
	close(fd);
}

void crash_loop_begin(struct crash_loop *loop, const char *data_dir, bool is_service, int64_t now_s)
{
	const char *runtime = is_service ? getenv("RUNTIME_DIRECTORY") : NULL;

	*loop = (struct crash_loop){.started_s = now_s};
	if (runtime && runtime[0] == '/')
		snprintf(loop->path, PATH_MAX, "%.*s/" CRASH_LOOP_NAME, (int)strcspn(runtime, ":"),
			 runtime);
	else
		snprintf(loop->path, PATH_MAX, "%s/" CRASH_LOOP_NAME, data_dir);
	if (is_recent((int64_t)small_file_number(loop->path, "started", 0), now_s))
		loop->crashes = (unsigned)small_file_number(loop->path, "crashes", 0);
	save(loop, loop->crashes + 1);
}

void crash_loop_end(const struct crash_loop *loop, bool keeps_count)
{
	if (loop->path[0])
		save(loop, keeps_count ? loop->crashes : 0);
}

unsigned crash_loop_count(const struct crash_loop *loop, int64_t now_s)
{
	return loop->crashes >= THRESHOLD_CRASHES && is_recent(loop->started_s, now_s)
		       ? loop->crashes
		       : 0;
}
