/* SPDX-License-Identifier: Apache-2.0 */
/* credentials.h - the certificates of etcdctl's flags in gRPC's form.  Internal to sync/etcd. */
#ifndef SYNC_ETCD_CREDENTIALS_H
#define SYNC_ETCD_CREDENTIALS_H

#include "sync/etcd/client.h"
#include "sync/link/libgrpc.h"

#include <time.h>

/* As they were read. */
struct certificate_files {
	struct timespec changed[3]; /* CA, certificate, key */
	int64_t until_s;	    /* the end of the certificate; 0: there is none */
};

/* Without a CA those of the system hold.  The result is the caller's to release. */
enum err etcd_credentials(const struct etcd_access *access, struct certificate_files *ret_files,
			  grpc_channel_credentials **ret, char problem[STORE_PROBLEM_BYTES]);
bool credentials_changed(const struct etcd_access *access, const struct certificate_files *files);
/* What an etcd has against a certificate that has ended it does not say. */
void credentials_words(const struct etcd_client *client, enum status status,
		       char problem[STORE_PROBLEM_BYTES]);

#endif
