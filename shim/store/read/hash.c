/* SPDX-License-Identifier: Apache-2.0 */
/* hash.c - HashKV, bit for bit etcd's (server/storage/mvcc/hash.go), and Hash, which is ours.
 *
 * One thing of etcd's is left out: it keeps, in memory only, the hashes that its last ten
 * compactions came by, and answers HashKV at exactly such a revision with them; they cover rows
 * that are gone.  We compute every answer from the rows that are there, as etcd does after a
 * restart. */
#include "shim/base/crc32c.h"
#include "shim/store/internal.h"
#include "shim/store/read/etcd_row.h"
#include "shim/store/read/walk.h"

/* Rows that are hashed must not go meanwhile.  Holding the compaction revision itself keeps all
 * rows above it, superseded ones too, and those at or below it that are needed at it. */
static enum err hold_rows(struct store *store, struct pin *pin, int64_t revision,
			  int64_t *ret_compacted)
{
	enum err e = pins_hold(&store->pins, pin, atomic_load(&store->pins.compacted), revision);

	if (e)
		return e;
	/* If it moved before the pin was there, the pin is merely lower than it need be. */
	*ret_compacted = atomic_load(&store->pins.compacted);
	if (revision >= *ret_compacted)
		return ERR_OK;
	pins_release(&store->pins, pin);
	return ERR_COMPACTED;
}

/* --- HashKV ----------------------------------------------------------------------------------- */

struct kv_hash {
	struct store *store;
	uint32_t crc;
	int64_t revision;
	int64_t compacted;
	int64_t keep_revision; /* at or below the compaction only what lives at it counts */
};

static void hash_bytes(struct kv_hash *hash, struct bytes bytes)
{
	hash->crc = crc32c(hash->crc, bytes);
}

static bool row_counts(struct kv_hash *hash, const struct row *row)
{
	bool keeps;

	if (row->flags & ROW_INVISIBLE)
		return false; /* no client knows of it */
	if (row_main(row->rev) > hash->compacted)
		return true;
	pthread_rwlock_rdlock(&hash->store->index_lock);
	keeps = index_keeps(hash->store->index, row->key, row->rev, hash->keep_revision);
	pthread_rwlock_unlock(&hash->store->index_lock);
	return keeps;
}

static enum err kv_hash_row(void *context, struct conn *conn, sqlite3_stmt *stmt,
			    const struct row *row)
{
	struct kv_hash *hash = context;
	struct etcd_row etcd;
	struct row full;
	enum err e;

	if (!row_counts(hash, row))
		return ERR_OK;
	e = conn_row_read(conn, stmt, true, &full);
	if (e)
		return e;
	etcd_row_of(&etcd, &full);
	hash_bytes(hash, bytes_of(etcd.key, etcd.key_bytes));
	for (size_t i = 0; i < ETCD_ROW_PIECES; i++)
		hash_bytes(hash, etcd.pieces[i]);
	return ERR_OK;
}

static bool scan_stop(void *context, struct bytes key, const struct version *version)
{
	(void)key;
	(void)version;
	*(bool *)context = true;
	return false;
}

/* etcd skips rows at or below the compaction that do not live at the hash's revision; where nothing
 * at all lives there it skips none, and what its compaction has left over is what lived at that. */
static int64_t keep_revision(struct store *store, int64_t revision, int64_t compacted)
{
	bool lives = false;

	pthread_rwlock_rdlock(&store->index_lock);
	index_scan(store->index, BYTES_LITERAL("\0"), BYTES_LITERAL("\0"), revision, scan_stop,
		   &lives);
	pthread_rwlock_unlock(&store->index_lock);
	return lives ? revision : compacted;
}

enum err store_hash_kv(struct store_reader *reader, int64_t revision, struct store_hash *ret_hash)
{
	struct store *store = reader->store;
	enum err e = store_settle(store);
	int64_t head = store_settled(store);
	struct kv_hash hash = {.store = store, .revision = revision ? revision : head};
	struct pin pin;

	if (e)
		return e;
	if (hash.revision > head)
		return ERR_FUTURE_REVISION;
	/* A negative revision is no error in etcd: no row is that old, and nothing is hashed. */
	e = hold_rows(store, &pin, revision < 0 ? INT64_MAX : hash.revision, &hash.compacted);
	if (e)
		return e;
	hash_bytes(&hash, BYTES_LITERAL(ETCD_ROW_BUCKET)); /* etcd's begins with it */
	if (revision >= 0) {
		hash.keep_revision = keep_revision(store, hash.revision, hash.compacted);
		e = walk_rows(&reader->conn, ROW_OF(hash.revision, REV_SUB_MAX), kv_hash_row,
			      &hash);
	}
	pins_release(&store->pins, &pin);
	if (e)
		return e;
	*ret_hash = (struct store_hash){hash.crc, hash.revision, hash.compacted};
	return ERR_OK;
}

/* --- Hash ------------------------------------------------------------------------------------- */

static enum err hash_row(void *context, struct conn *conn, sqlite3_stmt *stmt,
			 const struct row *row)
{
	uint32_t *hash = context;
	struct row full;
	enum err e = conn_row_read(conn, stmt, true, &full);

	(void)row;
	if (!e)
		*hash = walk_hash_row(*hash, &full);
	return e;
}

/* All numbers in the first `columns` columns. */
static enum err hash_numbers(struct conn *conn, enum stmt id, int columns, uint32_t *hash)
{
	sqlite3_stmt *stmt = conn_stmt(conn, id);
	bool found = false;
	enum err e;

	if (!stmt)
		return ERR_STORAGE;
	while (!(e = conn_step(conn, stmt, &found)) && found) {
		for (int column = 0; column < columns; column++)
			*hash = walk_hash_number(*hash, sqlite3_column_int64(stmt, column));
	}
	conn_done(conn, stmt);
	return e;
}

/* Rows, leases and alarms; not the settings, some of which change at every start. */
enum err store_hash(struct store_reader *reader, uint32_t *ret_hash)
{
	struct store *store = reader->store;
	enum err e = store_settle(store);
	int64_t head = store_settled(store);
	int64_t compacted;
	uint32_t hash = 0;
	struct pin pin;

	if (!e)
		e = hold_rows(store, &pin, head, &compacted);
	if (e)
		return e;
	e = walk_rows(&reader->conn, ROW_OF(head, REV_SUB_MAX), hash_row, &hash);
	if (!e)
		e = hash_numbers(&reader->conn, STMT_LEASE_SCAN, 2, &hash);
	if (!e)
		e = hash_numbers(&reader->conn, STMT_ALARM_SCAN, 1, &hash);
	pins_release(&store->pins, &pin);
	if (!e)
		*ret_hash = hash;
	return e;
}
