/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/write/answers.h"

#include <assert.h>

void answers_one(struct op_answers *answers, struct op *op)
{
	uint64_t pending = atomic_fetch_sub_explicit(&answers->store->counters.pending_ops, 1,
						     memory_order_relaxed);

	assert(pending > 0); /* Each submitted op is answered once. */
	answers->is_unreported = true;
	op->on_done(op);
}

void answers_all(struct op_answers *answers, struct inbox_node *ops, enum err e)
{
	while (ops) {
		struct op *op = container_of(ops, struct op, node);

		ops = ops->next; /* the submitter may free the op once it is answered */
		if (e) {
			op->err = e;
			op->revision = store_head(answers->store);
		}
		if (!op->err && op->kind == OP_COMPACT && op->in.compact.physical) {
			op->node.next = answers->physical;
			answers->physical = &op->node;
			continue;
		}
		answers_one(answers, op);
	}
}

void answers_physical(struct op_answers *answers, enum err e)
{
	struct inbox_node *node = answers->physical;

	answers->physical = NULL;
	while (node) {
		struct op *op = container_of(node, struct op, node);

		node = node->next;
		op->err = e;
		answers_one(answers, op);
	}
}

void answers_report(struct op_answers *answers)
{
	const struct store_listener *listener = &answers->store->config.listener;

	if (answers->is_unreported && listener->on_answered)
		listener->on_answered(listener->context);
	answers->is_unreported = false;
}
