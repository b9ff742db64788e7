/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/write/batch.h"

#include "shim/store/live_sum.h"
#include "shim/store/read/keyrow.h"

#include <assert.h>
#include <stdlib.h>

#define SCRATCH_BYTES_MAX ((size_t)CALL_ARENA_BYTES_MAX)
#define LOCK_TRIES 5	      /* before writes are refused; each takes WRITER_PATIENCE_MS */
#define CHANGES_KEPT_MAX 8192 /* a list that an unusual op blew up beyond this is let go */

void batch_init(struct batch *batch, struct store *store, struct conn *conn)
{
	*batch = (struct batch){
		.store = store,
		.conn = conn,
		.head = atomic_load(&store->head),
		.live_sum = store->live_sum,
		.wait = store->wait,
		.compacted = NEVER_COMPACTED,
	};
	lease_group_init(&batch->leases, store->lessor, &store->lease_lock);
	arena_init(&batch->scratch, SCRATCH_BYTES_MAX);
	arena_init(&batch->reads, SCRATCH_BYTES_MAX);
}

void batch_fini(struct batch *batch)
{
	for (size_t i = 0; i < batch->event_count; i++)
		event_batch_unref(batch->events[i]);
	arena_fini(&batch->scratch);
	arena_fini(&batch->reads);
	free(batch->changes);
	lease_group_fini(&batch->leases);
	free(batch->events);
	free(batch->states);
	*batch = (struct batch){0};
}

/* Makes room for one more element. */
static bool grow(void **list, size_t *capacity, size_t count, size_t element_bytes)
{
	size_t wanted = *capacity ? *capacity * 2 : 64;
	void *grown;

	if (count < *capacity)
		return true;
	grown = reallocarray(*list, wanted, element_bytes);
	if (!grown)
		return false;
	*list = grown;
	*capacity = wanted;
	return true;
}

static bool grow_changes(struct batch *batch)
{
	void *list = batch->changes;
	bool grown =
		grow(&list, &batch->change_capacity, batch->change_count, sizeof(*batch->changes));

	batch->changes = list;
	return grown;
}

static bool grow_events(struct batch *batch)
{
	void *list = batch->events;
	bool grown =
		grow(&list, &batch->event_capacity, batch->event_count, sizeof(*batch->events));

	batch->events = list;
	return grown;
}

/* --- begin, commit, abort -------------------------------------------------------------------- */

enum err batch_broken(struct batch *batch, enum err e)
{
	if (e && !batch->failed)
		batch->failed = e;
	return e;
}

/* Another process may lock the database: an sqlite3 shell, a VACUUM.  Each try waits for it. */
static enum err begin(struct batch *batch)
{
	struct obstacle *obstacle = &batch->store->obstacle;
	enum err e = conn_do(batch->conn, STMT_BEGIN);

	for (int tries = 1; e == ERR_LOCKED && tries < LOCK_TRIES; tries++) {
		obstacle_note(batch->store, e, false);
		e = conn_do(batch->conn, STMT_BEGIN);
	}
	if (!e && atomic_load_explicit(&obstacle->err, memory_order_relaxed) == ERR_LOCKED)
		obstacle_end(batch->store);
	return e;
}

enum err batch_begin(struct batch *batch)
{
	assert(!batch->change_count && !batch->leases.count && !batch->event_count);
	assert(batch->head == atomic_load(&batch->store->head));
	if (!batch_broken(batch, begin(batch)) && batch->store->light)
		batch_broken(batch, deferred_insert(batch->store->light, batch->conn));
	return batch->failed;
}

enum err batch_commit(struct batch *batch)
{
	return batch_broken(batch, conn_commit(batch->conn));
}

void batch_clear(struct batch *batch)
{
	for (size_t i = 0; i < batch->event_count; i++)
		event_batch_unref(batch->events[i]);
	batch->event_count = 0;
	batch->is_unwatched = batch->replays_deferred = false;
	batch->change_count = 0;
	batch->told = 0;
	batch->state_count = 0;
	batch->revision_changes = 0;
	batch->undos = NULL;
	batch->at_hand = NULL;
	batch->has_guarded = batch->has_savepoint = batch->settles = batch->is_asked = false;
	batch->compacted = NEVER_COMPACTED;
	batch->alarms_raised = batch->alarms_cleared = 0;
	batch->puts = batch->deletes = batch->txns = 0;
	batch->granted = batch->revoked = batch->expired = 0;
	batch->failed = ERR_OK;
	if (batch->change_capacity > CHANGES_KEPT_MAX) {
		free(batch->changes);
		batch->changes = NULL;
		batch->change_capacity = 0;
	}
	if (batch->scratch.used_bytes) {
		arena_fini(&batch->scratch);
		arena_init(&batch->scratch, SCRATCH_BYTES_MAX);
	}
}

