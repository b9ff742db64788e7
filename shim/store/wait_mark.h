/* SPDX-License-Identifier: Apache-2.0 */
/* wait_mark.h - the stored form of the client wait (client_wait.h).
 *
 * The record holds one byte of causes and then the revision in 8 big-endian bytes.  The schema
 * version of the database changes in the same transaction as the record. */
#ifndef SHIM_STORE_WAIT_MARK_H
#define SHIM_STORE_WAIT_MARK_H

#include "shim/store/db/conn.h"

#define WAIT_MARK_RECORD BYTES_LITERAL("client-wait")
/* While this record exists, clients do not wait, but a pair's member has confirmed changes that it
 * has only staged.  An older version would lose them, so it must not open the database either. */
#define STAGED_MERGE_RECORD BYTES_LITERAL("pair/merge")
#define WAIT_MARK_BYTES 9
#define SCHEMA_VERSION_UNFINISHED 2 /* SCHEMA_VERSION with one of these records */

struct wait_mark {
	unsigned causes;  /* bits 1 << enum client_wait_cause; 0: there is no mark */
	int64_t revision; /* the last one before the merge */
};

struct bytes wait_mark_encode(struct wait_mark mark, uint8_t room[WAIT_MARK_BYTES]);
/* An empty value means that there is no mark. */
struct wait_mark wait_mark_decode(struct bytes value);
enum err wait_mark_read(struct conn *conn, struct wait_mark *ret_mark);
/* Gives the database the schema version that its records call for.  STAGED_MERGE_RECORD counts only
 * in a pair. */
enum err wait_mark_set_version(struct conn *conn, bool is_paired);

#endif
