/* SPDX-License-Identifier: Apache-2.0 */
/* etcd_rows.h - reads an etcd database as rows of kedge's log, in order.  It joins etcd's bucket
 * `key` with kedge's own bucket (extra.h).
 *
 * An etcd that serves a snapshot from kedge leaves kedge's buckets unchanged.  After etcd has
 * written a key, those buckets are out of date, so the rows are returned without sync metadata.  A
 * compaction alone does not invalidate them.
 *
 * Ownership: etcd_rows_open() .. etcd_rows_close().  A row is valid until the next call.
 * Threads: one.  Errors: described in `problem`. */
#ifndef SHIM_SNAPSHOT_ETCD_ROWS_H
#define SHIM_SNAPSHOT_ETCD_ROWS_H

#include "shim/snapshot/bolt.h"
#include "shim/snapshot/extra.h"

struct etcd_rows {
	struct bolt *bolt;
	/* From the file; a head of 0 means that kedge did not write it. */
	struct extra_numbers numbers;
	bool is_changed; /* etcd has written keys since, so the metadata is ignored */
	struct bolt_cursor *keys;
	struct bolt_cursor *extras;
	struct bytes key, value; /* the next entry of etcd's bucket; key.data is NULL at the end */
	struct bytes extra_key, extra_value;
	bool key_is_read, extra_is_read; /* the entries were used for the previous row */
	int64_t before;			 /* the number of the previous row */
	int64_t newest;			 /* the newest revision read from etcd's bucket */
	uint32_t sums[SUM_COUNT];	 /* of the entries read so far */
};

enum err etcd_rows_open(struct etcd_rows *rows, struct bolt *bolt,
			char problem[STORE_PROBLEM_BYTES]);
void etcd_rows_close(struct etcd_rows *rows); /* accepts zeroed memory */

/* At the end, ret_row->rev is 0. */
enum err etcd_rows_next(struct etcd_rows *rows, struct row *ret_row,
			char problem[STORE_PROBLEM_BYTES]);
/* Positions the reader before the first row whose number is not less than `number`. */
enum err etcd_rows_seek(struct etcd_rows *rows, int64_t number, char problem[STORE_PROBLEM_BYTES]);

/* Decodes one entry of etcd's bucket.  The empty entry that `etcdutl` writes to bump the revision
 * gives a row without a key. */
enum err etcd_entry_read(const struct bolt *bolt, struct bytes key, struct bytes value,
			 struct row *ret_row, char problem[STORE_PROBLEM_BYTES]);

#endif
