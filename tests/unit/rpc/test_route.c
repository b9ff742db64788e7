/* SPDX-License-Identifier: Apache-2.0 */
/* Who may ask, and who answers.  The other server is this one, asked as it would be asked by its
 * pair. */
#include "tests/unit/rpc/rpc_rig.h"

#include "shim/store/internal.h"

#include <openssl/x509.h>

static struct other {
	enum lead who;
	unsigned questions;
	struct lead_request *forwarded; /* not answered yet */
	struct call_relay relay;
	bool is_answered;
	enum status status;
	char text[128];
	struct buffer answer;
} other;

static enum lead who(void *context)
{
	(void)context;
	return other.who;
}

static void confirm(void *context)
{
	(void)context;
	other.questions++;
}

static void forward(void *context, struct lead_request *forwarded)
{
	(void)context;
	assert_null(other.forwarded);
	other.forwarded = forwarded;
}

static int setup(void **state)
{
	struct rpc_rig *rig = rpc_rig_new(NULL);

	other = (struct other){0};
	rig->rpc.config.lead = (struct lead_port){
		.who = who, .confirm = confirm, .forward = forward, .context = rig};
	*state = rig;
	return 0;
}

static int teardown(void **state)
{
	rpc_rig_free(*state);
	return 0;
}

static void turns(struct rpc_rig *rig)
{
	for (int i = 0; i < 20; i++) {
		rpc_rig_turn(rig);
		rpc_rig_pause();
	}
}

static bool is_ended(struct rpc_rig *rig, int32_t id)
{
	turns(rig);
	return h2_peer_stream(&rig->peer, id)->is_ended;
}

static int32_t start_put(struct rpc_rig *rig, const char *key)
{
	Etcdserverpb__PutRequest request = ETCDSERVERPB__PUT_REQUEST__INIT;

	request.key = binary(key);
	request.value = binary("x");
	return rpc_rig_start(rig, KV_PATH("Put"), &request.base);
}

static int32_t start_get(struct rpc_rig *rig, bool serializable)
{
	Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;

	request.key = binary("k");
	request.serializable = serializable;
	return rpc_rig_start(rig, KV_PATH("Range"), &request.base);
}

static int64_t revision_of_put(struct rpc_rig *rig, int32_t id)
{
	Etcdserverpb__PutResponse *response;
	size_t offset = 0;
	struct bytes message;
	int64_t revision;

	assert_answer(rpc_rig_finish(rig, id), ERR_OK);
	message = rpc_rig_message(rig, id, &offset);
	response = etcdserverpb__put_response__unpack(NULL, message.size, message.data);
	assert_non_null(response);
	assert_int_equal(response->header->member_id, rig->rpc.identity.member_id);
	revision = response->header->revision;
	etcdserverpb__put_response__free_unpacked(response, NULL);
	return revision;
}

static void on_answer(struct call_relay *relay, enum status status, const char *text,
		      struct buffer *message)
{
	assert_ptr_equal(relay, &other.relay);
	other.is_answered = true;
	other.status = status;
	snprintf(other.text, sizeof(other.text), "%s", text);
	other.answer = *message;
	*message = BUFFER_INIT(0);
}

/* Executes the forwarded request as the other member would, whose role is `lead`. */
static void serve(struct rpc_rig *rig, enum lead lead)
{
	other.who = lead;
	other.is_answered = false;
	other.relay = (struct call_relay){
		.method = other.forwarded->method,
		.message = other.forwarded->message,
		.peer = other.forwarded->peer,
		.on_answer = on_answer,
	};
	assert_int_equal(call_relay(rig->loop, &rig->server, &other.relay), ERR_OK);
	while (!other.is_answered) {
		rpc_rig_turn(rig);
		rpc_rig_pause();
	}
	other.who = LEAD_THERE;
}

static void answer(enum lead_outcome outcome, int64_t revision)
{
	struct lead_request *forwarded = other.forwarded;

	other.forwarded = NULL;
	forwarded->status = other.status;
	forwarded->text = other.text;
	forwarded->answer = buffer_bytes(&other.answer);
	forwarded->revision = revision;
	forwarded->done(forwarded, outcome);
	buffer_fini(&other.answer);
}

/* --- */

/* A request of who has a certificate. */
static enum status ask_as(struct rpc_rig *rig, const char *common_name, const char *method,
			  const ProtobufCMessage *message)
{
	return rpc_rig_ask_as(
		rig, (struct call_peer){.address = "192.0.2.1:1", .common_name = common_name},
		method, message);
}

