/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/config/feature_gates.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* Texts are those of etcd 3.7.3, which adds Go's own reason to a value that is none. */
static const struct {
	const char *text;
	const char *problem; /* NULL: taken */
} cases[] = {
	{"", NULL},
	{"CompactHashCheck=true", NULL},
	{"CompactHashCheck=true,", NULL},
	{" CompactHashCheck = true , AllBeta=0", NULL},
	{"FastLeaseKeepAlive=false,FastLeaseKeepAlive=true", NULL},
	{"TxnModeWriteWithSharedBuffer=1", NULL},
	{"Nope=true", "unrecognized feature gate: Nope"},
	{"compacthashcheck=true", "unrecognized feature gate: compacthashcheck"},
	{"=true", "unrecognized feature gate: "},
	{"AllAlpha=true,CompactHashCheck", "missing bool value for CompactHashCheck"},
	{"CompactHashCheck=x", "invalid value of CompactHashCheck=x"},
};

static void test_gates_are_taken_and_refused_as_by_etcd(void **state)
{
	char problem[256];

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		bool is_taken = feature_gates_check(cases[i].text, problem, sizeof(problem));

		assert_int_equal(is_taken, !cases[i].problem);
		if (!is_taken)
			assert_string_equal(problem, cases[i].problem);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_gates_are_taken_and_refused_as_by_etcd),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
