/* SPDX-License-Identifier: Apache-2.0 */
/* command_audit.h - carries the audit entry of a `kedge fleet` command to the hub's trail.
 *
 * Such a command is only a client of the store, so it writes its entry to a key.  A hub with its
 * own store records the entry when it is written.  Of the hubs on an etcd, the one that deletes the
 * key records it.
 * Threads: the client's.
 * Limits: a command deletes the oldest keys beyond COMMAND_AUDIT_KEYS_MAX. */
#ifndef SYNC_HUB_ETCD_COMMAND_AUDIT_H
#define SYNC_HUB_ETCD_COMMAND_AUDIT_H

#include "shim/base/audit.h"
#include "sync/etcd/client.h"

#define COMMAND_AUDIT_KEYS_MAX 1000

/* Stores the entry in the name of this process's user and host. */
bool command_audit_leave(struct etcd_client *etcd, const struct audit_entry *entry,
			 char problem[STORE_PROBLEM_BYTES]);
/* Records and deletes some entries.  After a failure, they remain for the next call. */
void command_audit_take(struct etcd_client *etcd);

/* Returns the value if the op is the write of command_audit_leave(), and otherwise nothing. */
struct bytes command_audit_value_of(const struct op *op);
/* Records a value, with what is known about its writer.  Returns false if it is malformed. */
bool command_audit_put(struct bytes value, const struct audit_entry *writer);

#endif
