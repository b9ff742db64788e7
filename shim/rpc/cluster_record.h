/* SPDX-License-Identifier: Apache-2.0 */
/* cluster_record.h - the cluster settings that clients can change: peer URLs and the downgrade.
 *
 * The settings are one state record, like the users.  The store commits it, replicates it to the
 * other member of a pair, and includes it in snapshots.  A release that does not know the record
 * preserves it.  The loop caches the record, so that Status and similar calls do not read the disk.
 *
 * Threads: the loop owns the cache.  The functions that take a struct apply run on the writer.
 * Errors: those of the store.  An undecodable record is DAMAGED. */
#ifndef SHIM_RPC_CLUSTER_RECORD_H
#define SHIM_RPC_CLUSTER_RECORD_H

#include "shim/store/store.h"

#include "api/proto/cluster.pb-c.h"

#define CLUSTER_RECORD "cluster" /* see `beside` in struct store_guard */

struct cluster_record {
	const struct store *store;
	struct store_reader *reader;
	uint64_t version; /* the store_guard_version() of `copy`; 0: nothing is cached */
	struct arena arena;
	Kedge__Cluster__Record *copy;
};

void cluster_record_init(struct cluster_record *record, const struct store *store,
			 struct store_reader *reader);
void cluster_record_fini(struct cluster_record *record);
/* Returns the current record, which is valid until the next call. */
enum err cluster_record_get(struct cluster_record *record,
			    const Kedge__Cluster__Record **ret_record);

/* To change the record, read it into an arena, modify it, and write it. */
enum err cluster_record_read(struct apply *apply, struct arena *arena,
			     Kedge__Cluster__Record **ret_record);
enum err cluster_record_write(struct apply *apply, struct arena *arena,
			      const Kedge__Cluster__Record *record);

#endif
