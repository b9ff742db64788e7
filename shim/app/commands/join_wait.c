/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/commands/join_wait.h"

#include "deploy/machine/system/bounded.h"
#include "deploy/machine/system/systemctl.h"
#include "shim/app/cli/location.h"
#include "shim/app/cli/ownership.h"
#include "shim/app/cli/verb.h"
#include "shim/app/commands/join_token.h"
#include "shim/app/commands/server_status.h"
#include "shim/base/clock.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "shim/base/replace_file.h"
#include "shim/base/user_path.h"
#include "sync/enrol/identity_bundle.h"
#include "sync/enrol/join_failure.h"

#include <errno.h>
#include <poll.h>
#include <sys/random.h>
#include <unistd.h>

#define FIRST_RETRY_MS 1000
#define ATTEMPT_S_MAX 600 /* enough for a timeout at each address of a token */

enum attempt_result { ATTEMPT_JOINED, ATTEMPT_FAILED, ATTEMPT_REFUSED };

struct join_attempt {
	const struct invocation *call;
	struct token token;
	enum err token_error;
	char problem[ENROL_PROBLEM_BYTES];
};

/* --- one attempt ------------------------------------------------------------------------------ */

/* Runs in a child process, so the waiting process has neither gRPC's threads nor its memory. */
static int run_attempt(void *context, int out_fd)
{
	struct join_attempt *attempt = context;
	const char *data_dir = attempt->call->location.data_dir;
	enum err e = attempt->token_error;
	char *problem = attempt->problem;

	/* An interruption must not leave a file of root, because the server could not use it. */
	if (!ownership_assume(data_dir)) {
		dprintf(out_fd, "cannot act as the owner of %s: %s", data_dir, strerror(errno));
		return ATTEMPT_FAILED;
	}
	if (identity_bundle_is_following(data_dir))
		e = problem_say(problem, ERR_AGAIN,
				"this member is the follower of its pair. Join on the leader");
	if (!e)
		e = join_token_use(attempt->call, &attempt->token, problem);
	if (!e)
		return ATTEMPT_JOINED;
	join_failure_save(data_dir, e == ERR_MEMBER_NOT_FOUND || e == ERR_MALFORMED, problem);
	dprintf(out_fd, "%s", problem);
	return e == ERR_MEMBER_NOT_FOUND ? ATTEMPT_REFUSED : ATTEMPT_FAILED;
}

/* Reads the token and the name each time: the file may change, and DHCP may set a host name. */
static enum attempt_result try_to_join(const struct invocation *call)
{
	struct buffer report = BUFFER_INIT(ENROL_PROBLEM_BYTES);
	struct join_attempt attempt = {.call = call};
	int result;

	attempt.token_error = join_token_load(call, &attempt.token, attempt.problem);
	result = bounded_run(ATTEMPT_S_MAX, run_attempt, &attempt, &report);
	snprintf(attempt.problem, sizeof(attempt.problem), "%.*s", (int)report.size,
		 (const char *)buffer_bytes(&report).data);
	if (result != ATTEMPT_JOINED)
		verb_cannot(report.size ? attempt.problem : "the attempt did not finish",
			    "join the hub yet");
	buffer_fini(&report);
	return result < 0 ? ATTEMPT_FAILED : (enum attempt_result)result;
}

/* The jitter spreads the machines that a power failure has started together. */
static void back_off(enum attempt_result result, int *delay_ms)
{
	int limit_s = result == ATTEMPT_REFUSED ? JOIN_REFUSED_RETRY_S_MAX : JOIN_RETRY_S_MAX;
	unsigned jitter;

	if (*delay_ms > limit_s * MS_PER_SECOND)
		*delay_ms = (int)(limit_s * MS_PER_SECOND);
	if (getrandom(&jitter, sizeof(jitter), GRND_NONBLOCK) < 0)
		jitter = 0;
	poll(NULL, 0, *delay_ms - (int)(jitter % (unsigned)(*delay_ms / 2)));
	*delay_ms += *delay_ms / 2;
}

/* --- after the join --------------------------------------------------------------------------- */

static bool find_identity(const char *data_dir, struct enrol_identity *ret_identity)
{
	char problem[ENROL_PROBLEM_BYTES];
	struct enrol_self *self = NULL;

	if (enrol_self_open(data_dir, &self, problem) || !self)
		return false;
	enrol_self_identity(self, ret_identity);
	enrol_self_close(self);
	return true;
}

static bool restart_server(const struct location *location, struct joined_site *site,
			   char problem[PROBLEM_BYTES])
{
	json_t *status = server_status_read(location);

	site->needs_restart = !json_object_get(status, "site");
	json_decref(status);
	if (!site->needs_restart || !location_is_of_service(location->data_dir) ||
	    !systemctl_is_available())
		return true;
	site->needs_restart = false;
	return systemctl_run("try-restart", "kedge.service", problem);
}

/* A read-only /etc is no reason to fail, because the site works.  `kedge doctor` reports it. */
static void delete_token(const char *path)
{
	char target[PATH_MAX], directory[PATH_MAX];

	if (user_path_resolve(path, target) != USER_PATH_FILE)
		return;
	if (!user_path_remove(target, S_IFREG) ||
	    !directory_sync(user_path_directory(target, directory)))
		plain_line(stderr, "kedge: warning: cannot delete the token file %s: %s", target,
			   strerror(errno));
}

int join_wait(const struct invocation *call, struct joined_site *site)
{
	const char *path = invocation_text(call, "--token-file");
	char problem[PROBLEM_BYTES], target[PATH_MAX];
	int delay_ms = FIRST_RETRY_MS;

	while (!find_identity(call->location.data_dir, &site->identity)) {
		enum attempt_result result;

		if (user_path_resolve(path, target) != USER_PATH_FILE)
			return verb_usage_error(
				call, "the token file %s is missing or is not a regular file.",
				path);
		result = try_to_join(call);
		if (result != ATTEMPT_JOINED)
			back_off(result, &delay_ms);
	}
	if (enrol_join_clean_up(call->location.data_dir, problem) ||
	    !restart_server(&call->location, site, problem))
		return verb_cannot(problem, "finish the join");
	delete_token(path);
	return EXIT_OK;
}
