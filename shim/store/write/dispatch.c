/* SPDX-License-Identifier: Apache-2.0 */
/* dispatch.c - runs one op in a batch: checks alarms and permissions, calls the implementation of
 * its kind, and undoes its writes if it fails. */
#include "shim/store/write/batch.h"

#include "shim/store/deferred_loss.h"
#include "shim/store/write/deferred.h"

#include <assert.h>

static enum err compact(struct batch *batch, int64_t revision)
{
	if (revision <= batch_compacted(batch))
		return ERR_COMPACTED;
	if (revision > batch->head)
		return ERR_FUTURE_REVISION;
	return batch_set_compacted(batch, revision);
}

static enum err run(struct batch *batch, struct op *op)
{
	switch (op->kind) {
	case OP_PUT: {
		enum err e = batch_put_check(batch, &op->in.put);

		return e ? e : batch_put(batch, &op->in.put, op->arena, &op->out.put);
	}
	case OP_DELETE:
		return batch_delete(batch, &op->in.delete_range, op->arena, &op->out.delete_range);
	case OP_TXN:
		return batch_txn(batch, &op->in.txn, op->arena, &op->out.txn);
	case OP_COMPACT:
		return compact(batch, op->in.compact.revision);
	case OP_LEASE_GRANT:
		return batch_grant(batch, op->in.lease_grant.id, op->in.lease_grant.ttl_seconds,
				   &op->out.lease.id, &op->out.lease.ttl_seconds);
	case OP_LEASE_REVOKE: {
		enum err e = batch_revoke(batch, op->in.lease_revoke.id, false);

		batch->revoked += !e;
		return e;
	}
	case OP_LEASE_EXPIRE:
		batch->settles |= deferred_has_grant(batch->store->light, op->in.lease_revoke.id);
		return batch_expire_if_due(batch, op->in.lease_revoke.id);
	case OP_ALARM_SET:
	case OP_ALARM_CLEAR:
		return batch_change_alarm(batch, op);
	case OP_APPLY: {
		size_t changes = batch->change_count;
		size_t lease_steps = batch->leases.count;
		enum err e = batch_apply(batch, op->in.apply.fn, op->in.apply.context);

		/* The rows must be durable before they are sent to other sites. */
		batch->settles |=
			batch->change_count > changes || batch->leases.count > lease_steps;
		return e;
	}
	case OP_JUMP:
		return deferred_loss_jump(batch, op->in.jump.revision);
	case OP_SETTLE:
		batch->settles = true;
		return ERR_OK;
	case OP_REPLAY:
		return batch_replay(batch, op->in.replay);
	case OP_DEFRAGMENT:
		break;
	}
	assert(!"an op that cannot run inside a batch");
	return ERR_STORAGE;
}

/* An internal op, whose result reveals no data to a client. */
static bool is_upkeep(const struct op *op)
{
	return !op->asker && (op->kind == OP_APPLY || op->kind == OP_SETTLE ||
			      op->kind == OP_REPLAY || op->kind == OP_LEASE_EXPIRE);
}

/* See client_wait.h.  The merge itself may be unable to continue until an alarm is cleared. */
static bool waits_for_merge(const struct op *op)
{
	if (op->kind == OP_ALARM_SET || op->kind == OP_ALARM_CLEAR || op->kind == OP_LEASE_EXPIRE)
		return false;
	return op->asker || op->kind == OP_COMPACT;
}

void batch_run(struct batch *batch, struct op *op)
{
	enum err e = atomic_load_explicit(&op->is_forsaken, memory_order_relaxed)
			     ? ERR_TIMEOUT
			     : batch_alarm_refuses(batch, op);

	if (batch->wait.causes && !e && waits_for_merge(op))
		e = ERR_NOT_LEADER;
	batch->is_asked |= !is_upkeep(op);
	batch_tell_rows(batch);
	batch_begin_op(batch);
	if (!e)
		e = batch_guard(batch, op);
	if (!e)
		e = run(batch, op);
	if (!e)
		e = batch_end_revision(batch);
	e = batch_end_op(batch, e);
	op->err = e;
	op->revision = batch->head;
}
