/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/rpc/rpc_rig.h"

#include <openssl/x509.h>

#define AUTH_PATH(name) "/etcdserverpb.Auth/" name

/* Users are called as their passwords. */
struct fixture {
	struct rpc_rig *rig;
	char root[64];
	char amy[64];
};

static char *text(const char *of)
{
	return (char *)(uintptr_t)of;
}

static struct peer_stream *ask(struct fixture *f, const char *token, const char *path,
			       const ProtobufCMessage *message)
{
	const struct peer_header headers[] = {{"token", token}, {0}};
	int32_t id = h2_peer_call(&f->rig->peer, path, token ? headers : NULL);

	h2_peer_message(&f->rig->peer, id, rpc_rig_pack(f->rig, message), true);
	return rpc_rig_finish(f->rig, id);
}

static void add_user(struct fixture *f, const char *name)
{
	Etcdserverpb__AuthUserAddRequest add = ETCDSERVERPB__AUTH_USER_ADD_REQUEST__INIT;

	add.name = add.password = text(name);
	assert_answer(ask(f, NULL, AUTH_PATH("UserAdd"), &add.base), ERR_OK);
}

static void add_role(struct fixture *f, const char *user, const char *role)
{
	Etcdserverpb__AuthRoleAddRequest add = ETCDSERVERPB__AUTH_ROLE_ADD_REQUEST__INIT;
	Etcdserverpb__AuthUserGrantRoleRequest grant =
		ETCDSERVERPB__AUTH_USER_GRANT_ROLE_REQUEST__INIT;

	add.name = grant.role = text(role);
	grant.user = text(user);
	assert_answer(ask(f, NULL, AUTH_PATH("RoleAdd"), &add.base), ERR_OK);
	assert_answer(ask(f, NULL, AUTH_PATH("UserGrantRole"), &grant.base), ERR_OK);
}

static void permit(struct fixture *f, const char *token, Authpb__Permission__Type type,
		   const char *key, const char *end)
{
	Etcdserverpb__AuthRoleGrantPermissionRequest grant =
		ETCDSERVERPB__AUTH_ROLE_GRANT_PERMISSION_REQUEST__INIT;
	Authpb__Permission permission = AUTHPB__PERMISSION__INIT;

	permission.permtype = type;
	permission.key = binary(key);
	permission.range_end = binary(end);
	grant.name = text("amys");
	grant.perm = &permission;
	assert_answer(ask(f, token, AUTH_PATH("RoleGrantPermission"), &grant.base), ERR_OK);
}

static void log_in(struct fixture *f, const char *name, char token[64])
{
	Etcdserverpb__AuthenticateRequest request = ETCDSERVERPB__AUTHENTICATE_REQUEST__INIT;
	Etcdserverpb__AuthenticateResponse *response;

	request.name = request.password = text(name);
	RPC_ANSWER(f->rig, AUTH_PATH("Authenticate"), &request,
		   etcdserverpb__authenticate_response__unpack, response);
	snprintf(token, 64, "%s", response->token);
	assert_int_equal(token[16], '.');
	etcdserverpb__authenticate_response__free_unpacked(response, NULL);
}

static void enable(struct fixture *f, enum err expected)
{
	Etcdserverpb__AuthEnableRequest request = ETCDSERVERPB__AUTH_ENABLE_REQUEST__INIT;

	assert_answer(ask(f, NULL, AUTH_PATH("AuthEnable"), &request.base), expected);
}

static int set_up(void **state)
{
	struct fixture *f = calloc(1, sizeof(*f));

	f->rig = rpc_rig_new(NULL);
	f->rig->rpc.passwords.cost = PASSWORD_COST_MIN;
	enable(f, ERR_AUTH_NO_ROOT_USER);
	add_user(f, "root");
	add_user(f, "amy");
	enable(f, ERR_AUTH_NO_ROOT_ROLE);
	add_role(f, "root", "root");
	add_role(f, "amy", "amys");
	permit(f, NULL, AUTHPB__PERMISSION__TYPE__READ, "a", "c");
	permit(f, NULL, AUTHPB__PERMISSION__TYPE__READWRITE, "b", "c");
	enable(f, ERR_OK);
	log_in(f, "root", f->root);
	log_in(f, "amy", f->amy);
	*state = f;
	return 0;
}

