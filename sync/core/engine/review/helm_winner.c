/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/review/helm_winner.h"

#include "sync/core/codec/peek.h"
#include "sync/core/engine/gate/limit.h"
#include "sync/core/engine/key_report.h"
#include "sync/core/ledger/lost_edits.h"
#include "sync/core/ledger/siblings.h"
#include "sync/core/merge/view.h"
#include "sync/core/rules/gates.h"

#include <assert.h>

#define RELEASE_ANNOTATION "meta.helm.sh/release-name"
#define OBJECTS_MAX 256 /* that are read for one record, while the thread does nothing else */

/* --- which side wins in the objects ----------------------------------------------------------- */

struct release_poll {
	struct engine *engine;
	struct bytes release, namespace;
	struct actor actors[LOST_SIDES];
	enum lost_side later; /* the side that wrote its record last */
	size_t votes[LOST_SIDES];
	size_t read;
	struct arena arena; /* of one object */
	enum err e;
};

static enum err is_of_release(struct release_poll *poll, const struct birth *birth, bool *ret_is)
{
	struct bytes name = {0};
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < birth->count; i++) {
		const struct cell *cell = &birth->cells[i];

		if (is_metadata(&cell->id, "annotations") && is(cell->id.entry, RELEASE_ANNOTATION))
			e = peek_entry(peek_metadata_format(&cell->id), cell->siblings[0].value,
				       &poll->arena, &name);
	}
	*ret_is = bytes_equal(name, poll->release);
	return e;
}

/* An object votes for the side whose spec would be effective in a conflict. */
static enum err vote(struct release_poll *poll, struct bytes key)
{
	const struct column_id spec = {.field = BYTES_LITERAL("spec"), .part = PART_WHOLE};
	struct engine *engine = poll->engine;
	struct key_report report;
	const struct policy *policy = &report.policy.policy;
	const struct birth *shown;
	struct facts facts = {0};
	bool belongs = false;
	int order;
	enum err e = engine_report_key(engine, &engine->reader, engine->stamper->scope, key,
				       &poll->arena, &report);

	if (e || !report.state.count)
		return e;
	shown = state_shown_birth(&report.state, policy);
	e = is_of_release(poll, shown, &belongs);
	if (!e && belongs)
		e = policy->look(policy, &report.state, shown, &poll->arena, &facts);
	if (e || !belongs)
		return e;
	order = policy->rank(policy, &facts, &spec, &poll->actors[LOST_AT_HUB]) -
		policy->rank(policy, &facts, &spec, &poll->actors[LOST_AT_SITE]);
	poll->votes[!order ? poll->later : order > 0 ? LOST_AT_HUB : LOST_AT_SITE]++;
	return ERR_OK;
}

static bool visit_key(struct release_poll *poll, struct bytes key)
{
	arena_reset(&poll->arena);
	poll->e = vote(poll, key);
	return !poll->e && ++poll->read % OBJECTS_MAX;
}

static bool visit_conflict(void *context, struct bytes key, struct bytes value)
{
	struct release_poll *poll = context;

	return siblings_decode(value).kind != SIBLINGS_OPEN ||
	       !bytes_equal(scope_key(poll->engine->stamper->scope, key).namespace,
			    poll->namespace) ||
	       visit_key(poll, key);
}

static bool visit_object(void *context, const struct keys_row *row)
{
	return !row->live || visit_key(context, row->key);
}

static bool has_votes(const struct release_poll *poll)
{
	return poll->votes[LOST_AT_SITE] || poll->votes[LOST_AT_HUB];
}

/* The first resource that has an object of the release decides. */
static enum err take_poll(struct release_poll *poll, struct arena *arena)
{
	static const char *const folders[] = {"deployments/", "statefulsets/", "daemonsets/",
					      "cronjobs/",    SURVEY_SERVICES, "configmaps/"};
	struct engine *engine = poll->engine;
	enum err e = engine_records(&engine->reader, RECORD_SIBLINGS, bytes_of(NULL, 0),
				    visit_conflict, poll);

	for (size_t i = 0; i < sizeof(folders) / sizeof(*folders); i++) {
		const struct bytes parts[] = {rules_registry(engine->config.ledger.rules),
					      bytes_of_string(folders[i]), poll->namespace,
					      BYTES_LITERAL("/")};
		struct bytes folder;

		if (e || poll->e || has_votes(poll))
			break;
		e = slice_join(arena, parts, 4, &folder)
			    ? survey_scan(engine, folder, false, visit_object, poll)
			    : fault(ERR_NOMEM, "a key prefix");
	}
	return e ? e : poll->e;
}

static enum err choose(struct helm_winner *winner, struct job *job, const struct key_report *record,
		       const struct dot *birth)
{
	const struct state state = {(struct birth *)state_birth(&record->state, birth), 1};
	struct visible visible;
	enum err e = state_visible(&state, &record->policy.policy, &job->arena, &visible);

	if (!e && !bytes_equal(visible.value, record->value))
		winner->birth = *birth;
	return e;
}

