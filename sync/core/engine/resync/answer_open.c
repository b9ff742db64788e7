/* SPDX-License-Identifier: Apache-2.0 */
/* answer_open.c - pins and scans the revision that a peer's full resync compares with. */
#include "sync/core/engine/incarnation/horizon.h"
#include "sync/core/engine/recovery/lost_writes.h"
#include "sync/core/engine/recovery/recovery.h"
#include "sync/core/engine/resync/answer.h"
#include "sync/core/engine/resync/cover.h"
#include "sync/core/engine/resync/rollback.h"

#include <stdlib.h>

/* --- requests --------------------------------------------------------------------------------- */

/* A peer that has used a snapshot and asks again needs newer data. */
static bool can_take_over(const struct answering *answering, const struct engine_peer *peer,
			  enum group group)
{
	return answering && !answering->is_used &&
	       (answering->slices > 1 || !answering_is_scanned(answering)) &&
	       answering->snapshot->group == group && answering->origin.nonce == peer->nonce &&
	       !actor_compare(&answering->origin.peer, &peer->actor) &&
	       !strcmp(answering->snapshot->namespaces, peer->namespaces);
}

/* After a silent drop, the peer's previous connection may still have the scan. */
static struct answering *take_over_scan(struct engine_peer *peer, enum group group)
{
	struct engine *engine = peer->engine;
	struct answering **holder = &engine->suspended_answer, *answering;

	list_for_each (node, &engine->peers) {
		struct engine_peer *other = container_of(node, struct engine_peer, node);

		if (can_take_over(other->answering, peer, group))
			holder = &other->answering;
	}
	answering = *holder;
	if (!can_take_over(answering, peer, group))
		return NULL;
	*holder = NULL;
	return answering;
}

void answer_open(struct engine_peer *peer, const struct session_open *open)
{
	struct answering *kept = take_over_scan(peer, open->group);
	const struct answering *suspended = peer->engine->suspended_answer;

	if (suspended && !memcmp(&suspended->suspension.peer.site, &peer->actor.site, SITE_BYTES))
		answer_drop_suspended(peer->engine);
	answer_close(peer);
	peer->open = *open;
	peer->open.range = (struct key_range){0}; /* all keys are compared, whatever it says */
	peer->has_open = !kept;
	peer->answering = kept;
	if (!kept)
		return;
	/* The peer closes the old number if a report for its last request is on the way. */
	if (kept->session != open->session)
		kept->number = engine_random(peer->engine) | 1;
	kept->session = open->session;
	kept->nonce = open->nonce;
	kept->is_reported = false;
	kept->report_due_ms = engine_now(peer->engine);
}

/* --- reports ---------------------------------------------------------------------------------- */

static enum err send_opened(struct engine_peer *peer)
{
	struct answering *answering = peer->answering;
	const struct snapshot *snapshot = answering->snapshot;
	struct message message = {.kind = MESSAGE_SESSION_OPENED};
	struct session_opened *opened = &message.as.session_opened;
	enum err e;

	*opened = (struct session_opened){
		.session = answering->session,
		.answer = answering->number,
		.incarnation = answering->origin.self.incarnation,
		.revision = snapshot->revision,
		.is_scanning = !answering_is_scanned(answering),
	};
	if (answering_is_scanned(answering)) {
		opened->chain = snapshot->chain;
		opened->key_count = snapshot->sequence.count;
		opened->live_bytes = snapshot->live_bytes;
		sequence_root(&snapshot->sequence, opened->root);
	}
	answering->is_reported = answering_is_scanned(answering);
	answering->report_due_ms = engine_now(peer->engine) + SCAN_REPORT_MS;
	e = answering->is_mute ? ERR_OK : vector_copy(&snapshot->vector, &opened->vector);
	return e ? e : engine_send(peer, &message);
}