static int tear_down(void **state)
{
	struct fixture *f = *state;

	rpc_rig_free(f->rig);
	free(f);
	return 0;
}

/* --- */

static void put(struct fixture *f, const char *token, const char *key, int64_t lease,
		enum err expected)
{
	Etcdserverpb__PutRequest request = ETCDSERVERPB__PUT_REQUEST__INIT;

	request.key = binary(key);
	request.lease = lease;
	assert_answer(ask(f, token, KV_PATH("Put"), &request.base), expected);
}

static void get(struct fixture *f, const char *token, const char *key, const char *end,
		enum err expected)
{
	Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;

	request.key = binary(key);
	request.range_end = binary(end);
	assert_answer(ask(f, token, KV_PATH("Range"), &request.base), expected);
	assert_answer(ask(f, token, KV_PATH("RangeStream"), &request.base), expected);
}

static void test_each_user_has_his_keys(void **state)
{
	struct fixture *f = *state;

	put(f, f->root, "x", 0, ERR_OK);
	put(f, f->amy, "b", 0, ERR_OK);
	put(f, f->amy, "a", 0, ERR_AUTH_DENIED);
	put(f, f->amy, "x", 0, ERR_AUTH_DENIED);
	put(f, NULL, "b", 0, ERR_AUTH_USER_EMPTY);
	put(f, "abcdefghijklmnop.1", "b", 0, ERR_AUTH_BAD_TOKEN);
	get(f, f->amy, "a", "c", ERR_OK);
	get(f, f->amy, "a", "", ERR_OK);
	get(f, f->amy, "a", "d", ERR_AUTH_DENIED);
	get(f, NULL, "a", "", ERR_AUTH_USER_EMPTY);
	get(f, "x", "a", "", ERR_AUTH_BAD_TOKEN);
	get(f, f->root, "a", "z", ERR_OK);
}

/* A bad request is bad before anybody asks who sent it. */
static void test_checks_come_in_the_order_of_etcd(void **state)
{
	struct fixture *f = *state;

	put(f, NULL, "", 0, ERR_EMPTY_KEY);
	get(f, "x", "", "", ERR_EMPTY_KEY);
}

static void test_who_sent_what_is_malformed_does_not_matter(void **state)
{
	static const char *const paths[] = {
		KV_PATH("Compact"),	      LEASE_PATH("LeaseRevoke"),
		CLUSTER_PATH("MemberList"),   MAINTENANCE_PATH("Defragment"),
		MAINTENANCE_PATH("Snapshot"),
	};
	struct fixture *f = *state;

	for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
		int32_t id = h2_peer_call(&f->rig->peer, paths[i], NULL);

		h2_peer_message(&f->rig->peer, id, BYTES_LITERAL("\xff"), true);
		assert_int_equal(rpc_rig_finish(f->rig, id)->grpc_status, STATUS_INTERNAL);
	}
}

static void txn(struct fixture *f, const char *token, const char *compared, const char *read,
		const char *written, enum err expected)
{
	Etcdserverpb__TxnRequest outer = ETCDSERVERPB__TXN_REQUEST__INIT;
	Etcdserverpb__TxnRequest inner = ETCDSERVERPB__TXN_REQUEST__INIT;
	Etcdserverpb__Compare compare = ETCDSERVERPB__COMPARE__INIT, *compares = &compare;
	Etcdserverpb__RequestOp ops[3] = {ETCDSERVERPB__REQUEST_OP__INIT,
					  ETCDSERVERPB__REQUEST_OP__INIT,
					  ETCDSERVERPB__REQUEST_OP__INIT};
	Etcdserverpb__RequestOp *list[] = {&ops[0], &ops[1], &ops[2]};
	Etcdserverpb__RangeRequest range = ETCDSERVERPB__RANGE_REQUEST__INIT;
	Etcdserverpb__PutRequest write = ETCDSERVERPB__PUT_REQUEST__INIT;

	compare.key = binary(compared);
	range.key = binary(read);
	write.key = binary(written);
	ops[0].request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
	ops[0].request_range = &range;
	ops[1].request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
	ops[1].request_put = &write;
	ops[2].request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN;
	ops[2].request_txn = &inner;
	inner.n_compare = 1;
	inner.compare = &compares;
	inner.n_success = 2;
	inner.success = list;
	outer.n_failure = 1;
	outer.failure = list + 2;
	assert_answer(ask(f, token, KV_PATH("Txn"), &outer.base), expected);
}

