/* SPDX-License-Identifier: Apache-2.0 */
/* push_heed.c - what a peer says of the windows that it gets: where they begin, what has come, what
 * is to come again. */
#include "sync/core/engine/internal.h"

static int64_t lowest_cursor(const struct engine *engine, enum group group)
{
	int64_t swept = store_swept(engine->store);
	int64_t lowest = swept > engine->barriers[group] ? swept : engine->barriers[group];

	return lowest > 1 ? lowest : 1;
}

void push_barrier(struct engine_peer *peer, enum group group)
{
	struct engine *engine = peer->engine;
	struct message message = {.kind = MESSAGE_WINDOW};
	struct push *push = &peer->pushes[group];

	push->on = false;
	transfer_cancel(peer, group);
	message.as.window = (struct window){
		.group = group,
		.incarnation = engine->clock.self.incarnation,
		.barrier = lowest_cursor(engine, group),
	};
	engine_send(peer, &message);
}

static bool is_valid(const struct engine *engine, enum group group, int64_t cursor)
{
	return cursor >= lowest_cursor(engine, group) && cursor <= store_settled(engine->store);
}

void push_check(struct engine_peer *peer, enum group group)
{
	struct push *push = &peer->pushes[group];

	if (push->on && push->acked < peer->engine->barriers[group])
		push_barrier(peer, group);
}

void push_start(struct engine_peer *peer, enum group group, int64_t cursor)
{
	struct push *push = &peer->pushes[group];

	if (!is_valid(peer->engine, group, cursor)) {
		push_barrier(peer, group);
		return;
	}
	transfer_cancel(peer, group);
	push->overtook.revision = push->searched_to = 0;
	push->no_deltas |= cursor == peer->engine->reconnects.no_deltas_from[group];
	push->on = true;
	push->is_whole = true;
	push->stream = (uint32_t)engine_random(peer->engine);
	push->number = 0;
	vector_fini(&push->told);
	push->version = 0;
	push->ahead = 0;
	push->waits_until_ms = 0;
	push->sent = push->scanned = push->acked = cursor;
	push->moved_ms = engine_now(peer->engine);
}

void push_ack(struct engine_peer *peer, const struct ack *ack)
{
	struct push *push = &peer->pushes[ack->group];
	enum err e = vector_merge(&push->has, &ack->delta);
	struct peer_record *record = peer_record_of(peer->engine, &peer->actor.site);

	if (e) {
		engine_die(peer->engine, e);
		return;
	}
	if (ack->incarnation != peer->engine->clock.self.incarnation)
		return;
	push->moved_ms = engine_now(peer->engine);
	transfer_answered(peer, ack->group, (uint64_t)ack->cursor);
	if (!push->on) {
		push_start(peer, ack->group, ack->cursor);
	} else if (ack->cursor > push->acked) {
		push->acked = ack->cursor;
		push->ahead = push->ahead ? push->ahead - 1 : 0;
		push->no_deltas = false;
		push->searched_to = 0;
	}
	if (push->on && ack->cursor >= push->sent) {
		if (transfer_is_sending(peer, ack->group))
			transfer_cancel(peer, ack->group);
		push->sent = ack->cursor;
		push->ahead = 0;
		if (push->scanned < push->sent)
			push->scanned = push->sent;
	}
	if (record && push->acked > record->acked[ack->group])
		record->acked[ack->group] = push->acked;
	peer->status.acked[ack->group] = push->acked;
}

void push_retry(struct engine_peer *peer, const struct retry *retry)
{
	struct push *push = &peer->pushes[retry->group];

	push_start(peer, retry->group, retry->cursor);
	/* One for another reason may stand beside it: the peer still lacks the base. */
	push->no_deltas |= retry->reason == RETRY_BASE_UNKNOWN;
	if (retry->reason == RETRY_BASE_UNKNOWN)
		peer->engine->reconnects.no_deltas_from[retry->group] = retry->cursor;
	push->is_asked = true;
}
