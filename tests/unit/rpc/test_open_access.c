/* SPDX-License-Identifier: Apache-2.0 */
/* Open calls of a client that does not read its answers, while its permissions are removed.
 * tests/etcd/identity/run.sh covers clients that read. */
#include "shim/store/internal.h"
#include "tests/unit/rpc/rpc_rig.h"

#define VALUE_BYTES (512 * KIB)
#define VALUES 16 /* together far more than a call buffers */

struct fixture {
	struct rpc_rig *rig;
	char token[64]; /* of amy, who has the roles "a" and "b" for the keys with these prefixes */
};

static char *text(const char *of)
{
	return (char *)(uintptr_t)of;
}

/* These requests bypass the connection, whose window the tests exhaust. */
static void as_root(struct fixture *f, const char *method, const ProtobufCMessage *request)
{
	const struct call_peer root = {.address = "192.0.2.2:1", .common_name = "root"};

	assert_int_equal(rpc_rig_ask_as(f->rig, root, method, request), STATUS_OK);
}

static void grant_role(struct fixture *f, const char *user, const char *role)
{
	Etcdserverpb__AuthUserGrantRoleRequest grant =
		ETCDSERVERPB__AUTH_USER_GRANT_ROLE_REQUEST__INIT;

	grant.user = text(user);
	grant.role = text(role);
	as_root(f, "UserGrantRole", &grant.base);
}

static void revoke_role(struct fixture *f, const char *role)
{
	Etcdserverpb__AuthUserRevokeRoleRequest revoke =
		ETCDSERVERPB__AUTH_USER_REVOKE_ROLE_REQUEST__INIT;

	revoke.name = text("amy");
	revoke.role = text(role);
	as_root(f, "UserRevokeRole", &revoke.base);
}

static void add_role(struct fixture *f, const char *prefix, const char *end)
{
	Etcdserverpb__AuthRoleAddRequest add = ETCDSERVERPB__AUTH_ROLE_ADD_REQUEST__INIT;
	Etcdserverpb__AuthRoleGrantPermissionRequest grant =
		ETCDSERVERPB__AUTH_ROLE_GRANT_PERMISSION_REQUEST__INIT;
	Authpb__Permission permission = AUTHPB__PERMISSION__INIT;

	add.name = grant.name = text(prefix);
	permission.key = binary(prefix);
	permission.range_end = binary(end);
	grant.perm = &permission;
	as_root(f, "RoleAdd", &add.base);
	as_root(f, "RoleGrantPermission", &grant.base);
	grant_role(f, "amy", prefix);
}

static void put(struct fixture *f, const char *key, size_t value_bytes)
{
	static uint8_t value[VALUE_BYTES];
	Etcdserverpb__PutRequest request = ETCDSERVERPB__PUT_REQUEST__INIT;

	request.key = binary(key);
	request.value = (ProtobufCBinaryData){value_bytes, value};
	as_root(f, "Put", &request.base);
}

static void put_large_values(struct fixture *f)
{
	for (int i = 0; i < VALUES; i++)
		put(f, (const char[]){'a', (char)('a' + i), 0}, VALUE_BYTES);
}

