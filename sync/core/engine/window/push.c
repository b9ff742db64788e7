/* SPDX-License-Identifier: Apache-2.0 */
/* push.c - windows of this site's log on their way to a peer.
 *
 * A window is (from, to] of the log: of each key that a row in it touched, the state at `to`; what
 * the vector gained; and nothing of keys whose touches the peer is known to have.  A prefix of the
 * log is a causal cut, so the receiver's state is always one that this site had.
 *
 * - Its size follows the connection (pace.h).  A large one goes in segments (transfer.h), and only
 *   then may later heartbeats arrive before it (overtake.h).
 * - It never ends inside a merge, whose rows mean something only together.
 * - Instead of one that no message can hold, states are compared.  A key that no message can hold
 *   comes in pieces there (ask_pages.c).  To a peer of a release that does not take pieces, that
 *   key and all after it wait: a vector that passed over it would say that it is known.
 * - One of nothing but keys with coalesce-seconds waits until so long after the last one, or until
 *   another key is written, or many of them wait.  It is put off whole, for the same reason.
 * - Where others write in the same store, an empty one now and then moves the peer's cursor, which
 *   would hold back the sweep for all. */
#include "sync/core/engine/incarnation/horizon.h"
#include "sync/core/engine/incarnation/proofs.h"
#include "sync/core/engine/scan_slice.h"
#include "sync/core/engine/window/cutting.h"
#include "sync/core/engine/window/heartbeat_delay.h"
#include "sync/core/engine/window/overtake.h"

#define EMPTY_WINDOW_REVISIONS (LOG_HOLD_REVISIONS_MAX / 8)
#define PUSH_PATIENCE_MS 10000 /* until what nobody acknowledged is sent again */

/* Where a stream begins nothing was told. */
static enum err add_vector(struct cutting *cutting)
{
	struct push *push = &cutting->peer->pushes[cutting->group];
	const struct node_clock *clock = &cutting->engine->clock;
	enum err e =
		clock_tell(clock, cutting->group, cutting->to, &push->told, &cutting->window.delta);

	cutting->window.delta_is_whole = push->is_whole;
	push->own = clock_own(clock, cutting->group, cutting->to);
	return e;
}

/* --- one window ------------------------------------------------------------------------------- */

/* Rows that were read before and left out count as well: the receiver stands behind them. */
static void note_newest(struct cutting *cutting)
{
	struct push *push = &cutting->peer->pushes[cutting->group];
	const struct touched_keys *touched = &cutting->touched;

	if (!touched->count)
		return;
	push->newest = (struct chain_point){
		.revision = touched->keys[touched->count - 1]->revision,
		.hash = touched->keys[touched->count - 1]->tag,
	};
}

static void add_chain(const struct cutting *cutting, struct window *window)
{
	const struct push *push = &cutting->peer->pushes[cutting->group];
	const struct identity *identity = cutting->engine->stamper->identity;
	uint32_t incarnation;

	if (push->newest.revision <= cutting->from || push->newest.revision > cutting->to)
		return;
	incarnation = identity_actor_at(identity, push->newest.revision).incarnation;
	window->chain = push->newest.hash;
	window->chain_revision = push->newest.revision;
	if (incarnation != window->incarnation)
		window->chain_incarnation = incarnation;
}

static enum err send_message(struct engine_peer *peer, struct message *message)
{
	const struct window *window = &message->as.window;
	struct buffer encoded = BUFFER_INIT(MESSAGE_BYTES_MAX);
	enum err e = message_encode(message, &encoded);

	if (encoded.size > SMALL_WINDOW_BYTES_MAX)
		peer->pushes[window->group].large_to = window->to;
	if (!e)
		transfer_send(peer, window->group, &encoded, (uint64_t)window->to);
	else if (e != ERR_REQUEST_TOO_LARGE)
		engine_die(peer->engine, e);
	buffer_fini(&encoded);
	message_fini(message);
	return e;
}

