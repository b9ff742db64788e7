/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/decision/site_holds.h"

#include "sync/core/engine/internal.h"

#include <stdlib.h>

#define RECORD "site-holds"
#define RECORD_BYTES_MAX (128 * KIB)

struct site_holds {
	struct site_holds_view view; /* in the arena */
	struct arena arena;
	bool is_dirty; /* A report or an outcome has not been given to the store yet. */
	bool is_saving;
};

struct holds_job {
	struct job job;
	struct buffer record;
	struct held_decision decision; /* to be added, unless its number is 0 */
	decided_fn *fn;		       /* NULL once called */
	void *context;
};

static bool is_enabled(const struct engine *engine)
{
	return engine->config.host.hub_decided;
}

static bool is_site(const struct engine_peer *peer)
{
	return peer->is_ready && peer->engine->config.ledger.is_hub && is_enabled(peer->engine);
}

const struct site_holds_view *site_holds_view(const struct engine *engine)
{
	static const struct site_holds_view empty;

	return engine->site_holds ? &engine->site_holds->view : &empty;
}

const struct ledger_config *site_holds_config(const struct engine *engine)
{
	return &engine->config.ledger;
}

bool site_holds_is_current(const struct engine *engine)
{
	list_for_each (node, &engine->peers)
		if (is_site(container_of(node, struct engine_peer, node)))
			return true;
	return false;
}

const struct held_decision *site_holds_waiting(const struct engine *engine, uint64_t id)
{
	const struct site_holds_view *view = site_holds_view(engine);

	for (size_t i = 0; i < view->decision_count; i++)
		if (view->decisions[i].outcome == HELD_WAITING && view->decisions[i].set.id == id)
			return &view->decisions[i];
	return NULL;
}

/* --- the record ------------------------------------------------------------------------------- */

static bool put_message(struct buffer *record, const struct message *message)
{
	struct buffer encoded = BUFFER_INIT(RECORD_BYTES_MAX);
	bool fits = !message_encode(message, &encoded) &&
		    wire_put_bytes(record, buffer_bytes(&encoded));

	buffer_fini(&encoded);
	return fits;
}

static enum err encode(const struct site_holds_view *view, struct buffer *record)
{
	struct message message = {.kind = MESSAGE_HELD_REPORT, .as.held_report = view->report};
	bool fits = wire_put_number(record, (uint64_t)view->reported_ms) &&
		    put_message(record, &message);

	message.kind = MESSAGE_HELD_DECISION;
	for (size_t i = 0; fits && i < view->decision_count; i++) {
		message.as.held_decision = view->decisions[i];
		fits = put_message(record, &message);
	}
	return fits ? ERR_OK : fault(ERR_NOMEM, "the changes that a site holds");
}

static enum err decode(struct bytes record, struct arena *arena, struct site_holds_view *view)
{
	uint64_t reported_ms = 0;
	struct wire wire;
	enum err e;

	view->decisions = arena_calloc(arena, SITE_DECISIONS_MAX, sizeof(*view->decisions));
	if (!view->decisions || !arena_copy(arena, record, &record))
		return fault(ERR_NOMEM, "the changes that a site holds");
	wire = wire_of(record);
	e = wire_take_number(&wire, INT64_MAX, &reported_ms) ? ERR_OK : ERR_MALFORMED;
	view->reported_ms = (int64_t)reported_ms;
	while (!e && wire_left(&wire) && view->decision_count < SITE_DECISIONS_MAX) {
		struct message message;
		struct bytes encoded;

		e = wire_take_bytes(&wire, RECORD_BYTES_MAX, &encoded)
			    ? message_decode(encoded, arena, &message)
			    : ERR_MALFORMED;
		if (e)
			break;
		if (message.kind == MESSAGE_HELD_REPORT)
			view->report = message.as.held_report;
		else if (message.kind == MESSAGE_HELD_DECISION)
			view->decisions[view->decision_count++] = message.as.held_decision;
		message_fini(&message);
	}
	return e == ERR_MALFORMED ? fault(ERR_DAMAGED, "cannot decode the record " RECORD) : e;
}

