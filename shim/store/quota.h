/* SPDX-License-Identifier: Apache-2.0 */
/* quota.h - checks whether the quota and the disk have room for a write. */
#ifndef SHIM_STORE_QUOTA_H
#define SHIM_STORE_QUOTA_H

#include "shim/base/err.h"

#include <stdbool.h>
#include <stdint.h>

struct store;

/* etcd's check before Put, Txn and LeaseGrant: file size + cost >= quota raises the alarm and
 * answers NO_SPACE.  So does a disk of which only the reserve is left (room.h), whatever the quota.
 * cost_bytes: 256 + key + value for a put, 64 for a grant, the dearer branch of a transaction. */
enum err store_quota_check(struct store *store, int64_t cost_bytes);
/* The same for what comes from other sites; it may take half of the reserve. */
enum err store_room_check(struct store *store);
/* Whether the disk has more than its reserve left. */
bool store_has_room(const struct store *store);

#endif
