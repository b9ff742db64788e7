/* SPDX-License-Identifier: Apache-2.0 */
/* internal.h - what the files of inspect share: one question on its way to its answer. */
#ifndef SYNC_INSPECT_INTERNAL_H
#define SYNC_INSPECT_INTERNAL_H

#include "shim/base/plain.h"
#include "sync/core/engine/apply/decide.h"
#include "sync/core/engine/key_report.h"
#include "sync/core/ledger/journal.h"
#include "sync/core/merge/choice.h"
#include "sync/inspect/advice.h"
#include "sync/inspect/decode.h"
#include "sync/inspect/inspect.h"

struct inspect {
	struct inspect_config config;
	struct store_reader *store_reader; /* while something is asked; else NULL */
	struct space_reader reader;
	const char *warning;
	unsigned asked; /* what is not answered yet */
};

/* For one question, which ends with the second.  A hub has thousands of these, and is asked about a
 * few. */
enum err inspect_begin(struct inspect *inspect);
void inspect_end(struct inspect *inspect);

struct reply {
	struct inspect *inspect;
	struct question question;
	const char *operation; /* for errors: "resolve the conflict on"; NULL: none yet */
	char subject[256];     /* for errors, which may come when the words are gone */
	struct scope *scope;   /* owned */
	struct out out;
	struct out problem; /* the answer instead, where it failed */
	struct arena arena;
	enum answer_status status;
	bool is_asking;
	bool waits;			     /* for a decision, whose callback ends it */
	char unreadable[DECISION_WHY_BYTES]; /* why the last decision was refused */
	inspect_answer_fn *fn;
	void *context;
	struct judging *judging; /* of pending approve and reject: pending.c */
};

/* --- reply.c ---------------------------------------------------------------------------------- */

