/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/combine/combiner.h"

#include "shim/base/slice.h"
#include "sync/core/engine/combine/combination_hold.h"
#include "sync/core/engine/combine/combination_plan.h"
#include "sync/core/engine/gate/gate.h"
#include "sync/core/engine/gate/held_index.h"
#include "sync/core/engine/key_report.h"
#include "sync/core/ledger/siblings.h"
#include "sync/core/merge/combinable.h"
#include "sync/core/object/object_json.h"

#include <assert.h>
#include <http_parser.h>
#include <stdlib.h>
#include <sys/param.h>

#define KEYS_PER_SEARCH 256 /* conflicts that one slice looks at */
#define TRIES_MAX 8	    /* in one round, of an object that controllers keep writing */
#define PAUSE_MS_MIN 250
#define PAUSE_MS_MAX 60000
#define HOLD_PAUSE_MS_MAX 2000
#define MESSAGE_BYTES_SHOWN 400

struct combination_attempt {
	struct arena arena;
	struct bytes key; /* in the cursor; empty until a candidate is found */
	json_t *described;
	struct combination_plan plan;
	unsigned tries;
	bool is_stored; /* The outstanding request is that of the Event. */
	/* Set for the job that records a failure. */
	struct bytes why;
	bool is_final, ends_hold;
	/* The writer sets these. */
	bool is_outdated, was_held;
};

static enum api_state api_state(const struct engine *engine, const char **ret_why)
{
	const struct engine_host *host = &engine->config.host;

	*ret_why = "this server has no API server of its own";
	return host->api_state ? host->api_state(host->context, ret_why) : API_ABSENT;
}

static bool is_api_ready(const struct engine *engine)
{
	const char *why;

	return api_state(engine, &why) == API_READY;
}

/* --- rounds ----------------------------------------------------------------------------------- */

static void pause_combiner(struct engine *engine)
{
	struct combiner *combiner = &engine->combiner;

	combiner->pause_ms = MIN(MAX(2 * combiner->pause_ms, PAUSE_MS_MIN),
				 combiner->has_holds ? HOLD_PAUSE_MS_MAX : PAUSE_MS_MAX);
	combiner->due_ms = engine_now(engine) + combiner->pause_ms;
}

static void end_round(struct engine *engine)
{
	struct combiner *combiner = &engine->combiner;

	buffer_fini(&combiner->cursor);
	if (!combiner->has_failure) {
		combiner->pause_ms = 0;
		combiner->has_given_up = false;
	} else if (!combiner->is_due) {
		combiner->is_due = true;
		pause_combiner(engine);
	}
	combination_holds_review(engine);
}

static void end_attempt(struct combiner *combiner)
{
	if (!combiner->attempt)
		return;
	json_decref(combiner->attempt->described);
	arena_fini(&combiner->attempt->arena);
	free(combiner->attempt);
	combiner->attempt = NULL;
}

static void note_result(struct engine *engine)
{
	engine->combiner.result_ms = engine_now(engine);
	engine->combiner.has_given_up = false;
}

/* --- the search for a candidate --------------------------------------------------------------- */

struct candidate_search {
	struct engine *engine;
	struct buffer last;
	size_t visited;
	bool is_found;
	enum err e;
};

static bool visit_conflict(void *context, struct bytes key, struct bytes record)
{
	struct candidate_search *search = context;
	struct arena *arena = &search->engine->combiner.attempt->arena;
	struct spec_bases bases = {0};

	if (bytes_equal(key, buffer_bytes(&search->engine->combiner.cursor)))
		return true;
	arena_reset(arena);
	if (record.size && record.data[0] == SIBLINGS_OPEN)
		search->e = spec_base_read(&search->engine->reader, key, arena, &bases);
	for (size_t i = 0; i < bases.count; i++)
		search->is_found |= bases.list[i].peer.revision && !bases.list[i].is_void;
	search->last.size = 0;
	if (!search->e && !buffer_append(&search->last, key))
		search->e = fault(ERR_NOMEM, "a key");
	return ++search->visited < KEYS_PER_SEARCH && !search->e && !search->is_found;
}

