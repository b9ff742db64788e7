/* SPDX-License-Identifier: Apache-2.0 */
/* guard.c - source of the rules: server/etcdserver/apply/auth.go. */
#include "shim/auth/guard.h"

#include "api/check.h"
#include "shim/base/limits.h"
#include "shim/store/sync.h"

/* --- the record ------------------------------------------------------------------------------- */

void guard_init(struct guard *guard)
{
	*guard = (struct guard){0};
	users_cache_init(&guard->cache);
}

void guard_fini(struct guard *guard)
{
	users_cache_fini(&guard->cache);
}

/* The record's bytes need not stay. */
static enum err take(struct guard *guard, struct bytes record, uint64_t version)
{
	enum err e = users_cache_update(&guard->cache, record, &guard->may);

	guard->version = e ? 0 : version;
	return e;
}

enum err guard_look(struct guard *guard, const struct store *store, struct store_reader *reader)
{
	uint64_t version = store_guard_version(store);
	struct bytes record = {0};
	struct arena memory;
	bool found;
	enum err e;

	if (version == guard->version)
		return ERR_OK;
	arena_init(&memory, SIZE_MAX);
	e = store_state_get(reader, BYTES_LITERAL(USERS_RECORD), &memory, &found, &record);
	if (!e)
		e = take(guard, record, version);
	arena_fini(&memory);
	return e;
}

static enum err look_on_writer(struct guard *guard, struct apply *apply)
{
	uint64_t version = apply_guard_version(apply);
	struct bytes record = {0};
	bool found;
	enum err e;

	if (version == guard->version)
		return ERR_OK;
	e = apply_get_state(apply, BYTES_LITERAL(USERS_RECORD), &found, &record);
	return e ? e : take(guard, record, version);
}

/* A record above the limit, from an import or an earlier release, may change but not grow.  Its
 * revision number may need one more byte, and authentication can always be enabled. */
static size_t room_for(const struct guard *guard, const struct users *draft, size_t bytes_max)
{
	size_t same = guard->cache.record_bytes + 1;

	if (draft->record->enabled != guard->may.users.record->enabled)
		return STATE_VALUE_BYTES_MAX;
	return same > bytes_max ? same : bytes_max;
}

static enum err save(struct guard *guard, struct apply *apply, const struct users *draft,
		     size_t bytes_max)
{
	struct buffer out = BUFFER_INIT(room_for(guard, draft, bytes_max));
	enum err e = users_cache_write(&guard->cache, draft, &out);

	if (!e)
		e = apply_set_state(apply, BYTES_LITERAL(USERS_RECORD), buffer_bytes(&out));
	/* If the op is undone the version changes again, and the record is read from the store. */
	if (!e)
		e = take(guard, buffer_bytes(&out), apply_guard_version(apply));
	buffer_fini(&out);
	return e;
}

enum err guard_change(struct guard *guard, struct apply *apply, guard_change_fn *fn,
		      const void *context, size_t bytes_max)
{
	const struct users *now = &guard->may.users;
	struct arena arena;
	struct users draft;
	enum err e = look_on_writer(guard, apply);

	arena_init(&arena, SIZE_MAX);
	if (!e)
		e = users_draft(now, &arena, &draft);
	if (!e)
		e = fn(&draft, context);
	if (!e && (draft.record->revision != now->record->revision ||
		   draft.record->enabled != now->record->enabled))
		e = save(guard, apply, &draft, bytes_max);
	arena_fini(&arena);
	return e;
}

/* --- one op ----------------------------------------------------------------------------------- */

struct question {
	const struct may *may;
	const struct asker *asker;
	struct apply *apply;
	enum err err; /* of a lease's keys */
};

static enum err ask(const struct question *question, enum may_do what, struct bytes key,
		    struct bytes end)
{
	return may_touch(question->may, question->asker, what, key, end);
}

static bool on_lease_key(void *context, struct bytes key)
{
	struct question *question = context;

	question->err = ask(question, MAY_WRITE, key, bytes_of(NULL, 0));
	return !question->err;
}

/* Who revokes a lease deletes what hangs on it. */
static enum err may_use_lease(struct question *question, int64_t id)
{
	question->err = ERR_OK;
	if (id && may_manage(question->may, question->asker))
		apply_lease_keys(question->apply, id, on_lease_key, question);
	return question->err;
}

static enum err may_put(struct question *question, const struct put_op *put)
{
	enum err e = ask(question, MAY_WRITE, put->key, bytes_of(NULL, 0));

	if (!e)
		e = may_use_lease(question, put->lease);
	if (!e && put->prev_kv)
		e = ask(question, MAY_READ, put->key, bytes_of(NULL, 0));
	return e;
}

static enum err may_delete(const struct question *question, const struct delete_op *op)
{
	enum err e = ask(question, MAY_WRITE, op->key, op->end);

	return e || !op->prev_kv ? e : ask(question, MAY_READ, op->key, op->end);
}

static enum err may_txn(struct question *question, const struct txn_op *txn);

static enum err may_requests(struct question *question, const struct request *requests,
			     size_t count)
{
	enum err e = ERR_OK;

	for (size_t i = 0; i < count && !e; i++) {
		const struct request *request = &requests[i];

		switch (request->kind) {
		case REQUEST_RANGE:
			e = ask(question, MAY_READ, request->as.range.key, request->as.range.end);
			break;
		case REQUEST_PUT:
			e = may_put(question, &request->as.put);
			break;
		case REQUEST_DELETE:
			e = may_delete(question, &request->as.delete_range);
			break;
		case REQUEST_TXN:
			e = may_txn(question, request->as.txn);
			break;
		}
	}
	return e;
}

/* All of it, whichever branch is taken. */
static enum err may_txn(struct question *question, const struct txn_op *txn)
{
	enum err e = ERR_OK;

	for (size_t i = 0; i < txn->compare_count && !e; i++)
		e = ask(question, MAY_READ, txn->compares[i].key, txn->compares[i].end);
	if (!e)
		e = may_requests(question, txn->success, txn->success_count);
	return e ? e : may_requests(question, txn->failure, txn->failure_count);
}

static enum err may_run(struct question *question, const struct op *op)
{
	switch (op->kind) {
	case OP_PUT:
		return may_put(question, &op->in.put);
	case OP_DELETE:
		return may_delete(question, &op->in.delete_range);
	case OP_TXN: {
		enum err e = may_txn(question, &op->in.txn);

		return e || !check_txn_is_read_only(&op->in.txn)
			       ? e
			       : may_have_read(question->may, question->asker);
	}
	case OP_LEASE_REVOKE:
		return may_use_lease(question, op->in.lease_revoke.id);
	case OP_APPLY: /* a change of users, or of the cluster's record */
		return may_manage(question->may, question->asker);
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
	struct guard *guard = context;
	struct question question = {&guard->may, op->asker, apply, ERR_OK};
	enum err e = look_on_writer(guard, apply);

	if (e || !guard->may.users.record->enabled)
		return e;
	return may_run(&question, op);
}

void guard_store(struct guard *guard, struct store *store, const char *beside)
{
	store_set_guard(store, &(struct store_guard){.record = USERS_RECORD,
						     .beside = beside,
						     .may = on_op,
						     .context = guard});
}