/* The answer is "cannot OPERATION SUBJECT: CAUSE. REMEDY".  The format gives the cause. */
void reply_fail(struct reply *reply, const char *remedy, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/* The same for an error of the store or the engine; OK is none, and gives false. */
bool reply_error(struct reply *reply, enum err e);
bool reply_failed(const struct reply *reply);

/* What is known of a key; and of its siblings, which is shown.  false: it failed. */
bool reply_report(struct reply *reply, struct bytes key, struct arena *arena,
		  struct key_report *ret_report);
bool reply_choices(struct reply *reply, const struct key_report *report,
		   struct choices *ret_choices);
/* The question's subject as a key, looked at; false: it failed. */
bool reply_look(struct reply *reply, struct key_report *ret_report);
bool reply_find(struct reply *reply, struct key_report *ret_report); /* ... if it is there */
void reply_no_key(struct reply *reply);
struct bytes reply_key(struct reply *reply, const char *text);
/* A key as people write it. */
struct bytes reply_key_text(const struct reply *reply, struct bytes key);
/* One word of a command that is proposed, in the arena. */
const char *reply_word(struct reply *reply, enum plain_form form, struct bytes text);
/* At a hub, the name of the site, and " --site NAME" for a suggested command; otherwise "". */
const char *reply_twin(struct reply *reply);
const char *reply_site_flag(struct reply *reply);
/* A site's name, in the arena. */
const char *reply_site(struct reply *reply, const struct site *site);
const char *reply_actor(struct reply *reply, const struct actor *actor);
bool reply_is_foreign(const struct reply *reply, const struct actor *actor); /* of another site */
/* Adds it to a list of texts, unless it is there. */
void reply_add_name(struct reply *reply, json_t *names, const char *name);
/* "SITE@REVISION" */
void reply_out_dot(struct reply *reply, const char *name, const struct dot *dot);
void reply_out_column(struct reply *reply, const char *name, const struct column_id *id);

/* Gives the decision to the engine; the answer is what is in `out` when it is done. */
void reply_decide(struct reply *reply, const struct decision *decision);
/* The callback of a decision, whose context is the reply. */
void reply_decided(void *context, enum err e);
/* What a decision's callback calls in the end. */
void reply_give(struct reply *reply);

/* --- values ----------------------------------------------------------------------------------- */

/* The type that was written with a column; of metadata its encoding alone. */
struct object_type type_of_column(const struct state *state, const struct column_id *id);

/* Which values are compared: of one column, under a name each. */
struct version {
	const char *name;
	json_t *tree; /* set by values_tree() */
};

/* Whether the column has a Secret's content, and --full was not given. */
bool values_is_hidden(const struct reply *reply, struct bytes key, const struct column_id *id);
json_t *values_tree(const struct reply *reply, struct bytes key, const struct column *column,
		    const struct object_type *type);
/* A table of paths where the trees differ. */
void values_differences(struct reply *reply, const char *name, const struct version *versions,
			size_t count);

/* Whether --namespace and --kind name the key; also where nothing is said. */
bool reply_wants(const struct reply *reply, struct bytes key);

/* --- whole objects ---------------------------------------------------------------------------- */

/* "differences": a table of the fields in which the two differ, under these names. */
void objects_differences(struct reply *reply, struct bytes key, const struct shown shown[2],
			 const char *const names[2]);
/* Sets each version's tree to the fields of its object, by name.  The caller frees the trees, also
 * after a failure (false). */
bool objects_load(struct reply *reply, struct bytes key, const struct shown *shown,
		  struct version *versions, size_t count);
/* What clients see of a key that is held, and what they would; false: it failed. */
bool objects_of_held(struct reply *reply, const struct key_report *report,
		     struct shown ret_shown[2]);
/* What the step from the first to the second does: "creates it". */
const char *objects_change(const struct shown shown[2]);

/* Why a sibling is not shown, by enum choice_reason. */
extern const char *const choice_reasons[];

/* --- the verbs -------------------------------------------------------------------------------- */

void conflicts_list(struct reply *reply);
void conflicts_show(struct reply *reply);
void conflicts_explain(struct reply *reply);
void conflicts_resolve(struct reply *reply);
/* No decision can change a part of a field that is stored as a whole, or convert a value. */
bool conflicts_can_take(const struct choice *choice, const struct rival *rival);
#define CONFLICTS_HIDDEN_PART_ADVICE \
	"Make that change again with kubectl. That write ends this conflict, and " \
	"saves the value in the conflict journal"

/* Returns data_loss_find() of the value that `conflicts resolve --take` would write. */
const char *conflicts_loss_of_taking(struct reply *reply, const struct key_report *report,
				     const struct actor *actor);
/* Whether several incarnations of the named site conflict, so that --take needs a revision. */
bool conflicts_is_ambiguous(struct reply *reply, const struct key_report *report,
			    const struct choices *choices, const char *name);
void conflicts_restore(struct reply *reply);
void conflicts_acknowledge(struct reply *reply);
/* Ends the warning about a key for a command that has nothing else to write. */
void conflicts_acknowledge_key(struct reply *reply, struct bytes key);
#define CONFLICTS_HELM_ADVICE \
	"Both sides have changed this Helm release, so its newest record may not describe its " \
	"objects. Run `helm upgrade` at one side with all intended values, and without " \
	"--reuse-values"
void pending_list(struct reply *reply);
void pending_diff(struct reply *reply);
void pending_approve(struct reply *reply);
void pending_reject(struct reply *reply);
void diff_peer(struct reply *reply);
void wait_delivered(struct reply *reply);
void wait_visible(struct reply *reply);

/* Entries of the journal of this key, the newest last; how many were told. */
size_t journal_entry_list(struct reply *reply, struct bytes key, const struct state *state);
/* An entry, with its name for people; false: it failed.  And back from that to its name. */
bool journal_entry_read(struct reply *reply, struct bytes name, struct bytes value, char id[40],
			struct journal_entry *ret_closed);
bool journal_entry_name(const char *id, struct bytes *ret_name, uint8_t name[12]);

#endif
