/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/markers.h"

#include "shim/base/small_file.h"
#include "sync/enrol/file.h"
#include "sync/enrol/identity.h"

#include <stdio.h>

#define LEFT_DIRECTORIES_MAX 1000
#define DEFAULTS_TEXT                                                                              \
	"While this file exists, the defaults are `credentials: keep` and `k3s-bootstrap: "        \
	"backup`.\n"
#define REPLACING_TEXT                                                                             \
	"k3s cannot start until this machine has received the site's data from the hub.\n"         \
	"If you delete this file, k3s starts with new keys.\n"
#define WAS_SHARED_TEXT "This site had the profile shared. Keep this file.\n"

static bool is_shared(const char *folder)
{
	char ignored[ENROL_PROBLEM_BYTES];
	struct identity_file identity = {0};
	bool is = !identity_load(folder, &identity, ignored) && identity.about.is_shared;

	identity_fini(&identity);
	return is;
}

/* `kedge leave` renames the directory to sync.left-N, with the lowest free number. */
static bool has_been_shared(const char *sync_dir)
{
	char left[PATH_BYTES];

	for (unsigned number = 1; number < LEFT_DIRECTORIES_MAX; number++) {
		snprintf(left, sizeof(left), "%s.left-%u", sync_dir, number);
		if (!file_exists(left, "."))
			break;
		if (is_shared(left) || file_exists(left, MARKER_WAS_SHARED))
			return true;
	}
	return is_shared(sync_dir);
}

enum err markers_write(const char *sync_dir, const struct token *token,
		       char problem[ENROL_PROBLEM_BYTES])
{
	enum err e = ERR_OK;

	if (!file_exists(sync_dir, IDENTITY_FILE))
		e = file_replace(sync_dir, MARKER_DEFAULTS, BYTES_LITERAL(DEFAULTS_TEXT), problem);
	if (!e && has_been_shared(sync_dir))
		e = file_replace(sync_dir, MARKER_WAS_SHARED, BYTES_LITERAL(WAS_SHARED_TEXT),
				 problem);
	if (e)
		return e;
	if (!token->is_replacement)
		return file_remove(sync_dir, MARKER_REPLACING, problem);
	return file_replace(sync_dir, MARKER_REPLACING, BYTES_LITERAL(REPLACING_TEXT), problem);
}

enum rules_role markers_site_role(const char *data_dir)
{
	char sync_dir[PATH_BYTES];

	return file_exists(folder_of(data_dir, sync_dir), MARKER_DEFAULTS) ? RULES_ROLE_SITE
									   : RULES_ROLE_EARLY_SITE;
}

bool markers_was_shared(const char *data_dir)
{
	char sync_dir[PATH_BYTES];

	return file_exists(folder_of(data_dir, sync_dir), MARKER_WAS_SHARED);
}

bool markers_is_replacing(const char *data_dir)
{
	char sync_dir[PATH_BYTES];

	return file_exists(folder_of(data_dir, sync_dir), MARKER_REPLACING);
}

enum err markers_end_replacing(const char *data_dir, char problem[ENROL_PROBLEM_BYTES])
{
	char sync_dir[PATH_BYTES];

	return file_remove(folder_of(data_dir, sync_dir), MARKER_REPLACING, problem);
}

void markers_save_prefix(const char *data_dir, const char *prefix)
{
	char folder[PATH_BYTES], path[PATH_BYTES], saved[PATH_BYTES];

	markers_read_prefix(data_dir, saved, sizeof(saved));
	path_join(folder_of(data_dir, folder), "prefix", path);
	if (strcmp(saved, prefix) != 0)
		small_file_replace(path, bytes_of_string(prefix), 0600);
}

void markers_read_prefix(const char *data_dir, char *ret_prefix, size_t size)
{
	char folder[PATH_BYTES], path[PATH_BYTES];
	ssize_t length;

	path_join(folder_of(data_dir, folder), "prefix", path);
	length = small_file_read(path, ret_prefix, size);
	if (length < 2 || ret_prefix[0] != '/' || ret_prefix[length - 1] != '/')
		ret_prefix[0] = 0;
}
