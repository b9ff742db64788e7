/* SPDX-License-Identifier: Apache-2.0 */
/* slice_request.h - runs the slices of an engine's scans between the other work of the sync loop.
 *
 * Threads: the sync loop. */
#ifndef SYNC_HOST_SLICE_REQUEST_H
#define SYNC_HOST_SLICE_REQUEST_H

#include "sync/host/site.h"

/* Implements engine_host.request_slice.  Without memory, or before the site's timer runs, the scan
 * continues at the next tick. */
void slice_request_post(void *context);
void slice_request_cancel(struct sync_site *site);

#endif
