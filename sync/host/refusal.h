/* SPDX-License-Identifier: Apache-2.0 */
/* refusal.h - whether the hub refuses this site until an operator acts.
 *
 * That is the case after LINK_REVOKED: the site is removed, replaced, unknown, a duplicate, or its
 * certificate expired too long ago.
 *
 * Threads: the daemon's loop. */
#ifndef SYNC_HOST_REFUSAL_H
#define SYNC_HOST_REFUSAL_H

#include "sync/host/daemon.h"

/* Takes the text of a `state` event of the links.  A permanent refusal is kept until the site
 * connects, so that another hub that is merely unreachable does not hide it. */
void refusal_note(struct sync_daemon *daemon, const char *text);
/* The cause and the remedy, in the hub's words; NULL if the site is not refused. */
const char *refusal_text(struct sync_daemon *daemon);

#endif
