/* SPDX-License-Identifier: Apache-2.0 */
/* reveal_end.c - the end of a full resync: this server adopts the peer's vector, and windows
 * continue from the peer's pinned revision. */
#include "sync/core/engine/gate/after_cut.h"
#include "sync/core/engine/recovery/recovery.h"
#include "sync/core/engine/resync/cover.h"
#include "sync/core/engine/resync/readmit.h"
#include "sync/core/engine/resync/revealing.h"
#include "sync/core/engine/resync/rollback.h"

#include <stdio.h>

/* The gain may contain dots of deleted keys that this server never had, so no row here mentions
 * them.  Another peer, such as a replaced machine that returns, may still have such a key.  It
 * would get those dots in a window without the deletion, and would keep the key forever.  A barrier
 * therefore invalidates older cursors, and each peer does one full resync.
 *
 * The peer's own dots need no barrier, because another peer can have them only from this server.
 * There are two exceptions.  A restored hub may have sent others what it has lost itself, and a
 * copy of the peer has the keys of its original.  After a restart, any second peer may be such a
 * copy.  tests/sim/models/log.pml checks this rule. */
static bool needs_barrier(const struct asking *asking, const struct vector *gain)
{
	const struct engine *engine = asking->engine;
	bool was_set_back = engine->config.ledger.is_hub && engine->stamper->identity->count > 1;
	bool may_have_copy = asking->peer->has_copy || engine->peers.next->next != &engine->peers;

	if (mistake(&engine->config.ledger, MISTAKE_NO_BARRIER))
		return false;
	if (engine->cover.is_stale[asking->group])
		return true;
	for (size_t i = 0; i < gain->count; i++)
		if (was_set_back || may_have_copy ||
		    memcmp(&gain->entries[i].actor.site, &asking->peer->actor.site, SITE_BYTES) !=
			    0)
			return true;
	return false;
}

enum err revealing_describe(struct revealing *reveal, const struct asking *asking)
{
	struct reveal_record *record = &reveal->record;
	struct engine_peer *peer = asking->peer;
	const struct engine *engine = asking->engine;
	struct readmission readmission = readmit_prepare(peer, asking->group);
	struct vector gain = {0};
	enum err e = engine_gain(engine, asking->group, &asking->theirs, &gain);

	*record = (struct reveal_record){
		.group = asking->group,
		.self = engine->clock.self,
		.cluster = engine->config.cluster,
		.peer = {peer->actor.site, asking->incarnation},
		.cursor = peer->pulls[asking->group].on ? 0 : asking->revision,
		.from_hub = peer->is_hub,
		.sets_barrier = needs_barrier(asking, &gain),
		.rolls_back = rollback_is_due(engine, asking->group),
		.knows_deletes = readmission.knows_deletes,
		.acked = readmission.acked,
	};
	vector_fini(&gain);
	reveal->chain = asking->chain;
	memcpy(record->namespaces, peer->namespaces, sizeof(record->namespaces));
	if (peer->after_cut)
		snprintf(record->after_cut, sizeof(record->after_cut), "%s", peer->after_cut);
	if (!e)
		e = vector_copy(&asking->theirs, &record->vector);
	if (!e && engine->recovery.may_lack_holds) /* Any change may have been held. */
		return vector_copy(&asking->theirs, &record->backlog);
	return e ? e : after_cut_left(peer, asking->group, &record->backlog);
}

/* A new incarnation, or a site that was added again, needs a resync of its own.  A reveal that
 * began before either does not count as that resync. */
static bool is_current(const struct revealing *reveal)
{
	const struct engine *engine = reveal->stage.engine;

	return !actor_compare(&reveal->record.self, &engine->clock.self) &&
	       !memcmp(&reveal->record.cluster, &engine->config.cluster, SITE_BYTES);
}

enum err revealing_prepare_end(struct revealing *reveal)
{
	struct reveal_record *record = &reveal->record;
	struct merge_job *batch = &reveal->batch;
	struct engine *engine = reveal->stage.engine;
	bool recovers = recovery_is_due(engine, record->group) && is_current(reveal);
	enum err e = engine_gain(engine, record->group, &record->vector, &batch->step.delta);

	record->sets_barrier |= !is_current(reveal);
	if (record->cursor && is_current(reveal))
		peer_record_read(&batch->record, record->group, record->peer.incarnation,
				 record->cursor);
	if (reveal->chain.revision)
		peer_record_point(&batch->record, reveal->chain);
	if (!e && recovers) /* The records of the vector may have been lost. */
		e = vector_merge(&batch->step.delta, &engine->recovery.own);
	/* No window may end inside the reveal, and a resumed one does not know where it began. */
	reveal->folds = record->rolls_back || reveal->is_resumed || recovers;
	return e ? e
		 : claims_add_lost_writes(engine, record->group, &record->vector,
					  &batch->step.delta);
}

