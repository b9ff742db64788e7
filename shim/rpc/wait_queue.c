/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/rpc/wait_queue.h"

#include "shim/net/call_ask.h"

#include <inttypes.h>
#include <stdio.h>

#define TIMEOUT_RETRY_MS 50

static struct wait_queue *waiter_of(struct loopback *client)
{
	return container_of(client, struct wait_queue, client);
}

/* --- requests --- */

void wait_queue_ask_lease(struct loopback *client, loopback_answer_fn *on_answer)
{
	Etcdserverpb__LeaseGrantRequest grant = ETCDSERVERPB__LEASE_GRANT_REQUEST__INIT;

	grant.ttl = WAIT_QUEUE_LEASE_SECONDS;
	loopback_ask(client, LOOPBACK_GRANT, &grant.base, on_answer);
}

static Etcdserverpb__RangeRequest first_of(struct bytes prefix, struct bytes end)
{
	Etcdserverpb__RangeRequest range = ETCDSERVERPB__RANGE_REQUEST__INIT;

	range.key = loopback_binary(prefix);
	range.range_end = loopback_binary(end);
	range.limit = 1;
	range.sort_target = ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__CREATE;
	range.sort_order = ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__ASCEND;
	return range;
}

void wait_queue_ask_first(struct loopback *client, struct bytes prefix, struct bytes end,
			  loopback_answer_fn *on_answer)
{
	Etcdserverpb__RangeRequest range = first_of(prefix, end);

	loopback_ask(client, LOOPBACK_RANGE, &range.base, on_answer);
}

static Etcdserverpb__Compare created_at(struct bytes key, int64_t revision)
{
	Etcdserverpb__Compare compare = ETCDSERVERPB__COMPARE__INIT;

	compare.key = loopback_binary(key);
	compare.target = ETCDSERVERPB__COMPARE__COMPARE_TARGET__CREATE;
	compare.target_union_case = ETCDSERVERPB__COMPARE__TARGET_UNION_CREATE_REVISION;
	compare.create_revision = revision;
	return compare;
}

void wait_queue_ask_if(struct loopback *client, struct bytes key, int64_t revision,
		       Etcdserverpb__RequestOp *then, loopback_answer_fn *on_answer)
{
	Etcdserverpb__TxnRequest txn = ETCDSERVERPB__TXN_REQUEST__INIT;
	Etcdserverpb__Compare compare = created_at(key, revision);

	txn.n_compare = txn.n_success = 1;
	txn.compare = (Etcdserverpb__Compare *[]){&compare};
	txn.success = &then;
	loopback_ask(client, LOOPBACK_TXN, &txn.base, on_answer);
}

/* --- leaving the queue ------------------------------------------------------------------------ */

static void on_left(struct wait_queue_key_user *user)
{
	struct wait_queue *waiter = container_of(user, struct wait_queue, user);

	if (waiter->why)
		loopback_refuse(&waiter->client, waiter->why);
}

void wait_queue_fail(struct wait_queue *waiter, const char *text)
{
	struct call *call = waiter->client.call;

	loop_timer_stop(&waiter->timeout);
	if (!waiter->user.key) {
		loopback_refuse(&waiter->client, text);
		return;
	}
	if (!call_is_ended(call)) {
		waiter->why = arena_text(call_arena(call), bytes_of_string(text));
		if (!waiter->why)
			waiter->why = err_text(ERR_NOMEM);
	}
	wait_queue_key_leave(&waiter->user);
}

/* Running out of memory may also mean that the answer to a committed write was lost. */
static bool may_have_written(enum err e)
{
	return e == ERR_NOMEM || !(loopback_is_invalid(e) || err_is_passing(e) || e == ERR_CORRUPT);
}

static void fail(struct loopback *client, const char *text)
{
	struct wait_queue *waiter = waiter_of(client);

	if (waiter->entering_after && may_have_written(loopback_error(text))) {
		wait_queue_key_note_unknown_entry(&waiter->user, waiter->entering_after);
		/* The removal waits for the same disk.  Only a pair needs the client to wait. */
		if (!wait_queue_key_is_in_pair(&waiter->user))
			loopback_refuse(client, text);
	}
	wait_queue_fail(waiter, text);
}

/* Returns true if the call has ended, and then gives up its key. */
static bool leave_if_ended(struct wait_queue *waiter)
{
	if (!call_is_ended(waiter->client.call))
		return false;
	wait_queue_key_leave(&waiter->user);
	return true;
}

bool wait_queue_settle(struct wait_queue *waiter)
{
	if (leave_if_ended(waiter))
		return false;
	wait_queue_key_note_success(&waiter->user, waiter->place);
	wait_queue_key_leave(&waiter->user);
	return true;
}

void wait_queue_end(struct call *call)
{
	struct wait_queue *waiter = call_state(call);

	loop_timer_stop(&waiter->timeout);
	wait_queue_key_cancel_on_left(&waiter->user);
	if (waiter->user.key &&
	    !waiter->client.on_answer) /* otherwise on_answer leaves the queue */
		wait_queue_key_leave(&waiter->user);
	loopback_end(&waiter->client);
}

