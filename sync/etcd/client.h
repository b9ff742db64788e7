/* SPDX-License-Identifier: Apache-2.0 */
/* client.h - calls to an etcd, or to what speaks its API: one at a time, each waited for.
 *
 * Endpoints are tried in their order.  Until one has answered, each is tried once; afterwards a
 * call that finds nobody is repeated at the next, for ETCD_PATIENCE_MS, so a restart of the etcd
 * or a break of the network interrupts nothing.  So only what may be done twice is sent through
 * here.
 * Ownership: etcd_client_new() .. etcd_client_free(); an answer is the client's and stays until its
 * next call.  Threads: one at a time.
 * Errors: gRPC's status, and words in `problem`, with what mends it where that is known. */
#ifndef SYNC_ETCD_CLIENT_H
#define SYNC_ETCD_CLIENT_H

#include "shim/base/bytes.h"
#include "shim/base/err.h"
#include "shim/store/store.h"

#include <protobuf-c/protobuf-c.h>

#define ETCD_ENDPOINTS_MAX 16
#define ETCD_PEM_BYTES_MAX (1024 * 1024) /* of a file with certificates */
#define ETCD_DIAL_MS 10000		 /* for the first answer of an endpoint */
#define ETCD_CALL_MS 120000		 /* for a page of some MiB over a slow network */
#define ETCD_PATIENCE_MS 60000		 /* for an etcd that answered before */

/* As etcdctl's flags; NULL where one is not given.  The texts outlive the client. */
struct etcd_access {
	const char *endpoints; /* HOST:PORT, http://, https:// or unix://, with commas between */
	const char *ca_file;
	const char *certificate_file;
	const char *key_file;
	const char *user;     /* where the etcd has users, and does not know them by certificates */
	const char *password; /* NULL: it may stand behind the user's name and a colon */
};

struct etcd_client;

/* Certificates are looked at here, for gRPC does not say what is wrong with them.  Files that
 * change later are read again when an endpoint does not answer.
 * A client with a TLS endpoint enables TLS 1.2 for all of gRPC in this process, so a process that
 * dials a hub must not create one. */
enum err etcd_client_new(const struct etcd_access *access, struct etcd_client **ret_client,
			 char problem[STORE_PROBLEM_BYTES]);
void etcd_client_free(struct etcd_client *client);

/* For others than who waits at a terminal, who is told soon of an endpoint that never answered.
 * call_ms: for one answer; then the next is asked.  again_ms: for how long a call goes on when
 * nobody answers. */
struct etcd_patience {
	int64_t call_ms;
	int64_t again_ms;
};

void etcd_client_be_patient(struct etcd_client *client, const struct etcd_patience *patience);

/* The endpoint that answered last. */
const char *etcd_client_name(const struct etcd_client *client);

enum status etcd_call(struct etcd_client *client, const char *method,
		      const ProtobufCMessage *request, struct bytes *ret_answer,
		      char problem[STORE_PROBLEM_BYTES]);

#endif
