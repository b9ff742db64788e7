/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/peer/reserve.h"

#include "sync/core/engine/apply/merge.h"
#include "sync/core/engine/resync/stage.h"

#include <assert.h>
#include <sys/param.h>

/* Each attempt costs a scan of all keys at both sides, and the download of a page. */
#define PAUSE_MS_MIN 15000
#define PAUSE_MS_MAX 300000
#define ACK_EVERY_MS 4000 /* well within the time after which a sender repeats its windows */
#define SHRUNK_SHARE 16	  /* of its keys or bytes that a peer must have lost to end a pause */
#define RECORD_BYTES_MAX 128
/* What a compaction of etcd copies of smaller objects fits into the reserve many times. */
#define LARGE_OBJECT_BYTES (32 * KIB)

static bool read_room(const struct engine *engine, struct headroom *ret_room)
{
	const struct engine_host *host = &engine->config.host;

	return host->headroom && host->headroom(host->context, ret_room);
}

/* etcd holds each value twice: for clients, and in the sync state of its key. */
static struct growth_change in_store(const struct engine *engine, struct growth_change change)
{
	int copies = engine->config.one_change ? 2 : 1;

	return (struct growth_change){copies * change.written_bytes, copies * change.replaced_bytes,
				      copies * change.tombstone_bytes, copies * change.large_bytes};
}

/* Returns how much a change adds to the space that a compaction of etcd needs (etcd_usage.h).
 * `change` is a result of in_store(). */
static int64_t compaction_bytes(const struct engine *engine, struct growth_change change)
{
	int64_t net_bytes = MAX(change.written_bytes - change.replaced_bytes, 0);

	return engine->config.one_change ? MIN(change.large_bytes, net_bytes) : 0;
}

void reserve_count_write(struct growth_change *change, size_t bytes)
{
	change->written_bytes += (int64_t)bytes;
	if (bytes > LARGE_OBJECT_BYTES)
		change->large_bytes += (int64_t)bytes;
}

void reserve_count_entry(struct growth_change *change, const struct entry *entry)
{
	if (entry->meta.size)
		reserve_count_write(change, entry_bytes(entry));
	else
		change->tombstone_bytes += (int64_t)tombstone_bytes(entry->key);
}

/* Whether the request would be admitted if the site had taken nothing of the reserve. */
static bool fits_alone(const struct headroom *room, const struct growth_request *request)
{
	return growth_admits(&(struct growth){0}, room, request);
}

static enum err load_growth(struct engine *engine, const struct site *site,
			    struct growth *ret_growth)
{
	struct bytes record;
	struct arena arena;
	enum err e;

	arena_init(&arena, KEY_ARENA_BYTES);
	e = record_get(&engine->reader, record_growth(site), &arena, &record);
	if (!e)
		*ret_growth = growth_decode(record);
	arena_fini(&arena);
	return e;
}

static enum err check(struct engine *engine, const struct site *site,
		      const struct growth_request *request)
{
	struct growth growth;
	struct headroom room;
	enum err e;

	if (!read_room(engine, &room))
		return ERR_OK;
	e = load_growth(engine, site, &growth);
	return e || growth_admits(&growth, &room, request) ? e : ERR_NO_SPACE;
}

static struct growth_request merge_request(const struct engine *engine, struct growth_change change)
{
	change = in_store(engine, change);
	return (struct growth_request){
		.change = change,
		.peak_bytes = growth_stored_bytes(change) + compaction_bytes(engine, change),
	};
}

static void begin_pause(struct engine_peer *peer, enum group group,
			const struct growth_request *request)
{
	struct reserve_wait *wait = &peer->reserve_waits[group];

	assert(request->peak_bytes > 0);
	wait->request = *request;
	wait->refused_ms = engine_now(peer->engine);
	wait->pause_ms = MIN(MAX(2 * wait->pause_ms, PAUSE_MS_MIN), PAUSE_MS_MAX);
	wait->until_ms = wait->refused_ms + wait->pause_ms;
	wait->keys_max = wait->bytes_max = 0;
}

/* --- merges ----------------------------------------------------------------------------------- */

void reserve_prepare(const struct engine *engine, struct reserve_tally *ret_tally)
{
	*ret_tally = (struct reserve_tally){0};
	ret_tally->has_room = read_room(engine, &ret_tally->room);
}

static enum err read_growth(struct merge *merge, struct growth *ret_growth)
{
	struct bytes record;
	bool found;
	enum err e =
		space_get_state(merge->apply, record_growth(&merge->peer.site), &found, &record);

	if (!e)
		*ret_growth = found ? growth_decode(record) : (struct growth){0};
	return e;
}

enum err reserve_check_window(struct merge *merge, struct growth_change later)
{
	struct reserve_tally *tally = &merge->tally;
	struct growth_change change = tally->change;
	struct growth_request request;
	struct growth growth;
	enum err e;

