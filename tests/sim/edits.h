/* SPDX-License-Identifier: Apache-2.0 */
/* edits.h - invariant I27: an acknowledged edit is effective, was replaced by a client that saw it,
 * or is listed.
 *
 * An edit is a difference between the object that a client saw and the one that it wrote, in a
 * field that users edit (thing.h).  A removal is an edit too.  Edits are defined without sync's
 * columns and dots, so the invariant also covers what sync does not represent, or keeps but hides.
 *
 * docs/internals/simulator.md lists the exemptions.
 *
 * Ownership: the edits belong to the world. */
#ifndef TESTS_SIM_EDITS_H
#define TESTS_SIM_EDITS_H

#include "tests/sim/site.h"

/* A client's write, before the oracle and the site's picture of the key have it.  `facts` are
 * those after it. */
void edits_note_write(const struct sim_site *site, unsigned key, const struct log_row *row,
		      const struct fact_set *facts);
/* The last write was an operator's rejection of the key's pending change. */
void edits_note_reject(const struct sim_site *site, unsigned key);
/* The state of a key after a merge. */
void edits_note_merge(const struct sim_site *site, unsigned key, const struct fact_set *merged);
/* The site loses its journal and its newest writes. */
void edits_note_set_back(const struct sim_site *site);
/* When all sites are equal, and no change is pending. */
void edits_check(struct world *world);

#endif
