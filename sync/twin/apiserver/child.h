/* SPDX-License-Identifier: Apache-2.0 */
/* child.h - starts programs, and waits for them and for signals.
 *
 * After child_catch_signals(), a signal that would end this process is reported by child_wait()
 * instead, so that the caller can clean up.  A signal that was ignored at startup stays ignored.
 * Threads: the main thread; other threads may exist.  Errors: errno. */
#ifndef SYNC_TWIN_APISERVER_CHILD_H
#define SYNC_TWIN_APISERVER_CHILD_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#define CHILD_SIGNAL_STATUS 128 /* plus the signal: the exit status of a shell */
#define CHILD_CANNOT_RUN 126
#define CHILD_NOT_FOUND 127

struct child_order {
	const char *path;
	char *const *words;
	char *const *environment; /* NULL: that of this process */
	int output_fd;		  /* for standard output and standard error; -1: inherited */
	int stdout_fd;		  /* replaces `output_fd` for standard output; 0: none */
	bool is_background; /* it gets no input or signals from the terminal, and dies with us */
};

struct child {
	pid_t pid;  /* 0: it is not running */
	int status; /* once it has exited, as a shell reports it */
};

struct child_signal {
	int number;	       /* 0: none has arrived */
	bool is_from_keyboard; /* so a child in the foreground has received it too */
};

bool child_catch_signals(void);
/* Looks a name up as a shell does. */
bool child_find(const char *name, char ret_path[PATH_MAX]);
bool child_start(struct child *child, const struct child_order *order);
bool child_is_running(struct child *child);
/* Returns when a signal has arrived, a child has exited, or the time is over. */
struct child_signal child_wait(int timeout_ms);
/* Sends SIGTERM, and SIGKILL after the grace period.  Signals that arrive meanwhile are dropped. */
void child_stop(struct child *child, int64_t grace_ms);
int64_t child_now_ms(void);

#endif
