/* SPDX-License-Identifier: Apache-2.0 */
/* apiserver_audit.h - turns the audit events of an API server into entries of shim/base/audit.h.
 *
 * Kubernetes' events contain values even at the level Metadata: the arguments of exec are in the
 * URI, and a validation error quotes the field.  So the API server sends its events to this
 * process, which keeps only names.  A full disk drops entries, and delays no request.
 * Ownership: apiserver_audit_start() .. apiserver_audit_stop(), also if the first fails.
 * Threads: the main thread; a thread of this module reads the events.  Limits: one event is in
 * memory at a time.  Errors: an exit status; the message goes to stderr. */
#ifndef SYNC_TWIN_APISERVER_APISERVER_AUDIT_H
#define SYNC_TWIN_APISERVER_APISERVER_AUDIT_H

#include "sync/twin/apiserver/apiserver_port.h"

#include <pthread.h>
#include <stdio.h>

struct apiserver_audit {
	/* The caller sets these.  Without --audit-log-path, entries go to the first directory that
	 * is not NULL, or else nowhere. */
	const char *site;	  /* NULL: the fleet */
	const char *own_agent;	  /* the User-Agent of requests that are not recorded */
	const char *dir;	  /* for audit.log */
	const char *hub_data_dir; /* for the hub's audit trail */
	struct apiserver_front front;

	FILE *events;  /* NULL: no log is kept */
	int output_fd; /* the API server's standard output, if there are `events` */
	pthread_t thread;
};

extern const char apiserver_audit_policy[];

int apiserver_audit_start(struct apiserver_audit *audit, const struct invocation *call);
/* Records the events that are still waiting, so stop the API server first. */
void apiserver_audit_stop(struct apiserver_audit *audit);

#endif
