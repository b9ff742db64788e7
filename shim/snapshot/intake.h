/* SPDX-License-Identifier: Apache-2.0 */
/* intake.h - a new data folder from keys that another store holds: what `kedge import` writes into.
 *
 * Keys come with the revisions, versions and leases that they have there, and keep them, so that
 * what clients remember of an object still holds.  History stays behind: each key has one version,
 * and all revisions up to the one that the store begins at count as compacted.
 * An import that is cut off begins anew: the revision that it read may be compacted by then.
 * (`etcdctl make-mirror` gives new revisions and no leases; Maintenance.Snapshot needs room for a
 * second copy, and servers other than etcd send other files.)
 * Ownership: intake_open() .. new_data_fini(), which leaves nothing behind of a folder that was
 * not finished; what is given is copied.  Threads: one.  Memory: some MiB, however much comes.
 * Errors: in words in `problem`. */
#ifndef SHIM_SNAPSHOT_INTAKE_H
#define SHIM_SNAPSHOT_INTAKE_H

#include "shim/store/files/new_data.h"
#include "shim/store/store.h"

/* Where an import into this folder was cut off before, what was left of it is gone: found_part. */
enum err intake_open(struct new_data *data, const char *data_dir,
		     char problem[STORE_PROBLEM_BYTES]);

/* In any order, each key once. */
enum err intake_key(struct new_data *data, const struct kv *kv, char problem[STORE_PROBLEM_BYTES]);
enum err intake_lease(struct new_data *data, int64_t id, int64_t ttl_seconds,
		      char problem[STORE_PROBLEM_BYTES]);
/* After the last one.  Leases that keys name and nobody gave ended at the source meanwhile: they
 * get the shortest time, and end soon here as well.  used_only: drops those that no key names.
 * Gives how many there are. */
enum err intake_settle_leases(struct new_data *data, bool used_only, int64_t *ret_leases,
			      char problem[STORE_PROBLEM_BYTES]);

/* The record of users, see shim/auth/users.h. */
enum err intake_users(struct new_data *data, struct bytes record,
		      char problem[STORE_PROBLEM_BYTES]);

/* Reads all keys from the file that was written, checksums verified. */
typedef void intake_fn(void *context, const struct kv *kv);
enum err intake_read_back(struct new_data *data, intake_fn *fn, void *context,
			  char problem[STORE_PROBLEM_BYTES]);

/* Gives the folder its database; bump as in store_snapshot_restore().  ret_head: the revision at
 * which it begins. */
enum err intake_finish(struct new_data *data, int64_t source_revision, int64_t bump,
		       int64_t *ret_head, char problem[STORE_PROBLEM_BYTES]);

#endif
