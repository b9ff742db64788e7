/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/inspect/pending_at_site.h"

#include "shim/base/grow.h"
#include "shim/base/plural.h"
#include "sync/core/engine/decision/site_holds.h"
#include "sync/core/engine/trial/trial_hold.h"
#include "sync/core/ledger/breaker.h"

#include <inttypes.h>
#include <stdio.h>

#define ID_FORMAT "%016" PRIx64
#define REMEDY_BYTES 512
#define OUTCOME_LISTED_MS (INT64_C(24) * 3600 * 1000)

#define AT_SITE "Run `kedge pending list` at the site"

static const char *const actions[] = {
	[HELD_ACTION_CREATE] = "creates it",
	[HELD_ACTION_UPDATE] = "changes it",
	[HELD_ACTION_DELETE] = "deletes it",
};

static struct engine *engine_of(const struct reply *reply)
{
	return reply->inspect->config.engine;
}

static const struct held_report *report_of(const struct reply *reply)
{
	return &site_holds_view(engine_of(reply))->report;
}

static const char *site_name(struct reply *reply)
{
	return reply_word(reply, PLAIN_WORD, site_holds_config(engine_of(reply))->twin);
}

static int64_t age_ms(const struct reply *reply, int64_t wall_ms)
{
	return ledger_wall_ms(site_holds_config(engine_of(reply))) - wall_ms;
}

static void put_key(struct reply *reply, const char *name, struct bytes key)
{
	out_format(&reply->out, name, "%s",
		   reply_word(reply, PLAIN_TEXT, reply_key_text(reply, key)));
}

/* A remedy never contains text from the site. */
static const char *remedy_of(struct reply *reply, const struct held_set *set,
			     char text[REMEDY_BYTES])
{
	const struct held_decision *waiting = site_holds_waiting(engine_of(reply), set->id);
	const char *site = site_name(reply);
	struct conflict_counts counts;

	/* The site reports a mismatch with this reason, and the hub may hold the same objects. */
	if (!set->id && set->reason == HELD_REASON_UNFIT &&
	    !engine_conflicts(engine_of(reply), &counts) && counts.mismatched)
		return AT_SITE ". If an object differs because of damage and the hub lists it too, "
			       "you can approve or reject it on either server";
	if (!set->id && (set->reason == HELD_REASON_GUARD || set->reason == HELD_REASON_BREAKER))
		return AT_SITE ". Only the site can decide, because a gate, a write restriction or "
			       "a limit that is set there applies too";
	if (!set->id && trial_denier(set->why).size)
		return "Correct the object at the hub. Only the site can overrule its admission";
	if (!set->id)
		return AT_SITE ". Only the site can decide changes that it holds for this reason";
	if (!report_of(reply)->accepts_decisions)
		return AT_SITE ". To decide at the hub instead, add `sync-hub-decisions: true` to "
			       "/etc/kedge/kedge.yaml at the site, and run `systemctl restart "
			       "kedge` there";
	if (waiting)
		snprintf(text, REMEDY_BYTES,
			 "Wait for the site to apply the decision, or replace it with `kedge "
			 "pending %s --site %s --id " ID_FORMAT "`",
			 waiting->rejects ? "approve" : "reject", site, set->id);
	else
		snprintf(text, REMEDY_BYTES,
			 "Run `kedge pending approve --site %s --id " ID_FORMAT
			 "` or `kedge pending reject --site %s --id " ID_FORMAT "`",
			 site, set->id, site, set->id);
	return text;
}

/* --- the list --------------------------------------------------------------------------------- */

/* The filters need the key of an object, so a prefix gets a name. */
static bool wants(struct reply *reply, const struct held_set *set)
{
	struct bytes key = set->key;

	if (key.data[key.size - 1] == '/' &&
	    !join_in_arena(&reply->arena, (struct bytes[]){key, BYTES_LITERAL("x")}, 2, &key))
		return true;
	for (size_t i = 0; i < set->example_count; i++)
		if (set->examples[i].size && reply_wants(reply, set->examples[i]))
			return true;
	return reply_wants(reply, key);
}