static void send_window(struct cutting *cutting)
{
	struct push *push = &cutting->peer->pushes[cutting->group];
	struct message message = {.kind = MESSAGE_WINDOW};

	cutting->window.group = cutting->group;
	cutting->window.incarnation = cutting->engine->clock.self.incarnation;
	cutting->window.from = cutting->from;
	cutting->window.to = cutting->to;
	add_chain(cutting, &cutting->window);
	cutting->window.stream = push->stream;
	cutting->window.number = push->number++;
	message.as.window = cutting->window;
	push->sent = push->scanned = cutting->to;
	push->is_whole = push->is_asked = push->has_passed = push->is_expected = false;
	push->ahead++;
	push->moved_ms = push->told_ms = engine_now(cutting->engine);
	cutting->window = (struct window){0};
	cutting->peer->status.windows_sent++;
	/* One transaction that no message can hold comes with a comparison. */
	if (send_message(cutting->peer, &message) == ERR_REQUEST_TOO_LARGE)
		push_barrier(cutting->peer, cutting->group);
}

/* A window with nothing in it is put off, so that a group that is still costs nothing; but the peer
 * should not hold back the sweep for ever. */
static bool is_worth_it(const struct cutting *cutting)
{
	const struct window *window = &cutting->window;

	return window->entry_count || window->delta.count || window->delta_is_whole ||
	       cutting->peer->pushes[cutting->group].has_passed ||
	       cutting->to - cutting->from > EMPTY_WINDOW_REVISIONS;
}

/* Of what the peer has not got, what may wait least; 0: nothing waits. */
static unsigned least_wait_s(const struct cutting *cutting)
{
	const struct rules *rules = cutting->engine->stamper->scope->view.rules;
	unsigned least_s = 0;

	for (size_t i = 0; i < cutting->touched.count; i++) {
		const struct touched_key *touched = cutting->touched.keys[i];
		unsigned wait_s = heartbeat_delay_s(cutting->peer, rules_find(rules, touched->key));

		if (cutting_is_known(cutting, touched))
			continue;
		if (!wait_s)
			return 0;
		if (!least_s || wait_s < least_s)
			least_s = wait_s;
	}
	return least_s;
}

/* A window that has nothing but keys which are told of seldom waits for its time, or for another
 * key.  Windows are prefixes of the log: none passes over a row, to tell of it later. */
static bool is_put_off(struct cutting *cutting, uint64_t scope)
{
	struct push *push = &cutting->peer->pushes[cutting->group];
	unsigned wait_s = least_wait_s(cutting);
	int64_t until_ms = push->told_ms + (int64_t)wait_s * 1000;

	if (!wait_s || push->is_whole || push->is_asked || engine_now(cutting->engine) >= until_ms)
		return false;
	push->waits_until_ms = until_ms;
	push->waits_to = cutting->to;
	push->waits_scope = scope;
	return true;
}

/* The writer tells of a row before anybody can read it: what was read is compared with the row, not
 * what was told by then.  The head comes first, for rows up to it have been told of. */
static bool is_waiting(const struct engine_peer *peer, const struct push *push)
{
	const struct stamper *stamper = peer->engine->stamper;
	int64_t head = cut_head(peer->engine);

	return engine_now(peer->engine) < push->waits_until_ms &&
	       atomic_load(&stamper->scope_changes) == push->waits_scope &&
	       (head <= push->waits_to || atomic_load(&stamper->newest) <= push->waits_to);
}

/* Rows that are nobody's business are passed over, however many: a vector that gained nothing but
 * their revisions can wait for what comes after them.  The first window of a stream does not wait,
 * because the peer would ask for it again, and the reading would start over. */
static bool is_passed_over(const struct cutting *cutting)
{
	return !cutting->window.entry_count && !cutting->peer->pushes[cutting->group].is_whole &&
	       (cutting->to < cut_head(cutting->engine) || heartbeat_delay_skips_echo(cutting)) &&
	       cutting->to - cutting->from <= EMPTY_WINDOW_REVISIONS;
}

static enum err cut(struct cutting *cutting)
{
	uint64_t scope = atomic_load(&cutting->engine->stamper->scope_changes);
	struct push *push = &cutting->peer->pushes[cutting->group];
	int64_t head = cut_head(cutting->engine); /* a write during the read must not end a wait */
	enum err e = cutting_read(cutting);

