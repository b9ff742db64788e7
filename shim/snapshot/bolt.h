/* SPDX-License-Identifier: Apache-2.0 */
/* bolt.h - reads a bbolt file (bolt_format.h): etcd's database, or the output of `etcdctl snapshot
 * save`.
 *
 * bbolt has no page checksums.  This reader therefore checks the bounds of everything, and requires
 * the keys of a bucket to ascend, so that a misplaced page or a loop ends a scan with an error.
 *
 * Ownership: bolt_open() .. bolt_close().  Threads: one.
 * Memory: one page for each level of the tree.  Errors: described in `problem`. */
#ifndef SHIM_SNAPSHOT_BOLT_H
#define SHIM_SNAPSHOT_BOLT_H

#include "shim/base/bytes.h"
#include "shim/store/store.h"

#define BOLT_PAGE_BYTES_MAX (256 * 1024 * 1024) /* a page with its overflow pages */
#define BOLT_DEPTH_MAX 32

struct bolt;

/* If the file is a snapshot, this reads all of it to verify its SHA-256. */
enum err bolt_open(const char *path, struct bolt **ret_bolt, char problem[STORE_PROBLEM_BYTES]);
void bolt_close(struct bolt *bolt);

const char *bolt_path(const struct bolt *bolt);
int64_t bolt_file_bytes(const struct bolt *bolt);
bool bolt_is_snapshot(const struct bolt *bolt); /* the file ends with a SHA-256 */

/* The ID of the last transaction that wrote the file.  It is BOLT_FIRST_TRANSACTION in a snapshot
 * from kedge that no etcd has modified. */
#define BOLT_FIRST_TRANSACTION 1
uint64_t bolt_transaction(const struct bolt *bolt);

/* A cursor returns the keys of a bucket in order, without nested buckets.  A missing bucket is
 * empty.  Close the cursor before the file. */
struct bolt_cursor;
enum err bolt_cursor_open(struct bolt *bolt, const char *bucket, struct bolt_cursor **ret_cursor,
			  char problem[STORE_PROBLEM_BYTES]);
void bolt_cursor_close(struct bolt_cursor *cursor);
/* At the end, ret_key->data is NULL.  The key and the value are valid until the next call. */
enum err bolt_cursor_next(struct bolt_cursor *cursor, struct bytes *ret_key,
			  struct bytes *ret_value, char problem[STORE_PROBLEM_BYTES]);
/* Positions the cursor before the first key that is not less than `key`. */
enum err bolt_cursor_seek(struct bolt_cursor *cursor, struct bytes key,
			  char problem[STORE_PROBLEM_BYTES]);

/* Calls fn for each key of a bucket.  An error from fn ends the scan and is returned. */
typedef enum err bolt_fn(void *context, struct bytes key, struct bytes value, char *problem);
enum err bolt_scan(struct bolt *bolt, const char *bucket, bolt_fn *fn, void *context,
		   char problem[STORE_PROBLEM_BYTES]);

/* Returns whether a file that begins with these bytes is a bbolt file. */
bool bolt_is_one(struct bytes beginning);

/* Reports that the file is corrupt, with `what` as the cause, and returns DAMAGED. */
enum err bolt_damaged(const struct bolt *bolt, const char *what, char problem[STORE_PROBLEM_BYTES]);

#endif
