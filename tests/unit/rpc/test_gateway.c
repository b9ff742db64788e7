/* SPDX-License-Identifier: Apache-2.0 */
/* Requests in JSON, from the bytes of HTTP/1.1 to the store and back. */
#include "tests/unit/rpc/rpc_rig.h"

#include "shim/net/http1.h"
#include "shim/rpc/gateway.h"

struct fixture {
	struct rpc_rig *rig;
	struct gateway gateway;
	struct net_memory memory;
	struct http1_session *session;
	struct buffer got;
};

static void on_request(void *context, const struct http_request *request, struct http_reply *reply)
{
	const struct fixture *fixture = context;

	reply->allow_origin = request->origin;
	gateway_serve(&fixture->gateway, request->path, request, reply);
}

static void on_wants_send(void *owner)
{
	(void)owner;
}

static int setup(void **state)
{
	struct fixture *fixture = calloc(1, sizeof(*fixture));
	struct http1_config config = {
		.on_request = on_request,
		.context = fixture,
		.peer_address = "127.0.0.1:1",
		.on_wants_send = on_wants_send,
	};

	assert_non_null(fixture);
	fixture->rig = rpc_rig_new(NULL);
	fixture->rig->server.http_keeps_body = gateway_keeps_body;
	fixture->rig->server.memory = &fixture->memory;
	net_memory_init(&fixture->memory, 8 * MIB);
	fixture->gateway = (struct gateway){fixture->rig->loop, &fixture->rig->server};
	fixture->got = BUFFER_INIT(64 * MIB);
	config.server = &fixture->rig->server;
	assert_int_equal(http1_session_new(&config, &fixture->session), ERR_OK);
	*state = fixture;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *fixture = *state;

	http1_session_free(fixture->session);
	rpc_rig_free(fixture->rig);
	assert_int_equal(fixture->memory.used_bytes, 0);
	buffer_fini(&fixture->got);
	free(fixture);
	return 0;
}

static void feed(struct fixture *fixture, const char *text)
{
	assert_int_equal(http1_receive(fixture->session, bytes_of_string(text)), ERR_OK);
}

/* The answer, however late. */
static const char *pull(struct fixture *fixture)
{
	struct bytes piece;

	fixture->got.size = 0;
	for (unsigned left = RPC_WAIT_MS * 5; left && !fixture->got.size; left--) {
		rpc_rig_turn(fixture->rig);
		for (;;) {
			assert_int_equal(http1_pull(fixture->session, &piece), ERR_OK);
			if (!piece.size)
				break;
			assert_true(buffer_append(&fixture->got, piece));
		}
		rpc_rig_pause();
	}
	assert_true(buffer_append(&fixture->got, bytes_of("", 1)));
	return (const char *)buffer_bytes(&fixture->got).data;
}

static void expect(const char *text, const char *part)
{
	if (!strstr(text, part))
		fail_msg("\"%s\" is not in: %s", part, text);
}

static const char *ask(struct fixture *fixture, const char *path, const char *body)
{
	char head[256];

	snprintf(
		head, sizeof(head),
		"POST %s HTTP/1.1\r\nHost: a\r\nOrigin: http://page\r\nContent-Length: %zu\r\n\r\n",
		path, strlen(body));
	feed(fixture, head);
	feed(fixture, body);
	return pull(fixture);
}

static void test_a_write_and_a_read(void **state)
{
	struct fixture *fixture = *state;
	const char *answer = ask(fixture, "/v3/kv/put", "{\"key\":\"aw==\",\"value\":\"dg==\"}");

	expect(answer, "HTTP/1.1 200 OK\r\n");
	expect(answer, "Access-Control-Allow-Origin: http://page\r\n");
	expect(answer, "Content-Type: application/json\r\n");
	expect(answer, "\"revision\":\"2\"");
	expect(ask(fixture, "/v3/kv/range", "{\"key\":\"aw==\"}"),
	       "\"kvs\":[{\"key\":\"aw==\",\"create_revision\":\"2\",\"mod_revision\":\"2\","
	       "\"version\":\"1\",\"value\":\"dg==\"}],\"count\":\"1\"}");
	expect(ask(fixture, "/v3beta/kv/range", "{\"key\":\"aw==\"}"), "\"count\":\"1\"}");
}