/* --- waiting ---------------------------------------------------------------------------------- */

static void find_predecessor(struct wait_queue *waiter);

static void on_predecessor_deleted(struct loopback *client)
{
	find_predecessor(waiter_of(client));
}

static bool is_not_delete(struct loopback *client, int64_t header_revision,
			  const struct event *event)
{
	(void)client;
	(void)header_revision;
	return event->type != EVENT_DELETE;
}

static void on_rewritten(struct loopback *client, const void *answer)
{
	const Etcdserverpb__TxnResponse *txn = answer;
	struct wait_queue *waiter = waiter_of(client);

	if (txn->succeeded)
		waiter->on_turn(waiter, txn->header->revision);
	else
		wait_queue_fail(waiter, waiter->expired);
}

/* A new mod_revision keeps the other member of a pair from removing the key. */
static void rewrite_key(struct wait_queue *waiter)
{
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
	Etcdserverpb__RequestOp op = ETCDSERVERPB__REQUEST_OP__INIT;

	put.key = loopback_binary(waiter->key);
	put.ignore_value = put.ignore_lease = true;
	op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
	op.request_put = &put;
	wait_queue_ask_if(&waiter->client, waiter->key, waiter->place, &op, on_rewritten);
}

/* The lease may have ended during the wait.  The key may also have been deleted and created again,
 * which puts it behind other waiters. */
static void on_own_key(struct loopback *client, const void *answer)
{
	const Etcdserverpb__RangeResponse *range = answer;
	struct wait_queue *waiter = waiter_of(client);

	if (leave_if_ended(waiter))
		return;
	if (!range->n_kvs || range->kvs[0]->create_revision != waiter->place)
		wait_queue_fail(waiter, waiter->expired);
	else if (wait_queue_key_needs_rewrite(&waiter->user, range->kvs[0]->mod_revision))
		rewrite_key(waiter);
	else
		waiter->on_turn(waiter, range->header->revision);
}

static void read_own_key(struct wait_queue *waiter, loopback_answer_fn *on_answer)
{
	Etcdserverpb__RangeRequest get = ETCDSERVERPB__RANGE_REQUEST__INIT;

	get.key = loopback_binary(waiter->key);
	get.keys_only = true;
	loopback_ask(&waiter->client, LOOPBACK_RANGE, &get.base, on_answer);
}

static void on_predecessor(struct loopback *client, const void *answer)
{
	const Etcdserverpb__RangeResponse *range = answer;
	struct wait_queue *waiter = waiter_of(client);

	if (leave_if_ended(waiter))
		return;
	if (range->n_kvs)
		loopback_watch(client,
			       &(struct watch_spec){.key = loopback_bytes(range->kvs[0]->key),
						    .start_revision = range->header->revision + 1},
			       is_not_delete, on_predecessor_deleted);
	else
		read_own_key(waiter, on_own_key);
}

/* Finds the waiter immediately ahead of this one. */
static void find_predecessor(struct wait_queue *waiter)
{
	Etcdserverpb__RangeRequest range = first_of(waiter->prefix, waiter->end);

	range.sort_order = ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__DESCEND;
	range.max_create_revision = waiter->place - 1;
	loopback_ask(&waiter->client, LOOPBACK_RANGE, &range.base, on_predecessor);
}

static void on_timeout(struct loop_timer *timer)
{
	struct wait_queue *waiter = container_of(timer, struct wait_queue, timeout);

	if (!waiter->client.stream) { /* a request is pending */
		loop_timer_start(call_loop(waiter->client.call), timer, TIMEOUT_RETRY_MS, 0);
		return;
	}
	loopback_stop_watch(&waiter->client);
	wait_queue_fail(waiter, err_text(ERR_TIMEOUT));
}

void wait_queue_wait(struct wait_queue *waiter)
{
	struct call *call = waiter->client.call;

	if (leave_if_ended(waiter))
		return;
	if (!call_reports_end(call)) {
		waiter->timeout.fn = on_timeout;
		loop_timer_start(call_loop(call), &waiter->timeout,
				 (uint64_t)rpc_of(call)->config.request_timeout_ms, 0);
	}
	find_predecessor(waiter);
}

/* --- entering the queue ----------------------------------------------------------------------- */

static void on_entered(struct loopback *client, const void *answer)
{
	const Etcdserverpb__TxnResponse *txn = answer;
	const Etcdserverpb__RangeResponse *first = txn->responses[1]->response_range;
	struct wait_queue *waiter = waiter_of(client);
	const Mvccpb__KeyValue *former = NULL;
	struct wait_queue_key_entry entry;

	if (!txn->succeeded)
		former = txn->responses[0]->response_range->kvs[0];
	waiter->revision = txn->header->revision;
	waiter->place = former ? former->create_revision : waiter->revision;
	waiter->entering_after = 0;
	entry = (struct wait_queue_key_entry){
		.revision = waiter->revision,
		.create_revision = waiter->place,
		.former_mod_revision = former ? former->mod_revision : 0,
		.is_first = !first->n_kvs || first->kvs[0]->create_revision == waiter->place,
	};
	wait_queue_key_note_entry(&waiter->user, &entry);
	if (wait_queue_key_is_in_pair(&waiter->user))
		former = NULL;
	if (!leave_if_ended(waiter))
		waiter->on_entered(waiter, former ? &former->value : NULL, entry.is_first);
}

