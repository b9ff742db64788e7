/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/decision/hub_decision.h"

#include "sync/core/engine/decision/held_sets.h"
#include "sync/core/engine/gate/held_index.h"
#include "sync/core/engine/gate/verdict.h"
#include "sync/core/ledger/key.h"

#include <stdlib.h>

#define RECORD "hub-decision"
#define MEMBERS_BYTES_MAX (256 * MIB) /* about two million keys */

/* Each job applies one page, and passes the work on to the next job. */
struct decision_job {
	struct job job;
	struct arena *arena;	     /* owned; has the members and the decision's key */
	struct held_members members; /* those that are left */
	struct held_decision before;
	struct held_decision after;
	size_t page_count;
};

static void add_job(struct engine *engine, struct arena *arena, const struct held_members *members,
		    const struct held_decision *decision);

/* --- on the writer ---------------------------------------------------------------------------- */

/* A key may no longer be held, because a controller has deleted it with its namespace. */
static enum err apply_member(struct decision_job *job, const struct held_member *member,
			     struct open_key *open)
{
	struct held_record held;
	enum err e = held_record_get(open->stamper, open->apply, open->key, &held);

	if (e || !held.why.size)
		return e || (!job->before.rejects && !open->row.live) ? e : ERR_AGAIN;
	e = key_read_state(open, NULL);
	if (e)
		return e;
	if (held_fingerprint(open->stamper, open->key, &held, &open->state) != member->fingerprint)
		return ERR_AGAIN;
	return verdict_apply(job->job.engine,
			     job->before.rejects ? VERDICT_REJECT : VERDICT_APPROVE, open);
}

static enum err put_record(struct space_apply *apply, const struct held_decision *decision)
{
	const struct message message = {.kind = MESSAGE_HELD_DECISION,
					.as.held_decision = *decision};
	struct buffer value = BUFFER_INIT(MESSAGE_BYTES_MAX);
	bool fits = !message_encode(&message, &value);

	return record_put(apply, record_named(RECORD), &value, fits);
}

static enum err run_page(struct job *base, struct space_apply *apply)
{
	struct decision_job *job = container_of(base, struct decision_job, job);
	struct held_decision *after = &job->after;

	*after = job->before;
	for (size_t i = 0; i < job->page_count; i++) {
		const struct held_member *member = &job->members.list[i];
		struct open_key open;
		enum err e = key_open(base->engine->stamper, apply, member->key, &open);

		if (!e)
			e = apply_member(job, member, &open);
		key_close(&open);
		if (e == ERR_AGAIN || e == ERR_MALFORMED)
			continue;
		if (e)
			return e;
		after->applied++;
		after->applied_id ^= member->fingerprint;
	}
	if (after->outcome == HELD_WAITING && job->page_count == job->members.count)
		after->outcome = after->applied_id == after->set.id ? HELD_APPLIED : HELD_OUTDATED;
	return put_record(apply, after);
}

/* --- on the engine's thread ------------------------------------------------------------------- */

static void free_arena(struct arena *arena)
{
	if (arena)
		arena_fini(arena);
	free(arena);
}

static void page_done(struct job *base, enum err e)
{
	struct decision_job *job = container_of(base, struct decision_job, job);
	const struct engine_host *host = &base->engine->config.host;

	if (e)
		return;
	if (job->after.outcome != HELD_WAITING) {
		host->hub_decided(host->context, &job->after);
		return;
	}
	job->members.list += job->page_count;
	job->members.count -= job->page_count;
	add_job(base->engine, job->arena, &job->members, &job->after);
	job->arena = NULL;
}

static void page_fini(struct job *base)
{
	free_arena(container_of(base, struct decision_job, job)->arena);
}

/* Takes over the arena. */
static void add_job(struct engine *engine, struct arena *arena, const struct held_members *members,
		    const struct held_decision *decision)
{
	static const struct job_steps steps = {.prepare = held_index_prepare,
					       .run = run_page,
					       .done = page_done,
					       .fini = page_fini};
	struct decision_job *job = job_new(engine, &steps, sizeof(*job));

	if (!job) {
		free_arena(arena);
		return;
	}
	job->arena = arena;
	job->members = *members;
	job->before = *decision;
	if (decision->outcome == HELD_WAITING)
		job->page_count = members->count < PAGE_KEYS_MAX ? members->count : PAGE_KEYS_MAX;
	job_add(&job->job);
}

/* Sets the outcome of a decision that must not be applied.  Otherwise it replaces the hub's
 * description of the set, so that a hub cannot falsify the site's audit trail. */
static enum err check(struct engine *engine, struct held_decision *decision, struct arena *arena,
		      struct held_members *members)
{
	enum err e = engine->config.accepts_hub_decisions
			     ? held_sets_members(engine, &decision->set, arena, members)
			     : ERR_OK;

	if (e)
		return e;
	if (!engine->config.accepts_hub_decisions || members->is_reserved) {
		decision->outcome = HELD_REFUSED;
	} else if (!members->count || (members->id ^ decision->applied_id) != decision->set.id) {
		decision->outcome = HELD_OUTDATED;
	} else {
		decision->set.count = decision->applied + (int64_t)members->count;
		decision->set.key =
			decision->set.count == 1 && members->list[0].key.size <= HELD_TEXT_BYTES_MAX
				? members->list[0].key
				: members->set_key;
	}
	return arena_copy(arena, decision->set.key, &decision->set.key) ? ERR_OK
									: fault(ERR_NOMEM, "a key");
}

/* The decision's number stays 0 if there is no record. */
static enum err read_record(struct engine *engine, struct arena *arena,
			    struct held_decision *ret_decision)
{
	struct message message;
	struct bytes value = {0};
	enum err e = record_get(&engine->reader, record_named(RECORD), arena, &value);

	if (e || !value.size)
		return e;
	e = message_decode(value, arena, &message);
	if (e) /* The next decision replaces a malformed record. */
		return e == ERR_MALFORMED ? ERR_OK : e;
	if (message.kind == MESSAGE_HELD_DECISION)
		*ret_decision = message.as.held_decision;
	message_fini(&message);
	return ERR_OK;
}

static void send_outcome(struct engine_peer *hub, const struct held_decision *decision)
{
	struct message message = {.kind = MESSAGE_HELD_DECISION, .as.held_decision = *decision};

	engine_send(hub, &message);
}

/* The hub may have replaced the previous decision without knowing that it was applied. */
static void conclude_previous(struct engine_peer *hub, struct held_decision *previous)
{
	const struct engine_host *host = &hub->engine->config.host;

	if (previous->outcome == HELD_WAITING) {
		previous->outcome = HELD_OUTDATED;
		host->hub_decided(host->context, previous);
	}
	send_outcome(hub, previous);
}

bool hub_decision_advance(struct engine_peer *hub, const struct held_decision *decision)
{
	struct engine *engine = hub->engine;
	struct arena *arena = malloc(sizeof(*arena));
	struct held_decision current = {0};
	struct held_members members = {0};
	enum err e;

	if (!arena)
		return false;
	arena_init(arena, MEMBERS_BYTES_MAX);
	e = read_record(engine, arena, &current);
	if (!e && current.number == decision->number && current.outcome != HELD_WAITING) {
		send_outcome(hub, &current);
		free_arena(arena);
		return true;
	}
	if (current.number != decision->number) {
		if (current.number)
			conclude_previous(hub, &current);
		current = *decision;
	}
	if (!e)
		e = check(engine, &current, arena, &members);
	if (!e)
		add_job(engine, arena, &members, &current);
	else
		free_arena(arena);
	if (e && err_is_fault(e))
		engine_die(engine, e);
	return false;
}
