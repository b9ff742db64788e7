/* SPDX-License-Identifier: Apache-2.0 */
/* member_view.h - makes the two members of a pair distinguishable in the member list.
 *
 * Both members often run with the same configuration file.  So in the list:
 *  - equal names get the member ID as a suffix;
 *  - the default peer URL is replaced by the member's replication addresses;
 *  - the other member is listed without the local client URLs that this member also has, because a
 *    client that used one would reach this member.
 * The list of a single server is unchanged.  Threads: the loop's.  Errors: NOMEM. */
#ifndef SHIM_RPC_MEMBER_VIEW_H
#define SHIM_RPC_MEMBER_VIEW_H

#include "shim/rpc/rpc_internal.h"

#define PEER_URL_DEFAULT "http://localhost:2380"

/* New strings are in the arena. */
enum err member_view_adjust(const struct rpc_server *server, struct arena *arena,
			    Etcdserverpb__Member *members, size_t count);

#endif
