/* SPDX-License-Identifier: Apache-2.0 */
/* asks.h - operator commands other than conflicts: pause, resume, token and wait.
 *
 * A pause survives restarts: it is the file DATA_DIR/sync/paused, on a hub paused.NAME for one
 * site.  Hubs on an etcd share their pauses (pauses.h).  A paused site stays disconnected; both
 * sides keep working, and sync again when the pause ends.
 * A token is the revision vector of a site as one word.  A client that waits for it at another site
 * then reads everything that was written here before.
 *
 * site: the name; NULL: the only site.
 * Threads: the daemon's loop.  Errors: problem[] gives cause and remedy. */
#ifndef SYNC_SERVICE_ASKS_H
#define SYNC_SERVICE_ASKS_H

#include "shim/base/buffer.h"
#include "sync/host/pause.h"
#include "sync/inspect/question.h"
#include "sync/service/service.h"

void sync_daemon_pause(struct sync_daemon *daemon, const struct pause_request *request);

/* Explains why sync_daemon_inspect() finds no site, and names the hub to ask instead.  Returns true
 * if the command line is at fault: the site is unknown, or --site is missing. */
bool sync_daemon_explain_site(struct sync_daemon *daemon, const char *site,
			      char problem[SYNC_PROBLEM_BYTES]);

enum err sync_daemon_token(struct sync_daemon *daemon, const char *site, struct buffer *token,
			   char problem[SYNC_PROBLEM_BYTES]);

struct position_wait {
	const char *position; /* as `kedge position` prints it */
	int64_t timeout_ms;
	/* Called once with OK, TIMEOUT, or STOPPED when the daemon stops.  The call may come before
	 * sync_daemon_wait() returns. */
	void (*done)(void *context, enum err e);
	void *context;
};

/* Waits until this server has reached the position.  After an error, done() is not called. */
enum err sync_daemon_wait(struct sync_daemon *daemon, const char *site,
			  const struct position_wait *wait, char problem[SYNC_PROBLEM_BYTES]);

/* Answers `conflicts` or `pending` without --site on a hub: it lists the entries of all sites, or
 * finds the one site that has a key.  On false, problem says why, and `out` may hold a part. */
bool sync_daemon_ask_all(struct sync_daemon *daemon, const struct question *question,
			 struct out *out, char problem[SYNC_PROBLEM_BYTES]);

/* At a hub, appends the kept volumes of the named twin, or of all twins if `name` is NULL.  Returns
 * false if that would take too long, or a twin cannot be read. */
bool sync_daemon_list_kept_volumes(struct sync_daemon *daemon, const char *name, json_t *volumes);

#endif
