/* SPDX-License-Identifier: Apache-2.0 */
/* test_receipt.c - receipts, and the state of a site that follows from one. */
#include "sync/fleet/plan/site_plan.h"
#include "tests/unit/fleet/objects.h"

#define NOW_MS 1000000
#define DEADLINE_MS 60000

static const struct receipt delivered = {.generation = 2,
					 .observed = 2,
					 .revision = "a",
					 .delivered_generation = 2,
					 .checked_generation = 2,
					 .delivered_ms = NOW_MS};

static struct delivery_facts facts_of(const struct receipt *receipt)
{
	return (struct delivery_facts){
		.receipt = receipt, .revision = "a", .deadline_ms = DEADLINE_MS, .now_ms = NOW_MS};
}

static void a_receipt_is_read_as_it_was_written(void **state)
{
	const struct site_delivery delivery = {.site = "berlin", .placement = "shop"};
	struct receipt written = delivered, found;
	struct txn_draft txn = {.work = &work};

	(void)state;
	TEXT_SET(written.applying, "0123456789");
	written.progress = 50;
	written.request = REQUEST_RESET;
	site_plan_put_receipt(&txn, &delivery, &written);
	assert_string_equal(field_of(txn.puts[0].value, "spec.replicas"), "0");
	assert_true(receipt_read(&work, txn.puts[0].value, &found));
	assert_string_equal(found.revision, "a");
	assert_string_equal(found.applying, "0123456789");
	assert_int_equal(found.progress, 50);
	assert_int_equal(found.generation, 2);
	assert_int_equal(found.request, REQUEST_RESET);
	assert_int_equal(found.observed, 0); /* only the site writes it */
}

static bool accepts_revision(const char *name)
{
	const char *metadata = TEXT("'annotations':{'kedge.dev/revision':'%s'},"
				    "'labels':{'kedge.dev/receipt':'shop'},",
				    name);
	struct receipt receipt;

	return receipt_read(&work, object_of("ReplicaSet", SITE_UID, metadata, "'spec':{}"),
			    &receipt);
}

static void a_value_that_the_controller_did_not_write_is_no_receipt(void **state)
{
	struct receipt receipt;

	(void)state;
	assert_true(accepts_revision("0123456789"));
	assert_false(accepts_revision("0123456789a"));
	assert_false(accepts_revision("../a"));
	assert_false(
		receipt_read(&work, object_of("ReplicaSet", SITE_UID, "", "'spec':{}"), &receipt));
	assert_false(receipt_read(&work, BYTES_LITERAL("k8s:enc:aescbc:v1:key:0123"), &receipt));
}

static void an_answer_counts_longer_for_a_site_that_was_late(void **state)
{
	struct receipt receipt = {0};

	(void)state;
	receipt_ask(&receipt, NOW_MS);
	assert_false(receipt_is_answered(&receipt));
	receipt.observed = receipt.generation;
	assert_true(receipt_is_answered(&receipt));
	assert_true(receipt_is_fresh(&receipt, NOW_MS + RECEIPT_FRESH_MS));
	assert_false(receipt_is_fresh(&receipt, NOW_MS + 2 * RECEIPT_FRESH_MS));
	receipt_ask(&receipt, NOW_MS + 2 * RECEIPT_FRESH_MS);
	assert_false(receipt_is_answered(&receipt));
	assert_true(receipt_is_fresh(&receipt, NOW_MS + 4 * RECEIPT_FRESH_MS));
}

static void a_repeated_question_does_not_make_a_prompt_answer_late(void **state)
{
	struct receipt receipt = {0};

	(void)state;
	receipt_ask(&receipt, NOW_MS);
	receipt.observed = receipt.generation;
	receipt_ask(&receipt, NOW_MS + RECEIPT_FRESH_MS);
	assert_int_equal(receipt.late_answers, 0);
}

static void an_answer_from_before_a_restore_answers_no_new_question(void **state)
{
	struct receipt receipt = {.generation = 2, .observed = 9};

	(void)state;
	receipt_ask(&receipt, NOW_MS);
	assert_false(receipt_is_answered(&receipt));
}

static void silence_before_a_delivery_is_no_failure(void **state)
{
	struct receipt receipt = {0};
	struct delivery_facts facts = facts_of(&receipt);

	(void)state;
	receipt_ask(&receipt, NOW_MS);
	assert_int_equal(delivery_state_of(&facts), DELIVERY_WAITING);
	facts.now_ms += 10 * DEADLINE_MS;
	assert_int_equal(delivery_state_of(&facts), DELIVERY_AWAY);
	facts.has_held_changes = true;
	assert_int_equal(delivery_state_of(&facts), DELIVERY_HELD);
}

static void silence_after_a_delivery_fails_at_the_deadline(void **state)
{
	struct receipt receipt = delivered;
	struct delivery_facts facts = facts_of(&receipt);

	(void)state;
	receipt.observed = 1;
	facts.is_disconnected = true;
	assert_int_equal(delivery_state_of(&facts), DELIVERY_PROGRESSING);
	facts.now_ms = NOW_MS + DEADLINE_MS + 1;
	assert_int_equal(delivery_state_of(&facts), DELIVERY_FAILED);
	/* A time in the future must not keep the site progressing. */
	facts.now_ms = NOW_MS - DEADLINE_MS - 1;
	assert_int_equal(delivery_state_of(&facts), DELIVERY_FAILED);
}

