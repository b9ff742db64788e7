/* SPDX-License-Identifier: Apache-2.0 */
/* twin_content.h - reads the facts about a twin that decide whether an API server may use it.
 *
 * Threads: the client's.  Errors: described in `problem`. */
#ifndef SYNC_TWIN_APISERVER_TWIN_CONTENT_H
#define SYNC_TWIN_APISERVER_TWIN_CONTENT_H

#include "sync/etcd/client.h"

/* Fails for an empty twin, in which an API server would create a cluster that belongs to no
 * site. */
enum err twin_content_check(struct etcd_client *etcd, const char *site,
			    char problem[STORE_PROBLEM_BYTES]);
/* Judges by the first Secret. */
enum err twin_content_is_encrypted(struct etcd_client *etcd, const char *site,
				   bool *ret_is_encrypted, char problem[STORE_PROBLEM_BYTES]);

#endif
