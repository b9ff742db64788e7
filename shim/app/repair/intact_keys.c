/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/repair/intact_keys.h"

#include "shim/app/repair/own_writes.h"
#include "shim/index/index.h"
#include "shim/store/db/stored_value.h"
#include "sync/core/ledger/row_meta.h"
#include "sync/core/merge/behind.h"
#include "sync/core/merge/effect.h"
#include "sync/core/merge/meta.h"

#include <sys/param.h>

/* The rows of one key, read in the order of their revisions. */
struct key_history {
	struct sync_spaces *spaces;
	enum intact_scan scan;
	struct bytes key; /* in the arena of the spaces */
	struct stored_space *space;
	struct bytes name; /* of the key in that space */
	struct intact_key intact;
	struct row visible; /* the newest visible row; version is 0 unless the key is live */
	struct row before;  /* the visible row before that one */
	bool is_lost;
	/* The writes of the newest object.  They are evidence unless its value is lost. */
	struct revision_list rows, dots;
	struct arena values; /* of that row */
	struct arena scratch;
};

static enum err put_key(struct sync_spaces *spaces, const struct stored_space *space,
			struct bytes name, const struct intact_key *intact)
{
	struct buffer value = BUFFER_INIT(RECOVERY_RECORD_BYTES_MAX);
	enum err e =
		intact_key_encode(intact, &value)
			? sync_spaces_set(spaces, space->prefix, record_of_key(RECORD_INTACT, name),
					  buffer_bytes(&value))
			: fault(ERR_NOMEM, "the record of a key");

	buffer_fini(&value);
	return e;
}

enum err intact_keys_forget(struct sync_spaces *spaces, struct bytes key)
{
	struct stored_space *space;
	enum err e = sync_spaces_find(spaces, &key, false, &space);

	if (e || !space)
		return e;
	space->is_affected = true;
	return put_key(spaces, space, key, &(struct intact_key){0});
}

static enum err note_dot(struct key_history *history, const struct row *row, const struct dot *dot)
{
	if (dot->revision == row_main(row->rev) || !vector_has(&history->space->own, dot))
		return ERR_OK;
	return revision_list_add(&history->dots, dot->revision);
}

static enum err note_dots(struct key_history *history, const struct row *row,
			  const struct vector_entry *entry)
{
	enum err e = ERR_OK;

	for (size_t i = 0; i < entry->revisions.count; i++) {
		const struct interval *run = &entry->revisions.intervals[i];

		for (int64_t revision = run->first; !e && revision <= run->last; revision++)
			e = note_dot(history, row, &(struct dot){entry->actor, revision});
	}
	return e;
}

static enum err end_object(struct key_history *history)
{
	struct write_evidence *evidence = &history->space->evidence;
	bool is_lost = history->is_lost;
	enum err e = revision_list_move(is_lost ? &evidence->unreadable : &history->spaces->rows,
					&history->rows);

	return e ? e
		 : revision_list_move(is_lost ? &evidence->unreadable : &evidence->dots,
				      &history->dots);
}

/* Notes the lost writes whose effects a client's write may have removed (write_evidence.h). */
static enum err note_removal(struct key_history *history, const struct row *row,
			     const struct row_meta *meta)
{
	const struct row *before = &history->before;
	struct interval unseen = {MAX(row_main(before->rev) + 1, row->create_revision),
				  row_main(row->rev) - 1};
	bool follows = row->create_revision == before->create_revision &&
		       row->version == before->version + 1;
	enum err e = ERR_OK;

	if (row->flags & (ROW_MERGED | ROW_INVISIBLE) || !row->meta.size)
		return ERR_OK;
	if (row->version ? meta->touch_count && !follows : !meta->touch_count)
		return revision_list_add_run(&history->space->evidence.removed, unseen);
	for (size_t i = 0; !e && i < meta->touch_count; i++)
		e = note_dot(history, row, &meta->touches[i]);
	return e;
}

/* A state with an actor's dot reflects all earlier writes of that actor to the key. */
static enum err add_dots(struct key_history *history, const struct row *row)
{
	const struct shown shown = {row->version > 0, history->visible.value, NULL};
	bool is_own = history->scan == INTACT_OWN && !(row->flags & ROW_MERGED);
	struct vector dots = {0};
	struct row_meta meta;
	struct state state;
	struct dot birth;
	enum err e = row_meta_decode(row->meta, &history->scratch, &meta);

	if (!e)
		e = note_removal(history, row, &meta);
	if (e || !meta.state.size)
		return e;
	if (shown.present && history->is_lost)
		return meta_first_birth(meta.state, &history->scratch, &birth)
			       ? note_dot(history, row, &birth)
			       : ERR_OK;
	e = meta_decode(meta.state, &shown, NULL, &history->scratch, &state);
	if (!e)
		e = state_add_dots(&state, &dots);
	for (size_t i = 0; !e && i < dots.count; i++) {
		const struct actor *actor = &dots.entries[i].actor;
		int64_t last = vector_last(&dots, actor);

		e = vector_add(&history->intact.seen, actor, 1, last);
		if (!e)
			e = note_dots(history, row, &dots.entries[i]);
		/* In a state with several actors, the equal revision could be a coincidence. */
		if (!e && is_own && dots.count == 1 && last == row_main(row->rev))
			e = vector_add(&history->space->recovery.own, actor, 1, last);
	}
	vector_fini(&dots);
	return e;
}

/* The deletion of a terminating object may have orphaned its dependents in rows that are lost. */
static enum err note_object(struct key_history *history)
{
	struct lifecycle object = {0};
	enum err e = ERR_OK;

