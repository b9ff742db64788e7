/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/write/cut.h"

#include "api/op.h"
#include "shim/base/limits.h"
#include "shim/base/list.h"

static size_t requests_bytes(const struct request *requests, size_t count)
{
	size_t bytes = 0;

	for (size_t i = 0; i < count; i++)
		if (requests[i].kind == REQUEST_PUT)
			bytes += requests[i].as.put.value.size;
	return bytes;
}

static size_t op_bytes(const struct op *op)
{
	if (op->kind == OP_PUT)
		return op->in.put.value.size;
	if (op->kind == OP_TXN)
		return requests_bytes(op->in.txn.success, op->in.txn.success_count) +
		       requests_bytes(op->in.txn.failure, op->in.txn.failure_count);
	return 0;
}

/* What another store has done fits behind that alone, not behind what was asked of this one. */
static bool goes_alone(const struct op *op)
{
	return op->kind == OP_DEFRAGMENT || op->kind == OP_REPLAY;
}

struct op *cut_next(struct cut *cut, struct inbox_node **waiting)
{
	struct op *op = *waiting ? container_of(*waiting, struct op, node) : NULL;

	if (!op || cut->is_full || (cut->ops.count && goes_alone(op)))
		return NULL;
	*waiting = op->node.next;
	inbox_chain_add(&cut->ops, &op->node);
	cut->bytes += op_bytes(op);
	cut->is_full = goes_alone(op) || cut->ops.count == WRITER_BATCH_OPS_MAX ||
		       cut->ops.count == cut->share || cut->bytes >= WRITER_BATCH_BYTES_MAX;
	return op;
}

/* Not for a few: they came together with others, which would be left behind. */
bool cut_wants_more(const struct cut *cut)
{
	return cut->ops.count && !cut->is_full && cut->ops.count < cut->share - cut->share / 8;
}

struct inbox_node *cut_take(struct inbox_node **waiting)
{
	struct cut cut = {0};

	while (cut_next(&cut, waiting))
		continue;
	return cut.ops.first;
}
