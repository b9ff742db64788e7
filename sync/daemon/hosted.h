/* SPDX-License-Identifier: Apache-2.0 */
/* hosted.h - the sites of a hub that keeps them in an etcd (sync/mirror/mirror.h).
 *
 *   ELSEWHERE --- it links to this hub ---> TAKING --- read ---> HERE --- lost ---> LEAVING ---+
 *       ^       or no living hub has it       |                                               |
 *       +---------- it cannot be read --------+<----------------------------------------------+
 *
 * Any number of hubs may have one etcd.  Each site is at the one that it linked to last, and at a
 * time at one alone.  Only a site that is HERE has an engine, and is in the daemon's list.
 *
 * Threads: the loop's, and before it runs. */
#ifndef SYNC_DAEMON_HOSTED_H
#define SYNC_DAEMON_HOSTED_H

#include "sync/daemon/internal.h"

#include <jansson.h>

/* When the hub's folder is open. */
enum err hosted_open(struct sync_daemon *daemon, char problem[SYNC_PROBLEM_BYTES]);
/* Of the list of sites: one that is new, or otherwise than before. */
void hosted_add(struct sync_daemon *daemon, const struct enrol_site *enrolled);
void hosted_remove(struct sync_daemon *daemon, const char *name);
/* Whether it is on the list; and all of it, from NULL to NULL. */
bool hosted_has(struct sync_daemon *daemon, const char *name);
const char *hosted_next(struct sync_daemon *daemon, const char *name);
/* Counts the sites that are not here and may have data: they have joined, or are in `reported`. */
size_t hosted_count_absent(struct sync_daemon *daemon, const json_t *reported);
/* Whether a site that is not here may link; else why[] tells it. */
bool hosted_admits(struct sync_daemon *daemon, char why[LINK_PROBLEM_BYTES]);
/* Its link waits until the site was taken, and what it says meanwhile with it.  Each is false of a
 * link that does not wait. */
bool hosted_up(struct sync_daemon *daemon, struct link *link);
bool hosted_message(struct sync_daemon *daemon, const struct link *link, struct bytes message);
bool hosted_down(struct sync_daemon *daemon, const struct link *link);
/* Admits the waiting links of sites whose pause was checked after they were taken (pauses.h). */
void hosted_admit_checked(struct sync_daemon *daemon);
/* Starts to take the site over from the hub that serves it.  Call again until the site is here. */
void hosted_take_over(struct sync_daemon *daemon, const char *name);
void hosted_tick(struct sync_daemon *daemon);
/* After the loop has ended: what engines wait for is answered. */
void hosted_rest(struct sync_daemon *daemon);
void hosted_fini(struct sync_daemon *daemon);

#endif
