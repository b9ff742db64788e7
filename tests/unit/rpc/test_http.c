/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/rpc/http.h"

#include "shim/base/log.h"
#include "shim/rpc/rpc.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

struct fixture {
	struct http_endpoints endpoints;
	bool is_full;
	bool is_corrupt;
	bool is_stalled;
	enum err read_result;
	unsigned linearizable_reads;
	char events[512]; /* what was counted */
	struct http_reply reply;
	char body[4096];
};

static bool has_alarm(void *context, enum alarm alarm)
{
	const struct fixture *fixture = context;

	return alarm == ALARM_NOSPACE ? fixture->is_full : fixture->is_corrupt;
}

static enum err read_one(void *context, bool is_serializable)
{
	struct fixture *fixture = context;

	fixture->linearizable_reads += !is_serializable;
	return fixture->read_result;
}

static bool is_stalled(void *context)
{
	const struct fixture *fixture = context;

	return fixture->is_stalled;
}

static bool write_metrics(void *context, struct buffer *out)
{
	(void)context;
	return buffer_append(out, BYTES_LITERAL("etcd_server_has_leader 1\n"));
}

static void on_health(void *context, bool is_healthy)
{
	struct fixture *fixture = context;

	strncat(fixture->events, is_healthy ? "health+ " : "health- ",
		sizeof(fixture->events) - strlen(fixture->events) - 1);
}

static int setup(void **state)
{
	struct fixture *fixture = calloc(1, sizeof(*fixture));

	log_configure(LOG_ERROR, true);
	fixture->endpoints = (struct http_endpoints){
		.has_alarm = has_alarm,
		.read = read_one,
		.write_metrics = write_metrics,
		.on_health = on_health,
		.context = fixture,
	};
	*state = fixture;
	return 0;
}

static int teardown(void **state)
{
	free(*state);
	return 0;
}

static void serve(struct fixture *fixture, struct http_request request)
{
	struct bytes body;

	request.method = request.method ? request.method : "GET";
	request.query = request.query ? request.query : "";
	request.host = request.host ? request.host : "";
	request.origin = request.origin ? request.origin : "";
	fixture->reply = (struct http_reply){.status = 500, .body = BUFFER_INIT(65536)};
	http_endpoints_serve(&fixture->endpoints, &request, &fixture->reply);
	body = buffer_bytes(&fixture->reply.body);
	assert_true(body.size < sizeof(fixture->body));
	if (body.size)
		memcpy(fixture->body, body.data, body.size);
	fixture->body[body.size] = 0;
	buffer_fini(&fixture->reply.body);
}

static void get(struct fixture *fixture, const char *path, const char *query)
{
	serve(fixture, (struct http_request){.path = path, .query = query});
}

static const char *header(const struct fixture *fixture, const char *name)
{
	for (const struct http_header *h = fixture->reply.headers; h && h->name; h++)
		if (!strcmp(h->name, name))
			return h->value;
	return "";
}

/* --- /version --------------------------------------------------------------------------------- */

static void test_version(void **state)
{
	struct fixture *fixture = *state;

	get(fixture, "/version", "");
	assert_int_equal(fixture->reply.status, 200);
	assert_string_equal(fixture->reply.content_type, "application/json");
	assert_string_equal(
		fixture->body,
		"{\"etcdserver\":\"3.7.3\",\"etcdcluster\":\"3.7.0\",\"storage\":\"3.7.0\"}");
	serve(fixture, (struct http_request){.method = "HEAD", .path = "/version"});
	assert_int_equal(fixture->reply.status, 405);
	assert_string_equal(fixture->reply.allow, "GET");
	assert_string_equal(fixture->body, "Method Not Allowed\n");
	assert_string_equal(header(fixture, "x-content-type-options"), "nosniff");
}

/* --- /health ---------------------------------------------------------------------------------- */

static void test_health(void **state)
{
	struct fixture *fixture = *state;

	get(fixture, "/health", "");
	assert_int_equal(fixture->reply.status, 200);
	assert_string_equal(fixture->reply.content_type, "text/plain; charset=utf-8");
	assert_string_equal(fixture->body, "{\"health\":\"true\",\"reason\":\"\"}");
	assert_string_equal(header(fixture, "x-content-type-options"), "");
	assert_int_equal(fixture->linearizable_reads, 1);
	get(fixture, "/health", "serializable=true");
	assert_int_equal(fixture->linearizable_reads, 1);
	serve(fixture, (struct http_request){.method = "POST", .path = "/health"});
	assert_int_equal(fixture->reply.status, 405);
	assert_string_equal(fixture->events, "health+ health+ ");
}

