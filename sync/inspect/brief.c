/* SPDX-License-Identifier: Apache-2.0 */
/* brief.c - a conflict in a few sentences, for who looks at the object and not for conflicts. */
#include "sync/inspect/internal.h"

#define COLUMNS_TOLD 3

static bool put_choice(struct reply *reply, const struct choice *choice, struct buffer *text)
{
	const struct rival *shown = &choice->rivals[0];
	const char *last = "", *end = " its other value)";
	bool ok = decode_put_name(choice->id, text);

	if (shown->reason == CHOICE_SHOWN)
		ok = ok &&
		     buffer_append_format(text, " (the effective value is %s's, not",
					  last = reply_actor(reply, &shown->sibling->dot.actor));
	else
		ok = ok && buffer_append(text, BYTES_LITERAL(" (no value is effective, not"));
	for (size_t i = shown->reason == CHOICE_SHOWN; ok && i < choice->count; i++) {
		const char *name = reply_actor(reply, &choice->rivals[i].sibling->dot.actor);

		if (!strcmp(name, last))
			continue;
		ok = buffer_append_format(text, " %s's", name);
		last = name;
		end = ")";
	}
	return ok && buffer_append(text, bytes_of_string(end));
}

static bool put_objects(struct reply *reply, const struct choices *choices, struct buffer *text)
{
	return choices->uids < 2 || choices->adopted ||
	       buffer_append_format(text,
				    "%zu objects with this name were created concurrently; the one "
				    "from %s is effective. ",
				    choices->uids, reply_actor(reply, &choices->shown->dot.actor));
}

static bool put_text(struct reply *reply, const struct key_report *report,
		     const struct choices *choices, struct buffer *text)
{
	const struct choice *first = NULL;
	size_t count = 0;
	bool ok = put_objects(reply, choices, text);

	for (size_t i = 0; ok && i < choices->count; i++) {
		const struct choice *choice = &choices->list[i];

		if (choice->quiet || count++ >= COLUMNS_TOLD)
			continue;
		ok = buffer_append_format(text, "%s", first ? ", " : "Conflicting writes to ") &&
		     put_choice(reply, choice, text);
		first = first ? first : choice;
	}
	if (ok && count > COLUMNS_TOLD)
		ok = buffer_append_format(text, " and %zu more", count - COLUMNS_TOLD);
	return ok && (!first || (buffer_append(text, BYTES_LITERAL(". Decided by ")) &&
				 rules_say_winner(&report->policy.subject, &choices->facts,
						  first->id, text) &&
				 buffer_append(text, BYTES_LITERAL("."))));
}

static enum err tell(struct reply *reply, const struct key_report *report,
		     void (*fn)(void *context, const struct conflict_brief *brief), void *context)
{
	struct buffer text = BUFFER_INIT(64 * KIB);
	const struct rules_key *key = &report->policy.subject.key;
	struct choices choices;
	struct object object;
	enum err e = state_choices(&report->state, &report->policy.policy, &reply->arena, &choices);

	if (e || !choices_conflict(&choices))
		return e;
	e = object_split(report->value, &reply->arena, &object);
	if (!e && object.format != OBJECT_OPAQUE && !put_text(reply, report, &choices, &text))
		e = fault(ERR_NOMEM, "a conflict in words");
	if (!e && text.size)
		fn(context, &(struct conflict_brief){reply_key_text(reply, report->key),
						     key->namespace, key->name, object.api_version,
						     object.kind, object.uid, buffer_bytes(&text)});
	buffer_fini(&text);
	return e;
}

enum err inspect_brief(struct inspect *inspect, struct bytes key,
		       void (*fn)(void *context, const struct conflict_brief *brief), void *context)
{
	struct reply reply = {.inspect = inspect};
	struct key_report report = {.live = false};
	enum err e = inspect_begin(inspect);

	if (!e)
		e = engine_scope(inspect->config.engine, &reply.scope);
	arena_init(&reply.arena, INSPECT_ARENA_BYTES);
	if (!e)
		e = engine_report_key(inspect->config.engine, &inspect->reader, reply.scope, key,
				      &reply.arena, &report);
	if (!e && report.in_scope && report.live)
		e = tell(&reply, &report, fn, context);
	scope_free(reply.scope);
	arena_fini(&reply.arena);
	inspect_end(inspect);
	return e;
}