/* Also what is in the branch that is not taken. */
static void test_all_of_a_transaction_must_be_permitted(void **state)
{
	struct fixture *f = *state;

	txn(f, f->amy, "a", "a", "b", ERR_OK);
	txn(f, f->amy, "x", "a", "b", ERR_AUTH_DENIED);
	txn(f, f->amy, "a", "x", "b", ERR_AUTH_DENIED);
	txn(f, f->amy, "a", "a", "a", ERR_AUTH_DENIED);
	txn(f, f->root, "x", "x", "x", ERR_OK);
}

/* Who revokes it would delete keys that are not his. */
static void test_a_lease_with_keys_of_others_is_theirs(void **state)
{
	struct fixture *f = *state;
	Etcdserverpb__LeaseGrantRequest grant = ETCDSERVERPB__LEASE_GRANT_REQUEST__INIT;
	Etcdserverpb__LeaseRevokeRequest revoke = ETCDSERVERPB__LEASE_REVOKE_REQUEST__INIT;
	Etcdserverpb__LeaseTimeToLiveRequest left = ETCDSERVERPB__LEASE_TIME_TO_LIVE_REQUEST__INIT;

	grant.id = revoke.id = left.id = 7;
	grant.ttl = 600;
	assert_answer(ask(f, NULL, LEASE_PATH("LeaseGrant"), &grant.base), ERR_AUTH_USER_EMPTY);
	assert_answer(ask(f, f->amy, LEASE_PATH("LeaseGrant"), &grant.base), ERR_OK);
	put(f, f->amy, "b", 7, ERR_OK);
	put(f, f->root, "x", 7, ERR_OK);
	put(f, f->amy, "b", 7, ERR_AUTH_DENIED);
	assert_answer(ask(f, f->amy, LEASE_PATH("LeaseRevoke"), &revoke.base), ERR_AUTH_DENIED);
	assert_answer(ask(f, f->amy, LEASE_PATH("LeaseTimeToLive"), &left.base), ERR_OK);
	left.keys = true;
	assert_answer(ask(f, f->amy, LEASE_PATH("LeaseTimeToLive"), &left.base), ERR_AUTH_DENIED);
	assert_answer(ask(f, f->root, LEASE_PATH("LeaseRevoke"), &revoke.base), ERR_OK);
}