/* Moves the cursor, and ends the round behind the last conflict. */
static enum err find_candidate(struct engine *engine)
{
	struct candidate_search search = {engine, .last = BUFFER_INIT(STATE_NAME_BYTES_MAX)};
	struct combiner *combiner = &engine->combiner;
	enum err e = engine_records(&engine->reader, RECORD_SIBLINGS,
				    buffer_bytes(&combiner->cursor), visit_conflict, &search);

	buffer_fini(&combiner->cursor);
	combiner->cursor = search.last;
	combiner->is_in_round = search.is_found || search.visited == KEYS_PER_SEARCH;
	if (search.is_found)
		combiner->attempt->key = buffer_bytes(&combiner->cursor);
	return e ? e : search.e;
}

/* --- on the writer ---------------------------------------------------------------------------- */

static enum err record_failure(struct engine *engine, struct open_key *open)
{
	struct combination_attempt *attempt = engine->combiner.attempt;
	struct combination combination;
	struct spec_bases bases;
	enum err e = spec_base_get(open->apply, open->key, &bases);

	if (!e && combination_find(&open->state, &bases, &combination) &&
	    (attempt->is_final || !bytes_equal(combination.fields->base->outcome, attempt->why))) {
		combination_set_outcome(&combination, attempt->why, attempt->is_final);
		e = spec_base_put(open->apply, open->key, &bases);
	}
	return e || !attempt->ends_hold ? e
					: combination_hold_end(engine, open, &attempt->was_held);
}

static enum err judge(struct engine *engine, struct open_key *open)
{
	struct combination_attempt *attempt = engine->combiner.attempt;
	char ticket[COMBINATION_TICKET_BYTES];
	enum err e = key_read_state(open, NULL);

	if (!e)
		e = combination_ticket(open->key, &open->state, ticket);
	attempt->is_outdated = !e && strcmp(ticket, attempt->plan.ticket) != 0;
	if (e || attempt->is_outdated)
		return e;
	if (!attempt->why.size) {
		e = gate_check_combination(engine, open, attempt->plan.request.body, &attempt->why);
		attempt->ends_hold = true;
	}
	return e || !attempt->why.size ? e : record_failure(engine, open);
}

static enum err run_attempt(struct job *job, struct space_apply *apply)
{
	struct open_key open;
	enum err e =
		key_open(job->engine->stamper, apply, job->engine->combiner.attempt->key, &open);

	if (!e)
		e = judge(job->engine, &open);
	key_close(&open);
	return e;
}

/* --- one attempt ------------------------------------------------------------------------------ */

/* AGAIN: there is nothing to judge or to record. */
static enum err prepare_attempt(struct job *job)
{
	struct engine *engine = job->engine;
	struct combination_attempt *attempt = engine->combiner.attempt;
	enum err e = attempt->key.size ? ERR_OK : find_candidate(engine);

	if (!e && !attempt->key.size && engine->combiner.is_in_round) {
		job->needs_slice = true;
		return ERR_OK;
	}
	if (!e && attempt->key.size && !attempt->why.size) {
		arena_reset(&attempt->arena);
		e = combination_plan(engine, attempt->key, attempt->described, &attempt->arena,
				     &attempt->plan);
		attempt->why = attempt->plan.why;
		attempt->is_final = attempt->ends_hold = attempt->plan.step == COMBINATION_REFUSED;
	}
	if (e || attempt->plan.step == COMBINATION_NONE)
		return e ? e : ERR_AGAIN;
	return held_index_load(engine);
}

static void attempt_done(struct job *job, enum err e);

static void add_job(struct engine *engine)
{
	static const struct job_steps steps = {
		.prepare = prepare_attempt, .run = run_attempt, .done = attempt_done};
	struct job *job = job_new(engine, &steps, sizeof(*job));

	if (job)
		job_add(job);
}

static void fail_attempt(struct engine *engine)
{
	engine->combiner.has_failure = true;
	end_attempt(&engine->combiner);
}

