/* SPDX-License-Identifier: Apache-2.0 */
/* events.h - Kubernetes Events on objects that two sides wrote apart, where --sync-events is on.
 *
 * Each side writes its own, for its own clients; they never travel (sync/core/rules).  They are
 * kept for an hour, by a lease.  Bounded: EVENTS_WAITING_MAX conflicts wait, EVENTS_PER_SECOND are
 * told; what is beyond is counted, and `kedge conflicts list` has all.
 *
 * Threads: the loop's. */
#ifndef SYNC_HOST_EVENTS_H
#define SYNC_HOST_EVENTS_H

#include "shim/base/list.h"
#include "sync/enrol/name.h"
#include "sync/host/object_write.h"
#include "sync/kube/event.h"

struct sync_daemon;
struct daemon_site;

#define EVENT_KEY_BYTES (4 * KIB)

struct events {
	bool is_on;
	struct list waiting;
	size_t waiting_count;
	unsigned left; /* of this second's */
	uint64_t written;
	uint64_t dropped;
	bool is_granting;
	bool is_owed;  /* the last one was not written for want of room, or of a lease */
	int64_t lease; /* 0: none */
	int64_t granted_ms;
	struct op grant;
	struct loop_task granted;
	struct object_write write;
	struct buffer value;
	char key[EVENT_KEY_BYTES];
};

void events_init(struct events *events, bool is_on);
void events_fini(struct events *events);
void events_add(struct sync_daemon *daemon, const char *site, struct bytes key);
void events_tick(struct sync_daemon *daemon);

#endif
