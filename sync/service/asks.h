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
#ifndef SYNC_DAEMON_ASKS_H
#define SYNC_DAEMON_ASKS_H

#include "shim/base/buffer.h"
#include "sync/daemon/daemon.h"
#include "sync/inspect/out.h"

#define PAUSE_NOT_ON "--hold only works while sync is paused. Run `kedge pause` first"

enum pause_action {
	PAUSE_ON,
	PAUSE_OFF,
	PAUSE_OFF_HOLD, /* what the peer wrote meanwhile waits for approval (engine_hold_next()) */
};

struct pause_request {
	const char *site;
	enum pause_action action;
	/* Called once, possibly before the request returns.  problem: NULL on success. */
	void (*done)(void *context, const char *problem);
	void *context;
};

void sync_daemon_pause(struct sync_daemon *daemon, const struct pause_request *request);
void pause_log(const char *site, enum pause_action action);

/* Explains why sync_daemon_inspect() finds no site, and names the hub to ask instead.  Returns true
 * if the command line is at fault: the site is unknown, or --site is missing. */
bool sync_daemon_explain_site(struct sync_daemon *daemon, const char *site,
			      char problem[SYNC_PROBLEM_BYTES]);

enum err sync_daemon_token(struct sync_daemon *daemon, const char *site, struct buffer *token,
			   char problem[SYNC_PROBLEM_BYTES]);
/* done is called once, from within perhaps: OK, TIMEOUT, or STOPPED at the end of the daemon. An
 * error of the call itself: it is not called. */
enum err sync_daemon_wait(struct sync_daemon *daemon, const char *site, const char *token,
			  int64_t timeout_ms, void (*done)(void *context, enum err e),
			  void *context, char problem[SYNC_PROBLEM_BYTES]);

/* Answers `conflicts` or `pending` without --site on a hub: it lists the entries of all sites, or
 * finds the one site that has a key.  On false, problem says why, and `out` may hold a part. */
bool sync_daemon_ask_all(struct sync_daemon *daemon, const char *const *words, size_t count,
			 struct out *out, char problem[SYNC_PROBLEM_BYTES]);

#endif