static void try_again(struct engine *engine)
{
	engine->combiner.attempt->why = bytes_of(NULL, 0);
	if (++engine->combiner.attempt->tries < TRIES_MAX)
		add_job(engine);
	else
		fail_attempt(engine);
}

static void call_api(struct engine *engine, const struct api_request *request)
{
	if (is_api_ready(engine))
		engine->config.host.call_api(engine->config.host.context, request);
	else
		fail_attempt(engine);
}

static void attempt_done(struct job *job, enum err e)
{
	struct engine *engine = job->engine;
	struct combination_attempt *attempt = engine->combiner.attempt;
	bool is_last = !engine->combiner.is_in_round;

	if (!e && attempt->was_held)
		engine_notice(engine, NOTICE_SIBLINGS, NULL, attempt->key, "");
	if (!e && attempt->is_outdated) {
		try_again(engine);
	} else if (!e && !attempt->why.size) {
		call_api(engine, &attempt->plan.request);
	} else if (e == ERR_AGAIN || (!e && attempt->is_final)) {
		if (!e)
			note_result(engine);
		end_attempt(&engine->combiner);
	} else {
		fail_attempt(engine);
	}
	if (is_last)
		end_round(engine);
}

/* --- answers ---------------------------------------------------------------------------------- */

static bool is_invalid(unsigned status)
{
	return status == HTTP_STATUS_BAD_REQUEST || status == HTTP_STATUS_UNPROCESSABLE_ENTITY ||
	       status == HTTP_STATUS_PAYLOAD_TOO_LARGE;
}

/* Admission plugins answer 403 until their caches are filled.  An object's storage version may not
 * be served. */
static bool is_refused_for_now(unsigned status, struct bytes text)
{
	static const char starting[] = "not yet ready to handle request";

	return status == HTTP_STATUS_NOT_FOUND ||
	       (status == HTTP_STATUS_FORBIDDEN &&
		!(text.size && memmem(text.data, text.size, starting, strlen(starting))));
}

static void take_failure(struct engine *engine, unsigned status, struct bytes text)
{
	struct combination_attempt *attempt = engine->combiner.attempt;
	struct bytes parts[] = {BYTES_LITERAL("the site's API server does not answer: "), text};

	parts[1].size = MIN(text.size, MESSAGE_BYTES_SHOWN);
	attempt->is_final = is_invalid(status);
	if (attempt->is_final)
		parts[0] = BYTES_LITERAL("the site's API server refuses the combination: ");
	else if (status)
		parts[0] = BYTES_LITERAL(
			"kedge tries again after this answer of the site's API server: ");
	attempt->ends_hold = attempt->is_final || is_refused_for_now(status, text);
	if (attempt->ends_hold)
		note_result(engine);
	if (!status)
		pause_combiner(engine);
	if (slice_join(&attempt->arena, parts, sizeof(parts) / sizeof(*parts), &attempt->why))
		add_job(engine);
	else
		engine_die(engine, fault(ERR_NOMEM, "the answer of an API server"));
}

void combiner_answered(struct engine *engine, unsigned status, struct bytes body)
{
	struct combination_attempt *attempt = engine->combiner.attempt;
	bool is_ok = status >= HTTP_STATUS_OK && status < HTTP_STATUS_MULTIPLE_CHOICES;
	json_t *answer = NULL;

	assert(attempt && !attempt->why.size);
	if (status && (!is_ok || attempt->plan.step == COMBINATION_DESCRIBE))
		answer = json_loadb((const char *)body.data, body.size, 0, NULL);
	if (attempt->is_stored) {
		end_attempt(&engine->combiner);
	} else if (attempt->plan.step == COMBINATION_DESCRIBE && (is_ok || is_invalid(status))) {
		attempt->described = is_ok && answer ? json_incref(answer) : json_null();
		add_job(engine);
	} else if (is_ok) {
		attempt->is_stored = true;
		note_result(engine);
		engine->combiner.pause_ms = 0;
		engine_notice(engine, NOTICE_COMBINED, NULL, attempt->key, "");
		call_api(engine, &attempt->plan.event);
	} else if (status == HTTP_STATUS_CONFLICT) {
		try_again(engine);
	} else {
		take_failure(engine, status,
			     answer ? bytes_of_string(object_json_text(answer, "message")) : body);
	}
	json_decref(answer);
}

