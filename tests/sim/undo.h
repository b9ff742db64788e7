/* SPDX-License-Identifier: Apache-2.0 */
/* undo.h - sites that are set back in order to undo what came after
 * (sync/core/engine/resync/rollback.h), and what the oracle must know of it: such a site writes
 * keys anew, and each of these writes takes away all that the peer it met had taken in of the
 * key. */
#ifndef TESTS_SIM_UNDO_H
#define TESTS_SIM_UNDO_H

#include "tests/sim/reading.h"

/* A disk that was restored: its next start begins the undoing. */
void undo_mark(struct sim_site *host);
/* The engine says that it begins. */
void undo_begins(struct sim_site *site);
/* Whether the row is one of those writes, and no client's. */
bool undo_is(const struct sim_site *site, unsigned key, const struct log_row *row,
	     const struct reading *reading);
/* The newest write of the oracle is one. */
void undo_note(struct sim_site *site, unsigned key);
/* Looks whether it has ended. */
void undo_look(struct sim_site *site);

#endif
