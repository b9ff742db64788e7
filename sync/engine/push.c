/* SPDX-License-Identifier: Apache-2.0 */
/* push.c - windows of this site's log on their way to a peer.
 *
 * A window is (from, to] of the log: of each key that a row in it touched, the state at `to`; what
 * the vector gained; and nothing of keys whose touches the peer is known to have.  A prefix of the
 * log is a causal cut, so the receiver's state is always one that this site had.
 *
 * - It never ends inside a merge, whose rows mean something only together.
 * - Instead of one that no message can hold, states are compared.  A key that no message can hold
 *   comes in pieces there (ask_pages.c).  To a peer of a release that does not take pieces, that
 *   key and all after it wait: a vector that passed over it would say that it is known.
 * - One of nothing but keys with coalesce-seconds waits until so long after the last one, or until
 *   another key is written, or many of them wait.  It is put off whole, for the same reason.
 * - Where others write in the same store, an empty one now and then moves the peer's cursor, which
 *   would hold back the sweep for all. */
#include "sync/engine/cover.h"
#include "sync/engine/horizon.h"
#include "sync/engine/rollback.h"
#include "sync/ledger/key.h"
#include "sync/ledger/touched_keys.h"
#include "sync/ledger/unseen.h"

#define EMPTY_WINDOW_REVISIONS (LOG_HOLD_REVISIONS_MAX / 8)
#define PUSH_PATIENCE_MS 10000 /* until what nobody acknowledged is sent again */

struct cutting {
	struct engine_peer *peer;
	struct engine *engine;
	enum group group;
	struct arena arena;
	struct touched_keys touched;
	int64_t from;
	int64_t scanned; /* nothing to tell up to here */
	int64_t to;
	struct window window;
};

/* The newest at which a window may end. */
static int64_t cut_head(const struct engine *engine)
{
	if (!engine_is_ready(engine) || rollback_is_mute(engine) || cover_is_mute(engine))
		return 0;
	return engine->running ? engine->cut_max : store_settled(engine->store);
}

/* --- reading the log -------------------------------------------------------------------------- */

static enum err visit_row(void *context, const struct log_row *row)
{
	struct cutting *cutting = context;
	const struct stamper *stamper = cutting->engine->stamper;
	struct dot own = {identity_actor_at(stamper->identity, row->revision), row->revision};
	struct row_meta meta;
	enum group group;
	enum err e;

	if (!scope_tells(stamper->scope, row->key, row->meta, &group) || group != cutting->group)
		return ERR_OK;
	e = row_meta_decode(row->meta, &cutting->arena, &meta);
	/* Told to every peer, but for the one that it came from. */
	if (!e && meta.wildcard &&
	    revset_contains(&cutting->peer->brought[cutting->group], row->revision)) {
		meta.wildcard = false;
		cutting->peer->pushes[cutting->group].has_passed = true;
	}
	return e ? e : touched_keys_add(&cutting->touched, row, &meta, &own);
}

static enum err read_log(struct cutting *cutting, int64_t from, int64_t to, int64_t *ret_to)
{
	struct engine *engine = cutting->engine;
	struct log_op op = {
		.from = from,
		.to = to,
		.rows_max = WINDOW_KEYS_MAX,
		.bytes_max = engine->config.window_bytes,
	};

	return space_log(&engine->reader, &op, visit_row, cutting, ret_to);
}

/* Reads on to where a window may end.  Behind the newest row of this space only others wrote: a hub
 * has thousands of spaces in one log. */
static enum err read_to_cut(struct cutting *cutting)
{
	int64_t head = cut_head(cutting->engine); /* first: all rows up to it have been noted */
	int64_t newest = atomic_load(&cutting->engine->stamper->newest);
	int64_t end = newest < head ? newest : head;
	enum err e = ERR_OK;

	cutting->to = cutting->scanned;
	if (cutting->scanned == head)
		return ERR_OK;
	if (cutting->scanned < end)
		e = read_log(cutting, cutting->scanned, end, &cutting->to);
	if (!e && cutting->to >= end)
		cutting->to = head;
	while (!e) {
		end = clock_cut(&cutting->engine->clock, cutting->group, cutting->to);
		if (mistake(&cutting->engine->config.ledger, MISTAKE_CUT_INSIDE) ||
		    end <= cutting->to)
			return ERR_OK;
		e = read_log(cutting, cutting->to, end, &cutting->to);
	}
	return e;
}

/* --- entries ---------------------------------------------------------------------------------- */

static bool is_known(const struct cutting *cutting, const struct touched_key *touched)
{
	const struct vector *has = &cutting->peer->pushes[cutting->group].has;

	if (!rules_covers(cutting->engine->config.ledger.rules,
			  bytes_of_string(cutting->peer->namespaces), touched->key))
		return true; /* the peer does not take it */
	if (touched->wildcard)
		return false;
	for (size_t i = 0; i < touched->count; i++)
		if (!vector_has(has, &touched->touches[i]))
			return false;
	return true;
}

/* Against what the peer shows if it showed what this site did. */
static enum err make_delta(struct cutting *cutting, struct entry *entry)
{
	const struct push *push = &cutting->peer->pushes[cutting->group];
	struct engine *engine = cutting->engine;
	struct apply_row before;
	struct bytes delta;
	enum err e;

	if (!entry->live || push->no_deltas || cutting->from < store_swept(engine->store))
		return ERR_OK;
	e = space_key_at(&engine->reader, entry->key, cutting->from, &cutting->arena, &before);
	if (e || !before.live)
		return e == ERR_COMPACTED ? ERR_OK : e;
	e = overlaid_lift_row(engine->stamper, entry->key, &before, &cutting->arena);
	if (e)
		return e;
	e = delta_make(engine->deltas, before.kv.value, entry->value, &cutting->arena, &delta);
	if (e || !delta.size)
		return e;
	entry->is_delta = true;
	entry->base_digest = value_digest(before.kv.value);
	entry->value = delta;
	return ERR_OK;
}

