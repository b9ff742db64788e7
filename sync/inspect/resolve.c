/* SPDX-License-Identifier: Apache-2.0 */
/* resolve.c - takes one site's siblings: shows the object as if that site won, and writes it so. */
#include "sync/inspect/internal.h"

#include "sync/core/codec/tied.h"
#include "sync/inspect/data_loss.h"
#include "sync/inspect/edit.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* The rules, but one actor goes before all others. */
struct favour {
	const struct policy *rules;
	struct actor actor;
	const char *column;   /* NULL: in all columns, and for the object itself */
	struct object object; /* the effective value, if there is a column */
};

#define FAVOURED 1000 /* above all ranks */

struct resolving {
	struct reply *reply;
	struct key_report report;
	struct choices choices;
	struct favour favour;
	const struct column_id **closes;
	size_t close_count;
};

/* --- the policy ------------------------------------------------------------------------------- */

static bool column_is(const struct column_id *id, const char *name)
{
	struct buffer buffer = BUFFER_INIT(MIB);
	bool is = !name || (decode_put_name(id, &buffer) &&
			    bytes_equal(buffer_bytes(&buffer), bytes_of_string(name)));

	buffer_fini(&buffer);
	return is;
}

static bool is_favoured(const struct favour *favour, const struct column_id *id)
{
	const struct column *partner = tied_partner(&favour->object, id);

	return column_is(id, favour->column) ||
	       (partner && column_is(&partner->id, favour->column));
}

static enum err favour_look(const struct policy *policy, const struct state *state,
			    const struct birth *best, struct arena *arena, struct facts *ret_facts)
{
	const struct favour *favour = policy->context;

	return favour->rules->look
		       ? favour->rules->look(favour->rules, state, best, arena, ret_facts)
		       : ERR_OK;
}

static int favour_rank(const struct policy *policy, const struct facts *facts,
		       const struct column_id *id, const struct actor *actor)
{
	const struct favour *favour = policy->context;

	if (!actor_compare(actor, &favour->actor) && is_favoured(favour, id))
		return FAVOURED;
	return favour->rules->rank ? favour->rules->rank(favour->rules, facts, id, actor) : 0;
}

static int favour_birth(const struct policy *policy, const struct birth *birth)
{
	const struct favour *favour = policy->context;

	if (!favour->column && !actor_compare(&birth->dot.actor, &favour->actor))
		return FAVOURED;
	return favour->rules->rank_birth ? favour->rules->rank_birth(favour->rules, birth) : 0;
}

/* --- whom to take ----------------------------------------------------------------------------- */

struct candidates {
	struct reply *reply;
	const char *wanted;
	size_t wanted_size;
	int64_t revision; /* 0: any */
	struct dot found;
	size_t count; /* actors that match */
	json_t *names;
};

static void consider(struct candidates *candidates, const struct dot *dot)
{
	const char *name = reply_actor(candidates->reply, &dot->actor);
	bool same = strlen(name) == candidates->wanted_size &&
		    !memcmp(name, candidates->wanted, candidates->wanted_size);

	if (candidates->names)
		reply_add_name(candidates->reply, candidates->names, name);
	if (!same || (candidates->revision && candidates->revision != dot->revision))
		return;
	if (candidates->count && !actor_compare(&candidates->found.actor, &dot->actor))
		return;
	candidates->found = *dot;
	candidates->count++;
}

static void consider_all(struct candidates *candidates, const struct key_report *report,
			 const struct choices *choices)
{
	for (size_t i = 0; i < choices->count; i++)
		for (size_t j = 0; j < choices->list[i].count; j++)
			consider(candidates, &choices->list[i].rivals[j].sibling->dot);
	for (size_t i = 0; choices->uids > 1 && i < report->state.count; i++)
		consider(candidates, &report->state.births[i].dot);
}

bool conflicts_is_ambiguous(struct reply *reply, const struct key_report *report,
			    const struct choices *choices, const char *name)
{
	struct candidates candidates = {
		.reply = reply, .wanted = name, .wanted_size = strlen(name)};

	consider_all(&candidates, report, choices);
	return candidates.count > 1;
}

static void tell_candidates(const struct candidates *candidates)
{
	char names[256] = "";
	const json_t *name;
	size_t i;

	json_array_foreach(candidates->names, i, name)
	{
		size_t used = strlen(names);

		snprintf(names + used, sizeof(names) - used, "%s%s", i ? ", " : "",
			 json_string_value(name));
	}
	if (candidates->count > 1)
		reply_fail(candidates->reply,
			   "Use --take SITE@REVISION, as `kedge conflicts show` prints it",
			   "--take %s is ambiguous, because two incarnations of that site wrote "
			   "the key",
			   candidates->wanted);
	else if (!names[0])
		reply_fail(candidates->reply, "`kedge conflicts show KEY` lists the versions",
			   "%s has no conflicting version of this key, nor has any other site",
			   candidates->wanted);
	else
		reply_fail(
			candidates->reply, "`kedge conflicts show KEY` lists the versions",
			"%s has no conflicting version of this key; the sites that have one are %s",
			candidates->wanted, names);
}

