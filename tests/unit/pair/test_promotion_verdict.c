/* SPDX-License-Identifier: Apache-2.0 */
/* test_promotion_verdict.c - when a member obeys its hub's request for a promotion. */
#include "shim/pair/promotion/verdict.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#define ALLOWED .is_allowed = true, .status.facts.epoch = 3

static const struct {
	const char *verdict;
	struct promotion_facts facts;
} rows[] = {
	{"granted", {ALLOWED}},
	{"granted", {ALLOWED, .status.is_behind = true, .status.facts.refused = true}},
	{"granted", {ALLOWED, .presence = {PRESENCE_SILENT, PRESENCE_SILENT}}},
	{"granted", {ALLOWED, .presence = {PRESENCE_SILENT, PRESENCE_LOCAL}}},
	{"granted", {ALLOWED, .presence = {PRESENCE_NO_ADDRESS, PRESENCE_SILENT}}},
	{"not-allowed", {.status.facts.epoch = 3}},
	{"not-waiting", {ALLOWED, .status.role = PAIR_FOLLOWER}},
	{"not-waiting", {ALLOWED, .status.role = PAIR_CATCHING_UP}},
	{"not-waiting", {ALLOWED, .status.facts.degraded = true}},
	{"damaged", {ALLOWED, .is_damaged = true}},
	{"damaged", {ALLOWED, .status.repair = REPAIR_PEER_AWAY}},
	{"damaged", {ALLOWED, .status.is_suspended = true, .status.facts.degraded = true}},
	{"damaged", {ALLOWED, .status.is_replacing = true}},
	{"replaced", {ALLOWED, .status.is_rejected = true}},
	{"replaced", {ALLOWED, .status.transport.is_unrecognized = true}},
	{"empty", {ALLOWED, .is_empty = true}},
	{"empty", {.is_allowed = true}},
	{"restored", {ALLOWED, .status.facts.stale = true}},
	{"restored", {ALLOWED, .status.facts.chosen = true}},
	{"restored", {ALLOWED, .status.is_copied = true}},
	{"out-of-service", {ALLOWED, .cannot_write = true}},
	{"out-of-service", {ALLOWED, .status.cannot_save = true}},
	{"out-of-service", {ALLOWED, .status.is_leaving = true}},
	{"peer-answers", {ALLOWED, .status.is_connected = true}},
	{"peer-answers", {ALLOWED, .status.transport.connections = 1}},
	{"peer-answers", {ALLOWED, .presence = {PRESENCE_ANSWERS, PRESENCE_LOCAL}}},
	{"virtual-ip-held", {ALLOWED, .presence = {PRESENCE_SILENT, PRESENCE_ANSWERS}}},
	{"cannot-check", {ALLOWED, .presence = {PRESENCE_SILENT, PRESENCE_UNKNOWN}}},
	{"cannot-check", {ALLOWED, .presence = {PRESENCE_SILENT, PRESENCE_NO_ROUTE}}},
	{"cannot-check", {ALLOWED, .presence = {PRESENCE_UNKNOWN, PRESENCE_SILENT}}},
	{"cannot-check", {ALLOWED, .presence = {PRESENCE_NO_ADDRESS, PRESENCE_LOCAL}}},
	{"state-changed", {ALLOWED, .has_state_changed = true}},
	{"expired", {ALLOWED, .is_expired = true}},
};

static void test_each_obstacle_alone_prevents_the_promotion(void **state)
{
	(void)state;
	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
		const char *verdict = promotion_verdict_name(promotion_judge(&rows[i].facts));

		if (strcmp(verdict, rows[i].verdict) != 0)
			fail_msg("row %zu gives %s instead of %s", i, verdict, rows[i].verdict);
	}
}

static void test_a_virtual_ip_may_have_a_port(void **state)
{
	struct sockaddr_storage address;

	(void)state;
	assert_true(presence_parse_virtual_ip("10.0.0.10", &address));
	assert_true(presence_parse_virtual_ip("10.0.0.10:443", &address));
	assert_true(presence_parse_virtual_ip("fd00::1:10", &address));
	assert_int_equal(((struct sockaddr_in6 *)&address)->sin6_port, htons(6443));
	assert_true(presence_parse_virtual_ip("[fd00::10]:443", &address));
	assert_false(presence_parse_virtual_ip("10.0.0.10/24", &address));
	assert_false(presence_parse_virtual_ip("", &address));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_each_obstacle_alone_prevents_the_promotion),
		cmocka_unit_test(test_a_virtual_ip_may_have_a_port),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
