/* SPDX-License-Identifier: Apache-2.0 */
/* paired_restart.c - executes the server again, with the same arguments and environment. */
#include "shim/app/pair/paired.h"
#include "shim/base/exit.h"
#include "shim/base/log.h"
#include "shim/base/small_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/prctl.h>
#include <unistd.h>

#define ARGUMENTS_BYTES_MAX (2 * 1024 * 1024) /* Linux's own bound */
#define SELF "/proc/self/exe"

/* Reads a list of NUL-terminated strings from /proc. */
static char **read_list(const char *path)
{
	struct buffer all = BUFFER_INIT(ARGUMENTS_BYTES_MAX + 1);
	char **list = NULL, *text;
	size_t count = 0;

	if (!small_file_take(open(path, O_RDONLY | O_CLOEXEC), &all) &&
	    buffer_append(&all, bytes_of("", 1)))
		list = calloc(all.size + 1, sizeof(*list)); /* with one spare slot */
	if (!list) {
		buffer_fini(&all);
		return NULL;
	}
	text = (char *)all.data + BUFFER_HEADROOM;
	for (size_t at = 0; at < all.size - 1; at += strlen(text + at) + 1)
		list[count++] = text + at;
	return list;
}

/* Once the sockets of a socket unit are closed, only a restart by systemd brings them back. */
static bool is_socket_activated(char *const *variables)
{
	for (; *variables; variables++)
		if (!strncmp(*variables, "LISTEN_FDS=", 11))
			return true;
	return false;
}

/* The kernel names a process after the last component of the path that was executed. */
void paired_restore_name(void)
{
	const char *path = (const char *)getauxval(AT_EXECFN);

	if (path && !strcmp(path, SELF))
		prctl(PR_SET_NAME, program_invocation_short_name);
}

int paired_restart(struct program *program, int status)
{
	char **args, **variables;

	if (!atomic_load(&program->restarts))
		return status;
	args = read_list("/proc/self/cmdline");
	variables = read_list("/proc/self/environ"); /* before systemd_init() changed it */
	if (variables && is_socket_activated(variables) && !program->systemd.has_kept_sockets)
		return EXIT_FAULT; /* NOLINT(clang-analyzer-unix.Malloc): the exit frees them */
	if (variables)
		restart_backoff_export(&program->backoff, variables);
	if (args && variables)
		execve(SELF, args, variables);
	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the exit frees the lists */
	log_error("cannot restart kedge automatically. Start it again",
		  LOG_STRING("error", strerror(errno)));
	return EXIT_FAULT;
}
