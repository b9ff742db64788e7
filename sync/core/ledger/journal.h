/* SPDX-License-Identifier: Apache-2.0 */
/* journal.h - the closed siblings: values that a client's write superseded without its client
 * having seen them, and objects that were deleted without the deleter having seen all of them.
 *
 * A write must supersede what it cannot see, or an acknowledged put could not be read; so nothing
 * is lost silently only because what it closed is kept here.  `kedge conflicts` lists and restores.
 *
 * Threads: writing runs on the writer.  Limits: JOURNAL_BYTES_MAX (journal_trim.h). */
#ifndef SYNC_CORE_LEDGER_JOURNAL_H
#define SYNC_CORE_LEDGER_JOURNAL_H

#include "sync/core/ledger/records.h"
#include "sync/core/merge/visible.h"

struct stamper;

/* Notes what `new` no longer has of the old state and the client had not seen; of a person's
 * decision (write->closes) all that it replaces by something else.  The write has its values split.
 */
enum err journal_closed(struct stamper *stamper, struct space_apply *apply,
			const struct write *write, struct bytes key, const struct state *new);

/* Notes the held removals that a write undoes without leaving an open conflict.  Its client still
 * saw those fields, and the old state, which is the full one, lacks them. */
enum err journal_held_removals(struct stamper *stamper, struct space_apply *apply,
			       const struct write *write, struct bytes key,
			       const struct state *new);

/* A merge that may end objects. */
struct ending {
	struct stamper *stamper;
	struct space_apply *apply;
	struct bytes key;
	struct dot by;		    /* revision 0: which write it was is not known */
	const struct context *seen; /* by who ended them */
	bool is_uncounted; /* The entries report no new conflict, so no metric or log shows them. */
};

/* Notes births of the old state that are no more, whole, where some of them had not been seen. */
enum err journal_ended(const struct ending *ending, const struct state *old,
		       const struct state *merged);

/* Whether users edit the column.  Controllers change the status and most of the metadata all the
 * time, and nobody misses those values. */
bool journal_is_edit(const struct column_id *id);

/* Saves each object that the merge gives a deletionTimestamp, if it has an edit that the deleter
 * had not seen.  The final delete follows the merge, so journal_ended() takes the edit as seen. */
enum err journal_terminated(const struct ending *ending, const struct state *old,
			    const struct state *merged);

/* Notes every value of the old state that the new one lacks.  `seen` is not used. */
enum err journal_removed(const struct ending *ending, const struct state *old,
			 const struct state *new);

/* Notes the unseen values that the merge removes from a birth that stays. */
enum err journal_unseen_fields(const struct ending *ending, const struct state *old,
			       const struct state *merged);

/* Saves the values that a merge removes and that its sender lists as superseded unseen (unseen.h).
 * A site saves all of them, so that they survive a restore of the hub, but counts only its own.  A
 * hub saves those that the sender did not write, so that the list reaches their writers.  An object
 * that is gone is saved whole, so that it can be restored. */
enum err journal_superseded(const struct ending *ending, const struct site *sender,
			    struct bytes unseen, const struct state *old,
			    const struct state *merged);

/* Reports a value that is still in the state, but may be from before a rollback.  An empty type
 * stands for the whole object.  `by` is not used. */
enum err journal_resent(const struct ending *ending, struct bytes uid, const struct column_id *id,
			const struct sibling *sibling);

/* One closed sibling, as listed.  All of a write that have the same uid belong together. */
struct journal_entry {
	struct bytes key;
	struct dot by;	  /* the write that closed it */
	hlc_stamp at;	  /* its stamp; 0: the time is not known */
	struct bytes uid; /* of the object that the sibling was part of */
	struct column_id id;
	struct sibling sibling;
};

bool journal_decode(struct bytes value, struct journal_entry *ret_closed);
bool journal_entry_is_resent(const struct journal_entry *entry);
/* Whether the entry preserves nothing: the type of a value that is no object, or the marker of a
 * removal that has not lost (removal.h).  Only earlier releases store such entries. */
bool journal_entry_is_void(const struct journal_entry *closed);

/* Notes one entry of a revision under a number that nobody has there. */
enum err journal_add(struct space_apply *apply, int64_t revision,
		     const struct journal_entry *closed);

#endif
