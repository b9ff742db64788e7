/* SPDX-License-Identifier: Apache-2.0 */
/* cluster_facts.h - what a data directory shows about the Kubernetes cluster that it stores.
 *
 * A child process reads the directory while its server runs.  Twins are ignored.
 * Ownership: the result is one value, without pointers.  Threads: the caller must be the only one.
 * Limits: further encryption keys than CLUSTER_KEYS_MAX are ignored. */
#ifndef DEPLOY_MACHINE_DOCTOR_CLUSTER_FACTS_H
#define DEPLOY_MACHINE_DOCTOR_CLUSTER_FACTS_H

#include "deploy/machine/doctor/service_user.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CLUSTER_KEYS_MAX 8
#define CLUSTER_SAMPLE_BYTES 32 /* an initialization vector and one AES block */
#define K3S_TOKEN_HASH_DIGITS 12

/* An encrypted value begins with "k8s:enc:PROVIDER:VERSION:NAME:". */
struct cluster_key {
	char provider[16];
	char name[128];
	uint8_t sample[CLUSTER_SAMPLE_BYTES]; /* the start of one ciphertext */
	int64_t objects;
};

struct cluster_facts {
	bool has_nodes;
	int64_t restored;    /* the revision of the snapshot that was last restored, or 0 */
	bool has_api_server; /* one has written to this store, and not only before that restore */
	char k3s_token_hash[K3S_TOKEN_HASH_DIGITS + 1]; /* of the key /bootstrap/HASH, or "" */
	struct cluster_key keys[CLUSTER_KEYS_MAX];
	size_t key_count;
	int64_t compressed_objects;
	bool has_own_node;
	char node_address[64];	 /* the first InternalIP of that Node, or "" */
	bool has_wrong_password; /* according to the newest Event about its k3s node password */
	char other_server[256];	 /* the name of another Node of the control plane, or "" */
};

/* `node_name` names the Node of this machine, and may be NULL.  The child runs as `user`, unless
 * that is NULL.
 * Returns false if the directory cannot be read, or not within 15 seconds. */
bool cluster_facts_read(const char *data_dir, const char *node_name,
			const struct service_user *user, struct cluster_facts *ret_facts);

/* The first InternalIP of a Node, or "". */
const char *node_internal_address(const json_t *node);

#endif
