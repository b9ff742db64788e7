/* SPDX-License-Identifier: Apache-2.0 */
/* snapshot_receive.h - receives a full copy of the leader's database.  A separate thread writes it
 * to a file beside the database.
 *
 * Ownership: snapshot_receive_start(), then snapshot_receive_stop(), which removes an incomplete
 * copy.
 * Threads: the loop's.  Internal to replication. */
#ifndef SHIM_PAIR_REPLICATION_SNAPSHOT_RECEIVE_H
#define SHIM_PAIR_REPLICATION_SNAPSHOT_RECEIVE_H

#include "shim/pair/replication/replication_internal.h"

struct snapshot_receiver *snapshot_receive_start(struct replication *stream,
						 const Kedge__Stream__PairBegin *begin);
/* Takes the memory of the message. */
void snapshot_receive_add(struct snapshot_receiver *snapshot, uint64_t part,
			  struct buffer *message);
void snapshot_receive_stop(
	struct snapshot_receiver *snapshot); /* accepts NULL; waits for the thread */

#endif
