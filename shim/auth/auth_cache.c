/* SPDX-License-Identifier: Apache-2.0 */
/* auth_cache.c - the checks of writes follow etcd's server/etcdserver/apply/auth.go. */
#include "shim/auth/auth_cache.h"

#include "api/check.h"
#include "shim/base/limits.h"
#include "shim/store/sync.h"

#include <assert.h>

/* --- the record ------------------------------------------------------------------------------- */

void auth_cache_init(struct auth_cache *auth)
{
	*auth = (struct auth_cache){0};
	users_cache_init(&auth->cache);
}

void auth_cache_fini(struct auth_cache *auth)
{
	users_cache_fini(&auth->cache);
}

/* Updates the cache from the encoded record, which it copies. */
static enum err load(struct auth_cache *auth, struct bytes record, uint64_t version)
{
	enum err e = users_cache_update(&auth->cache, record, &auth->permissions);

	assert(version); /* 0 would make a later refresh accept an empty cache */
	auth->version = e ? 0 : version;
	return e;
}

enum err auth_cache_refresh(struct auth_cache *auth, const struct store *store,
			    struct store_reader *reader)
{
	uint64_t version = store_guard_version(store);
	struct bytes record = {0};
	struct arena memory;
	bool found;
	enum err e;

	if (version == auth->version)
		return ERR_OK;
	arena_init(&memory, SIZE_MAX);
	e = store_state_get(reader, BYTES_LITERAL(USERS_RECORD), &memory, &found, &record);
	if (!e)
		e = load(auth, record, version);
	arena_fini(&memory);
	return e;
}

static enum err refresh_on_writer(struct auth_cache *auth, struct apply *apply)
{
	uint64_t version = apply_guard_version(apply);
	struct bytes record = {0};
	bool found;
	enum err e;

	if (version == auth->version)
		return ERR_OK;
	e = apply_get_state(apply, BYTES_LITERAL(USERS_RECORD), &found, &record);
	return e ? e : load(auth, record, version);
}

/* A record above the limit, from an import or an earlier release, may change but not grow.  Its
 * revision number may need one more byte, and authentication can always be enabled. */
static size_t room_for(const struct auth_cache *auth, const struct users *draft, size_t bytes_max)
{
	size_t same = auth->cache.record_bytes + 1;

	if (draft->record->enabled != auth->permissions.users.record->enabled)
		return STATE_VALUE_BYTES_MAX;
	return same > bytes_max ? same : bytes_max;
}

static bool has_same_summary(const Kedge__Users__Record *a, const Kedge__Users__Record *b)
{
	return a->revision == b->revision && a->enabled == b->enabled && a->since == b->since &&
	       a->n_users == b->n_users && a->n_roles == b->n_roles;
}

static enum err save(struct auth_cache *auth, struct apply *apply, const struct users *draft,
		     size_t bytes_max)
{
	struct buffer out = BUFFER_INIT(room_for(auth, draft, bytes_max));
	enum err e = users_cache_write(&auth->cache, draft, &out);

	if (!e)
		e = apply_set_state(apply, BYTES_LITERAL(USERS_RECORD), buffer_bytes(&out));
	/* If the op is undone the version changes again, and the record is read from the store. */
	if (!e)
		e = load(auth, buffer_bytes(&out), apply_guard_version(apply));
	buffer_fini(&out);
	/* The cache has decoded what the draft encoded. */
	assert(e || has_same_summary(auth->permissions.users.record, draft->record));
	return e;
}

enum err auth_cache_change(struct auth_cache *auth, struct apply *apply, auth_cache_change_fn *fn,
			   const void *context, size_t bytes_max)
{
	const struct users *now = &auth->permissions.users;
	struct arena arena;
	struct users draft;
	enum err e = refresh_on_writer(auth, apply);

	arena_init(&arena, SIZE_MAX);
	if (!e)
		e = users_draft(now, &arena, &draft);
	if (!e)
		e = fn(&draft, context);
	if (!e)
		users_assert_change(now, &draft);
	if (!e && (draft.record->revision != now->record->revision ||
		   draft.record->enabled != now->record->enabled))
		e = save(auth, apply, &draft, bytes_max);
	arena_fini(&arena);
	return e;
}

/* --- authorizing one op ----------------------------------------------------------------------- */

struct write_check {
	const struct permission *permissions;
	const struct asker *asker;
	struct apply *apply;
	enum err err; /* the result of checking a lease's keys */
};

