/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/apiserver/child.h"

#include "shim/base/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

static const int caught[] = {SIGHUP,  SIGINT,  SIGQUIT, SIGTERM, SIGUSR1,
			     SIGUSR2, SIGALRM, SIGXCPU, SIGPIPE, SIGCHLD};
static int signal_pipe[2] = {-1, -1};

/* --- signals ---------------------------------------------------------------------------------- */

static void on_signal(int number, siginfo_t *info, void *context)
{
	const struct child_signal note = {
		.number = number == SIGCHLD || number == SIGPIPE ? 0 : number,
		.is_from_keyboard =
			info->si_code == SI_KERNEL && (number == SIGINT || number == SIGQUIT),
	};
	int saved = errno;

	(void)context;
	(void)!write(signal_pipe[1], &note, sizeof(note));
	errno = saved;
}

bool child_catch_signals(void)
{
	const struct sigaction action = {.sa_sigaction = on_signal,
					 .sa_flags = SA_SIGINFO | SA_RESTART};
	struct sigaction old;

	if (pipe2(signal_pipe, O_CLOEXEC | O_NONBLOCK))
		return false;
	for (size_t i = 0; i < sizeof(caught) / sizeof(*caught); i++)
		if (!sigaction(caught[i], NULL, &old) &&
		    (old.sa_handler != SIG_IGN || caught[i] == SIGCHLD))
			sigaction(caught[i], &action, NULL);
	return true;
}

struct child_signal child_wait(int timeout_ms)
{
	struct pollfd ready = {.fd = signal_pipe[0], .events = POLLIN};
	struct child_signal note = {0};

	poll(&ready, 1, timeout_ms);
	while (read(signal_pipe[0], &note, sizeof(note)) == sizeof(note) && !note.number)
		continue;
	return note;
}

int64_t child_now_ms(void)
{
	return clock_now_ns(&clock_system) / NS_PER_MS;
}

/* --- programs --------------------------------------------------------------------------------- */

static bool is_program(const char *path)
{
	struct stat status;

	if (stat(path, &status))
		return false;
	errno = EACCES;
	return S_ISREG(status.st_mode) && !access(path, X_OK);
}

bool child_find(const char *name, char ret_path[PATH_MAX])
{
	const char *list = getenv("PATH");

	if (strchr(name, '/')) {
		snprintf(ret_path, PATH_MAX, "%s", name);
		return is_program(ret_path);
	}
	for (list = list ? list : "/usr/local/bin:/usr/bin:/bin";; list++) {
		int size = (int)strcspn(list, ":");

		snprintf(ret_path, PATH_MAX, "%.*s/%s", size ? size : 1, size ? list : ".", name);
		if (is_program(ret_path))
			return true;
		list += size;
		if (!*list)
			break;
	}
	errno = ENOENT;
	return false;
}

/* Other threads may have held locks at the fork, so this calls only async-signal-safe functions. */
static void become(const struct child_order *order, pid_t parent, const sigset_t *mask)
{
	struct sigaction old;

	for (size_t i = 0; i < sizeof(caught) / sizeof(*caught); i++)
		if (!sigaction(caught[i], NULL, &old) && old.sa_handler != SIG_IGN)
			signal(caught[i], SIG_DFL);
	sigprocmask(SIG_SETMASK, mask, NULL);
	if (order->output_fd >= 0 && (dup2(order->output_fd, STDOUT_FILENO) < 0 ||
				      dup2(order->output_fd, STDERR_FILENO) < 0))
		return;
	if (order->stdout_fd && dup2(order->stdout_fd, STDOUT_FILENO) < 0)
		return;
	if (order->is_background &&
	    (setsid() < 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) || getppid() != parent ||
	     dup2(open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO) < 0))
		return;
	execve(order->path, order->words, order->environment ? order->environment : environ);
}

bool child_start(struct child *child, const struct child_order *order)
{
	pid_t parent = getpid(), pid;
	int report[2], error = 0;
	sigset_t all, mask;

	if (pipe2(report, O_CLOEXEC))
		return false;
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &mask);
	pid = fork();
	if (!pid) {
		become(order, parent, &mask);
		(void)!write(report[1], &errno, sizeof(errno));
		_exit(CHILD_CANNOT_RUN);
	}
	if (pid < 0)
		error = errno;
	pthread_sigmask(SIG_SETMASK, &mask, NULL);
	close(report[1]);
	if (pid > 0 && read(report[0], &error, sizeof(error)) > 0)
		waitpid(pid, NULL, 0);
	close(report[0]);
	*child = (struct child){.pid = error ? 0 : pid};
	errno = error;
	return !error;
}

static bool reap(struct child *child, int options)
{
	int status = 0;

	if (child->pid && !waitpid(child->pid, &status, options))
		return false;
	if (child->pid)
		child->status = WIFSIGNALED(status) ? CHILD_SIGNAL_STATUS + WTERMSIG(status)
						    : WEXITSTATUS(status);
	child->pid = 0;
	return true;
}

bool child_is_running(struct child *child)
{
	return !reap(child, WNOHANG);
}

void child_stop(struct child *child, int64_t grace_ms)
{
	int64_t until_ms = child_now_ms() + grace_ms, left_ms;

	if (child_is_running(child))
		kill(child->pid, SIGTERM);
	while (child_is_running(child) && (left_ms = until_ms - child_now_ms()) > 0)
		child_wait((int)left_ms);
	if (child_is_running(child))
		kill(child->pid, SIGKILL);
	reap(child, 0);
}
