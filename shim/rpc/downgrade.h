/* SPDX-License-Identifier: Apache-2.0 */
/* downgrade.h - what a server tells of its version, which Maintenance.Downgrade changes.
 *
 * An etcd that is told to downgrade makes its data fit for the version before.  What kedge hands to
 * an etcd, a snapshot, always is; so only the versions of cluster and storage change, at once.  The
 * server's own stays, by which kube-apiserver decides what it may ask.
 * Threads: the loop's.  Errors: none; where the record cannot be read there is no downgrade. */
#ifndef SHIM_RPC_DOWNGRADE_H
#define SHIM_RPC_DOWNGRADE_H

#include "shim/rpc/cluster_record.h"

bool downgrade_is_enabled(struct cluster_record *record);
/* Of cluster and storage, "3.7.0"; a constant. */
const char *downgrade_version(struct cluster_record *record);

#endif
