/* SPDX-License-Identifier: Apache-2.0 */
/* cluster_record.h - what clients have changed of the cluster: peer URLs, a downgrade.
 *
 * It is one record of the store, like that of users: it is written by a commit, goes to the other
 * box of a pair and into snapshots, and a kedge that does not know it leaves it alone.  The loop
 * has a copy, so that Status and its like do not read the disk.
 * Threads: the copy is the loop's; what takes a struct apply is the writer's.
 * Errors: the store's; a record that cannot be read is DAMAGED. */
#ifndef SHIM_RPC_CLUSTER_RECORD_H
#define SHIM_RPC_CLUSTER_RECORD_H

#include "shim/store/store.h"

#include "api/proto/cluster.pb-c.h"

#define CLUSTER_RECORD "cluster" /* the guard's `beside`, see store.h */

struct cluster_record {
	const struct store *store;
	struct store_reader *reader;
	uint64_t version; /* store_guard_version() of the copy; 0: there is none */
	struct arena arena;
	Kedge__Cluster__Record *copy;
};

void cluster_record_init(struct cluster_record *record, const struct store *store,
			 struct store_reader *reader);
void cluster_record_fini(struct cluster_record *record);
/* As it is now; it lives until the next look. */
enum err cluster_record_look(struct cluster_record *record,
			     const Kedge__Cluster__Record **ret_record);

/* A change: read into an arena, and write. */
enum err cluster_record_read(struct apply *apply, struct arena *arena,
			     Kedge__Cluster__Record **ret_record);
enum err cluster_record_write(struct apply *apply, struct arena *arena,
			      const Kedge__Cluster__Record *record);

#endif
