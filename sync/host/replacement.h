/* SPDX-License-Identifier: Apache-2.0 */
/* replacement.h - keeps k3s from starting on a replacement machine before its keys are restored.
 *
 * k3s lists the keys below /bootstrap when it starts.  If it finds none, it generates new CAs and
 * encryption keys, and can no longer read the site's Secrets.  So that list fails from the time at
 * which the machine joins with a token of `kedge site replace` until it is first in sync. */
#ifndef SYNC_HOST_REPLACEMENT_H
#define SYNC_HOST_REPLACEMENT_H

#include "shim/base/bytes.h"

struct sync_daemon;

/* The error for a Range from this key that finds nothing, or NULL.  Any thread. */
const char *replacement_why_incomplete(const char *data_dir, struct bytes key);
/* At a site, once a second on the sync loop. */
void replacement_tick(struct sync_daemon *daemon);

#endif
