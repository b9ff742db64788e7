/* SPDX-License-Identifier: Apache-2.0 */
/* election.c - the service v3electionpb.Election.  The first client in the wait queue is the
 * leader, and the value of its key is its proclamation. */
#include "shim/rpc/lock.h"
#include "shim/rpc/wait_queue.h"

#include "api/proto/v3election.pb-c.h"

#include <assert.h>

static const char no_leader_key[] = "\"leader\" field must be provided";
static const char not_leader[] = "election: not leader";

static_assert(sizeof(struct wait_queue) <= LOCK_STATE_BYTES, "it must fit into the call's state");

/* --- Campaign --- */

/* As in etcd, the header has the revision at which the candidate entered the election. */
static void on_turn(struct wait_queue *waiter, int64_t revision)
{
	struct call *call = waiter->client.call;
	Etcdserverpb__ResponseHeader header = rpc_pb_header(rpc_of(call), waiter->revision);
	V3electionpb__LeaderKey leader = V3ELECTIONPB__LEADER_KEY__INIT;
	V3electionpb__CampaignResponse response = V3ELECTIONPB__CAMPAIGN_RESPONSE__INIT;

	(void)revision;
	if (!wait_queue_settle(waiter))
		return;
	leader.name = loopback_binary(waiter->name);
	leader.key = loopback_binary(waiter->key);
	leader.rev = waiter->place;
	leader.lease = waiter->lease;
	response.header = &header;
	response.leader = &leader;
	rpc_reply_packed(call, &response.base);
}

/* Puts the value if the leader's key still has the create revision leader->rev. */
static void put_value(struct loopback *client, const V3electionpb__LeaderKey *leader,
		      ProtobufCBinaryData value, loopback_answer_fn *on_answer)
{
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
	Etcdserverpb__RequestOp op = ETCDSERVERPB__REQUEST_OP__INIT;

	put.key = leader->key;
	put.value = value;
	put.lease = leader->lease;
	op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
	op.request_put = &put;
	wait_queue_ask_if(client, loopback_bytes(leader->key), leader->rev, &op, on_answer);
}

static void on_new_value(struct loopback *client, const void *answer)
{
	const Etcdserverpb__TxnResponse *txn = answer;
	struct wait_queue *waiter = container_of(client, struct wait_queue, client);

	if (txn->succeeded)
		wait_queue_wait(waiter);
	else
		wait_queue_fail(waiter, not_leader);
}

static void on_entered(struct wait_queue *waiter, const ProtobufCBinaryData *former, bool is_first)
{
	V3electionpb__LeaderKey own = V3ELECTIONPB__LEADER_KEY__INIT;

	if (!former || bytes_equal(loopback_bytes(*former), waiter->value)) {
		if (is_first)
			on_turn(waiter, waiter->revision);
		else
			wait_queue_wait(waiter);
		return;
	}
	own.key = loopback_binary(waiter->key);
	own.rev = waiter->place;
	own.lease = waiter->lease;
	put_value(&waiter->client, &own, loopback_binary(waiter->value), on_new_value);
}

void election_campaign(struct call *call, struct bytes message)
{
	const V3electionpb__CampaignRequest *request =
		loopback_begin(call, &v3electionpb__campaign_request__descriptor, message);
	struct wait_queue *waiter = call_state(call);

	if (!request)
		return;
	waiter->name = loopback_bytes(request->name);
	waiter->value = loopback_bytes(request->value);
	waiter->lease = request->lease;
	waiter->expired = "election: session is expired";
	waiter->on_entered = on_entered;
	waiter->on_turn = on_turn;
	wait_queue_enter(waiter);
}

/* --- Proclaim, Resign --- */

struct proclaim {
	struct loopback client; /* must be the first member */
	const V3electionpb__ProclaimRequest *request;
};

static void on_proclaimed(struct loopback *client, const void *answer)
{
	const Etcdserverpb__TxnResponse *txn = answer;

	if (txn->succeeded)
		rpc_reply_header(client->call, txn->header->revision);
	else
		loopback_refuse(client, not_leader);
}

static void on_lease(struct loopback *client, const void *answer)
{
	const Etcdserverpb__LeaseGrantResponse *granted = answer;
	const struct proclaim *proclaim = container_of(client, struct proclaim, client);

	proclaim->request->leader->lease = granted->id;
	put_value(client, proclaim->request->leader, proclaim->request->value, on_proclaimed);
}

void election_proclaim(struct call *call, struct bytes message)
{
	const V3electionpb__ProclaimRequest *request =
		loopback_begin(call, &v3electionpb__proclaim_request__descriptor, message);
	struct proclaim *proclaim = call_state(call);

	if (!request)
		return;
	proclaim->request = request;
	if (!request->leader)
		loopback_refuse(&proclaim->client, no_leader_key);
	else if (!request->leader->lease)
		wait_queue_ask_lease(&proclaim->client, on_lease);
	else
		put_value(&proclaim->client, request->leader, request->value, on_proclaimed);
}

/* Resign also succeeds for a client that was not the leader. */
static void on_resigned(struct loopback *client, const void *answer)
{
	const Etcdserverpb__TxnResponse *txn = answer;

	rpc_reply_header(client->call, txn->header->revision);
}

void election_resign(struct call *call, struct bytes message)
{
	const V3electionpb__ResignRequest *request =
		loopback_begin(call, &v3electionpb__resign_request__descriptor, message);
	Etcdserverpb__DeleteRangeRequest delete = ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;
	Etcdserverpb__RequestOp op = ETCDSERVERPB__REQUEST_OP__INIT;

	if (!request)
		return;
	if (!request->leader) {
		loopback_refuse(call_state(call), no_leader_key);
		return;
	}
	delete.key = request->leader->key;
	op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
	op.request_delete_range = &delete;
	wait_queue_ask_if(call_state(call), loopback_bytes(delete.key), request->leader->rev, &op,
			  on_resigned);
}

/* --- Leader --- */

static void on_leader(struct loopback *client, const void *answer)
{
	const Etcdserverpb__RangeResponse *range = answer;
	V3electionpb__LeaderResponse response = V3ELECTIONPB__LEADER_RESPONSE__INIT;

	if (!range->n_kvs) {
		loopback_refuse(client, "election: no leader");
		return;
	}
	response.header = range->header;
	response.kv = range->kvs[0];
	rpc_reply_packed(client->call, &response.base);
}

void election_leader(struct call *call, struct bytes message)
{
	const V3electionpb__LeaderRequest *request =
		loopback_begin(call, &v3electionpb__leader_request__descriptor, message);
	struct bytes prefix, end;

	if (request && wait_queue_prefix(call, loopback_bytes(request->name), &prefix, &end))
		wait_queue_ask_first(call_state(call), prefix, end, on_leader);
}
