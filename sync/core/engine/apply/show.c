/* SPDX-License-Identifier: Apache-2.0 */
/* show.c - other rules, or another hub: what is visible is made anew, key by key, from states that
 * stay as they are.
 *
 * The writer gets the new scope in a first job, so that what is written from then on is ranked by
 * it; the jobs after it go through all keys.  The last one notes by which rules and hubs all is
 * shown: a start that finds another note, after a crash in between or a change of the rules while
 * the site was down, goes through all keys again, and so does the next tick where a disk was full.
 * A change that comes meanwhile has its turn afterwards, and so has one that comes while this site
 * begins to take other keys (cover.h).
 *
 * A key that did not travel before and does now is a write of now, with a dot of its own: the
 * revision at which it was written counts as seen in the vectors of others, who never saw it, and a
 * comparison would take it for one that they have deleted.  What a client writes before its turn
 * has come is a create for the same reason (stamper_begins()).
 *
 * A key that stops replicating gets the record stopped:KEY.  If it is gone when it replicates
 * again, its deletion gets a dot.  Otherwise the peer's copy would be a mismatch (mismatch.h). */
#include "sync/core/engine/apply/decide.h"
#include "sync/core/engine/apply/overlay.h"
#include "sync/core/engine/gate/gate.h"
#include "sync/core/engine/key_report.h"
#include "sync/core/engine/old_data/former_shared.h"
#include "sync/core/engine/pass.h"
#include "sync/core/engine/resync/cover.h"
#include "sync/core/ledger/mismatch_record.h"
#include "sync/core/rules/site_secrets.h"

#include <stdlib.h>

/* --- the hubs that are known, this site too where it is one ----------------------------------- */

static int compare_sites(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct site));
}

bool engine_knows_hub(const struct engine *engine, const struct site *site)
{
	for (size_t i = 0; i < engine->hub_count; i++)
		if (!compare_sites(&engine->hubs[i], site))
			return true;
	return false;
}

enum err hubs_add(struct engine *engine, const struct site *site, bool *ret_grew)
{
	struct site *grown;

	if (engine_knows_hub(engine, site) || engine->hub_count == PEERS_MAX)
		return ERR_OK;
	grown = reallocarray(engine->hubs, engine->hub_count + 1, sizeof(*grown));
	if (!grown)
		return fault(ERR_NOMEM, "hubs");
	engine->hubs = grown;
	grown[engine->hub_count++] = *site;
	qsort(grown, engine->hub_count, sizeof(*grown), compare_sites);
	*ret_grew = true;
	return ERR_OK;
}

/* --- the note --------------------------------------------------------------------------------- */

static enum err put_note(const struct scope *scope, struct space_apply *apply)
{
	struct buffer buffer = BUFFER_INIT(PEERS_MAX * SITE_BYTES + RULES_HASH_BYTES);
	uint8_t hash[RULES_HASH_BYTES];
	bool fits;

	rules_local_hash(scope->view.rules, hash);
	fits = buffer_append(&buffer, bytes_of(hash, sizeof(hash)));
	for (size_t i = 0; fits && i < scope->site_count; i++)
		fits = buffer_append(&buffer, bytes_of(&scope->sites[i].site, SITE_BYTES));
	return record_put(apply, record_named("shown"), &buffer, fits);
}

/* From here on, some keys follow other rules than the note says.  Without its hash, a start goes
 * through all keys even if the old rules are back by then. */
static enum err void_note(const struct scope *scope, struct space_apply *apply)
{
	struct buffer buffer = BUFFER_INIT(PEERS_MAX * SITE_BYTES + RULES_HASH_BYTES);
	uint8_t hash[RULES_HASH_BYTES];
	struct bytes note;
	bool found, fits;
	enum err e = space_get_state(apply, record_named("shown"), &found, &note);

	rules_local_hash(scope->view.rules, hash);
	if (e || !found || note.size < sizeof(hash) || !memcmp(note.data, hash, sizeof(hash)))
		return e;
	memset(hash, 0, sizeof(hash));
	fits = buffer_append(&buffer, bytes_of(hash, sizeof(hash))) &&
	       buffer_append(&buffer, bytes_of(note.data + sizeof(hash), note.size - sizeof(hash)));
	return record_put(apply, record_named("shown"), &buffer, fits);
}

static enum err take_hubs(struct engine *engine, struct bytes value)
{
	struct scope *scope;
	bool grew;
	enum err e = ERR_OK;

	for (size_t at = RULES_HASH_BYTES; !e && at + SITE_BYTES <= value.size; at += SITE_BYTES)
		e = hubs_add(engine, (const struct site *)(value.data + at), &grew);
	if (!e)
		e = engine_scope(engine, &scope);
	if (e)
		return e;
	scope_free(engine->stamper->scope);
	engine->stamper->scope = scope;
	return ERR_OK;
}

enum err shown_load(struct engine *engine)
{
	uint8_t hash[RULES_HASH_BYTES];
	struct arena arena;
	struct bytes value;
	enum err e;

	rules_local_hash(engine->config.ledger.rules, hash);
	arena_init(&arena, (size_t)PEERS_MAX * SITE_BYTES + KIB);
	e = record_get(&engine->reader, record_named("shown"), &arena, &value);
	if (value.size < sizeof(hash) || memcmp(value.data, hash, sizeof(hash)) != 0)
		engine->show = SHOW_DUE;
	engine->stamper->is_before_unknown = value.size && engine->show == SHOW_DUE;
	if (!e && value.size)
		e = take_hubs(engine, value);
	if (!e)
		e = former_shared_load(engine);
	if (engine->converts_shared)
		engine->show = SHOW_DUE;
	arena_fini(&arena);
	return e;
}

