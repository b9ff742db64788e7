/* SPDX-License-Identifier: Apache-2.0 */
/* readers.h - restricts clients to reading, by the common names of their certificates
 * (--client-cert-read-only-cn).  It serves clusters that use certificates but not etcd's users.
 *
 * Such clients may get, list and watch keys, and run health checks, which includes listing members
 * and alarms.  They may not take a snapshot, because it also holds the password hashes.
 *
 * Threads: the loop.  Errors: AUTH_DENIED. */
#ifndef SHIM_RPC_READERS_H
#define SHIM_RPC_READERS_H

#include "shim/net/call.h"

/* Call this before a request is routed. */
enum err readers_check(struct call *call, struct bytes message);

#endif
