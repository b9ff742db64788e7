/* SPDX-License-Identifier: Apache-2.0 */
/* pending_at_site.h - the part of `kedge pending` at a hub that concerns what a site holds. */
#ifndef SYNC_INSPECT_PENDING_AT_SITE_H
#define SYNC_INSPECT_PENDING_AT_SITE_H

#include "sync/inspect/internal.h"

/* Adds the lists "held-at-sites" and "decisions", unless they are empty. */
void pending_at_site_list(struct reply *reply);
/* Answers `pending approve --id` and `pending reject --id`. */
void pending_at_site_decide(struct reply *reply, bool rejects);
/* If the site holds the question's key, the reply fails with the remedy, and the result is true. */
bool pending_at_site_redirect(struct reply *reply);
/* Adds a note that --all has not covered the changes that the site holds. */
void pending_at_site_note(struct reply *reply);

#endif
