/* SPDX-License-Identifier: Apache-2.0 */
/* Lock and Election, from HTTP/2 down to the store. */
#include "tests/unit/rpc/rpc_rig.h"

#include "api/proto/v3election.pb-c.h"
#include "api/proto/v3lock.pb-c.h"

#define LOCK_PATH(name) "/v3lockpb.Lock/" name
#define ELECTION_PATH(name) "/v3electionpb.Election/" name

static int setup(void **state)
{
	struct rpc_rig *rig = rpc_rig_new(NULL);

	for (int64_t id = 1; id <= 9; id++)
		assert_int_equal(rig_grant(&rig->store, id, 600), ERR_OK);
	*state = rig;
	return 0;
}

static int teardown(void **state)
{
	rpc_rig_free(*state);
	return 0;
}

/* --- what clients do --- */

static int32_t start_lock(struct rpc_rig *rig, const char *name, int64_t lease)
{
	V3lockpb__LockRequest request = V3LOCKPB__LOCK_REQUEST__INIT;

	request.name = binary(name);
	request.lease = lease;
	return rpc_rig_start(rig, LOCK_PATH("Lock"), &request.base);
}

static int32_t start_campaign(struct rpc_rig *rig, int64_t lease, const char *value)
{
	V3electionpb__CampaignRequest request = V3ELECTIONPB__CAMPAIGN_REQUEST__INIT;

	request.name = binary("e");
	request.lease = lease;
	request.value = binary(value);
	return rpc_rig_start(rig, ELECTION_PATH("Campaign"), &request.base);
}

static void assert_locked(struct rpc_rig *rig, int32_t id, const char *key, int64_t revision)
{
	V3lockpb__LockResponse *response;
	size_t offset = 0;
	struct bytes message;

	assert_answer(rpc_rig_finish(rig, id), ERR_OK);
	message = rpc_rig_message(rig, id, &offset);
	response = v3lockpb__lock_response__unpack(NULL, message.size, message.data);
	assert_non_null(response);
	assert_binary(response->key, key);
	assert_int_equal(response->header->revision, revision);
	assert_int_equal(response->header->member_id, rig->rpc.identity.member_id);
	v3lockpb__lock_response__free_unpacked(response, NULL);
}

static void assert_elected(struct rpc_rig *rig, int32_t id, const char *key, int64_t place)
{
	V3electionpb__CampaignResponse *response;
	size_t offset = 0;
	struct bytes message;

	assert_answer(rpc_rig_finish(rig, id), ERR_OK);
	message = rpc_rig_message(rig, id, &offset);
	response = v3electionpb__campaign_response__unpack(NULL, message.size, message.data);
	assert_non_null(response);
	assert_binary(response->leader->key, key);
	assert_binary(response->leader->name, "e");
	assert_int_equal(response->leader->rev, place);
	v3electionpb__campaign_response__free_unpacked(response, NULL);
}

static void assert_refused(struct rpc_rig *rig, int32_t id, const char *text)
{
	const struct peer_stream *stream = rpc_rig_finish(rig, id);

	assert_string_equal(stream->grpc_message, text);
	assert_int_equal(stream->grpc_status, STATUS_UNKNOWN);
}

static void unlock(struct rpc_rig *rig, const char *key)
{
	V3lockpb__UnlockRequest request = V3LOCKPB__UNLOCK_REQUEST__INIT;

	request.key = binary(key);
	assert_answer(rpc_rig_call(rig, LOCK_PATH("Unlock"), &request.base), ERR_OK);
}

static void end_lease(struct rpc_rig *rig, int64_t id)
{
	Etcdserverpb__LeaseRevokeRequest request = ETCDSERVERPB__LEASE_REVOKE_REQUEST__INIT;

	request.id = id;
	assert_answer(rpc_rig_call(rig, LEASE_PATH("LeaseRevoke"), &request.base), ERR_OK);
}

