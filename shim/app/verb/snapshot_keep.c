/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/verb/snapshot_keep.h"

#include "shim/app/verb/verb.h"
#include "shim/copy/part.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define NAME_FORMAT "kedge-%Y%m%dT%H%M%SZ.db"
#define DIGITS_8 "[0-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9]"
#define DIGITS_6 "[0-9][0-9][0-9][0-9][0-9][0-9]"
#define NAME_PATTERN "kedge-" DIGITS_8 "T" DIGITS_6 "Z.db"

bool snapshot_name(struct snapshot_rotation *rotation)
{
	const char *directory = rotation->directory;
	time_t now = time(NULL);
	char name[64];
	struct tm date;

	if (!gmtime_r(&now, &date) || !strftime(name, sizeof(name), NAME_FORMAT, &date) ||
	    snprintf(rotation->path, PATH_MAX, "%s/%s", directory, name) >= PATH_MAX) {
		verb_cannot("the path is too long", "save a snapshot in %s", directory);
		return false;
	}
	if (rotation->is_dry_run)
		return true;
	if (mkdir(directory, 0700) && errno != EEXIST) {
		verb_cannot(strerror(errno), "create the directory %s", directory);
		return false;
	}
	part_remove_left(directory, NAME_PATTERN ".part"); /* as earlier releases named them */
	return true;
}

static int is_ours(const struct dirent *entry)
{
	return !fnmatch(NAME_PATTERN, entry->d_name, 0);
}

/* kedge creates only regular files; a link or a directory with such a name is the user's. */
static bool is_regular(int directory, const char *name)
{
	struct stat status;

	return !fstatat(directory, name, &status, AT_SYMLINK_NOFOLLOW) && S_ISREG(status.st_mode);
}

bool snapshot_remove_old(const struct snapshot_rotation *rotation, struct out *deleted)
{
	struct dirent **entries = NULL;
	int count = scandir(rotation->directory, &entries, is_ours, alphasort); /* oldest first */
	int fd = open(rotation->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	const char *fresh = strrchr(rotation->path, '/') + 1;
	bool ok = (count >= 0 && fd >= 0) || (rotation->is_dry_run && errno == ENOENT);
	int kept = 1; /* the new one */

	for (int i = count - 1; i >= 0; i--) {
		const char *name = entries[i]->d_name;

		if (ok && strcmp(name, fresh) != 0 && is_regular(fd, name) &&
		    ++kept > rotation->keep) {
			out_bytes(deleted, NULL, bytes_of_string(name));
			ok = rotation->is_dry_run || !unlinkat(fd, name, 0);
		}
		free(entries[i]);
	}
	if (!ok)
		verb_cannot(strerror(errno), "delete old snapshots in %s", rotation->directory);
	if (fd >= 0)
		close(fd);
	free(entries);
	return ok;
}
