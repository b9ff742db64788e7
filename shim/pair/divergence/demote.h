/* SPDX-License-Identifier: Apache-2.0 */
/* demote.h - before the leader's data replaces this member's, everything that the leader lacks is
 * either merged (divergence_send.h) or saved to a file beside the database (kept_files.h).  The
 * member does not start to catch up until one of the two has succeeded.
 *
 * Threads: the pair's loop.  Internal to shim/pair. */
#ifndef SHIM_PAIR_DIVERGENCE_DEMOTE_H
#define SHIM_PAIR_DIVERGENCE_DEMOTE_H

#include "shim/pair/divergence/divergence_send.h"
#include "shim/pair/divergence/kept_files.h"

struct demotion {
	struct pair_core *core;
	const struct divergence_send *sender;
	struct loop_job job;
	struct loop_timer retry;
	bool is_saving;
	unsigned failures; /* in a row */
	enum kept_kind kind;
	int64_t head; /* of the database that is being saved */
	enum err error;
	char problem[STORE_PROBLEM_BYTES];
};

/* Call it after each decision.  Saves or releases the database if that is due. */
void demote_continue(struct demotion *demotion);

#endif
