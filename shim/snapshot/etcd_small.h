/* SPDX-License-Identifier: Apache-2.0 */
/* etcd_small.h - lists the buckets of an etcd database, and writes those without history: leases,
 * alarms, users, etcd's metadata, and sync's state records.
 *
 * The layout follows etcd's server/storage/schema.
 * Threads: one.  Errors: those of the database and of the spool; NOMEM. */
#ifndef SHIM_SNAPSHOT_ETCD_SMALL_H
#define SHIM_SNAPSHOT_ETCD_SMALL_H

#include "shim/snapshot/bolt_tree.h"
#include "shim/snapshot/extra.h"
#include "shim/snapshot/spool.h"
#include "shim/store/db/schema.h"

/* Sorted by name.  The member buckets can be empty, because etcd replaces them in a restore. */
#define ETCD_BUCKETS(X)                                                                            \
	X(ALARM, "alarm")                                                                          \
	X(AUTH, "auth")                                                                            \
	X(AUTH_ROLES, "authRoles")                                                                 \
	X(AUTH_USERS, "authUsers")                                                                 \
	X(CLUSTER, "cluster")                                                                      \
	X(EXTRA, EXTRA_BUCKET)                                                                     \
	X(EXTRA_STATE, EXTRA_STATE_BUCKET)                                                         \
	X(KEY, ETCD_ROW_BUCKET)                                                                    \
	X(LEASE, "lease")                                                                          \
	X(MEMBERS, "members")                                                                      \
	X(MEMBERS_REMOVED, "members_removed")                                                      \
	X(META, "meta")

enum etcd_bucket {
#define ETCD_BUCKET_ENUM(id, name) ETCD_BUCKET_##id,
	ETCD_BUCKETS(ETCD_BUCKET_ENUM)
#undef ETCD_BUCKET_ENUM
		ETCD_BUCKET_COUNT
};

/* The keys of the bucket `meta`.  The first two have revisions as values (etcd_row.h). */
#define ETCD_META_FINISHED "finishedCompactRev"
#define ETCD_META_SCHEDULED "scheduledCompactRev"
#define ETCD_META_INDEX "consistent_index"
#define ETCD_META_VERSION "storageVersion"
#define ETCD_META_TERM "term"

struct etcd_small {
	struct conn *source; /* still in the transaction that read `numbers` and `head` */
	const struct schema_numbers *numbers;
	int64_t head;
	int64_t compacted;
	struct bolt_pages *pages; /* appends to the spool */
	struct spool *spool;
};

/* Writes all buckets except the two with rows.  Sets their entries in `roots`, and the checksums of
 * the leases and the state records. */
enum err etcd_small_write(const struct etcd_small *small, uint64_t roots[ETCD_BUCKET_COUNT],
			  uint32_t sums[SUM_COUNT]);

/* Writes the top-level tree, which ends the file. */
enum err etcd_roots_write(struct bolt_pages *pages, const uint64_t roots[ETCD_BUCKET_COUNT],
			  uint64_t *ret_root);

#endif
