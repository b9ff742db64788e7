/* SPDX-License-Identifier: Apache-2.0 */
/* key_change.h - when a site asks its hub to accept a new key (sync/enrol/site_keys.h), and what
 * its status says until then.
 *
 * Threads: the daemon's loop. */
#ifndef SYNC_HOST_KEY_CHANGE_H
#define SYNC_HOST_KEY_CHANGE_H

#include "shim/base/buffer.h"
#include "shim/base/err.h"
#include "sync/enrol/name.h"

struct problems;
struct sync_daemon;

struct key_change_state {
	/* From the site's files. */
	bool has_several_keys;
	bool is_pending;
	bool needs_admission;
	bool is_corrupt;
	/* The latest renewal. */
	bool asked_for_newest;
	bool was_refused;     /* the hub was refusing the link when it began */
	uint64_t connections; /* sync_daemon_connections() when it began */
};

/* One request for each key of the site.  The next one is sent if the hub refuses a request. */
struct renewal_requests {
	struct buffer list[ENROL_KEYS_MAX];
	size_t count;
};

/* Call it whenever the site's identity may have changed. */
void key_change_load(struct sync_daemon *daemon);
/* Returns whether a renewal is due, and ends the pause before it if it can succeed now. */
bool key_change_tick(struct sync_daemon *daemon);
/* Fills the zeroed requests.  The caller releases the buffers, also after an error. */
enum err key_change_requests(struct sync_daemon *daemon, struct renewal_requests *requests,
			     char problem[ENROL_PROBLEM_BYTES]);
void key_change_renewed(struct sync_daemon *daemon);
void key_change_add_problem(struct sync_daemon *daemon, struct problems *problems);

#endif
