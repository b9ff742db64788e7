/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/control.h"

#include "shim/app/runtime/control_address.h"
#include "shim/base/exit.h"
#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/base/plain.h"
#include "shim/base/user_path.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

struct control {
	struct control_config config;
	struct control_address address;
	uv_pipe_t server;
	struct list calls;
	size_t call_count;
	bool is_stopping;
	struct loop_task renewal;
	atomic_bool is_renewing;
	char path[];
};

struct control_call {
	struct list node;
	struct control *control;
	uv_pipe_t pipe;
	uv_write_t write;
	struct buffer request;
	struct buffer answer; /* on its way */
	struct buffer said;   /* comes after it; of control_say() */
	bool is_said;	      /* its exit status is, by the first control_say() */
	bool is_writing;
	char *words[CONTROL_WORDS_MAX];
	bool asked;    /* the handler has it, */
	bool answered; /* ... and is done with it */
	bool closed;   /* the pipe is */
	void (*on_gone)(void *context);
	void *gone_context;
	control_answered_fn *on_answered; /* or NULL */
	void *answered_context;
	struct control_peer peer;
};

/* --- a call's life ---------------------------------------------------------------------------- */

static void release(struct control_call *call)
{
	if (!call->closed || (call->asked && !call->answered))
		return;
	list_remove(&call->node);
	buffer_fini(&call->request);
	buffer_fini(&call->answer);
	buffer_fini(&call->said);
	free(call);
}

static void on_closed(uv_handle_t *handle)
{
	struct control_call *call = handle->data;

	call->closed = true;
	call->control->call_count--; /* its handler may need long to let go */
	release(call);
}

static void hang_up(struct control_call *call)
{
	void (*on_gone)(void *) = call->on_gone;

	if (uv_is_closing((uv_handle_t *)&call->pipe))
		return;
	uv_close((uv_handle_t *)&call->pipe, on_closed);
	call->on_gone = NULL;
	if (on_gone && !call->answered)
		on_gone(call->gone_context);
}

static void write_answer(struct control_call *call);

static void on_written(uv_write_t *write, int status)
{
	struct control_call *call = write->data;

	call->is_writing = false;
	if (!status && call->said.size)
		write_answer(call);
	else if (status || call->answered) /* a client that is gone is no error */
		hang_up(call);
}

/* What was said meanwhile goes next. */
static void write_answer(struct control_call *call)
{
	uv_buf_t out;

	if (call->said.size) {
		buffer_fini(&call->answer);
		call->answer = call->said;
		call->said = BUFFER_INIT(CONTROL_SAID_BYTES_MAX);
	}
	out = uv_buf_init((char *)buffer_bytes(&call->answer).data, (unsigned)call->answer.size);
	call->write.data = call;
	call->is_writing = true;
	if (uv_write(&call->write, (uv_stream_t *)&call->pipe, &out, 1, on_written)) {
		call->is_writing = false;
		hang_up(call);
	}
}

bool control_say(struct control_call *call, struct bytes text)
{
	bool is_room;

	assert(call->asked && !call->answered);
	if (uv_is_closing((uv_handle_t *)&call->pipe))
		return false;
	is_room = (call->is_said || buffer_append(&call->said, BYTES_LITERAL("0\n"))) &&
		  buffer_append(&call->said, text);
	call->is_said |= call->said.size > 0;
	if (call->said.size && !call->is_writing)
		write_answer(call);
	return is_room;
}

void control_answer(struct control_call *call, int exit_status, struct bytes text)
{
	assert(call->asked && !call->answered);
	call->answered = true;
	call->on_gone = NULL;
	if (call->on_answered)
		call->on_answered(call->answered_context, exit_status, text);
	if (call->closed) {
		release(call);
		return;
	}
	if (uv_is_closing((uv_handle_t *)&call->pipe))
		return; /* on_closed() releases it */
	if (call->is_said) {
		buffer_append(&call->said, text);
		if (!call->is_writing && call->said.size)
			write_answer(call);
		else if (!call->is_writing)
			hang_up(call);
		return; /* else on_written() hangs up, after the last of it */
	}
	if (buffer_append_format(&call->answer, "%d\n", exit_status) &&
	    buffer_append(&call->answer, text))
		write_answer(call);
	else
		hang_up(call);
}

int control_take_socket(struct control_call *call)
{
	uv_os_fd_t fd;

	if (uv_fileno((uv_handle_t *)&call->pipe, &fd) || (fd = fcntl(fd, F_DUPFD_CLOEXEC, 0)) < 0)
		return -1;
	call->answered = true;
	hang_up(call);
	return fd;
}

void control_on_gone(struct control_call *call, void (*on_gone)(void *context), void *context)
{
	call->on_gone = on_gone;
	call->gone_context = context;
	if (uv_is_closing((uv_handle_t *)&call->pipe)) {
		call->on_gone = NULL;
		on_gone(context);
	}
}

