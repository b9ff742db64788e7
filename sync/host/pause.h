/* SPDX-License-Identifier: Apache-2.0 */
/* pause.h - whether an operator has paused sync with a site.
 *
 * A pause is the file DATA_DIR/sync/paused, or paused.NAME at a hub.  Hubs on an etcd share their
 * pauses instead, and answer through `shared_pauses` in struct sync_daemon.
 *
 * Threads: the daemon's loop. */
#ifndef SYNC_HOST_PAUSE_H
#define SYNC_HOST_PAUSE_H

#include "sync/host/daemon.h"

#define PAUSE_FILE_PREFIX "paused."
#define PAUSE_AT_HUB "sync with this site is paused at the hub; run `kedge resume` on the hub"
#define PAUSE_NOT_ON "--hold only works while sync is paused. Run `kedge pause` first"

struct daemon_site;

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

bool pause_is_on(struct sync_daemon *daemon, const char *site);
/* Pauses or resumes sync at a site, or at a hub that has its own database. */
enum err pause_here(struct daemon_site *site, enum pause_action action,
		    char problem[SYNC_PROBLEM_BYTES]);
void pause_log(const char *site, enum pause_action action);

#endif
