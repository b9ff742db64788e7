/* SPDX-License-Identifier: Apache-2.0 */
/* recovery.h - the hub's part in repairing a restored list of sites (sync/enrol/recovery.h).
 *
 * Threads: the daemon's loop. */
#ifndef SYNC_HUB_RECOVERY_H
#define SYNC_HUB_RECOVERY_H

#include "sync/core/engine/engine.h"
#include "sync/enrol/recovery.h"
#include "sync/host/daemon.h"

struct problems;
struct sync_conn;
struct sync_hub;

/* What a site must repeat after an error of its disk.  A connection can last for months, so the
 * site does not wait for the next one. */
struct revocations_retry {
	int64_t from_ms, pause_ms;
	bool is_unsent;
	char problem[ENROL_PROBLEM_BYTES]; /* of the latest failure */
	size_t unstored_size;
	uint8_t unstored[REVOCATIONS_BYTES_MAX];
};

/* Appends the revocations that an engine sends to its peer, at a hub or at a site. */
void recovery_write_revocations(struct sync_hub *hub, struct buffer *revocations);
/* Handles the revocations that a peer has sent.  Returns false if the peer must not sync now. */
bool recovery_handle_revocations(struct sync_hub *hub, struct sync_conn *conn,
				 struct bytes revocations);
/* At a hub: sends new revocations to all connected sites. */
void recovery_tick(struct sync_hub *hub);
/* At a site: repeats a failed read or write of the revocations. */
void recovery_site_tick(struct sync_hub *hub);
void recovery_add_problem(const struct sync_hub *hub, struct problems *problems);
/* At a hub whose etcd was restored: puts a site back on the list. */
void recovery_rejoin(struct sync_hub *hub, const struct enrol_certified *certified);

/* Returns when a restore of the hubs' etcd was noticed, or 0 if none waits for confirmation. */
int64_t recovery_restored_s(struct sync_hub *hub);

/* `kedge site confirm-restore`.  problem: NULL if it succeeded.  was_open: there was a restore to
 * confirm.  The callback may come from within the call. */
typedef void recovery_confirmed_fn(void *context, const char *problem, bool was_open);
void recovery_confirm(struct sync_hub *hub, recovery_confirmed_fn *done, void *context);

#endif
