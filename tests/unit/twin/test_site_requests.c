/* SPDX-License-Identifier: Apache-2.0 */
/* The requests of a connection that has the TLS server name of a site. */
#include "sync/fleet/service/site_requests.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define ROME TWIN_SITES "rome" TWIN_PROXY
#define END " HTTP/1.1\r\n\r\n"
#define POST(headers) "POST /a HTTP/1.1\r\n" headers "\r\n"
#define FORWARDED(headers) "POST " ROME "/a HTTP/1.1\r\n" headers "\r\n"

/* The result must not depend on the sizes in which the input arrives. */
static void check(const char *input, const char *expected)
{
	static const size_t steps[] = {1, 7, SIZE_MAX / 2};

	for (size_t i = 0; i < sizeof(steps) / sizeof(*steps); i++) {
		struct buffer out = BUFFER_INIT(MIB);
		struct site_requests requests;
		size_t size = strlen(input);

		assert_true(site_requests_init(&requests, "rome" TWIN_DOMAIN));
		for (size_t at = 0; at < size; at += steps[i])
			assert_true(site_requests_rewrite(
				&requests,
				bytes_of(input + at, size - at < steps[i] ? size - at : steps[i]),
				&out));
		assert_true(buffer_append(&out, bytes_of("", 1)));
		assert_string_equal((const char *)buffer_bytes(&out).data, expected);
		site_requests_fini(&requests);
		buffer_fini(&out);
	}
}

static void test_every_path_leads_to_the_site(void **state)
{
	(void)state;
	check("GET /" END, "GET " ROME "/" END);
	check("GET /api?x=" ROME END, "GET " ROME "/api?x=" ROME END);
	check("GET " ROME "/api" END, "GET " ROME "/api" END);
	check("GET " ROME "?x" END, "GET " ROME "?x" END);
	check("GET " ROME "x" END, "GET " ROME ROME "x" END);
	check("GET " TWIN_SITES "oslo/proxy/api" END, "GET " ROME TWIN_SITES "oslo/proxy/api" END);
}

static void test_later_requests_are_rewritten_and_bodies_are_not(void **state)
{
	(void)state;
	check(POST("") POST(""), FORWARDED("") FORWARDED(""));
	check(POST("content-LENGTH:20 \r\n") POST("") POST(""),
	      FORWARDED("content-LENGTH:20 \r\n") POST("") FORWARDED(""));
}

static void test_a_request_of_unknown_length_is_the_last(void **state)
{
	(void)state;
	check(POST("Upgrade: SPDY/3.1\r\n") "frames",
	      FORWARDED("Connection: Upgrade, close\r\nUpgrade: SPDY/3.1\r\n") "frames");
	check(POST("Transfer-Encoding: chunked\r\n") "0\r\n\r\n",
	      FORWARDED("Connection: close\r\nTransfer-Encoding: chunked\r\n") "0\r\n\r\n");
}

static void test_an_ambiguous_head_ends_the_connection(void **state)
{
	static const char *const inputs[] = {
		"GET https://hub/api" END,
		"GET /api HTTP/1.0\r\n\r\n",
		"\r\n" POST(""),
		POST("A: b\n"),
		POST("A: b\r\n\n") POST(""),
		POST("Content-Length: 1\r\n 0\r\n"),
		POST("Content-Length: +1\r\n"),
		POST("Content-Length:\r\n"),
		POST("Content-Length: 18446744073709551616\r\n"),
		POST("Content-Length: 1\r\nContent-Length: 2\r\n") POST(""),
	};
	static char huge[SITE_HEAD_BYTES_MAX + 2];

	(void)state;
	for (size_t i = 0; i < sizeof(inputs) / sizeof(*inputs); i++)
		check(inputs[i], SITE_MALFORMED);
	check(memset(huge, 'a', sizeof(huge) - 1), SITE_MALFORMED);
}

static void test_only_the_name_of_a_site_is_accepted(void **state)
{
	static const char *const names[] = {"",
					    "rome",
					    TWIN_DOMAIN,
					    "a/b" TWIN_DOMAIN,
					    "a.rome" TWIN_DOMAIN,
					    "rome" TWIN_DOMAIN ".example"};
	struct site_requests requests;

	(void)state;
	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
		assert_false(site_requests_init(&requests, names[i]));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_every_path_leads_to_the_site),
		cmocka_unit_test(test_later_requests_are_rewritten_and_bodies_are_not),
		cmocka_unit_test(test_a_request_of_unknown_length_is_the_last),
		cmocka_unit_test(test_an_ambiguous_head_ends_the_connection),
		cmocka_unit_test(test_only_the_name_of_a_site_is_accepted),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
