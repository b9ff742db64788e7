/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/pair_joined.h"

#include "shim/base/user_path.h"
#include "sync/enrol/file.h"
#include "sync/enrol/identity.h"

#define MARK_FILE "pair-joined"

enum err pair_joined_mark(const char *data_dir, char problem[ENROL_PROBLEM_BYTES])
{
	char folder[PATH_BYTES];

	return file_replace(folder_of(data_dir, folder), MARK_FILE, bytes_of_string(""), problem);
}

bool pair_joined_is_marked(const char *data_dir)
{
	char path[PATH_BYTES];

	return user_path_may_exist(path_join(data_dir, "sync/" MARK_FILE, path));
}

void pair_joined_clear(const char *data_dir)
{
	char folder[PATH_BYTES], ignored[ENROL_PROBLEM_BYTES];

	if (pair_joined_is_marked(data_dir))
		(void)file_remove(folder_of(data_dir, folder), MARK_FILE, ignored);
}

/* 0: the bundle has no valid site identity. */
static int64_t issued_s(struct bytes bundle)
{
	struct identity_file identity = {0};
	struct bytes file;
	int64_t time_s = 0;

	if (identity_bundle_find(bundle, IDENTITY_FILE, &file) && identity_parse(file, &identity))
		time_s = identity.about.issued_s;
	identity_fini(&identity);
	return time_s;
}

bool pair_joined_wins(struct bytes ours, struct bytes leaders, bool is_leader_marked)
{
	int64_t ours_s = issued_s(ours);
	struct bytes ca;

	return ours_s && ours_s >= issued_s(leaders) + is_leader_marked &&
	       !identity_bundle_same_file(ours, leaders, IDENTITY_FILE) &&
	       !identity_bundle_find(leaders, "ca.pem", &ca);
}
