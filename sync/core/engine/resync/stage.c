/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/resync/stage.h"

#include "shim/store/client_wait.h"
#include "sync/core/engine/resync/reveal.h"

#include <stdlib.h>
#include <sys/param.h>

#define RECORDS_MAX 16384   /* Deleting them takes the writer about 50 ms. */
#define ETCD_RECORDS_MAX 48 /* They fit into one etcd transaction beside the merge of a key. */
#define NO_ROOM_PAUSE_MS_MIN 15000
#define NO_ROOM_PAUSE_MS_MAX 300000
#define QUOTA_EXEMPT_BYTES ((int64_t)MIB)
#define QUOTA_LOW_SHARE 8
#define FNV_PRIME UINT64_C(0x100000001b3)

size_t stage_records_max(const struct engine *engine)
{
	return engine->config.one_change ? ETCD_RECORDS_MAX : RECORDS_MAX;
}

/* The store is asked for room early, so that the stage rarely takes the last room of clients. */
static bool claim_quota(struct store *store, int64_t bytes)
{
	struct store_stats stats;
	int64_t left_bytes;

	store_stats(store, &stats);
	if (stats.quota_bytes <= 0)
		return true;
	left_bytes = stats.quota_bytes - stats.in_use_bytes - bytes;
	if (left_bytes <= stats.quota_bytes / QUOTA_LOW_SHARE)
		store_request_room(store, bytes);
	return left_bytes > 0;
}

/* Each commit of the merge frees the records that it has merged, so the disk never needs room for
 * a whole second copy.  The quarter is for journal entries and partly filled pages. */
static enum err check_room(const struct engine *engine, int64_t bytes)
{
	struct store *store = engine->store;

	/* A hub's reserve covers its disk too, and only its refusal leads to an early merge. */
	if (engine->config.host.headroom && !engine_has_controllers(engine))
		return store_room_for(store, MIN(bytes, (int64_t)REVEAL_TWIN_BYTES_MAX));
	/* A full database refuses the writes of clients.  A small resync passes anyway, because it
	 * may bring the deletions that make room.  At a hub, reserve.h guards the quota. */
	if (!engine->config.host.headroom && bytes > QUOTA_EXEMPT_BYTES &&
	    !claim_quota(store, bytes / 4))
		return ERR_NO_SPACE;
	return store_room_for(store, MIN(bytes, (int64_t)REVEAL_BYTES_MAX) + bytes / 4);
}

bool stage_fits(const struct stage *stage, size_t bytes)
{
	return !check_room(stage->engine, (int64_t)bytes);
}

enum err stage_check_room(const struct stage *stage, struct engine_peer *peer, size_t bytes)
{
	int64_t needed = (int64_t)bytes;
	enum err e = check_room(stage->engine, needed);

	if (e)
		engine_notice(stage->engine, NOTICE_NO_ROOM, peer, bytes_of(NULL, 0), "");
	if (e && peer) {
		struct room_wait *wait = &peer->room_waits[stage->group];
		int64_t pause_ms =
			MIN(MAX(2 * wait->pause_ms, NO_ROOM_PAUSE_MS_MIN), NO_ROOM_PAUSE_MS_MAX);

		*wait = (struct room_wait){needed, engine_now(stage->engine) + pause_ms, pause_ms};
	}
	return e;
}

bool stage_waits_for_room(struct engine_peer *peer, enum group group)
{
	struct room_wait *wait = &peer->room_waits[group];

	if (engine_now(peer->engine) < wait->until_ms && check_room(peer->engine, wait->bytes)) {
		peer->status.refusal = ERR_NO_SPACE;
		return true;
	}
	wait->until_ms = 0;
	return false;
}

/* --- records ---------------------------------------------------------------------------------- */

/* A record has the date and the overlap as varints, and then a SessionPage with one entry. */
enum err stage_encode(const struct staged_key *staged, struct arena *arena, struct bytes *ret_value)
{
	struct buffer buffer = BUFFER_INIT(PAGE_BYTES_MAX + KIB);
	struct message message = {.kind = MESSAGE_SESSION_PAGE};
	struct entry entry = staged->entry;
	enum err e;