static void begin_row(struct reply *reply)
{
	out_begin(&reply->out, NULL);
	out_format(&reply->out, "site", "%s", site_name(reply));
}

static void end_row(struct reply *reply, const char *remedy)
{
	int64_t reported_ms = site_holds_view(engine_of(reply))->reported_ms;
	struct out *out = &reply->out;

	out_time(out, "reported", reported_ms);
	if (!site_holds_is_current(engine_of(reply)))
		out_format(out, "stale",
			   "the site is disconnected, and its report is %" PRId64 " min old",
			   age_ms(reply, reported_ms) / 60000);
	out_format(out, "do", "%s.", remedy);
	out_end(out);
}

static void put_set(struct reply *reply, const struct held_set *set)
{
	struct out *out = &reply->out;
	char remedy[REMEDY_BYTES];

	begin_row(reply);
	put_key(reply, "key", set->key);
	out_number(out, "count", set->count);
	if (set->example_count) {
		out_begin_list(out, "examples");
		for (size_t i = 0; i < set->example_count; i++)
			put_key(reply, NULL, set->examples[i]);
		out_end(out);
	}
	out_time(out, "since", set->since_ms);
	if (set->action != HELD_ACTION_UNKNOWN)
		out_format(out, "approve", "%s", actions[set->action]);
	out_format(out, "reason", "%s", held_reason_name(set->reason));
	out_format(out, "why", "%s", reply_word(reply, PLAIN_TEXT, set->why));
	if (set->id)
		out_format(out, "id", ID_FORMAT, set->id);
	out_truth(out, "hub-may-decide", set->id && report_of(reply)->accepts_decisions);
	end_row(reply, remedy_of(reply, set, remedy));
}

static void put_unnamed(struct reply *reply, int64_t count)
{
	begin_row(reply);
	out_number(&reply->out, "count", count);
	out_format(&reply->out, "reason", "%s", held_reason_name(HELD_REASON_UNKNOWN));
	out_format(&reply->out, "why",
		   "the hub cannot know which changes these are or why they are held, because "
		   "they fit into the site's report only after others have been decided");
	out_truth(&reply->out, "hub-may-decide", false);
	end_row(reply, AT_SITE);
}

static void put_decision(struct reply *reply, const struct held_decision *decision)
{
	struct out *out = &reply->out;

	begin_row(reply);
	out_format(out, "id", ID_FORMAT, decision->set.id);
	put_key(reply, "key", decision->set.key);
	out_number(out, "count", decision->set.count);
	out_format(out, "decision", "%s", decision->rejects ? "reject" : "approve");
	out_time(out, "decided", decision->decided_ms);
	out_format(out, "outcome", "%s", held_outcome_name(decision->outcome));
	out_number(out, "applied", decision->applied);
	out_end(out);
}

static void end_list(struct out *out, const char *name)
{
	out_end(out);
	if (!json_array_size(json_object_get(out->open[0], name)))
		json_object_del(out->open[0], name);
}

/* An outcome comes with a new report, which may be days after the decision. */
static bool is_listed(struct reply *reply, const struct held_decision *decision)
{
	const struct site_holds_view *view = site_holds_view(engine_of(reply));

	return (decision->outcome == HELD_WAITING || view->report.count ||
		age_ms(reply, view->reported_ms) < OUTCOME_LISTED_MS) &&
	       wants(reply, &decision->set);
}

void pending_at_site_list(struct reply *reply)
{
	const struct site_holds_view *view = site_holds_view(engine_of(reply));
	int64_t unnamed = view->report.count;

	if (reply_failed(reply) || reply->question.from)
		return;
	out_begin_list(&reply->out, "held-at-sites");
	for (size_t i = 0; i < view->report.set_count; i++) {
		unnamed -= view->report.sets[i].count;
		if (wants(reply, &view->report.sets[i]))
			put_set(reply, &view->report.sets[i]);
	}
	if (unnamed)
		put_unnamed(reply, unnamed);
	end_list(&reply->out, "held-at-sites");
	out_begin_list(&reply->out, "decisions");
	for (size_t i = 0; i < view->decision_count; i++)
		if (is_listed(reply, &view->decisions[i]))
			put_decision(reply, &view->decisions[i]);
	end_list(&reply->out, "decisions");
}

