/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/resync/cover.h"

#include "sync/core/engine/gate/gate.h"
#include "sync/core/engine/pass.h"
#include "sync/core/ledger/siblings.h"

#define COVER_FLAG_SWEEPS (1U << GROUPS) /* the bits below it: groups that are to be compared */

/* --- the record: flags, what is taken, what was before ---------------------------------------- */

static void take_text(struct bytes text, char into[COVER_BYTES_MAX + 1])
{
	if (text.size)
		memcpy(into, text.data, text.size);
	into[text.size] = 0;
}

static bool decode(struct bytes value, struct cover *cover)
{
	struct wire wire = wire_of(value);
	struct bytes now, before;
	uint64_t flags;

	if (!wire_take_number(&wire, 2 * COVER_FLAG_SWEEPS, &flags) ||
	    !wire_take_bytes(&wire, COVER_BYTES_MAX, &now) ||
	    !wire_take_bytes(&wire, COVER_BYTES_MAX, &before) || wire_left(&wire))
		return false;
	take_text(now, cover->now);
	take_text(before, cover->before);
	cover->phase = flags & COVER_FLAG_SWEEPS ? COVER_SWEEPS : COVER_RESTS;
	for (int group = 0; group < GROUPS; group++)
		cover->is_stale[group] = flags >> group & 1;
	return true;
}

static enum err cover_put(struct space_apply *apply, const struct cover *cover)
{
	struct buffer buffer = BUFFER_INIT(2 * COVER_BYTES_MAX + 16);
	uint64_t flags = cover->phase == COVER_SWEEPS ? COVER_FLAG_SWEEPS : 0;
	bool fits;

	for (int group = 0; group < GROUPS; group++)
		flags |= (uint64_t)cover->is_stale[group] << group;
	fits = wire_put_number(&buffer, flags) &&
	       wire_put_bytes(&buffer, bytes_of_string(cover->now)) &&
	       wire_put_bytes(&buffer, bytes_of_string(cover->before));
	return record_put(apply, record_named("cover"), &buffer, fits);
}

/* What the host wants may change meanwhile, and is not looked at. */
enum err cover_put_compared(const struct engine *engine, struct space_apply *apply,
			    enum group group)
{
	const struct cover *cover = &engine->cover;
	struct cover after = {.phase = cover->phase};

	if (!cover->is_stale[group])
		return ERR_OK;
	memcpy(after.now, cover->now, sizeof(after.now));
	memcpy(after.before, cover->before, sizeof(after.before));
	memcpy(after.is_stale, cover->is_stale, sizeof(after.is_stale));
	after.is_stale[group] = false;
	return cover_put(apply, &after);
}

static enum err scope_of(const struct engine *engine, const char *namespaces,
			 struct scope **ret_scope)
{
	struct ledger_config config = engine->config.ledger;

	config.namespaces = bytes_of_string(namespaces);
	return scope_new(&config, engine->hubs, engine->hub_count, ret_scope);
}

/* Other rules since then: shown_load() says so. */
static enum err make_scopes(struct engine *engine)
{
	const struct cover *cover = &engine->cover;
	struct stamper *stamper = engine->stamper;
	struct scope *scope;
	enum err e = scope_of(engine, cover->now, &scope);

	if (e)
		return e;
	engine->config.ledger.namespaces = bytes_of_string(cover->now);
	scope_free(stamper->scope);
	stamper->scope = scope;
	return cover->phase == COVER_SWEEPS ? scope_of(engine, cover->before, &stamper->before)
					    : ERR_OK;
}

enum err cover_load(struct engine *engine)
{
	struct cover *cover = &engine->cover;
	struct bytes value;
	struct arena arena;
	enum err e;

	take_text(engine->config.ledger.namespaces, cover->wanted);
	if (!engine->stamper->has_identity)
		memcpy(cover->now, cover->wanted, sizeof(cover->now));
	memcpy(cover->before, cover->now, sizeof(cover->now));
	arena_init(&arena, 16 * KIB);
	e = record_get(&engine->reader, record_named("cover"), &arena, &value);
	if (!e && value.size && !decode(value, cover))
		e = fault(ERR_DAMAGED, "cannot decode the record of the replicated namespaces");
	arena_fini(&arena);
	return e ? e : make_scopes(engine);
}

/* --- what it means ---------------------------------------------------------------------------- */

bool cover_knows(const struct engine *engine, enum group group, struct bytes key)
{
	const struct cover *cover = &engine->cover;

	return !cover->is_stale[group] ||
	       rules_covers(engine->config.ledger.rules, bytes_of_string(cover->before), key);
}

bool cover_is_changing(const struct engine *engine)
{
	return engine->cover.phase != COVER_RESTS;
}

bool cover_is_mute(const struct engine *engine)
{
	for (int group = 0; group < GROUPS; group++)
		if (engine->cover.is_stale[group])
			return true;
	return false;
}

/* --- 2. keys that go, and keys that begin to travel ------------------------------------------- */

struct sweep {
	struct pass pass;
	struct cover cover; /* what is noted at the end */
};

static enum err let_go(struct open_key *open)
{
	const struct space_row deletion = {
		.kv.key = open->key, .is_deleted = true, .is_visible = true};
	const struct state nothing = {0};
	struct siblings_change gone = {.key = open->key, .before = &open->state, .after = &nothing};
	enum err e = key_read_state(open, NULL);

	if (!e)
		e = held_record_drop(open->stamper, open->apply, open->key);
	if (!e)
		e = siblings_note(open->stamper, open->apply, &gone, &open->arena);
	if (!e)
		e = space_next_revision(open->apply);
	if (!e)
		e = stamper_reserve(open->stamper, space_revision(open->apply));
	return e ? e : space_write(open->apply, &deletion);
}

