/* SPDX-License-Identifier: Apache-2.0 */
/* control.h - the local socket by which `kedge status` and similar commands reach a running
 * server.
 *
 *   client: each word and a NUL, then one more NUL        "status\0--output\0json\0\0"
 *   server: the exit status in digits and a line feed, then what the client prints, then the end
 *
 * Whoever may open the socket may ask everything: it is made with mode 0600.
 * Ownership: control_new() .. control_free(); a call is the handler's until control_answer().
 * Threads: control_new() before the loop starts or on it; all else on the loop, where the handler
 * is called too.
 * Limits: CONTROL_CALLS_MAX clients at once, CONTROL_REQUEST_BYTES_MAX each; more are hung up
 * on. */
#ifndef SHIM_APP_RUNTIME_CONTROL_H
#define SHIM_APP_RUNTIME_CONTROL_H

#include "shim/base/buffer.h"
#include "shim/base/problem.h"
#include "shim/net/loop.h"

#define CONTROL_CALLS_MAX 64
#define CONTROL_REQUEST_BYTES_MAX (64 * 1024)
#define CONTROL_ANSWER_BYTES_MAX (32 * 1024 * 1024)
#define CONTROL_SAID_BYTES_MAX (1024 * 1024) /* by control_say(), and not taken yet */
#define CONTROL_WORDS_MAX 256
#define CONTROL_PROBLEM_BYTES PROBLEM_BYTES
#define CONTROL_SOCKET_NAME "kedge.sock" /* in the data folder, unless another is said */

struct control;
struct control_call;

/* Who asks, by the kernel's word at the time of the call. */
struct control_peer {
	uid_t uid;
	pid_t pid;
};

struct control_config {
	struct loop *loop;
	const char *path;
	/* words[0] is the verb; they live until the call is answered. */
	void (*on_call)(void *context, struct control_call *call, char **words, int word_count);
	void *context;
};

/* Listens. A socket that a dead server left is replaced, one that answers is an error.  NO_SPACE:
 * its folder has no room for it; all else works. */
enum err control_new(const struct control_config *config, struct control **ret_control,
		     char problem[CONTROL_PROBLEM_BYTES]);
void control_stop(struct control *control); /* hangs up on all; on the loop */
/* Creates the socket again if it was removed, or could not be created on a full disk.  Any thread
 * may call it before control_stop(); it may block on the disk. */
void control_check(struct control *control);
void control_free(struct control *control); /* after the loop ended */

/* Ends the call; text is copied.  A client that is gone is no error. */
void control_answer(struct control_call *call, int exit_status, struct bytes text);
/* Before that, of an answer that goes on until the client hangs up: what it prints next.  false: it
 * does not take what was said before, and this is left out. */
bool control_say(struct control_call *call, struct bytes text);
/* Ends the call without an answer, and returns its non-blocking socket.  The words remain valid
 * until the handler returns.  After -1, the call is still to be answered. */
int control_take_socket(struct control_call *call);
struct control_peer control_peer(const struct control_call *call);
/* Called once, from control_answer(), with what that was given. */
typedef void control_answered_fn(void *context, int exit_status, struct bytes text);
void control_on_answered(struct control_call *call, control_answered_fn *fn, void *context);
/* For calls that wait: called at most once, when the client hangs up before it was answered; the
 * call is still to be answered. */
void control_on_gone(struct control_call *call, void (*on_gone)(void *context), void *context);

/* --- the client's side, which blocks ---------------------------------------------------------- */

/* Receives the answer in parts.  False ends the request with an error. */
typedef bool control_receive_fn(void *context, int exit_status, struct bytes part);

/* Returns the server's exit status, or EXIT_FAILED after an error message on stderr. */
int control_request(const char *path, const char *const *words, int word_count,
		    control_receive_fn *receive, void *context);
/* Copies a part to stdout, or to stderr if the exit status is not 0. */
bool control_print(void *context, int exit_status, struct bytes part);

#endif
