/* SPDX-License-Identifier: Apache-2.0 */
/* How the report of a lock-out ages; tests/cli/authentication.sh covers its causes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "shim/app/runtime/lockout.h"

#include <string.h>

static int64_t read_clock(void *now_s)
{
	return *(int64_t *)now_s * NS_PER_SECOND;
}

static struct lockout_report report_at(int64_t now_s, struct lockout_refusals refusals)
{
	const struct clock clock = {.monotonic_ns = read_clock, .context = &now_s};
	char empty[] = "";
	const struct config config = {.cert_dir = empty, .listen_client_urls = empty};
	struct lockout_report report;
	struct lockout lockout;

	lockout_init(&lockout, &config, NULL, &clock);
	lockout.state = (struct lockout_state){.is_enabled = true, .certified = refusals};
	lockout_report(&lockout, &report);
	lockout_fini(&lockout);
	return report;
}

static void test_refusals_are_forgotten(void **state)
{
	const struct lockout_refusals many = {.count = LOCKOUT_CRITICAL_REFUSALS, .name = "api"};

	(void)state;
	assert_int_equal(report_at(LOCKOUT_CRITICAL_S - 1, many).level, LOCKOUT_CRITICAL);
	assert_int_equal(report_at(LOCKOUT_CRITICAL_S, many).level, LOCKOUT_WARNING);
	assert_int_equal(report_at(LOCKOUT_REMEMBERED_S, many).level, LOCKOUT_NONE);
}

static void test_only_a_plain_name_becomes_part_of_a_command(void **state)
{
	struct lockout_report plain = report_at(0, (struct lockout_refusals){1, 0, "kube-api"});
	struct lockout_report odd = report_at(0, (struct lockout_refusals){1, 0, "a; b"});

	(void)state;
	assert_non_null(strstr(plain.remedy, "user add kube-api "));
	assert_non_null(strstr(odd.remedy, "user add COMMON_NAME "));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_refusals_are_forgotten),
		cmocka_unit_test(test_only_a_plain_name_becomes_part_of_a_command),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
