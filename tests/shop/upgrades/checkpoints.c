/* SPDX-License-Identifier: Apache-2.0 */
/* checkpoints.c - a preloaded library that runs a script before the upgrade agent replaces its
 * state file, and again when the agent has made the replacement durable. */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#define STATE_FILE "/var/lib/kedge-upgrade/state.json"

static _Thread_local bool awaits_sync;

static void run_script(const char *event, const char *file)
{
	char command[512];

	snprintf(command, sizeof(command), "/opt/upgrades/checkpoint %s %s", event, file);
	if (system(command) < 0)
		abort();
}

int rename(const char *from, const char *to)
{
	awaits_sync = !strcmp(to, STATE_FILE);
	if (awaits_sync)
		run_script("replacing", from);
	return renameat(AT_FDCWD, from, AT_FDCWD, to);
}

int fsync(int fd)
{
	if (syscall(SYS_fsync, fd))
		return -1;
	if (awaits_sync)
		run_script("replaced", STATE_FILE);
	awaits_sync = false;
	return 0;
}