/* Lets go of the key, or tells it anew. */
static enum err sweep_key(struct pass *pass, struct open_key *open)
{
	if (!open->row.live)
		return ERR_OK;
	if (!scope_covers(open->stamper->scope, open->key))
		return open->row.meta.size ? let_go(open) : ERR_OK;
	return stamper_begins(open->stamper, open->key, open->row.meta)
		       ? show_key(pass->engine, open, false)
		       : ERR_OK;
}

static enum err run_end_sweep(struct pass *pass, struct space_apply *apply)
{
	enum err e = cover_put(apply, &container_of(pass, struct sweep, pass)->cover);

	if (!e)
		stamper_end_before(pass->engine->stamper, apply, &pass->spent);
	return e;
}

/* On a full disk the next tick begins again. */
static void sweep_done(struct pass *pass, enum err e)
{
	if (!e)
		pass->engine->cover.phase = COVER_RESTS;
}

static bool is_swept(const struct pass *pass, const struct keys_row *row)
{
	const struct stamper *stamper = pass->engine->stamper;
	enum group group;

	if (!row->live)
		return false;
	if (!scope_covers(stamper->scope, row->key))
		return row->meta.size > 0;
	return scope_has(stamper->scope, row->key, &group) &&
	       stamper_begins(stamper, row->key, row->meta);
}

static void sweep(struct engine *engine)
{
	static const struct pass_steps steps = {
		.key = sweep_key, .end = run_end_sweep, .done = sweep_done};
	struct sweep *sweep = pass_new(engine, &steps, sizeof(*sweep));

	if (!sweep)
		return;
	sweep->cover = engine->cover;
	sweep->cover.phase = COVER_RESTS;
	pass_end(&sweep->pass, pass_add_range(&sweep->pass, PASS_ALL, PASS_ALL, is_swept));
}

/* --- 1. the change ---------------------------------------------------------------------------- */

struct cover_job {
	struct job job;
	struct cover cover;
	struct scope *scope; /* what the writer gets; then one that is no longer needed */
	int64_t head;	     /* the peer has all up to it */
};

static enum err run_change(struct job *base, struct space_apply *apply)
{
	struct cover_job *job = container_of(base, struct cover_job, job);
	struct stamper *stamper = base->engine->stamper;
	enum err e;

	for (int group = 0; group < GROUPS; group++)
		if (atomic_load(&stamper->written[group]) > job->head)
			return ERR_BUSY; /* a client wrote meanwhile */
	e = cover_put(apply, &job->cover);
	if (!e)
		stamper_exchange_scope(stamper, apply, &job->scope);
	return e;
}

static void change_done(struct job *base, enum err e)
{
	struct cover_job *job = container_of(base, struct cover_job, job);
	struct engine *engine = base->engine;

	engine->cover.phase = COVER_RESTS;
	if (e)
		return;
	memcpy(job->cover.wanted, engine->cover.wanted, sizeof(job->cover.wanted));
	engine->cover = job->cover;
	engine->config.ledger.namespaces = bytes_of_string(engine->cover.now);
	engine_notice(engine, NOTICE_COVER, NULL, bytes_of(NULL, 0),
		      engine->cover.now[0] ? engine->cover.now : "everything");
	list_for_each (node, &engine->peers) {
		struct engine_peer *peer = container_of(node, struct engine_peer, node);

		peer->is_ready = false;
		peer->status.is_outdated = true;
	}
	sweep(engine);
}

static void change_fini(struct job *base)
{
	scope_free(container_of(base, struct cover_job, job)->scope);
}

static void change(struct engine *engine)
{
	static const struct job_steps steps = {
		.run = run_change, .done = change_done, .fini = change_fini};
	struct cover_job *job = job_new(engine, &steps, sizeof(*job));
	enum err e;

	if (!job)
		return;
	job->head = store_settled(engine->store);
	job->cover = engine->cover;
	memcpy(job->cover.before, engine->cover.now, sizeof(job->cover.before));
	memcpy(job->cover.now, engine->cover.wanted, sizeof(job->cover.now));
	job->cover.phase = COVER_SWEEPS;
	for (int group = 0; group < GROUPS; group++)
		job->cover.is_stale[group] = true;
	e = scope_of(engine, job->cover.now, &job->scope);
	if (e) {
		job_fail(&job->job, e);
		return;
	}
	/* The end of a comparison that began before would count as that of a later one. */
	engine->cover.phase = COVER_CHANGES;
	job_add(&job->job);
}

/* The peer has all that was written here, or there never was one, and no older scope is needed. */
static bool may_change(const struct engine *engine)
{
	return !cover_is_mute(engine) && !engine->rolls_back && engine->show == SHOW_DONE &&
	       engine_is_silent(engine) &&
	       (!engine->record_count || !list_is_empty(&engine->peers));
}

void cover_tick(struct engine *engine)
{
	struct cover *cover = &engine->cover;

	if (engine_has_jobs(engine))
		return;
	if (cover->phase == COVER_SWEEPS)
		sweep(engine);
	else if (strcmp(cover->now, cover->wanted) != 0 && may_change(engine))
		change(engine);
}

enum err engine_take_namespaces(struct engine *engine, struct bytes namespaces)
{
	if (!rules_is_cover(namespaces))
		return ERR_MALFORMED;
	take_text(namespaces, engine->cover.wanted);
	return ERR_OK;
}

const char *engine_namespaces(const struct engine *engine)
{
	return engine->cover.now;
}
