/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/snapshot/etcd_small.h"

#include "api/writer.h"
#include "shim/snapshot/etcd_users.h"
#include "shim/snapshot/records.h"

#include <endian.h>
#include <stdlib.h>

/* The oldest version with this layout.  etcd upgrades an older version, but refuses a newer one. */
#define STORAGE_VERSION "3.6.0"

static const char *const names[ETCD_BUCKET_COUNT] = {
#define ETCD_BUCKET_NAME(id, name) [ETCD_BUCKET_##id] = (name),
	ETCD_BUCKETS(ETCD_BUCKET_NAME)
#undef ETCD_BUCKET_NAME
};

/* A bucket that is being written. */
struct builder {
	const struct etcd_small *small;
	struct bolt_tree tree;
};

static enum err add(struct builder *builder, struct bytes key, struct bytes value)
{
	enum err e = bolt_tree_add(&builder->tree, key, &value, 1);

	return e ? e : spool_settle(builder->small->spool);
}

/* --- leases ----------------------------------------------------------------------------------- */

/* leasepb.Lease: 1 id, 2 TTL. */
static enum err add_lease(struct builder *builder, int64_t id, int64_t ttl_seconds)
{
	uint64_t key = htobe64((uint64_t)id);
	uint8_t value[24];
	uint8_t *end = pb_put_uint(value, 1, (uint64_t)id);

	end = pb_put_uint(end, 2, (uint64_t)ttl_seconds);
	return add(builder, bytes_of(&key, sizeof(key)), bytes_of(value, (size_t)(end - value)));
}

/* Lease IDs are signed, but etcd sorts them as unsigned, so the negative ones come last. */
static enum err add_leases(struct builder *builder, bool are_negative)
{
	struct conn *source = builder->small->source;
	sqlite3_stmt *stmt = conn_stmt(source, STMT_LEASE_SCAN);
	bool found = false;
	enum err e = stmt ? ERR_OK : ERR_STORAGE;

	while (!e && !(e = conn_step(source, stmt, &found)) && found) {
		int64_t id = sqlite3_column_int64(stmt, 0);

		if ((id < 0) == are_negative)
			e = add_lease(builder, id, sqlite3_column_int64(stmt, 1));
	}
	sqlite3_reset(stmt);
	return e;
}

/* --- alarms, numbers, state ------------------------------------------------------------------- */

/* The key is an etcdserverpb.AlarmMember (1 member, 2 alarm), and the value is empty. */
static enum err fill_alarm(struct builder *builder)
{
	const struct schema_numbers *numbers = builder->small->numbers;
	enum err e = ERR_OK;

	for (unsigned alarm = 1; alarm < 31 && !e; alarm++) {
		uint8_t key[BOLT_TREE_KEY_BYTES];
		uint8_t *end = pb_put_uint(key, 1, numbers->identity.member_id);

		end = pb_put_uint(end, 2, alarm);
		if (numbers->alarms & 1u << alarm)
			e = add(builder, bytes_of(key, (size_t)(end - key)), bytes_of(NULL, 0));
	}
	return e;
}

/* The raft index and term are those that Status reports.  A restore overwrites them. */
static enum err fill_meta(struct builder *builder)
{
	const struct etcd_small *small = builder->small;
	uint8_t revision[ETCD_ROW_KEY_BYTES + 1];
	uint64_t index = htobe64((uint64_t)small->head),
		 term = htobe64(small->numbers->identity.term);
	struct bytes compacted = bytes_of(revision, ETCD_ROW_KEY_BYTES);
	bool is_compacted = small->compacted != NEVER_COMPACTED;
	enum err e;

	etcd_row_key(revision, ROW_OF(is_compacted ? small->compacted : 0, 0), false);
	e = add(builder, BYTES_LITERAL(ETCD_META_INDEX), bytes_of(&index, sizeof(index)));
	if (!e && is_compacted)
		e = add(builder, BYTES_LITERAL(ETCD_META_FINISHED), compacted);
	if (!e && is_compacted)
		e = add(builder, BYTES_LITERAL(ETCD_META_SCHEDULED), compacted);
	if (!e)
		e = add(builder, BYTES_LITERAL(ETCD_META_VERSION), BYTES_LITERAL(STORAGE_VERSION));
	return e ? e : add(builder, BYTES_LITERAL(ETCD_META_TERM), bytes_of(&term, sizeof(term)));
}

