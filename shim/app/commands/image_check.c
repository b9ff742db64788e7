/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/commands/image_check.h"

#include "deploy/machine/setup/machine_plan.h"
#include "deploy/machine/system/k3s.h"
#include "shim/app/cli/location.h"
#include "shim/app/commands/join_token.h"
#include "shim/base/plain.h"
#include "shim/base/plural.h"
#include "shim/snapshot/live.h"
#include "shim/store/files/data_files.h"
#include "shim/store/files/set_aside.h"
#include "sync/enrol/file.h"
#include "sync/enrol/hub.h"
#include "sync/enrol/text.h"

#include <errno.h>
#include <glob.h>
#include <time.h>
#include <unistd.h>

#define SNAPSHOTS "/var/lib/kedge/snapshots"
#define START_AGAIN ". Build the image from a fresh installation"
#define DISCARD ". If you do not need this data, add --discard-data"

static bool has_match(const char *pattern)
{
	glob_t found = {0};
	int result = glob(pattern, GLOB_BRACE | GLOB_NOSORT, NULL, &found);

	globfree(&found);
	return result != GLOB_NOMATCH;
}

/* Manifests and container images may be put into k3s's directory in advance. */
static enum err check_k3s(char problem[PROBLEM_BYTES])
{
	static const char *const traces[] = {"server/token", "server/cred", "server/db",
					     "server/tls"};
	struct k3s_server k3s;

	if (!k3s_find(&k3s))
		return ERR_OK;
	for (size_t i = 0; i < sizeof(traces) / sizeof(*traces); i++)
		if (file_exists(k3s.data_dir, traces[i]))
			return problem_say(problem, ERR_MALFORMED,
					   "%s has already started here (%s/%s exists), so all "
					   "copies would share its keys" START_AGAIN,
					   k3s.program, k3s.data_dir, traces[i]);
	return ERR_OK;
}

static enum err check_token(char problem[PROBLEM_BYTES])
{
	char cause[PROBLEM_BYTES], when[TIME_TEXT_BYTES];
	struct token token;

	if (access(SERVICE_TOKEN_FILE, F_OK))
		return ERR_OK;
	if (join_token_read(SERVICE_TOKEN_FILE, &token, cause))
		return problem_say(problem, ERR_MALFORMED, SERVICE_TOKEN_FILE ": %s", cause);
	if (token.expires_s < time(NULL))
		return problem_say(problem, ERR_MALFORMED,
				   "the token in %s expired at %s. Run `kedge site add --from FILE "
				   "--valid DURATION` at the hub",
				   SERVICE_TOKEN_FILE, time_print(token.expires_s, when));
	return ERR_OK;
}

enum err image_check_machine(const struct config *config, char problem[PROBLEM_BYTES])
{
	enum err e;

	if (access(config->data_dir, R_OK | W_OK | X_OK) && errno != ENOENT)
		return problem_say(problem, ERR_STORAGE,
				   "cannot access %s: %s. Run the command with sudo",
				   config->data_dir, strerror(errno));
	if (data_roles_of(config->data_dir).is_member)
		return problem_say(problem, ERR_MALFORMED,
				   "this machine is a member of a pair" START_AGAIN);
	if (data_roles_of(config->data_dir).is_hub)
		return problem_say(
			problem, ERR_MALFORMED,
			"this machine is a hub. Run the command in the image of the sites");
	e = check_k3s(problem);
	if (!e && has_match(SETUP_SECRETS_DIR "/{*,.[!.]*}"))
		return problem_say(problem, ERR_MALFORMED,
				   "%s contains the secrets of a pair or of k3s" START_AGAIN,
				   SETUP_SECRETS_DIR);
	return e ? e : check_token(problem);
}

enum err image_check_data(const char *data_dir, char problem[PROBLEM_BYTES])
{
	char cause[STORE_PROBLEM_BYTES];
	struct live *live;
	int64_t count;

	if (data_roles_of(data_dir).is_site)
		return problem_say(problem, ERR_MALFORMED, "%s has the identity of a site" DISCARD,
				   data_dir);
	if (set_aside_usage(data_dir, NULL).count)
		return problem_say(problem, ERR_MALFORMED,
				   "%s has earlier databases (kedge.db.*)" DISCARD, data_dir);
	if (!file_exists(data_dir, STORE_DB_NAME))
		return ERR_OK;
	if (live_open(data_dir, &live, cause))
		return problem_say(problem, ERR_STORAGE, "%.400s" DISCARD, cause);
	count = live_count(live);
	live_close(live);
	if (count)
		return problem_say(problem, ERR_MALFORMED, "the database in %s has %s" DISCARD,
				   data_dir, COUNTED(count, "key"));
	return ERR_OK;
}

static void warn(const char *text)
{
	plain_line(stderr, "kedge: warning: %s.", text);
}

void image_check_warn(void)
{
	char problem[PROBLEM_BYTES], when[TIME_TEXT_BYTES];
	struct token token;
	struct stat file;

	if (has_match(SNAPSHOTS "/*"))
		warn("every copy will contain the snapshots in " SNAPSHOTS);
	if (stat(SERVICE_TOKEN_FILE, &file) ||
	    join_token_read(SERVICE_TOKEN_FILE, &token, problem)) {
		warn(SERVICE_TOKEN_FILE " does not exist, so the copies will not join a hub");
		return;
	}
	if (file.st_mode & S_IROTH)
		warn("every user can read the token. Run `chmod 600 " SERVICE_TOKEN_FILE "`");
	if (token.name_from == NAME_FROM_TOKEN)
		warn("only one copy can join with this token. For many, run `kedge site add --from "
		     "FILE` at the hub");
	if (!has_match("/{etc,usr/lib}/systemd/system/*.wants/kedge-join.service"))
		warn("the copies will not join the hub unless you run `systemctl enable "
		     "kedge-join`");
	plain_line(stderr, "kedge: note: the copies must reach the hub before %s.",
		   time_print(token.expires_s, when));
}
