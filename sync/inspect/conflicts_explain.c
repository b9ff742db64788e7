/* SPDX-License-Identifier: Apache-2.0 */
/* conflicts_explain.c - who wins each column, why, and what would change it. */
#include "sync/core/engine/combine/combiner.h"
#include "sync/core/merge/removal.h"
#include "sync/inspect/internal.h"

#include <inttypes.h>
#include <stdio.h>

/* What the losing side did, for the reasons that no comparison of two values decides. */
static const char *const losses[] = {
	[CHOICE_SPEC] = "wrote its value together with a spec that lost",
	[CHOICE_TYPE] = "wrote its value with a version of the object that lost, and fields of "
			"this kind are never merged",
	[CHOICE_OWNER] = "named a second controller, and an object can have only one",
	[CHOICE_WHOLE] = "changed a part of a field that the other write replaced as a whole, "
			 "because its keys are unsorted or too many",
	[CHOICE_LAYOUT] = "changed the field while the other side stored the object in another "
			  "API version or encoding, and kedge cannot convert the value",
	[CHOICE_REMOVED] = "removed the field while the other side changed it. The changed value "
			   "stays effective, which rules cannot change",
};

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
			   "%s wins over %s: this field has a fixed precedence, which rules cannot "
			   "change",
			   winner, loser);
		return;
	case CHOICE_RANK:
		out_format(
			out, NULL, "%s (%s) wins over %s (%s): the rules rank it higher", winner,
			rules_say_site(subject, &choices->facts, choice->id, &won->dot.actor.site),
			loser,
			rules_say_site(subject, &choices->facts, choice->id,
				       &lost->dot.actor.site));
		return;
	case CHOICE_STAMP:
		out_format(out, NULL,
			   "%s wins over %s: the rules rank both equally, and the later write wins",
			   winner, loser);
		return;
	case CHOICE_NUMBER:
		out_format(out, NULL,
			   "%s wins over %s: rank and time of writing are equal, and the higher "
			   "site ID wins",
			   winner, loser);
		return;
	case CHOICE_SPEC:
	case CHOICE_TYPE:
	case CHOICE_OWNER:
	case CHOICE_WHOLE:
	case CHOICE_LAYOUT:
	case CHOICE_REMOVED:
		out_format(out, NULL, "%s %s", loser, losses[choice->rivals[at].reason]);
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
		out_bytes(out, "shown",
			  choice->rivals[0].reason == CHOICE_WHOLE
				  ? BYTES_LITERAL("the whole field")
				  : BYTES_LITERAL("nothing"));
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

/* Finds the write of the effective version, and one that has lost. */
static void find_sides(const struct key_report *report, const struct choices *choices,
		       struct dot ret_sides[2])
{
	ret_sides[0] = ret_sides[1] = choices->shown->dot;
	for (size_t i = 0; i < choices->count; i++) {
		const struct choice *choice = &choices->list[i];

		if (choice->quiet)
			continue;
		ret_sides[0] = choice->rivals[0].sibling->dot;
		ret_sides[1] = choice->rivals[choice->count - 1].sibling->dot;
		return;
	}
	for (size_t i = report->state.count; i > 0; i--)
		if (!bytes_equal(report->state.births[i - 1].uid, choices->shown->uid))
			ret_sides[1] = report->state.births[i - 1].dot;
}

static void tell_command(struct reply *reply, const struct key_report *report,
			 const struct choices *choices, const char *purpose, const struct dot *dot)
{
	const char *name = reply_actor(reply, &dot->actor);
	char revision[24] = "";

	if (conflicts_is_ambiguous(reply, report, choices, name))
		snprintf(revision, sizeof(revision), "@%" PRId64, dot->revision);
	out_format(&reply->out, NULL, "%s: kedge conflicts resolve %s --take %s%s%s", purpose,
		   reply_word(reply, PLAIN_WORD, reply_key_text(reply, report->key)),
		   reply_word(reply, PLAIN_WORD, bytes_of_string(name)), revision,
		   reply_site_flag(reply));
}

