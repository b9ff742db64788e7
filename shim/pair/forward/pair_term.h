/* SPDX-License-Identifier: Apache-2.0 */
/* pair_term.h - the raft_term that the members of a pair report.
 *
 * Some clients treat a server as stale if its term is lower than one that they have seen in the
 * same cluster.  A single server reports how often it has started.  A pair reports
 *
 *     generation * PAIR_TERM_STEP + epoch
 *
 * The members agree on the epoch, and it grows with each failover.  The generation keeps the term
 * above all earlier ones when a single server becomes a member, leaves, or creates another pair.
 * Members take the higher of their generations.  DATA_DIR/pair/term holds the generation and the
 * pair's number, and outlives `kedge pair leave`.  A failover does not write to it.
 *
 * Threads: pair_term_open() before all else; pair_term_save() one at a time; the rest any.
 * Errors: if the file cannot be written, a warning is logged and the next save tries again. */
#ifndef SHIM_PAIR_FORWARD_PAIR_TERM_H
#define SHIM_PAIR_FORWARD_PAIR_TERM_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define PAIR_TERM_STEP 1000000

struct pair_term {
	const char *data_dir; /* owned by the caller */
	uint64_t pair;
	uint64_t saved; /* the generation in the file, if that is for this pair; else 0 */
	bool has_warned;
	_Atomic uint64_t generation;
	_Atomic uint64_t epoch;
};

/* `starts` is the store's own term. */
void pair_term_open(struct pair_term *term, const char *data_dir, uint64_t pair, uint64_t starts);
uint64_t pair_term_now(const struct pair_term *term);
/* Both ignore a value that is lower than the current one. */
void pair_term_set_epoch(struct pair_term *term, uint64_t epoch);
void pair_term_set_generation(struct pair_term *term, uint64_t generation);
/* Writes the file if the generation has changed. */
void pair_term_save(struct pair_term *term);

/* What a single server adds to its term; 0 if its data directory was never in a pair. */
uint64_t pair_term_after_leaving(const char *data_dir);

#endif