	message.as.session_page = (struct session_page){
		.session = 1,
		.entries = &entry,
		.entry_count = 1,
	};
	if (wire_put_number(&buffer, (uint64_t)MAX(staged->fetched_ms, 0)) &&
	    wire_put_number(&buffer, staged->overlap))
		e = message_encode(&message, &buffer);
	else
		e = fault(ERR_NOMEM, "a staged key");
	if (!e && !arena_copy(arena, buffer_bytes(&buffer), ret_value))
		e = fault(ERR_NOMEM, "a staged key of %zu bytes", buffer.size);
	buffer_fini(&buffer);
	return e;
}

static enum err damaged(void)
{
	return fault(ERR_DAMAGED, "cannot decode a staged key of a full resync");
}

static enum err decode(struct bytes value, struct arena *arena, struct staged_key *staged)
{
	struct wire wire = wire_of(value);
	struct message message;
	const struct session_page *page = &message.as.session_page;
	uint64_t fetched_ms;
	enum err e;

	if (!wire_take_number(&wire, INT64_MAX, &fetched_ms) ||
	    !wire_take_number(&wire, UINT64_MAX, &staged->overlap))
		return damaged();
	staged->fetched_ms = (int64_t)fetched_ms;
	e = message_decode(bytes_of(wire.at, wire_left(&wire)), arena, &message);
	if (e)
		return err_is_fault(e) ? e : damaged();
	if (message.kind == MESSAGE_SESSION_PAGE && page->entry_count == 1)
		staged->entry = page->entries[0];
	else
		e = damaged();
	message_fini(&message);
	return e;
}

enum err stage_get(const struct stage *stage, struct bytes key, struct arena *arena,
		   struct staged_key *ret_staged)
{
	struct bytes value;
	enum err e = record_get(&stage->engine->reader, stage_record(stage, key), arena, &value);

	return e ? e : decode(value, arena, ret_staged);
}

enum err stage_has(const struct stage *stage, struct bytes key, bool *ret_has)
{
	struct arena arena;
	struct bytes value;
	enum err e;

	arena_init(&arena, KEY_ARENA_BYTES);
	e = space_state_get(&stage->engine->reader, stage_record(stage, key), &arena, ret_has,
			    &value);
	arena_fini(&arena);
	return e;
}

/* The prefix of a stage's records ends with the number of the group. */
static struct record_name end_of(struct record_name prefix)
{
	prefix.data[prefix.size - 1]++;
	return prefix;
}

struct stage_scanning {
	struct scan_slice *slice;
	struct buffer next_key; /* at which the slice has ended */
	stage_visit_fn *fn;
	void *context;
	struct arena scratch;
	enum err e;
};

static bool visit(void *context, struct bytes name, struct bytes value)
{
	struct stage_scanning *scan = context;
	struct staged_key staged;

	(void)name;
	arena_reset(&scan->scratch);
	scan->e = decode(value, &scan->scratch, &staged);
	if (!scan->e && scan_slice_allows_read(scan->slice))
		scan->e = scan->fn(scan->context, &staged, &scan->scratch);
	else if (!scan->e && !buffer_append(&scan->next_key, staged.entry.key))
		scan->e = fault(ERR_NOMEM, "a staged key");
	return !scan->e && !scan->next_key.size;
}

enum err stage_scan(const struct stage *stage, struct stage_cursor *cursor,
		    struct scan_slice *slice, stage_visit_fn *fn, void *context)
{
	struct record_name prefix = stage_record(stage, bytes_of(NULL, 0));
	struct record_name from = stage_record(stage, buffer_bytes(&cursor->next_key));
	struct stage_scanning scan = {.slice = slice,
				      .next_key = BUFFER_INIT(PAGE_BYTES_MAX),
				      .fn = fn,
				      .context = context};
	enum err e;

	arena_init(&scan.scratch, 2 * (size_t)KEY_ARENA_BYTES);
	e = space_state_scan(&stage->engine->reader, from, end_of(prefix), visit, &scan);
	arena_fini(&scan.scratch);
	buffer_fini(&cursor->next_key);
	cursor->next_key = scan.next_key;
	cursor->is_done = !scan.next_key.size;
	return e ? e : scan.e;
}

