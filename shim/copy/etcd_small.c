/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/copy/etcd_small.h"

#include "shim/copy/etcd_users.h"
#include "shim/copy/records.h"

#include <endian.h>
#include <stdlib.h>

/* The oldest with this layout: an etcd refuses a newer one than its own, and raises an older
 * one. */
#define STORAGE_VERSION "3.6.0"

static const char *const names[ETCD_BUCKET_COUNT] = {
#define ETCD_BUCKET_NAME(id, name) [ETCD_BUCKET_##id] = (name),
	ETCD_BUCKETS(ETCD_BUCKET_NAME)
#undef ETCD_BUCKET_NAME
};

/* A bucket in the making. */
struct making {
	const struct etcd_small *small;
	struct bolt_tree tree;
};

static enum err add(struct making *making, struct bytes key, struct bytes value)
{
	enum err e = bolt_tree_add(&making->tree, key, &value, 1);

	return e ? e : spool_settle(making->small->spool);
}

/* --- leases ----------------------------------------------------------------------------------- */

/* leasepb.Lease: 1 id, 2 TTL. */
static enum err add_lease(struct making *making, int64_t id, int64_t ttl_seconds)
{
	uint64_t key = htobe64((uint64_t)id);
	uint8_t value[24];
	uint8_t *end = etcd_put_field(value, ETCD_TAG_NUMBER(1), (uint64_t)id);

	end = etcd_put_field(end, ETCD_TAG_NUMBER(2), (uint64_t)ttl_seconds);
	return add(making, bytes_of(&key, sizeof(key)), bytes_of(value, (size_t)(end - value)));
}

/* Ids are numbers with a sign, and etcd orders them as without one. */
static enum err add_leases(struct making *making, bool are_negative)
{
	struct conn *source = making->small->source;
	sqlite3_stmt *stmt = conn_stmt(source, STMT_LEASE_SCAN);
	bool found = false;
	enum err e = stmt ? ERR_OK : ERR_STORAGE;

	while (!e && !(e = conn_step(source, stmt, &found)) && found) {
		int64_t id = sqlite3_column_int64(stmt, 0);

		if ((id < 0) == are_negative)
			e = add_lease(making, id, sqlite3_column_int64(stmt, 1));
	}
	sqlite3_reset(stmt);
	return e;
}

/* --- alarms, numbers, state ------------------------------------------------------------------- */

/* etcdserverpb.AlarmMember: 1 member, 2 alarm; all of it is the key. */
static enum err fill_alarm(struct making *making)
{
	const struct schema_numbers *numbers = making->small->numbers;
	enum err e = ERR_OK;

	for (unsigned alarm = 1; alarm < 31 && !e; alarm++) {
		uint8_t key[BOLT_TREE_KEY_BYTES];
		uint8_t *end = etcd_put_field(key, ETCD_TAG_NUMBER(1), numbers->identity.member_id);

		end = etcd_put_field(end, ETCD_TAG_NUMBER(2), alarm);
		if (numbers->alarms & 1u << alarm)
			e = add(making, bytes_of(key, (size_t)(end - key)), bytes_of(NULL, 0));
	}
	return e;
}

/* raft's index and term as Status tells them; a restore sets its own. */
static enum err fill_meta(struct making *making)
{
	const struct etcd_small *small = making->small;
	uint8_t revision[ETCD_ROW_KEY_BYTES + 1];
	uint64_t index = htobe64((uint64_t)small->head),
		 term = htobe64(small->numbers->identity.term);
	struct bytes compacted = bytes_of(revision, ETCD_ROW_KEY_BYTES);
	bool is_compacted = small->compacted != NEVER_COMPACTED;
	enum err e;

	etcd_row_key(revision, ROW_OF(is_compacted ? small->compacted : 0, 0), false);
	e = add(making, BYTES_LITERAL(ETCD_META_INDEX), bytes_of(&index, sizeof(index)));
	if (!e && is_compacted)
		e = add(making, BYTES_LITERAL(ETCD_META_FINISHED), compacted);
	if (!e && is_compacted)
		e = add(making, BYTES_LITERAL(ETCD_META_SCHEDULED), compacted);
	if (!e)
		e = add(making, BYTES_LITERAL(ETCD_META_VERSION), BYTES_LITERAL(STORAGE_VERSION));
	return e ? e : add(making, BYTES_LITERAL(ETCD_META_TERM), bytes_of(&term, sizeof(term)));
}

