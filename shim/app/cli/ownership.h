/* SPDX-License-Identifier: Apache-2.0 */
/* ownership.h - gives the files that root creates in a data directory to the directory's owner.
 *
 * The server usually runs as its own user and cannot open root's files.  The command itself stays
 * root, because it may have to read a snapshot that only root can read.  A data directory that the
 * command creates gets the owner of the nearest directory above it.  Files that existed before,
 * symbolic links and other file systems are left alone.  Other users than root are not affected. */
#ifndef SHIM_APP_CLI_OWNERSHIP_H
#define SHIM_APP_CLI_OWNERSHIP_H

#include <limits.h>
#include <pwd.h>
#include <stdbool.h>
#include <sys/types.h>
#include <time.h>

struct ownership {
	char top[PATH_MAX]; /* the data directory, or the first missing directory on its path */
	uid_t user;	    /* 0: there is nothing to do */
	gid_t group;
	bool is_new; /* `top` did not exist */
	struct timespec since;
};

/* Call before the command changes anything. */
void ownership_note(struct ownership *ownership, const char *data_dir);
/* Call afterwards.  False: a file still belongs to root; the error is on stderr. */
bool ownership_restore(const struct ownership *ownership);

/* Makes root the directory's owner for the rest of the process.  False: errno has the cause. */
bool ownership_assume(const char *data_dir);
/* The same, but if root owns the directory, root becomes `service`.  It stays root only if
 * that is NULL.  The new user also gets the open file `fd`. */
bool ownership_give_up_root(const char *data_dir, int fd, const struct passwd *service);

#endif
