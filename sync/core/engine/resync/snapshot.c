/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/resync/snapshot.h"

#include "sync/core/ledger/loss_record.h"
#include <stdlib.h>
#include <sys/param.h>

#define SNAPSHOT_BYTES_MAX (512 * MIB) /* of the keys alone */

static void note_row(struct snapshot *snapshot, const struct keys_row *row, uint64_t tag)
{
	const struct identity *identity = snapshot->engine->stamper->identity;

	if (!row->meta.size || row->newest_revision <= snapshot->chain.revision)
		return;
	snapshot->chain = (struct chain_point){
		.revision = row->newest_revision,
		.hash = tag,
		.incarnation = identity_actor_at(identity, row->newest_revision).incarnation,
	};
}

/* A row from before the log's beginning proves nothing later on, and at a hub over an etcd its
 * revision is not the one that it was written at.  What the peer hears reaches up to that
 * beginning: so this is its point, which the horizon judges (horizon.h). */
static void note_beginning(struct snapshot *snapshot)
{
	const struct identity *identity = snapshot->engine->stamper->identity;
	int64_t swept = store_swept(snapshot->engine->store);

	if (!snapshot->chain.revision || snapshot->chain.revision >= swept ||
	    swept > snapshot->revision)
		return;
	snapshot->chain = (struct chain_point){
		.revision = swept,
		.hash = CHAIN_OF_NO_ROW,
		.incarnation = identity_actor_at(identity, swept).incarnation,
	};
}

/* Neither a value nor a state.  Clients may still see a value whose deletion is held. */
static bool is_nothing(const struct keys_row *row, const struct row_meta *meta)
{
	return !(row->live && !row->meta.size) && !meta->state.size;
}

static bool is_unmarked_loss(const struct snapshot *snapshot, const struct keys_row *row)
{
	const struct dot write = {
		identity_actor_at(snapshot->engine->stamper->identity, row->visible_revision),
		row->visible_revision};

	return !memcmp(&write.actor.site, &snapshot->engine->clock.self.site, SITE_BYTES) &&
	       vector_has(&snapshot->unreceived, &write) &&
	       !loss_record_is_doubted(&snapshot->vector, &write);
}

static enum err add_key(struct snapshot *snapshot, const struct keys_row *row, struct arena *arena)
{
	const struct apply_row key = {
		.kv = {.key = row->key, .value = row->value},
		.meta = row->meta,
		.newest_revision = row->newest_revision,
		.live = row->live,
	};
	struct state_hash hash;
	struct row_meta meta;
	struct bytes kept;
	enum group group;
	enum err e;

	if (!scope_tells(snapshot->scope, row->key, row->meta, &group) || group != snapshot->group)
		return ERR_OK;
	arena_reset(arena);
	e = row_meta_decode(row->meta, arena, &meta);
	if (e)
		return e;
	note_row(snapshot, row, meta.tag);
	snapshot->has_lost_write |= row->is_lost && is_unmarked_loss(snapshot, row);
	if (row->is_lost || is_nothing(row, &meta) ||
	    !rules_covers(snapshot->scope->view.rules, bytes_of_string(snapshot->namespaces),
			  row->key))
		return ERR_OK;
	snapshot->live_bytes += row->key.size + meta.state.size + (row->live ? row->value.size : 0);
	e = entry_hash(snapshot->engine, &key, arena, &hash);
	if (!e && !arena_copy(&snapshot->arena, row->key, &kept))
		e = fault(ERR_NOMEM, "the keys of a comparison");
	return e ? e : sequence_add(&snapshot->sequence, kept, hash);
}

static enum err note_log_row(void *context, const struct log_row *row)
{
	const struct keys_row key = {.meta = row->meta, .newest_revision = row->revision};
	struct snapshot *snapshot = context;
	struct row_meta meta;
	struct arena arena;
	enum group group;
	enum err e;

	if (!scope_tells(snapshot->scope, row->key, row->meta, &group) || group != snapshot->group)
		return ERR_OK;
	arena_init(&arena, KEY_ARENA_BYTES);
	e = row_meta_decode(row->meta, &arena, &meta);
	if (!e)
		note_row(snapshot, &key, meta.tag);
	arena_fini(&arena);
	return e;
}

/* The scan of the keys omits a row if a deletion without metadata follows it (cover.c).  If the
 * peer's point were older than such a row, this server would later conclude that it had been
 * restored (was_unread() in memory.c). */
