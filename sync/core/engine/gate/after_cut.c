/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/gate/after_cut.h"

#include "shim/base/plural.h"
#include "sync/core/engine/apply/oversize.h"
#include "sync/core/engine/gate/gate.h"
#include "sync/core/engine/gate/release.h"
#include "sync/core/engine/key_report.h"
#include "sync/core/engine/pass.h"
#include "sync/core/engine/succession.h"
#include "sync/core/rules/gates.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

struct number_job { /* puts a record */
	struct job job;
	struct record_name name;
	int64_t number;
};

static enum err put_number(struct job *base, struct space_apply *apply)
{
	const struct number_job *job = container_of(base, struct number_job, job);

	return record_put_number(apply, job->name, job->number);
}

/* --- for how long ----------------------------------------------------------------------------- */

/* Later again; of a link that is gone the note before this one has to do, and the cut counts for
 * longer than it was. */
static void linked_done(struct job *base, enum err e)
{
	if (e && base->peer)
		base->peer->linked_noted_ms = 0;
}

/* Only where gates ask for it: it is a write to the disk each few minutes. */
static bool asks_how_long(const struct engine *engine)
{
	const struct gates *gates = engine->config.ledger.gates;

	return gates && gates->on_reconnect == RECONNECT_HOLD_IF &&
	       gates->hold_if.away_ms != GATES_OFF;
}

static void note_linked(struct engine_peer *peer, bool is_up)
{
	static const struct job_steps steps = {.run = put_number, .done = linked_done};
	struct engine *engine = peer->engine;
	struct number_job *job;

	if (!asks_how_long(engine) || !peer->is_ready || engine_is_over(engine) ||
	    !ledger_wall_ms(&engine->config.ledger))
		return;
	job = job_new(engine, &steps, sizeof(*job));
	if (!job)
		return;
	job->job.peer = is_up ? peer : NULL;
	job->name = record_linked(&peer->actor.site);
	job->number = ledger_wall_ms(&engine->config.ledger);
	peer->linked_noted_ms = engine_now(engine);
	job_add(&job->job);
}

/* Where that is not known it may have been long. */
static enum err was_away_long(struct engine_peer *peer, const struct site *site, bool *ret_was)
{
	struct engine *engine = peer->engine;
	int64_t now_ms = ledger_wall_ms(&engine->config.ledger), linked_ms = 0;
	enum err e = record_get_number(&engine->reader, record_linked(site), &linked_ms);

	/* Noted by a date that was ahead: how long it was nobody knows. */
	*ret_was = !now_ms || !linked_ms ||
		   llabs(now_ms - linked_ms) > engine->config.ledger.gates->hold_if.away_ms;
	return e;
}

/* --- all of it -------------------------------------------------------------------------------- */

static const char *const holds_texts[] = {
	[HOLDS_LONG_CUT] = "written while the peer was disconnected for longer than "
			   "away-longer-than in the rule file",
	[HOLDS_ASKED] = "written before `kedge resume --hold`",
	[HOLDS_RESTORED] =
		"written by a peer that was restored or copied since the last connection",
};

/* The number may be of a newer release that was rolled back. */
static const char *holds_text(int64_t holds)
{
	bool is_known =
		holds > HOLDS_NOT && holds < (int64_t)(sizeof(holds_texts) / sizeof(*holds_texts));

	return is_known ? holds_texts[holds] : "written while the peer was disconnected";
}

static enum err prepare_holds(struct job *base)
{
	struct number_job *job = container_of(base, struct number_job, job);

	job->name = record_named("holds");
	job->number = base->engine->holds;
	return ERR_OK;
}

/* What a restart does not know it would let through. */
static void set_holds(struct engine *engine, enum holds holds)
{
	static const struct job_steps steps = {
		.prepare = prepare_holds, .run = put_number, .is_due = true};
	struct job *job = job_new(engine, &steps, sizeof(struct number_job));

	engine->holds = holds;
	if (job)
		job_add(job);
}

void engine_hold_next(struct engine *engine)
{
	set_holds(engine, HOLDS_ASKED);
}

void engine_take_over(struct engine *engine, const struct engine *former)
{
	if (former->holds && !engine->holds)
		set_holds(engine, (enum holds)former->holds);
}

/* --- the backlog ------------------------------------------------------------------------------ */

static void forget(struct engine_peer *peer)
{
	for (int group = 0; group < GROUPS; group++)
		vector_fini(&peer->backlog[group]);
	peer->after_cut = NULL;
}

/* The condition of hold-if that holds all of it, if one does. */
static enum err find_holds(struct engine_peer *peer, const struct hello *hello, uint32_t known,
			   enum holds *ret_holds)
{
	const struct gates *gates = peer->engine->config.ledger.gates;
	bool was_long = false;
	enum err e = ERR_OK;