void control_on_answered(struct control_call *call, control_answered_fn *fn, void *context)
{
	call->on_answered = fn;
	call->answered_context = context;
}

struct control_peer control_peer(const struct control_call *call)
{
	return call->peer;
}

/* --- what comes in ---------------------------------------------------------------------------- */

/* Words end with a NUL each; an empty one ends the request. */
static bool is_whole(struct bytes request)
{
	return request.size >= 2 && !request.data[request.size - 1] &&
	       !request.data[request.size - 2];
}

/* Returns 0 if words are left over: a truncated request might have lost its --dry-run. */
static int split(struct control_call *call)
{
	char *at = (char *)buffer_bytes(&call->request).data;
	const char *last = at + call->request.size - 1;
	int count = 0;

	for (; *at && count < CONTROL_WORDS_MAX; at += strlen(at) + 1)
		call->words[count++] = at;
	return at == last ? count : 0;
}

static void on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *in)
{
	struct control_call *call = stream->data;
	struct control *control = call->control;
	int count;

	if (size > 0 && !call->asked &&
	    buffer_append(&call->request, bytes_of(in->base, (size_t)size))) {
		if (!is_whole(buffer_bytes(&call->request)))
			return;
		count = split(call);
		call->asked = true;
		if (count)
			control->config.on_call(control->config.context, call, call->words, count);
		else
			control_answer(call, EXIT_USAGE,
				       BYTES_LITERAL("kedge: the request has an empty word or too "
						     "many words\n"));
		return;
	}
	if (size)
		hang_up(call);
}

static void give_room(uv_handle_t *handle, size_t wanted, uv_buf_t *ret_room)
{
	static char room[CONTROL_REQUEST_BYTES_MAX]; /* on_read() copies at once */

	(void)handle;
	(void)wanted;
	*ret_room = uv_buf_init(room, sizeof(room));
}

static void find_peer(struct control_call *call)
{
	struct ucred who = {.uid = (uid_t)-1};
	socklen_t size = sizeof(who);
	uv_os_fd_t fd;

	if (!uv_fileno((uv_handle_t *)&call->pipe, &fd))
		getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &who, &size);
	call->peer = (struct control_peer){who.uid, who.pid};
}

static void on_connection(uv_stream_t *server, int status)
{
	struct control *control = server->data;
	struct control_call *call = calloc(1, sizeof(*call));

	if (status || !call) {
		free(call);
		return;
	}
	call->control = control;
	call->request = BUFFER_INIT(CONTROL_REQUEST_BYTES_MAX);
	call->answer = BUFFER_INIT(CONTROL_ANSWER_BYTES_MAX);
	call->said = BUFFER_INIT(CONTROL_SAID_BYTES_MAX);
	uv_pipe_init(loop_uv(control->config.loop), &call->pipe, 0);
	call->pipe.data = call;
	list_append(&control->calls, &call->node);
	control->call_count++;
	if (uv_accept(server, (uv_stream_t *)&call->pipe) ||
	    control->call_count > CONTROL_CALLS_MAX ||
	    uv_read_start((uv_stream_t *)&call->pipe, give_room, on_read))
		hang_up(call);
	else
		find_peer(call);
}

/* --- life ------------------------------------------------------------------------------------- */

static enum err listen_at(struct control *control, char problem[CONTROL_PROBLEM_BYTES])
{
	const char *path = control->address.socket.sun_path;
	int fd = control_address_connect(&control->address.socket), status;
	mode_t mask;

	if (fd >= 0) {
		close(fd);
		snprintf(problem, CONTROL_PROBLEM_BYTES,
			 "cannot create the control socket %s: another server answers there. Stop"
			 " that server, or choose another path with --control-socket",
			 control->config.path);
		return ERR_STORAGE;
	}
	if (!user_path_remove(path, S_IFSOCK) && errno == EEXIST) {
		snprintf(problem, CONTROL_PROBLEM_BYTES,
			 "cannot create the control socket %s: the file exists and is not a socket;"
			 " move it away, or choose another path with --control-socket",
			 control->config.path);
		return ERR_STORAGE;
	}
	mask = umask(0177);
	status = uv_pipe_bind(&control->server, path);
	umask(mask);
	if (!status)
		status = uv_listen((uv_stream_t *)&control->server, 16, on_connection);
	if (status)
		snprintf(problem, CONTROL_PROBLEM_BYTES, "cannot create the control socket %s: %s",
			 control->config.path, strerror(-status));
	if (status == -ENOSPC || status == -EDQUOT)
		return ERR_NO_SPACE;
	return status ? ERR_STORAGE : ERR_OK;
}

enum err control_new(const struct control_config *config, struct control **ret_control,
		     char problem[CONTROL_PROBLEM_BYTES])
{
	struct control *control = calloc(1, sizeof(*control) + strlen(config->path) + 1);

	if (!control)
		return fault(ERR_NOMEM, "the control socket");
	control->config = *config;
	control->config.path = memcpy(control->path, config->path, strlen(config->path) + 1);
	list_init(&control->calls);
	uv_pipe_init(loop_uv(config->loop), &control->server, 0);
	control->server.data = control;
	*ret_control = control;
	return control_address_open(config->path, &control->address, problem)
		       ? listen_at(control, problem)
		       : ERR_STORAGE;
}