static bool find_actor(struct resolving *resolving)
{
	struct reply *reply = resolving->reply;
	const char *take = reply->question.take;
	const char *at = take ? strrchr(take, '@') : NULL;
	struct candidates candidates = {.reply = reply, .wanted = take};
	char *end = NULL;

	if (!take) {
		reply_fail(reply, "`kedge conflicts show KEY` lists the sites",
			   "--take SITE is required");
		return false;
	}
	candidates.wanted_size = at ? (size_t)(at - take) : strlen(take);
	if (at)
		candidates.revision = strtoll(at + 1, &end, 10);
	if (at && (*end || candidates.revision < 1)) {
		reply_fail(reply, "Use the form SITE@REVISION, for example berlin@1234",
			   "--take %.64s has no valid revision", take);
		return false;
	}
	candidates.names = json_array();
	if (!candidates.names) {
		reply_error(reply, fault(ERR_NOMEM, "names of sites"));
		return false;
	}
	consider_all(&candidates, &resolving->report, &resolving->choices);
	if (candidates.count != 1)
		tell_candidates(&candidates);
	json_decref(candidates.names);
	resolving->favour.actor = candidates.found.actor;
	return candidates.count == 1;
}

/* --- what it closes --------------------------------------------------------------------------- */

static const struct rival *rival_of(const struct choice *choice, const struct actor *actor)
{
	for (size_t i = 0; i < choice->count; i++)
		if (!actor_compare(&choice->rivals[i].sibling->dot.actor, actor))
			return &choice->rivals[i];
	return NULL;
}

bool conflicts_can_take(const struct choice *choice, const struct rival *rival)
{
	const struct rival *effective = choice->rivals;

	if (rival->reason == CHOICE_REMOVED)
		return effective->reason == CHOICE_SHOWN &&
		       bytes_equal(effective->id->sub, rival->id->sub) &&
		       bytes_equal(effective->id->entry, rival->id->entry);
	return rival->reason != CHOICE_WHOLE && rival->reason != CHOICE_LAYOUT;
}

/* What the taken site wrote; and what nobody has to decide, at the same opportunity. */
static bool gather_closes(struct resolving *resolving)
{
	const struct choices *choices = &resolving->choices;
	const struct favour *favour = &resolving->favour;
	struct reply *reply = resolving->reply;
	size_t taken = 0;

	resolving->closes =
		arena_calloc(&reply->arena, choices->count + 1, sizeof(const struct column_id *));
	if (!resolving->closes) {
		reply_error(reply, fault(ERR_NOMEM, "columns"));
		return false;
	}
	for (size_t i = 0; i < choices->count; i++) {
		const struct choice *choice = &choices->list[i];
		const struct rival *rival = rival_of(choice, &favour->actor);
		bool takes = rival && is_favoured(favour, choice->id);

		if (!takes && !choice->quiet)
			continue;
		if (takes && !choice->quiet && !conflicts_can_take(choice, rival)) {
			reply_fail(reply, CONFLICTS_HIDDEN_PART_ADVICE,
				   "the other side has stored that field as a whole, or in another "
				   "API version or encoding");
			return false;
		}
		taken += takes;
		resolving->closes[resolving->close_count++] = choice->id;
	}
	if (taken || (choices->uids > 1 && !favour->column))
		return true;
	reply_fail(reply,
		   "`kedge conflicts show KEY` lists the fields and the sites that wrote them",
		   "that site has no conflicting version of %s",
		   favour->column ? favour->column : "any field");
	return false;
}

static bool is_closed(const struct resolving *resolving, const struct column_id *id)
{
	for (size_t i = 0; i < resolving->close_count; i++)
		if (resolving->closes[i] == id)
			return true;
	return false;
}

static void tell(struct resolving *resolving)
{
	const struct choices *choices = &resolving->choices;
	struct reply *reply = resolving->reply;
	struct out *out = &reply->out;
	size_t left = 0;

	out_bytes(out, "key", reply_key_text(reply, resolving->report.key));
	out_bytes(out, "taken", bytes_of_string(reply_actor(reply, &resolving->favour.actor)));
	out_begin_list(out, "columns");
	for (size_t i = 0; i < choices->count; i++)
		if (!choices->list[i].quiet && is_closed(resolving, choices->list[i].id))
			reply_out_column(reply, NULL, choices->list[i].id);
	out_end(out);
	for (size_t i = 0; i < choices->count; i++) {
		/* A write to an atomic object supersedes the versions of all its fields. */
		if (choices->list[i].quiet || choices->list[i].is_atomic ||
		    is_closed(resolving, choices->list[i].id))
			continue;
		if (!left++)
			out_begin_list(out, "open");
		reply_out_column(reply, NULL, choices->list[i].id);
	}
	if (left)
		out_end(out);
	out_bytes(out, "text",
		  left ? BYTES_LITERAL("Wrote a new version, which replicates to the other sites. "
				       "Some fields are still in conflict.")
		       : BYTES_LITERAL("Wrote a new version, which replicates to the other sites. "
				       "The replaced values are in the conflict journal; see "
				       "`kedge conflicts show KEY`."));
}