/* --- commands that name no ID ----------------------------------------------------------------- */

bool pending_at_site_redirect(struct reply *reply)
{
	const struct held_report *report = report_of(reply);
	struct bytes key = reply_key(reply, reply->question.subject);
	char remedy[REMEDY_BYTES];

	for (size_t i = 0; i < report->set_count; i++) {
		const struct held_set *set = &report->sets[i];

		if (!bytes_equal(set->key, key) && !bytes_equal(set->key, breaker_folder_of(key)))
			continue;
		reply_fail(reply, remedy_of(reply, set, remedy),
			   "the hub holds no change to this key, but site %s holds %s to %s",
			   site_name(reply), COUNTED(set->count, "change"),
			   bytes_equal(set->key, key) ? "it" : "objects of its kind");
		return true;
	}
	return false;
}

void pending_at_site_note(struct reply *reply)
{
	if (reply->question.all && report_of(reply)->count)
		out_format(&reply->out, "note",
			   "--all does not cover the %s that the site holds. Run `kedge pending "
			   "list --site %s`",
			   COUNTED(report_of(reply)->count, "change"), site_name(reply));
}

/* --- decisions -------------------------------------------------------------------------------- */

/* Returns NULL if the reply has failed. */
static const struct held_set *find_decidable(struct reply *reply)
{
	const struct held_report *report = report_of(reply);
	char text[REMEDY_BYTES];

	if (!site_holds_config(engine_of(reply))->is_hub || reply->question.subject ||
	    reply->question.all || reply->question.namespace || reply->question.kind) {
		reply_fail(reply, NULL,
			   "--id works only on a hub, and without KEY, --all or a filter");
		return NULL;
	}
	for (size_t i = 0; i < report->set_count; i++) {
		const struct held_set *set = &report->sets[i];

		snprintf(text, sizeof(text), ID_FORMAT, set->id);
		if (!set->id || strcmp(text, reply->question.id) != 0)
			continue;
		if (report->accepts_decisions)
			return set;
		reply_fail(reply, remedy_of(reply, set, text),
			   "site %s does not accept decisions from its hub", site_name(reply));
		return NULL;
	}
	snprintf(text, sizeof(text), "Run `kedge pending list --site %s` again", site_name(reply));
	reply_fail(reply, text,
		   "the site holds no changes with this ID; they may have changed since they were "
		   "listed");
	return NULL;
}

static void stored(void *context, enum err e)
{
	struct reply *reply = context;

	if (e == ERR_AGAIN)
		reply_fail(reply, "Try again when the site has applied them",
			   "%d decisions are already waiting for the site", SITE_DECISIONS_MAX);
	reply_error(reply, e);
	reply->waits = false;
	if (!reply->is_asking)
		reply_give(reply);
}

void pending_at_site_decide(struct reply *reply, bool rejects)
{
	const struct held_set *set = find_decidable(reply);
	const struct held_decision *waiting;
	struct engine *engine = engine_of(reply);
	struct out *out = &reply->out;

	if (!set)
		return;
	put_key(reply, "key", set->key);
	if (reply->question.is_dry_run) {
		out_truth(out, "dry-run", true);
		out_number(out, rejects ? "would-reject" : "would-approve", set->count);
		return;
	}
	out_number(out, "count", set->count);
	out_format(out, "outcome", "%s", held_outcome_name(HELD_WAITING));
	out_format(
		out, "text",
		"The decision is stored, and %s. `kedge pending list --site %s` shows its outcome.",
		site_holds_is_current(engine) ? "is being sent to the site"
					      : "waits until the site reconnects",
		site_name(reply));
	waiting = site_holds_waiting(engine, set->id);
	if (waiting && waiting->rejects == rejects)
		return;
	reply->waits = true;
	if (reply_error(reply, site_holds_decide(engine, set, rejects, stored, reply)))
		reply->waits = false;
}