void site_holds_free(struct engine *engine)
{
	if (engine->site_holds)
		arena_fini(&engine->site_holds->arena);
	free(engine->site_holds);
	engine->site_holds = NULL;
}

static enum err adopt_record(struct engine *engine, struct bytes record)
{
	struct site_holds *holds = calloc(1, sizeof(*holds));

	if (!holds)
		return fault(ERR_NOMEM, "the changes that a site holds");
	holds->is_dirty = engine->site_holds && engine->site_holds->is_dirty;
	holds->is_saving = engine->site_holds && engine->site_holds->is_saving;
	site_holds_free(engine);
	engine->site_holds = holds;
	arena_init(&holds->arena, MIB);
	return decode(record, &holds->arena, &holds->view);
}

/* Makes a copy of the view the engine's own.  A failure ends the engine. */
static enum err adopt(struct engine *engine, const struct site_holds_view *view)
{
	struct buffer record = BUFFER_INIT(RECORD_BYTES_MAX);
	enum err e = encode(view, &record);

	if (!e)
		e = adopt_record(engine, buffer_bytes(&record));
	buffer_fini(&record);
	if (e)
		engine_die(engine, e);
	return e;
}

enum err site_holds_load(struct engine *engine)
{
	struct bytes record = {0};
	struct arena arena;
	enum err e;

	if (!engine->config.ledger.is_hub || !is_enabled(engine))
		return ERR_OK;
	arena_init(&arena, MIB);
	e = record_get(&engine->reader, record_named(RECORD), &arena, &record);
	if (!e && record.size)
		e = adopt_record(engine, record);
	arena_fini(&arena);
	return e;
}

/* --- jobs ------------------------------------------------------------------------------------- */

/* Moves the view's decisions to `list`, and appends one.  AGAIN: there is no room. */
static enum err append(struct site_holds_view *view, const struct held_decision *decision,
		       struct held_decision list[SITE_DECISIONS_MAX])
{
	bool is_full = view->decision_count == SITE_DECISIONS_MAX;
	size_t count = 0;

	for (size_t i = 0; i < view->decision_count; i++) {
		struct held_decision earlier = view->decisions[i];

		if (earlier.outcome == HELD_WAITING && earlier.set.id == decision->set.id)
			earlier.outcome = HELD_REPLACED;
		if (is_full && earlier.outcome != HELD_WAITING)
			is_full = false;
		else
			list[count++] = earlier;
	}
	if (is_full)
		return ERR_AGAIN;
	list[count++] = *decision;
	view->decisions = list;
	view->decision_count = count;
	return ERR_OK;
}

static enum err prepare_record(struct job *base)
{
	struct holds_job *job = container_of(base, struct holds_job, job);
	struct site_holds_view view = *site_holds_view(base->engine);
	struct held_decision list[SITE_DECISIONS_MAX];
	enum err e = job->decision.number ? append(&view, &job->decision, list) : ERR_OK;

	buffer_fini(&job->record);
	job->record = BUFFER_INIT(RECORD_BYTES_MAX);
	return e ? e : encode(&view, &job->record);
}

static enum err put_record(struct job *base, struct space_apply *apply)
{
	return space_set_state(apply, record_named(RECORD),
			       buffer_bytes(&container_of(base, struct holds_job, job)->record));
}

static void holds_job_fini(struct job *base)
{
	struct holds_job *job = container_of(base, struct holds_job, job);

	buffer_fini(&job->record);
	if (job->fn)
		job->fn(job->context, ERR_STOPPED);
}

static void saved(struct job *base, enum err e)
{
	base->engine->site_holds->is_saving = false;
	base->engine->site_holds->is_dirty |= e != ERR_OK;
}

/* However often a site reports, it causes at most one write for each tick. */
void site_holds_tick(struct engine *engine)
{
	static const struct job_steps steps = {.prepare = prepare_record,
					       .run = put_record,
					       .done = saved,
					       .fini = holds_job_fini};
	struct site_holds *holds = engine->site_holds;
	struct job *job;

	if (!holds || !holds->is_dirty || holds->is_saving)
		return;
	job = job_new(engine, &steps, sizeof(struct holds_job));
	if (!job)
		return;
	holds->is_dirty = false;
	holds->is_saving = true;
	job_add(job);
}