static void a_confirmed_site_is_judged_by_its_objects(void **state)
{
	struct delivery_facts facts = facts_of(&delivered);

	(void)state;
	assert_int_equal(delivery_state_of(&facts), DELIVERY_READY);
	facts.is_modified = true;
	assert_int_equal(delivery_state_of(&facts), DELIVERY_MODIFIED);
	facts.has_held_changes = true;
	assert_int_equal(delivery_state_of(&facts), DELIVERY_HELD);
	facts.health = OBJECT_PROGRESSING;
	assert_int_equal(delivery_state_of(&facts), DELIVERY_PROGRESSING);
	/* Right after a delivery, the failure may still be that of the previous revision. */
	facts.health = OBJECT_FAILED;
	facts.deadline_ms = 600000;
	facts.now_ms = delivered.delivered_ms + 1000;
	assert_int_equal(delivery_state_of(&facts), DELIVERY_PROGRESSING);
	facts.now_ms += 60000;
	assert_int_equal(delivery_state_of(&facts), DELIVERY_FAILED);
	facts.revision = "b";
	assert_int_equal(delivery_state_of(&facts), DELIVERY_WAITING);
}

/* The Site object reports no held changes in all of these cases. */
static void a_site_is_ready_only_after_a_check_of_this_delivery(void **state)
{
	struct receipt receipt = delivered;
	struct delivery_facts facts = facts_of(&receipt);

	(void)state;
	receipt.checked_generation = delivered.delivered_generation - 1;
	assert_int_equal(delivery_state_of(&facts), DELIVERY_PROGRESSING);
	facts.now_ms += 2 * DEADLINE_MS;
	assert_int_equal(delivery_state_of(&facts), DELIVERY_FAILED);
	receipt.checked_generation++;
	receipt.hold = HOLD_UNATTRIBUTED;
	assert_int_equal(delivery_state_of(&facts), DELIVERY_HELD);
	receipt.hold = HOLD_NONE;
	assert_int_equal(delivery_state_of(&facts), DELIVERY_READY);
}

static void the_hold_of_another_placement_does_not_count(void **state)
{
	struct receipt receipt = delivered;
	struct delivery_facts facts = facts_of(&receipt);

	(void)state;
	facts.has_held_changes = receipt.attributes_holds = true;
	assert_int_equal(delivery_state_of(&facts), DELIVERY_READY);
	receipt.checked_generation--;
	assert_int_equal(delivery_state_of(&facts), DELIVERY_PROGRESSING);
	facts.revision = "b";
	facts.download = DOWNLOAD_RUNNING;
	assert_int_equal(delivery_state_of(&facts), DELIVERY_DOWNLOADING);
	receipt.hold = HOLD_OWN;
	assert_int_equal(delivery_state_of(&facts), DELIVERY_HELD);
}

/* A site's apiserver rewrites the receipt as JSON if --storage-media-type says so. */
static void a_receipt_that_is_stored_as_json_can_be_checked(void **state)
{
	struct bytes value = BYTES_LITERAL(
		"{\"kind\":\"ReplicaSet\",\"apiVersion\":\"apps/v1\","
		"\"metadata\":{\"name\":\"shop\",\"uid\":\"u\",\"generation\":2,"
		"\"labels\":{\"kedge.dev/receipt\":\"shop\"},\"annotations\":{"
		"\"kedge.dev/delivered-generation\":\"2\",\"kedge.dev/revision\":\"a\"}},"
		"\"status\":{\"observedGeneration\":2}}\n");
	struct receipt receipt;

	(void)state;
	assert_true(receipt_read(&work, value, &receipt));
	assert_false(receipt_is_checked(&receipt));
	for (int hold = HOLD_OWN; hold >= HOLD_NONE; hold--) {
		receipt.hold = (enum receipt_hold)hold;
		receipt.attributes_holds = hold != HOLD_UNATTRIBUTED;
		value = receipt_write_check(&work, &receipt, value);
		assert_true(receipt_read(&work, value, &receipt));
		assert_true(receipt_confirms(&receipt, "a"));
		assert_true(receipt_is_checked(&receipt));
		assert_int_equal(receipt.hold, hold);
		assert_int_equal(receipt.attributes_holds, hold != HOLD_UNATTRIBUTED);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_receipt_is_read_as_it_was_written),
		cmocka_unit_test(a_value_that_the_controller_did_not_write_is_no_receipt),
		cmocka_unit_test(an_answer_counts_longer_for_a_site_that_was_late),
		cmocka_unit_test(a_repeated_question_does_not_make_a_prompt_answer_late),
		cmocka_unit_test(an_answer_from_before_a_restore_answers_no_new_question),
		cmocka_unit_test(silence_before_a_delivery_is_no_failure),
		cmocka_unit_test(silence_after_a_delivery_fails_at_the_deadline),
		cmocka_unit_test(a_confirmed_site_is_judged_by_its_objects),
		cmocka_unit_test(a_site_is_ready_only_after_a_check_of_this_delivery),
		cmocka_unit_test(the_hold_of_another_placement_does_not_count),
		cmocka_unit_test(a_receipt_that_is_stored_as_json_can_be_checked),
	};

	return cmocka_run_group_tests(tests, objects_setup, objects_teardown);
}
