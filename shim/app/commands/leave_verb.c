/* SPDX-License-Identifier: Apache-2.0 */
/* leave_verb.c - `kedge leave`, which sets a site's identity aside and keeps its database.
 *
 * The records of sync stay in the database, so that a later join still knows what the site has
 * deleted. */
#include "shim/app/cli/verb.h"

#include "shim/app/cli/stopped_server.h"
#include "shim/app/runtime/origin.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "shim/base/user_path.h"
#include "shim/pair/membership/membership.h"
#include "shim/pair/pair.h"
#include "shim/store/files/data_files.h"
#include "shim/store/files/datadir.h"
#include "sync/apiclient/credential.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static enum err check_role(const char *data_dir, const struct data_roles *roles, char *problem)
{
	struct member_record member;

	if (roles->is_hub && !roles->is_site)
		return problem_say(problem, ERR_MALFORMED,
				   "this server is a hub. To remove one of its sites, run `kedge "
				   "site remove NAME`");
	if (!roles->is_site && origin_find_missing(data_dir, NULL) != MISSING_SITE)
		return problem_say(problem, ERR_MALFORMED, "%.300s has not joined a hub", data_dir);
	if (pair_state_read(data_dir, &member) && !strcmp(member.witness, PAIR_HUB))
		return problem_say(problem, ERR_MALFORMED,
				   "the hub is the witness of this pair. While both members run, "
				   "choose another one with `kedge pair set --witness "
				   "HOST:PORT|none`");
	return ERR_OK;
}

/* A hub that has joined by mistake keeps its CA and its sites.  A server without an identity gets
 * an empty directory, which records that this is intended. */
static enum err set_identity_aside(const char *data_dir, bool is_hub, char *problem)
{
	char path[PATH_MAX + 32];
	enum err e = ERR_OK;

	snprintf(path, sizeof(path), "%s/sync/" API_CREDENTIAL_FILE, data_dir);
	(void)unlink(path); /* If that fails, the certificate still expires within a day. */
	snprintf(path, sizeof(path), is_hub ? "%s/sync/site.pem" : "%s/sync", data_dir);
	if (is_hub ? !user_path_set_aside(path) : mkdir(path, 0700) && errno != EEXIST)
		return problem_say(problem, ERR_STORAGE, "cannot change %.300s: %s", path,
				   strerror(errno));
	if (!is_hub)
		e = pair_set_sync_aside(data_dir, problem);
	snprintf(path, sizeof(path), is_hub ? "%s/sync" : "%s", data_dir);
	return e ? e : datadir_sync(path, problem);
}

static enum err leave(const struct invocation *call, const struct data_roles *roles, char *problem)
{
	const char *data_dir = call->location.data_dir;
	struct member_record member;
	int lock_fd = -1;
	enum err e = stopped_server_lock(data_dir, &lock_fd, problem);

	if (!e && pair_state_read(data_dir, &member))
		e = stopped_server_check_peer(&member, invocation_has(call, "--peer-is-stopped"),
					      problem);
	if (!e)
		e = set_identity_aside(data_dir, roles->is_hub && origin_has_sites(data_dir),
				       problem);
	datadir_unlock(lock_fd);
	return e;
}

int leave_run(const struct invocation *call)
{
	const char *data_dir = call->location.data_dir;
	const struct data_roles roles = data_roles_of(data_dir);
	char problem[PROBLEM_BYTES] = "";

	if (check_role(data_dir, &roles, problem) || leave(call, &roles, problem))
		return verb_cannot(problem, "leave the hub");
	if (call->format != OUTPUT_TEXT)
		return verb_print_json(call, BYTES_LITERAL("{\"left\":true}\n"));
	puts("This server is no longer a site, and keeps its data. The hub keeps the twin, and "
	     "shows\n"
	     "the site as disconnected until you run `kedge site remove NAME` there.");
	if (roles.is_member)
		puts("Run the same command on the other member before you start either one. "
		     "Otherwise\n"
		     "this member gets the site's identity back.");
	else
		verb_print_start(data_dir);
	return EXIT_OK;
}
