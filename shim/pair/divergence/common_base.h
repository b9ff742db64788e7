/* SPDX-License-Identifier: Apache-2.0 */
/* common_base.h - finds the newest state of a key that both members had before a split brain.  It
 * can be newer than the base that the sender has recorded.
 *
 * Threads: the writer.  Internal to shim/pair. */
#ifndef SHIM_PAIR_DIVERGENCE_COMMON_BASE_H
#define SHIM_PAIR_DIVERGENCE_COMMON_BASE_H

#include "shim/pair/core.h"

/* The record in which 0.5.0 and older versions kept the last batch that they had merged. */
#define LAST_BATCH_NAME BYTES_LITERAL("pair/told")

struct received_batch {
	struct pair_core *core;
	const Kedge__Stream__PairMergeBatch *batch;
	int64_t diverged_from; /* a copy of election_diverged_from() */
	/* Between common_base_init() and common_base_fini(). */
	int64_t common_revision;
	Kedge__Stream__PairMergeBatch *told; /* from LAST_BATCH_NAME, or NULL */
};

enum err common_base_init(struct received_batch *received, struct apply *apply);
void common_base_fini(struct received_batch *received);
/* Replaces the base in `change`.  The new one may be in the arena. */
enum err common_base_find(const struct received_batch *received, struct apply *apply,
			  struct arena *arena, Kedge__Stream__PairChange *change);
/* Makes the result of a merged change the base of `change`. */
void common_base_follow(const Kedge__Stream__PairChange *merged, Kedge__Stream__PairChange *change);

#endif
