/* SPDX-License-Identifier: Apache-2.0 */
/* lock.h - the handlers of Lock (lock.c) and Election (election.c, observe.c). */
#ifndef SHIM_RPC_LOCK_H
#define SHIM_RPC_LOCK_H

#include "shim/net/call.h"

#define LOCK_STATE_BYTES 512 /* the size of a call's state, for the method table */

void lock_lock(struct call *call, struct bytes message);
void lock_unlock(struct call *call, struct bytes message);

void election_campaign(struct call *call, struct bytes message);
void election_proclaim(struct call *call, struct bytes message);
void election_resign(struct call *call, struct bytes message);
void election_leader(struct call *call, struct bytes message);
void election_observe(struct call *call, struct bytes message);
void election_observe_writable(struct call *call);
void election_observe_end(struct call *call);

#endif
