/* SPDX-License-Identifier: Apache-2.0 */
/* log.c - the log as sync reads it: by revision, down to where the sweep has been. */
#include "shim/base/background.h"
#include "shim/store/read/keyrow.h"
#include "shim/store/read/read_deadline.h"

#include <stdlib.h>

int64_t store_swept(const struct store *store)
{
	int64_t swept = atomic_load_explicit(&store->pins.swept, memory_order_acquire);

	return swept > 0 ? swept : 0;
}

/* --- holds ----------------------------------------------------------------------------------- */

struct log_hold {
	struct store *store;
	struct pin pin;
};

enum err store_hold_open(struct store *store, struct log_hold **ret_hold)
{
	struct log_hold *hold = calloc(1, sizeof(*hold));

	if (!hold)
		return fault(ERR_NOMEM, "a log retention hold");
	hold->store = store;
	pins_add(&store->pins, &hold->pin, INT64_MAX);
	*ret_hold = hold;
	return ERR_OK;
}

void store_hold_move(struct log_hold *hold, int64_t revision)
{
	pins_move(&hold->store->pins, &hold->pin, revision);
}

void store_hold_prefer(struct log_hold *hold, int64_t revision)
{
	pins_move_optional(&hold->store->pins, &hold->pin, revision);
}

void store_hold_close(struct log_hold *hold)
{
	if (!hold)
		return;
	pins_release(&hold->store->pins, &hold->pin);
	free(hold);
}

/* --- all rows -------------------------------------------------------------------------------- */

struct reading {
	const struct log_op *op;
	log_visit_fn *fn;
	void *context;
	int64_t revision; /* of the last row; 0: none yet */
	size_t rows;
	size_t bytes;
	struct read_deadline deadline; /* if the op is brief */
};

static enum err visit(struct reading *reading, const struct row *row)
{
	struct log_row shown = {
		.revision = row_main(row->rev),
		.sub = row->rev & REV_SUB_MAX,
		.key = row->key,
		.value = row->value,
		.meta = row->meta,
		.create_revision = row->create_revision,
		.version = row->version,
		.lease = row->lease,
		.tombstone = row->flags & ROW_TOMBSTONE,
		.invisible = row->flags & ROW_INVISIBLE,
		.merged = row->flags & ROW_MERGED,
	};

	reading->revision = shown.revision;
	reading->rows++;
	background_give_way();
	reading->bytes += row->key.size + row->value.size + row->meta.size;
	return reading->fn(reading->context, &shown);
}

static bool is_full(const struct reading *reading)
{
	const struct log_op *op = reading->op;

	return reading->rows >= op->rows_max || reading->bytes >= op->bytes_max ||
	       (op->is_brief && read_deadline_has_passed(&reading->deadline));
}

/* Another revision begins and the limits are reached. */
static bool ends_before(const struct reading *reading, int64_t row)
{
	return reading->revision && row_main(row) != reading->revision && is_full(reading);
}

static enum err read_rows(struct reading *reading, struct conn *conn, sqlite3_stmt *stmt,
			  int64_t *ret_to)
{
	bool found = false;
	struct row row;
	enum err e;

	while (!(e = conn_step(conn, stmt, &found)) && found) {
		e = conn_row_read(conn, stmt, !reading->op->no_values, &row);
		if (!e && ends_before(reading, row.rev)) {
			*ret_to = reading->revision;
			return ERR_OK;
		}
		if (!e)
			e = visit(reading, &row);
		if (e)
			return e;
	}
	return e;
}

/* The row of a key that is wanted.  Its statements are no one else's, for
 * the row lives in them while its visitor may ask for other rows. */
static enum err read_one(struct reading *reading, struct conn *conn, int64_t rev)
{
	bool values = !reading->op->no_values, found = false;
	sqlite3_stmt *stmt = conn_stmt(conn, values ? STMT_WANTED_AT : STMT_HEADER_AT);
	struct row row;
	enum err e;

	if (!stmt)
		return conn->unprepared;
	sqlite3_bind_int64(stmt, 1, rev);
	e = conn_step(conn, stmt, &found);
	if (!e && !found)
		e = fault(ERR_DAMAGED, "row %lld is missing", (long long)rev);
	if (!e)
		e = conn_row_read(conn, stmt, values, &row);
	if (!e)
		e = visit(reading, &row);
	conn_done(conn, stmt);
	return e;
}

/* Passes over rows by their keys alone; of long ones that is one page each. */
static enum err read_keys(struct reading *reading, struct conn *conn, sqlite3_stmt *stmt,
			  int64_t *ret_to)
{
	const struct log_op *op = reading->op;
	int64_t last = 0;
	size_t looked_at = 0;
	bool found = false;
	enum err e;

	while (!(e = conn_step(conn, stmt, &found)) && found) {
		int64_t rev = sqlite3_column_int64(stmt, 0);
		struct bytes key = bytes_of(sqlite3_column_blob(stmt, 1),
					    (size_t)sqlite3_column_bytes(stmt, 1));

		if (last && row_main(rev) != last &&
		    (looked_at >= LOG_LOOKED_AT_MAX || is_full(reading))) {
			*ret_to = last;
			return ERR_OK;
		}
		last = row_main(rev);
		looked_at++;
		if (range_contains(op->key, op->end, key))
			e = read_one(reading, conn, rev);
		if (e)
			return e;
	}
	return e;
}

