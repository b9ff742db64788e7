/* SPDX-License-Identifier: Apache-2.0 */
/* schema.h - the tables, who may open them, and the few numbers beside the log.
 *
 * Errors: what keeps a server from starting is put into words in `problem`, with what mends it. */
#ifndef SHIM_STORE_DB_SCHEMA_H
#define SHIM_STORE_DB_SCHEMA_H

#include "shim/base/problem.h"
#include "shim/store/db/conn.h"
#include "shim/store/store.h"

#define SWEEPING_UNKNOWN (-2) /* before schema_start() has put that right */

struct schema_numbers {
	struct store_identity identity;
	int64_t head;	    /* the head is never below it */
	int64_t compacted;  /* NEVER_COMPACTED when it is so */
	int64_t restored;   /* 0: never was */
	int64_t rolls_back; /* 1: to undo what came after */
	int64_t moved;	    /* 0: never was (set_back.h) */
	int64_t light;	    /* clients may have seen revisions up to here (deferred.h); 0: none */
	int64_t swept;	    /* the same; below compacted: the sweep goes on */
	int64_t sweeping;   /* the same: rows above it are all there */
	unsigned alarms;    /* bits 1 << enum alarm */
};

/* Looks at a file before anything is changed in it.  ret_fresh: missing or empty. */
enum err schema_probe(const char *path, bool *ret_fresh, char problem[STORE_PROBLEM_BYTES]);

/* Tables and identity in an empty database, in one transaction. */
enum err schema_create(struct conn *conn, const struct store_identity *identity);

/* New random ids, term 0. */
enum err schema_identity_new(struct store_identity *ret_identity);

/* Reads the numbers, and raises the term durably unless the WAL index is private.  An older release
 * may have left a sweep without recording it; the whole compacted history then counts as swept. */
enum err schema_start(struct conn *conn, struct schema_numbers *ret_numbers);
/* Reads the numbers only. */
enum err schema_numbers_read(struct conn *conn, struct schema_numbers *ret_numbers);
/* What cannot be true of them, in words; NULL: nothing. */
const char *schema_numbers_flaw(const struct schema_numbers *numbers);

#endif
