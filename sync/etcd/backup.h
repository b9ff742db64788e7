/* SPDX-License-Identifier: Apache-2.0 */
/* backup.h - downloads the database of a running etcd, as `etcdctl snapshot save` does.
 *
 * Threads and errors: as in client.h. */
#ifndef SYNC_ETCD_BACKUP_H
#define SYNC_ETCD_BACKUP_H

#include "sync/etcd/client.h"

/* Whether etcd has users or roles.  PERMISSION_DENIED means that it has, and that this client may
 * not list them. */
enum status etcd_has_users(struct etcd_client *client, bool *ret_has,
			   char problem[STORE_PROBLEM_BYTES]);

struct backup_taker {
	/* Receives the next bytes, which are valid during the call.  An error ends the download. */
	enum err (*piece)(void *context, struct bytes piece);
	void *context;
};

/* Downloads the whole snapshot from the endpoint that answered last, without retries. */
enum status etcd_backup(struct etcd_client *client, const struct backup_taker *taker,
			char problem[STORE_PROBLEM_BYTES]);

#endif
