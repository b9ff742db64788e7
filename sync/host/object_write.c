/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/object_write.h"

#include "shim/base/list.h"
#include "sync/core/limits.h"

#include <assert.h>

#define TRIES_MAX 5

static void end(struct object_write *write, enum err e)
{
	write->is_busy = false;
	write->done(write->context, e);
}

static void on_done(struct op *op) /* on the writer */
{
	struct object_write *write = op->owner;

	loop_post(write->loop, &write->answered);
}

/* Puts the value if the key is as it was seen, and tells how it is if not. */
static void submit(struct object_write *write, int64_t seen_revision, bool reads_only)
{
	enum err e;

	arena_fini(&write->arena);
	arena_init(&write->arena, KUBE_OBJECT_BYTES_MAX + KIB);
	write->compare = (struct compare){.result = COMPARE_EQUAL,
					  .target = COMPARE_MOD,
					  .key = write->key,
					  .number = seen_revision};
	write->put = (struct request){.kind = REQUEST_PUT,
				      .as.put = {.key = write->key,
						 .value = buffer_bytes(&write->value),
						 .lease = write->lease}};
	write->get = (struct request){.kind = REQUEST_RANGE, .as.range = {.key = write->key}};
	write->op = (struct op){
		.owner = write,
		.kind = OP_TXN,
		.arena = &write->arena,
		.in.txn = {.compares = &write->compare,
			   .compare_count = 1,
			   .success = reads_only ? &write->get : &write->put,
			   .success_count = 1,
			   .failure = &write->get,
			   .failure_count = 1},
		.on_done = on_done,
	};
	e = store_submit(write->store, &write->op);
	if (e)
		end(write, e);
}

static void write_over(struct object_write *write, const struct range_result *found)
{
	struct bytes old = found->kv_count ? found->kvs[0].value : bytes_of(NULL, 0);
	int64_t seen = found->kv_count ? found->kvs[0].mod_revision : 0;
	enum err e = write->make(write->context, old, &write->value);

	if (!e && write->value.size)
		e = store_quota_check(write->store, (int64_t)(write->value.size + write->key.size));
	if (!e && write->value.size && write->tries++ == TRIES_MAX)
		e = ERR_AGAIN;
	if (e || !write->value.size)
		end(write, e);
	else
		submit(write, seen, false);
}

static void on_answered(struct loop_task *task)
{
	struct object_write *write = container_of(task, struct object_write, answered);
	const struct txn_result *result = &write->op.out.txn;

	if (write->op.err || result->responses[0].kind == REQUEST_PUT)
		end(write, write->op.err);
	else
		write_over(write, &result->responses[0].as.range);
}

void object_write_start(struct object_write *write)
{
	assert(!write->is_busy);
	write->is_busy = true;
	write->tries = 0;
	write->answered.fn = on_answered;
	write->value.bytes_max = KUBE_OBJECT_BYTES_MAX;
	write->value.size = 0;
	submit(write, 0, true);
}

void object_write_fini(struct object_write *write)
{
	buffer_fini(&write->value);
	arena_fini(&write->arena);
}
