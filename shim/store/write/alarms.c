/* SPDX-License-Identifier: Apache-2.0 */
/* alarms.c - raises and clears alarms in a batch, and decides which ops an alarm refuses. */
#include "shim/store/write/batch.h"

enum err batch_set_alarm(struct batch *batch, enum alarm alarm, bool raise)
{
	unsigned bit = 1u << alarm;
	sqlite3_stmt *stmt;
	enum err e;

	stmt = conn_stmt(batch->conn, raise ? STMT_ALARM_SET : STMT_ALARM_DELETE);
	if (stmt)
		sqlite3_bind_int(stmt, 1, (int)alarm);
	e = batch_broken(batch, conn_run(batch->conn, stmt));
	batch->alarms_raised = raise ? batch->alarms_raised | bit : batch->alarms_raised & ~bit;
	batch->alarms_cleared = raise ? batch->alarms_cleared & ~bit : batch->alarms_cleared | bit;
	return e;
}

/* A client may always clear the alarm of the quota.  The server itself does so only if a managed
 * store has room, because the next write would raise the alarm again. */
static bool must_stay(const struct store *store, const struct op *op)
{
	return op->in.alarm == ALARM_NOSPACE && !op->asker && quota_is_reclaiming(store) &&
	       !quota_has_margin(store);
}

enum err batch_change_alarm(struct batch *batch, struct op *op)
{
	enum alarm alarm = op->in.alarm;
	bool raise = op->kind == OP_ALARM_SET;
	bool is_raised = batch_alarms(batch) & 1u << alarm;

	op->out.alarm_changed = false;
	if (alarm == ALARM_NONE || (!raise && (!is_raised || must_stay(batch->store, op))))
		return ERR_OK;
	op->out.alarm_changed = is_raised != raise;
	if (alarm == ALARM_NOSPACE && !is_raised && op->asker)
		atomic_store(&batch->store->quota.is_alarm_manual, true);
	return batch_set_alarm(batch, alarm, raise);
}

/* Follows etcd's applierV3Corrupt and applierV3Capped. */
enum err batch_alarm_refuses(const struct batch *batch, const struct op *op)
{
	unsigned alarms = batch_alarms(batch);
	bool corrupt = alarms & (1u << ALARM_CORRUPT);
	bool no_space = alarms & (1u << ALARM_NOSPACE);

	if (!alarms)
		return ERR_OK;
	switch (op->kind) {
	case OP_PUT:
	case OP_LEASE_GRANT:
		return corrupt ? ERR_CORRUPT : no_space ? ERR_NO_SPACE : ERR_OK;
	case OP_TXN:
		if (corrupt && !txn_is_readonly(&op->in.txn))
			return ERR_CORRUPT;
		return no_space && txn_has_put(&op->in.txn) ? ERR_NO_SPACE : ERR_OK;
	case OP_DELETE:
	case OP_COMPACT:
	case OP_LEASE_REVOKE:
	case OP_LEASE_EXPIRE:
	case OP_JUMP:
		return corrupt ? ERR_CORRUPT : ERR_OK;
	case OP_APPLY: /* a client's change of users or members is always allowed */
		return corrupt && !op->asker ? ERR_CORRUPT : ERR_OK;
	case OP_ALARM_SET:
	case OP_ALARM_CLEAR:
	case OP_DEFRAGMENT:
	case OP_SETTLE:
	case OP_REPLAY: /* the replayed group may clear the alarm */
		return ERR_OK;
	}
	return ERR_OK;
}
