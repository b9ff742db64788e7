/* SPDX-License-Identifier: Apache-2.0 */
/* state.h - the state of a hub that keeps its twins in an etcd.  hub_etcd.h manages its lifecycle.
 *
 * Threads: the daemon's loop. */
#ifndef SYNC_HUB_ETCD_STATE_H
#define SYNC_HUB_ETCD_STATE_H

#include "shim/base/table.h"
#include "shim/store/scratch.h"
#include "sync/host/internal.h"
#include "sync/hub/etcd/admission.h"

#include <jansson.h>

struct hub_etcd {
	struct sync_daemon *daemon;
	/* These two are NULL without an etcd, and before hub_etcd_open(). */
	struct hub_membership *membership;
	struct pauses *pauses;
	/* The twins of all hubs; private to site_ownership.c.  The first twin creates the table. */
	struct list twins;
	struct table twins_by_name;
	struct list awaited;	    /* the twins that may have waiting links */
	struct reader_pool readers; /* of the engines of those twins */
	struct admission admission;
	/* Adds what only the layer above knows to a row of this hub's report (hub_peers.h). */
	void (*complete_row)(void *context, json_t *row);
	void *row_context;
};

#endif