	*ret_holds = HOLDS_NOT;
	if (gates->on_reconnect != RECONNECT_HOLD_IF)
		return ERR_OK;
	if (gates->hold_if.restored && hello->self.incarnation != known)
		*ret_holds = HOLDS_RESTORED;
	else if (asks_how_long(peer->engine))
		e = was_away_long(peer, &hello->self.site, &was_long);
	if (was_long)
		*ret_holds = HOLDS_LONG_CUT;
	return e;
}

/* A site with a twin always holds the deletion of a Ready Node from an outage. */
static bool needs_backlog(const struct engine *engine)
{
	return engine->config.ledger.gates->on_reconnect != RECONNECT_AUTO ||
	       !engine->config.ledger.is_hub;
}

enum err after_cut_begin(struct engine_peer *peer, const struct hello *hello, uint32_t known)
{
	const struct gates *gates = peer->engine->config.ledger.gates;
	enum holds holds = HOLDS_NOT;
	enum err e = ERR_OK;

	forget(peer);
	peer->engine->breaker.is_marked = false;
	if (!gates || (!peer->engine->holds && (!needs_backlog(peer->engine) || !known)))
		return ERR_OK;
	for (int group = 0; !e && group < GROUPS; group++)
		e = engine_gain(peer->engine, group, &hello->vectors[group], &peer->backlog[group]);
	if (!e && hello->rolls_back && hello->head < REV_MAIN_MAX)
		e = vector_add(&peer->backlog[GROUP_CORE], &hello->self, hello->head + 1,
			       REV_MAIN_MAX);
	if (!e && !peer->engine->holds)
		e = find_holds(peer, hello, known, &holds);
	if (holds)
		set_holds(peer->engine, holds);
	if (peer->engine->holds)
		peer->after_cut = holds_text(peer->engine->holds);
	return e;
}

enum err after_cut_update(struct engine_peer *peer, const struct hello *hello)
{
	struct vector *backlog = &peer->backlog[GROUP_CORE];

	if (hello->rolls_back || vector_last(backlog, &hello->self) != REV_MAIN_MAX)
		return ERR_OK;
	vector_fini(backlog);
	return engine_gain(peer->engine, GROUP_CORE, &hello->vectors[GROUP_CORE], backlog);
}

enum err after_cut_left(struct engine_peer *peer, enum group group, struct vector *ret_left)
{
	struct vector left = {0};
	enum err e;

	if (!peer->backlog[group].count)
		return ERR_OK;
	e = engine_gain(peer->engine, group, &peer->backlog[group], &left);
	if (e)
		return e;
	/* What has come is news no more: it may be written again. */
	vector_fini(&peer->backlog[group]);
	peer->backlog[group] = left;
	return vector_copy(&left, ret_left);
}

void after_cut_end(struct engine_peer *peer)
{
	note_linked(peer, false);
	forget(peer);
}

/* Whether all is here that the peer had when it linked. */
static bool is_whole(struct engine_peer *peer)
{
	bool is_whole = peer->is_ready;

	for (int group = 0; is_whole && group < GROUPS; group++) {
		struct vector left = {0};

		is_whole = !after_cut_left(peer, group, &left) && !left.count &&
			   !peer->pulls[group].wanted;
		vector_fini(&left);
	}
	return is_whole;
}

/* --- what is staged --------------------------------------------------------------------------- */

struct staged {
	struct pass pass;
	char why[128]; /* they wait on; empty: they are shown */
	int64_t changes;
	int64_t deletes;
	struct folder_count *folder; /* of the last deletion */
	bool is_mass_deletion;
	enum err e;
};

static enum err judge_folder(struct key_scan *scan)
{
	const struct folder_count *count = scan->context;
	struct staged *staged = count->context;

	staged->is_mass_deletion |= !gate_breaker_allows(count);
	return ERR_OK;
}

/* The breaker has not seen staged deletions.  The keys are sorted, so a folder's are adjacent. */
static enum err check_breaker(struct staged *staged, struct bytes key)
{
	const struct engine *engine = staged->pass.engine;

	if (!engine->config.ledger.gates || engine->config.ledger.is_hub)
		return ERR_OK;
	if (!staged->folder ||
	    !bytes_equal(breaker_folder_of(key), breaker_folder_of(staged->folder->key)))
		staged->folder =
			gate_count_objects(pass_scan_job(&staged->pass), key, judge_folder, staged);
	if (!staged->folder)
		return fault(ERR_NOMEM, "a count of objects");
	staged->folder->deletions++;
	return ERR_OK;
}

