/* SPDX-License-Identifier: Apache-2.0 */
/* siblings.h - which keys have siblings, as records of their own: siblings/KEY.
 *
 * Finding them in the rows would mean to decode the meta of every key; so whoever writes a state
 * that has siblings, or had some before, notes it in the same transaction.  For all others it costs
 * a look at their cells.
 *
 * The record's value begins with a byte: OPEN for a conflict that somebody should look at, QUIET
 * for what only the machinery has (sync/core/merge/choice.h).  Behind it a digest of which writes
 * stand against each other, so that a conflict is told of once, however often the object is
 * written.
 *
 * Threads: siblings_note() is the writer's. */
#ifndef SYNC_CORE_LEDGER_SIBLINGS_H
#define SYNC_CORE_LEDGER_SIBLINGS_H

#include "sync/core/ledger/stamper.h"

#define SIBLINGS_OPEN 'o'
#define SIBLINGS_QUIET 'q'

struct siblings_change { /* a write of the key's state */
	struct bytes key;
	const struct state *before;
	const struct state *after;
	bool is_new;	 /* set: an open conflict, and not the one that was there before */
	bool is_adopted; /* set: another object of the name has come, and says the same */
};

enum err siblings_note(struct stamper *stamper, struct space_apply *apply,
		       struct siblings_change *change, struct arena *arena);

#endif
