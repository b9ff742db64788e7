/* SPDX-License-Identifier: Apache-2.0 */
/* version.h - what kedge is and which etcd it answers like.
 *
 * KEDGE_VERSION is that of the next release; tests/upgrade/build.sh names the commit of the last.
 * ETCD_API_VERSION is what /version and Status tell clients: kube-apiserver and kubeadm parse it,
 * so it stays plain semver and names the etcd release that kedge is compared with in its tests. */
#ifndef SHIM_BASE_VERSION_H
#define SHIM_BASE_VERSION_H

#define KEDGE_VERSION "0.7.0"
#define ETCD_API_VERSION "3.7.3"
#define ETCD_CLUSTER_VERSION "3.7.0"
#define ETCD_DOWNGRADE_VERSION "3.6.0" /* the one before, which must take kedge's snapshots */

#endif
