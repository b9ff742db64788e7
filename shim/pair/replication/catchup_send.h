/* SPDX-License-Identifier: Apache-2.0 */
/* catchup_send.h - the leader's side of catching up: sends the data that the peer lacks, or a full
 * copy.
 *
 * A thread reads and sends the data, at most CATCHUP_PARTS_MAX parts ahead of the peer's
 * confirmations.  The data is that of one moment between two commits, which the writer offers.
 * After that moment, the peer receives each group.
 *
 * Ownership: catchup_start(), then catchup_stop().  Internal to replication. */
#ifndef SHIM_PAIR_REPLICATION_CATCHUP_SEND_H
#define SHIM_PAIR_REPLICATION_CATCHUP_SEND_H

#include "shim/pair/replication/replication_internal.h"

#define CATCHUP_PART_BYTES (256 * 1024)
#define CATCHUP_PARTS_MAX 16

/* On the loop.  Sets stream->catchup, or arranges another attempt if the catch-up cannot begin. */
void catchup_start(struct replication *stream, uint64_t session,
		   const Kedge__Stream__PairPosition *position);
void catchup_stop(struct catchup *catchup); /* accepts NULL; waits for the thread */
/* Under the stream's lock: whether the thread still reads rows, which must not be swept. */
bool catchup_reads(const struct catchup *catchup);
void catchup_taken(struct catchup *catchup, uint64_t part);
/* Under the stream's lock, on the writer, between two groups. */
void catchup_offer(struct catchup *catchup);

#endif
