/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/files/file_identity.h"

#include "shim/base/replace_file.h"
#include "shim/base/small_file.h"
#include "shim/base/user_path.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define RECORD_PATH_BYTES (PATH_MAX + sizeof(FILE_IDENTITY_NAME))

/* The content of kedge.inode, in the machine's byte order.  It needs no checksum, because a wrong
 * bit yields an identity that matches no watermark. */
struct identity_record {
	struct file_identity shared;
	struct file_identity files[2]; /* a crash may leave either of them as the database */
};

static const char *record_path(const char *db_path, char ret_path[RECORD_PATH_BYTES])
{
	char directory[PATH_MAX];

	snprintf(ret_path, RECORD_PATH_BYTES, "%s/" FILE_IDENTITY_NAME,
		 user_path_directory(db_path, directory));
	return ret_path;
}

static bool own_identity(const char *path, struct file_identity *ret_identity)
{
	struct statx status;

	if (statx(AT_FDCWD, path, 0, STATX_INO | STATX_BTIME, &status))
		return false;
	*ret_identity = (struct file_identity){.inode = status.stx_ino};
	if (status.stx_mask & STATX_BTIME) {
		ret_identity->birth_s = status.stx_btime.tv_sec;
		ret_identity->birth_ns = status.stx_btime.tv_nsec;
	}
	return true;
}

/* Changes the identity to the one that the file has inherited, if there is one. */
static void inherit(const char *db_path, struct file_identity *identity)
{
	char path[RECORD_PATH_BYTES], content[sizeof(struct identity_record) + 1];
	struct identity_record record;

	if (small_file_read(record_path(db_path, path), content, sizeof(content)) != sizeof(record))
		return;
	memcpy(&record, content, sizeof(record));
	if (!memcmp(identity, &record.files[0], sizeof(*identity)) ||
	    !memcmp(identity, &record.files[1], sizeof(*identity)))
		*identity = record.shared;
}

bool file_identity_of(const char *db_path, struct file_identity *ret_identity)
{
	if (!own_identity(db_path, ret_identity))
		return false;
	inherit(db_path, ret_identity);
	return true;
}

bool file_identity_pass_on(const char *db_path, const char *successor_path)
{
	char path[RECORD_PATH_BYTES], directory[PATH_MAX];
	struct identity_record record;
	struct stat owner;
	const struct file_replacement file = {
		.path = record_path(db_path, path),
		.suffix = PART_ENDING,
		.mode = 0600,
		.owner = &owner,
	};

	if (stat(db_path, &owner) || !own_identity(db_path, &record.files[0]) ||
	    !own_identity(successor_path, &record.files[1]))
		return false;
	record.shared = record.files[0];
	inherit(db_path, &record.shared);
	return replace_file(&file, bytes_of(&record, sizeof(record))) &&
	       directory_sync(user_path_directory(db_path, directory));
}

void file_identity_clean_up(const char *db_path)
{
	char path[RECORD_PATH_BYTES], part[RECORD_PATH_BYTES + sizeof(PART_ENDING)];

	snprintf(part, sizeof(part), "%s" PART_ENDING, record_path(db_path, path));
	(void)user_path_remove(part, S_IFREG);
}

bool file_identity_was_passed_on(const char *db_path)
{
	char path[RECORD_PATH_BYTES];

	return user_path_may_exist(record_path(db_path, path));
}