static void test_who_may_only_read_writes_nothing(void **state)
{
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
	Etcdserverpb__RangeRequest get = ETCDSERVERPB__RANGE_REQUEST__INIT;
	Etcdserverpb__TxnRequest txn = ETCDSERVERPB__TXN_REQUEST__INIT;
	Etcdserverpb__StatusRequest empty = ETCDSERVERPB__STATUS_REQUEST__INIT;
	Etcdserverpb__RequestOp op = ETCDSERVERPB__REQUEST_OP__INIT, *ops = &op;
	struct rpc_rig *rig = *state;

	put.key = get.key = binary("k");
	op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
	op.request_range = &get;
	txn.success = &ops;
	txn.n_success = 1;
	rig->rpc.config.readers = "amy, bob ,eve";
	assert_int_equal(ask_as(rig, "bob", "Put", &put.base), STATUS_PERMISSION_DENIED);
	assert_int_equal(ask_as(rig, "bob", "Range", &get.base), STATUS_OK);
	assert_int_equal(ask_as(rig, "bob", "Txn", &txn.base), STATUS_OK);
	op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
	op.request_put = &put;
	assert_int_equal(ask_as(rig, "eve", "Txn", &txn.base), STATUS_PERMISSION_DENIED);
	assert_int_equal(ask_as(rig, "eve", "Defragment", &empty.base), STATUS_PERMISSION_DENIED);
	assert_int_equal(ask_as(rig, "eve", "UserAdd", &empty.base), STATUS_PERMISSION_DENIED);
	assert_int_equal(ask_as(rig, "eve", "Status", &empty.base), STATUS_OK);
	assert_int_equal(ask_as(rig, "eve", "Lock", &empty.base), STATUS_PERMISSION_DENIED);
	assert_int_equal(ask_as(rig, "eve", "Check", &empty.base), STATUS_OK);
	assert_int_equal(ask_as(rig, "eve", "Alarm", &empty.base), STATUS_OK);
	assert_int_equal(store_head(rig->store.store), 1);
	assert_int_equal(ask_as(rig, "ev", "Put", &put.base), STATUS_OK);
	assert_int_equal(ask_as(rig, "eve2", "Put", &put.base), STATUS_OK);
	assert_int_equal(ask_as(rig, NULL, "Put", &put.base), STATUS_OK);
}

static void test_a_certificate_without_a_name_is_passed_on(void **state)
{
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
	struct rpc_rig *rig = *state;
	X509 *certificate = X509_new();

	put.key = binary("k");
	other.who = LEAD_THERE;
	other.relay = (struct call_relay){
		.message = rpc_rig_pack(rig, &put.base),
		.peer = {.address = "192.0.2.1:1", .certificate = certificate},
		.is_own = true,
		.on_answer = on_answer,
	};
	for (size_t i = 0; i < rpc_method_count; i++)
		if (!strcmp(rpc_methods[i].name, "Put"))
			other.relay.method = &rpc_methods[i];
	assert_int_equal(call_relay(rig->loop, &rig->server, &other.relay), ERR_OK);
	turns(rig);
	assert_non_null(other.forwarded);
	assert_null(other.forwarded->peer.certificate);
	assert_non_null(other.forwarded->peer.common_name);
	assert_string_equal(other.forwarded->peer.common_name, "");
	answer(LEAD_UNSENT, 0);
	other.who = LEAD_ALONE;
	rpc_lead_changed(&rig->rpc);
	while (!other.is_answered)
		turns(rig);
	buffer_fini(&other.answer);
	X509_free(certificate);
}

static void test_while_nobody_leads_what_needs_one_waits(void **state)
{
	struct rpc_rig *rig = *state;
	int32_t put, get;

	other.who = LEAD_NOBODY;
	put = start_put(rig, "k");
	get = start_get(rig, false);
	assert_answer(rpc_rig_finish(rig, start_get(rig, true)), ERR_OK);
	assert_false(is_ended(rig, put));
	assert_false(is_ended(rig, get));
	other.who = LEAD_ALONE;
	rpc_lead_changed(&rig->rpc);
	assert_int_equal(revision_of_put(rig, put), 2);
	assert_answer(rpc_rig_finish(rig, get), ERR_OK);
}