/* --- the combiner ----------------------------------------------------------------------------- */

void combiner_note_candidates(struct engine *engine, bool has_holds)
{
	struct combiner *combiner = &engine->combiner;

	if (has_holds && !combiner->has_holds)
		combiner->holds_ms = combiner->result_ms = engine_now(engine);
	combiner->has_holds |= has_holds;
	combiner->is_due = !engine->config.ledger.is_hub;
	combiner->due_ms = 0;
}

bool combiner_is_overdue(const struct engine *engine)
{
	const struct combiner *combiner = &engine->combiner;
	int64_t now_ms = engine_now(engine);

	return combiner->has_holds && (now_ms - combiner->result_ms >= COMBINER_PATIENCE_MS ||
				       now_ms - combiner->holds_ms >= COMBINER_HOLD_MS_MAX);
}

bool combiner_may_hold(const struct engine *engine)
{
	const char *why;

	return !engine->combiner.has_given_up && api_state(engine, &why) != API_ABSENT;
}

void combiner_pump(struct engine *engine)
{
	struct combiner *combiner = &engine->combiner;

	while ((combiner->is_due || combiner->is_in_round) && !combiner->attempt &&
	       engine_is_ready(engine) && !engine->recovery.groups && is_api_ready(engine) &&
	       engine_now(engine) >= combiner->due_ms && !trials_claim_api(engine)) {
		if (!combiner->is_in_round)
			combiner->is_due = combiner->has_failure = false;
		combiner->is_in_round = true;
		combiner->attempt = calloc(1, sizeof(*combiner->attempt));
		if (!combiner->attempt) {
			engine_die(engine, fault(ERR_NOMEM, "a combination"));
			return;
		}
		arena_init(&combiner->attempt->arena, KEY_ARENA_BYTES);
		add_job(engine);
	}
}

void combiner_tick(struct engine *engine)
{
	if (engine_is_ready(engine))
		combination_holds_review(engine);
}

void combiner_fini(struct combiner *combiner)
{
	end_attempt(combiner);
	buffer_fini(&combiner->cursor);
}

/* --- explanations ----------------------------------------------------------------------------- */

static struct bytes explain_candidate(const struct engine *engine, const struct spec_base *base)
{
	const char *why;

	if (api_state(engine, &why) != API_READY)
		return bytes_of_string(why);
	return base->outcome.size ? base->outcome : BYTES_LITERAL("the combination is under way");
}

enum err combiner_explain(struct engine *engine, struct space_reader *reader,
			  const struct key_report *report, struct arena *arena,
			  struct bytes *ret_why)
{
	const struct spec_base *base = NULL;
	struct field_versions_found versions;
	struct combination combination;
	struct spec_bases bases;
	size_t at = 0;
	enum err e;

	*ret_why = bytes_of(NULL, 0);
	if (report->state.count != 1 || !combinable_next_conflict(&report->state, &at, &versions))
		return ERR_OK;
	e = spec_base_read(reader, report->key, arena, &bases);
	if (!e)
		base = spec_base_find(&bases, versions.cell->id.field);
	if (!spec_base_is_of_kind(&report->policy.subject))
		*ret_why = BYTES_LITERAL("kedge never combines objects of this kind");
	else if (engine->config.ledger.is_hub)
		*ret_why = BYTES_LITERAL(
			"only the site combines; run this command there for the cause");
	else if (!combination_is_possible(&report->state))
		*ret_why =
			BYTES_LITERAL("the object is being deleted, or has two storage versions");
	else if (base && combination_find(&report->state, &bases, &combination))
		*ret_why = explain_candidate(engine, base);
	else if (base && base->is_void && base->outcome.size)
		*ret_why = base->outcome;
	else
		*ret_why = BYTES_LITERAL("the site cannot prove which version both sides started "
					 "from, or that version is too large to keep");
	return e;
}