static void test_root_alone_manages(void **state)
{
	static const struct {
		const char *path;
		enum err others;
	} cases[] = {
		{KV_PATH("Compact"), ERR_AUTH_DENIED},
		{MAINTENANCE_PATH("Hash"), ERR_AUTH_DENIED},
		{MAINTENANCE_PATH("HashKV"), ERR_AUTH_DENIED},
		{MAINTENANCE_PATH("Defragment"), ERR_AUTH_DENIED},
		{MAINTENANCE_PATH("Snapshot"), ERR_AUTH_DENIED},
		{MAINTENANCE_PATH("MoveLeader"), ERR_AUTH_DENIED},
		{MAINTENANCE_PATH("Downgrade"), ERR_AUTH_DENIED},
		{MAINTENANCE_PATH("Status"), ERR_OK},
		{MAINTENANCE_PATH("Alarm"), ERR_OK},
		{CLUSTER_PATH("MemberList"), ERR_OK},
		{CLUSTER_PATH("MemberRemove"), ERR_AUTH_DENIED},
		{CLUSTER_PATH("MemberUpdate"), ERR_AUTH_DENIED},
		{AUTH_PATH("UserList"), ERR_AUTH_DENIED},
		{AUTH_PATH("RoleList"), ERR_AUTH_DENIED},
		{AUTH_PATH("AuthDisable"), ERR_AUTH_DENIED},
		{AUTH_PATH("UserAdd"), ERR_AUTH_DENIED},
	};
	Etcdserverpb__AuthStatusRequest empty = ETCDSERVERPB__AUTH_STATUS_REQUEST__INIT;
	struct fixture *f = *state;

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		assert_answer(ask(f, f->amy, cases[i].path, &empty.base), cases[i].others);
		assert_answer(ask(f, NULL, cases[i].path, &empty.base), ERR_AUTH_USER_EMPTY);
		assert_answer(ask(f, "x", cases[i].path, &empty.base), ERR_AUTH_BAD_TOKEN);
	}
	assert_answer(ask(f, NULL, AUTH_PATH("AuthStatus"), &empty.base), ERR_OK);
	assert_answer(ask(f, "x", AUTH_PATH("AuthStatus"), &empty.base), ERR_AUTH_BAD_TOKEN);
}

/* Right after the answer, for reads and for writes. */
static void test_a_change_counts_at_once(void **state)
{
	struct fixture *f = *state;
	Etcdserverpb__AuthRoleRevokePermissionRequest revoke =
		ETCDSERVERPB__AUTH_ROLE_REVOKE_PERMISSION_REQUEST__INIT;

	get(f, f->amy, "x", "", ERR_AUTH_DENIED);
	permit(f, f->root, AUTHPB__PERMISSION__TYPE__READWRITE, "x", "");
	get(f, f->amy, "x", "", ERR_OK);
	put(f, f->amy, "x", 0, ERR_OK);
	revoke.role = text("amys");
	revoke.key = binary("x");
	assert_answer(ask(f, f->root, AUTH_PATH("RoleRevokePermission"), &revoke.base), ERR_OK);
	get(f, f->amy, "x", "", ERR_AUTH_DENIED);
	put(f, f->amy, "x", 0, ERR_AUTH_DENIED);
}

static void test_a_token_ends_with_its_password(void **state)
{
	struct fixture *f = *state;
	Etcdserverpb__AuthUserChangePasswordRequest change =
		ETCDSERVERPB__AUTH_USER_CHANGE_PASSWORD_REQUEST__INIT;
	Etcdserverpb__AuthenticateRequest login = ETCDSERVERPB__AUTHENTICATE_REQUEST__INIT;
	Etcdserverpb__AuthDisableRequest disable = ETCDSERVERPB__AUTH_DISABLE_REQUEST__INIT;

	change.name = login.name = login.password = text("amy");
	change.password = text("another");
	assert_answer(ask(f, f->root, AUTH_PATH("UserChangePassword"), &change.base), ERR_OK);
	get(f, f->amy, "a", "", ERR_AUTH_BAD_TOKEN);
	assert_answer(ask(f, NULL, AUTH_PATH("Authenticate"), &login.base), ERR_AUTH_FAILED);
	assert_answer(ask(f, f->root, AUTH_PATH("AuthDisable"), &disable.base), ERR_OK);
	get(f, f->amy, "x", "", ERR_OK);
	enable(f, ERR_OK);
	get(f, f->root, "x", "", ERR_AUTH_BAD_TOKEN);
}

/* It may be how somebody is kept out meanwhile. */
static void test_users_change_under_an_alarm(void **state)
{
	Etcdserverpb__AlarmRequest alarm = ETCDSERVERPB__ALARM_REQUEST__INIT;
	Etcdserverpb__AuthDisableRequest disable = ETCDSERVERPB__AUTH_DISABLE_REQUEST__INIT;
	struct fixture *f = *state;

	alarm.action = ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__ACTIVATE;
	alarm.alarm = ETCDSERVERPB__ALARM_TYPE__CORRUPT;
	assert_answer(ask(f, f->root, MAINTENANCE_PATH("Alarm"), &alarm.base), ERR_OK);
	put(f, f->root, "a", 0, ERR_CORRUPT);
	assert_answer(ask(f, f->root, AUTH_PATH("AuthDisable"), &disable.base), ERR_OK);
	add_user(f, "joe");
}

