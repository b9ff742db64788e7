/* SPDX-License-Identifier: Apache-2.0 */
/* conflicts_show.c - all siblings of one key, with what they say. */
#include "sync/inspect/internal.h"

#include <stdio.h>

#define NAME_BYTES 128 /* of SITE@REVISION */

/* These are JSON values; reply_text.c has the text form's. */
const char *const choice_reasons[] = {
	[CHOICE_SHOWN] = "",
	[CHOICE_ORDER] = "the field's own order",
	[CHOICE_RANK] = "the rules",
	[CHOICE_STAMP] = "written earlier",
	[CHOICE_NUMBER] = "the site's number",
	[CHOICE_SPEC] = "belongs to a spec that is not shown",
	[CHOICE_TYPE] = "belongs to a version that is not shown",
	[CHOICE_OWNER] = "another controller is shown",
	[CHOICE_WHOLE] = "the whole field was replaced",
	[CHOICE_LAYOUT] = "the object is stored in another version",
	[CHOICE_REMOVED] = "a change wins over a removal",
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
		longer = arena_alloc(&reply->arena, NAME_BYTES);
		if (longer)
			snprintf(longer, NAME_BYTES, "%s@%lld", name, (long long)dot->revision);
		return longer ? longer : name;
	}
	return name;
}