	if (!e && cutting->to >= head && is_put_off(cutting, scope))
		return ERR_OK;
	if (!e)
		e = cutting_add_entries(cutting);
	if (!e)
		e = cutting_shorten(cutting);
	if (!e)
		note_newest(cutting);
	if (!e && is_passed_over(cutting)) {
		push->scanned = cutting->to;
		return ERR_OK;
	}
	if (!e)
		e = add_vector(cutting);
	if (!e)
		e = proofs_attach(cutting);
	if (!e && is_worth_it(cutting))
		send_window(cutting);
	else if (!e)
		push->scanned = cutting->to;
	return e;
}

static void push_one(struct engine_peer *peer, enum group group)
{
	struct cutting cutting;
	enum err e;

	cutting_init(&cutting, peer, group);
	e = cut(&cutting);
	if (e == ERR_COMPACTED || e == ERR_REQUEST_TOO_LARGE)
		push_barrier(peer, group);
	else if (e)
		engine_die(peer->engine, e);
	cutting_fini(&cutting);
}

/* Whether this site's vector has what the peer is not known to have. */
static bool lacks(struct engine_peer *peer, enum group group)
{
	struct engine *engine = peer->engine;
	const struct push *push = &peer->pushes[group];
	struct vector now = {0};
	enum err e = clock_at(&engine->clock, group, push->scanned, &now);
	bool lacking = false;

	if (!e)
		e = vector_subtract(&now, &push->told);
	if (e)
		engine_die(engine, e);
	else
		lacking = !vector_covers(&push->has, &now);
	vector_fini(&now);
	return lacking;
}

/* Where only others wrote, in other spaces or out of scope, there is nothing to read.  The last
 * revision is left where there is an empty window to be sent. */
static void pass_over(const struct engine_peer *peer, struct push *push)
{
	int64_t head = cut_head(peer->engine);
	int64_t next = stamper_next(peer->engine->stamper, push->scanned);
	int64_t to = next <= head ? next - 1 : head;

	if (to == head && head - push->sent > EMPTY_WINDOW_REVISIONS)
		to = head - 1;
	if (push->scanned < to)
		push->scanned = to;
}

/* On a distant link, a steady writer uses up the usual windows before the first is acknowledged,
 * and later writes would wait.  Further windows are spread over the round trip.  They cost traffic
 * and commits, so they are not sent on a metered link, beside a large window, or into a queue. */
static bool may_send(const struct engine_peer *peer, enum group group)
{
	const struct transfer_out *out = &peer->transfers.out[group];
	const struct push *push = &peer->pushes[group];
	int64_t pause_ms = out->round_trip_ms / SMALL_WINDOWS_AHEAD_MAX;

	if (push->ahead < WINDOWS_AHEAD_MAX)
		return true;
	return push->ahead < SMALL_WINDOWS_AHEAD_MAX && !peer->is_metered && out->is_clear &&
	       push->large_to <= push->acked && engine_now(peer->engine) - push->told_ms > pause_ms;
}

void push_pump(struct engine_peer *peer, enum group group)
{
	struct scan_slice slice = scan_slice_begin(peer->engine);
	struct push *push = &peer->pushes[group];
	int64_t own;

	if (!horizon_open(peer))
		return;
	if (push->on && (push->number == UINT32_MAX ||
			 (push->acked < push->sent &&
			  engine_waited_ms(peer, push->moved_ms) > PUSH_PATIENCE_MS)))
		push_start(peer, group, push->acked);
	pass_over(peer, push);
	while (push->on && !engine_is_over(peer->engine) && may_send(peer, group) &&
	       push->scanned < cut_head(peer->engine) && !is_waiting(peer, push) &&
	       !transfer_is_sending(peer, group) && scan_slice_allows_read(&slice))
		push_one(peer, group);
	if (transfer_is_sending(peer, group)) {
		if (push->on)
			overtake_pump(peer, group);
		return;
	}
	/* The vector may grow without a row. */
	if (!push->on || peer->engine->running || push->scanned != cut_head(peer->engine))
		return;
	own = clock_own(&peer->engine->clock, group, push->scanned);
	if (push->version == peer->engine->clock_versions[group] && push->own == own &&
	    !push->is_asked)
		return;
	if (push->is_asked || lacks(peer, group))
		push_one(peer, group);
	push->version = peer->engine->clock_versions[group];
	push->own = own;
}
