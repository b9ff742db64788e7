/* SPDX-License-Identifier: Apache-2.0 */
/* heal_anew.c - the last part of a new incarnation: rows that the old one wrote and that are told
 * anew as the new one's (heal.c tells the whole). */
#include "sync/core/engine/apply/merge.h"
#include "sync/core/engine/incarnation/resent.h"
#include "sync/core/engine/pass.h"
#include "sync/core/engine/recovery/lost_writes.h"
#include "sync/core/ledger/held_record.h"
#include "sync/core/merge/rename.h"

struct anew {
	struct pass pass;
	int64_t last; /* revision, when all are told */
	int64_t seen; /* Writes above this revision are certainly new to the peer. */
	size_t resent;
	bool is_corrected[GROUPS]; /* A repair has lost writes (lost_writes.h). */
};

/* --- it is whole ------------------------------------------------------------------------------ */

/* Only now is it certain who this site is. */
void heal_ready(struct engine *engine)
{
	bool grew = false;
	enum err e = ERR_OK;

	if (engine->config.ledger.is_hub)
		e = hubs_add(engine, &engine->clock.self.site, &grew);
	if (!e && (grew || engine->show == SHOW_DUE))
		e = show_all(engine);
	if (e) {
		engine_die(engine, e);
		return;
	}
	engine_enter(engine, PHASE_RUNNING);
	complete_noted(engine);
	list_for_each (node, &engine->peers)
		container_of(node, struct engine_peer, node)->owes_introduction = true;
}

/* --- rows anew -------------------------------------------------------------------------------- */

/* The site's vector must name them. */
static void count_written(struct stamper *stamper, struct bytes key, int64_t revision)
{
	enum group group;

	if (scope_has(stamper->scope, key, &group) &&
	    atomic_load(&stamper->written[group]) < revision)
		atomic_store(&stamper->written[group], revision);
}

/* What clients were shown of a key that is held (held_record.h), by the same names. */
static enum err rename_view(struct open_key *open, struct renaming *renaming)
{
	struct held_record held;
	struct state view;
	bool any = false;
	enum err e = held_record_get(open->stamper, open->apply, open->key, &held);

	if (e || held.cause == HELD_UNFIT)
		return e;
	e = held_record_view(&held, &open->arena, &view);
	if (!e)
		e = state_rename(renaming, &open->arena, &view, &any);
	if (!e && any)
		e = held_record_set_view(&held, &view, &open->arena);
	return e || !any ? e : held_record_put(open->stamper, open->apply, open->key, &held);
}

/* The peer reports what really returns.  A hub reports every candidate too, because its operator
 * does not see the journals of the sites. */
static enum err report_resent(struct anew *anew, struct open_key *open)
{
	const struct engine *engine = anew->pass.engine;
	struct vector doubted = {0};
	enum err e;

	if (!engine->config.ledger.is_hub || anew->seen <= engine->heal.common)
		return ERR_OK;
	e = vector_add(&doubted, &engine->heal.old, engine->heal.common + 1, anew->seen);
	if (!e)
		e = resent_note_own(open, &doubted, &anew->resent);
	vector_fini(&doubted);
	return e;
}

/* A row of the former incarnation, told anew as this one's. */
static enum err tell_anew(struct pass *pass, struct open_key *open)
{
	struct engine *engine = pass->engine;
	struct stamper *stamper = engine->stamper;
	struct actor old[INCARNATIONS_KEPT_MAX];
	struct renaming renaming = {
		.old = old,
		.old_count = identity_since(stamper->identity, &engine->heal.old, old),
		.new = identity_self(stamper->identity),
		.after = engine->heal.common,
		.end = engine->heal.end};
	enum group group;
	bool any = false;
	enum err e;

	/* Clients have written it since it no longer travels. */
	if (!scope_tells(stamper->scope, open->key, open->row.meta, &group))
		return ERR_OK;
	e = key_read_state(open, NULL);
	if (!e && group == GROUP_CORE)
		e = report_resent(container_of(pass, struct anew, pass), open);
	if (!e)
		e = state_rename(&renaming, &open->arena, &open->state, &any);
	if (!e)
		e = rename_view(open, &renaming);
	if (e || (!any && open->state.count))
		return e;
	count_written(stamper, open->key, renaming.last);
	open->meta.wildcard = true;
	return key_rewrite(open, key_shown(&open->row), false);
}