static void test_a_hash_is_standard_base64(void **state)
{
	static const struct {
		const char *hash;
		enum err expected;
	} cases[] = {
		{"YWI", ERR_AUTH_NO_PASSWORD},
		{"YW-_", ERR_AUTH_NO_PASSWORD},
		{"YWI=YWI=", ERR_AUTH_NO_PASSWORD},
		{"YWI=", ERR_OK},
		{"YW\r\nI=\n", ERR_OK},
		{"", ERR_OK},
	};
	Etcdserverpb__AuthUserChangePasswordRequest change =
		ETCDSERVERPB__AUTH_USER_CHANGE_PASSWORD_REQUEST__INIT;
	struct fixture *f = *state;

	change.name = text("amy");
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		change.hashedpassword = text(cases[i].hash);
		assert_answer(ask(f, f->root, AUTH_PATH("UserChangePassword"), &change.base),
			      cases[i].expected);
	}
}

static void watch(struct fixture *f, const char *token, const char *key, const char *reason)
{
	const struct peer_header headers[] = {{"token", token}, {0}};
	int32_t id =
		h2_peer_call(&f->rig->peer, "/etcdserverpb.Watch/Watch", token ? headers : NULL);
	Etcdserverpb__WatchRequest request = ETCDSERVERPB__WATCH_REQUEST__INIT;
	Etcdserverpb__WatchCreateRequest create = ETCDSERVERPB__WATCH_CREATE_REQUEST__INIT;
	Etcdserverpb__WatchResponse *response;
	size_t offset = 0;
	struct bytes message;

	request.request_union_case = ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST;
	request.create_request = &create;
	create.key = binary(key);
	h2_peer_message(&f->rig->peer, id, rpc_rig_pack(f->rig, &request.base), false);
	while (!h2_peer_next(&f->rig->peer, id, &offset, &message))
		rpc_rig_turn(f->rig);
	response = etcdserverpb__watch_response__unpack(NULL, message.size, message.data);
	assert_true(response->created);
	assert_int_equal(response->canceled, *reason != 0);
	assert_string_equal(response->cancel_reason, reason);
	etcdserverpb__watch_response__free_unpacked(response, NULL);
}

static void test_a_watch_is_refused_with_its_reason(void **state)
{
	struct fixture *f = *state;

	watch(f, f->amy, "a", "");
	watch(f, f->amy, "x",
	      "rpc error: code = PermissionDenied desc = etcdserver: permission denied");
	watch(f, NULL, "a",
	      "rpc error: code = InvalidArgument desc = etcdserver: user name is empty");
	watch(f, "x", "a",
	      "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token");
}

/* The token of amy with a revision that the users have not reached: they were restored. */
static void sign(struct fixture *f, struct arena *arena, const char **ret_token)
{
	char problem[JWT_PROBLEM_BYTES], path[] = "/tmp/kedge-key-XXXXXX";
	struct asker amy = {"amy", f->rig->rpc.users.permissions.users.record->revision + 1};
	struct jwt *jwt;
	int fd = mkstemp(path);

	assert_int_equal(write(fd, "a secret", 8), 8);
	close(fd);
	assert_int_equal(jwt_new(&(struct jwt_options){.sign_method = "HS256", .private_key = path},
				 &jwt, problem),
			 ERR_OK);
	unlink(path);
	assert_int_equal(jwt_sign(jwt, &amy, arena, ret_token), ERR_OK);
	tokens_free(f->rig->rpc.tokens);
	assert_int_equal(tokens_new(0, jwt, &f->rig->rpc.tokens), ERR_OK);
}