static void go_away(struct rpc_rig *rig, int32_t id)
{
	h2_peer_frame(&rig->peer, NGHTTP2_RST_STREAM, 0, id, BYTES_LITERAL("\0\0\0\x08"));
}

/* Until the store has come so far and so many listen. */
static void until(struct rpc_rig *rig, int64_t head, uint64_t listeners)
{
	struct hub_stats stats = {0};

	for (unsigned left = RPC_WAIT_MS * 5; left; left--) {
		rpc_rig_turn(rig);
		hub_stats(rig->hub, &stats);
		if (store_head(rig->store.store) == head && stats.watchers == listeners)
			return;
		rpc_rig_pause();
	}
	fail_msg("revision %lld, %llu listen", (long long)store_head(rig->store.store),
		 (unsigned long long)stats.watchers);
}

static void assert_waits(struct rpc_rig *rig, int32_t id)
{
	assert_false(h2_peer_stream(&rig->peer, id)->is_ended);
}

/* --- Lock --- */

static void test_a_lock_goes_from_one_to_the_next(void **state)
{
	struct rpc_rig *rig = *state;
	int32_t second, third;

	assert_locked(rig, start_lock(rig, "a", 1), "a/1", 2);
	assert_locked(rig, start_lock(rig, "a", 1), "a/1", 2); /* it has it */
	second = start_lock(rig, "a", 2);
	until(rig, 3, 1);
	third = start_lock(rig, "a", 3);
	until(rig, 4, 2);
	unlock(rig, "a/1");
	assert_locked(rig, second, "a/2", 5);
	assert_waits(rig, third);
	unlock(rig, "a/2");
	assert_locked(rig, third, "a/3", 6);
	until(rig, 6, 0);
}

static void test_who_goes_away_leaves_no_key(void **state)
{
	struct rpc_rig *rig = *state;
	int32_t second, third;

	assert_locked(rig, start_lock(rig, "a", 1), "a/1", 2);
	second = start_lock(rig, "a", 2);
	until(rig, 3, 1);
	third = start_lock(rig, "a", 3);
	until(rig, 4, 2);
	go_away(rig, second);
	until(rig, 5, 1);
	assert_null(rig_get(&rig->store, "a/2", 0));
	assert_waits(rig, third);
	unlock(rig, "a/1");
	assert_locked(rig, third, "a/3", 6);
}

/* Its key is on its way to the disk. */
static void test_who_goes_away_at_once_leaves_no_key(void **state)
{
	struct rpc_rig *rig = *state;
	int32_t id = start_lock(rig, "a", 1);

	h2_peer_exchange(&rig->peer);
	go_away(rig, id);
	until(rig, 3, 0);
	assert_null(rig_get(&rig->store, "a/1", 0));
}

static void test_who_asks_again_and_goes_away_keeps_the_lock(void **state)
{
	struct rpc_rig *rig = *state;
	int32_t id;

	assert_locked(rig, start_lock(rig, "a", 1), "a/1", 2);
	id = start_lock(rig, "a", 1);
	h2_peer_exchange(&rig->peer);
	go_away(rig, id);
	assert_locked(rig, start_lock(rig, "b", 1), "b/1", 3); /* the writer is past it */
	until(rig, 3, 0);
	assert_non_null(rig_get(&rig->store, "a/1", 0));
}

static void test_a_lease_that_ends_while_its_client_waits(void **state)
{
	struct rpc_rig *rig = *state;
	int32_t second;

	assert_locked(rig, start_lock(rig, "a", 1), "a/1", 2);
	second = start_lock(rig, "a", 2);
	until(rig, 3, 1);
	end_lease(rig, 2);
	assert_waits(rig, second);
	end_lease(rig, 1); /* the holder's */
	assert_refused(rig, second, "mutex: session is expired");
	until(rig, 5, 0);
}