static void listen_again(uv_handle_t *closed)
{
	struct control *control = closed->data;
	char problem[CONTROL_PROBLEM_BYTES];

	if (control->is_stopping)
		return;
	uv_pipe_init(loop_uv(control->config.loop), &control->server, 0);
	control->server.data = control;
	if (!listen_at(control, problem))
		log_info("created the missing control socket");
	atomic_store(&control->is_renewing, false);
}

static void renew(struct loop_task *task)
{
	struct control *control = container_of(task, struct control, renewal);

	if (!control->is_stopping)
		uv_close((uv_handle_t *)&control->server, listen_again);
}

void control_check(struct control *control)
{
	if (!access(control->address.socket.sun_path, F_OK) || errno != ENOENT ||
	    atomic_exchange(&control->is_renewing, true))
		return;
	control->renewal.fn = renew;
	loop_post(control->config.loop, &control->renewal);
}

void control_stop(struct control *control)
{
	if (!control || control->is_stopping)
		return;
	control->is_stopping = true;
	if (!uv_is_closing((uv_handle_t *)&control->server))
		uv_close((uv_handle_t *)&control->server,
			 NULL); /* its memory is control_free()'s */
	list_for_each_safe (node, next, &control->calls)
		hang_up(container_of(node, struct control_call, node));
}

void control_free(struct control *control)
{
	if (!control)
		return;
	assert(list_is_empty(&control->calls)); /* every handler answered */
	control_address_close(&control->address);
	free(control);
}

/* --- the client's side ------------------------------------------------------------------------ */

static bool send_words(int fd, const char *const *words, int word_count)
{
	struct buffer request = BUFFER_INIT(CONTROL_REQUEST_BYTES_MAX);
	bool sent = true;
	size_t done = 0;

	for (int i = 0; sent && i < word_count; i++) /* an empty word would end the request */
		sent = buffer_append(&request, words[i][0] ? bytes_of_string(words[i])
							   : BYTES_LITERAL("\"\"")) &&
		       buffer_append(&request, bytes_of("", 1));
	sent = sent && buffer_append(&request, bytes_of("", 1));
	while (sent && done < request.size) {
		ssize_t size = send(fd, buffer_bytes(&request).data + done, request.size - done,
				    MSG_NOSIGNAL);

		sent = size > 0 || (size < 0 && errno == EINTR);
		done += size > 0 ? (size_t)size : 0;
	}
	buffer_fini(&request);
	return sent;
}

/* Passes on what follows the first line.  Returns the exit status, or -1 if there was none. */
static int receive_answer(int fd, control_receive_fn *receive, void *context)
{
	char data[16384];
	int exit_status = -1;
	ssize_t size, at;

	while ((size = read(fd, data, sizeof(data))) > 0 || (size < 0 && errno == EINTR)) {
		for (at = 0; at < size && exit_status < 0; at++)
			if (data[at] == '\n') {
				data[at] = 0;
				exit_status = (int)strtol(data, NULL, 10);
			}
		if (size > at &&
		    !receive(context, exit_status, bytes_of(data + at, (size_t)(size - at)))) {
			plain_line(stderr, "kedge: cannot print the server's answer: %s",
				   strerror(errno));
			return EXIT_FAILED;
		}
	}
	return exit_status;
}

int control_request(const char *path, const char *const *words, int word_count,
		    control_receive_fn *receive, void *context)
{
	char problem[CONTROL_PROBLEM_BYTES];
	struct control_address address;
	int fd, exit_status = -1, reason;

	if (!control_address_open(path, &address, problem)) {
		plain_line(stderr, "kedge: %s", problem);
		return EXIT_FAILED;
	}
	fd = control_address_connect(&address.socket);
	reason = errno;
	control_address_close(&address);
	if (fd < 0) {
		plain_line(stderr, "kedge: cannot connect to the server at %s: %s. %s", path,
			   strerror(reason),
			   reason == EACCES ? "Run the command with sudo, or as the server's user."
					    : "Check that `kedge serve` is running, and specify its"
					      " --data-dir or --control-socket.");
		return EXIT_FAILED;
	}
	if (send_words(fd, words, word_count))
		exit_status = receive_answer(fd, receive, context);
	close(fd);
	if (exit_status >= 0)
		return exit_status;
	fputs("kedge: the server closed the connection before it answered. Check its log.\n",
	      stderr);
	return EXIT_FAILED;
}

bool control_print(void *context, int exit_status, struct bytes part)
{
	FILE *to = exit_status ? stderr : stdout;

	(void)context;
	return fwrite(part.data, 1, part.size, to) == part.size && !fflush(to);
}
