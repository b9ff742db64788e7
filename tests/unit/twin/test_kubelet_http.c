/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/apiserver/kubelet_http.h"

#include <jansson.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define END " HTTP/1.1\r\n\r\n"

static void assert_text(struct bytes text, const char *expected)
{
	assert_int_equal(text.size, strlen(expected));
	assert_memory_equal(text.data, expected, text.size);
}

static void test_a_request_is_split_into_its_parts(void **state)
{
	struct access_request request;

	(void)state;
	assert_true(kubelet_http_parse(BYTES_LITERAL("POST /exec/shop/web/app?command=a/b?&tty=1"
						     " HTTP/1.1\r\nA: 1\r\nA: 2\r\n\r\n"),
				       &request));
	assert_int_equal(request.verb, ACCESS_EXEC);
	assert_text(request.namespace, "shop");
	assert_text(request.pod, "web");
	assert_text(request.container, "app");
	assert_text(request.query, "command=a/b?&tty=1");
	assert_text(request.headers, "A: 1\r\nA: 2\r\n");
	assert_true(kubelet_http_parse(BYTES_LITERAL("GET /portForward/shop/web" END), &request));
	assert_int_equal(request.verb, ACCESS_PORT_FORWARD);
	assert_int_equal(request.container.size + request.query.size + request.headers.size, 0);
	assert_text(kubelet_http_target(BYTES_LITERAL("CONNECT [::1]:10250" END), "CONNECT"),
		    "[::1]:10250");
}

static void test_other_requests_are_rejected(void **state)
{
	static const char *const heads[] = {
		"",
		"\r\n\r\n",
		"GET /metrics" END,
		"POST /run/shop/web/app" END,
		"GET /exec/shop/web" END,
		"GET /exec//web/app" END,
		"GET /exec/shop/web/uid/app" END,
		"GET /portForward/shop/web/uid" END,
		"GET x/exec/shop/web/app" END,
		"DELETE /exec/shop/web/app" END,
		"GET /exec/shop/web/app HTTP/1.1\r\n",
		"GET /exec/shop/web/app" END "GET /" END,
		"PRI * HTTP/2.0\r\n\r\n",
	};
	struct access_request request;

	(void)state;
	for (size_t i = 0; i < sizeof(heads) / sizeof(*heads); i++) {
		assert_false(kubelet_http_parse(bytes_of_string(heads[i]), &request));
		assert_text(kubelet_http_target(bytes_of_string(heads[i]), "CONNECT"), "");
	}
	assert_false(kubelet_http_parse(BYTES_LITERAL("GET /exec/a\0b/web/app" END), &request));
}

/* Returns what follows the head of the refusal. */
static struct bytes refuse(const char *head, int status, const char *expected, struct buffer *out)
{
	struct bytes all;
	const uint8_t *end;

	*out = BUFFER_INIT(KUBELET_REFUSAL_BYTES_MAX);
	assert_true(kubelet_http_refuse(bytes_of_string(head), status, "\"no\"\x1b", out));
	all = buffer_bytes(out);
	assert_non_null(memmem(all.data, all.size, expected, strlen(expected)));
	end = memmem(all.data, all.size, "\r\n\r\n", 4);
	assert_non_null(end);
	return bytes_of(end + 4, all.size - (size_t)(end + 4 - all.data));
}

static void assert_status(struct bytes text)
{
	json_t *status = json_loadb((const char *)text.data, text.size, 0, NULL);

	assert_non_null(status);
	assert_string_equal(json_string_value(json_object_get(status, "message")), "\"no\"\\x1b");
	json_decref(status);
}

static void test_a_refusal_has_the_form_that_its_client_prints(void **state)
{
	struct buffer out;

	(void)state;
	assert_text(refuse("GET /containerLogs/a/b/c" END, 503, "HTTP/1.1 500", &out),
		    "\"no\"\\x1b");
	buffer_fini(&out);
	assert_status(refuse("POST /attach/a/b/c" END, 403, "HTTP/1.1 403", &out));
	buffer_fini(&out);
}

/* The key and its answer are the example of RFC 6455. */
static void test_a_refusal_completes_the_websocket_handshake(void **state)
{
	struct buffer out;
	struct bytes frames = refuse("GET /exec/a/b/c HTTP/1.1\r\n"
				     "Sec-Websocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"
				     "Sec-Websocket-Protocol: v5.channel.k8s.io\r\n\r\n",
				     504, "Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n", &out);

	(void)state;
	assert_int_equal(frames.size, 2 + frames.data[1] + 4);
	assert_status(bytes_of(frames.data + 3, frames.data[1] - 1U));
	buffer_fini(&out);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_request_is_split_into_its_parts),
		cmocka_unit_test(test_other_requests_are_rejected),
		cmocka_unit_test(test_a_refusal_has_the_form_that_its_client_prints),
		cmocka_unit_test(test_a_refusal_completes_the_websocket_handshake),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
