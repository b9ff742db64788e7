/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/divergence/kept_writes.h"

#include "shim/pair/divergence/change_record.h"
#include "shim/store/replica.h"

#include <sys/param.h>

#define PREFIX "kept/" /* of the cursor's name; the number of the next row follows */
#define PREFIX_BYTES (sizeof(PREFIX) - 1)
#define ROWS_MAX 1024 /* in one batch */

/* --- which revisions -------------------------------------------------------------------------- */

/* A copy that is older than all terms of the leader only seems to be unrelated. */
static bool predates_terms(const struct lineage *own, const struct lineage *peer)
{
	return peer->terms.count == TERMS_MAX && own->head < peer->terms.list[0].began;
}

struct kept_range kept_writes_range(const struct pair_core *core)
{
	const struct election *election = &core->election;
	const struct lineage *own = &core->ancestry.own, *peer = &core->ancestry.peer;
	/* An operator has restored the leader in order to undo what this member has. */
	bool is_undone = election->comparison.other_is_chosen && !election->facts.stale;

	if (!election->comparison.own_needs_file || is_undone || predates_terms(own, peer))
		return (struct kept_range){0};
	/* The divergence log has the writes after the fork. */
	return (struct kept_range){MAX(lineage_common(own, peer), 0),
				   election->facts.fork ? election->facts.fork : election->head};
}

/* --- reading ---------------------------------------------------------------------------------- */

struct row_scan {
	int64_t acknowledged; /* the hub has the replicated writes up to this revision */
	size_t bytes, bytes_max;
	struct arena *arena;
	struct written_key {
		struct bytes key;
		int64_t revision;
	} rows[ROWS_MAX];
	size_t count;
};

bool kept_writes_are_under_way(const struct divergence_cursor *cursor)
{
	return cursor->size && !memcmp(cursor->name, PREFIX, PREFIX_BYTES);
}

/* A key that is restored from the journal has no lease, so a leased key would never expire.
 * AGAIN: the batch is full. */
static enum err note_row(void *context, const struct row *row)
{
	struct row_scan *scan = context;
	struct written_key *written = &scan->rows[scan->count];

	written->revision = row->rev >> REV_SUB_BITS;
	if (row->flags & ROW_INVISIBLE || row->lease ||
	    (row->meta.size && written->revision <= scan->acknowledged))
		return ERR_OK;
	if (!arena_copy(scan->arena, row->key, &written->key))
		return fault(ERR_NOMEM, "a key for the other member");
	scan->bytes += row->key.size + row->value.size;
	return ++scan->count == ROWS_MAX || scan->bytes >= scan->bytes_max ? ERR_AGAIN : ERR_OK;
}

/* Only the newest write of a key counts.  Its base is any state other than its result. */
static enum err add(struct store_reader *reader, int64_t head, const struct written_key *written,
		    struct arena *arena, Kedge__Stream__PairMergeBatch *batch)
{
	Kedge__Stream__PairChange *change = NULL;
	struct apply_row row;
	struct arena lookup;
	enum err e;

	arena_init(&lookup, SIZE_MAX);
	e = store_key_at_or_lost(reader, written->key, head, &lookup, &row);
	if (!e && !row.is_lost && row.visible_revision == written->revision) {
		change = arena_alloc(arena, sizeof(*change));
		if (!change || !arena_copy(arena, row.kv.value, &row.kv.value))
			e = fault(ERR_NOMEM, "a write for the other member");
	}
	arena_fini(&lookup);
	if (e || !change)
		return e;
	kedge__stream__pair_change__init(change);
	change->is_kept = true;
	change->key = data_of(written->key);
	change->was = !row.live;
	change->is = row.live;
	change->after = data_of(row.kv.value);
	batch->kept[batch->n_kept++] = change;
	return ERR_OK;
}

/* The rows include compacted ones, because a start compacts a database that was put back. */
enum err kept_writes_read(const struct kept_source *source, struct divergence_cursor *cursor,
			  struct arena *arena, Kedge__Stream__PairMergeBatch *batch)
{
	const struct pair_core *core = source->core;
	struct store_reader *reader = source->reader;
	struct row_scan scan = {.bytes_max = source->bytes_max, .arena = arena};
	int64_t next = ROW_OF(cursor->kept.after, REV_SUB_MAX) + 1;
	enum err e = ERR_OK;

	if (cursor->size)
		memcpy(&next, cursor->name + PREFIX_BYTES, sizeof(next));
	batch->kept = arena_calloc(arena, ROWS_MAX, sizeof(*batch->kept));
	if (!batch->kept)
		return fault(ERR_NOMEM, "writes for the other member");
	if (core->hooks.sync_acknowledged_read)
		e = core->hooks.sync_acknowledged_read(reader, &scan.acknowledged);
	while (!e && next != INT64_MAX)
		e = replica_row_headers(reader, &next, cursor->kept.last, note_row, &scan);
	memcpy(cursor->name, PREFIX, PREFIX_BYTES);
	memcpy(cursor->name + PREFIX_BYTES, &next, sizeof(next));
	cursor->size = e ? PREFIX_BYTES + sizeof(next) : 0;
	if (e == ERR_AGAIN)
		e = ERR_OK;
	for (size_t i = 0; !e && i < scan.count; i++)
		e = add(reader, store_head(core->store), &scan.rows[i], arena, batch);
	return e;
}
