/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/scratch.h"

#include "shim/store/write/writer.h"

#include <assert.h>

#define SMALL_CACHE_SQL "PRAGMA cache_size=-256" /* in KiB */

static enum err reopen(const struct store *store, struct conn *conn, enum conn_mode mode)
{
	/* Checked first, because a writer would create a missing file. */
	enum err e = place_check(&store->place, store->db_path);

	if (!e)
		e = conn_reopen(conn, store->db_path, mode, store->config.no_fsync);
	return e;
}

/* --- the writer ------------------------------------------------------------------------------- */

static enum err before_write(struct conn *conn)
{
	struct writer *writer = container_of(conn, struct writer, conn);
	enum err e;

	if (conn->db)
		return ERR_OK;
	e = reopen(writer->store, conn, CONN_WRITE);
	if (e)
		return e;
	checkpoint_init(&writer->checkpoint, conn);
	return conn_exec(conn, SMALL_CACHE_SQL);
}

enum err scratch_writer_init(struct writer *writer)
{
	writer->conn.before_use = before_write;
	return conn_exec(&writer->conn, SMALL_CACHE_SQL);
}

bool store_is_suspended(const struct store *store)
{
	return !store->writer->conn.db;
}

/* The WAL must be empty.  Otherwise the next connection would have to recover it, and SQLite takes
 * a corrupt frame for the end of the WAL, which would silently undo commits. */
bool store_suspend(struct store *store)
{
	struct writer *writer = store->writer;

	assert(store->is_scratch && !writer->started);
	if (store_is_suspended(store))
		return true;
	if (atomic_load(&store->stopped) || commit_is_open(&writer->commit) ||
	    !checkpoint_empty_wal(&writer->checkpoint))
		return false;
	conn_close(&writer->conn);
	batch_fini(&writer->batch); /* frees the buffers that it keeps for the next commit */
	batch_init(&writer->batch, store, &writer->conn);
	return true;
}

/* --- readers ---------------------------------------------------------------------------------- */

bool store_reader_is_suspended(const struct store_reader *reader)
{
	return !reader->conn.db;
}

void scratch_reader_fini(struct store_reader *reader)
{
	if (!reader->pool || store_reader_is_suspended(reader))
		return;
	list_remove(&reader->pool_node);
	reader->pool->open_count--;
}

bool store_reader_suspend(struct store_reader *reader)
{
	struct conn *conn = &reader->conn;

	assert(reader->store->is_scratch);
	if (store_reader_is_suspended(reader))
		return true;
	if (conn_in_transaction(conn) || sqlite3_txn_state(conn->db, NULL) != SQLITE_TXN_NONE)
		return false;
	scratch_reader_fini(reader);
	conn_close(conn);
	return true;
}

static void make_room(struct reader_pool *pool)
{
	list_for_each_safe (node, next, &pool->open) {
		if (pool->open_count < pool->open_max)
			return;
		store_reader_suspend(container_of(node, struct store_reader, pool_node));
	}
}

static enum err resume_reader(struct store_reader *reader)
{
	struct reader_pool *pool = reader->pool;
	enum err e;

	if (pool)
		make_room(pool);
	e = reopen(reader->store, &reader->conn, CONN_READ);
	if (e)
		return e;
	if (pool) {
		list_append(&pool->open, &reader->pool_node);
		pool->open_count++;
	}
	return conn_exec(&reader->conn, SMALL_CACHE_SQL);
}

static enum err before_read(struct conn *conn)
{
	struct store_reader *reader = container_of(conn, struct store_reader, conn);

	if (store_reader_is_suspended(reader))
		return resume_reader(reader);
	if (reader->pool) {
		list_remove(&reader->pool_node);
		list_append(&reader->pool->open, &reader->pool_node);
	}
	return ERR_OK;
}

void scratch_reader_init(struct store_reader *reader)
{
	reader->conn.before_use = before_read;
}

void reader_pool_init(struct reader_pool *pool, size_t open_max)
{
	*pool = (struct reader_pool){.open_max = open_max};
	list_init(&pool->open);
}

enum err reader_pool_add(struct reader_pool *pool, struct store *store,
			 struct store_reader **ret_reader)
{
	enum err e = store_reader_new(store, ret_reader);

	assert(store->is_scratch);
	if (!e)
		(*ret_reader)->pool = pool;
	return e;
}
