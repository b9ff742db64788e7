/* SPDX-License-Identifier: Apache-2.0 */
/* kube_api.h - requests to the Kubernetes API server of this machine.
 *
 * The requests use a client certificate of k3s, RKE2, k0s or kubeadm, which only root can read.
 * Ownership: a plain value.  Threads: any.  A request fails if the server is silent for 4 s. */
#ifndef DEPLOY_MACHINE_DOCTOR_KUBE_API_H
#define DEPLOY_MACHINE_DOCTOR_KUBE_API_H

#include "deploy/machine/system/k3s.h"

#include <jansson.h>

#define KUBE_API_WHY_BYTES 160

struct kube_api {
	const char *unit; /* the service that runs the API server */
	char host[HOST_VALUE_BYTES];
	char port[HOST_VALUE_BYTES];
	char ca_file[K3S_PATH_BYTES];
	char cert_file[K3S_PATH_BYTES];
	char key_file[K3S_PATH_BYTES];
	void (*before_handshake)(void); /* see https_request.h */
};

/* The files need not exist. */
void kube_api_of_k3s(const struct k3s_server *k3s, struct kube_api *api);
/* Returns false unless this machine has a control plane of kubeadm or k0s. */
bool kube_api_of_other(struct kube_api *api);

/* Asks the server for /readyz.  `why` becomes "", or the cause of a failure. */
bool kube_api_is_ready(const struct kube_api *api, char why[KUBE_API_WHY_BYTES]);
/* Returns the response, which the caller releases, or NULL. */
json_t *kube_api_get(const struct kube_api *api, const char *target);

struct kube_call {
	const char *method; /* see https_request.h */
	const char *target;
	const json_t *body; /* or NULL */
};

/* Returns the HTTP status, or 0.  On success, `ret_json` gets the response if it is set. */
int kube_api_send(const struct kube_api *api, const struct kube_call *call, json_t **ret_json);

struct ready_servers {
	size_t count;
	bool has_node;
};

/* Counts the Nodes of the control plane that are ready, and looks for `node` among them. */
struct ready_servers kube_api_ready_servers(const struct kube_api *api, const char *node);

#endif
