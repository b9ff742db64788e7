/* SPDX-License-Identifier: Apache-2.0 */
/* kube_version.h - the Kubernetes version of a site, and a kube-apiserver that can serve it.
 *
 * A version is the minor number of Kubernetes 1; 0 means that it is not known.  An older API server
 * drops fields that it does not know, and a newer one writes objects that the site cannot read.
 * Threads: the main thread. */
#ifndef SYNC_TWIN_APISERVER_KUBE_VERSION_H
#define SYNC_TWIN_APISERVER_KUBE_VERSION_H

#include "shim/app/cli/invocation.h"
#include "sync/etcd/client.h"

/* Accepts "1.34" and "v1.34.2+k3s1". */
int kube_version_parse(const char *text);
/* Reads --emulated-version; 0 if it is absent.  Returns an exit status. */
int kube_version_of_flag(const struct invocation *call, int *ret_minor);

struct node_versions {
	int oldest;
	int newest;
};

/* Widens `versions` by the kubelets of a site. */
enum err kube_version_of_nodes(struct etcd_client *etcd, const char *site,
			       struct node_versions *versions, char problem[STORE_PROBLEM_BYTES]);

struct apiserver_binary {
	char path[PATH_MAX];
	int minor;
	int oldest_minor; /* that it can emulate */
};

/* Uses --kube-apiserver, else $KEDGE_KUBE_APISERVER, else kube-apiserver-1.WANTED or kube-apiserver
 * in $PATH.  Returns an exit status; errors go to stderr. */
int apiserver_binary_find(const struct invocation *call, int wanted_minor,
			  struct apiserver_binary *binary);
/* Prints how to install that version. */
void apiserver_binary_advise(int minor);
/* Prints only the commands of that advice. */
void apiserver_binary_print_download(int minor);

#endif
