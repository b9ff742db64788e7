/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/service/command_kubectl.h"

#include "shim/base/stream.h"
#include "sync/fleet/commands.h"
#include "sync/fleet/service/command_route.h"
#include "sync/twin/apiserver/child.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define REPEAT_MS 15000 /* The API is missing briefly when a fleet server starts or stops. */
#define SERVER_ERROR "Error from server ("

struct kubectl_run {
	const struct invocation *call;
	char target[COMMAND_TARGET_BYTES];
	bool is_post;
	char error[1024]; /* the line that begins with SERVER_ERROR, or "" */
	json_t *answer;
};

/* Returns an errno value. */
static int spawn(const struct kubectl_run *run, int output_fd, int error_fd, pid_t *ret_pid)
{
	static const char *const passed[] = {"--kubeconfig", "--context"};
	const char *words[10] = {"kubectl", run->is_post ? "create" : "get", "--raw", run->target};
	posix_spawn_file_actions_t actions;
	int error = posix_spawn_file_actions_init(&actions);
	size_t count = 4;

	if (error)
		return error;
	if (run->is_post)
		words[count++] = "-f=/dev/null";
	for (size_t i = 0; i < sizeof(passed) / sizeof(*passed); i++)
		if (invocation_has(run->call, passed[i])) {
			words[count++] = passed[i];
			words[count++] = invocation_text(run->call, passed[i]);
		}
	error = posix_spawn_file_actions_adddup2(&actions, output_fd, STDOUT_FILENO);
	if (!error)
		error = posix_spawn_file_actions_adddup2(&actions, error_fd, STDERR_FILENO);
	if (!error)
		error = posix_spawnp(ret_pid, words[0], &actions, NULL, (char *const *)words,
				     environ);
	posix_spawn_file_actions_destroy(&actions);
	return error;
}

/* A browser that a login plugin has started may keep the pipe open after kubectl has exited. */
static bool read_byte(int fd, pid_t pid, char *ret_byte)
{
	struct pollfd readable = {.fd = fd, .events = POLLIN};
	siginfo_t ended = {0};

	while (poll(&readable, 1, 100) <= 0)
		if (ended.si_pid || waitid(P_PID, (id_t)pid, &ended, WEXITED | WNOHANG | WNOWAIT))
			return false;
	return stream_read(fd, ret_byte, 1) == 1;
}

/* Keeps the server's error.  Other text is passed on at once, because a prompt has no newline. */
static void relay_messages(struct kubectl_run *run, int fd, pid_t pid)
{
	size_t size = 0;
	char byte;

	while (read_byte(fd, pid, &byte)) {
		if (size < sizeof(run->error) - 1)
			run->error[size++] = byte;
		if (size <= strlen(SERVER_ERROR) && byte != SERVER_ERROR[size - 1]) {
			fwrite(run->error, 1, size, stderr);
			size = 0;
		}
	}
	run->error[size] = 0;
	run->error[strcspn(run->error, "\n")] = 0;
}

/* Returns an errno value if kubectl could not be started. */
static int run_once(struct kubectl_run *run)
{
	FILE *output = fdopen(memfd_create("kubectl", MFD_CLOEXEC), "r");
	int ends[2], error;
	pid_t pid;

	if (!output || pipe2(ends, O_CLOEXEC)) {
		error = errno;
		if (output)
			fclose(output);
		return error;
	}
	error = spawn(run, fileno(output), ends[1], &pid);
	close(ends[1]);
	if (!error) {
		relay_messages(run, ends[0], pid);
		waitpid(pid, NULL, 0);
	}
	if (!error && !fseek(output, 0, SEEK_SET))
		run->answer = json_loadf(output, JSON_ALLOW_NUL, NULL);
	close(ends[0]);
	fclose(output);
	return error;
}

static bool has_reason(const struct kubectl_run *run, const char *reason)
{
	char prefix[64];

	snprintf(prefix, sizeof(prefix), SERVER_ERROR "%s): ", reason);
	return !strncmp(run->error, prefix, strlen(prefix));
}

static bool is_refused(const struct kubectl_run *run)
{
	return has_reason(run, COMMAND_REFUSED) || has_reason(run, "Forbidden") ||
	       has_reason(run, "BadRequest");
}

static bool may_repeat(const struct kubectl_run *run, bool is_waiting)
{
	/* A restarted API server forbids every request until it has loaded its roles. */
	if (is_waiting && has_reason(run, "Forbidden"))
		return true;
	if (run->answer || is_refused(run))
		return false;
	return is_waiting || has_reason(run, "NotFound") || has_reason(run, "TooManyRequests") ||
	       (!run->is_post && has_reason(run, "ServiceUnavailable"));
}

static void explain(const struct kubectl_run *run, char *problem)
{
	if (has_reason(run, "NotFound"))
		message_set(problem, "the API server does not serve " COMMAND_GROUP
				     ". Check that the kubeconfig is the fleet's");
	else if (is_refused(run) || has_reason(run, "TooManyRequests"))
		message_set(problem, "%s", strchr(run->error, ':') + 2);
	else
		message_set(problem, "%.350s%s%s",
			    run->error[0] ? run->error : "kubectl has returned no result",
			    has_reason(run, "ServiceUnavailable")
				    ? ". The fleet server must reach its store"
				    : "",
			    strcmp(run->call->command, "fleet status") != 0
				    ? ". Check kedge fleet status before you try again"
				    : "");
}

struct command_result command_kubectl(const struct invocation *call, int64_t outage_ms)
{
	int64_t until_ms = child_now_ms() + (outage_ms ? outage_ms : REPEAT_MS);
	struct kubectl_run run = {.call = call};
	struct command_result result = {0};
	int error;

	if (!command_route_format(call, run.target, &run.is_post))
		return (struct command_result){.problem = "a name is invalid or too long"};
	while (!(error = run_once(&run)) && may_repeat(&run, outage_ms > 0) &&
	       child_now_ms() < until_ms)
		sleep(1);
	result.report = json_incref(json_object_get(run.answer, "report"));
	if (error)
		message_set(result.problem,
			    "cannot run kubectl: %s. Install it in a directory of PATH",
			    strerror(error));
	else if (result.report)
		TEXT_SET(result.problem, object_json_text(run.answer, "problem"));
	else
		explain(&run, result.problem);
	json_decref(run.answer);
	return result;
}
