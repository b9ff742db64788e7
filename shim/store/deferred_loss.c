/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/deferred_loss.h"

#include "shim/store/db/schema.h"
#include "shim/store/vfs/private_index.h"
#include "shim/store/write/batch.h"

#include <endian.h>
#include <sys/param.h>

#define RECORD_NAME "deferred-loss"

struct deferred_loss_record {
	uint64_t revision, wall_ms; /* big-endian */
};

static int64_t uptime_ms(const struct store *store)
{
	return (clock_now_ns(store->config.clock) - store->opened_ns) / NS_PER_MS;
}

static int64_t wall_ms(const struct store *store)
{
	const struct clock *clock = store->config.clock;

	return clock->wall_ms ? clock->wall_ms(clock->context) : 0;
}

static struct deferred_loss_record record_of(int64_t revision, int64_t date_ms)
{
	return (struct deferred_loss_record){htobe64((uint64_t)revision),
					     htobe64((uint64_t)MAX(date_ms, 0))};
}

static struct deferred_loss_record note_loss(struct store *store, int64_t revision)
{
	int64_t opened_ms = wall_ms(store) - uptime_ms(store);

	store->has_found_deferred_loss = true;
	return record_of(revision, opened_ms);
}

static enum err put_record(struct conn *conn, struct deferred_loss_record record)
{
	sqlite3_stmt *stmt = conn_stmt(conn, STMT_STATE_SET);

	if (!stmt)
		return conn->unprepared;
	sqlite3_bind_blob(stmt, 1, RECORD_NAME, sizeof(RECORD_NAME) - 1, SQLITE_STATIC);
	sqlite3_bind_blob(stmt, 2, &record, sizeof(record), SQLITE_STATIC);
	return conn_run(conn, stmt);
}

static enum err commit_record(struct store *store, struct conn *conn, int64_t revision)
{
	enum err e = conn_do(conn, STMT_BEGIN);

	if (!e)
		e = put_record(conn, note_loss(store, revision));
	return e ? e : conn_do(conn, STMT_COMMIT);
}

enum err deferred_loss_put(struct conn *conn, int64_t revision)
{
	return put_record(conn, record_of(revision, clock_system.wall_ms(NULL)));
}

enum err deferred_loss_find(struct store *store, struct conn *conn, struct schema_numbers *numbers)
{
	store->opened_ns = clock_now_ns(store->config.clock);
	if (store->config.consent.before_commit) {
		atomic_store(&store->lost_until, numbers->light);
		numbers->light = 0;
	}
	if (numbers->light <= MAX(numbers->head, row_main(store->newest_row)) ||
	    private_index_is_on())
		return ERR_OK;
	return commit_record(store, conn, numbers->light);
}

enum err deferred_loss_jump(struct batch *batch, int64_t revision)
{
	int64_t lost = atomic_load(&batch->store->lost_until);
	struct apply apply = {.batch = batch};
	enum err e = ERR_OK;

	if (batch->head < lost && lost <= revision) {
		const struct deferred_loss_record record = note_loss(batch->store, lost);

		e = apply_set_state(&apply, BYTES_LITERAL(RECORD_NAME),
				    bytes_of(&record, sizeof(record)));
	}
	return e ? e : batch_jump(batch, revision);
}

/* A machine without a clock battery corrects its date soon after a power loss, so the process that
 * found the loss ignores the date.  A later process needs the date to know that the loss is old. */
enum err deferred_loss_read(struct apply *apply, struct deferred_loss *ret_loss)
{
	const struct store *store = apply->batch->store;
	struct deferred_loss_record record = {0};
	int64_t age_ms = uptime_ms(store), now_ms = wall_ms(store), then_ms;
	struct bytes value;
	bool is_found;
	enum err e = apply_get_state(apply, BYTES_LITERAL(RECORD_NAME), &is_found, &value);

	if (e)
		return e;
	if (is_found && value.size >= sizeof(record))
		memcpy(&record, value.data, sizeof(record));
	then_ms = (int64_t)(be64toh(record.wall_ms) & INT64_MAX);
	if (!store->has_found_deferred_loss && now_ms > then_ms)
		age_ms = MAX(age_ms, now_ms - then_ms);
	*ret_loss = (struct deferred_loss){(int64_t)be64toh(record.revision), age_ms};
	return ERR_OK;
}
