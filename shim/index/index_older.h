/* SPDX-License-Identifier: Apache-2.0 */
/* index_older.h - the versions of a key but for its newest, packed: 2 to 8 bytes each, not 40.
 *
 * Inner to the index.  Successive versions of a key have the same creation and lease, and a version
 * number that grows by one: these are kept once for a *run* of versions, 40 bytes.  A version has
 * its distance in revisions to the run's, its size and its flags.  What does not follow from its
 * run so begins a new one: after a deletion, after a compaction that left a gap, with another place
 * in a transaction.
 *
 * All versions of a key occupy cells of the same width, which is the least that their distances and
 * sizes need.  A version with the size of its run and without flags stores only its distance.
 *
 *     | header | version 0 | version 1 | ... | free | ... | run 1 | run 0 |
 *
 * Ownership: one block per key, malloc'ed by the first push; NULL is a key with one version.
 * Threads: none of its own.  Errors: older_push() is false when memory is out, and then nothing has
 * changed; a sweep without memory leaves for the next what it would have removed.  Cost: a version
 * by place is a binary search among the runs, one by row another among the versions. */
#ifndef SHIM_INDEX_INDEX_OLDER_H
#define SHIM_INDEX_INDEX_OLDER_H

#include "shim/index/index.h"

struct older;

uint32_t older_count(const struct older *older);
size_t older_bytes(const struct older *older); /* memory held */
/* Asks for the memory in which older_push() will write. */
void older_prefetch(const struct older *older);

/* Adds a version newer than all that are there. */
bool older_push(struct older **older, const struct version *version);
struct version older_at(const struct older *older, uint32_t place);
/* How many have a row at or below the limit. */
uint32_t older_upto(const struct older *older, int64_t limit);
/* The place behind the newest visible one before `place`, 0: there is none. */
uint32_t older_visible(const struct older *older, uint32_t place);

/* Removes all from `count` on. */
void older_cut(struct older **older, uint32_t count);
/* Removes the first versions but those at the places a and b, oldest first, until `upto` is reached
 * or `room` are removed; their rows go to rows[].  Gives how many. */
uint32_t older_sweep(struct older **older, uint32_t upto, uint32_t a, uint32_t b, int64_t *rows,
		     size_t room);

#endif