static int32_t start_watch(struct rpc_rig *rig)
{
	Etcdserverpb__WatchRequest request = ETCDSERVERPB__WATCH_REQUEST__INIT;
	Etcdserverpb__WatchCreateRequest create = ETCDSERVERPB__WATCH_CREATE_REQUEST__INIT;
	int32_t stream = h2_peer_call(&rig->peer, "/etcdserverpb.Watch/Watch", NULL);

	create.key = binary("k");
	request.request_union_case = ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST;
	request.create_request = &create;
	h2_peer_message(&rig->peer, stream, rpc_rig_pack(rig, &request.base), false);
	return stream;
}

static void test_what_may_not_count_is_shown_to_nobody(void **state)
{
	struct rpc_rig *rig = *state;
	int32_t watch, get;
	struct bytes message;
	size_t offset = 0;

	other.who = LEAD_UNSURE;
	get = start_get(rig, true);
	watch = start_watch(rig);
	assert_false(is_ended(rig, get));
	assert_false(h2_peer_next(&rig->peer, watch, &offset, &message));
	other.who = LEAD_NOBODY; /* now it counts, and that is enough for these */
	rpc_lead_changed(&rig->rpc);
	assert_answer(rpc_rig_finish(rig, get), ERR_OK);
	turns(rig);
	assert_true(h2_peer_next(&rig->peer, watch, &offset, &message));
}

static void test_nobody_waits_for_ever(void **state)
{
	struct rpc_rig *rig = *state;

	rig->rpc.config.request_timeout_ms = 100;
	other.who = LEAD_NOBODY;
	assert_answer(rpc_rig_finish(rig, start_put(rig, "k")), ERR_TIMEOUT);
	other.who = LEAD_HERE; /* asked, and never answered */
	assert_answer(rpc_rig_finish(rig, start_get(rig, false)), ERR_TIMEOUT);
	other.who = LEAD_THERE;
	assert_answer(rpc_rig_finish(rig, start_put(rig, "k")), ERR_TIMEOUT);
	answer(LEAD_UNKNOWN, 0); /* too late for anybody */
	assert_int_equal(store_head(rig->store.store), 1);
}

static void test_one_question_serves_all_reads_that_came_before_it(void **state)
{
	struct rpc_rig *rig = *state;
	int32_t first, second, third;

	other.who = LEAD_HERE;
	first = start_get(rig, false);
	turns(rig);
	second = start_get(rig, false);
	third = start_get(rig, false);
	assert_false(is_ended(rig, first));
	assert_int_equal(other.questions, 1);
	rpc_lead_confirmed(&rig->rpc, ERR_OK, 0);
	assert_answer(rpc_rig_finish(rig, first), ERR_OK);
	assert_false(is_ended(rig, second));
	assert_int_equal(other.questions, 2);
	rpc_lead_confirmed(&rig->rpc, ERR_OK, 0);
	assert_answer(rpc_rig_finish(rig, second), ERR_OK);
	assert_answer(rpc_rig_finish(rig, third), ERR_OK);
	assert_int_equal(revision_of_put(rig, start_put(rig, "k")), 2); /* asks nobody */
	assert_int_equal(other.questions, 2);
}

static void test_a_read_waits_for_what_the_leader_had_shown(void **state)
{
	struct rpc_rig *rig = *state;
	int32_t get;

	other.who = LEAD_THERE;
	get = start_get(rig, false);
	turns(rig);
	rpc_lead_confirmed(&rig->rpc, ERR_OK, 3);
	assert_false(is_ended(rig, get));
	rig_put(&rig->store, "k", "1");
	assert_false(is_ended(rig, get));
	rig_put(&rig->store, "k", "2");
	assert_answer(rpc_rig_finish(rig, get), ERR_OK);
}

static void test_a_write_is_answered_as_at_the_leader_and_when_it_is_here(void **state)
{
	struct rpc_rig *rig = *state;
	Etcdserverpb__PutRequest request = ETCDSERVERPB__PUT_REQUEST__INIT;
	int32_t put;

	other.who = LEAD_THERE;
	put = start_put(rig, "k");
	turns(rig);
	assert_string_equal(other.forwarded->peer.address, "192.0.2.1:999");
	serve(rig, LEAD_HERE);
	assert_int_equal(other.status, STATUS_OK);
	assert_int_equal(store_head(rig->store.store), 2);
	answer(LEAD_ANSWERED, 2);
	assert_int_equal(revision_of_put(rig, put), 2);

	put = rpc_rig_start(rig, KV_PATH("Put"), &request.base); /* without a key */
	turns(rig);
	serve(rig, LEAD_HERE);
	answer(LEAD_ANSWERED, 3);
	assert_false(is_ended(rig, put)); /* nor is a refusal told early */
	rig_put(&rig->store, "k", "1");
	assert_answer(rpc_rig_finish(rig, put), ERR_EMPTY_KEY);
}

