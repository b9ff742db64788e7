/* SPDX-License-Identifier: Apache-2.0 */
/* lost_edits.h - decides which lost values are edits of users, and keeps the evidence of them.
 *
 * While a conflict is open, its record of siblings is the evidence (siblings.h).  A value that
 * leaves the state unseen gets an entry in the table of lost edits (lost_table.h).  A write that
 * combines both values reports neither as unseen, and so leaves no evidence.
 *
 * All records of a Helm release count as one key: the name of a record without its revision.
 *
 * Threads: the writer's, except for the pure functions.  Errors: those of the store; NOMEM. */
#ifndef SYNC_CORE_LEDGER_LOST_EDITS_H
#define SYNC_CORE_LEDGER_LOST_EDITS_H

#include "sync/core/ledger/journal.h"
#include "sync/core/ledger/lost_table.h"
#include "sync/core/merge/choice.h"

/* --- pure functions --------------------------------------------------------------------------- */

/* For the key of a Helm release or of one of its records, returns the name of the release.  For any
 * other key, the result is empty. */
struct bytes lost_edits_release(struct bytes key);
/* Returns the key under which the table has the losses of this key.  It is a prefix of the key. */
struct bytes lost_edits_key(struct bytes key);
enum lost_side lost_edits_side(const struct scope *scope, const struct dot *dot);
/* Returns the newest stamp of each side in the state. */
struct loss lost_edits_newest(const struct scope *scope, const struct state *state);
/* Returns the edits that are not effective in an open conflict.  The date is not set. */
struct loss lost_edits_of_conflict(const struct scope *scope, struct bytes key,
				   const struct state *state, const struct choices *choices);

/* --- on the writer ---------------------------------------------------------------------------- */

struct lost_key {
	struct stamper *stamper;
	struct space_apply *apply;
	struct bytes key;
};

struct field_value {
	const struct birth *birth;
	const struct column_id *id;
	const struct sibling *sibling;
};

/* Returns the date of the key's open conflict, unless that is acknowledged, or else the present. */
enum err lost_edits_since(const struct lost_key *key, int64_t *ret_since_ms);
/* Adds a loss to the table, with that date. */
enum err lost_edits_note(const struct lost_key *key, struct loss loss);
/* A client's write has superseded the value unseen.  It is not lost if `after` has its bytes. */
enum err lost_edits_note_value(const struct lost_key *key, const struct field_value *value,
			       const struct state *after);
/* Notes the edits of one side of a merge that the other side has deleted unseen, or that it lists
 * in `unseen` (unseen.h).  It uses the `seen` of the ending, but not its `by`. */
enum err lost_edits_note_merge(const struct ending *ending, struct bytes unseen,
			       const struct state *old, const struct state *merged);
/* The peer reports these edits as lost, but a combination includes them.  This acknowledges them,
 * unless that would also acknowledge another edit. */
enum err lost_edits_note_saved(const struct lost_key *key, struct loss saved);
/* A client that creates or deletes a record of a Helm release ends the release's conflict. */
enum err lost_edits_note_client(struct stamper *stamper, struct space_apply *apply,
				const struct stamp_row *row);
/* An operator's decision acknowledges the key's losses, unless an edit is still in conflict. */
enum err lost_edits_note_decision(const struct lost_key *key);

/* Returns the phase to which an acknowledgment moves the key's entries. */
static inline enum lost_phase lost_edits_acknowledged(struct bytes key)
{
	return lost_edits_release(key).size ? LOST_LISTED : LOST_ENDED;
}

#endif
