/* SPDX-License-Identifier: Apache-2.0 */
/* account.h - logs a client in to an etcd that has authentication enabled.  Internal to sync/etcd.
 *
 * Each call carries a token instead of the name and password.  The token expires after some minutes
 * without use, and whenever etcd's users change.  The client then logs in again. */
#ifndef SYNC_ETCD_ACCOUNT_H
#define SYNC_ETCD_ACCOUNT_H

#include "sync/etcd/client.h"

#include <grpc/grpc.h>

/* Logs in at the client's current endpoint.  Also returns OK if etcd has no users, or if no user
 * name is configured. */
enum status account_log_in(struct etcd_client *client, char problem[STORE_PROBLEM_BYTES]);
/* Returns whether the call failed because it needs a new token.  If so, the old token is
 * discarded. */
bool account_needs_login(struct etcd_client *client, enum status status, const char *problem);
/* Returns the number of metadata entries, 0 or 1.  The caller must release the entry's value. */
size_t account_metadata(const struct etcd_client *client, grpc_metadata *ret_metadata);
void account_forget(struct etcd_client *client);

#endif
