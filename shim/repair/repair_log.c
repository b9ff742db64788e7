/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/repair/repair_log.h"

#include "shim/base/clock.h"
#include "shim/base/small_file.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#define LINE_BYTES 21
#define LOG_BYTES (100 * LINE_BYTES + 1)
#define MISSING_MARK 'm'
#define SECONDS_PER_DAY 86400LL

static long long now_s(void)
{
	return clock_system.wall_ms(clock_system.context) / MS_PER_SECOND;
}

static void read_log(const char *data_dir, char path[PATH_MAX], char *text, size_t size)
{
	snprintf(path, PATH_MAX, "%s/" REPAIR_LOG_NAME, data_dir);
	if (small_file_read(path, text, size) < 0)
		text[0] = 0;
}

/* The newest line comes first, and the oldest is dropped from a full file. */
static enum err add(const char *data_dir, char mark, char problem[PROBLEM_BYTES])
{
	char path[PATH_MAX], text[LOG_BYTES];

	snprintf(text, sizeof(text), "%*lld%c\n", LINE_BYTES - 2, now_s(), mark);
	read_log(data_dir, path, text + LINE_BYTES, sizeof(text) - LINE_BYTES);
	if (small_file_replace(path, bytes_of_string(text), 0644))
		return ERR_OK;
	return problem_say(problem, ERR_STORAGE, "cannot write %s: %s", path, strerror(errno));
}

enum err repair_log_add(const char *data_dir, char problem[PROBLEM_BYTES])
{
	return add(data_dir, ' ', problem);
}

enum err repair_log_add_missing(const char *data_dir, char problem[PROBLEM_BYTES])
{
	return add(data_dir, MISSING_MARK, problem);
}

void repair_log_take_back(const char *data_dir)
{
	char path[PATH_MAX], text[LOG_BYTES];

	read_log(data_dir, path, text, sizeof(text));
	if (strlen(text) >= LINE_BYTES)
		small_file_replace(path, bytes_of_string(text + LINE_BYTES), 0644);
}

static int count_lines(const char *data_dir, int days, bool counts_missing)
{
	long long now = now_s(), span = days * SECONDS_PER_DAY;
	char path[PATH_MAX], text[LOG_BYTES], *rest = text, *line;
	int count = 0;

	read_log(data_dir, path, text, sizeof(text));
	while ((line = strsep(&rest, "\n"))) {
		long long time = strtoll(line, NULL, 10);

		if (counts_missing || !strchr(line, MISSING_MARK))
			count += time && time > now - span && time < now + span;
	}
	return count;
}

int repair_log_count(const char *data_dir, int days)
{
	return count_lines(data_dir, days, true);
}

int repair_log_count_corrupt(const char *data_dir, int days)
{
	return count_lines(data_dir, days, false);
}