static void test_a_lock_without_a_lease_gets_one(void **state)
{
	struct rpc_rig *rig = *state;
	struct store_stats stats;
	int32_t id;

	assert_locked(rig, start_lock(rig, "a", 1), "a/1", 2);
	id = start_lock(rig, "a", 0);
	until(rig, 3, 1);
	store_stats(rig->store.store, &stats);
	assert_int_equal(stats.lease_count, 10);
	go_away(rig, id);
	until(rig, 4, 0);
	store_stats(rig->store.store, &stats);
	assert_int_equal(stats.lease_count, 9); /* and it goes with its client */
}

static void test_locks_that_are_refused(void **state)
{
	struct rpc_rig *rig = *state;
	V3lockpb__UnlockRequest nothing = V3LOCKPB__UNLOCK_REQUEST__INIT;
	int32_t malformed = h2_peer_call(&rig->peer, LOCK_PATH("Lock"), NULL);

	assert_refused(rig, start_lock(rig, "a", 99), err_text(ERR_LEASE_NOT_FOUND));
	assert_refused(rig, start_lock(rig, "a", INT64_MIN), err_text(ERR_LEASE_NOT_FOUND));
	assert_refused(rig, rpc_rig_start(rig, LOCK_PATH("Unlock"), &nothing.base),
		       err_text(ERR_EMPTY_KEY));
	h2_peer_message(&rig->peer, malformed, BYTES_LITERAL("\xff"), true);
	assert_int_equal(rpc_rig_finish(rig, malformed)->grpc_status, STATUS_INTERNAL);
	assert_int_equal(store_head(rig->store.store), 1);
}

/* Many wait, some go, and the connection is lost with the rest. */
static void test_a_lost_connection_ends_all_waits(void **state)
{
	struct rpc_rig *rig = *state;
	int32_t ids[10];

	for (int64_t lease = 1; lease <= 9; lease++)
		ids[lease] = start_lock(rig, "a", lease);
	until(rig, 10, 8);
	go_away(rig, ids[5]);
	go_away(rig, ids[9]);
	until(rig, 12, 6);
	rpc_rig_disconnect(rig);
	rpc_rig_connect(rig, NULL);
	until(rig, 18, 0);
	assert_non_null(rig_get(&rig->store, "a/1", 0)); /* it has the lock until its lease ends */
}

static struct bytes relayed_text;

static void on_relay_answer(struct call_relay *relay, enum status status, const char *text,
			    struct buffer *message)
{
	(void)relay;
	(void)message;
	assert_int_equal(status, STATUS_UNKNOWN);
	assert_string_equal(text, err_text(ERR_TIMEOUT));
	relayed_text = BYTES_LITERAL("answered");
}

/* A request in JSON: nobody tells when its client has gone, or that the server stops. */
static void test_who_could_go_unheard_does_not_wait_for_ever(void **state)
{
	struct rpc_rig *rig = *state;
	struct call_relay relay = {
		.message = BYTES_LITERAL("\x0a\x01"
					 "a\x10\x02"),
		.peer = {.address = ""},
		.on_answer = on_relay_answer,
	};

	assert_locked(rig, start_lock(rig, "a", 1), "a/1", 2);
	rig->rpc.config.request_timeout_ms = 100;
	for (size_t i = 0; i < rpc_method_count; i++)
		if (!strcmp(rpc_methods[i].name, "Lock"))
			relay.method = &rpc_methods[i];
	assert_int_equal(call_relay(rig->loop, &rig->server, &relay), ERR_OK);
	until(rig, 4, 0); /* the key came, and went */
	while (!relayed_text.size)
		rpc_rig_turn(rig);
	assert_null(rig_get(&rig->store, "a/2", 0));
}

/* --- errors, and several calls for one key --- */

static void set_alarm(struct rpc_rig *rig, enum op_kind kind, enum alarm alarm)
{
	struct op op = {.kind = kind, .in.alarm = alarm};

	assert_int_equal(rig_do(&rig->store, &op), ERR_OK);
}

