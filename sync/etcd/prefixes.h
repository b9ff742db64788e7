/* SPDX-License-Identifier: Apache-2.0 */
/* prefixes.h - deletes all keys with some prefixes in one transaction.
 *
 * Threads and errors: as in client.h. */
#ifndef SYNC_ETCD_PREFIXES_H
#define SYNC_ETCD_PREFIXES_H

#include "sync/etcd/client.h"

#define PREFIXES_MAX 4
#define PREFIX_BYTES_MAX 255

struct prefix_deletion {
	const char *prefixes[PREFIXES_MAX]; /* each ends with a slash; NULL ends the list */
	struct bytes guard;		    /* nothing is deleted unless this key ... */
	int64_t guard_revision;		    /* ... was last written at this revision */
};

enum status etcd_delete_prefixes(struct etcd_client *client, const struct prefix_deletion *deletion,
				 bool *ret_done, char problem[STORE_PROBLEM_BYTES]);

#endif