/* --- keys ------------------------------------------------------------------------------------- */

/* No resync can end the mismatch of a key that does not replicate. */
static enum err note_stopped(struct open_key *open)
{
	struct held_record held;
	enum err e = held_record_get(open->stamper, open->apply, open->key, &held);

	if (!e && mismatch_of(&held))
		e = held_record_drop(open->stamper, open->apply, open->key);
	return e ? e : record_put_number(open->apply, record_of_key(RECORD_STOPPED, open->key), 1);
}

static enum err show_one(struct pass *pass, struct open_key *open)
{
	struct record_name name = record_of_key(RECORD_STOPPED, open->key);
	struct bytes value;
	enum group group;
	bool was_stopped, is_decided = false;
	enum err e;

	if (!scope_has(open->stamper->scope, open->key, &group))
		return note_stopped(open);
	e = space_get_state(open->apply, name, &was_stopped, &value);
	if (!e && was_stopped)
		e = space_delete_state(open->apply, name);
	if (!e && was_stopped)
		e = key_read_state(open, NULL);
	if (!e && !was_stopped && pass->engine->converts_shared)
		e = former_shared_convert(pass->engine, open, &is_decided);
	if (e || is_decided)
		return e;
	/* In a stale group, the key may be lost or not fetched yet. */
	if (was_stopped && !open->row.live && !open->state.count && !cover_is_mute(pass->engine))
		return decide_delete(pass->engine, open->apply, open->key);
	return show_key(pass->engine, open, false);
}

static enum err end_show(struct pass *pass, struct space_apply *apply)
{
	struct stamper *stamper = pass->engine->stamper;
	enum err e = pass->engine->converts_shared ? former_shared_end(apply) : ERR_OK;

	if (e)
		return e;
	stamper_end_before(stamper, apply, &pass->spent);
	stamper->is_before_unknown = false;
	return put_note(stamper->scope, apply);
}

static void show_over(struct engine *engine, enum err e)
{
	bool again = engine->show == SHOW_AGAIN;

	engine->show = e ? SHOW_DUE : SHOW_DONE;
	if (!e && engine->converts_shared)
		engine->converts_shared = false;
	overlay_again(engine);
	if (again)
		show_all(engine);
}

static void show_done(struct pass *pass, enum err e)
{
	show_over(pass->engine, e);
}

/* Whether the key is to be looked at under the new rules.  Rows from before sync was on are told
 * anew, too, where nobody knows the rules of before.  A hub on etcd records no stopped keys,
 * because it does not load them, and would later take them for deleted. */
static bool is_wanted(const struct pass *pass, const struct keys_row *row)
{
	const struct stamper *stamper = pass->engine->stamper;
	enum group group;

	if (!scope_has(stamper->scope, row->key, &group))
		return row->live && row->meta.size && !pass->engine->config.one_change;
	return row->meta.size || (row->live && stamper_begins(stamper, row->key, row->meta));
}

static bool add_stopped(void *context, struct bytes key, struct bytes value)
{
	struct pass *pass = context;
	enum group group;

	(void)value;
	return !scope_has(pass->engine->stamper->scope, key, &group) || pass_add(pass, key);
}

static void show_keys(struct engine *engine)
{
	static const struct pass_steps steps = {
		.key = show_one, .end = end_show, .done = show_done};
	struct pass *pass = pass_new(engine, &steps, sizeof(*pass));
	enum err e;

	if (!pass)
		return;
	e = engine_records(&engine->reader, RECORD_STOPPED, bytes_of(NULL, 0), add_stopped, pass);
	pass_end(pass, e ? e : pass_add_range(pass, PASS_ALL, PASS_ALL, is_wanted));
}

/* --- the scope -------------------------------------------------------------------------------- */

struct scope_job {
	struct job job;
	struct scope *scope; /* for the writer; then one that is no longer needed */
};

static enum err run_scope(struct job *base, struct space_apply *apply)
{
	struct scope_job *job = container_of(base, struct scope_job, job);
	enum err e = void_note(job->scope, apply);

	if (!e)
		stamper_exchange_scope(base->engine->stamper, apply, &job->scope);
	return e;
}

/* What clients wrote before the writer had the new scope is there by now. */
static void scope_done(struct job *base, enum err e)
{
	if (!e)
		show_keys(base->engine);
	else
		show_over(base->engine, e);
}

static void scope_fini(struct job *base)
{
	scope_free(container_of(base, struct scope_job, job)->scope);
}

enum err show_all(struct engine *engine)
{
	static const struct job_steps steps = {
		.run = run_scope, .done = scope_done, .fini = scope_fini};
	struct scope_job *job;
	enum err e;

	if (engine->show == SHOW_UNDER_WAY || engine->show == SHOW_AGAIN) {
		engine->show = SHOW_AGAIN;
		return ERR_OK;
	}
	engine->show = SHOW_DUE;
	if (cover_is_changing(engine)) /* one scope of before is known, not two */
		return ERR_OK;
	job = job_new(engine, &steps, sizeof(*job));
	if (!job)
		return ERR_NOMEM;
	e = engine_scope(engine, &job->scope);
	if (e) {
		job_free(&job->job);
		return e;
	}
	engine->show = SHOW_UNDER_WAY;
	job_add(&job->job);
	return ERR_OK;
}

void show_tick(struct engine *engine)
{
	if (engine->show == SHOW_DUE)
		show_all(engine);
}