static void test_a_token_of_a_newer_revision_may_watch_but_not_read(void **state)
{
	struct fixture *f = *state;
	struct arena arena;
	const char *token;

	arena_init(&arena, MIB);
	sign(f, &arena, &token);
	get(f, token, "a", "", ERR_AUTH_OLD_REVISION);
	watch(f, token, "a", "");
	watch(f, token, "x",
	      "rpc error: code = PermissionDenied desc = etcdserver: permission denied");
	arena_fini(&arena);
}

/* Without a common name it names a user that there is not, but somebody. */
static void test_a_certificate_names_its_user(void **state)
{
	struct call_peer peer = {.address = "192.0.2.1:1", .common_name = "amy"};
	Etcdserverpb__RangeRequest get = ETCDSERVERPB__RANGE_REQUEST__INIT;
	Etcdserverpb__LeaseGrantRequest grant = ETCDSERVERPB__LEASE_GRANT_REQUEST__INIT;
	Etcdserverpb__AuthUserListRequest list = ETCDSERVERPB__AUTH_USER_LIST_REQUEST__INIT;
	struct fixture *f = *state;
	X509 *nameless = X509_new();

	get.key = binary("a");
	grant.ttl = 60;
	f->rig->rpc.config.certificates_name_users = true;
	assert_int_equal(rpc_rig_ask_as(f->rig, peer, "Range", &get.base), STATUS_OK);
	peer.common_name = NULL;
	assert_int_equal(rpc_rig_ask_as(f->rig, peer, "Range", &get.base), STATUS_INVALID_ARGUMENT);
	peer.certificate = nameless;
	assert_int_equal(rpc_rig_ask_as(f->rig, peer, "Range", &get.base),
			 STATUS_PERMISSION_DENIED);
	assert_int_equal(rpc_rig_ask_as(f->rig, peer, "LeaseGrant", &grant.base), STATUS_OK);
	assert_int_equal(rpc_rig_ask_as(f->rig, peer, "UserList", &list.base),
			 STATUS_INVALID_ARGUMENT);
	peer.by_gateway = true;
	assert_int_equal(rpc_rig_ask_as(f->rig, peer, "Range", &get.base), STATUS_INVALID_ARGUMENT);
	X509_free(nameless);
}

/* The others wait, and the loop goes on meanwhile. */
static void test_many_passwords_are_checked_a_few_at_a_time(void **state)
{
	struct fixture *f = *state;
	Etcdserverpb__AuthenticateRequest login = ETCDSERVERPB__AUTHENTICATE_REQUEST__INIT;
	int32_t ids[40];

	login.name = text("amy");
	login.password = text("wrong");
	for (size_t i = 0; i < 40; i++)
		ids[i] = rpc_rig_start(f->rig, AUTH_PATH("Authenticate"), &login.base);
	h2_peer_exchange(&f->rig->peer);
	assert_int_equal(f->rig->rpc.passwords.running, PASSWORDS_AT_ONCE);
	get(f, f->amy, "a", "", ERR_OK);
	for (size_t i = 0; i < 40; i++)
		assert_answer(rpc_rig_finish(f->rig, ids[i]), ERR_AUTH_FAILED);
	assert_int_equal(f->rig->rpc.passwords.running, 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(test_each_user_has_his_keys),
		TEST(test_checks_come_in_the_order_of_etcd),
		TEST(test_who_sent_what_is_malformed_does_not_matter),
		TEST(test_all_of_a_transaction_must_be_permitted),
		TEST(test_a_lease_with_keys_of_others_is_theirs),
		TEST(test_root_alone_manages),
		TEST(test_a_change_counts_at_once),
		TEST(test_a_token_ends_with_its_password),
		TEST(test_users_change_under_an_alarm),
		TEST(test_a_hash_is_standard_base64),
		TEST(test_a_watch_is_refused_with_its_reason),
		TEST(test_a_token_of_a_newer_revision_may_watch_but_not_read),
		TEST(test_a_certificate_names_its_user),
		TEST(test_many_passwords_are_checked_a_few_at_a_time),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
