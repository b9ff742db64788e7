/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/join_failure.h"

#include "shim/base/small_file.h"
#include "sync/enrol/file.h"

#include <stdio.h>
#include <stdlib.h>

#define REFUSED "refused"
#define LINE_BYTES (ENROL_PROBLEM_BYTES + 16)
#define AGE_S_MAX (INT64_C(2) * JOIN_REFUSED_RETRY_S_MAX)

void join_failure_save(const char *data_dir, bool is_refused, const char *text)
{
	char folder[PATH_BYTES], line[LINE_BYTES], problem[ENROL_PROBLEM_BYTES];
	int lock;

	if (folder_make(data_dir, true, folder, problem) || folder_lock(folder, &lock, problem))
		return;
	snprintf(line, sizeof(line), "%s: %s\n", is_refused ? REFUSED : "failed", text);
	file_replace(folder, JOIN_FAILURE_FILE, bytes_of_string(line), problem);
	folder_unlock(lock);
}

bool join_failure_load(const char *data_dir, int64_t now_s, struct join_failure *ret_failure)
{
	char folder[PATH_BYTES], path[PATH_BYTES], line[LINE_BYTES], *cause, *end;
	struct stat file;

	path_join(folder_of(data_dir, folder), JOIN_FAILURE_FILE, path);
	if (stat(path, &file) || !S_ISREG(file.st_mode) ||
	    llabs(now_s - file.st_mtime) > AGE_S_MAX ||
	    small_file_read(path, line, sizeof(line)) <= 0)
		return false;
	line[strcspn(line, "\n")] = 0;
	cause = strstr(line, ": ");
	if (!cause)
		return false;
	end = strstr(cause, ". ");
	if (end)
		*end = 0;
	ret_failure->is_refused = !strncmp(line, REFUSED, strlen(REFUSED));
	snprintf(ret_failure->cause, sizeof(ret_failure->cause), "%s", cause + 2);
	snprintf(ret_failure->remedy, sizeof(ret_failure->remedy), "%s",
		 end ? end + 2 : "See `journalctl -u kedge-join`");
	return true;
}
