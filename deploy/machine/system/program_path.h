/* SPDX-License-Identifier: Apache-2.0 */
/* program_path.h - where programs are that no package has installed.
 *
 * Neither systemd nor sudo has all of these directories in its PATH.  Threads: any. */
#ifndef DEPLOY_MACHINE_SYSTEM_PROGRAM_PATH_H
#define DEPLOY_MACHINE_SYSTEM_PROGRAM_PATH_H

#include <limits.h>
#include <stdbool.h>
#include <sys/stat.h>

#define PROGRAM_DIRECTORIES "/usr/local/bin, /opt/bin or /var/opt/bin"

/* Searches those directories and /usr/bin. */
bool program_path_find(const char *name, char ret_path[PATH_MAX]);
/* Whether only root can change a program or directory, and all users can run or enter it. */
bool program_path_has_safe_mode(const struct stat *file);
/* Whether root can put a program for services into this directory, which need not exist yet. */
bool program_path_is_usable(const char *directory);
/* Returns the first usable one of PROGRAM_DIRECTORIES, or NULL. */
const char *program_path_choose(void);

#endif
