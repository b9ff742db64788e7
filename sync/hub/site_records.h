/* SPDX-License-Identifier: Apache-2.0 */
/* site_records.h - a small durable JSON object for each site, which all hubs share.
 *
 * The records are in the hub's store, which a pair replicates, or in the hubs' etcd
 * (etcd/shared_records.h).  Each hub has a copy in memory, which follows the writes of other hubs
 * within seconds.  The record of a site is deleted when the site is removed.
 *
 * The members "cluster" and "written-ms" belong to this module, "machines" to site_reports.h, and
 * "hub-addresses" to advertise.h.
 *
 * Ownership: site_records_open(), site_records_stop(), and site_records_free() after the loop.
 * Threads: the daemon's loop, which never waits for a write. */
#ifndef SYNC_HUB_SITE_RECORDS_H
#define SYNC_HUB_SITE_RECORDS_H

#include "shim/base/problem.h"

#include <jansson.h>
#include <stdbool.h>

struct site_records;
struct sync_hub;

/* Returns the record, or NULL.  It is valid until the caller returns to the loop. */
const json_t *site_records_get(const struct sync_hub *hub, const char *site);
/* False while the copy may be incomplete, because the hub cannot read its etcd. */
bool site_records_are_known(const struct sync_hub *hub);

struct site_record_update {
	/* Changes a private copy of the record, or returns false with the reason.  If another hub
	 * has changed the record first, the function is called again with the newer record. */
	bool (*edit)(void *context, json_t *record, char problem[PROBLEM_BYTES]);
	/* Called once, possibly before site_records_update() returns.  If problem is NULL, the last
	 * edit is durable.  After a failed write, it may or may not be. */
	void (*done)(void *context, const char *problem);
	void *context;
};

/* Changes the record of a listed site atomically.  The arguments are copied. */
void site_records_update(struct sync_hub *hub, const char *site,
			 const struct site_record_update *update);

enum err site_records_open(struct sync_hub *hub, char problem[PROBLEM_BYTES]);
void site_records_tick(struct site_records *records); /* once a second */
void site_records_stop(struct site_records *records); /* fails the updates that wait */
void site_records_free(struct site_records *records);

#endif
