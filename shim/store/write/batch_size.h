/* SPDX-License-Identifier: Apache-2.0 */
/* batch_size.h - chooses the size of a group commit when many clients each wait for an answer
 * before they write again.
 *
 * The clients of one group read their answers and send new writes while the next group is
 * committed.  The pipeline is full if each group has half of the clients.  Without a limit, the
 * groups keep any sizes that they once had, and with 900 and 100 ops the writer and the clients
 * wait for each other.
 *
 * Splitting a group costs another commit.  So there is no limit for few clients, or on a disk whose
 * sync takes longer than the ops.
 *
 * Zeroed memory is a valid initial state.  Threads: the writer. */
#ifndef SHIM_STORE_WRITE_BATCH_SIZE_H
#define SHIM_STORE_WRITE_BATCH_SIZE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define BATCH_SIZE_OPS_MIN 256
#define BATCH_SIZE_COMMIT_NS_MAX 2000000
#define BATCH_SIZE_SPAN_GROUPS 16 /* the estimate covers one or two spans */

/* Extremes over several groups.  A single group is a poor sample: not all clients are waiting at
 * each commit, and other processes may slow the disk. */
struct batch_size_span {
	size_t ops_max;
	int64_t commit_ns_min;
	unsigned groups;
};

struct batch_size {
	struct batch_size_span now, before;
};

/* Records a commit.  ops: the number of ops in the group plus those that are waiting. */
void batch_size_note(struct batch_size *sizing, size_t ops, int64_t commit_ns);
bool batch_size_has_fast_disk(const struct batch_size *sizing);
/* Returns the most ops that the next group should have, or 0 for no limit. */
size_t batch_size_share(const struct batch_size *sizing);

#endif