static void test_health_with_alarms(void **state)
{
	struct fixture *fixture = *state;

	fixture->is_full = true;
	get(fixture, "/health", "");
	assert_int_equal(fixture->reply.status, 503);
	assert_string_equal(fixture->body, "{\"health\":\"false\",\"reason\":\"ALARM NOSPACE\"}\n");
	assert_string_equal(header(fixture, "x-content-type-options"), "nosniff");
	get(fixture, "/health", "exclude=NOSPACE&serializable=true");
	assert_int_equal(fixture->reply.status, 200);
	fixture->is_corrupt = true;
	get(fixture, "/health", "exclude=NOSPACE");
	assert_string_equal(fixture->body, "{\"health\":\"false\",\"reason\":\"ALARM CORRUPT\"}\n");
	get(fixture, "/health", "exclude=CORRUPT&exclude=NOSP%41CE");
	assert_int_equal(fixture->reply.status, 200);
	assert_string_equal(fixture->events, "health- health+ health- health+ ");
}

static void test_health_with_an_alarm_of_an_unknown_number(void **state)
{
	struct rpc_alarms alarms = {.foreign = {{ALARM_NOSPACE, 5}, {7, 0}}, .foreign_count = 1};
	struct fixture *fixture = *state;

	fixture->endpoints.alarms = &alarms;
	get(fixture, "/health", "");
	assert_int_equal(fixture->reply.status, 200);
	alarms.foreign_count = 2;
	get(fixture, "/health", "");
	assert_int_equal(fixture->reply.status, 503);
	assert_string_equal(fixture->body, "{\"health\":\"false\",\"reason\":\"ALARM UNKNOWN\"}\n");
	get(fixture, "/health", "exclude=7");
	assert_int_equal(fixture->reply.status, 200);
}

static void test_health_when_reading_fails(void **state)
{
	struct fixture *fixture = *state;

	fixture->read_result = ERR_STOPPED;
	get(fixture, "/health", "");
	assert_int_equal(fixture->reply.status, 503);
	assert_string_equal(fixture->body, "{\"health\":\"false\",\"reason\":\"RANGE "
					   "ERROR:etcdserver: server stopped\"}\n");
}

static void test_health_when_the_writer_hangs(void **state)
{
	struct fixture *fixture = *state;

	fixture->read_result = ERR_TIMEOUT;
	get(fixture, "/health", "");
	assert_string_equal(fixture->body, "{\"health\":\"false\",\"reason\":\"RANGE ERROR:context "
					   "deadline exceeded\"}\n");
	get(fixture, "/readyz", "exclude=serializable_read");
	assert_int_equal(fixture->reply.status, 503);
	assert_non_null(strstr(fixture->body, "[-]linearizable_read failed: etcdserver: request "
					      "timed out\n"));
}

static bool asks_writer(const char *path, const char *query)
{
	return http_endpoints_ask_writer(
		&(struct http_request){.method = "GET", .path = path, .query = query});
}

static void test_which_answers_wait_for_the_writer(void **state)
{
	(void)state;
	assert_true(asks_writer("/health", ""));
	assert_false(asks_writer("/health", "serializable=true"));
	assert_true(asks_writer("/readyz", "verbose"));
	assert_false(asks_writer("/readyz", "exclude=linearizable_read"));
	assert_true(asks_writer("/readyz/linearizable_read", ""));
	assert_false(asks_writer("/readyz/serializable_read", ""));
	assert_false(asks_writer("/livez", ""));
	assert_false(asks_writer("/metrics", ""));
}

static bool refuses(void *context, struct store_obstacle *ret_obstacle)
{
	(void)context;
	*ret_obstacle = (struct store_obstacle){
		.cause = "disk-full", .text = "a \"path\"", .mend = "make room"};
	return true;
}

/* Behind etcd's members; what is of others' making is not in it. */
static void test_health_names_the_cause(void **state)
{
	struct fixture *fixture = *state;

	fixture->endpoints.refuses = refuses;
	get(fixture, "/health", "");
	assert_string_equal(fixture->body, "{\"health\":\"true\",\"reason\":\"\"}");
	fixture->is_full = true;
	get(fixture, "/health", "");
	assert_string_equal(fixture->body, "{\"health\":\"false\",\"reason\":\"ALARM NOSPACE\","
					   "\"cause\":\"disk-full\",\"do\":\"make room\"}\n");
}

/* --- /livez, /readyz -------------------------------------------------------------------------- */