static int set_up(void **state)
{
	Etcdserverpb__AuthUserAddRequest add = ETCDSERVERPB__AUTH_USER_ADD_REQUEST__INIT;
	Etcdserverpb__AuthEnableRequest enable = ETCDSERVERPB__AUTH_ENABLE_REQUEST__INIT;
	Etcdserverpb__AuthenticateRequest login = ETCDSERVERPB__AUTHENTICATE_REQUEST__INIT;
	Etcdserverpb__AuthenticateResponse *response;
	struct fixture *f = calloc(1, sizeof(*f));

	f->rig = rpc_rig_new(&(struct h2_peer_options){.is_stingy = true});
	f->rig->rpc.passwords.cost = PASSWORD_COST_MIN;
	f->rig->rpc.config.certificates_name_users = true;
	add.name = add.password = text("root");
	as_root(f, "UserAdd", &add.base);
	add.name = add.password = login.name = login.password = text("amy");
	as_root(f, "UserAdd", &add.base);
	grant_role(f, "root", "root");
	add_role(f, "a", "b");
	add_role(f, "b", "c");
	as_root(f, "AuthEnable", &enable.base);
	RPC_ANSWER(f->rig, "/etcdserverpb.Auth/Authenticate", &login,
		   etcdserverpb__authenticate_response__unpack, response);
	snprintf(f->token, sizeof(f->token), "%s", response->token);
	etcdserverpb__authenticate_response__free_unpacked(response, NULL);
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

/* Returns when the answer has begun. */
static int32_t start(struct fixture *f, const char *path, const ProtobufCMessage *request)
{
	const struct peer_header headers[] = {{"token", f->token}, {0}};
	int32_t id = h2_peer_call(&f->rig->peer, path, headers);

	h2_peer_message(&f->rig->peer, id, rpc_rig_pack(f->rig, request), !strstr(path, "Watch"));
	while (!h2_peer_stream(&f->rig->peer, id)->http_status) {
		rpc_rig_turn(f->rig);
		rpc_rig_pause();
	}
	return id;
}

/* Runs the periodic check without waiting for it, then lets the client read. */
static void check_and_read(struct fixture *f, int32_t id)
{
	struct loop_timer *timer = &f->rig->rpc.open_access.timer;

	assert_non_null(timer->loop);
	timer->fn(timer);
	nghttp2_submit_window_update(f->rig->peer.ng, 0, 0, 64 * MIB);
	nghttp2_submit_window_update(f->rig->peer.ng, 0, id, 64 * MIB);
	rpc_rig_turn(f->rig);
}

static int32_t start_list(struct fixture *f, const char *path)
{
	Etcdserverpb__RangeRequest list = ETCDSERVERPB__RANGE_REQUEST__INIT;

	put_large_values(f);
	list.key = binary("a");
	list.range_end = binary("b");
	return start(f, path, &list.base);
}

static void test_a_range_stream_ends_with_its_permission(void **state)
{
	struct fixture *f = *state;
	int32_t id = start_list(f, KV_PATH("RangeStream"));

	revoke_role(f, "a");
	check_and_read(f, id);
	assert_answer(rpc_rig_finish(f->rig, id), ERR_AUTH_DENIED);
}

static void test_a_large_list_is_reset_in_the_middle(void **state)
{
	struct fixture *f = *state;
	int32_t id = start_list(f, KV_PATH("Range"));

	revoke_role(f, "a");
	check_and_read(f, id);
	assert_int_equal(h2_peer_stream(&f->rig->peer, id)->error_code,
			 NGHTTP2_INADEQUATE_SECURITY);
}

static void test_a_list_survives_the_loss_of_another_permission(void **state)
{
	struct fixture *f = *state;
	int32_t id = start_list(f, KV_PATH("Range"));

	revoke_role(f, "b");
	check_and_read(f, id);
	assert_answer(rpc_rig_finish(f->rig, id), ERR_OK);
	rpc_rig_turn(f->rig);
	assert_null(f->rig->rpc.open_access.timer.loop);
}

static void test_a_snapshot_ends_with_the_root_role(void **state)
{
	Etcdserverpb__SnapshotRequest snapshot = ETCDSERVERPB__SNAPSHOT_REQUEST__INIT;
	struct fixture *f = *state;
	int32_t id;

	put_large_values(f);
	grant_role(f, "amy", "root");
	id = start(f, MAINTENANCE_PATH("Snapshot"), &snapshot.base);
	revoke_role(f, "root");
	check_and_read(f, id);
	assert_answer(rpc_rig_finish(f->rig, id), ERR_AUTH_DENIED);
}

static Etcdserverpb__WatchResponse *next_response(struct fixture *f, int32_t id, size_t *offset)
{
	struct bytes message;

	for (unsigned left = RPC_WAIT_MS * 5; !h2_peer_next(&f->rig->peer, id, offset, &message);) {
		assert_true(left--);
		rpc_rig_turn(f->rig);
		rpc_rig_pause();
	}
	return etcdserverpb__watch_response__unpack(NULL, message.size, message.data);
}

static void test_one_watcher_of_a_stream_ends_and_its_queue_is_dropped(void **state)
{
	Etcdserverpb__WatchCreateRequest create = ETCDSERVERPB__WATCH_CREATE_REQUEST__INIT;
	Etcdserverpb__WatchRequest request = ETCDSERVERPB__WATCH_REQUEST__INIT;
	bool is_canceled = false, has_event = false;
	struct fixture *f = *state;
	size_t offset = 0;
	int32_t id;

	request.request_union_case = ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST;
	request.create_request = &create;
	create.key = binary("a");
	create.range_end = binary("b");
	id = start(f, "/etcdserverpb.Watch/Watch", &request.base);
	create.key = binary("b");
	create.range_end = binary("c");
	h2_peer_message(&f->rig->peer, id, rpc_rig_pack(f->rig, &request.base), false);
	rpc_rig_turn(f->rig);
	put_large_values(f);
	revoke_role(f, "b");
	put(f, "b-secret", 0);
	put(f, "a-last", 0);
	check_and_read(f, id);
	while (!is_canceled || !has_event) {
		Etcdserverpb__WatchResponse *response = next_response(f, id, &offset);

		for (size_t i = 0; i < response->n_events; i++) {
			assert_int_equal(response->watch_id, 0);
			has_event |= !response->events[i]->kv->value.len;
		}
		if (response->canceled) {
			assert_int_equal(response->watch_id, 1);
			assert_non_null(strstr(response->cancel_reason, "permission denied"));
			is_canceled = true;
		}
		etcdserverpb__watch_response__free_unpacked(response, NULL);
	}
	assert_false(h2_peer_stream(&f->rig->peer, id)->is_ended);
}

static int interrupt_query(void *context)
{
	(void)context;
	return 1;
}

static void test_a_watch_sends_no_event_while_the_users_are_unreadable(void **state)
{
	Etcdserverpb__WatchCreateRequest create = ETCDSERVERPB__WATCH_CREATE_REQUEST__INIT;
	Etcdserverpb__WatchRequest request = ETCDSERVERPB__WATCH_REQUEST__INIT;
	struct fixture *f = *state;
	struct bytes event;
	size_t offset = 0;
	int32_t id;

	request.request_union_case = ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST;
	request.create_request = &create;
	create.key = binary("a");
	id = start(f, "/etcdserverpb.Watch/Watch", &request.base);
	check_and_read(f, id);
	etcdserverpb__watch_response__free_unpacked(next_response(f, id, &offset), NULL);
	sqlite3_progress_handler(f->rig->rpc.reader->conn.db, 1, interrupt_query, NULL);
	revoke_role(f, "a");
	rig_put(&f->rig->store, "a", "secret");
	for (unsigned left = RPC_WAIT_MS * 5; !h2_peer_stream(&f->rig->peer, id)->is_ended;) {
		assert_true(left--);
		rpc_rig_turn(f->rig);
		assert_false(h2_peer_next(&f->rig->peer, id, &offset, &event));
		rpc_rig_pause();
	}
	assert_int_equal(h2_peer_stream(&f->rig->peer, id)->grpc_status, STATUS_UNAVAILABLE);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(test_a_range_stream_ends_with_its_permission),
		TEST(test_a_large_list_is_reset_in_the_middle),
		TEST(test_a_list_survives_the_loss_of_another_permission),
		TEST(test_a_snapshot_ends_with_the_root_role),
		TEST(test_one_watcher_of_a_stream_ends_and_its_queue_is_dropped),
		TEST(test_a_watch_sends_no_event_while_the_users_are_unreadable),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