static void write(struct resolving *resolving, const struct visible *visible)
{
	struct reply *reply = resolving->reply;
	struct decision decision = {
		.kind = DECISION_PUT,
		.key = resolving->report.key,
		.seen = resolving->report.newest_revision,
		.value = visible->value,
		.is_foreign = reply_is_foreign(reply, &resolving->favour.actor),
		.closes = {.columns = resolving->closes, .count = resolving->close_count},
	};
	enum err e = edit_raise_generation(&resolving->report, &reply->arena, &decision.value);

	if (reply_error(reply, e) || !data_loss_check(reply, &resolving->report, decision.value))
		return;
	if (resolving->choices.uids > 1 &&
	    !bytes_equal(resolving->choices.shown->uid, visible->uid))
		out_bytes(&reply->out, "note",
			  BYTES_LITERAL("This choice deletes the effective object. Kubernetes then "
					"deletes what it owns, which can include claims."));
	tell(resolving);
	reply_decide(reply, &decision);
}

/* No rank selects a single field of an atomic object, so the field is copied into the value. */
static bool take_atomic_field(const struct resolving *resolving, struct bytes *value)
{
	const struct favour *favour = &resolving->favour;
	struct reply *reply = resolving->reply;
	enum err e = ERR_OK;

	for (size_t i = 0; !e && favour->column && i < resolving->choices.count; i++) {
		const struct choice *choice = &resolving->choices.list[i];
		const struct rival *rival = rival_of(choice, &favour->actor);
		struct column column;

		if (!choice->is_atomic || !rival || !column_is(choice->id, favour->column))
			continue;
		column = (struct column){*choice->id, rival->sibling->value};
		e = rival->is_absent ? edit_remove_column(*value, choice->id, &reply->arena, value)
				     : edit_put_column(*value, &column, &reply->arena, value);
	}
	if (e == ERR_MALFORMED)
		reply_fail(reply, "Omit --field to take the whole object",
			   "that site stored the object in another version or encoding");
	else
		reply_error(reply, e);
	return !e;
}

/* No rank makes a removal effective. */
static enum err take_removals(const struct resolving *resolving, struct bytes *value)
{
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < resolving->choices.count; i++) {
		const struct choice *choice = &resolving->choices.list[i];
		const struct rival *rival = rival_of(choice, &resolving->favour.actor);

		if (rival && rival->reason == CHOICE_REMOVED && is_closed(resolving, choice->id))
			e = edit_remove_column(*value, choice->rivals->id, &resolving->reply->arena,
					       value);
	}
	return e;
}

static enum err find_favoured(const struct key_report *report, const struct favour *favour,
			      struct arena *arena, struct visible *ret_visible)
{
	const struct policy policy = {
		.context = favour,
		.look = favour_look,
		.rank = favour_rank,
		.rank_birth = favour_birth,
		.update_wins = report->policy.policy.update_wins,
		.atomic = report->policy.policy.atomic,
	};

	return state_visible(&report->state, &policy, arena, ret_visible);
}

const char *conflicts_loss_of_taking(struct reply *reply, const struct key_report *report,
				     const struct actor *actor)
{
	const struct favour favour = {.rules = &report->policy.policy, .actor = *actor};
	struct visible visible;

	if (reply_error(reply, find_favoured(report, &favour, &reply->arena, &visible)))
		return NULL;
	return data_loss_find(reply, report, visible.value);
}

void conflicts_resolve(struct reply *reply)
{
	struct resolving resolving = {.reply = reply};
	struct key_report *report = &resolving.report;
	struct visible visible;
	enum err e;

	if (!reply_find(reply, report))
		return;
	resolving.favour =
		(struct favour){.rules = &report->policy.policy, .column = reply->question.column};
	if (reply_error(reply,
			object_split(report->value, &reply->arena, &resolving.favour.object)) ||
	    !reply_choices(reply, report, &resolving.choices) || !find_actor(&resolving) ||
	    !gather_closes(&resolving))
		return;
	e = find_favoured(report, &resolving.favour, &reply->arena, &visible);
	if (!e && !visible.present)
		e = ERR_MALFORMED;
	if (!e)
		e = take_removals(&resolving, &visible.value);
	if (!reply_error(reply, e) && take_atomic_field(&resolving, &visible.value))
		write(&resolving, &visible);
}