static void tell_other_winners(struct reply *reply, const struct key_report *report,
			       const struct choices *choices)
{
	const struct rules_key *key = &report->policy.subject.key;
	struct out *out = &reply->out;

	if (may_be_owned(report, choices))
		out_format(out, NULL,
			   "for this object: set the annotation %s to cloud, site or lww (last "
			   "write wins)",
			   RULES_OWNER_ANNOTATION);
	out_format(out, NULL,
		   "for all objects of this kind: add a rule for `%.*s` that sets %s, in the rule "
		   "file of the hub and of every site",
		   (int)key->resource.size, (const char *)key->resource.data,
		   choices->uids > 1 ? "`identity`" : "the field's winner");
	if (choices->uids == 1)
		out_format(out, NULL,
			   "or write a new value to the field, which supersedes all conflicting "
			   "versions");
}

static bool has_untakable_rival(const struct choices *choices)
{
	for (size_t i = 0; i < choices->count; i++) {
		const struct choice *choice = &choices->list[i];

		if (!choice->quiet &&
		    !conflicts_can_take(choice, &choice->rivals[choice->count - 1]))
			return true;
	}
	return false;
}

static bool follows_rules(const struct choices *choices)
{
	for (size_t i = 0; i < choices->count; i++)
		if (!choices->list[i].quiet && !removal_is_marker(choices->list[i].id))
			return true;
	return choices->uids > 1;
}

/* If the losing version would destroy data, so would a rule that makes it win. */
static void tell_changes(struct reply *reply, const struct key_report *report,
			 const struct choices *choices)
{
	struct dot sides[2];
	const char *loss;

	find_sides(report, choices, sides);
	loss = conflicts_loss_of_taking(reply, report, &sides[1].actor);
	out_begin_list(&reply->out, "changes");
	if (has_untakable_rival(choices)) {
		out_format(&reply->out, NULL, "%s", CONFLICTS_HIDDEN_PART_ADVICE);
	} else if (!loss) {
		tell_command(reply, report, choices, "for this conflict only", &sides[1]);
		if (follows_rules(choices))
			tell_other_winners(reply, report, choices);
	} else {
		out_format(&reply->out, NULL,
			   "do not take the version from %s: it %s. Make the change that you need "
			   "with kubectl",
			   reply_actor(reply, &sides[1].actor), loss);
		if (!conflicts_loss_of_taking(reply, report, &sides[0].actor))
			tell_command(reply, report, choices, "to keep the effective version",
				     &sides[0]);
	}
	out_end(&reply->out);
}

/* --- the key ---------------------------------------------------------------------------------- */

static void tell_objects(struct reply *reply, const struct choices *choices)
{
	const char *shown = reply_actor(reply, &choices->shown->dot.actor);

	out_format(&reply->out, "text",
		   "%zu objects with this name were created concurrently. The one from %s is "
		   "effective.\n%s",
		   choices->uids, shown,
		   choices->adopted ? "They have the same content, so no decision is needed."
				    : "The rule's `identity` setting selects the winner; otherwise "
				      "the older object wins.\nCompare the objects with `kedge "
				      "conflicts show KEY --full`.");
}

static void tell_combination(struct reply *reply, const struct key_report *report)
{
	struct inspect *inspect = reply->inspect;
	struct bytes why;

	if (!reply_error(reply, combiner_explain(inspect->config.engine, &inspect->reader, report,
						 &reply->arena, &why)) &&
	    why.size)
		out_bytes(&reply->out, "not-combined", why);
}

static void tell(struct reply *reply, const struct key_report *report,
		 const struct choices *choices)
{
	struct out *out = &reply->out;

	out_bytes(out, "key", reply_key_text(reply, report->key));
	if (report->is_held)
		out_bytes(out, "held", report->held.why);
	if (!choices_conflict(choices)) {
		out_bytes(out, "text",
			  report->is_held
				  ? BYTES_LITERAL("A change is pending approval. `kedge pending "
						  "diff KEY` shows it.")
				  : BYTES_LITERAL("No conflict: all sites agree on every field."));
		return;
	}
	if (choices->uids > 1)
		tell_objects(reply, choices);
	out_begin_list(out, "columns");
	for (size_t i = 0; i < choices->count; i++)
		if (!choices->list[i].quiet)
			tell_choice(reply, report, choices, &choices->list[i]);
	out_end(out);
	tell_combination(reply, report);
	tell_changes(reply, report, choices);
}

void conflicts_explain(struct reply *reply)
{
	struct choices choices;
	struct key_report report;

	if (reply_find(reply, &report) && reply_choices(reply, &report, &choices))
		tell(reply, &report, &choices);
}
