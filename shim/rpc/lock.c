/* SPDX-License-Identifier: Apache-2.0 */
/* lock.c - the service v3lockpb.Lock.  The first client in the wait queue holds the lock. */
#include "shim/rpc/lock.h"
#include "shim/rpc/wait_queue.h"

#include "api/proto/v3lock.pb-c.h"

#include <assert.h>

static_assert(sizeof(struct wait_queue) <= LOCK_STATE_BYTES, "it must fit into the call's state");

/* --- Lock --- */

static void grant_lock(struct wait_queue *waiter, int64_t revision)
{
	struct call *call = waiter->client.call;
	Etcdserverpb__ResponseHeader header = rpc_pb_header(rpc_of(call), revision);
	V3lockpb__LockResponse response = V3LOCKPB__LOCK_RESPONSE__INIT;

	if (!wait_queue_settle(waiter))
		return;
	response.header = &header;
	response.key = loopback_binary(waiter->key);
	rpc_reply_packed(call, &response.base);
}

static void on_entered(struct wait_queue *waiter, const ProtobufCBinaryData *former, bool is_first)
{
	(void)former;
	if (is_first)
		grant_lock(waiter, waiter->revision);
	else
		wait_queue_wait(waiter);
}

void lock_lock(struct call *call, struct bytes message)
{
	const V3lockpb__LockRequest *request =
		loopback_begin(call, &v3lockpb__lock_request__descriptor, message);
	struct wait_queue *waiter = call_state(call);

	if (!request)
		return;
	waiter->name = loopback_bytes(request->name);
	waiter->lease = request->lease;
	waiter->expired = "mutex: session is expired";
	waiter->on_entered = on_entered;
	waiter->on_turn = grant_lock;
	wait_queue_enter(waiter);
}

/* --- Unlock, which deletes any key, as in etcd ------------------------------------------------ */

static void on_unlocked(struct loopback *client, const void *answer)
{
	const Etcdserverpb__DeleteRangeResponse *deleted = answer;

	rpc_reply_header(client->call, deleted->header->revision);
}

void lock_unlock(struct call *call, struct bytes message)
{
	const V3lockpb__UnlockRequest *request =
		loopback_begin(call, &v3lockpb__unlock_request__descriptor, message);
	Etcdserverpb__DeleteRangeRequest delete = ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;

	if (!request)
		return;
	delete.key = request->key;
	loopback_ask(call_state(call), LOOPBACK_DELETE, &delete.base, on_unlocked);
}
