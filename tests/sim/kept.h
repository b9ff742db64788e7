/* SPDX-License-Identifier: Apache-2.0 */
/* kept.h - invariant I22: no acknowledged value disappears unnoticed.
 *
 * At the end of a run, each value that a client wrote is in its key's state, was overwritten or
 * deleted by a client that saw it, or is in a journal.  Exempt are keys that a restore with the
 * rollback policy wrote anew, and values whose own site was restored or purged since.  The restore
 * or purge of a twin does not exempt the values that its site had received.
 *
 * Among more than two sites, any restore exempts the values from before it: the write that ends a
 * value may reach its writer through a site that cannot say that the value was unseen. */
#ifndef TESTS_SIM_KEPT_H
#define TESTS_SIM_KEPT_H

#include "tests/sim/site.h"

/* A client's write, before the site's picture of the key has it. */
void kept_note_write(const struct sim_site *site, unsigned key, const struct log_row *row);
/* The state of a key after a merge. */
void kept_note_merge(const struct sim_site *site, unsigned key, const struct fact_set *merged);
/* The site loses its journal and its newest writes. */
void kept_note_set_back(const struct sim_site *site);
/* When all sites are equal. */
void kept_check(struct world *world);
/* A deleted object that a merge brings back under a later incarnation must be reported. */
void kept_check_return(const struct sim_site *site, unsigned key, const struct fact_set *merged);

#endif
