/* SPDX-License-Identifier: Apache-2.0 */
/* site_ownership.h - which twins this hub serves, when the twins are in an etcd
 * (sync/mirror/mirror.h).
 *
 *   ELSEWHERE -- the site connects here, --> ACQUIRING -- loaded --> SERVING -- lost --> LEAVING
 *       ^        or no live hub serves it        :                                          :
 *       +------------- loading fails ------------+<--------------- DRAINING <---------------+
 *
 * Any number of hubs may share one etcd.  One hub at a time serves a site: the hub to which the
 * site connected last.  Only a site in the state SERVING has a working engine in the daemon's list.
 * A site that no hub has served yet stays ELSEWHERE until it gets a slot (admission.h).
 *
 * Threads: the daemon's loop, or the caller's thread before the loop runs. */
#ifndef SYNC_HUB_ETCD_SITE_OWNERSHIP_H
#define SYNC_HUB_ETCD_SITE_OWNERSHIP_H

#include "sync/hub/etcd/state.h"

#include <jansson.h>

extern const struct admission_hooks ownership_admission_hooks;

/* Call when a twin was added to the list of sites, or its entry has changed. */
void ownership_add(struct hub_etcd *etcd, const struct enrol_site *enrolled);
void ownership_remove(struct hub_etcd *etcd, const char *name);
/* Whether the twin is on the list.  ownership_next() iterates over the list, from NULL to NULL. */
bool ownership_has(struct hub_etcd *etcd, const char *name);
const char *ownership_next(struct hub_etcd *etcd, const char *name);
/* Counts the sites that this hub does not serve and that may have data: they have joined, or are in
 * `reported`. */
size_t ownership_count_absent(struct hub_etcd *etcd, const json_t *reported);
/* Whether a twin may connect to this hub now.  If not, why[] is the message for the site. */
bool ownership_admits(struct hub_etcd *etcd, char why[LINK_PROBLEM_BYTES]);
/* A link waits until its site is acquired, and its messages are queued.  Each of these functions
 * returns false for a link that does not wait. */
bool ownership_up(struct hub_etcd *etcd, struct link *link);
bool ownership_message(struct hub_etcd *etcd, const struct link *link, struct bytes message);
bool ownership_down(struct hub_etcd *etcd, const struct link *link);
/* Admits the waiting links of sites whose pause was checked after they were taken (pauses.h). */
void ownership_admit_checked(struct hub_etcd *etcd);
/* Starts to take the site over from the hub that serves it.  Call again until this hub serves
 * it. */
void ownership_take_over(struct hub_etcd *etcd, const char *name);
/* Takes over sites whose hub has disappeared, and notes which sites are not new. */
void ownership_take_orphans(struct hub_etcd *etcd);
void ownership_tick(struct hub_etcd *etcd);
/* Call after the loop has ended.  Completes the ops that engines are waiting for. */
void ownership_drain(struct hub_etcd *etcd);
void ownership_fini(struct hub_etcd *etcd);

#endif