/* Returns after the writer has answered everything that the loop has been asked for so far. */
static void flush(struct rpc_rig *rig)
{
	Etcdserverpb__TxnRequest nothing = ETCDSERVERPB__TXN_REQUEST__INIT;

	for (int i = 0; i < 3; i++)
		assert_answer(rpc_rig_call(rig, KV_PATH("Txn"), &nothing.base), ERR_OK);
}

static void test_a_candidate_whose_lease_has_ended_does_not_lead(void **state)
{
	struct rpc_rig *rig = *state;
	int32_t second, third;

	assert_elected(rig, start_campaign(rig, 1, "one"), "e/1", 2);
	second = start_campaign(rig, 2, "two");
	until(rig, 3, 1);
	third = start_campaign(rig, 3, "three");
	until(rig, 4, 2);
	end_lease(rig, 2);
	end_lease(rig, 1);
	assert_refused(rig, second, "election: session is expired");
	assert_elected(rig, third, "e/3", 4);
}

static void test_a_key_that_was_created_again_has_lost_its_place(void **state)
{
	struct rpc_rig *rig = *state;
	int32_t old, third, again;

	assert_locked(rig, start_lock(rig, "a", 1), "a/1", 2);
	old = start_lock(rig, "a", 2);
	until(rig, 3, 1);
	unlock(rig, "a/2");
	third = start_lock(rig, "a", 3);
	until(rig, 5, 2);
	again = start_lock(rig, "a", 2);
	until(rig, 6, 3);
	unlock(rig, "a/1");
	assert_locked(rig, third, "a/3", 7);
	assert_refused(rig, old, "mutex: session is expired");
	unlock(rig, "a/3");
	assert_locked(rig, again, "a/2", 8);
}

static void test_a_cancelled_call_leaves_the_key_to_its_repetition(void **state)
{
	struct rpc_rig *rig = *state;
	int32_t first, again;

	assert_locked(rig, start_lock(rig, "a", 1), "a/1", 2);
	first = start_lock(rig, "a", 2);
	again = start_lock(rig, "a", 2);
	until(rig, 3, 2);
	go_away(rig, first);
	flush(rig);
	unlock(rig, "a/1");
	assert_locked(rig, again, "a/2", 4);
}

static void test_a_cancelled_call_leaves_the_key_that_another_call_holds(void **state)
{
	struct rpc_rig *rig = *state;
	int32_t first = start_lock(rig, "a", 1), again = start_lock(rig, "a", 1);

	h2_peer_exchange(&rig->peer);
	uv_run(loop_uv(rig->loop), UV_RUN_NOWAIT);
	go_away(rig, first);
	assert_locked(rig, again, "a/1", 2);
	flush(rig);
	assert_non_null(rig_get(&rig->store, "a/1", 0));
}

static void test_the_removal_of_a_key_is_repeated_until_it_succeeds(void **state)
{
	struct rpc_rig *rig = *state;
	int32_t second;

	assert_locked(rig, start_lock(rig, "a", 1), "a/1", 2);
	second = start_lock(rig, "a", 2);
	until(rig, 3, 1);
	set_alarm(rig, OP_ALARM_SET, ALARM_CORRUPT);
	go_away(rig, second);
	flush(rig);
	assert_non_null(rig_get(&rig->store, "a/2", 0));
	set_alarm(rig, OP_ALARM_CLEAR, ALARM_CORRUPT);
	until(rig, 4, 0);
	assert_null(rig_get(&rig->store, "a/2", 0));
}

static void test_a_full_store_removes_a_waiter_and_keeps_the_holder(void **state)
{
	struct rpc_rig *rig = *state;
	int32_t second;

	assert_elected(rig, start_campaign(rig, 1, "one"), "e/1", 2);
	second = start_campaign(rig, 2, "two");
	until(rig, 3, 1);
	set_alarm(rig, OP_ALARM_SET, ALARM_NOSPACE);
	assert_refused(rig, start_campaign(rig, 1, "uno"), err_text(ERR_NO_SPACE));
	go_away(rig, second);
	until(rig, 4, 0);
	flush(rig);
	assert_non_null(rig_get(&rig->store, "e/1", 0));
	assert_null(rig_get(&rig->store, "e/2", 0));
}

