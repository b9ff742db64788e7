/* SPDX-License-Identifier: Apache-2.0 */
/* export.h - the keys of a data folder into a running etcd, compared there in the end.
 *
 * They are written in the order of their revisions, many in a transaction, and so the etcd gives
 * them revisions of its own, in that order.  Leases keep their ids and times.  The apiserver's
 * note of its last compaction stays behind: it is about revisions.
 * Threads: one.  Memory: the index of the folder, and some MiB.  Errors: in words. */
#ifndef SHIM_APP_MIGRATE_EXPORT_H
#define SHIM_APP_MIGRATE_EXPORT_H

#include "sync/etcd/client.h"

struct export_order {
	const char *data_dir;
	const char *prefix; /* only keys that begin with it */
	struct etcd_access access;
	bool overwrite; /* the etcd may have keys there; others than ours stay */
};

struct exported {
	int64_t keys;
	int64_t leases;
	int64_t ended;	  /* keys whose lease ended before the comparison */
	int64_t others;	  /* keys that the etcd has beside */
	int64_t revision; /* of the folder */
	int64_t etcd_revision;
	bool written; /* the folder's server went on meanwhile */
};

enum err export_run(const struct export_order *order, struct exported *ret_exported,
		    char problem[STORE_PROBLEM_BYTES]);

#endif
