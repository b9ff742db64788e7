/* SPDX-License-Identifier: Apache-2.0 */
/* crowd.h - how large a group should be when many clients write, each when it has its answer.
 *
 * Those of one group read their answers and write again while the next group is stored.  Nobody
 * stands idle if both groups are half of the crowd.  Left alone they keep whatever sizes a hiccup
 * gave them, and with 900 and 100 the writer and the clients work by turns.
 *
 * A group that is cut in two costs a commit more, so there is no advice for a few clients, nor on a
 * disk whose sync takes longer than the ops do.
 * Pure values; zeroed memory has seen nobody.  Threads: the writer's. */
#ifndef SHIM_STORE_CROWD_H
#define SHIM_STORE_CROWD_H

#include <stddef.h>
#include <stdint.h>

#define CROWD_OPS_MIN 256
#define CROWD_COMMIT_NS_MAX 2000000
#define CROWD_SPAN_GROUPS 16 /* one or two spans are remembered */

/* Not all are in the store at each commit, and not each commit has the disk for itself. */
struct crowd_span {
	size_t ops_most;
	int64_t commit_ns_least;
	unsigned groups;
};

struct crowd {
	struct crowd_span now, before;
};

/* A group is on the disk.  ops: its own and all that wait. */
void crowd_note(struct crowd *crowd, size_t ops, int64_t commit_ns);
/* Ops for the next group; 0: whatever waits. */
size_t crowd_share(const struct crowd *crowd);

#endif