/* Keeps the writer inside a group until it is opened. */
struct gate {
	struct rig_op op;
	atomic_bool is_reached;
	atomic_bool is_open;
};

static enum err wait_at_gate(struct apply *apply, void *context)
{
	struct gate *gate = context;

	(void)apply;
	atomic_store(&gate->is_reached, true);
	while (!atomic_load(&gate->is_open))
		rpc_rig_pause();
	return ERR_OK;
}

static void close_gate(struct rpc_rig *rig, struct gate *gate)
{
	*gate = (struct gate){.op.op = {.kind = OP_APPLY, .in.apply = {wait_at_gate, gate}}};
	assert_int_equal(rig_submit(&rig->store, &gate->op), ERR_OK);
}

static void until_reached(struct gate *gate)
{
	while (!atomic_load(&gate->is_reached))
		rpc_rig_pause();
}

/* The transaction of a Lock call runs, and is committed only after the call has timed out. */
static void lock_with_a_late_commit(struct rpc_rig *rig, int64_t lease)
{
	static struct gate before, after;
	int32_t id;

	close_gate(rig, &before);
	until_reached(&before);
	id = start_lock(rig, "a", lease);
	for (int i = 0; i < 5; i++) /* until the writer has the transaction */
		rpc_rig_turn(rig);
	close_gate(rig, &after);
	atomic_store(&before.is_open, true);
	until_reached(&after);
	rig->rpc.config.request_timeout_ms = 1;
	rig->rpc.patience.fn(&rig->rpc.patience);
	assert_refused(rig, id, err_text(ERR_TIMEOUT));
	rig->rpc.config.request_timeout_ms = REQUEST_TIMEOUT_MS;
	atomic_store(&after.is_open, true);
	assert_int_equal(rig_wait(&after.op), ERR_OK);
}

static void test_a_key_that_is_committed_after_a_timeout_is_removed(void **state)
{
	struct rpc_rig *rig = *state;

	lock_with_a_late_commit(rig, 1);
	until(rig, 3, 0);
	assert_locked(rig, start_lock(rig, "a", 2), "a/2", 4);
}

static void test_a_timeout_of_the_holder_does_not_release_its_lock(void **state)
{
	struct rpc_rig *rig = *state;

	assert_locked(rig, start_lock(rig, "a", 1), "a/1", 2);
	lock_with_a_late_commit(rig, 1);
	flush(rig);
	assert_non_null(rig_get(&rig->store, "a/1", 0));
}

/* --- in a pair --- */

static struct {
	enum lead who;
	struct lead_request *forwarded;
} other;

static enum lead who(void *context)
{
	(void)context;
	return other.who;
}

static void forward(void *context, struct lead_request *forwarded)
{
	(void)context;
	other.forwarded = forwarded;
}

static void confirm(void *context)
{
	rpc_lead_confirmed(context, ERR_OK, 1);
}

/* Starts a Lock call at a follower, and returns when its transaction has been forwarded. */
static int32_t start_forwarded_lock(struct rpc_rig *rig)
{
	int32_t id;

	other.who = LEAD_THERE;
	other.forwarded = NULL;
	rig->rpc.config.lead = (struct lead_port){
		.who = who, .confirm = confirm, .forward = forward, .context = &rig->rpc};
	id = start_lock(rig, "a", 1);
	while (!other.forwarded) {
		assert_waits(rig, id);
		rpc_rig_turn(rig);
	}
	return id;
}

/* The old leader has replicated the key, and fails before it answers. */
static void test_a_key_of_a_write_that_a_failover_interrupts_is_removed(void **state)
{
	struct rpc_rig *rig = *state;
	int32_t id = start_forwarded_lock(rig);

	rig_put(&rig->store, "a/1", "");
	other.who = LEAD_ALONE;
	other.forwarded->done(other.forwarded, LEAD_UNKNOWN);
	assert_refused(rig, id, err_text(ERR_TIMEOUT));
	assert_null(rig_get(&rig->store, "a/1", 0));
}

