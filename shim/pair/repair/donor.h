/* SPDX-License-Identifier: Apache-2.0 */
/* donor.h - transfers a member's database to its peer, which takes rows from it (rebuild.h).
 *
 * The receiver requests one part at a time (PairDonor of api/proto/pair_lineage.proto).  A transfer
 * ends with its session.  Both directions are independent.
 *
 * Threads: the pair's loop; the disk is used by jobs.
 * Errors: logged.  The pause before the next transfer doubles with each failure. */
#ifndef SHIM_PAIR_REPAIR_DONOR_H
#define SHIM_PAIR_REPAIR_DONOR_H

#include "shim/net/loop.h"
#include "shim/pair/repair/files.h"

struct pair_core;

/* While is_busy, the job owns `file`, `data` and `error`. */
struct donor_transfer {
	uint64_t session; /* 0: there is no transfer */
	struct loop_job job;
	bool is_busy;
	atomic_bool is_cancelled;
	enum donor_source source;
	struct donor_file file;
	int64_t offset;
	struct buffer data;
	enum err error;
};

struct donor_link {
	struct pair_core *core;
	enum donor_source source; /* what this member would send */
	struct donor_transfer in, out;
	bool is_complete; /* REPAIR_DONOR has arrived */
	unsigned failures;
	unsigned pause_ticks;
};

void donor_init(struct donor_link *link, struct pair_core *core);
/* Returns whether a transfer has begun.  It does not during another one, or during a pause. */
bool donor_fetch(struct donor_link *link);
void donor_tick(struct donor_link *link); /* every second */
/* Ends both transfers, and releases their resources as soon as their jobs have ended. */
void donor_end_session(struct donor_link *link);
/* For TRANSPORT_DONOR; the context is the link. */
void donor_receive(void *context, uint64_t session, struct buffer *message);

bool donor_is_failing(const struct donor_link *link);
bool donor_is_sending(const struct donor_link *link);

#endif