	if (!history->is_lost)
		e = lifecycle_read(history->visible.value, &history->scratch, &object);
	history->intact.object =
		object.uid.size && !object.is_terminating ? effect_of_creation(object.uid) : 0;
	return e;
}

static enum err read_visible(struct key_history *history, const struct row *row)
{
	struct conn *conn = history->spaces->conn;
	struct bytes stored;
	enum err e = stored_value_open(conn, row->rev, &stored);

	history->before = history->visible;
	history->visible = (struct row){
		.rev = row->rev, .create_revision = row->create_revision, .version = row->version};
	history->is_lost = false;
	arena_reset(&history->values);
	if (stored.size && row->version) {
		history->is_lost = row_is_placeholder(row->rev, stored);
		if (!arena_copy(&history->values, bytes_of(stored.data, row->value.size),
				&history->visible.value))
			e = fault(ERR_NOMEM, "a value");
	}
	stored_value_close(conn);
	return e || !row->version ? e : note_object(history);
}

/* An invisible row has the version of the visible one, except for a change that is held behind a
 * placeholder. */
static bool lacks_visible(const struct key_history *history, const struct row *row)
{
	if (history->is_lost && !row->version)
		return false;
	return row->version != history->visible.version ||
	       row->create_revision != history->visible.create_revision;
}

static enum err delete_row(struct conn *conn, int64_t number)
{
	sqlite3_stmt *stmt = conn_stmt(conn, STMT_ROW_DELETE);

	if (!stmt)
		return conn->unprepared;
	sqlite3_bind_int64(stmt, 1, number);
	return conn_run(conn, stmt);
}

static enum err add_row(struct key_history *history, const struct row *row)
{
	const struct recovery_record *earlier = &history->space->recovery;
	enum err e = ERR_OK;

	if (!(row->flags & ROW_INVISIBLE))
		e = read_visible(history, row);
	else if (lacks_visible(history, row))
		return history->scan == INTACT_EVIDENCE
			       ? ERR_OK
			       : delete_row(history->spaces->conn, row->rev);
	if (!e)
		e = revision_list_add(&history->rows, row_main(row->rev));
	/* A client's deletion without metadata was made while sync was not running, and counts. */
	if (!e && (row->meta.size || row->version || !(row->flags & ROW_MERGED))) {
		/* During an unfinished recovery, a write proves only what its own state shows. */
		if (!earlier->groups || row_main(row->rev) <= earlier->revision)
			history->intact.revision = row_main(row->rev);
		e = add_dots(history, row);
	}
	return e || row->version || history->is_lost ? e : end_object(history);
}

static enum err end_key(struct key_history *history)
{
	enum err e = history->space ? end_object(history) : ERR_OK;

	if (!e && history->space && history->scan != INTACT_EVIDENCE &&
	    (history->intact.revision || history->intact.seen.count))
		e = put_key(history->spaces, history->space, history->name, &history->intact);
	vector_fini(&history->intact.seen);
	history->intact = (struct intact_key){0};
	history->visible = (struct row){0};
	history->is_lost = false;
	return e;
}

/* The columns are the row's number, and whether any row of its key has sync metadata. */
static enum err visit_row(struct key_history *history, sqlite3_stmt *stmt)
{
	struct sync_spaces *spaces = history->spaces;
	struct row row;
	enum err e;

	arena_reset(&history->scratch);
	e = conn_row_at(spaces->conn, sqlite3_column_int64(stmt, 0), false, &history->scratch,
			&row);
	if (!e && !bytes_equal(row.key, history->key)) {
		e = end_key(history);
		arena_reset(&spaces->arena);
		if (!e && !arena_copy(&spaces->arena, row.key, &history->key))
			e = fault(ERR_NOMEM, "a key");
		history->name = history->key;
		if (!e)
			e = sync_spaces_find(spaces, &history->name,
					     history->scan != INTACT_EVIDENCE &&
						     sqlite3_column_int(stmt, 1),
					     &history->space);
		if (!e && history->space)
			e = own_writes_load(spaces, history->space);
	}
	if (e)
		return e;
	return history->space ? add_row(history, &row)
			      : revision_list_add(&spaces->rows, row_main(row.rev));
}

enum err intact_keys_scan(struct sync_spaces *spaces, enum intact_scan scan)
{
	static const char sql[] = "SELECT rev, max(size) OVER (PARTITION BY key) FROM (SELECT rev, "
				  "key, length(meta) AS size FROM log LIMIT -1) ORDER BY key, rev";
	struct key_history history = {.spaces = spaces, .scan = scan};
	sqlite3_stmt *stmt = NULL;
	int code = sqlite3_prepare_v2(spaces->conn->db, sql, -1, &stmt, NULL);
	enum err e = code == SQLITE_OK ? conn_rows_flush(spaces->conn)
				       : conn_error(spaces->conn, code, "sorting the keys");
	bool found = false;

	arena_init(&history.values, SIZE_MAX);
	arena_init(&history.scratch, SIZE_MAX);
	for (struct stored_space *space = spaces->list; !e && space; space = space->next)
		if (scan != INTACT_EVIDENCE)
			e = sync_spaces_clear(spaces, space->prefix, RECORD_INTACT);
	while (!e && !(e = conn_step(spaces->conn, stmt, &found)) && found)
		e = visit_row(&history, stmt);
	if (!e)
		e = end_key(&history);
	sqlite3_finalize(stmt);
	revision_list_sort(&spaces->rows);
	revision_list_fini(&history.rows);
	revision_list_fini(&history.dots);
	vector_fini(&history.intact.seen);
	arena_fini(&history.values);
	arena_fini(&history.scratch);
	return e;
}
