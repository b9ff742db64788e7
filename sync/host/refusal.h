/* SPDX-License-Identifier: Apache-2.0 */
/* refusal.h - whether the hub refuses this site until an operator acts.
 *
 * A hub sends every refusal with the same status and a text.  In all releases, the text of a
 * permanent refusal (removed, replaced, unknown, duplicate, expired) names the command that issues
 * a new token.  The text of a temporary refusal (starting, paused, handing over) must not.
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