/* --- states ----------------------------------------------------------------------------------- */

enum err stage_state(const struct entry *entry, struct arena *arena, struct state *ret_state)
{
	const struct shown shown = {entry->live, entry->value, NULL};

	if (entry->is_delta || (entry->live && !entry->meta.size))
		return ERR_MALFORMED;
	if (entry->meta.size)
		return meta_decode(entry->meta, &shown, NULL, arena, ret_state);
	*ret_state = (struct state){0};
	return ERR_OK;
}

static void add_dot(uint64_t *digest, const struct vector *theirs, const struct dot *dot)
{
	if (!vector_has(theirs, dot))
		return;
	for (size_t i = 0; i < SITE_BYTES; i++)
		*digest = (*digest ^ dot->actor.site.bytes[i]) * FNV_PRIME;
	*digest = (*digest ^ dot->actor.incarnation) * FNV_PRIME;
	*digest = (*digest ^ (uint64_t)dot->revision) * FNV_PRIME | UINT64_C(1) << 63;
}

enum err stage_overlap(const struct engine *engine, const struct apply_row *row,
		       const struct vector *theirs, struct arena *arena, uint64_t *ret_overlap)
{
	struct row_meta meta;
	struct state state;
	enum err e = key_decode(engine->stamper, row, arena, &meta, &state);

	if (e)
		return e;
	*ret_overlap = 0;
	for (size_t i = 0; i < state.count; i++) {
		const struct birth *birth = &state.births[i];

		add_dot(ret_overlap, theirs, &birth->dot);
		for (size_t j = 0; j < birth->count; j++)
			for (size_t k = 0; k < birth->cells[j].count; k++)
				add_dot(ret_overlap, theirs, &birth->cells[j].siblings[k].dot);
	}
	return ERR_OK;
}

/* --- abandoned stages ------------------------------------------------------------------------- */

struct stage_expiry {
	struct job job;
	struct record_name prefix;
	bool found;
	uint64_t fetched_ms; /* of the stage's first record */
};

static bool take_first(void *context, struct bytes name, struct bytes value)
{
	struct stage_expiry *expiry = context;
	struct wire wire = wire_of(value);

	expiry->found = name.size >= expiry->prefix.size &&
			wire_take_number(&wire, INT64_MAX, &expiry->fetched_ms);
	if (expiry->found)
		memcpy(expiry->prefix.data, name.data, expiry->prefix.size);
	return false;
}

static enum err find_expired(struct job *job)
{
	struct stage_expiry *expiry = container_of(job, struct stage_expiry, job);
	int64_t now_ms = ledger_wall_ms(&job->engine->config.ledger);
	struct record_name from, end;
	enum err e;

	if (job->engine->asking || now_ms <= 0)
		return ERR_BUSY;
	record_range(RECORD_STAGED, &from, &end);
	expiry->prefix = record_staged(&(struct site){{0}}, GROUP_CORE, bytes_of(NULL, 0));
	do {
		expiry->found = false;
		e = space_state_scan(&job->engine->reader, from, end, take_first, expiry);
		from = end_of(expiry->prefix);
	} while (!e && expiry->found &&
		 llabs(now_ms - (int64_t)expiry->fetched_ms) <= STAGE_KEPT_MS);
	return e || expiry->found ? e : ERR_BUSY;
}

static enum err delete_expired(struct job *job, struct space_apply *apply)
{
	const struct stage_expiry *expiry = container_of(job, struct stage_expiry, job);

	return space_delete_states(apply, expiry->prefix, end_of(expiry->prefix),
				   (int64_t)stage_records_max(job->engine));
}

static void expiry_done(struct job *job, enum err e)
{
	if (!e)
		stage_expire(job->engine);
}

void stage_expire(struct engine *engine)
{
	static const struct job_steps steps = {.prepare = find_expired,
					       .run = delete_expired,
					       .done = expiry_done,
					       .changes_stage = true};
	struct job *job = job_new(engine, &steps, sizeof(struct stage_expiry));

	if (job)
		job_add(job);
}