/* The client gives up during a failover, and gets the lock through the other member. */
static void test_a_key_that_the_other_member_may_have_created_stays(void **state)
{
	struct rpc_rig *rig = *state;
	int32_t id = start_forwarded_lock(rig);

	other.who = LEAD_NOBODY;
	other.forwarded->done(other.forwarded, LEAD_UNKNOWN);
	go_away(rig, id);
	for (int i = 0; i < 5; i++)
		rpc_rig_turn(rig);
	rig_put(&rig->store, "a/1", "");
	other.who = LEAD_ALONE;
	rpc_lead_changed(&rig->rpc);
	flush(rig);
	assert_non_null(rig_get(&rig->store, "a/1", 0));
}

static void test_the_box_that_leads_is_asked_for_the_key(void **state)
{
	struct rpc_rig *rig = *state;
	int32_t id = start_forwarded_lock(rig);
	struct lead_request *forwarded = other.forwarded;

	assert_string_equal(forwarded->method->name, "Txn");
	assert_string_equal(forwarded->peer.address, "192.0.2.1:999");
	other.who = LEAD_ALONE;
	forwarded->done(forwarded, LEAD_UNSENT);
	assert_locked(rig, id, "a/1", 2);
}

/* --- Election --- */

static void test_an_election(void **state)
{
	struct rpc_rig *rig = *state;
	V3electionpb__LeaderRequest request = V3ELECTIONPB__LEADER_REQUEST__INIT;
	V3electionpb__LeaderResponse *leader;
	int32_t second;

	request.name = binary("e");
	assert_refused(rig, rpc_rig_start(rig, ELECTION_PATH("Leader"), &request.base),
		       "election: no leader");
	assert_elected(rig, start_campaign(rig, 1, "one"), "e/1", 2);
	second = start_campaign(rig, 2, "two");
	until(rig, 3, 1);
	assert_elected(rig, start_campaign(rig, 1, "uno"), "e/1", 2); /* another value */
	RPC_ANSWER(rig, ELECTION_PATH("Leader"), &request, v3electionpb__leader_response__unpack,
		   leader);
	assert_binary(leader->kv->value, "uno");
	assert_int_equal(leader->header->revision, 4);
	v3electionpb__leader_response__free_unpacked(leader, NULL);
	end_lease(rig, 1);
	assert_elected(rig, second, "e/2", 3);
	until(rig, 5, 0);
}

static enum status status_of(struct rpc_rig *rig, const char *path, const char *key,
			     int64_t revision, int64_t lease)
{
	V3electionpb__ProclaimRequest request = V3ELECTIONPB__PROCLAIM_REQUEST__INIT;
	V3electionpb__LeaderKey leader = V3ELECTIONPB__LEADER_KEY__INIT;

	leader.key = binary(key);
	leader.rev = revision;
	leader.lease = lease;
	request.leader = *key ? &leader : NULL;
	return (enum status)rpc_rig_call(rig, path, &request.base)->grpc_status;
}

static void test_only_a_leader_proclaims_and_resigns(void **state)
{
	struct rpc_rig *rig = *state;

	assert_elected(rig, start_campaign(rig, 1, "one"), "e/1", 2);
	assert_int_equal(status_of(rig, ELECTION_PATH("Proclaim"), "", 0, 0), STATUS_UNKNOWN);
	assert_int_equal(status_of(rig, ELECTION_PATH("Proclaim"), "e/1", 3, 1), STATUS_UNKNOWN);
	assert_int_equal(store_head(rig->store.store), 2);
	assert_int_equal(status_of(rig, ELECTION_PATH("Proclaim"), "e/1", 2, 1), STATUS_OK);
	assert_int_equal(status_of(rig, ELECTION_PATH("Proclaim"), "e/1", 2, 0), STATUS_OK);
	assert_int_equal(store_head(rig->store.store), 4);
	assert_int_equal(status_of(rig, ELECTION_PATH("Resign"), "", 0, 0), STATUS_UNKNOWN);
	assert_int_equal(status_of(rig, ELECTION_PATH("Resign"), "e/1", 3, 1), STATUS_OK);
	assert_int_equal(store_head(rig->store.store), 4); /* that was another's key */
	assert_int_equal(status_of(rig, ELECTION_PATH("Resign"), "e/1", 2, 1), STATUS_OK);
	assert_int_equal(store_head(rig->store.store), 5);
}