/* Names may be longer than a key of bbolt. */
static enum err fill_state(struct making *making)
{
	struct conn *source = making->small->source;
	sqlite3_stmt *stmt = conn_stmt(source, STMT_STATE_SCAN);
	uint64_t count = 0;
	bool found = false;
	enum err e = stmt ? ERR_OK : ERR_STORAGE;

	while (!e && !(e = conn_step(source, stmt, &found)) && found) {
		struct bytes pieces[EXTRA_RECORD_PIECES];
		uint8_t text[EXTRA_TEXT_BYTES];
		uint64_t key = htobe64(count++);

		extra_record_write(records_column(stmt, 0), records_column(stmt, 1), text, pieces);
		e = bolt_tree_add(&making->tree, bytes_of(&key, sizeof(key)), pieces,
				  EXTRA_RECORD_PIECES);
		if (!e)
			e = spool_settle(making->small->spool);
	}
	sqlite3_reset(stmt);
	return e;
}

/* --- users ------------------------------------------------------------------------------------ */

static enum err read_users(struct making *making, struct arena *arena, struct users *ret_users)
{
	struct conn *source = making->small->source;
	sqlite3_stmt *stmt = conn_stmt(source, STMT_STATE_GET);
	bool found = false;
	enum err e;

	if (!stmt)
		return ERR_STORAGE;
	records_bind(stmt, 1, BYTES_LITERAL(USERS_RECORD));
	e = conn_step(source, stmt, &found);
	if (!e)
		e = users_read(ret_users, arena,
			       found ? records_column(stmt, 0) : bytes_of(NULL, 0));
	sqlite3_reset(stmt);
	return e;
}

static enum err put_users(struct making *making,
			  enum err (*put)(const struct users *users, struct bolt_tree *tree))
{
	struct arena arena;
	struct users users;
	enum err e;

	arena_init(&arena, SIZE_MAX);
	e = read_users(making, &arena, &users);
	if (!e)
		e = put(&users, &making->tree);
	if (!e)
		e = spool_settle(making->small->spool);
	arena_fini(&arena);
	return e;
}

/* --- all -------------------------------------------------------------------------------------- */

static enum err fill(struct making *making, enum etcd_bucket bucket)
{
	enum err e;

	switch ((int)bucket) {
	case ETCD_BUCKET_ALARM:
		return fill_alarm(making);
	case ETCD_BUCKET_AUTH:
		return put_users(making, etcd_users_put_auth);
	case ETCD_BUCKET_AUTH_ROLES:
		return put_users(making, etcd_users_put_roles);
	case ETCD_BUCKET_AUTH_USERS:
		return put_users(making, etcd_users_put_users);
	case ETCD_BUCKET_EXTRA_STATE:
		return fill_state(making);
	case ETCD_BUCKET_LEASE:
		e = add_leases(making, false);
		return e ? e : add_leases(making, true);
	case ETCD_BUCKET_META:
		return fill_meta(making);
	default: /* those of members and cluster stay empty */
		return ERR_OK;
	}
}

enum err etcd_small_write(const struct etcd_small *small, uint64_t roots[ETCD_BUCKET_COUNT],
			  uint32_t sums[SUM_COUNT])
{
	struct making *making = malloc(sizeof(*making));
	enum err e = making ? ERR_OK : fault(ERR_NOMEM, "a snapshot");

	for (enum etcd_bucket i = 0; i < ETCD_BUCKET_COUNT && !e; i++) {
		if (i == ETCD_BUCKET_KEY || i == ETCD_BUCKET_EXTRA)
			continue;
		making->small = small;
		bolt_tree_init(&making->tree, small->pages);
		e = fill(making, i);
		if (!e)
			e = bolt_tree_end(&making->tree, &roots[i]);
		bolt_tree_fini(&making->tree);
		if (i == ETCD_BUCKET_LEASE)
			sums[SUM_LEASES] = making->tree.sum;
		if (i == ETCD_BUCKET_EXTRA_STATE)
			sums[SUM_STATE] = making->tree.sum;
	}
	free(making);
	return e;
}

enum err etcd_roots_write(struct bolt_pages *pages, const uint64_t roots[ETCD_BUCKET_COUNT],
			  uint64_t *ret_root)
{
	struct bolt_tree *tree = malloc(sizeof(*tree));
	enum err e = tree ? ERR_OK : fault(ERR_NOMEM, "a snapshot");

	if (!tree)
		return e;
	bolt_tree_init(tree, pages);
	for (int i = 0; i < ETCD_BUCKET_COUNT && !e; i++)
		e = bolt_tree_add_bucket(tree, names[i], roots[i]);
	if (!e)
		e = bolt_tree_end(tree, ret_root);
	bolt_tree_fini(tree);
	free(tree);
	return e;
}
