/* SPDX-License-Identifier: Apache-2.0 */
/* identity_sync.h - keeps the sync identity equal at both members: keys, certificates and the list
 * of sites (sync/enrol/identity_bundle.h).
 *
 *     follower   request ------------>   leader
 *                <------------ bundle    and again within a second of each change
 *                stored ------------->   with the changes that the leader lacks, if any
 *                bundle ------------->   if an operator ran `kedge join` at the follower
 *
 * A change at the leader is sent before a switchover completes.  If the identities differ when the
 * members connect, the leader's wins, unless the leader has none or the follower has just joined a
 * hub (sync/enrol/pair_joined.h).  A former leader also keeps its unconfirmed changes
 * (sync/enrol/bundle_base.h).  Only the follower merges, and the leader takes the result only if
 * its own files have not changed meanwhile.
 *
 * A member restarts to use a new identity.  If it has clients, it first lets its peer restart and
 * catch up, because Kubernetes exits if outages in a row keep it from renewing a leader lease.
 *
 * Threads: the pair's, except for identity_sync_describe_error().
 * Errors: are logged and reported at both members, and the exchange is repeated. */
#ifndef SHIM_APP_PAIR_IDENTITY_SYNC_H
#define SHIM_APP_PAIR_IDENTITY_SYNC_H

#include "shim/base/buffer.h"
#include "shim/base/problem.h"
#include "shim/pair/election/election.h"
#include "shim/pair/transport/transport.h"

#define IDENTITY_ERROR_BYTES (PROBLEM_BYTES + 128)

struct identity_sync;

enum err identity_sync_new(const char *data_dir,
			   struct identity_sync **ret_sync); /* keeps the path */
void identity_sync_open(struct identity_sync *sync,
			struct transport *transport); /* before the pair starts */
void identity_sync_free(struct identity_sync *sync);  /* after the pair has stopped */

void identity_sync_role(struct identity_sync *sync, enum pair_role role);
/* Call it before the other member is replaced.  It stores a new key for the site, and exchanges no
 * identity until the process restarts, because the old member can connect until then. */
enum err identity_sync_exclude_peer(struct identity_sync *sync, char problem[PROBLEM_BYTES]);
/* Call it every second.  True: the process must hand over its role and restart. */
bool identity_sync_tick(struct identity_sync *sync);
/* Whether either member cannot read or store its files.  The text is a sentence, or is empty. */
bool identity_sync_describe_error(struct identity_sync *sync, char ret_text[IDENTITY_ERROR_BYTES]);
/* For TRANSPORT_IDENTITY. */
struct transport_receiver identity_sync_receiver(struct identity_sync *sync);

#endif
