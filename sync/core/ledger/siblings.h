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
 * written.  That is the whole record of a QUIET key, and of any key in releases up to 0.7.0.  Other
 * records continue with four varints: `awaits_winner`, and the date and the stamps of the loss.
 *
 * The records of a Helm release are always QUIET, because the release is listed (lost_edits.h).
 *
 * Threads: the writer's, except for siblings_decode(). */
#ifndef SYNC_CORE_LEDGER_SIBLINGS_H
#define SYNC_CORE_LEDGER_SIBLINGS_H

#include "sync/core/ledger/lost_table.h"

#define SIBLINGS_OPEN 'o'
#define SIBLINGS_QUIET 'q'
#define SIBLINGS_DIGEST_BYTES 8

struct siblings_record { /* zeroed if the key has none */
	uint8_t kind;
	uint8_t digest[SIBLINGS_DIGEST_BYTES];
	bool is_outdated;   /* It is OPEN, and does not say whether an edit was lost. */
	bool awaits_winner; /* Both sides have created this record of Helm (helm_winner.h). */
	struct loss loss;
};

struct siblings_change { /* a write of the key's state */
	struct bytes key;
	const struct state *before;
	const struct state *after;
	bool is_new;	 /* set: an open conflict, and not the one that was there before */
	bool is_adopted; /* set: another object of the name has come, and says the same */
	bool has_winner; /* The site has chosen between the two records of Helm. */
};

enum err siblings_note(struct stamper *stamper, struct space_apply *apply,
		       struct siblings_change *change, struct arena *arena);
enum err siblings_get(struct space_apply *apply, struct bytes key,
		      struct siblings_record *ret_record);
struct siblings_record siblings_decode(struct bytes value);

#endif
