/* SPDX-License-Identifier: Apache-2.0 */
/* site_labels.h - a copy of the labels of the fleet's Site objects, for the status page.
 *
 * The objects are in the hub's store, or in the etcd of hubs that share one.  A thread reads them
 * every minute, and every few seconds while the page is in use, so no request waits for etcd.
 *
 * Ownership: site_labels_start() .. site_labels_stop(); the store and `etcd` outlive that.
 * Threads: one thread calls site_labels_update() and reads the result. */
#ifndef SHIM_APP_STATUS_SITE_LABELS_H
#define SHIM_APP_STATUS_SITE_LABELS_H

#include "shim/base/ticker.h"
#include "sync/etcd/client.h"

#include <jansson.h>

struct site_labels {
	/* The result.  After a failed read, `by_site` keeps the previous labels. */
	json_t *by_site; /* an object of labels for each name; NULL or empty without a fleet */
	char problem[STORE_PROBLEM_BYTES]; /* why labels are missing or out of date, or "" */
	int64_t woken_ns;

	_Atomic(struct label_reading *) latest; /* belongs to the thread that takes it out */
	struct ticker ticker;
	struct store *store;
	const struct etcd_access *etcd;
	struct etcd_client *client;
};

/* `labels` must be zeroed.  If `etcd` is NULL, the objects are in the store. */
enum err site_labels_start(struct site_labels *labels, struct store *store,
			   const struct etcd_access *etcd);
/* Takes over the latest result, and requests another.  Does nothing before the start. */
void site_labels_update(struct site_labels *labels);
void site_labels_stop(struct site_labels *labels);

#endif
