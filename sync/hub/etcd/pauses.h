/* SPDX-License-Identifier: Apache-2.0 */
/* pauses.h - pause and resume at a hub on an etcd, where a decision binds all hubs.
 *
 * Each hub reads the table of pauses (pause_table.h) once a second.  A pause still takes effect
 * before its command returns, because of two rules:
 *
 *   1. The hub that stores a pause then takes the site over.  The hub that served the site can no
 *      longer commit anything for it (sync/mirror/mirror.h), even if that hub is frozen.
 *   2. A hub that has taken a site over reads the table again before it admits the site.
 *
 * `resume --hold` also takes the site over, and ends the pause only when the hold is in the etcd.
 *
 * Ownership: pauses_open() .. pauses_free(), which comes after the loop has ended.
 * Threads: the daemon's loop.  Calls to the etcd run in the loop's pool, one job at a time.
 * Limits: a command fails after PAUSES_COMMAND_MS. */
#ifndef SYNC_HUB_ETCD_PAUSES_H
#define SYNC_HUB_ETCD_PAUSES_H

#include "sync/host/pause.h"

#define PAUSES_COMMAND_MS 30000

struct hub_etcd;
struct pauses;

/* The calls to site ownership (site_ownership.h), which depends on the pauses. */
struct pauses_hooks {
	/* Starts to take a site over.  It is called repeatedly until this hub serves the site. */
	void (*take_over)(struct hub_etcd *etcd, const char *site);
	/* Called after each successful read of the table. */
	void (*on_read)(struct hub_etcd *etcd);
};

enum err pauses_open(struct hub_etcd *etcd, const struct pauses_hooks *hooks,
		     struct pauses **ret_pauses, char problem[SYNC_PROBLEM_BYTES]);
/* Call once a second. */
void pauses_tick(struct pauses *pauses);
/* Fails the commands that are in progress.  This function and the next accept NULL. */
void pauses_stop(struct pauses *pauses);
void pauses_free(struct pauses *pauses);

bool pauses_has(const struct pauses *pauses, const char *site);
/* Starts a new read of the table.  pauses_is_read() is true for the returned ticket once that read
 * has succeeded, and the hook on_read() is called then. */
uint64_t pauses_read(struct pauses *pauses);
bool pauses_is_read(const struct pauses *pauses, uint64_t ticket);

/* The request names its site, and is copied. */
void pauses_decide(struct pauses *pauses, const struct pause_request *request);

#endif
