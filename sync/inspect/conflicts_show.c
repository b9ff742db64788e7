/* SPDX-License-Identifier: Apache-2.0 */
/* conflicts_show.c - all siblings of one key, with what they say. */
#include "sync/inspect/internal.h"

const char *const choice_reasons[] = {
	[CHOICE_SHOWN] = "",
	[CHOICE_ORDER] = "the field's own order",
	[CHOICE_RANK] = "the rules",
	[CHOICE_STAMP] = "written earlier",
	[CHOICE_NUMBER] = "the site's number",
	[CHOICE_SPEC] = "belongs to a spec that is not shown",
	[CHOICE_TYPE] = "belongs to a version that is not shown",
	[CHOICE_OWNER] = "another controller is shown",
};

/* --- one column ------------------------------------------------------------------------------- */

static bool is_flat(const json_t *tree)
{
	return !json_is_object(tree) && !json_is_array(tree);
}

/* Two writes of one site are told apart by their revisions. */
static const char *version_name(struct reply *reply, const struct choice *choice, size_t at)
{
	const struct dot *dot = &choice->rivals[at].sibling->dot;
	const char *name = reply_actor(reply, &dot->actor);
	char *longer;

	for (size_t i = 0; i < choice->count; i++) {
		if (i == at || memcmp(&choice->rivals[i].sibling->dot.actor.site, &dot->actor.site,
				      sizeof(dot->actor.site)) != 0)
			continue;
		longer = arena_alloc(&reply->arena, 128);
		if (longer)
			snprintf(longer, 128, "%s@%lld", name, (long long)dot->revision);
		return longer ? longer : name;
	}
	return name;
}

static bool load_versions(struct reply *reply, const struct key_report *report,
			  const struct choice *choice, struct version **ret_versions)
{
	struct object_type type = type_of_column(&report->state, choice->id);
	struct version *versions =
		arena_calloc(&reply->arena, choice->count, sizeof(struct version));

	for (size_t i = 0; versions && i < choice->count; i++) {
		struct column column = {*choice->id, choice->rivals[i].sibling->value};

		versions[i].name = version_name(reply, choice, i);
		versions[i].tree = values_tree(reply, report->key, &column, &type);
		if (!versions[i].tree)
			versions = NULL;
	}
	if (!versions)
		reply_error(reply, fault(ERR_NOMEM, "the siblings of a column"));
	*ret_versions = versions;
	return versions;
}

static void tell_siblings(struct reply *reply, const struct choice *choice,
			  const struct version *versions, bool flat)
{
	struct out *out = &reply->out;

	out_begin_list(out, "siblings");
	for (size_t i = 0; i < choice->count; i++) {
		const struct rival *rival = &choice->rivals[i];

		out_begin(out, NULL);
		reply_out_dot(reply, "site", &rival->sibling->dot);
		out_time(out, "written", hlc_wall_ms(rival->sibling->stamp));
		out_truth(out, "shown", rival->reason == CHOICE_SHOWN);
		if (rival->reason != CHOICE_SHOWN)
			out_bytes(out, "because", bytes_of_string(choice_reasons[rival->reason]));
		out_number(out, "bytes", (int64_t)rival->sibling->value.size);
		if (flat || reply->question.full)
			out_json(out, "value", json_incref(versions[i].tree));
		out_end(out);
	}
	out_end(out);
}

static void tell_choice(struct reply *reply, const struct key_report *report,
			const struct choice *choice)
{
	struct version *versions;
	bool flat = true;

	if (!load_versions(reply, report, choice, &versions))
		return;
	for (size_t i = 0; i < choice->count; i++)
		flat = flat && is_flat(versions[i].tree);
	out_begin(&reply->out, NULL);
	reply_out_column(reply, "column", choice->id);
	tell_siblings(reply, choice, versions, flat);
	if (!flat && choice->count > 1)
		values_differences(reply, "differences", versions, choice->count);
	out_end(&reply->out);
	for (size_t i = 0; i < choice->count; i++)
		json_decref(versions[i].tree);
}

/* --- objects of one name ---------------------------------------------------------------------- */

static void tell_objects(struct reply *reply, const struct key_report *report,
			 const struct choices *choices)
{
	struct out *out = &reply->out;

	out_begin_list(out, "objects");
	for (size_t i = 0; i < report->state.count; i++) {
		const struct birth *birth = &report->state.births[i];

		out_begin(out, NULL);
		out_bytes(out, "uid", birth->uid);
		reply_out_dot(reply, "creator", &birth->dot);
		out_truth(out, "shown", bytes_equal(birth->uid, choices->shown->uid));
		out_number(out, "fields", (int64_t)birth->count);
		out_end(out);
	}
	out_end(out);
}

/* --- the key ---------------------------------------------------------------------------------- */

static size_t count_quiet(const struct choices *choices)
{
	size_t count = 0;

	for (size_t i = 0; i < choices->count; i++)
		count += choices->list[i].quiet;
	return count;
}

static void tell_state(struct reply *reply, const struct key_report *report,
		       const struct choices *choices)
{
	struct out *out = &reply->out;
	size_t quiet = count_quiet(choices);

	if (choices->uids > 1)
		tell_objects(reply, report, choices);
	if (choices->adopted)
		out_bytes(out, "text",
			  BYTES_LITERAL("These objects say the same; one is shown everywhere, and"
					" nobody needs to decide."));
	if (quiet < choices->count) {
		out_begin_list(out, "columns");
		for (size_t i = 0; i < choices->count; i++)
			if (!choices->list[i].quiet)
				tell_choice(reply, report, &choices->list[i]);
		out_end(out);
	}
	if (!quiet)
		return;
	/* Nobody has to decide these: they say the same, or apiservers keep account with them. */
	out_begin_list(out, "quiet");
	for (size_t i = 0; i < choices->count; i++)
		if (choices->list[i].quiet)
			reply_out_column(reply, NULL, choices->list[i].id);
	out_end(out);
}

/* Of one that does not travel a pair may have something (sync/ledger/reunion.h). */
static bool tell_closed_alone(struct reply *reply)
{
	struct bytes key = reply_key(reply, reply->question.subject);
	const struct state nothing = {0};
	enum group group;

	if (reply_failed(reply) || scope_has(reply->scope, key, &group))
		return false;
	return journal_entry_list(reply, key, &nothing);
}

void conflicts_show(struct reply *reply)
{
	struct out *out = &reply->out;
	struct choices choices;
	struct key_report report;

	if (tell_closed_alone(reply) || !reply_look(reply, &report) ||
	    !reply_choices(reply, &report, &choices))
		return;
	out_bytes(out, "key", reply_key_text(reply, report.key));
	out_bytes(out, "state",
		  !report.state.count	       ? BYTES_LITERAL("deleted")
		  : choices_conflict(&choices) ? BYTES_LITERAL("open")
					       : BYTES_LITERAL("settled"));
	if (report.is_held)
		out_bytes(out, "held", report.held.why);
	tell_state(reply, &report, &choices);
	if (!journal_entry_list(reply, report.key, &report.state) && !report.found)
		reply_no_key(reply);
}