static enum err add_entry(struct cutting *cutting, const struct touched_key *touched)
{
	struct entry *entry = &cutting->window.entries[cutting->window.entry_count];
	struct apply_row key;
	/* Clients may have written it since without that it travels. */
	enum err e = space_key_at(&cutting->engine->reader, touched->key, touched->revision,
				  &cutting->arena, &key);

	key.kv.key = touched->key;
	if (!e)
		e = entry_make(cutting->engine, &cutting->engine->claims, &key, &cutting->arena,
			       entry);
	if (!e)
		e = make_delta(cutting, entry);
	if (e)
		return e;
	entry->wildcard = touched->wildcard;
	entry->touches = touched->touches;
	entry->touch_count = touched->count;
	entry->revision = touched->revision;
	cutting->window.entry_count++;
	return ERR_OK;
}

/* A merge notes its journal entries before it knows the revision of its row, so they may have the
 * revision before that row, or the one after the window if the merge wrote no row. */
static enum err add_unseen(struct cutting *cutting)
{
	struct window *window = &cutting->window;
	struct unseen_index index = {0};
	enum err e =
		unseen_index_load(&index, &cutting->engine->reader, cutting->from, cutting->to + 1);

	if (!e)
		e = unseen_index_fill(&index, window->entries, window->entry_count,
				      &cutting->arena);
	unseen_index_fini(&index);
	return e;
}

static enum err add_entries(struct cutting *cutting)
{
	struct touched_keys *keys = &cutting->touched;
	enum err e = ERR_OK;

	cutting->window.entries =
		arena_calloc(&cutting->arena, keys->count + 1, sizeof(struct entry));
	if (!cutting->window.entries)
		return fault(ERR_NOMEM, "%zu entries of a window", keys->count);
	touched_keys_sort(keys);
	for (size_t i = 0; !e && i < keys->count; i++)
		if (!is_known(cutting, keys->keys[i]))
			e = add_entry(cutting, keys->keys[i]);
	if (!e && cutting->window.entry_count)
		e = add_unseen(cutting);
	if (!e)
		e = entry_claims(&cutting->engine->claims, cutting->window.entries,
				 cutting->window.entry_count, &cutting->arena,
				 &cutting->window.claims, &cutting->window.claim_count);
	return e;
}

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
	push->is_whole = push->is_asked = push->has_passed = false;
	push->ahead++;
	push->moved_ms = push->told_ms = engine_now(cutting->engine);
	cutting->window = (struct window){0};
	cutting->peer->status.windows_sent++;
	/* One transaction that no message can hold comes with a comparison. */
	if (engine_send(cutting->peer, &message) == ERR_REQUEST_TOO_LARGE)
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
		unsigned wait_s = rules_find(rules, touched->key)->coalesce_s;

		if (is_known(cutting, touched))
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

	if (!wait_s || push->is_whole || engine_now(cutting->engine) >= until_ms ||
	    cutting->to < cut_head(cutting->engine))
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
 * their revisions can wait for what comes after them. */
static bool is_passed_over(const struct cutting *cutting)
{
	return !cutting->window.entry_count && cutting->to < cut_head(cutting->engine) &&
	       cutting->to - cutting->from <= EMPTY_WINDOW_REVISIONS;
}

static enum err cut(struct cutting *cutting)
{
	uint64_t scope = atomic_load(&cutting->engine->stamper->scope_changes);
	struct push *push = &cutting->peer->pushes[cutting->group];
	enum err e = read_to_cut(cutting);

	if (!e && is_put_off(cutting, scope))
		return ERR_OK;
	if (!e)
		e = add_entries(cutting);
	if (!e)
		note_newest(cutting);
	if (!e && is_passed_over(cutting)) {
		push->scanned = cutting->to;
		return ERR_OK;
	}
	if (!e)
		e = add_vector(cutting);
	if (!e && is_worth_it(cutting))
		send_window(cutting);
	else if (!e)
		push->scanned = cutting->to;
	return e;
}

static void push_one(struct engine_peer *peer, enum group group)
{
	struct cutting cutting = {
		.peer = peer,
		.engine = peer->engine,
		.group = group,
		.from = peer->pushes[group].sent,
		.scanned = peer->pushes[group].scanned,
	};
	enum err e;

	arena_init(&cutting.arena, 2 * KEY_ARENA_BYTES);
	touched_keys_init(&cutting.touched);
	e = cut(&cutting);
	if (e == ERR_COMPACTED)
		push_barrier(peer, group);
	else if (e)
		engine_die(peer->engine, e);
	if (cutting.window.claims || cutting.window.delta.count) {
		struct message message = {.kind = MESSAGE_WINDOW, .as.window = cutting.window};

		message_fini(&message);
	}
	touched_keys_fini(&cutting.touched);
	arena_fini(&cutting.arena);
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

void push_pump(struct engine_peer *peer, enum group group)
{
	struct push *push = &peer->pushes[group];
	int64_t own;

	if (!horizon_open(peer))
		return;
	if (push->on && (push->number == UINT32_MAX ||
			 (push->acked < push->sent &&
			  engine_waited_ms(peer, push->moved_ms) > PUSH_PATIENCE_MS)))
		push_start(peer, group, push->acked);
	pass_over(peer, push);
	while (push->on && !engine_is_over(peer->engine) && push->ahead < WINDOWS_AHEAD_MAX &&
	       push->scanned < cut_head(peer->engine) && !is_waiting(peer, push))
		push_one(peer, group);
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