	change.written_bytes += later.written_bytes;
	change.tombstone_bytes += later.tombstone_bytes;
	change.large_bytes += later.large_bytes;
	request = merge_request(merge->engine, change);
	if (!tally->has_room || !request.peak_bytes)
		return ERR_OK;
	e = read_growth(merge, &growth);
	if (e || growth_admits(&growth, &tally->room, &request))
		return e;
	tally->refused = request;
	return ERR_BUSY;
}

enum err reserve_charge(struct merge *merge)
{
	const struct reserve_tally *tally = &merge->tally;
	struct record_name name = record_growth(&merge->peer.site);
	struct buffer record = BUFFER_INIT(RECORD_BYTES_MAX);
	struct growth growth;
	bool was_empty;
	enum err e;

	if (!tally->has_room || !merge->written_count)
		return ERR_OK;
	e = read_growth(merge, &growth);
	if (e)
		return e;
	was_empty = growth_is_empty(&growth);
	growth_add(&growth, &tally->room, in_store(merge->engine, tally->change));
	if (!growth_is_empty(&growth))
		return record_put(merge->apply, name, &record, growth_encode(&growth, &record));
	return was_empty ? ERR_OK : space_delete_state(merge->apply, name);
}

void reserve_note_stored(const struct engine *engine, int64_t bytes)
{
	const struct engine_host *host = &engine->config.host;

	if (host->stored)
		host->stored(host->context, bytes);
}

void reserve_note_merged(const struct merge *merge)
{
	reserve_note_stored(merge->engine,
			    growth_stored_bytes(in_store(merge->engine, merge->tally.change)));
}

/* A resync would need space for all later windows at once, so it may never fit. */
bool reserve_refuse_window(struct engine_peer *peer, enum group group,
			   const struct reserve_tally *tally)
{
	struct reserve_wait *wait = &peer->reserve_waits[group];

	begin_pause(peer, group, &tally->refused);
	wait->has_cut_window = true;
	wait->is_delayed =
		growth_shrinks(tally->refused.change) && fits_alone(&tally->room, &tally->refused);
	if (wait->is_delayed) {
		peer->pulls[group].retrying = true;
		peer->pulls[group].retried_ms = wait->refused_ms;
	}
	return wait->is_delayed;
}

void reserve_note_window(struct engine_peer *peer, enum group group)
{
	if (peer->reserve_waits[group].is_delayed)
		peer->reserve_waits[group] = (struct reserve_wait){0};
}

/* --- full resyncs ----------------------------------------------------------------------------- */

/* A record has the key in its name and in its value.  SQLite gives an overflow page to a record
 * that is larger than about a quarter of a page. */
size_t reserve_staged_bytes(const struct engine *engine, const struct entry *entry)
{
	size_t bytes = entry_bytes(entry) + entry->key.size + ROW_OVERHEAD_BYTES;

	if (engine->config.one_change || bytes < DB_PAGE_BYTES / 4 - ROW_OVERHEAD_BYTES / 2)
		return bytes;
	return MAX(bytes, DB_PAGE_BYTES + DB_PAGE_BYTES / 8);
}

/* The merge frees the staged records as it goes, and needs a quarter more for journal entries and
 * partly filled pages.  etcd keeps deleted records until it is compacted, beside both copies. */
static struct growth_request resync_request(const struct engine *engine, int64_t staged_bytes,
					    int64_t added_bytes)
{
	int64_t bytes = staged_bytes + added_bytes;

	return (struct growth_request){
		.peak_bytes = engine->config.one_change ? 3 * bytes : bytes + bytes / 4,
		.staged_bytes = staged_bytes,
	};
}

bool reserve_stage_fits(const struct engine *engine, size_t staged_bytes, size_t added_bytes)
{
	struct growth_request request =
		resync_request(engine, (int64_t)staged_bytes, (int64_t)added_bytes);
	struct headroom room;

	return !read_room(engine, &room) || fits_alone(&room, &request);
}

enum err reserve_check_page(const struct stage *stage, struct engine_peer *peer,
			    size_t staged_bytes, size_t added_bytes)
{
	struct growth_request request =
		resync_request(stage->engine, (int64_t)staged_bytes, (int64_t)added_bytes);

	if (!added_bytes || reserve_stage_fits(stage->engine, staged_bytes, added_bytes))
		return ERR_OK;
	if (peer)
		begin_pause(peer, stage->group, &request);
	return ERR_NO_SPACE;
}

enum err reserve_check_reveal(const struct stage *stage, struct engine_peer *peer,
			      struct growth_change change)
{
	struct growth_request request =
		resync_request(stage->engine, growth_stored_bytes(change), 0);
	enum err e;

	request.change = in_store(stage->engine, change);
	request.peak_bytes += compaction_bytes(stage->engine, request.change);
	e = request.peak_bytes ? check(stage->engine, &stage->peer, &request) : ERR_OK;
	if (e == ERR_NO_SPACE && peer)
		begin_pause(peer, stage->group, &request);
	return e;
}

/* --- early merges ----------------------------------------------------------------------------- */