static enum err check_keys(const struct write_check *check, enum permission_kind what,
			   struct bytes key, struct bytes end)
{
	return permission_check_range(check->permissions, check->asker, what, key, end);
}

static bool on_lease_key(void *context, struct bytes key)
{
	struct write_check *check = context;

	check->err = check_keys(check, MAY_WRITE, key, bytes_of(NULL, 0));
	return !check->err;
}

/* Revoking a lease deletes its keys, so using a lease requires write access to all of them. */
static enum err may_use_lease(struct write_check *check, int64_t id)
{
	check->err = ERR_OK;
	if (id && permission_check_root(check->permissions, check->asker))
		apply_lease_keys(check->apply, id, on_lease_key, check);
	return check->err;
}

static enum err may_put(struct write_check *check, const struct put_op *put)
{
	enum err e = check_keys(check, MAY_WRITE, put->key, bytes_of(NULL, 0));

	if (!e)
		e = may_use_lease(check, put->lease);
	if (!e && put->prev_kv)
		e = check_keys(check, MAY_READ, put->key, bytes_of(NULL, 0));
	return e;
}

static enum err may_delete(const struct write_check *check, const struct delete_op *op)
{
	enum err e = check_keys(check, MAY_WRITE, op->key, op->end);

	return e || !op->prev_kv ? e : check_keys(check, MAY_READ, op->key, op->end);
}

static enum err may_txn(struct write_check *check, const struct txn_op *txn);

static enum err may_requests(struct write_check *check, const struct request *requests,
			     size_t count)
{
	enum err e = ERR_OK;

	for (size_t i = 0; i < count && !e; i++) {
		const struct request *request = &requests[i];

		switch (request->kind) {
		case REQUEST_RANGE:
			e = check_keys(check, MAY_READ, request->as.range.key,
				       request->as.range.end);
			break;
		case REQUEST_PUT:
			e = may_put(check, &request->as.put);
			break;
		case REQUEST_DELETE:
			e = may_delete(check, &request->as.delete_range);
			break;
		case REQUEST_TXN:
			e = may_txn(check, request->as.txn);
			break;
		}
	}
	return e;
}

/* Checks both branches, whichever is taken. */
static enum err may_txn(struct write_check *check, const struct txn_op *txn)
{
	enum err e = ERR_OK;

	for (size_t i = 0; i < txn->compare_count && !e; i++)
		e = check_keys(check, MAY_READ, txn->compares[i].key, txn->compares[i].end);
	if (!e)
		e = may_requests(check, txn->success, txn->success_count);
	return e ? e : may_requests(check, txn->failure, txn->failure_count);
}

static enum err may_run(struct write_check *check, const struct op *op)
{
	switch (op->kind) {
	case OP_PUT:
		return may_put(check, &op->in.put);
	case OP_DELETE:
		return may_delete(check, &op->in.delete_range);
	case OP_TXN: {
		enum err e = may_txn(check, &op->in.txn);

		return e || !check_txn_is_read_only(&op->in.txn)
			       ? e
			       : permission_check_revision(check->permissions, check->asker);
	}
	case OP_LEASE_REVOKE:
		return may_use_lease(check, op->in.lease_revoke.id);
	case OP_APPLY: /* changes the users or the cluster record */
		return permission_check_root(check->permissions, check->asker);
	case OP_COMPACT:
	case OP_LEASE_GRANT:
	case OP_LEASE_EXPIRE:
	case OP_ALARM_SET:
	case OP_ALARM_CLEAR:
	case OP_DEFRAGMENT:
	case OP_JUMP:
	case OP_SETTLE:
	case OP_REPLAY:
		break;
	}
	return ERR_OK;
}

static enum err on_op(void *context, struct apply *apply, const struct op *op)
{
	struct auth_cache *auth = context;
	struct write_check check = {&auth->permissions, op->asker, apply, ERR_OK};
	enum err e = refresh_on_writer(auth, apply);

	assert(e || auth->version == apply_guard_version(apply));
	if (e || !auth->permissions.users.record->enabled)
		return e;
	return may_run(&check, op);
}

void auth_cache_guard_store(struct auth_cache *auth, struct store *store, const char *beside)
{
	store_set_guard(store, &(struct store_guard){.record = USERS_RECORD,
						     .beside = beside,
						     .may = on_op,
						     .context = auth});
}
