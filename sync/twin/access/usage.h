/* SPDX-License-Identifier: Apache-2.0 */
/* usage.h - records the use of pod access in the audit trail and in counters.
 *
 * Each request has one entry with its outcome.  A session that started has another at its end.
 * Threads: the sync loop. */
#ifndef SYNC_TWIN_ACCESS_USAGE_H
#define SYNC_TWIN_ACCESS_USAGE_H

#include "shim/base/audit.h"
#include "sync/twin/access/channel.h"

struct access_counters {
	int64_t open;
	int64_t started;
	int64_t refused;
	int64_t sent_bytes; /* These two count the sessions that have ended. */
	int64_t received_bytes;
};

/* The caller sets the fields up to `process`. */
struct access_usage {
	struct access_counters *counters;
	char user[AUDIT_USER_BYTES];
	char source[LINK_ADDRESS_BYTES];
	const char *authenticated_by;
	bool summarizes_refusals; /* while access is off, so that no hub floods the trail */
	pid_t process;
	enum access_verb verb;
	char object[400];  /* SITE/NAMESPACE/POD */
	char detail[1024]; /* the container and the parameters */
};

void access_usage_describe(struct access_usage *usage, const char *site,
			   const struct access_request *request);
void access_usage_refused(const struct access_usage *usage, const struct access_error *error);
void access_usage_started(const struct access_usage *usage);
/* For a session that was never accepted, this records a refusal.  `error` may be NULL. */
void access_usage_ended(const struct access_usage *usage, const struct access_session *session,
			const struct access_error *error);

#endif