static void assert_told(struct rpc_rig *rig, int32_t id, size_t *offset, const char *value,
			int64_t revision)
{
	V3electionpb__LeaderResponse *response;
	struct bytes message;

	while (!h2_peer_next(&rig->peer, id, offset, &message)) {
		assert_waits(rig, id);
		rpc_rig_turn(rig);
	}
	response = v3electionpb__leader_response__unpack(NULL, message.size, message.data);
	assert_non_null(response);
	assert_binary(response->kv->value, value);
	assert_int_equal(response->header->revision, revision);
	v3electionpb__leader_response__free_unpacked(response, NULL);
}

static void test_an_observer_hears_of_each_leader(void **state)
{
	struct rpc_rig *rig = *state;
	V3electionpb__LeaderRequest request = V3ELECTIONPB__LEADER_REQUEST__INIT;
	size_t offset = 0;
	int32_t id;

	request.name = binary("e");
	id = rpc_rig_start(rig, ELECTION_PATH("Observe"), &request.base);
	until(rig, 1, 1);
	rig_put(&rig->store, "e0", "no candidate");
	rig_put(&rig->store, "e/1", "one");
	assert_told(rig, id, &offset, "one", 3);
	rig_put(&rig->store, "e/2", "two");
	rig_put(&rig->store, "e/1", "uno");
	assert_told(rig, id, &offset, "uno", 5);
	rig_delete(&rig->store, "e/1", "");
	assert_told(rig, id, &offset, "two", 6);
	rig_delete(&rig->store, "e/2", "");
	until(rig, 7, 1);
	rig_put(&rig->store, "e/3", "three");
	assert_told(rig, id, &offset, "three", 8);
	go_away(rig, id);
	until(rig, 8, 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
		TEST(test_a_lock_goes_from_one_to_the_next),
		TEST(test_who_goes_away_leaves_no_key),
		TEST(test_who_goes_away_at_once_leaves_no_key),
		TEST(test_who_asks_again_and_goes_away_keeps_the_lock),
		TEST(test_a_lease_that_ends_while_its_client_waits),
		TEST(test_a_lock_without_a_lease_gets_one),
		TEST(test_locks_that_are_refused),
		TEST(test_a_lost_connection_ends_all_waits),
		TEST(test_who_could_go_unheard_does_not_wait_for_ever),
		TEST(test_a_candidate_whose_lease_has_ended_does_not_lead),
		TEST(test_a_key_that_was_created_again_has_lost_its_place),
		TEST(test_a_cancelled_call_leaves_the_key_to_its_repetition),
		TEST(test_a_cancelled_call_leaves_the_key_that_another_call_holds),
		TEST(test_the_removal_of_a_key_is_repeated_until_it_succeeds),
		TEST(test_a_full_store_removes_a_waiter_and_keeps_the_holder),
		TEST(test_a_key_that_is_committed_after_a_timeout_is_removed),
		TEST(test_a_timeout_of_the_holder_does_not_release_its_lock),
		TEST(test_a_key_of_a_write_that_a_failover_interrupts_is_removed),
		TEST(test_a_key_that_the_other_member_may_have_created_stays),
		TEST(test_the_box_that_leads_is_asked_for_the_key),
		TEST(test_an_election),
		TEST(test_only_a_leader_proclaims_and_resigns),
		TEST(test_an_observer_hears_of_each_leader),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