static void decided(struct job *base, enum err e)
{
	struct holds_job *job = container_of(base, struct holds_job, job);
	struct site_holds_view view = *site_holds_view(base->engine);
	struct held_decision list[SITE_DECISIONS_MAX];
	decided_fn *fn = job->fn;

	if (!e)
		e = append(&view, &job->decision, list);
	if (!e)
		e = adopt(base->engine, &view);
	job->fn = NULL;
	fn(job->context, e);
}

enum err site_holds_decide(struct engine *engine, const struct held_set *set, bool rejects,
			   decided_fn *fn, void *context)
{
	static const struct job_steps steps = {.prepare = prepare_record,
					       .run = put_record,
					       .done = decided,
					       .fini = holds_job_fini};
	struct holds_job *job;

	if (!engine_is_ready(engine))
		return engine_is_over(engine) ? ERR_STOPPED : ERR_BUSY;
	job = job_new(engine, &steps, sizeof(*job));
	if (!job)
		return ERR_NOMEM;
	job->decision = (struct held_decision){
		.number = engine_random(engine) | 1,
		.set = {.name = set->name,
			.id = set->id,
			.revision = set->revision,
			.count = set->count},
		.rejects = rejects,
		.decided_ms = ledger_wall_ms(&engine->config.ledger),
	};
	if (!arena_copy(&job->job.arena, set->key, &job->decision.set.key)) {
		job_free(&job->job);
		return fault(ERR_NOMEM, "a decision");
	}
	job->fn = fn;
	job->context = context;
	job_add(&job->job);
	return ERR_OK;
}

/* --- messages --------------------------------------------------------------------------------- */

void site_holds_write_hello(const struct engine *engine, struct hello *hello)
{
	hello->shares_held = is_enabled(engine);
	if (hello->is_answer)
		hello->held_digest = held_report_digest(&site_holds_view(engine)->report);
}

void site_holds_read_hello(struct engine_peer *peer, const struct hello *hello)
{
	if (hello->is_answer)
		peer->held_sent = hello->held_digest;
}

void site_holds_pump(struct engine_peer *peer)
{
	const struct site_holds *holds = peer->engine->site_holds;
	struct message message = {.kind = MESSAGE_HELD_DECISION};
	size_t at = 0;

	if (!holds || holds->is_dirty || holds->is_saving || !is_site(peer) || !peer->is_answered)
		return;
	while (at < holds->view.decision_count && holds->view.decisions[at].outcome != HELD_WAITING)
		at++;
	if (at == holds->view.decision_count || peer->held_sent == holds->view.decisions[at].number)
		return;
	message.as.held_decision = holds->view.decisions[at];
	peer->held_sent = message.as.held_decision.number;
	engine_send(peer, &message);
}

void site_holds_receive_report(struct engine_peer *peer, const struct held_report *report)
{
	struct engine *engine = peer->engine;
	struct site_holds_view view = *site_holds_view(engine);

	if (!is_site(peer) || held_report_digest(report) == held_report_digest(&view.report))
		return;
	view.report = *report;
	view.reported_ms = ledger_wall_ms(&engine->config.ledger);
	if (!adopt(engine, &view))
		engine->site_holds->is_dirty = true;
}

static bool is_final(enum held_outcome outcome)
{
	return outcome != HELD_WAITING && outcome != HELD_REPLACED;
}

void site_holds_receive_outcome(struct engine_peer *peer, const struct held_decision *outcome)
{
	const struct engine_host *host = &peer->engine->config.host;
	struct site_holds *holds = peer->engine->site_holds;

	if (!holds || !is_site(peer) || !is_final(outcome->outcome))
		return;
	for (size_t i = 0; i < holds->view.decision_count; i++) {
		struct held_decision *decision = &holds->view.decisions[i];

		if (decision->number != outcome->number || is_final(decision->outcome))
			continue;
		decision->outcome = outcome->outcome;
		decision->applied = outcome->applied;
		holds->is_dirty = true;
		host->hub_decided(host->context, decision);
	}
}