/* Creates the key unless it exists, and reads which key is first.  In a pair, an existing key is
 * rewritten (see wait_queue_key.h). */
static void ask_for_key(struct wait_queue *waiter)
{
	Etcdserverpb__Compare compare = created_at(waiter->key, 0);
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
	Etcdserverpb__RangeRequest get = ETCDSERVERPB__RANGE_REQUEST__INIT;
	Etcdserverpb__RangeRequest first = first_of(waiter->prefix, waiter->end);
	Etcdserverpb__RequestOp ops[3] = {ETCDSERVERPB__REQUEST_OP__INIT,
					  ETCDSERVERPB__REQUEST_OP__INIT,
					  ETCDSERVERPB__REQUEST_OP__INIT};
	Etcdserverpb__TxnRequest txn = ETCDSERVERPB__TXN_REQUEST__INIT;

	put.key = get.key = compare.key;
	put.value = loopback_binary(waiter->value);
	put.lease = waiter->lease;
	ops[0].request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
	ops[0].request_put = &put;
	ops[1].request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
	ops[1].request_range = &get;
	ops[2].request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
	ops[2].request_range = &first;
	txn.n_compare = 1;
	txn.compare = (Etcdserverpb__Compare *[]){&compare};
	txn.n_success = 2;
	txn.n_failure = wait_queue_key_is_in_pair(&waiter->user) ? 3 : 2;
	txn.success = (Etcdserverpb__RequestOp *[]){&ops[0], &ops[2]};
	txn.failure = (Etcdserverpb__RequestOp *[]){&ops[1], &ops[2], &ops[0]};
	loopback_ask(&waiter->client, LOOPBACK_TXN, &txn.base, on_entered);
}

bool wait_queue_prefix(struct call *call, struct bytes name, struct bytes *ret_prefix,
		       struct bytes *ret_end)
{
	uint8_t *text = arena_alloc(call_arena(call), 2 * (name.size + 1));
	uint8_t *end = text + name.size + 1;

	if (!text) {
		call_fail(call, fault(ERR_NOMEM, "a name of %zu bytes", name.size));
		return false;
	}
	pb_put_raw(text, name)[0] = '/';
	pb_put_raw(end, name)[0] = '/' + 1;
	*ret_prefix = bytes_of(text, name.size + 1);
	*ret_end = bytes_of(end, name.size + 1);
	return true;
}

/* The key is the prefix and the lease ID, formatted as Go formats a signed number in hex. */
static bool name_key(struct wait_queue *waiter)
{
	const uint64_t bits = (uint64_t)waiter->lease;
	struct bytes prefix = waiter->prefix;
	struct arena *arena = call_arena(waiter->client.call);
	char number[24];
	int size = snprintf(number, sizeof(number), "%s%" PRIx64, waiter->lease < 0 ? "-" : "",
			    waiter->lease < 0 ? -bits : bits);
	uint8_t *text = arena_alloc(arena, prefix.size + (size_t)size);

	if (!text)
		return false;
	pb_put_raw(pb_put_raw(text, prefix), bytes_of(number, (size_t)size));
	waiter->key = bytes_of(text, prefix.size + (size_t)size);
	return true;
}

/* The key of an earlier successful call was created at or before the revision of this read.  That
 * tells it from a key of this call if the outcome of the transaction remains unknown. */
static void on_read_before_entry(struct loopback *client, const void *answer)
{
	const Etcdserverpb__RangeResponse *range = answer;
	struct wait_queue *waiter = waiter_of(client);

	if (leave_if_ended(waiter))
		return;
	waiter->entering_after = range->header->revision;
	ask_for_key(waiter);
}

static void enter(struct wait_queue *waiter, int64_t own_lease)
{
	enum err e = name_key(waiter) ? wait_queue_key_join(&waiter->user, waiter->key, own_lease)
				      : fault(ERR_NOMEM, "the name of a key");

	if (e)
		call_fail(waiter->client.call, e);
	else if (!leave_if_ended(waiter))
		read_own_key(waiter, on_read_before_entry);
}

static void on_lease(struct loopback *client, const void *answer)
{
	const Etcdserverpb__LeaseGrantResponse *granted = answer;
	struct wait_queue *waiter = waiter_of(client);

	waiter->lease = granted->id;
	enter(waiter, granted->id);
}

void wait_queue_enter(struct wait_queue *waiter)
{
	waiter->client.on_failure = fail;
	waiter->user =
		(struct wait_queue_key_user){.call = waiter->client.call, .on_left = on_left};
	if (!wait_queue_prefix(waiter->client.call, waiter->name, &waiter->prefix, &waiter->end))
		return;
	if (waiter->lease)
		enter(waiter, 0);
	else
		wait_queue_ask_lease(&waiter->client, on_lease);
}