static void test_refusals_have_their_status(void **state)
{
	struct fixture *fixture = *state;
	const char *answer = ask(fixture, "/v3/kv/range", "");

	expect(answer, "HTTP/1.1 400 Bad Request\r\n");
	expect(answer, "{\"code\":3,\"message\":\"etcdserver: key is not provided\"}");
	expect(ask(fixture, "/v3/kv/range", "{"), "{\"code\":3,\"message\":\"unexpected EOF\"}");
	answer = ask(fixture, "/v3/kv/nothing", "{}");
	expect(answer, "HTTP/1.1 404 Not Found\r\n");
	expect(answer, "{\"code\":5,\"message\":\"Not Found\"}");
	feed(fixture, "GET /v3/kv/range HTTP/1.1\r\nHost: a\r\n\r\n");
	answer = pull(fixture);
	expect(answer, "HTTP/1.1 501 Not Implemented\r\n");
	expect(answer, "{\"code\":12,\"message\":\"Method Not Allowed\"}");
}

/* What comes until the text has that part. */
static const char *pull_until(struct fixture *fixture, const char *part)
{
	struct buffer all = BUFFER_INIT(64 * MIB);
	bool is_there = false;

	while (!is_there) {
		assert_true(buffer_append(&all, bytes_of_string(pull(fixture))));
		assert_true(fixture->got.size > 1);
		is_there = memmem(buffer_bytes(&all).data, all.size, part, strlen(part));
	}
	assert_true(buffer_append(&all, bytes_of("", 1)));
	buffer_fini(&fixture->got);
	fixture->got = all;
	return (const char *)buffer_bytes(&all).data;
}

static void stream(struct fixture *fixture, const char *path, const char *header, const char *body)
{
	char head[256];

	snprintf(head, sizeof(head), "POST %s HTTP/1.1\r\nHost: a\r\n%sContent-Length: %zu\r\n\r\n",
		 path, header, strlen(body));
	feed(fixture, head);
	feed(fixture, body);
}

static void test_a_lease_is_kept_alive_as_often_as_the_body_says(void **state)
{
	struct fixture *fixture = *state;
	const char *answer;

	expect(ask(fixture, "/v3/lease/grant", "{\"ID\":7,\"TTL\":60}"), "\"ID\":\"7\"");
	stream(fixture, "/v3/lease/keepalive", "", "{\"ID\":7}\n{\"ID\":8}x{\"ID\":9}");
	answer = pull_until(fixture, "\r\n0\r\n\r\n");
	expect(answer, "Transfer-Encoding: chunked\r\n");
	expect(answer, "\"ID\":\"7\",\"TTL\":\"60\"}}\n\r\n");
	expect(answer, "\"ID\":\"8\"}}\n\r\n");
	assert_null(strstr(answer, "\"ID\":\"9\""));
	expect(ask(fixture, "/v3/lease/leases", "{}"), "\"leases\":[{\"ID\":\"7\"}]");
}

static void test_a_watch_goes_on_until_its_client_leaves(void **state)
{
	struct fixture *fixture = *state;

	ask(fixture, "/v3/kv/put", "{\"key\":\"aw==\",\"value\":\"dg==\"}");
	stream(fixture, "/v3/watch", "",
	       "{\"create_request\":{\"key\":\"aw==\",\"start_revision\":1}}");
	expect(pull_until(fixture, "\"events\":[{\"kv\":{\"key\":\"aw==\""),
	       "\"created\":true}}\n");
	assert_true(http1_is_waiting(fixture->session));
	http1_session_free(fixture->session);
	fixture->session = NULL;
	while (fixture->memory.used_bytes)
		rpc_rig_turn(fixture->rig);
}

static void test_a_stream_ends_when_its_time_is_over(void **state)
{
	struct fixture *fixture = *state;
	const char *error = "{\"error\":{\"code\":4,\"message\":\"context deadline exceeded\"}}\n";
	const char *answer = "";
	char header[64];

	/* On a busy machine, the time may be over before the first response. */
	for (int ms = 20; ms < 5000 && !strstr(answer, "200 OK"); ms *= 4) {
		snprintf(header, sizeof(header), "Grpc-Timeout: %dm\r\n", ms);
		stream(fixture, "/v3/watch", header, "{\"create_request\":{\"key\":\"aw==\"}}");
		answer = pull_until(fixture, error);
	}
	expect(answer, "HTTP/1.1 200 OK\r\n");
	if (!strstr(answer, "\r\n0\r\n\r\n"))
		pull_until(fixture, "0\r\n\r\n");
	stream(fixture, "/v3/watch", "Grpc-Timeout: 20m\r\n", "{");
	answer = pull_until(fixture, error);
	expect(answer, "HTTP/1.1 504 Gateway Timeout\r\n");
	stream(fixture, "/v3/watch", "Grpc-Timeout: 20x\r\n", "{}");
	expect(pull(fixture), "{\"code\":3,\"message\":\"invalid grpc-timeout: 20x\"}");
	stream(fixture, "/v3/kv/range", "Grpc-Timeout: 0S\r\n", "{\"key\":\"aw==\"}");
	expect(pull(fixture), "HTTP/1.1 200 OK\r\n");
}

