/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/net/host_port.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void test_an_address_is_split_into_host_and_port(void **state)
{
	static const struct {
		const char *text, *host;
		int number;
		bool has_port, is_ambiguous;
	} cases[] = {
		{"hub.example.com:2390", "hub.example.com", 2390, true, false},
		{"[fe80::1%eth0]:65535", "fe80::1%eth0", 65535, true, false},
		{":0", "", 0, true, false},
		{"", "", -1, false, false},
		{"hub", "hub", -1, false, false},
		{"[::1]", "::1", -1, false, false},
		{"hub:", "hub", -1, true, false},
		{"hub:65536", "hub", -1, true, false},
		{"hub:4294967297", "hub", -1, true, false},
		{"hub:+1", "hub", -1, true, false},
		{"fd00::1:2392", "fd00::1", 2392, true, true}, /* Pairs accept this form. */
		{"[:1", "[", 1, true, true},
		{"[a]b]:1", "a]b", 1, true, true},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		const struct host_port parts = host_port_split(bytes_of_string(cases[i].text));

		if (!bytes_equal(parts.host, bytes_of_string(cases[i].host)) ||
		    parts.number != cases[i].number ||
		    (parts.port.data != NULL) != cases[i].has_port ||
		    parts.is_ambiguous != cases[i].is_ambiguous)
			fail_msg("\"%s\" is split wrongly", cases[i].text);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_an_address_is_split_into_host_and_port),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