/* A new incarnation renames dots, and a recovery replaces the data that the vector stands for. */
static bool is_outdated(const struct answering *answering, const struct engine *engine)
{
	return !engine_is_ready(engine) ||
	       answering->is_mute != engine->cover.is_stale[answering->snapshot->group] ||
	       actor_compare(&answering->origin.self, &engine->clock.self) != 0;
}

static bool has_unreported_scan(struct engine_peer *peer)
{
	if (!peer->answering || peer->answering->is_reported)
		return false;
	if (!is_outdated(peer->answering, peer->engine))
		return true;
	answer_close(peer);
	peer->has_open = true;
	return false;
}

static enum err report(struct engine_peer *peer)
{
	const struct answering *answering = peer->answering;
	bool is_due =
		answering_is_scanned(answering) ||
		(peer->open.takes_progress && engine_now(peer->engine) >= answering->report_due_ms);

	if (answering->snapshot->has_lost_write) {
		lost_writes_doubt(answering->snapshot, peer);
		answer_close(peer);
		return ERR_OK;
	}
	return is_due && peer->is_ready && horizon_open(peer) ? send_opened(peer) : ERR_OK;
}

/* --- the scan --------------------------------------------------------------------------------- */

static bool allows_read(void *slice)
{
	return scan_slice_allows_read(slice);
}

static enum err scan(struct answering *answering)
{
	struct engine *engine = answering->snapshot->engine;
	struct scan_slice slice = scan_slice_begin(engine);
	enum err e;

	if (answering_is_scanned(answering))
		return ERR_OK;
	answering->slices++;
	e = snapshot_scan(answering->snapshot, &slice);
	if (e || !answering->snapshot->is_complete)
		return e;
	return unseen_index_load_part(&answering->unseen, &engine->reader,
				      &answering->unseen_cursor, allows_read, &slice);
}

static enum err begin_scan(struct engine_peer *peer)
{
	struct answering *answering = calloc(1, sizeof(*answering));
	struct engine *engine = peer->engine;
	enum err e;

	if (!answering)
		return fault(ERR_NOMEM, "a comparison");
	answering->session = answering->first_session = peer->open.session;
	answering->number = engine_random(engine) | 1;
	answering->nonce = peer->open.nonce;
	answering->origin = suspension_of(peer);
	answering->is_mute = engine->cover.is_stale[peer->open.group];
	answering->report_due_ms = engine_now(engine);
	e = snapshot_new(engine, peer->open.group, peer, &peer->pushes[peer->open.group].has,
			 &answering->snapshot);
	if (e) {
		free(answering);
		return e;
	}
	peer->answering = answering;
	peer->has_open = false;
	return scan(answering);
}

/* Before the peer's hello, this server may have been restored without knowing it.  During a job,
 * the rows and the vector may disagree. */
static bool may_pin(struct engine_peer *peer)
{
	const struct engine *engine = peer->engine;

	return peer->is_ready && !engine->running && !engine->is_job_scanning &&
	       engine_is_ready(engine) && !claims_hold_back(engine) &&
	       (!cover_is_mute(engine) || recovery_is_deadlocked(peer)) && horizon_open(peer);
}

void answer_pump(struct engine_peer *peer)
{
	bool has_scan = has_unreported_scan(peer);
	enum err e = ERR_OK;

	if (peer->has_open && may_pin(peer)) {
		e = begin_scan(peer);
		has_scan = true;
	}
	if (!e && has_scan)
		e = report(peer);
	if (e)
		engine_die(peer->engine, e);
}

void answers_continue(struct engine *engine)
{
	struct answering *suspended = engine->suspended_answer;
	enum err e = suspended && !is_outdated(suspended, engine) ? scan(suspended) : ERR_OK;

	list_for_each (node, &engine->peers) {
		struct engine_peer *peer = container_of(node, struct engine_peer, node);

		if (e || !has_unreported_scan(peer))
			continue;
		e = scan(peer->answering);
		if (!e)
			e = report(peer);
	}
	if (e)
		engine_die(engine, e);
}
