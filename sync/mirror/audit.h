/* SPDX-License-Identifier: Apache-2.0 */
/* audit.h - finds writes of apiservers that this hub has not received, either because no hub served
 * the site or because the etcd watch omitted them, as some etcd releases did.  Internal to
 * sync/mirror.
 *
 * Threads: the worker that runs the mirror. */
#ifndef SYNC_MIRROR_AUDIT_H
#define SYNC_MIRROR_AUDIT_H

#include "sync/mirror/internal.h"

/* Compares all values in etcd at `revision` with those that the store has imported, and queues each
 * difference as an external write. */
enum err audit_find_missed(struct mirror *mirror, struct etcd_client *client, int64_t revision,
			   char problem[STORE_PROBLEM_BYTES]);

/* external_writes.c: whether the key is replicated, or was, so that the mirror must track it. */
bool external_is_tracked(const struct mirror *mirror, struct bytes key);

#endif
