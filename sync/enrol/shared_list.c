/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/shared_list.h"

#include "sync/enrol/bundle_base.h"
#include "sync/enrol/file.h"
#include "sync/enrol/hub_internal.h"
#include "sync/enrol/site_keys.h"
#include "sync/enrol/text.h"

#include <unistd.h>

#define POLL_MS 100

/* After its first line, the agreed file has the list as the etcd has it. */
static bool is_shared(const char *data_dir)
{
	struct buffer agreed = BUFFER_INIT(ENROL_FILE_BYTES_MAX);
	struct buffer list = BUFFER_INIT(ENROL_FILE_BYTES_MAX);
	char folder[PATH_BYTES], problem[ENROL_PROBLEM_BYTES];
	struct bytes rest, line;
	bool found, is_same = false;

	if (!file_read(folder_of(data_dir, folder), AGREED_FILE, &agreed, &found, problem) &&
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

static bool wait_until(bool (*has_arrived)(const char *), const char *data_dir)
{
	for (int waited_ms = 0; !has_arrived(data_dir); waited_ms += POLL_MS) {
		if (waited_ms >= SHARED_LIST_WAIT_MS)
			return false;
		usleep(POLL_MS * 1000);
	}
	return true;
}

const char *shared_list_wait(const char *data_dir, bool is_paired)
{
	if (shared_list_is_copy(data_dir) && !wait_until(is_shared, data_dir))
		return "the change is saved at this hub but has not reached the etcd, so other "
		       "hubs do not apply it yet. Check `kedge status` here, or run the command on "
		       "another hub";
	/* Releases before 0.6.0 cannot confirm a change. */
	if (is_paired && !site_keys_has_old_peer(data_dir) &&
	    !wait_until(bundle_base_is_current, data_dir))
		return "the change is saved at this member but has not reached the other one, "
		       "which would lack it after a failover. Check `kedge status` at both members";
	return NULL;
}