static enum err note_deletions(struct snapshot *snapshot)
{
	struct engine *engine = snapshot->engine;
	struct log_op op = {.to = snapshot->revision,
			    .rows_max = SCAN_LOG_ROWS,
			    .bytes_max = WINDOW_BYTES_DEFAULT,
			    .no_values = true,
			    .is_brief = true};
	enum err e = ERR_OK;

	op.from = MAX(snapshot->log_read_to, store_swept(engine->store));
	snapshot->log_read_to = op.from;
	if (op.from < op.to)
		e = space_log(&engine->reader, &op, note_log_row, snapshot, &snapshot->log_read_to);
	if (e)
		return e == ERR_COMPACTED && op.from < store_swept(engine->store) ? ERR_OK : e;
	snapshot->is_complete = snapshot->log_read_to >= op.to;
	if (snapshot->is_complete)
		note_beginning(snapshot);
	return ERR_OK;
}

static enum err read_key(struct snapshot *snapshot, struct arena *arena)
{
	struct keys_row row;
	bool found = false;
	enum err e = space_keys_next(&snapshot->engine->reader, snapshot->pinned, &row, &found);

	if (e || found)
		return e ? e : add_key(snapshot, &row, arena);
	snapshot->has_keys = true;
	snapshot->log_read_to = snapshot->chain.revision;
	return ERR_OK;
}

enum err snapshot_scan(struct snapshot *snapshot, struct scan_slice *slice)
{
	struct arena arena; /* of one key */
	enum err e = ERR_OK;

	arena_init(&arena, KEY_ARENA_BYTES);
	while (!e && !snapshot->is_complete && scan_slice_allows_read(slice))
		e = snapshot->has_keys ? note_deletions(snapshot) : read_key(snapshot, &arena);
	arena_fini(&arena);
	return e;
}

enum err snapshot_new(struct engine *engine, enum group group, const struct engine_peer *peer,
		      const struct vector *other, struct snapshot **ret_snapshot)
{
	struct snapshot *snapshot = calloc(1, sizeof(*snapshot));
	struct keys_op op = {.key = bytes_of("\0", 1), .end = bytes_of("\0", 1), .values = true};
	enum err e;

	if (!snapshot)
		return fault(ERR_NOMEM, "a snapshot");
	snapshot->engine = engine;
	snapshot->group = group;
	memcpy(snapshot->namespaces, peer->namespaces, sizeof(snapshot->namespaces));
	arena_init(&snapshot->arena, SNAPSHOT_BYTES_MAX);
	e = space_keys_open(&engine->reader, &op, &snapshot->pinned, &snapshot->revision);
	if (!e)
		e = clock_at(&engine->clock, group, snapshot->revision, &snapshot->vector);
	if (!e)
		e = vector_copy(&snapshot->vector, &snapshot->unreceived);
	if (!e)
		e = vector_subtract(&snapshot->unreceived, other);
	if (!e)
		e = scope_copy(engine->stamper->scope, &snapshot->scope);
	if (e)
		snapshot_free(snapshot);
	else
		*ret_snapshot = snapshot;
	return e;
}

void snapshot_free(struct snapshot *snapshot)
{
	if (!snapshot)
		return;
	store_keys_close(snapshot->pinned);
	scope_free(snapshot->scope);
	sequence_fini(&snapshot->sequence);
	vector_fini(&snapshot->vector);
	vector_fini(&snapshot->unreceived);
	arena_fini(&snapshot->arena);
	free(snapshot);
}

enum err snapshot_key(struct snapshot *snapshot, struct bytes key, struct arena *arena,
		      struct apply_row *ret_row)
{
	struct keys_row row;
	bool found = false;
	enum err e = space_keys_get(&snapshot->engine->reader, snapshot->pinned, key, &row, &found);

	if (e)
		return e;
	*ret_row = (struct apply_row){.kv.key = key};
	if (!found)
		return ERR_OK;
	ret_row->newest_revision = row.newest_revision;
	ret_row->live = row.live;
	ret_row->is_lost = row.is_lost;
	if (arena_copy(arena, row.meta, &ret_row->meta) &&
	    (!row.live || arena_copy(arena, row.value, &ret_row->kv.value)))
		return ERR_OK;
	return fault(ERR_NOMEM, "a key of %zu bytes", row.value.size);
}