enum err helm_winner_find(struct helm_winner *winner, struct job *job)
{
	struct engine *engine = job->engine;
	const struct scope *scope = engine->stamper->scope;
	struct release_poll poll = {.engine = engine,
				    .release = lost_edits_release(winner->key),
				    .namespace = scope_key(scope, winner->key).namespace};
	struct dot births[LOST_SIDES] = {0};
	struct key_report record;
	struct loss newest;
	enum err e = engine_report_key(engine, &engine->reader, scope, winner->key, &job->arena,
				       &record);

	if (e || record.state.count != LOST_SIDES || record.is_held)
		return e;
	for (size_t i = 0; i < record.state.count; i++) {
		const struct dot *dot = &record.state.births[i].dot;

		births[lost_edits_side(scope, dot)] = *dot;
		poll.actors[lost_edits_side(scope, dot)] = dot->actor;
	}
	if (!births[LOST_AT_SITE].revision || !births[LOST_AT_HUB].revision)
		return ERR_OK;
	newest = lost_edits_newest(scope, &record.state);
	poll.later = newest.stamps[LOST_AT_HUB] > newest.stamps[LOST_AT_SITE] ? LOST_AT_HUB
									      : LOST_AT_SITE;
	arena_init(&poll.arena, KEY_ARENA_BYTES);
	e = take_poll(&poll, &job->arena);
	arena_fini(&poll.arena);
	if (e || poll.votes[LOST_AT_SITE] == poll.votes[LOST_AT_HUB])
		return e;
	return choose(winner, job, &record,
		      &births[poll.votes[LOST_AT_HUB] > poll.votes[LOST_AT_SITE] ? LOST_AT_HUB
										 : LOST_AT_SITE]);
}

/* --- the site's write ------------------------------------------------------------------------- */

/* The gates have not judged a record that was not effective. */
static enum err passes_gates(struct engine *engine, struct open_key *open,
			     const struct reading *reading, bool *ret_passes)
{
	const struct gates *gates = open->stamper->config.gates;
	const struct reading whole = {open->stamper, open->apply, open->key, &open->state,
				      reading->visible};
	struct held_record held;
	bool is_forged = false;
	enum err e = held_record_get(open->stamper, open->apply, open->key, &held);

	if (!e && !held.why.size)
		gate_refuse(open, &held);
	if (!e && !held.why.size)
		e = reads_check(engine, &whole, &open->row, &open->arena, &held);
	if (!e && !held.why.size)
		e = limit_check(reading, &open->row, false, &open->arena, &held.why);
	if (!e)
		e = gate_is_forged(&open->row, reading->visible, &open->arena, &is_forged);
	*ret_passes = !e && !held.why.size && !is_forged &&
		      scope_comes(open->stamper->scope, open->key, reading->state, true, false) &&
		      (!gates ||
		       (gates->on_reconnect == RECONNECT_AUTO && gates->secrets != SECRETS_HOLD));
	return e;
}

static enum err write_winner(struct open_key *open, const struct state *state,
			     const struct visible *visible)
{
	struct stamper *stamper = open->stamper;
	struct ending ending = {stamper, open->apply, open->key, .by.revision = 0};
	struct row_meta meta = {.merged = true, .touches = &ending.by, .touch_count = 1};
	const struct key_write row = {open->key,	  state, visible_shown(visible),
				      open->row.kv.lease, true,	 &open->row};
	bool is_other = false;
	enum err e = key_has_other_uid(&open->row, visible->uid, &open->arena, &is_other);

	assert(!stamper->config.is_hub); /* If both sides chose, they could remove both records. */
	open->meta.wildcard = false;
	if (!e && is_other)
		e = key_rewrite(open, (struct shown){.present = false}, true);
	if (!e)
		e = space_next_revision(open->apply);
	ending.by = (struct dot){identity_self(stamper->identity), space_revision(open->apply)};
	if (!e)
		e = journal_removed(&ending, &open->state, state);
	if (!e)
		e = key_write(stamper, open->apply, &row, &meta, &open->arena);
	if (!e)
		atomic_store(&stamper->written[GROUP_CORE], ending.by.revision);
	open->state = *state;
	return e;
}

enum err helm_winner_apply(struct engine *engine, const struct helm_winner *winner,
			   struct open_key *open)
{
	const struct state state = {(struct birth *)state_birth(&open->state, &winner->birth), 1};
	struct visible visible;
	const struct reading reading = {open->stamper, open->apply, open->key, &state, &visible};
	bool passes = false;
	enum err e;

	if (!state.births || open->state.count != LOST_SIDES ||
	    rules_find(open->stamper->scope->view.rules, open->key)->group != GROUP_CORE)
		return ERR_OK;
	e = key_visible(open->stamper, open->key, &state, &open->arena, &visible);
	if (e || !visible.present)
		return e;
	e = passes_gates(engine, open, &reading, &passes);
	return passes ? write_winner(open, &state, &visible) : e;
}
