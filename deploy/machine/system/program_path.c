/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/system/program_path.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* The installer of k3s uses the first two in the same order. */
static const char *const directories[] = {"/usr/local/bin", "/opt/bin", "/var/opt/bin", NULL};

static bool has_program(const char *directory, const char *name, char path[PATH_MAX])
{
	struct stat file;

	snprintf(path, PATH_MAX, "%s/%s", directory, name);
	return !stat(path, &file) && S_ISREG(file.st_mode) && !access(path, X_OK);
}

bool program_path_find(const char *name, char ret_path[PATH_MAX])
{
	for (const char *const *directory = directories; *directory; directory++)
		if (has_program(*directory, name, ret_path))
			return true;
	return has_program("/usr/bin", name, ret_path);
}

/* Some units run the program as root, and others as the user kedge. */
bool program_path_has_safe_mode(const struct stat *file)
{
	return !file->st_uid && !(file->st_gid && file->st_mode & S_IWGRP) &&
	       (file->st_mode & (S_IWOTH | S_IXOTH)) == S_IXOTH;
}

bool program_path_is_usable(const char *directory)
{
	struct statvfs mount;
	char part[PATH_MAX];
	struct stat found;

	if (statvfs("/", &mount))
		return false;
	for (size_t end = 1; end <= strlen(directory); end++) {
		if (directory[end] && directory[end] != '/')
			continue;
		snprintf(part, sizeof(part), "%.*s", (int)end, directory);
		if (lstat(part, &found) && errno == ENOENT)
			break;
		if (stat(part, &found) || statvfs(part, &mount) || !S_ISDIR(found.st_mode) ||
		    !program_path_has_safe_mode(&found))
			return false;
	}
	return !(mount.f_flag & (ST_RDONLY | ST_NOEXEC));
}

const char *program_path_choose(void)
{
	const char *const *directory = directories;

	while (*directory && !program_path_is_usable(*directory))
		directory++;
	return *directory;
}