static enum err end_anew(struct pass *pass, struct space_apply *apply)
{
	struct engine *engine = pass->engine;
	struct anew *anew = container_of(pass, struct anew, pass);
	enum err e = stamper_reserve(engine->stamper, space_revision(apply));

	anew->last = space_revision(apply) - 1;
	/* A recovery needs the earlier steps, and folds them itself. */
	for (int group = 0; !e && group < GROUPS && !engine->recovery.groups; group++) {
		e = clock_put_base(apply, &engine->clock, group, anew->last, NULL);
		if (!e)
			e = lost_writes_put(engine, apply, group, NULL, &anew->is_corrected[group]);
		/* No row of the log stands for the correction, so peers must compare. */
		if (!e && anew->is_corrected[group])
			e = record_put_number(apply, record_barrier(group), anew->last);
	}
	if (!e)
		e = space_delete_state(apply, record_named("healing-seen"));
	return e ? e : identity_put(apply, engine->stamper->identity, NULL);
}

static void anew_done(struct pass *pass, enum err e)
{
	struct engine *engine = pass->engine;
	const struct anew *anew = container_of(pass, struct anew, pass);

	for (int group = 0; !e && group < GROUPS && !engine->recovery.groups; group++) {
		e = clock_fold(&engine->clock, group, anew->last);
		if (e || !anew->is_corrected[group])
			continue;
		engine->barriers[group] = anew->last;
		e = clock_reload(&engine->clock, group, &engine->reader);
	}
	if (e) {
		engine_die(engine, e);
		return;
	}
	if (anew->resent)
		engine_notice(engine, NOTICE_RESENT, NULL, bytes_of(NULL, 0), "");
	engine->heal = (struct healing){.common = 0};
	heal_ready(engine);
}

/* --- gathering keys --------------------------------------------------------------------------- */

/* Where the log is whole it names every key that the old incarnation wrote. */
static enum err visit_log(void *context, const struct log_row *row)
{
	struct pass *pass = context;
	enum group group;

	if (row->merged ||
	    !scope_tells(pass->engine->stamper->scope, row->key, row->meta, &group) ||
	    pass_add(pass, row->key))
		return ERR_OK;
	return fault(ERR_NOMEM, "keys of an incarnation");
}

/* Otherwise the keys are scanned.  The peers' copies undo deletes that nobody heard of. */
static bool is_told(const struct pass *pass, const struct keys_row *row)
{
	enum group group;

	return scope_tells(pass->engine->stamper->scope, row->key, row->meta, &group);
}

/* No row up to this revision has a write that needs a new name.  That is the common revision,
 * unless the twin was imported from etcd after it: an import gives rows lower revisions than their
 * writes.  It always creates a new database, so it precedes any restore of that database. */
static int64_t unaffected_end(const struct engine *engine)
{
	int64_t restored = store_restored(engine->store), common = engine->heal.common;
	bool may_be_imported = !engine_has_controllers(engine) && (!restored || common < restored);

	return engine->config.one_change || may_be_imported ? 0 : common;
}

void heal_go_on(struct engine *engine)
{
	static const struct pass_steps steps = {
		.key = tell_anew, .end = end_anew, .done = anew_done};
	struct pass *pass = pass_new(engine, &steps, sizeof(struct anew));
	enum err e;

	if (!pass)
		return;
	engine->has_jumped = true;
	e = record_get_number(&engine->reader, record_named("healing-seen"),
			      &container_of(pass, struct anew, pass)->seen);
	if (!e && engine->heal.common < engine->heal.end)
		e = engine->heal.common < store_swept(engine->store)
			    ? pass_add_changed(pass, unaffected_end(engine), is_told)
			    : pass_add_log(pass, engine->heal.common, engine->heal.end, visit_log);
	pass_end(pass, e);
}