/* Removes the newest change from the index. */
static void undo_change(struct batch *batch)
{
	const struct change *change = &batch->changes[--batch->change_count];
	struct store *store = batch->store;

	batch->at_hand = NULL;
	pthread_rwlock_wrlock(&store->index_lock);
	index_undo(store->index, change->event.kv.key, change->row - 1);
	pthread_rwlock_unlock(&store->index_lock);
}

static void undo_beside(struct batch *batch, const struct apply_undo *kept)
{
	while (batch->undos != kept) {
		struct apply_undo *undo = batch->undos;

		batch->undos = undo->older;
		undo->fn(undo);
	}
}

static void undo_op(struct batch *batch)
{
	sqlite3_stmt *stmt;

	undo_beside(batch, batch->op.undos);
	if (batch->op.has_savepoint) {
		batch->wait = batch->op.wait;
		if (batch->has_guarded)
			batch_guarded(batch);
		batch_broken(batch, conn_do(batch->conn, STMT_OP_UNDO));
		batch_broken(batch, conn_do(batch->conn, STMT_OP_KEEP));
	}
	batch->head = batch->op.head;
	batch->live_sum = batch->op.live_sum;
	batch->state_count = batch->op.state_count;
	lease_group_undo(&batch->leases, batch->op.lease_steps);
	while (batch->event_count > batch->op.event_count)
		event_batch_unref(batch->events[--batch->event_count]);
	if (batch->change_count == batch->op.change_count)
		return;
	while (batch->change_count > batch->op.change_count)
		undo_change(batch);
	batch->revision_changes = batch->change_count;
	stmt = conn_stmt(batch->conn, STMT_ROWS_UNDO);
	if (stmt)
		sqlite3_bind_int64(stmt, 1, ROW_OF(batch->head, REV_SUB_MAX));
	batch_broken(batch, conn_run(batch->conn, stmt));
}

void batch_guarded(struct batch *batch)
{
	batch->has_guarded = true;
	batch->store->guard_written++;
}

void batch_begin_op(struct batch *batch)
{
	batch->op = (struct op_start){
		.change_count = batch->change_count,
		.event_count = batch->event_count,
		.lease_steps = batch->leases.count,
		.state_count = batch->state_count,
		.undos = batch->undos,
		.head = batch->head,
		.live_sum = batch->live_sum,
	};
}

enum err batch_check_transaction(struct batch *batch, enum err e)
{
	if (e && !conn_in_transaction(batch->conn))
		batch_broken(batch, e == ERR_DAMAGED ? e : ERR_STORAGE);
	return e;
}

enum err batch_end_op(struct batch *batch, enum err e)
{
	batch_check_transaction(batch, e);
	if (batch->failed)
		return e;
	if (e)
		undo_op(batch);
	else if (batch->op.has_savepoint)
		e = batch_broken(batch, conn_do(batch->conn, STMT_OP_KEEP));
	batch->op.has_savepoint = false;
	return e;
}

enum err batch_savepoint(struct batch *batch)
{
	if (batch->op.has_savepoint)
		return ERR_OK;
	batch->op.has_savepoint = batch->has_savepoint = true;
	batch->op.wait = batch->wait;
	return batch_broken(batch, conn_do(batch->conn, STMT_OP_BEGIN));
}

enum err batch_abort(struct batch *batch)
{
	enum err e = ERR_OK;

	conn_rows_forget(batch->conn);
	undo_beside(batch, NULL);
	if (batch->has_guarded)
		batch_guarded(batch);
	if (conn_in_transaction(batch->conn))
		e = conn_do(batch->conn, STMT_ROLLBACK);
	lease_group_undo(&batch->leases, 0);
	while (batch->change_count)
		undo_change(batch);
	batch->head = atomic_load(&batch->store->head);
	batch->live_sum = batch->store->live_sum;
	batch->wait = batch->store->wait;
	batch_clear(batch);
	return e;
}

