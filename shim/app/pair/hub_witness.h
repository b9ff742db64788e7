/* SPDX-License-Identifier: Apache-2.0 */
/* hub_witness.h - a hub as the witness for its sites that are pairs, and a member's route to that
 * hub.  The hub keeps the same entries as `kedge witness`, in DATA_DIR/witness.
 *
 * A hub that is itself a pair discards its entries whenever its leader changes, because it does not
 * know the votes that the other member granted.  It grants no vote until a pair has registered
 * again.  Hubs on one etcd cluster act as one witness, and keep the entries there below
 * /sites.hub/witness/.  They discard them after a restore (sync/hub/etcd/restore_watch.h).
 *
 * Threads: see sync_witness_fn and witness_route_fn. */
#ifndef SHIM_APP_PAIR_HUB_WITNESS_H
#define SHIM_APP_PAIR_HUB_WITNESS_H

#include "shim/app/runtime/program.h"

/* Call it before sync_daemon_start().  It does nothing if this server is not a hub. */
enum err hub_witness_new(struct program *program);
/* Call it after sync's loop has ended.  It also closes a member's connection to its hub. */
void hub_witness_free(struct hub_witness *witness);

/* A witness_route_fn; context is the program. */
bool hub_witness_ask(void *context, struct bytes question, const atomic_bool *must_hurry,
		     struct buffer *answer, char *problem);

#endif
