/* SPDX-License-Identifier: Apache-2.0 */
/* shadow.h - a second store that repeats each group of a first one before that commits it, and must
 * then hold the same.
 *
 * Ownership: shadow_open() .. shadow_close(), which removes its folder.  Threads: the first store's
 * writer feeds it; the test compares when nothing is being written. */
#ifndef TESTS_LIB_SHADOW_H
#define TESTS_LIB_SHADOW_H

#include "tests/lib/store_rig.h"

struct shadow {
	struct rig rig;	   /* its store has no thread */
	size_t groups;	   /* that it repeated */
	size_t beginnings; /* of groups that it was told before their end */
};

void shadow_open(struct shadow *shadow);
void shadow_close(struct shadow *shadow);
struct store_consent shadow_consent(struct shadow *shadow);

/* Ends the program where the two differ: in rows above what either has swept, records, leases,
 * alarms, compaction, HashKV. */
void shadow_compare(struct shadow *shadow, struct store *store, struct store_reader *reader);
/* The same of any two. */
void stores_compare(struct store *a, struct store_reader *a_reader, struct store *b,
		    struct store_reader *b_reader);

#endif
