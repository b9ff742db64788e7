/* SPDX-License-Identifier: Apache-2.0 */
/* defragment.h - runs the requests to defragment, so that no compacted value stays in any file.
 *
 * A request first waits, while writes continue, until the sweep has removed the compacted rows and
 * no read transaction is open.  The writer then rewrites the database (rewrite.h).  If readers
 * prevent that for too long, the request fails with TIMEOUT, and the log names the cause.
 *
 * Threads: the writer's, between commits. */
#ifndef SHIM_STORE_WRITE_DEFRAGMENT_H
#define SHIM_STORE_WRITE_DEFRAGMENT_H

#include "shim/base/clock.h"
#include "shim/base/err.h"
#include "shim/base/inbox.h"

/* While a request waits, the writer calls defragment_turn() at least this often. */
#define DEFRAGMENT_RETRY_NS (200 * NS_PER_MS)

struct op;
struct writer;

/* Zeroed memory has no request.  The times are those of clock_system. */
struct defragment {
	struct inbox_node *ops; /* the requests, which are answered together */
	int64_t compacted;	/* the sweep must reach this revision */
	int64_t began_ns;
	int64_t progress_ns; /* when the sweep last removed a row */
	uint64_t swept_rows;
	int64_t retry_ns;
	bool must_stay_in_place; /* a new file could not be installed */
	bool is_rewritten;	 /* in place, so only the checkpoint is left */
	int64_t timeout_ns;	 /* for tests; 0: the default */
};

void defragment_add(struct writer *writer, struct op *op);
void defragment_turn(struct writer *writer);
/* Answers the requests that wait. */
void defragment_end(struct writer *writer, enum err e);

#endif
