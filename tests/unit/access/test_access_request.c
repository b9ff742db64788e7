/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/limits.h"
#include "sync/twin/access/response.h"
#include "sync/twin/access/settings.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define SPDY "Upgrade: SPDY/3.1\r\n"

/* Returns the head, or the status of the refusal. */
static const char *build(enum access_verb verb, const char *pod, const char *query,
			 const char *headers)
{
	const struct access_request request = {verb,
					       BYTES_LITERAL("shop"),
					       bytes_of_string(pod),
					       BYTES_LITERAL("c"),
					       bytes_of_string(query),
					       bytes_of_string(headers)};
	struct buffer out = BUFFER_INIT(MIB);
	struct access_error error;
	static char text[1024];

	if (access_request_build(&request, &out, &error))
		snprintf(text, sizeof(text), "%.*s", (int)out.size, buffer_bytes(&out).data);
	else
		snprintf(text, sizeof(text), "%u", error.status);
	buffer_fini(&out);
	return text;
}

static void test_a_kubelet_request_becomes_an_api_request(void **state)
{
	(void)state;
	assert_string_equal(
		build(ACCESS_LOGS, "a.b-1", "follow=true", SPDY),
		"GET /api/v1/namespaces/shop/pods/a.b-1/log?container=c&follow=true HTTP/1.1\r\n"
		"Connection: close\r\n");
	assert_string_equal(
		build(ACCESS_EXEC, "p", "command=a+%26\r\n%c3%a4&command=&error=1", SPDY),
		"POST /api/v1/namespaces/shop/pods/p/exec?container=c"
		"&command=a%20%26%0D%0A%C3%A4&command=&stderr=1 HTTP/1.1\r\n"
		"Connection: Upgrade\r\nContent-Length: 0\r\n" SPDY);
	assert_string_equal(build(ACCESS_PORT_FORWARD, "p", "port=80",
				  "upgrade:websocket\nAuthorization: x\r\nSec-Websocket-Key: a=\r\n"
				  "Sec-WebSocket-Protocol: a\rImpersonate-User: b\r\n"),
			    "GET /api/v1/namespaces/shop/pods/p/portforward?ports=80 HTTP/1.1\r\n"
			    "Connection: Upgrade\r\nContent-Length: 0\r\n"
			    "Upgrade: websocket\r\nSec-WebSocket-Key: a=\r\n");
}

static void test_invalid_requests_are_refused(void **state)
{
	static const char *const pods[] = {"", "..", "a/b", "a%2fb", "a?b", "a b", "A", "a-"};
	static const char *const queries[] = {"container=x", "command=x", "tty=%",
					      "tty=%4",	     "tty=%4g",	  "tty=%g4"};
	static const char *const headers[] = {"", "Upgrade: h2c\r\n", ("Upgrade: h2c\r\n" SPDY)};

	(void)state;
	for (size_t i = 0; i < sizeof(pods) / sizeof(*pods); i++)
		assert_string_equal(build(ACCESS_LOGS, pods[i], "", ""), "400");
	for (size_t i = 0; i < sizeof(queries) / sizeof(*queries); i++)
		assert_string_equal(build(ACCESS_ATTACH, "p", queries[i], SPDY), "400");
	for (size_t i = 0; i < sizeof(headers) / sizeof(*headers); i++)
		assert_string_equal(build(ACCESS_EXEC, "p", "", headers[i]), "400");
}

static unsigned status_for_names(struct bytes namespace, struct bytes container)
{
	const struct access_request request = {.verb = ACCESS_LOGS,
					       .namespace = namespace,
					       .pod = BYTES_LITERAL("p"),
					       .container = container};
	struct buffer out = BUFFER_INIT(MIB);
	struct access_error error;
	bool is_built = access_request_build(&request, &out, &error);

	buffer_fini(&out);
	return is_built ? 200 : error.status;
}

static void test_a_namespace_or_container_cannot_change_the_url(void **state)
{
	static const char *const names[] = {"", "shop/../kube-system", "a&b=c", "a.b", "a~", "-a"};
	const struct bytes valid = BYTES_LITERAL("a-1");
	char letters[64];

	(void)state;
	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
		assert_int_equal(status_for_names(bytes_of_string(names[i]), valid), 400);
		assert_int_equal(status_for_names(valid, bytes_of_string(names[i])), 400);
	}
	memset(letters, 'a', sizeof(letters));
	assert_int_equal(status_for_names(bytes_of(letters, 63), valid), 200);
	assert_int_equal(status_for_names(bytes_of(letters, 64), valid), 400);
}

static void test_a_request_above_the_size_limit_is_refused(void **state)
{
	/* The three names have six bytes. */
	static char query[ACCESS_REQUEST_BYTES_MAX - 6 + 2];

	(void)state;
	memset(query, '1', sizeof(query) - 1);
	memcpy(query, "tailLines=", strlen("tailLines="));
	assert_string_equal(build(ACCESS_LOGS, "p", query, ""), "400");
	query[sizeof(query) - 2] = 0;
	assert_memory_equal(build(ACCESS_LOGS, "p", query, ""), "GET ", 4);
}

static void test_a_refusal_is_read_to_its_end(void **state)
{
	const char *text = "HTTP/1.1 400 Bad\r\nTransfer-Encoding: chunked\r\n\r\n"
			   "e\r\n{\"message\":\"no\r\n7\r\nt yet\"}\r\n0\r\n\r\n";
	struct access_error error;

	(void)state;
	for (size_t size = 1; size <= strlen(text); size++)
		assert_int_equal(
			access_response_check(ACCESS_LOGS, bytes_of(text, size), false, &error),
			size < strlen(text) ? ACCESS_RESPONSE_INCOMPLETE : ACCESS_RESPONSE_REFUSED);
	assert_int_equal(error.status, 400);
	assert_non_null(strstr(error.text, ": not yet"));
}

static void test_exec_starts_only_after_an_upgrade(void **state)
{
	struct bytes ok = BYTES_LITERAL("HTTP/1.1 200 OK\r\n\r\n");
	struct access_error error;

	(void)state;
	assert_int_equal(access_response_check(ACCESS_LOGS, ok, false, &error),
			 ACCESS_RESPONSE_ACCEPTED);
	assert_int_equal(access_response_check(ACCESS_EXEC, ok, false, &error),
			 ACCESS_RESPONSE_REFUSED);
	assert_int_equal(error.status, 502);
}

static void test_the_server_is_an_https_address(void **state)
{
	static const char *const invalid[] = {"",
					      "https://",
					      "https://:1",
					      "http://127.0.0.1:1",
					      "https://127.0.0.1",
					      "https://api:1",
					      "https://[::1]:1/api"};
	struct api_server server;

	(void)state;
	assert_true(api_server_parse("https://localhost:6443/", &server));
	assert_string_equal(server.host_port, "127.0.0.1:6443");
	assert_true(api_server_parse("https://[::1]:1", &server));
	assert_int_equal(server.address.ss_family, AF_INET6);
	for (size_t i = 0; i < sizeof(invalid) / sizeof(*invalid); i++)
		assert_false(api_server_parse(invalid[i], &server));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_kubelet_request_becomes_an_api_request),
		cmocka_unit_test(test_invalid_requests_are_refused),
		cmocka_unit_test(test_a_namespace_or_container_cannot_change_the_url),
		cmocka_unit_test(test_a_request_above_the_size_limit_is_refused),
		cmocka_unit_test(test_a_refusal_is_read_to_its_end),
		cmocka_unit_test(test_exec_starts_only_after_an_upgrade),
		cmocka_unit_test(test_the_server_is_an_https_address),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
