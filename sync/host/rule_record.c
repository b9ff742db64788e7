/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/rule_record.h"

#include "shim/base/log.h"
#include "shim/base/replace_file.h"
#include "shim/base/small_file.h"
#include "sync/core/limits.h"
#include "sync/core/rules/empty_file.h"
#include "sync/core/rules/rules.h"
#include "sync/enrol/file.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define RECORD_NAME "sync/last-rules"

/* Returns 0 or an errno. */
static int read_record(const char *data_dir, struct buffer *record)
{
	char path[PATH_BYTES];

	path_join(data_dir, RECORD_NAME, path);
	return small_file_take(open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK), record);
}

static bool is_valid(struct bytes text)
{
	char problem[RULES_PROBLEM_BYTES];
	struct rules *rules = NULL;
	const enum err e = rules_parse(text, &rules, problem);

	rules_free(rules);
	return !e;
}

enum rule_source rule_record_recall(const char *data_dir, struct buffer *text)
{
	struct buffer record = BUFFER_INIT(RULES_FILE_BYTES_MAX);
	int error;

	if (!rules_file_is_empty(buffer_bytes(text)))
		return RULES_FROM_FILE;
	error = read_record(data_dir, &record);
	if (error || rules_file_is_empty(buffer_bytes(&record)) ||
	    !is_valid(buffer_bytes(&record))) {
		buffer_fini(&record);
		return error == ENOENT && is_valid(buffer_bytes(text)) ? RULES_NEVER_SET
								       : RULES_LOST;
	}
	buffer_fini(text);
	*text = record;
	return RULES_FROM_RECORD;
}

void rule_record_save(const char *data_dir, struct bytes text)
{
	struct buffer record = BUFFER_INIT(RULES_FILE_BYTES_MAX);
	const bool is_current =
		!read_record(data_dir, &record) && bytes_equal(buffer_bytes(&record), text);
	char path[PATH_BYTES], folder[PATH_BYTES], problem[ENROL_PROBLEM_BYTES];

	buffer_fini(&record);
	path_join(data_dir, RECORD_NAME, path);
	if (is_current || (!folder_make(data_dir, false, folder, problem) &&
			   small_file_replace(path, text, 0600) && directory_sync(folder)))
		return;
	log_warn("sync: cannot record the rules; the next start tries again",
		 LOG_STRING("file", path), LOG_STRING("error", strerror(errno)));
	/* The previous rules may send more than the new ones, so they must not return. */
	close(open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600));
}

void rule_record_remove(const char *data_dir)
{
	char path[PATH_BYTES];

	unlink(path_join(data_dir, RECORD_NAME, path));
}
