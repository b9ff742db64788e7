/* SPDX-License-Identifier: Apache-2.0 */
/* downgrade.h - the version that the server reports, which Maintenance.Downgrade changes.
 *
 * On a downgrade, etcd converts its data for the previous version.  kedge's snapshots are always
 * compatible with that version, so only the reported cluster and storage versions change, and they
 * change at once.  The server's own version stays, because kube-apiserver selects features by it.
 *
 * Threads: the loop.  Errors: none.  An unreadable record means that no downgrade is enabled. */
#ifndef SHIM_RPC_DOWNGRADE_H
#define SHIM_RPC_DOWNGRADE_H

#include "shim/rpc/cluster_record.h"

bool downgrade_is_enabled(struct cluster_record *record);
/* Returns the cluster and storage version as a static string, such as "3.7.0". */
const char *downgrade_version(struct cluster_record *record);

#endif
