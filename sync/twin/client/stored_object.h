/* SPDX-License-Identifier: Apache-2.0 */
/* stored_object.h - updates one Kubernetes object in the hub's store as an API server does: by
 * compare-and-swap, and again if another client wrote in between.
 *
 * Threads: the client's.  Errors: described in `problem`. */
#ifndef SYNC_TWIN_CLIENT_STORED_OBJECT_H
#define SYNC_TWIN_CLIENT_STORED_OBJECT_H

#include "sync/etcd/client.h"
#include "sync/kube/object.h"

/* `old` is empty if the key does not exist.  If `value` stays empty, nothing is written. */
typedef enum err stored_object_fn(void *context, const struct kube_birth *birth, struct bytes old,
				  struct buffer *value);

enum err stored_object_update(struct etcd_client *etcd, const char *key, stored_object_fn *make,
			      void *context, char problem[STORE_PROBLEM_BYTES]);

#endif