void batch_forget_reads(struct batch *batch)
{
	arena_reset(&batch->reads);
}

/* --- writing a row --------------------------------------------------------------------------- */

struct index_key *batch_find(struct batch *batch, struct bytes key)
{
	if (!batch->at_hand || !index_key_is(batch->at_hand, key))
		batch->at_hand = index_find(batch->store->index, key);
	return batch->at_hand;
}

enum err batch_get(struct batch *batch, struct bytes key, struct apply_row *ret_row)
{
	struct index_pair pair = index_key_pair(batch_find(batch, key), INT64_MAX);
	struct apply_row row;
	enum err e = keyrow_read_or_lost(batch->conn, &pair, &batch->reads, &row);

	if (!e && row.live && !arena_copy(&batch->reads, key, &row.kv.key))
		e = fault(ERR_NOMEM, "a key of %zu bytes", key.size);
	if (!e)
		*ret_row = row;
	return e;
}

/* Asks the hook what sync must know of the new row.  After an invisible merge the newest row has
 * the meta, the visible one the value. */
static enum err stamp(struct batch *batch, const struct row_write *write, struct row *row)
{
	const struct store_stamp *hook = &batch->store->config.stamp;
	const void *rule = hook->stamp ? hook->in_scope(hook->context, write->key) : NULL;
	struct apply apply = {.batch = batch, .in_hook = true};
	struct apply_row old;
	struct stamp_row now = {
		.rule = rule,
		.key = row->key,
		.value = row->value,
		.tombstone = write->tombstone,
		.revision = row_main(row->rev),
		.stored_value = &row->value,
	};
	enum err e;

	if (!rule)
		return ERR_OK;
	e = batch_get(batch, write->key, &old);
	if (!e && !old.is_lost) { /* A write replaces a lost value as a whole. */
		now.old_meta = old.meta;
		now.old_present = old.live;
		now.old_value = old.kv.value;
	}
	if (!e)
		e = hook->stamp(hook->context, &apply, &now, &row->meta);
	if (!e && row->value.data != now.value.data &&
	    !arena_copy(&batch->scratch, row->value, &row->value))
		e = fault(ERR_NOMEM, "a value of %zu bytes", row->value.size);
	batch_forget_reads(batch);
	return batch->failed ? batch->failed : e;
}

static void fill_change(struct change *change, const struct row *row,
			const struct version *previous)
{
	struct event *event = &change->event;

	*change = (struct change){.meta = row->meta,
				  .row = row->rev,
				  .flags = row->flags,
				  .visible = !(row->flags & ROW_INVISIBLE),
				  .merged = row->flags & ROW_MERGED};
	event->type = row->flags & ROW_TOMBSTONE ? EVENT_DELETE : EVENT_PUT;
	event->kv.key = row->key;
	event->kv.mod_revision = row_main(row->rev);
	if (event->type == EVENT_PUT) {
		event->kv.value = row->value;
		event->kv.create_revision = row->create_revision;
		event->kv.version = row->version;
		event->kv.lease = row->lease;
	}
	event_set_prev(event, previous);
}

/* Also updates the batch's sum.  `key` is NULL if it is not in the index yet. */
static enum err add_to_index(struct batch *batch, struct index_key *key, const struct row *row)
{
	struct version version = store_row_version(batch->store, row);
	struct index_pair pair = index_key_pair(key, INT64_MAX);
	struct store *store = batch->store;
	enum err e;

	batch->live_sum -= live_sum_of_key(&pair);
	pair.newest = version;
	if (!version.invisible)
		pair.visible = version;
	batch->live_sum += live_sum_of_key(&pair);
	pthread_rwlock_wrlock(&store->index_lock);
	e = key ? index_key_add(store->index, key, &version)
		: index_add(store->index, row->key, &version);
	pthread_rwlock_unlock(&store->index_lock);
	return e;
}

static void number_row(struct row *row, const struct row_write *write, const struct version *live)
{
	if (write->tombstone)
		return;
	row->lease = write->lease;
	if (write->invisible) { /* clients go on seeing the visible one's numbers */
		row->create_revision = live ? live->create_revision : 0;
		row->version = live ? live->version : 0;
		return;
	}
	row->create_revision = live ? live->create_revision : row_main(row->rev);
	row->version = live ? live->version + 1 : 1;
}