/* The keys are a counter, because the name of a record may be too long for a bbolt key. */
static enum err fill_state(struct builder *builder)
{
	struct conn *source = builder->small->source;
	sqlite3_stmt *stmt = conn_stmt(source, STMT_STATE_SCAN);
	uint64_t count = 0;
	bool found = false;
	enum err e = stmt ? ERR_OK : ERR_STORAGE;

	while (!e && !(e = conn_step(source, stmt, &found)) && found) {
		struct bytes pieces[EXTRA_RECORD_PIECES];
		uint8_t text[EXTRA_TEXT_BYTES];
		uint64_t key = htobe64(count++);

		extra_record_write(records_column(stmt, 0), records_column(stmt, 1), text, pieces);
		e = bolt_tree_add(&builder->tree, bytes_of(&key, sizeof(key)), pieces,
				  EXTRA_RECORD_PIECES);
		if (!e)
			e = spool_settle(builder->small->spool);
	}
	sqlite3_reset(stmt);
	return e;
}

/* --- users ------------------------------------------------------------------------------------ */

static enum err read_users(struct builder *builder, struct arena *arena, struct users *ret_users)
{
	struct conn *source = builder->small->source;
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

static enum err put_users(struct builder *builder,
			  enum err (*put)(const struct users *users, struct bolt_tree *tree))
{
	struct arena arena;
	struct users users;
	enum err e;

	arena_init(&arena, SIZE_MAX);
	e = read_users(builder, &arena, &users);
	if (!e)
		e = put(&users, &builder->tree);
	if (!e)
		e = spool_settle(builder->small->spool);
	arena_fini(&arena);
	return e;
}

/* --- all buckets ------------------------------------------------------------------------------ */

static enum err fill(struct builder *builder, enum etcd_bucket bucket)
{
	enum err e;

	switch ((int)bucket) {
	case ETCD_BUCKET_ALARM:
		return fill_alarm(builder);
	case ETCD_BUCKET_AUTH:
		return put_users(builder, etcd_users_put_auth);
	case ETCD_BUCKET_AUTH_ROLES:
		return put_users(builder, etcd_users_put_roles);
	case ETCD_BUCKET_AUTH_USERS:
		return put_users(builder, etcd_users_put_users);
	case ETCD_BUCKET_EXTRA_STATE:
		return fill_state(builder);
	case ETCD_BUCKET_LEASE:
		e = add_leases(builder, false);
		return e ? e : add_leases(builder, true);
	case ETCD_BUCKET_META:
		return fill_meta(builder);
	default: /* the buckets of members and cluster stay empty */
		return ERR_OK;
	}
}

enum err etcd_small_write(const struct etcd_small *small, uint64_t roots[ETCD_BUCKET_COUNT],
			  uint32_t sums[SUM_COUNT])
{
	struct builder *builder = malloc(sizeof(*builder));
	enum err e = builder ? ERR_OK : fault(ERR_NOMEM, "a snapshot");

	for (enum etcd_bucket i = 0; i < ETCD_BUCKET_COUNT && !e; i++) {
		if (i == ETCD_BUCKET_KEY || i == ETCD_BUCKET_EXTRA)
			continue;
		builder->small = small;
		bolt_tree_init(&builder->tree, small->pages);
		e = fill(builder, i);
		if (!e)
			e = bolt_tree_end(&builder->tree, &roots[i]);
		bolt_tree_fini(&builder->tree);
		if (i == ETCD_BUCKET_LEASE)
			sums[SUM_LEASES] = builder->tree.sum;
		if (i == ETCD_BUCKET_EXTRA_STATE)
			sums[SUM_STATE] = builder->tree.sum;
	}
	free(builder);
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
