/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/shared_list.h"

#include "sync/enrol/file.h"
#include "sync/enrol/hub_internal.h"
#include "sync/enrol/text.h"

#include <unistd.h>

#define POLL_MS 100

/* After its first line, the agreed file has the list as the etcd has it. */
static bool is_shared(const char *folder)
{
	struct buffer agreed = BUFFER_INIT(ENROL_FILE_BYTES_MAX);
	struct buffer list = BUFFER_INIT(ENROL_FILE_BYTES_MAX);
	char problem[ENROL_PROBLEM_BYTES];
	struct bytes rest, line;
	bool found, is_same = false;

	if (!file_read(folder, AGREED_FILE, &agreed, &found, problem) &&
	    !file_read(folder, LIST_FILE, &list, &found, problem)) {
		rest = buffer_bytes(&agreed);
		is_same = line_next(&rest, &line) && bytes_equal(rest, buffer_bytes(&list));
	}
	buffer_fini(&agreed);
	buffer_fini(&list);
	return is_same;
}

bool shared_list_is_copy(const char *data_dir)
{
	char folder[PATH_BYTES];

	return file_exists(folder_of(data_dir, folder), AGREED_FILE);
}

bool shared_list_wait(const char *data_dir)
{
	char folder[PATH_BYTES];

	if (!shared_list_is_copy(data_dir))
		return true;
	folder_of(data_dir, folder);
	for (int waited_ms = 0; !is_shared(folder); waited_ms += POLL_MS) {
		if (waited_ms >= SHARED_LIST_WAIT_MS)
			return false;
		usleep(POLL_MS * 1000);
	}
	return true;
}