static void test_livez_and_readyz(void **state)
{
	struct fixture *fixture = *state;

	get(fixture, "/livez", "");
	assert_int_equal(fixture->reply.status, 200);
	assert_string_equal(fixture->body, "ok\n");
	assert_string_equal(fixture->reply.content_type, "text/plain; charset=utf-8");
	assert_string_equal(header(fixture, "x-content-type-options"), "nosniff");
	get(fixture, "/livez", "verbose");
	assert_string_equal(fixture->body, "[+]serializable_read ok\nok\n");
	get(fixture, "/readyz", "verbose=");
	assert_string_equal(fixture->body, "[+]data_corruption ok\n[+]serializable_read ok\n"
					   "[+]linearizable_read ok\n[+]non_learner ok\nok\n");
	get(fixture, "/readyz", "exclude=linearizable_read&exclude=no_such&verbose");
	assert_string_equal(fixture->body, "[+]data_corruption ok\n[+]serializable_read ok\n"
					   "[+]non_learner ok\nok\n");
	get(fixture, "/readyz/non_learner", "verbose");
	assert_string_equal(fixture->body, "[+]non_learner ok\nok\n");
	serve(fixture, (struct http_request){.method = "PUT", .path = "/livez"});
	assert_int_equal(fixture->reply.status, 405);
}

static void test_failed_checks(void **state)
{
	struct fixture *fixture = *state;

	fixture->is_corrupt = true;
	get(fixture, "/livez", "");
	assert_int_equal(fixture->reply.status, 200);
	get(fixture, "/readyz", "exclude=linearizable_read&exclude=serializable_read");
	assert_int_equal(fixture->reply.status, 503);
	assert_string_equal(fixture->body, "[-]data_corruption failed: alarm activated: CORRUPT\n"
					   "[+]non_learner ok\n\n");
	fixture->read_result = ERR_STORAGE;
	get(fixture, "/livez/serializable_read", "");
	assert_int_equal(fixture->reply.status, 503);
	assert_string_equal(
		fixture->body,
		"[-]serializable_read failed: kedge: storage error (see the server log)\n\n");
}

/* Who does not ask for it by name sees etcd's checks alone. */
static void test_disk_check(void **state)
{
	const struct http_request request = {.method = "GET", .path = "/readyz/disk", .query = ""};
	struct fixture *fixture = *state;

	get(fixture, "/readyz/disk", "");
	assert_int_equal(fixture->reply.status, 404);
	fixture->endpoints.is_stalled = is_stalled;
	get(fixture, "/readyz/disk", "");
	assert_int_equal(fixture->reply.status, 200);
	fixture->is_stalled = true;
	get(fixture, "/readyz/disk", "");
	assert_int_equal(fixture->reply.status, 503);
	assert_string_equal(fixture->body, "[-]disk failed: a commit is stalled on the disk\n\n");
	assert_false(http_endpoints_ask_writer(&request));
	assert_int_equal(fixture->linearizable_reads, 0);
	get(fixture, "/readyz", "verbose");
	assert_int_equal(fixture->reply.status, 200);
	assert_null(strstr(fixture->body, "disk"));
}

/* --- the rest --------------------------------------------------------------------------------- */

static void test_metrics(void **state)
{
	struct fixture *fixture = *state;

	get(fixture, "/metrics", "");
	assert_int_equal(fixture->reply.status, 200);
	assert_string_equal(fixture->body, "etcd_server_has_leader 1\n");
	assert_non_null(strstr(fixture->reply.content_type, "text/plain; version=0.0.4"));
	assert_string_equal(fixture->reply.allow_origin, "*");
	serve(fixture, (struct http_request){.path = "/metrics", .on_http_url = true});
	assert_null(fixture->reply.allow_origin);
}

static void test_unknown_paths(void **state)
{
	static const char *const paths[] = {
		"/",
		"",
		"/healthz",
		"/livez/",
		"/livez/no",
		"/livezx",
		"livez",
		"/readyz/serializable_readx",
		"/health/%zz",
		"/health%00",
		"*",
		"/livez/data_corruption",
		"/etcdserverpb",
	};
	struct fixture *fixture = *state;

	for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
		get(fixture, paths[i], "");
		assert_int_equal(fixture->reply.status, 404);
		assert_string_equal(fixture->body, "404 page not found\n");
	}
	get(fixture, "/h%65alth", "");
	assert_int_equal(fixture->reply.status, 200);
}

static void test_options_is_for_browsers(void **state)
{
	struct fixture *fixture = *state;

	serve(fixture, (struct http_request){.method = "OPTIONS", .path = "/anything"});
	assert_int_equal(fixture->reply.status, 200);
	assert_string_equal(fixture->body, "");
	assert_string_equal(header(fixture, "access-control-allow-methods"),
			    "POST, GET, OPTIONS, PUT, DELETE");
}

