/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/system/bounded.h"

#include "shim/base/clock.h"
#include "shim/base/stream.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define EXIT_NOT_THERE 127
#define JSON_BYTES_MAX ((size_t)4 * 1024 * 1024)

static int own_out_fd = -1; /* in a child: its pipe to the parent */

static int64_t now_ms(void)
{
	return clock_now_ns(&clock_system) / NS_PER_MS;
}

/* False: the deadline came before the end of what it writes. */
static bool gather(int fd, int64_t deadline_ms, struct buffer *out)
{
	struct pollfd poll_fd = {.fd = fd, .events = POLLIN};
	char piece[4096];
	ssize_t size = 1;

	while (size > 0 || (size < 0 && errno == EINTR)) {
		int64_t left_ms = deadline_ms - now_ms();

		if (left_ms <= 0)
			return false;
		size = poll(&poll_fd, 1, (int)left_ms);
		if (size > 0)
			size = read(fd, piece, sizeof(piece));
		else if (!size)
			return false;
		if (size > 0)
			buffer_append(out, bytes_of(piece, (size_t)size));
	}
	return true;
}

/* A process that hangs in the kernel does not even die: it is not waited for. */
static int end(pid_t pid, bool has_ended)
{
	int status;

	if (!has_ended) {
		kill(pid, SIGKILL);
		waitpid(pid, &status, WNOHANG);
		return BOUNDED_TIMEOUT;
	}
	while (waitpid(pid, &status, 0) < 0)
		if (errno != EINTR)
			return BOUNDED_FAILED;
	return WIFEXITED(status) ? WEXITSTATUS(status) : BOUNDED_FAILED;
}

int bounded_run(int seconds, int (*fn)(void *context, int out_fd), void *context,
		struct buffer *out)
{
	int64_t deadline_ms = now_ms() + (int64_t)seconds * 1000;
	int ends[2];
	bool has_ended;
	pid_t pid;

	if (pipe(ends))
		return BOUNDED_FAILED;
	fflush(NULL); /* else the child might print it again */
	pid = fork();
	if (!pid) {
		close(ends[0]);
		/* A grandchild that hangs must not keep the pipe of its parent open. */
		if (own_out_fd >= 0)
			close(own_out_fd);
		own_out_fd = ends[1];
		_exit(fn(context, ends[1]));
	}
	close(ends[1]);
	has_ended = pid > 0 && gather(ends[0], deadline_ms, out);
	close(ends[0]);
	return pid > 0 ? end(pid, has_ended) : BOUNDED_FAILED;
}

static int run_command(void *context, int out_fd)
{
	char *const *words = context;

	dup2(out_fd, STDOUT_FILENO);
	dup2(out_fd, STDERR_FILENO);
	close(out_fd);
	execvp(words[0], words);
	return EXIT_NOT_THERE;
}

int bounded_command(int seconds, const char *const *words, struct buffer *out)
{
	return bounded_run(seconds, run_command, (void *)words, out);
}

struct json_job {
	json_t *(*fn)(void *context);
	void *context;
};

static int run_json_job(void *context, int out_fd)
{
	const struct json_job *job = context;
	json_t *result = job->fn(job->context);
	char *text = json_dumps(result, JSON_COMPACT);
	bool ok = text && stream_write(out_fd, bytes_of_string(text));

	free(text);
	json_decref(result);
	return !ok;
}

json_t *bounded_json(int seconds, json_t *(*fn)(void *context), void *context)
{
	struct buffer out = BUFFER_INIT(JSON_BYTES_MAX);
	json_t *result = NULL;

	if (!bounded_run(seconds, run_json_job, &(struct json_job){fn, context}, &out))
		result = json_loadb((const char *)buffer_bytes(&out).data, out.size, 0, NULL);
	buffer_fini(&out);
	return result;
}