static void test_who_is_asked_and_does_not_lead_says_so(void **state)
{
	struct rpc_rig *rig = *state;
	int32_t put;

	other.who = LEAD_THERE;
	put = start_put(rig, "k");
	turns(rig);
	serve(rig, LEAD_THERE);
	assert_int_equal(other.status, err_status(ERR_NOT_LEADER));
	assert_string_equal(other.text, err_text(ERR_NOT_LEADER));
	assert_true(other.relay.is_declined);
	answer(LEAD_UNSENT, 0);
	other.who = LEAD_ALONE;
	assert_int_equal(revision_of_put(rig, put), 2);
}

static void test_a_write_that_may_have_been_done_is_not_repeated(void **state)
{
	struct rpc_rig *rig = *state;
	int32_t put;

	other.who = LEAD_THERE;
	put = start_put(rig, "k");
	turns(rig);
	answer(LEAD_UNKNOWN, 0);
	assert_answer(rpc_rig_finish(rig, put), ERR_TIMEOUT);
}

/* The writer refuses each group once, as one does whose server leads no longer. */
static unsigned refusals;

static enum err before_commit(void *context, const struct store_group *group)
{
	(void)context;
	(void)group;
	return refusals++ ? ERR_OK : ERR_NOT_LEADER;
}

static void test_a_write_that_was_taken_back_goes_to_the_new_leader(void **state)
{
	struct rpc_rig *rig = *state;

	rig->store.store->config.consent.before_commit = before_commit;
	other.who = LEAD_HERE;
	refusals = 0;
	assert_int_equal(revision_of_put(rig, start_put(rig, "k")), 2);
	assert_int_equal(refusals, 2);
}

/* --- a stream --- */

static int64_t next_ttl(struct rpc_rig *rig, int32_t stream, size_t *offset)
{
	Etcdserverpb__LeaseKeepAliveResponse *response;
	struct bytes message;
	int64_t ttl;

	while (!h2_peer_next(&rig->peer, stream, offset, &message))
		turns(rig);
	response =
		etcdserverpb__lease_keep_alive_response__unpack(NULL, message.size, message.data);
	assert_non_null(response);
	ttl = response->ttl;
	etcdserverpb__lease_keep_alive_response__free_unpacked(response, NULL);
	return ttl;
}

static void test_renewals_of_one_stream_go_to_whoever_leads(void **state)
{
	struct rpc_rig *rig = *state;
	Etcdserverpb__LeaseKeepAliveRequest request = ETCDSERVERPB__LEASE_KEEP_ALIVE_REQUEST__INIT;
	int32_t stream = h2_peer_call(&rig->peer, LEASE_PATH("LeaseKeepAlive"), NULL);
	size_t offset = 0;

	rig_grant(&rig->store, 7, 100);
	request.id = 7;
	other.who = LEAD_THERE;
	for (int i = 0; i < 3; i++)
		h2_peer_message(&rig->peer, stream, rpc_rig_pack(rig, &request.base), false);
	h2_peer_write(&rig->peer, stream, bytes_of(NULL, 0), true);
	turns(rig);
	serve(rig, LEAD_HERE);
	answer(LEAD_ANSWERED, 1);
	assert_int_equal(next_ttl(rig, stream, &offset), 100);
	turns(rig);
	other.who = LEAD_NOBODY;
	answer(LEAD_UNSENT, 0);
	turns(rig);
	other.who = LEAD_ALONE;
	assert_int_equal(next_ttl(rig, stream, &offset), 100);
	assert_int_equal(next_ttl(rig, stream, &offset), 100);
	assert_answer(rpc_rig_finish(rig, stream), ERR_OK);
}

/* --- members --- */

static const char *const no_urls[] = {NULL};
static const struct lead_member other_member = {
	.id = 77, .name = "b", .client_urls = no_urls, .peer_urls = no_urls};

static const struct lead_member *tell_other(void *context)
{
	(void)context;
	return &other_member;
}

static void assert_leader(struct rpc_rig *rig, enum lead lead, uint64_t id, size_t errors)
{
	Etcdserverpb__StatusRequest request = ETCDSERVERPB__STATUS_REQUEST__INIT;
	Etcdserverpb__StatusResponse *status;

	other.who = lead;
	RPC_ANSWER(rig, MAINTENANCE_PATH("Status"), &request, etcdserverpb__status_response__unpack,
		   status);
	assert_int_equal(status->leader, id);
	assert_int_equal(status->n_errors, errors);
	if (errors)
		assert_string_equal(status->errors[0], err_text(ERR_NO_LEADER));
	etcdserverpb__status_response__free_unpacked(status, NULL);
}