/* --- on the writer ---------------------------------------------------------------------------- */

/* The barrier takes a revision of its own, so that a cursor at the head becomes invalid too.  The
 * key of its row is in nobody's scope. */
static enum err write_barrier(struct space_apply *apply, enum group group)
{
	const struct space_row nothing = {.kv.key = bytes_of("\0", 1), .is_deleted = true};
	enum err e = space_write(apply, &nothing);

	if (!e)
		e = record_put_number(apply, record_barrier(group), space_revision(apply));
	return e ? e : space_next_revision(apply);
}

enum err revealing_write_wait(struct revealing *reveal, struct space_apply *apply)
{
	return is_current(reveal)
		       ? recovery_put_wait(reveal->stage.engine, apply, reveal->record.group)
		       : ERR_OK;
}

enum err revealing_write_end(struct revealing *reveal, struct space_apply *apply)
{
	const struct engine *engine = reveal->stage.engine;
	struct clock_step *step = &reveal->batch.step;
	enum group group = reveal->record.group;
	enum err e = reveal->record.sets_barrier ? write_barrier(apply, group) : ERR_OK;

	if (e)
		return e;
	step->last = space_revision(apply) - 1;
	step->first = reveal->folds ? step->last + 1 : reveal->first_revision;
	e = reveal->folds ? clock_put_base(apply, &engine->clock, group, step->last, &step->delta)
			  : clock_put_step(apply, group, step);
	if (!e)
		e = peer_record_put(apply, &reveal->batch.record);
	if (!e && reveal->record.rolls_back)
		e = rollback_put_done(engine, apply);
	if (e || !is_current(reveal))
		return e;
	e = cover_put_compared(engine, apply, group);
	if (!e)
		e = early_merge_put_done(engine, apply, group);
	if (!e)
		e = recovery_put_compared(engine, apply, group, &reveal->record.vector);
	return e ? e : readmit_put_compared(engine, apply, group);
}

/* --- after the last commit -------------------------------------------------------------------- */

static void resume_windows(const struct revealing *reveal, struct engine_peer *peer)
{
	struct engine *engine = peer->engine;
	enum group group = reveal->record.group;
	int64_t cursor = reveal->record.cursor;
	struct pull *pull = &peer->pulls[group];

	if (peer->nonce == engine->reconnects.nonce)
		engine->reconnects.needs_resync[group] = false;
	pull->is_periodic = false;
	pull->resync_pause_ms = 0;
	peer->reserve_waits[group] = (struct reserve_wait){0};
	pull->wanted = !pull->on && (!cursor || cursor < pull->barrier);
	peer->compared_ms = engine_now(engine);
	if (pull->on || pull->wanted)
		return;
	pull->on = true;
	pull->retrying = pull->is_told = false;
	pull->next = peer->status.cursor[group] = cursor;
	vector_fini(&pull->told);
}

enum err revealing_ended(struct revealing *reveal, struct asking *asking)
{
	struct engine *engine = reveal->stage.engine;
	struct engine_peer *peer = asking ? asking->peer : NULL;
	enum group group = reveal->record.group;
	int64_t last = reveal->batch.step.last;
	enum err e = reveal->folds ? clock_fold(&engine->clock, group, last) : ERR_OK;

	if (e)
		return e;
	engine->clock_versions[group]++;
	if (reveal->record.rolls_back)
		rollback_end(engine);
	if (is_current(reveal)) {
		engine->cover.is_stale[group] = engine->cover.is_readmitted[group] = false;
		engine->has_merged_early &= group != GROUP_CORE;
		recovery_note_compared(engine, group, &reveal->record.vector);
	}
	if (reveal->record.sets_barrier) {
		engine->barriers[group] = last;
		engine_notice(engine, NOTICE_BARRIER, peer, bytes_of(NULL, 0), "");
	}
	if (peer) {
		resume_windows(reveal, peer);
		asking->is_over = true;
		asking_judge(asking, true);
		ask_end(engine);
		pull_ack(peer, group);
	}
	engine_notice(engine, NOTICE_SESSION_DONE, peer, bytes_of(NULL, 0), "");
	list_for_each (node, &engine->peers)
		push_check(container_of(node, struct engine_peer, node), group);
	complete_noted(engine);
	stage_expire(engine);
	recovery_conclude(engine);
	return ERR_OK;
}
