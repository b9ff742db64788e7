/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/net/proxy_header.h"
#include "shim/net/subnet.h"

#include <netdb.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#define V2 "\r\n\r\n\0\r\nQUIT\n"
#define V6_ONE "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\1"

static const struct {
	struct bytes input;
	const char *client;
} valid[] = {
	{BYTES_LITERAL("PROXY TCP4 192.0.2.1 192.0.2.2 65535 443\r\n"), "192.0.2.1 65535"},
	{BYTES_LITERAL("PROXY TCP6 2001:db8::1 ::1 1 443\r\n"), "2001:db8::1 1"},
	{BYTES_LITERAL("PROXY UNKNOWN\r\n"), ""},
	{BYTES_LITERAL("PROXY UNKNOWN a b c d e\r\n"), ""},
	{BYTES_LITERAL(V2 "\x21\x11\0\x0c\xc0\0\2\1\xc0\0\2\2\1\0\1\xbb"), "192.0.2.1 256"},
	{BYTES_LITERAL(V2 "\x21\x11\0\x10\xc0\0\2\1\xc0\0\2\2\1\0\1\xbb\4\0\1x"), "192.0.2.1 256"},
	{BYTES_LITERAL(V2 "\x21\x21\0\x24" V6_ONE V6_ONE "\0\7\1\xbb"), "::1 7"},
	{BYTES_LITERAL(V2 "\x20\0\0\0"), ""},
};

static void test_a_header_is_complete_exactly_at_its_last_byte(void **state)
{
	(void)state;
	for (size_t i = 0; i < sizeof(valid) / sizeof(*valid); i++) {
		char host[64], port[8], client[80] = "", input[200] = "";
		struct proxy_header header;

		memcpy(input, valid[i].input.data, valid[i].input.size);
		for (size_t size = 1; size < valid[i].input.size; size++)
			assert_int_equal(proxy_header_parse(bytes_of(input, size), &header),
					 PROXY_HEADER_INCOMPLETE);
		assert_int_equal(proxy_header_parse(bytes_of(input, sizeof(input)), &header),
				 PROXY_HEADER_COMPLETE);
		assert_int_equal(header.size, valid[i].input.size);
		if (!getnameinfo((struct sockaddr *)&header.client, sizeof(header.client), host,
				 sizeof(host), port, sizeof(port), NI_NUMERICHOST | NI_NUMERICSERV))
			snprintf(client, sizeof(client), "%s %s", host, port);
		assert_string_equal(client, valid[i].client);
	}
}

static void test_malformed_headers_are_invalid(void **state)
{
	static const struct bytes invalid[] = {
		BYTES_LITERAL("PROXY \r\n"),
		BYTES_LITERAL("PROXY TCP4 192.0.2.1 192.0.2.2 1\r\n"),
		BYTES_LITERAL("PROXY TCP4 192.0.2.1 192.0.2.2 1 2 3\r\n"),
		BYTES_LITERAL("PROXY TCP4 192.0.2.1 192.0.2.2 65536 2\r\n"),
		BYTES_LITERAL("PROXY TCP4 192.0.2.1 192.0.2.2 1 2\0\r\n"),
		BYTES_LITERAL("PROXY TCP4 ::1 ::1 1 2\r\n"),
		BYTES_LITERAL("PROXY UDP4 192.0.2.1 192.0.2.2 1 2\r\n"),
		BYTES_LITERAL(V2 "\x31\x11\0\0"),
		BYTES_LITERAL(V2 "\x21\x11\0\4abcd"),
		BYTES_LITERAL(V2 "\x21\x11\xff\xff"),
	};
	char endless[200] = "PROXY ";
	struct proxy_header header;

	(void)state;
	for (size_t i = 0; i < sizeof(invalid) / sizeof(*invalid); i++)
		assert_int_equal(proxy_header_parse(invalid[i], &header), PROXY_HEADER_INVALID);
	assert_int_equal(proxy_header_parse(bytes_of(endless, sizeof(endless)), &header),
			 PROXY_HEADER_INVALID);
	assert_int_equal(proxy_header_parse(BYTES_LITERAL("\x16\3\1"), &header),
			 PROXY_HEADER_ABSENT);
}

static void test_subnets_contain_their_addresses_only(void **state)
{
	(void)state;
	assert_true(subnet_list_contains("192.0.2.7, 10.0.0.0/9", "10.127.255.255"));
	assert_false(subnet_list_contains("192.0.2.7, 10.0.0.0/9", "10.128.0.0"));
	assert_true(subnet_list_contains("192.0.2.7", "::ffff:192.0.2.7"));
	assert_true(subnet_list_contains("2001:db8::/32", "2001:db8:1::1"));
	assert_false(subnet_list_contains("0.0.0.0/0", "::1"));
	assert_false(subnet_list_contains("::/0", "10.0.0.1"));
	assert_false(subnet_list_contains("", "10.0.0.1"));
	assert_true(subnet_list_is_valid("10.0.0.0/32,::/0"));
	assert_false(subnet_list_is_valid("10.0.0.0/33"));
	assert_false(subnet_list_is_valid("10.0.0.0/"));
	assert_false(subnet_list_is_valid("::1,example.com"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_header_is_complete_exactly_at_its_last_byte),
		cmocka_unit_test(test_malformed_headers_are_invalid),
		cmocka_unit_test(test_subnets_contain_their_addresses_only),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
