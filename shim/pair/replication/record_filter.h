/* SPDX-License-Identifier: Apache-2.0 */
/* record_filter.h - reduces the state records of a catch-up to those that differ at the follower.
 *
 * The leader sends all its records, sorted by name.  They can include a staged resync or merge that
 * does not fit into memory, so each part is compared when it arrives.
 *
 * Ownership: zeroed memory .. record_filter_fini().  Threads: the reader's. */
#ifndef SHIM_PAIR_REPLICATION_RECORD_FILTER_H
#define SHIM_PAIR_REPLICATION_RECORD_FILTER_H

#include "shim/base/buffer.h"
#include "shim/store/store.h"

struct record_filter {
	struct filtered_part *first, *last; /* the parts that have not been compared completely */
	struct buffer next;		    /* the first name that has not been compared */
	int64_t bytes;			    /* the size of the records that differ */
};

/* Queues a part, and takes over the message. */
enum err record_filter_add(struct record_filter *filter, uint64_t number, struct buffer *message);
/* Returns the oldest part, rewritten: it loses the records that this member has, and gains deletes
 * for those that the leader lacks.  AGAIN: clock_system has reached until_ns, and the next call
 * continues.  REQUEST_TOO_LARGE: the differences exceed REPLICATION_CATCH_UP_BYTES. */
enum err record_filter_next(struct record_filter *filter, struct store_reader *reader,
			    int64_t until_ns, uint64_t *ret_number, struct buffer *ret_part);
void record_filter_fini(struct record_filter *filter);

#endif
