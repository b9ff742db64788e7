/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/snapshot/scratch.h"

#include "shim/store/db/schema.h"

#include <assert.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>

#define NAME_PREFIX "kedge-scratch-"

static const char *_Atomic named; /* the path that a signal removes */

static void on_signal(int number)
{
	const char *path = named;

	if (path)
		unlink(path);
	signal(number, SIG_DFL);
	raise(number);
}

/* A signal that is ignored, as under nohup, stays ignored. */
static void catch_signals(void)
{
	static const int numbers[] = {SIGINT, SIGTERM, SIGHUP, SIGPIPE};

	for (size_t i = 0; i < sizeof(numbers) / sizeof(*numbers); i++) {
		struct sigaction current;

		if (!sigaction(numbers[i], NULL, &current) && current.sa_handler == SIG_DFL)
			signal(numbers[i], on_signal);
	}
}

static const char *choose_directory(const char *fallback)
{
	const char *chosen = getenv("TMPDIR");

	if (chosen && *chosen)
		return chosen;
	if (!access("/var/tmp", W_OK | X_OK))
		return "/var/tmp";
	return access("/tmp", W_OK | X_OK) ? fallback : "/tmp";
}

static enum err explain(const char *directory, int error, char *problem)
{
	return problem_say(
		problem, ERR_STORAGE,
		"cannot write a temporary copy of the database in %s: %s. Set TMPDIR to a writable "
		"directory with enough space for the uncompressed database",
		directory, strerror(error));
}

enum err scratch_failed(const struct part_file *scratch, int error,
			char problem[STORE_PROBLEM_BYTES])
{
	char directory[PATH_MAX];

	return explain(user_path_directory(scratch->path, directory), error, problem);
}

enum err scratch_open(struct part_file *scratch, const char *fallback_directory,
		      char problem[STORE_PROBLEM_BYTES])
{
	const char *directory = choose_directory(fallback_directory);
	unsigned long long random = 0;
	char path[PATH_MAX];
	enum err e;

	assert(!named);
	if (access(directory, W_OK | X_OK) || getrandom(&random, sizeof(random), 0) < 0)
		return explain(directory, errno, problem);
	part_remove_left(directory, NAME_PREFIX "*" PART_ENDING);
	snprintf(path, sizeof(path), "%s/" NAME_PREFIX "%016llx", directory, random);
	catch_signals();
	e = part_open(scratch, path);
	if (e)
		return explain(directory, e == ERR_NO_SPACE ? ENOSPC : EIO, problem);
	named = scratch->path;
	return ERR_OK;
}

int scratch_detach(struct part_file *scratch)
{
	int fd = scratch->fd;

	unlink(scratch->path);
	named = NULL;
	free(scratch->path);
	*scratch = (struct part_file){.path = NULL};
	return fd;
}

void scratch_close(struct part_file *scratch)
{
	if (scratch->path)
		close(scratch_detach(scratch));
}
