/* SPDX-License-Identifier: Apache-2.0 */
/* way.h - decides whether a request runs now, waits, or goes to the leader.  route.c acts on the
 * decision.  Threads: the loop. */
#ifndef SHIM_RPC_WAY_H
#define SHIM_RPC_WAY_H

#include "shim/rpc/rpc_internal.h"

enum way { WAY_RUN, WAY_HOLD, WAY_ASK, WAY_FORWARD };

enum way way_choose(struct call *call, enum rpc_answers answers);
/* A malformed RangeRequest counts as serializable, so that the local handler rejects it. */
bool way_is_serializable(struct bytes message);

#endif
