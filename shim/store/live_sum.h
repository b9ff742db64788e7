/* SPDX-License-Identifier: Apache-2.0 */
/* live_sum.h - a stored sum of the current rows, which shows that rows are missing or back.
 *
 * If a disk drops a write, the block keeps its earlier content, whose checksums are right.  Above
 * the compacted revision, the row numbers show such damage (load.h).  Below it, gaps are normal, so
 * the settings hold a sum over the keys that were live at one revision.  A sweep removes none of
 * their rows, so the sum stays true until the store is compacted beyond that revision.
 *
 * The writer keeps the sum in memory, and never computes it from the disk after the start.  It
 * stores the sum with each compaction, with the first commit after a checkpoint, and when the store
 * closes.  Releases up to 0.6.0 keep the two settings unchanged.
 *
 * The functions have no state. */
#ifndef SHIM_STORE_LIVE_SUM_H
#define SHIM_STORE_LIVE_SUM_H

#include "shim/index/index.h"

#define SETTING_LIVE_REVISION "live_revision"
#define SETTING_LIVE_SUM "live_sum"

struct conn;

struct live_sum {
	int64_t revision; /* 0: there is no sum */
	uint64_t value;
};

/* What a key adds to the sum.  That covers its visible row and a later invisible one. */
uint64_t live_sum_of_key(const struct index_pair *pair);
uint64_t live_sum_of_index(const struct index *index, int64_t revision);
/* Whether the index has the rows that were summed.  It is true if there is no sum. */
bool live_sum_fits(struct live_sum sum, const struct index *index);

/* There is no sum if the stored one is older than the compaction. */
enum err live_sum_read(struct conn *conn, struct live_sum *ret_sum);
/* In a transaction.  Also stores the head, so that a start notices if the newest rows are gone. */
enum err live_sum_write(struct conn *conn, struct live_sum sum);

#endif