/* Of (from, ret_to]. */
static enum err read_range(struct reading *reading, struct conn *conn, int64_t from,
			   int64_t *ret_to)
{
	bool of_keys = reading->op->key.size > 0;
	sqlite3_stmt *stmt = conn_stmt(conn, of_keys		      ? STMT_KEY_SCAN
					     : reading->op->no_values ? STMT_HEADER_SCAN
								      : STMT_ROW_SCAN);
	enum err e;

	if (!stmt)
		return conn->unprepared;
	sqlite3_bind_int64(stmt, 1, ROW_OF(from + 1, 0));
	sqlite3_bind_int64(stmt, 2, ROW_OF(*ret_to, REV_SUB_MAX));
	e = of_keys ? read_keys(reading, conn, stmt, ret_to)
		    : read_rows(reading, conn, stmt, ret_to);
	conn_done(conn, stmt);
	return e;
}

/* --- rows of some keys, by the index --------------------------------------------------------- */

static int row_order(const void *a, const void *b)
{
	int64_t left = *(const int64_t *)a, right = *(const int64_t *)b;

	return (left > right) - (left < right);
}

/* A hub has the rows of thousands of sites in one log.  If each site passed over those of all the
 * others, they would take the square of their number when they come back together.  False where
 * the keys are so many that the log is the shorter way. */
static bool find_rows(struct store *store, const struct log_op *op, int64_t from, int64_t to,
		      int64_t rows[LOG_LOOKED_AT_MAX], size_t *ret_count)
{
	size_t span = to - from < LOG_LOOKED_AT_MAX ? (size_t)(to - from) : LOG_LOOKED_AT_MAX;
	const struct index_rows wanted = {.key = op->key,
					  .end = op->end,
					  .from = from,
					  .to = to,
					  .keys_max = span * LOG_KEYS_PER_ROW,
					  .rows_max = LOG_LOOKED_AT_MAX};
	bool found;

	if (!op->key.size || range_is_single(op->end))
		return false;
	pthread_rwlock_rdlock(&store->index_lock);
	found = index_rows(store->index, &wanted, rows, ret_count);
	pthread_rwlock_unlock(&store->index_lock);
	if (found)
		qsort(rows, *ret_count, sizeof(*rows), row_order);
	return found;
}

/* Of (from, ret_to]. */
static enum err read_log(struct reading *reading, struct store_reader *reader, int64_t from,
			 int64_t *ret_to)
{
	int64_t rows[LOG_LOOKED_AT_MAX];
	size_t count;
	enum err e = ERR_OK;

	if (!find_rows(reader->store, reading->op, from, *ret_to, rows, &count))
		return read_range(reading, &reader->conn, from, ret_to);
	for (size_t i = 0; i < count && !e; i++) {
		if (ends_before(reading, rows[i])) {
			*ret_to = reading->revision;
			break;
		}
		e = read_one(reading, &reader->conn, rows[i]);
	}
	return e;
}

enum err store_log(struct store_reader *reader, const struct log_op *op, log_visit_fn *fn,
		   void *context, int64_t *ret_to)
{
	struct reading reading = {.op = op, .fn = fn, .context = context};
	int64_t from = op->from > 0 ? op->from : 0;
	int64_t head = store_settled(reader->store);
	int64_t to = op->to < head ? op->to : head;
	struct pin pin;
	enum err e = pins_hold_log(&reader->store->pins, &pin, from);

	if (e)
		return e;
	if (op->is_brief)
		reading.deadline = read_deadline_begin(reader->store->config.clock);
	if (to <= from)
		to = from;
	else
		e = read_log(&reading, reader, from, &to);
	pins_release(&reader->store->pins, &pin);
	if (!e)
		*ret_to = to;
	return e;
}

/* --- one key --------------------------------------------------------------------------------- */

enum err store_key_at_or_lost(struct store_reader *reader, struct bytes key, int64_t revision,
			      struct arena *arena, struct apply_row *ret_row)
{
	struct store *store = reader->store;
	struct index_pair pair;
	struct apply_row row;
	struct pin pin;
	enum err e;

	background_give_way();
	if (revision > store_settled(store))
		return ERR_FUTURE_REVISION;
	e = pins_hold_log(&store->pins, &pin, revision);
	if (e)
		return e;
	pthread_rwlock_rdlock(&store->index_lock);
	pair = index_pair(store->index, key, revision);
	pthread_rwlock_unlock(&store->index_lock);
	e = keyrow_read_or_lost(&reader->conn, &pair, arena, &row);
	pins_release(&store->pins, &pin);
	if (!e && row.live && !arena_copy(arena, key, &row.kv.key))
		e = fault(ERR_NOMEM, "a key of %zu bytes", key.size);
	if (!e)
		*ret_row = row;
	return e;
}

enum err store_key_at(struct store_reader *reader, struct bytes key, int64_t revision,
		      struct arena *arena, struct apply_row *ret_row)
{
	enum err e = store_key_at_or_lost(reader, key, revision, arena, ret_row);

	return !e && ret_row->is_lost ? ERR_DAMAGED : e;
}
