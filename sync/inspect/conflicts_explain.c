/* SPDX-License-Identifier: Apache-2.0 */
/* conflicts_explain.c - who wins each column, why, and what would change it. */
#include "sync/inspect/internal.h"

#include <inttypes.h>

static void tell_loser(struct reply *reply, const struct key_report *report,
		       const struct choices *choices, const struct choice *choice, size_t at)
{
	const struct rules_subject *subject = &report->policy.subject;
	const struct sibling *won = choice->rivals[0].sibling;
	const struct sibling *lost = choice->rivals[at].sibling;
	const char *winner = reply_actor(reply, &won->dot.actor);
	const char *loser = reply_actor(reply, &lost->dot.actor);
	struct out *out = &reply->out;

	switch (choice->rivals[at].reason) {
	case CHOICE_SHOWN:
		return;
	case CHOICE_ORDER:
		out_format(out, NULL,
			   "%s over %s: this field has an order of its own, which no rule breaks",
			   winner, loser);
		return;
	case CHOICE_RANK:
		out_format(
			out, NULL, "%s (%s) over %s (%s): the rules rank it higher", winner,
			rules_say_site(subject, &choices->facts, choice->id, &won->dot.actor.site),
			loser,
			rules_say_site(subject, &choices->facts, choice->id,
				       &lost->dot.actor.site));
		return;
	case CHOICE_STAMP:
		out_format(out, NULL,
			   "%s over %s: the rules rank them alike, and it was written later",
			   winner, loser);
		return;
	case CHOICE_NUMBER:
		out_format(out, NULL,
			   "%s over %s: the rules rank them alike, both were written at the same"
			   " time, and its number is higher",
			   winner, loser);
		return;
	case CHOICE_SPEC:
		out_format(out, NULL, "what %s wrote went with a spec that is not shown", loser);
		return;
	case CHOICE_TYPE:
		out_format(out, NULL,
			   "what %s wrote went with another version of the object; the fields of"
			   " this kind are never mixed",
			   loser);
		return;
	case CHOICE_OWNER:
		out_format(out, NULL,
			   "what %s wrote names a controller beside the one that is shown", loser);
		return;
	}
}

static void tell_rule(struct reply *reply, const struct key_report *report,
		      const struct choices *choices, const struct column_id *id)
{
	struct buffer buffer = BUFFER_INIT(64 * KIB);

	if (rules_say_winner(&report->policy.subject, &choices->facts, id, &buffer))
		out_bytes(&reply->out, "rule", buffer_bytes(&buffer));
	else
		reply_error(reply, fault(ERR_NOMEM, "an explanation"));
	buffer_fini(&buffer);
}

static void tell_choice(struct reply *reply, const struct key_report *report,
			const struct choices *choices, const struct choice *choice)
{
	struct out *out = &reply->out;

	out_begin(out, NULL);
	reply_out_column(reply, "column", choice->id);
	if (choice->rivals[0].reason == CHOICE_SHOWN)
		reply_out_dot(reply, "shown", &choice->rivals[0].sibling->dot);
	else
		out_bytes(out, "shown", BYTES_LITERAL("nothing"));
	tell_rule(reply, report, choices, choice->id);
	out_begin_list(out, "because");
	for (size_t i = 0; i < choice->count; i++)
		tell_loser(reply, report, choices, choice, i);
	out_end(out);
	out_end(out);
}

/* --- what would change it --------------------------------------------------------------------- */

static bool may_be_owned(const struct key_report *report, const struct choices *choices)
{
	for (size_t i = 0; i < choices->count; i++)
		if (!choices->list[i].quiet &&
		    rules_may_own(&report->policy.subject, choices->list[i].id))
			return true;
	return false;
}

static const char *a_loser(struct reply *reply, const struct key_report *report,
			   const struct choices *choices)
{
	for (size_t i = 0; i < choices->count; i++)
		if (!choices->list[i].quiet)
			return reply_actor(reply, &choices->list[i]
							   .rivals[choices->list[i].count - 1]
							   .sibling->dot.actor);
	for (size_t i = 0; i < report->state.count; i++)
		if (!bytes_equal(report->state.births[i].uid, choices->shown->uid))
			return reply_actor(reply, &report->state.births[i].dot.actor);
	return "SITE";
}

static void tell_changes(struct reply *reply, const struct key_report *report,
			 const struct choices *choices)
{
	const struct rules_key *key = &report->policy.subject.key;
	const char *loser = a_loser(reply, report, choices);
	struct out *out = &reply->out;

	out_begin_list(out, "changes");
	out_format(out, NULL, "once, now: kedge conflicts resolve %s --take %s",
		   reply_word(reply, PLAIN_WORD, reply_key_text(reply, report->key)), loser);
	if (may_be_owned(report, choices))
		out_format(out, NULL,
			   "for this object, from now on: its annotation %s=cloud, site or lww (the"
			   " last write)",
			   RULES_OWNER_ANNOTATION);
	out_format(
		out, NULL,
		"for all like it: a row `%.*s` in the rule file of every site, with the column and"
		" its winner",
		(int)key->resource.size, (const char *)key->resource.data);
	out_bytes(out, NULL,
		  BYTES_LITERAL("or a client writes the field: what is written with all siblings in"
				" view ends the conflict"));
	out_end(out);
}

/* --- the key ---------------------------------------------------------------------------------- */

static void tell_objects(struct reply *reply, const struct choices *choices)
{
	const char *shown = reply_actor(reply, &choices->shown->dot.actor);

	out_format(&reply->out, "text",
		   "%zu objects of this name were created apart; shown is the one of %s:\n%s",
		   choices->uids, shown,
		   choices->adopted ? "they say the same, so nobody has to decide."
				    : "the row's `identity` says so, else the older one stays.");
}

static void tell(struct reply *reply, const struct key_report *report,
		 const struct choices *choices)
{
	struct out *out = &reply->out;

	out_bytes(out, "key", reply_key_text(reply, report->key));
	if (report->is_held)
		out_bytes(out, "held", report->held.why);
	if (!choices_conflict(choices)) {
		out_bytes(
			out, "text",
			report->is_held
				? BYTES_LITERAL("Held: kedge pending diff KEY shows what it would"
						" change.")
				: BYTES_LITERAL("No conflict: of each field one value is known, or"
						" all say the same."));
		return;
	}
	if (choices->uids > 1)
		tell_objects(reply, choices);
	out_begin_list(out, "columns");
	for (size_t i = 0; i < choices->count; i++)
		if (!choices->list[i].quiet)
			tell_choice(reply, report, choices, &choices->list[i]);
	out_end(out);
	tell_changes(reply, report, choices);
}

void conflicts_explain(struct reply *reply)
{
	struct choices choices;
	struct key_report report;

	if (reply_find(reply, &report) && reply_choices(reply, &report, &choices))
		tell(reply, &report, &choices);
}
