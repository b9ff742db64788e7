/* SPDX-License-Identifier: Apache-2.0 */
/* members.h - what etcd's flags say of a cluster, to a server that is one by itself.
 *
 * Manifests for an etcd of three start three programs with a common --initial-cluster.  Each of
 * them would make a store of its own, and behind one service every client would meet another one.
 * So such a start makes no new store; one that has its data serves, for a flag may be left over
 * from an etcd.  The same holds for members that are to be found, and for a store that is said to
 * exist and is not there. */
#ifndef SHIM_APP_SERVE_MEMBERS_H
#define SHIM_APP_SERVE_MEMBERS_H

#include "shim/app/config/config.h"

/* Whether these options speak against a new store; then `why` says so, and what to do. */
bool members_refuse(const struct config *config, char *why, size_t why_bytes);
/* Of a store that was there all the same. */
void members_warn(const struct config *config);

#endif