static bool load_versions(struct reply *reply, const struct key_report *report,
			  const struct choice *choice, struct version **ret_versions)
{
	struct version *versions =
		arena_calloc(&reply->arena, choice->count, sizeof(struct version));

	for (size_t i = 0; versions && i < choice->count; i++) {
		struct column column = {*choice->rivals[i].id, choice->rivals[i].sibling->value};
		struct object_type type = type_of_column(&report->state, &column.id);

		versions[i].name = version_name(reply, choice, i);
		versions[i].tree = choice->rivals[i].is_absent
					   ? json_object()
					   : values_tree(reply, report->key, &column, &type);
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
		if (rival->is_absent && reply->question.form == OUT_TEXT)
			out_bytes(out, "value", BYTES_LITERAL("(not set)"));
		else if (rival->is_absent)
			out_truth(out, "absent", true);
		else if (flat || reply->question.full)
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
		flat = flat && (choice->rivals[i].is_absent || is_flat(versions[i].tree));
	out_begin(&reply->out, NULL);
	reply_out_column(reply, "column", choice->id);
	if (choice->id->part == PART_VALUE)
		out_format(&reply->out, "note",
			   "kedge merges field by field only unencrypted Kubernetes objects that "
			   "have a metadata.uid. Any other value conflicts as a whole");
	tell_siblings(reply, choice, versions, flat);
	if (!flat && choice->count > 1)
		values_differences(reply, "differences", versions, choice->count);
	out_end(&reply->out);
	for (size_t i = 0; i < choice->count; i++)
		json_decref(versions[i].tree);
}

/* --- objects of one name ---------------------------------------------------------------------- */

/* One entry for each uid, in the order of the first births. */
struct rival_objects {
	const struct birth **births;
	struct shown *shown;
	struct version *versions;
	size_t count;
};

/* What clients would see if only the births with this uid existed. */
static enum err object_of_uid(struct reply *reply, const struct key_report *report,
			      struct bytes uid, struct shown *ret_shown)
{
	struct state own = {
		.births = arena_calloc(&reply->arena, report->state.count, sizeof(struct birth))};
	struct visible visible;
	enum err e;

	if (!own.births)
		return fault(ERR_NOMEM, "the births of an object");
	for (size_t i = 0; i < report->state.count; i++)
		if (bytes_equal(report->state.births[i].uid, uid))
			own.births[own.count++] = report->state.births[i];
	e = state_visible(&own, &report->policy.policy, &reply->arena, &visible);
	if (!e)
		*ret_shown = visible_shown(&visible);
	return e;
}

static size_t index_of_uid(const struct rival_objects *objects, struct bytes uid)
{
	size_t at = 0;

	while (at < objects->count && !bytes_equal(objects->births[at]->uid, uid))
		at++;
	return at;
}

/* Objects are named as the `creator` column names them, which --take accepts. */
static const char *creator_name(struct reply *reply, const struct dot *dot)
{
	char *name = arena_alloc(&reply->arena, NAME_BYTES);

	if (name)
		snprintf(name, NAME_BYTES, "%s@%lld", reply_actor(reply, &dot->actor),
			 (long long)dot->revision);
	return name ? name : "?";
}

static bool load_objects(struct reply *reply, const struct key_report *report,
			 struct rival_objects *objects)
{
	size_t count = report->state.count;

	objects->births = arena_calloc(&reply->arena, count, sizeof(const struct birth *));
	objects->shown = arena_calloc(&reply->arena, count, sizeof(*objects->shown));
	objects->versions = arena_calloc(&reply->arena, count, sizeof(*objects->versions));
	if (!objects->births || !objects->shown || !objects->versions)
		return !reply_error(reply, fault(ERR_NOMEM, "the objects of one name"));
	for (size_t i = 0; i < count; i++) {
		const struct birth *birth = &report->state.births[i];
		size_t at = index_of_uid(objects, birth->uid);

		if (at < objects->count)
			continue;
		if (reply_error(reply,
				object_of_uid(reply, report, birth->uid, &objects->shown[at])))
			return false;
		objects->births[at] = birth;
		objects->versions[at].name = creator_name(reply, &birth->dot);
		objects->count++;
	}
	return objects_load(reply, report->key, objects->shown, objects->versions, objects->count);
}

static void tell_births(struct reply *reply, const struct key_report *report,
			const struct choices *choices, const struct rival_objects *objects)
{
	struct out *out = &reply->out;

	out_begin_list(out, "objects");
	for (size_t i = 0; i < report->state.count; i++) {
		const struct birth *birth = &report->state.births[i];
		size_t at = index_of_uid(objects, birth->uid);

		out_begin(out, NULL);
		out_bytes(out, "uid", birth->uid);
		reply_out_dot(reply, "creator", &birth->dot);
		out_truth(out, "shown", bytes_equal(birth->uid, choices->shown->uid));
		out_number(out, "fields", (int64_t)birth->count);
		if (reply->question.full && objects->births[at] == birth)
			out_json(out, "object", json_incref(objects->versions[at].tree));
		out_end(out);
	}
	out_end(out);
}

static void tell_objects(struct reply *reply, const struct key_report *report,
			 const struct choices *choices)
{
	struct rival_objects objects = {.count = 0};

	if (load_objects(reply, report, &objects)) {
		tell_births(reply, report, choices, &objects);
		if (!choices->adopted || reply->question.full)
			values_differences(reply, "differences", objects.versions, objects.count);
	}
	for (size_t i = 0; i < objects.count; i++)
		json_decref(objects.versions[i].tree);
}

/* --- the key ---------------------------------------------------------------------------------- */

static size_t count_quiet(const struct choices *choices)
{
	size_t count = 0;

	for (size_t i = 0; i < choices->count; i++)
		count += choices->list[i].quiet;
	return count;
}

static bool has_whole_versions(const struct choices *choices)
{
	for (size_t i = 0; i < choices->count; i++)
		if (choices->list[i].is_atomic)
			return true;
	return false;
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
			  BYTES_LITERAL("These objects have the same content. All sites use the "
					"same one, so no decision is needed."));
	if (quiet < choices->count) {
		if (has_whole_versions(choices))
			out_format(out, "note",
				   "one version of this object wins as a whole. To take a single "
				   "field from another version, add --field to `kedge conflicts "
				   "resolve`");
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

/* Of one that does not travel a pair may have something (sync/core/ledger/divergence_write.h). */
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