/* A smaller deletion would rarely end the stall, and would leave the twin partial meanwhile. */
bool reserve_is_worth_deleting_early(const struct engine_peer *peer, enum group group,
				     int64_t freed_bytes)
{
	struct growth_request stage = peer->reserve_waits[group].request;
	struct headroom room;

	stage.change = (struct growth_change){0};
	return read_room(peer->engine, &room) && !fits_alone(&room, &stage) &&
	       resync_request(peer->engine, freed_bytes, 0).peak_bytes >= stage.peak_bytes;
}

/* Each step first downloads all differences, so small steps would multiply the traffic. */
enum err reserve_check_net_change(const struct stage *stage, int64_t net_bytes, size_t staged_bytes)
{
	struct growth_change net = {.written_bytes = net_bytes};
	struct growth growth;
	struct headroom room;
	enum err e = load_growth(stage->engine, &stage->peer, &growth);

	if (e)
		return e;
	if (!read_room(stage->engine, &room) || growth_awaits_compaction(&growth, &room))
		return ERR_NO_SPACE;
	room.used_bytes -= (int64_t)staged_bytes;
	room.free_bytes += (int64_t)staged_bytes;
	return growth_admits_in_steps(&growth, &room, in_store(stage->engine, net).written_bytes)
		       ? ERR_OK
		       : ERR_NO_SPACE;
}

bool reserve_step_fits(const struct engine *engine, struct growth_change change)
{
	struct growth_request request = merge_request(engine, change);
	struct headroom room;

	return !read_room(engine, &room) || fits_alone(&room, &request);
}

void reserve_refuse_step(struct engine_peer *peer, enum group group,
			 const struct reserve_tally *tally)
{
	begin_pause(peer, group, &tally->refused);
}

/* --- the wait --------------------------------------------------------------------------------- */

static bool is_refused(const struct engine_peer *peer, enum group group)
{
	const struct reserve_wait *wait = &peer->reserve_waits[group];

	return wait->is_delayed || (wait->pause_ms && peer->pulls[group].wanted);
}

bool reserve_is_refusing(const struct engine_peer *peer)
{
	for (int group = 0; group < GROUPS; group++)
		if (is_refused(peer, group))
			return true;
	return false;
}

bool reserve_is_pausing(const struct engine_peer *peer, enum group group)
{
	return engine_now(peer->engine) < peer->reserve_waits[group].until_ms;
}

void reserve_restart_pauses(struct engine_peer *peer, enum group group)
{
	struct reserve_wait *wait = &peer->reserve_waits[group];

	wait->pause_ms = MIN(wait->pause_ms, PAUSE_MS_MIN / 2);
	wait->until_ms = MIN(wait->until_ms, engine_now(peer->engine) + PAUSE_MS_MIN);
}

static bool has_shrunk(int64_t *size_max, int64_t size)
{
	*size_max = MAX(*size_max, size);
	return size < *size_max - *size_max / SHRUNK_SHARE;
}

/* The reported bytes include old versions, so they fall only when the peer is compacted. */
void reserve_receive_health(struct engine_peer *peer, const struct health *health)
{
	for (int group = 0; group < GROUPS; group++) {
		struct reserve_wait *wait = &peer->reserve_waits[group];
		bool has_fewer_keys = has_shrunk(&wait->keys_max, health->keys);

		if (has_shrunk(&wait->bytes_max, health_quota_used_bytes(health)) || has_fewer_keys)
			wait->until_ms = MIN(wait->until_ms, wait->refused_ms + PAUSE_MS_MIN);
	}
}

/* A sender repeats its windows unless it receives acknowledgments, even ones that bring no
 * progress.  The stored cursor is valid only for the incarnation that sent the refused window. */
static void keep_sender_waiting(struct engine_peer *peer, enum group group)
{
	const struct peer_record *record = peer_record_of(peer->engine, &peer->actor.site);

	if (peer->is_ready && record && record->incarnation == peer->actor.incarnation &&
	    peer_record_cursor(record, group) &&
	    engine_now(peer->engine) - peer->pulls[group].acked_ms >= ACK_EVERY_MS)
		pull_ack(peer, group);
}

static void tick_wait(struct engine_peer *peer, enum group group)
{
	struct reserve_wait *wait = &peer->reserve_waits[group];
	enum err e;

	if (!is_refused(peer, group))
		return;
	/* The mirror of an external etcd has no quota, so it ignores the request. */
	store_request_room(peer->engine->store,
			   wait->request.peak_bytes - wait->request.staged_bytes);
	if (wait->has_cut_window)
		keep_sender_waiting(peer, group);
	if (!reserve_is_pausing(peer, group))
		return;
	if (wait->is_delayed) /* This postpones the request for the window. */
		peer->pulls[group].retried_ms = engine_now(peer->engine);
	e = check(peer->engine, &peer->actor.site, &wait->request);
	if (!e)
		wait->until_ms = 0;
	else if (err_is_fault(e))
		engine_die(peer->engine, e);
}

void reserve_tick(struct engine *engine)
{
	list_for_each (node, &engine->peers)
		for (int group = 0; group < GROUPS; group++)
			tick_wait(container_of(node, struct engine_peer, node), group);
}