/* Seen at an etcd 3.7.3 with these lists. */
static void test_only_listed_names_are_answered_in_the_clear(void **state)
{
	static const struct {
		const char *host;
		int status;
	} cases[] = {
		{"good.example", 200},
		{"good.example:2379", 200},
		{"Good.example", 421},
		{"[::1]:99", 200},
		{"[::1]", 421},
		{"::1", 200},
		{"127.0.0.1", 421},
		{"", 421},
		{"good.example:1:2", 421},
		{"b", 200},
	};
	struct fixture *fixture = *state;
	struct http_request request = {.path = "/version"};

	fixture->endpoints.host_list = "good.example,::1, b";
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		request.host = cases[i].host;
		serve(fixture, request);
		if (fixture->reply.status != cases[i].status)
			fail_msg("%s: %d", cases[i].host, fixture->reply.status);
	}
	request.host = "127.0.0.1:2379";
	serve(fixture, request);
	assert_non_null(strstr(fixture->body, "etcd --host-whitelist \"127.0.0.1\"\n"));
	assert_null(fixture->reply.allow_origin);
	request.is_secure = true;
	serve(fixture, request);
	assert_int_equal(fixture->reply.status, 200);
	request.is_secure = false;
	request.on_http_url = true;
	serve(fixture, request);
	assert_int_equal(fixture->reply.status, 200);
	request.on_http_url = false;
	fixture->endpoints.host_list = "x,*";
	serve(fixture, request);
	assert_int_equal(fixture->reply.status, 200);
}

static void test_only_listed_pages_may_read(void **state)
{
	struct fixture *fixture = *state;
	struct http_request request = {.path = "/version", .origin = "http://a.example:80"};

	fixture->endpoints.origin_list = "http://a.example:80,https://b.example";
	serve(fixture, request);
	assert_string_equal(fixture->reply.allow_origin, "http://a.example:80");
	assert_string_equal(header(fixture, "access-control-allow-methods"),
			    "POST, GET, OPTIONS, PUT, DELETE");
	request.origin = "http://c.example";
	serve(fixture, request);
	assert_int_equal(fixture->reply.status, 200);
	assert_null(fixture->reply.allow_origin);
	assert_string_equal(header(fixture, "access-control-allow-methods"), "");
	request.origin = "";
	serve(fixture, request);
	assert_null(fixture->reply.allow_origin);
}

static void test_odd_queries(void **state)
{
	static const char *const queries[] = {
		"&&&",	       "=",	    "%",      "verbose;x",
		"exclude=%zz", "exclude=%", "a=b=c&", "exclude=data%00",
	};
	struct fixture *fixture = *state;
	char longest[2000];

	fixture->is_full = true;
	for (size_t i = 0; i < sizeof(queries) / sizeof(queries[0]); i++) {
		get(fixture, "/readyz", queries[i]);
		assert_string_equal(fixture->body, "ok\n");
		get(fixture, "/health", queries[i]);
		assert_int_equal(fixture->reply.status, 503);
	}
	memset(longest, 'x', sizeof(longest));
	memcpy(longest, "exclude=NOSPACE", 15);
	longest[sizeof(longest) - 1] = 0;
	get(fixture, "/health", longest);
	assert_int_equal(fixture->reply.status, 503);
}

/* Bases of URLs that end in a slash make such paths. */
static void test_an_unclean_path_is_sent_on(void **state)
{
	static const struct {
		const char *from, *query, *to;
	} paths[] = {
		{"//health", "", "/health"},
		{"///v3//kv/range", "", "/v3/kv/range"},
		{"/v3/./kv/../kv/range/.", "a=b", "/v3/kv/range?a=b"},
		{"/..//readyz/../", "", "/"},
		{"/a//b/", "", "/a/b/"},
		{"/v3", "", "/v3/"},
	};
	struct fixture *fixture = *state;

	for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
		get(fixture, paths[i].from, paths[i].query);
		assert_int_equal(fixture->reply.status, 307);
		assert_string_equal(fixture->reply.location, paths[i].to);
		assert_string_equal(fixture->body, "");
	}
	serve(fixture, (struct http_request){.method = "POST", .path = "//v3/kv/put"});
	assert_int_equal(fixture->reply.status, 307);
	assert_string_equal(fixture->reply.location, "/v3/kv/put");
	assert_string_equal(fixture->body, "");
	for (size_t i = 0; i < 3; i++) {
		static const char *const kept[] = {"/health", "//\\page.example", "*"};

		get(fixture, kept[i], "a=//");
		assert_int_equal(fixture->reply.status, i ? 404 : 200);
		assert_string_equal(fixture->reply.location, "");
	}
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
		T(test_version),
		T(test_health),
		T(test_health_names_the_cause),
		T(test_health_with_alarms),
		T(test_health_with_an_alarm_of_an_unknown_number),
		T(test_health_when_reading_fails),
		T(test_health_when_the_writer_hangs),
		T(test_which_answers_wait_for_the_writer),
		T(test_livez_and_readyz),
		T(test_disk_check),
		T(test_failed_checks),
		T(test_metrics),
		T(test_unknown_paths),
		T(test_options_is_for_browsers),
		T(test_only_listed_names_are_answered_in_the_clear),
		T(test_only_listed_pages_may_read),
		T(test_odd_queries),
		T(test_an_unclean_path_is_sent_on),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
