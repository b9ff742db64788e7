/* SPDX-License-Identifier: Apache-2.0 */
/* test_promotion_record.c - the life of a request for a promotion at the hub. */
#include "sync/hub/promotion_record.h"

#include "shim/output/machine_report.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#define ID "00000000000000aa"
#define STATE "00000000000000bb"
#define OTHER "00000000000000cc"
#define MINUTE_MS INT64_C(60000)
#define WAITS_WITH(state, verdict) \
	json_pack("{s{ss ss ss ss si}}", "waiting", "state", state, "verdict", verdict, \
		  "pair", ID, "member", "second", "epoch", 5)
#define WAITS WAITS_WITH(STATE, "granted")
#define SERVES(pair, epoch) \
	json_pack("{s{ss ss si}}", "promotion", "pair", pair, "member", "second", "epoch", epoch)
#define OUTCOME(id, verdict) json_pack("{s{ss ss}}", "promotion", "id", id, "verdict", verdict)

enum { MEMBER, PEER };

static struct promotion_edit edit;

/* Returns for how many seconds the request in the answer is valid, or 0 if there is none. */
static json_int_t send_report(size_t machine, json_t *report)
{
	json_t *answer = json_object();
	json_int_t valid_s;

	json_object_set_new(report, "machine-id", json_string(machine ? "peer" : "member"));
	json_object_set_new(report, "received-ms", json_integer(edit.now_ms));
	json_array_set_new(json_object_get(edit.record, "machines"), machine, report);
	promotion_record_receive(&edit, report, answer);
	valid_s = json_integer_value(
		json_object_get(json_object_get(answer, "promotion"), "valid-s"));
	json_decref(answer);
	return valid_s;
}

static bool request(void)
{
	const struct promotion_order order = {ID, "uid 0", 15 * MINUTE_MS};
	char problem[PROBLEM_BYTES];

	return promotion_record_request(&edit, &order, problem);
}

static const char *stored(const char *name)
{
	return machine_report_text(json_object_get(edit.record, "promotion"), name);
}

static void reset(void)
{
	json_decref(edit.record);
	json_decref(edit.changes);
	edit = (struct promotion_edit){.record = json_pack("{s[{}{}]}", "machines"),
				       .now_ms = 1000 * MINUTE_MS,
				       .changes = json_array()};
}

static void reset_to_pending(void)
{
	reset();
	assert_false(send_report(MEMBER, WAITS));
	assert_true(request());
}

static void test_delivery_repeats_until_the_outcome(void **state)
{
	(void)state;
	reset_to_pending();
	assert_false(request());
	assert_int_equal(send_report(MEMBER, WAITS), 120);
	edit.now_ms += 14 * MINUTE_MS;
	assert_int_equal(send_report(MEMBER, WAITS), 60);
	assert_false(send_report(MEMBER, OUTCOME(ID, "granted")));
	assert_false(send_report(MEMBER, OUTCOME(ID, "granted")));
	assert_false(send_report(MEMBER, WAITS));
	assert_string_equal(stored("phase"), "promoted");
	assert_int_equal(json_array_size(edit.changes), 3);
}

static void test_a_request_needs_a_recent_and_willing_member(void **state)
{
	(void)state;
	reset();
	assert_false(request());
	send_report(MEMBER, WAITS_WITH(STATE, "not-allowed"));
	assert_false(request());
	send_report(MEMBER, WAITS_WITH("\033[2J", "granted"));
	assert_false(request());
	send_report(MEMBER, WAITS);
	edit.now_ms += 8 * MINUTE_MS;
	assert_false(request());
}

static void test_a_request_expires_also_if_the_date_is_set_back(void **state)
{
	(void)state;
	for (int direction = -1; direction <= 1; direction += 2) {
		reset_to_pending();
		edit.now_ms += 15 * MINUTE_MS * direction;
		assert_false(send_report(MEMBER, WAITS));
		assert_string_equal(stored("phase"), "expired");
	}
}

static void test_a_request_is_only_for_its_state(void **state)
{
	(void)state;
	reset_to_pending();
	assert_false(send_report(MEMBER, WAITS_WITH(OTHER, "granted")));
	assert_string_equal(stored("reason"), "state-changed");
	assert_false(send_report(MEMBER, WAITS));
}

static void test_a_peer_that_appears_ends_the_request(void **state)
{
	(void)state;
	reset_to_pending();
	assert_false(send_report(PEER, json_object()));
	assert_string_equal(stored("reason"), "peer-reaches-hub");
	reset_to_pending();
	edit.is_connected = true;
	assert_false(send_report(MEMBER, WAITS));
	assert_string_equal(stored("reason"), "peer-reaches-hub");
}

static void test_of_two_waiting_members_one_must_fall_silent(void **state)
{
	(void)state;
	reset();
	send_report(PEER, WAITS);
	edit.now_ms += 6 * MINUTE_MS;
	send_report(MEMBER, WAITS);
	assert_false(request());
	edit.now_ms += 2 * MINUTE_MS;
	assert_true(request());
	assert_string_equal(stored("machine-id"), "member");
}

static void test_an_outdated_copy_gets_no_request(void **state)
{
	(void)state;
	reset();
	send_report(MEMBER, SERVES(ID, 6));
	send_report(MEMBER, WAITS);
	assert_false(request());
	send_report(MEMBER, SERVES(OTHER, 5));
	send_report(MEMBER, WAITS);
	assert_false(request());
	send_report(MEMBER, SERVES(ID, 5));
	send_report(MEMBER, WAITS);
	assert_true(request());
}

static void test_only_the_member_settles_a_delivered_request(void **state)
{
	(void)state;
	reset_to_pending();
	assert_true(send_report(MEMBER, WAITS));
	assert_true(promotion_record_cancel(&edit));
	assert_false(send_report(MEMBER, WAITS));
	send_report(MEMBER, OUTCOME(OTHER, "granted"));
	send_report(PEER, OUTCOME(ID, "granted"));
	assert_string_equal(stored("phase"), "unknown");
	send_report(MEMBER, OUTCOME(ID, "<b>"));
	assert_string_equal(stored("phase"), "refused");
	assert_string_equal(stored("reason"), "invalid");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_delivery_repeats_until_the_outcome),
		cmocka_unit_test(test_a_request_needs_a_recent_and_willing_member),
		cmocka_unit_test(test_a_request_expires_also_if_the_date_is_set_back),
		cmocka_unit_test(test_a_request_is_only_for_its_state),
		cmocka_unit_test(test_a_peer_that_appears_ends_the_request),
		cmocka_unit_test(test_of_two_waiting_members_one_must_fall_silent),
		cmocka_unit_test(test_an_outdated_copy_gets_no_request),
		cmocka_unit_test(test_only_the_member_settles_a_delivered_request),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