static void test_status_names_who_leads_and_the_list_has_both(void **state)
{
	struct rpc_rig *rig = *state;
	Etcdserverpb__MemberListRequest request = ETCDSERVERPB__MEMBER_LIST_REQUEST__INIT;
	Etcdserverpb__MemberListResponse *list;

	rig->rpc.config.lead.other = tell_other;
	assert_leader(rig, LEAD_HERE, rig->rpc.identity.member_id, 0);
	assert_leader(rig, LEAD_THERE, 77, 0);
	assert_leader(rig, LEAD_NOBODY, 0, 1);
	RPC_ANSWER(rig, CLUSTER_PATH("MemberList"), &request,
		   etcdserverpb__member_list_response__unpack, list);
	assert_int_equal(list->n_members, 2);
	assert_int_equal(list->members[0]->id, 77);
	assert_string_equal(list->members[1]->name, "one");
	etcdserverpb__member_list_response__free_unpacked(list, NULL);
}

static void test_what_a_pair_does_by_its_own_verbs_names_them(void **state)
{
	struct rpc_rig *rig = *state;
	Etcdserverpb__MemberRemoveRequest leave = ETCDSERVERPB__MEMBER_REMOVE_REQUEST__INIT;
	Etcdserverpb__MoveLeaderRequest move = ETCDSERVERPB__MOVE_LEADER_REQUEST__INIT;

	rig->rpc.config.lead.other = tell_other;
	other.who = LEAD_HERE;
	leave.id = move.targetid = 77;
	assert_answer(rpc_rig_call(rig, CLUSTER_PATH("MemberRemove"), &leave.base), ERR_PAIR_STAYS);
	assert_answer(rpc_rig_call(rig, MAINTENANCE_PATH("MoveLeader"), &move.base),
		      ERR_PAIR_SWITCH);
	move.targetid = 78;
	assert_answer(rpc_rig_call(rig, MAINTENANCE_PATH("MoveLeader"), &move.base),
		      ERR_BAD_LEADER_TRANSFEREE);
}

static void test_a_watch_that_requires_a_leader_survives_a_takeover_but_not_more(void **state)
{
	static const struct peer_header require[] = {{"hasleader", "true"}, {NULL, NULL}};
	struct rpc_rig *rig = *state;
	int32_t strict = h2_peer_call(&rig->peer, "/etcdserverpb.Watch/Watch", require);
	int32_t other_stream = h2_peer_call(&rig->peer, "/etcdserverpb.Watch/Watch", NULL);

	turns(rig);
	rig->rpc.config.request_timeout_ms = 900; /* two looks are no more than that */
	other.who = LEAD_NOBODY;
	while (!rig->rpc.leaderless_ms)
		turns(rig);
	other.who = LEAD_THERE;
	while (rig->rpc.leaderless_ms)
		turns(rig);
	assert_false(is_ended(rig, strict));
	other.who = LEAD_NOBODY;
	assert_answer(rpc_rig_finish(rig, strict), ERR_NO_LEADER);
	assert_false(is_ended(rig, other_stream));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
		TEST(test_who_may_only_read_writes_nothing),
		TEST(test_a_certificate_without_a_name_is_passed_on),
		TEST(test_while_nobody_leads_what_needs_one_waits),
		TEST(test_what_may_not_count_is_shown_to_nobody),
		TEST(test_nobody_waits_for_ever),
		TEST(test_one_question_serves_all_reads_that_came_before_it),
		TEST(test_a_read_waits_for_what_the_leader_had_shown),
		TEST(test_a_write_is_answered_as_at_the_leader_and_when_it_is_here),
		TEST(test_who_is_asked_and_does_not_lead_says_so),
		TEST(test_a_write_that_may_have_been_done_is_not_repeated),
		TEST(test_a_write_that_was_taken_back_goes_to_the_new_leader),
		TEST(test_status_names_who_leads_and_the_list_has_both),
		TEST(test_what_a_pair_does_by_its_own_verbs_names_them),
		TEST(test_a_watch_that_requires_a_leader_survives_a_takeover_but_not_more),
		TEST(test_renewals_of_one_stream_go_to_whoever_leads),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
