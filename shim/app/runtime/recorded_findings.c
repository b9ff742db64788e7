/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/recorded_findings.h"

#include "shim/base/small_file.h"

#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define RECORD_BYTES_MAX ((size_t)128 * 1024) /* several times the largest report */

const char *recorded_findings_directory(void)
{
	const char *directory = getenv("KEDGE_CHECK_DIR");

	return directory && directory[0] ? directory : "/run/kedge-check";
}

static bool is_same_directory(const char *one, const char *other)
{
	char first[PATH_MAX], second[PATH_MAX];

	return !strcmp(one, other) ||
	       (realpath(one, first) && realpath(other, second) && !strcmp(first, second));
}

json_t *recorded_findings_load(const char *data_dir)
{
	struct buffer text = BUFFER_INIT(RECORD_BYTES_MAX);
	const char *recorded_dir;
	json_t *record = NULL;
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/" RECORDED_FINDINGS_NAME, recorded_findings_directory());
	if (!small_file_take(open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK), &text))
		record = json_loadb((const char *)buffer_bytes(&text).data, text.size, 0, NULL);
	buffer_fini(&text);
	recorded_dir = json_string_value(json_object_get(record, "data-dir"));
	if (recorded_dir && json_is_object(json_object_get(record, "report")) &&
	    (!data_dir || is_same_directory(data_dir, recorded_dir)))
		return record;
	json_decref(record);
	return NULL;
}

int64_t recorded_findings_now_s(void)
{
	struct timespec now = {0};

	clock_gettime(CLOCK_BOOTTIME, &now);
	return now.tv_sec;
}
