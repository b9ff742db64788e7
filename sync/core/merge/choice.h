/* SPDX-License-Identifier: Apache-2.0 */
/* choice.h - for people: where a state had something to choose, what is shown, and why.
 *
 * visible.h decides; this tells of it.  A column is listed when it has siblings, those of the shown
 * uid.  Some siblings are nobody's business: all say the same, or they are what apiservers keep
 * account with (generation, managedFields and their like, which follow the fields that people
 * write); such a choice is quiet.
 *
 * A map that is unsorted or very large is one column, which hides the entries that another write
 * has changed.  Each of those is a choice in which no rival is shown.
 *
 * So is a value in another storage version or encoding than the effective one, and a removal that a
 * concurrent change opposes (removal.h).  The first rival of these is the effective value of the
 * field, if there is one.  A difference in the status is always quiet.
 *
 * An atomic object wins as a whole, so a column that only some of its versions have is a choice
 * too: it was added or removed by a write that may have lost.
 *
 * Two apiservers that each began with an empty store have made some 150 objects of the same names,
 * equal but for their uids and times.  Such are adopted: one identity is shown, and nobody needs to
 * be told.  What else is under one name is a conflict.
 *
 * Ownership: the lists are in the arena and point into the state.  Pure.  Errors: NOMEM (a fault).
 */
#ifndef SYNC_CORE_MERGE_CHOICE_H
#define SYNC_CORE_MERGE_CHOICE_H

#include "sync/core/merge/visible.h"

/* Why a sibling is not shown; what decided between it and the one that is. */
enum choice_reason {
	CHOICE_SHOWN,
	CHOICE_ORDER,	/* the column's own order: the earlier deletion, immutable stays true */
	CHOICE_RANK,	/* the rules rank its writer lower */
	CHOICE_STAMP,	/* it was written earlier */
	CHOICE_NUMBER,	/* at the same time: the site's number is smaller */
	CHOICE_SPEC,	/* it was written together with a spec that is not shown */
	CHOICE_TYPE,	/* of an atomic object: written together with a type that is not shown */
	CHOICE_OWNER,	/* another write's controller is shown */
	CHOICE_WHOLE,	/* another write has stored the whole field in one column */
	CHOICE_LAYOUT,	/* another write has stored the object in another version or encoding */
	CHOICE_REMOVED, /* it is a removal, and another write has changed the field */
};

struct rival {
	const struct sibling *sibling;
	enum choice_reason reason;
	bool is_absent;		    /* This write lacks the column, and the sibling has no value. */
	const struct column_id *id; /* of the cell that has the sibling */
};

struct choice {
	const struct column_id *id;
	struct rival *rivals; /* the shown one first, if one is */
	size_t count;
	bool quiet;
	bool is_atomic; /* The column wins or loses with the whole object. */
};

struct choices {
	struct choice *list; /* ascending by column */
	size_t count;
	const struct birth *shown; /* whose uid is shown; NULL: no birth is there */
	size_t uids;		   /* objects under this name */
	bool adopted;		   /* several, that say the same */
	struct facts facts;	   /* by which the rules ranked */
};

enum err state_choices(const struct state *state, const struct policy *policy, struct arena *arena,
		       struct choices *ret_choices);

/* What apiservers write beside what somebody wanted. */
bool column_is_account(const struct column_id *id);

/* What the site's controllers and kubelets report: the status. */
bool column_is_observed(const struct column_id *id);

/* Whether `whole` is an undivided field, and `id` a part of that field.  Parts sort after it. */
bool column_hides(const struct column_id *whole, const struct column_id *id);

/* Whether there is nothing to choose: one birth, with one effective value in each cell. */
bool state_is_settled(const struct state *state);

/* Whether the choices are a conflict that somebody should look at. */
bool choices_conflict(const struct choices *choices);

#endif
