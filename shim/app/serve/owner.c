/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/serve/owner.h"

#include "shim/base/log.h"

#include <errno.h>
#include <grp.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

void owner_become(const char *data_dir)
{
	char path[PATH_MAX];
	struct stat folder;

	snprintf(path, sizeof(path), "%s", data_dir);
	while (stat(path, &folder)) {
		char *slash = strrchr(path, '/');

		if (errno != ENOENT)
			return; /* whoever opens it says what is wrong */
		if (!slash)
			snprintf(path, sizeof(path), ".");
		else
			slash[slash == path] = 0;
	}
	if (geteuid() || !folder.st_uid)
		return;
	if (setgroups(0, NULL) || setresgid(folder.st_gid, folder.st_gid, folder.st_gid) ||
	    setresuid(folder.st_uid, folder.st_uid, folder.st_uid))
		log_warn("cannot switch to the owner of the data directory (--run-as-owner); "
			 "continuing as root",
			 LOG_STRING("folder", path), LOG_INT("owner", folder.st_uid),
			 LOG_STRING("error", strerror(errno)));
	else
		log_info("switched to the owner of the data directory",
			 LOG_INT("user", folder.st_uid));
	/* Else files of /proc/self stay root's: what was written, and how this was started. */
	prctl(PR_SET_DUMPABLE, 1);
}