/* For the first row of a revision: the last sub of the one before it, 0 where that is not known. */
static unsigned last_sub_before(const struct batch *batch)
{
	int64_t before = batch->change_count ? batch->changes[batch->change_count - 1].row
					     : batch->store->newest_row;

	return row_main(before) == batch->head ? (unsigned)(before & REV_SUB_MAX) : 0;
}

enum err batch_write(struct batch *batch, const struct row_write *write)
{
	int64_t main_revision = batch->head + 1;
	size_t sub = batch->change_count - batch->revision_changes;
	struct version rooms[2];
	struct index_key *key = batch_find(batch, write->key);
	const struct version *visible = index_key_get(key, main_revision, &rooms[0]);
	bool live = visible && !visible->tombstone;
	const struct version *previous = visible;
	int64_t old_lease = live ? visible->lease : 0;
	struct row row = {
		.rev = ROW_OF(main_revision, sub),
		.key = write->key,
		.value = write->tombstone ? bytes_of(NULL, 0) : write->value,
		.meta = write->meta,
		.flags = (write->tombstone ? ROW_TOMBSTONE : 0) |
			 (write->invisible ? ROW_INVISIBLE : 0) | (write->merged ? ROW_MERGED : 0) |
			 (sub ? 0 : last_sub_before(batch) << ROW_BEFORE_SHIFT),
	};
	enum err e = ERR_OK;

	assert(main_revision <= REV_MAIN_MAX);
	if (sub > REV_SUB_MAX)
		return ERR_REQUEST_TOO_LARGE;
	if (!grow_changes(batch))
		return fault(ERR_NOMEM, "list of %zu changes", batch->change_count);
	number_row(&row, write, live ? visible : NULL);
	/* prev is the state before this revision, also where the revision writes a key twice. */
	if (visible && row_main(visible->row) == main_revision)
		previous = index_key_get(key, batch->head, &rooms[1]);
	if (!write->has_meta)
		e = stamp(batch, write, &row);
	/* The hook's memory is its own again at the next row. */
	if (!e && row.meta.size && !arena_copy(&batch->scratch, row.meta, &row.meta))
		e = fault(ERR_NOMEM, "row metadata of %zu bytes", row.meta.size);
	if (e)
		return e;
	fill_change(&batch->changes[batch->change_count], &row, previous);
	e = batch_broken(batch, conn_row_queue(batch->conn, &row));
	if (!e)
		e = batch_broken(batch, add_to_index(batch, key, &row));
	if (e)
		return e;
	batch->change_count++;
	if (write->invisible || (!row.lease && !old_lease))
		return ERR_OK;
	/* Sync may write a key with a lease of another site: then it hangs on none. */
	return lease_group_hang(&batch->leases, write->key, row.lease);
}

/* The rows of the revision in progress become the events of this one. */
static enum err make_events(struct batch *batch, int64_t revision)
{
	struct event_batch *events;
	enum err e;

	if (!grow_events(batch))
		return fault(ERR_NOMEM, "list of %zu revisions", batch->event_count);
	e = event_batch_new(batch->store, revision, batch->changes + batch->revision_changes,
			    batch->change_count - batch->revision_changes, &events);
	if (!e)
		batch->events[batch->event_count++] = events;
	return e;
}

static enum err close_revision(struct batch *batch, int64_t revision)
{
	enum err e = batch->is_unwatched ? ERR_OK : make_events(batch, revision);

	if (e)
		return e;
	batch->revision_changes = batch->change_count;
	batch->head = revision;
	return ERR_OK;
}

enum err batch_end_revision(struct batch *batch)
{
	return batch_dirty(batch) ? close_revision(batch, batch->head + 1) : ERR_OK;
}

enum err batch_set_compacted(struct batch *batch, int64_t revision)
{
	enum err e = conn_setting_set(batch->conn, SETTING_COMPACTED, revision);

	if (!e) /* the rows that tell the head may be swept one day */
		e = conn_setting_set(batch->conn, SETTING_HEAD, batch->head);
	if (!e)
		batch->compacted = revision;
	return batch_broken(batch, e);
}

enum err batch_jump(struct batch *batch, int64_t revision)
{
	enum err e;

	if (revision <= batch->head)
		return ERR_COMPACTED;
	if (revision > JUMP_REVISION_MAX)
		return ERR_FUTURE_REVISION;
	e = close_revision(batch, revision); /* no events, but progress */
	return e ? e : batch_set_compacted(batch, revision);
}