/* The removal of a terminating object completes a deletion that has been counted before. */
static bool count_staged(void *context, struct bytes key, struct bytes value)
{
	enum deletion_step step = DELETION_NONE;
	struct staged *staged = context;
	struct held_record held;
	struct shown values[2];
	struct arena arena;

	if (!held_record_decode(value, &held) || held.cause != HELD_STAGED)
		return true;
	arena_init(&arena, KEY_ARENA_BYTES);
	staged->e = held_values_read(staged->pass.engine, key, &arena, values);
	if (!staged->e)
		staged->e = effect_find_deletion(values[0], values[1], &arena, &step);
	arena_fini(&arena);
	if (!staged->e && step == DELETION_BEGINS)
		staged->e = check_breaker(staged, key);
	staged->changes++;
	staged->deletes += step == DELETION_BEGINS;
	return !staged->e;
}

static bool take_staged(void *context, struct bytes key, struct bytes value)
{
	struct staged *staged = context;
	struct held_record held;

	return !held_record_decode(value, &held) || held.cause != HELD_STAGED ||
	       pass_add(&staged->pass, key);
}

static enum err leave(struct bytes why, struct open_key *open)
{
	struct held_record held;
	enum err e = held_record_get(open->stamper, open->apply, open->key, &held);

	if (e || held.cause != HELD_STAGED)
		return e;
	held.cause = HELD_AFTER_CUT;
	held.why = why;
	return held_record_put(open->stamper, open->apply, open->key, &held);
}

/* What no apiserver here could read goes on being held. */
static enum err settle_key(struct pass *pass, struct open_key *open)
{
	const struct staged *staged = container_of(pass, struct staged, pass);
	enum err e;

	if (pass->engine->running->was_too_large)
		return leave(OVERSIZE_WHY, open);
	e = staged->why[0] ? ERR_MALFORMED : show_key(pass->engine, open, true);
	return e == ERR_MALFORMED ? leave(bytes_of_string(staged->why), open) : e;
}

static void settled(struct pass *pass, enum err e)
{
	if (e)
		pass->engine->stamper->staged = true; /* a full disk: later again */
	else
		engine_notice(
			pass->engine, NOTICE_AFTER_CUT, NULL, bytes_of(NULL, 0),
			container_of(pass, struct staged, pass)->why[0]
				? "the changes exceed a hold-if limit and are pending approval"
				: "the changes were applied");
	release_dependents(pass->engine, NULL, NULL);
}

/* Where nobody speaks of it any more nothing is. */
static void say_too_much(struct pass *pass)
{
	struct staged *staged = container_of(pass, struct staged, pass);
	const struct gates *gates = pass->engine->config.ledger.gates;
	const struct gates_hold_if *hold_if = gates ? &gates->hold_if : NULL;

	if (hold_if && hold_if->changes != GATES_OFF && staged->changes > hold_if->changes)
		snprintf(staged->why, sizeof(staged->why),
			 "%s changed while the peer was disconnected; the limit is %" PRId64,
			 COUNTED(staged->changes, "object"), hold_if->changes);
	else if (hold_if && hold_if->deletes != GATES_OFF && staged->deletes > hold_if->deletes)
		snprintf(staged->why, sizeof(staged->why),
			 "the peer deleted %s while it was disconnected; the "
			 "limit is %" PRId64,
			 COUNTED(staged->deletes, "object"), hold_if->deletes);
	else if (staged->is_mass_deletion)
		snprintf(staged->why, sizeof(staged->why),
			 "the peer deleted more objects while it was disconnected than the "
			 "mass-deletion breaker allows");
}

/* Also where the gates have changed since. */
static void settle(struct engine *engine)
{
	static const struct pass_steps steps = {
		.prepare = say_too_much, .key = settle_key, .done = settled};
	struct staged *staged = pass_new(engine, &steps, sizeof(*staged));
	enum err e;

	if (!staged)
		return;
	engine->stamper->staged = false;
	e = engine_records(&engine->reader, RECORD_HELD, bytes_of(NULL, 0), count_staged, staged);
	if (!e)
		e = staged->e;
	if (!e)
		e = engine_records(&engine->reader, RECORD_HELD, bytes_of(NULL, 0), take_staged,
				   staged);
	pass_end(&staged->pass, e);
}

void after_cut_tick(struct engine *engine)
{
	bool are_whole = !list_is_empty(&engine->peers), is_over = false;

	list_for_each (node, &engine->peers) {
		struct engine_peer *peer = container_of(node, struct engine_peer, node);
		bool whole = is_whole(peer);

		if (!peer->linked_noted_ms ||
		    engine_now(engine) - peer->linked_noted_ms > LINKED_NOTE_MS)
			note_linked(peer, true);
		are_whole &= whole;
		is_over |= whole && peer->after_cut;
	}
	if (is_over && engine->holds) {
		list_for_each (node, &engine->peers)
			container_of(node, struct engine_peer, node)->after_cut = NULL;
		set_holds(engine, HOLDS_NOT);
	}
	if (!engine_has_jobs(engine) && engine->stamper->staged && are_whole)
		settle(engine);
}