static void test_who_asks_first_may_send_the_body(void **state)
{
	struct fixture *fixture = *state;

	feed(fixture, "POST /v3/kv/range HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\n"
		      "Content-Length: 14\r\n\r\n");
	assert_string_equal(pull(fixture), "HTTP/1.1 100 Continue\r\n\r\n");
	feed(fixture, "{\"key\":\"aw==\"}");
	expect(pull(fixture), "HTTP/1.1 200 OK\r\n");
}

static void test_bodies_have_a_limit_and_wait_for_no_memory(void **state)
{
	struct fixture *fixture = *state;
	char head[128];

	fixture->memory.used_bytes = 5 * MIB; /* over half */
	expect(ask(fixture, "/v3/kv/range", "{\"key\":\"aw==\"}"), "HTTP/1.1 200 OK\r\n");
	fixture->memory.used_bytes -= 5 * MIB;
	snprintf(head, sizeof(head),
		 "POST /v3/kv/put HTTP/1.1\r\nHost: a\r\nContent-Length: %zu\r\n\r\n",
		 http_body_max(&fixture->rig->server, true) + 1);
	feed(fixture, head);
	expect(pull(fixture), "HTTP/1.1 413 ");
	assert_true(http1_is_done(fixture->session));
}

/* As over gRPC: the client's own bound may be higher. */
static void test_a_message_has_the_limit_of_grpc(void **state)
{
	struct fixture *fixture = *state;
	size_t size = fixture->rig->server.message_bytes_max / 3 * 4 + 8;
	char *body = malloc(size + 64);
	char *end = stpcpy(body, "{\"key\":\"aw==\",\"value\":\"");
	const char *answer;

	memset(end, 'A', size);
	memcpy(end + size, "\"}", 3);
	answer = ask(fixture, "/v3/kv/put", body);
	expect(answer, "HTTP/1.1 429 Too Many Requests\r\n");
	expect(answer, "{\"code\":8,\"message\":\"grpc: received message larger than max (");
	free(body);
}

static void test_a_large_body_is_refused_while_memory_is_short(void **state)
{
	struct fixture *fixture = *state;
	char *text = malloc(NET_SMALL_MESSAGE_BYTES + 1);

	assert_non_null(text);
	memset(text, ' ', NET_SMALL_MESSAGE_BYTES);
	text[NET_SMALL_MESSAGE_BYTES] = 0;
	fixture->memory.used_bytes = 5 * MIB;
	feed(fixture, "POST /v3/kv/put HTTP/1.1\r\nHost: a\r\nContent-Length: 200000\r\n\r\n");
	feed(fixture, text);
	feed(fixture, text);
	expect(pull(fixture), "HTTP/1.1 429 ");
	fixture->memory.used_bytes -= 5 * MIB;
	free(text);
}

static void test_the_client_may_go_before_its_answer(void **state)
{
	struct fixture *fixture = *state;

	feed(fixture, "POST /v3/kv/put HTTP/1.1\r\nHost: a\r\nContent-Length: 14\r\n\r\n"
		      "{\"key\":\"aw==\"}");
	http1_session_free(fixture->session);
	fixture->session = NULL;
	while (fixture->memory.used_bytes) {
		rpc_rig_turn(fixture->rig);
		rpc_rig_pause();
	}
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_a_write_and_a_read),
		TEST(test_refusals_have_their_status),
		TEST(test_a_lease_is_kept_alive_as_often_as_the_body_says),
		TEST(test_a_watch_goes_on_until_its_client_leaves),
		TEST(test_a_stream_ends_when_its_time_is_over),
		TEST(test_who_asks_first_may_send_the_body),
		TEST(test_bodies_have_a_limit_and_wait_for_no_memory),
		TEST(test_a_message_has_the_limit_of_grpc),
		TEST(test_a_large_body_is_refused_while_memory_is_short),
		TEST(test_the_client_may_go_before_its_answer),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
