/* SPDX-License-Identifier: Apache-2.0 */
/* Which box is a site: lives of two boxes from one disk, of one that is set back, and of both. */
#include "sync/enrol/box.h"
#include "tests/unit/enrol/enrol_rig.h"

#define KEY "0123456789ABCDEF0123" /* of a serial number */

/* A box as its disk has it: the run that a hub heard of last. */
struct box {
	uint64_t run;
	uint64_t before;
};

static uint64_t last_run;

static void start(struct box *box)
{
	if (box->run)
		box->before = box->run;
	box->run = ++last_run;
}

/* The hub lets it in or keeps it out, as its daemon does. */
static bool comes(struct box_record *record, const struct box *box)
{
	bool may = box_may_have(record, box->run, box->before);

	if (may)
		box_take(record, box->run, box->before);
	else
		box_shut_out(record, box->run);
	return may;
}

static bool restarts(struct box_record *record, struct box *box)
{
	start(box);
	return comes(record, box);
}

static void test_a_box_comes_again_and_is_started_again(void **state)
{
	struct box_record record = {.run = 0};
	struct box box = {0};

	(void)state;
	for (int i = 0; i < 2 * BOX_LEFT_MAX; i++) {
		assert_true(restarts(&record, &box));
		assert_true(comes(&record, &box));
	}
}

static void test_a_box_that_is_set_back_goes_on(void **state)
{
	struct box_record record = {.run = 0};
	struct box box = {0}, backup;

	(void)state;
	assert_true(restarts(&record, &box));
	backup = box;
	for (int i = 0; i < 3; i++)
		assert_true(restarts(&record, &box));
	for (int i = 0; i < 3; i++) {
		box = backup;
		assert_true(restarts(&record, &box));
		assert_true(restarts(&record, &box));
	}
}

/* As a virtual machine is, with its memory: the run of then goes on. */
static void test_a_box_whose_memory_is_set_back_goes_on(void **state)
{
	struct box_record record = {.run = 0};
	struct box box = {0}, memory;

	(void)state;
	assert_true(restarts(&record, &box));
	memory = box;
	for (int i = 0; i < 3; i++) {
		assert_true(restarts(&record, &box));
		assert_true(restarts(&record, &box));
		box = memory;
		assert_true(comes(&record, &box));
	}
}

static void test_a_copy_that_had_the_place_meanwhile_is_out_when_it_comes_back(void **state)
{
	struct box_record record = {.run = 0};
	struct box original = {0}, copy;

	(void)state;
	assert_true(restarts(&record, &original));
	copy = original;
	assert_true(restarts(&record, &copy));
	assert_true(comes(&record, &original));
	assert_false(comes(&record, &copy));
	assert_false(restarts(&record, &copy));
	assert_true(restarts(&record, &original));
}

static void test_of_two_in_turns_the_second_is_out_when_it_comes_back(void **state)
{
	struct box_record record = {.run = 0};
	struct box original = {0}, copy;

	(void)state;
	assert_true(restarts(&record, &original));
	copy = original;
	assert_true(restarts(&record, &copy));
	assert_true(restarts(&record, &original)); /* it might have been set back */
	assert_false(restarts(&record, &copy));
	assert_true(restarts(&record, &original));
	assert_false(restarts(&record, &copy));
	assert_false(restarts(&record, &copy));
}

/* They were there at once, and the hub has asked both. */
static void test_who_was_kept_out_stays_out_when_the_other_is_away(void **state)
{
	struct box_record record = {.run = 0};
	struct box original = {0}, copy;

	(void)state;
	assert_true(restarts(&record, &original));
	copy = original;
	assert_true(restarts(&record, &original));
	start(&copy);
	assert_true(box_shut_out(&record, copy.run));
	assert_false(box_shut_out(&record, copy.run));
	assert_false(restarts(&record, &copy));
	assert_true(restarts(&record, &original));
}

static void test_a_record_is_kept_for_one_key(void **state)
{
	struct box_record record = {.run = 0}, found;
	struct enrol_rig rig;

	(void)state;
	enrol_rig_open(&rig);
	assert_int_equal(box_load(rig.hub_dir, "rome", KEY "45", &record, rig.problem), ERR_OK);
	assert_int_equal(record.run, 0);
	assert_true(box_take(&record, UINT64_MAX, 0));
	assert_true(box_take(&record, 2, UINT64_MAX));
	assert_true(box_take(&record, 3, 1));
	record.since_s = NOW_S;
	snprintf(record.address, sizeof(record.address), "[::1]:2390");
	assert_int_equal(box_save(rig.hub_dir, "rome", &record, rig.problem), ERR_OK);
	assert_int_equal(box_load(rig.hub_dir, "rome", KEY "67", &found, rig.problem), ERR_OK);
	assert_memory_equal(&found, &record, sizeof(found));
	assert_int_equal(box_load(rig.hub_dir, "oslo", KEY, &found, rig.problem), ERR_OK);
	assert_int_equal(found.run, 0);
	assert_int_equal(box_load(rig.hub_dir, "rome", "F" KEY, &found, rig.problem), ERR_OK);
	assert_int_equal(found.run, 0);
	enrol_rig_close(&rig);
}

static void test_a_site_notes_its_run_and_why_it_is_out(void **state)
{
	char why[ENROL_PROBLEM_BYTES];
	struct enrol_rig rig;
	uint64_t run = 1;

	(void)state;
	enrol_rig_open(&rig);
	assert_int_equal(box_load_run(rig.hub_dir, &run, rig.problem), ERR_OK);
	assert_int_equal(run, 0);
	assert_int_equal(box_save_run(rig.hub_dir, 0xfedcba9876543210, rig.problem), ERR_OK);
	assert_int_equal(box_load_run(rig.hub_dir, &run, rig.problem), ERR_OK);
	assert_int_equal(run, 0xfedcba9876543210);
	assert_false(box_is_out(rig.hub_dir, time(NULL), why));
	assert_int_equal(box_keep_out(rig.hub_dir, "another", rig.problem), ERR_OK);
	assert_true(box_is_out(rig.hub_dir, time(NULL) + 1, why));
	assert_string_equal(why, "another");
	assert_false(box_is_out(rig.hub_dir, time(NULL) + BOX_PAUSE_S + 1, why));
	box_let_in(rig.hub_dir);
	assert_false(box_is_out(rig.hub_dir, time(NULL) + 1, why));
	enrol_rig_close(&rig);
}

/* --- another box for a site ------------------------------------------------------------------- */

static enum err replace_site(struct enrol_rig *rig, const char *name, struct token *token)
{
	struct enrol_invitation invitation = {
		.name = name, .replace = true, .valid_s = HOUR_S, .now_s = rig->now_s};
	struct buffer text = BUFFER_INIT(ENROL_TOKEN_BYTES_MAX);
	enum err e = enrol_hub_add(rig->hub, &invitation, &text, rig->problem);

	if (!e && token_parse(buffer_bytes(&text), token, rig->problem))
		fail_msg("%s", rig->problem);
	buffer_fini(&text);
	return e;
}

static void test_another_box_takes_the_place_of_a_site(void **state)
{
	struct enrol_site before, now;
	struct enrol_rig rig;
	struct token token;

	(void)state;
	enrol_rig_open(&rig);
	assert_int_equal(enrol_rig_add(&rig, "rome", &token), ERR_OK);
	assert_int_equal(replace_site(&rig, "oslo", &token), ERR_MEMBER_NOT_FOUND);
	assert_says(&rig, "no site oslo");
	assert_int_equal(enrol_rig_join(&rig, &token, false), ERR_OK);
	assert_true(enrol_rig_find(&rig, "rome", &before));
	assert_int_equal(enrol_hub_take(rig.hub, "rome", "shop", rig.now_s, rig.problem), ERR_OK);
	assert_int_equal(enrol_rig_add(&rig, "rome", &token), ERR_PEER_URL_EXISTS);
	assert_says(&rig, "kedge site replace rome");
	assert_int_equal(replace_site(&rig, "rome", &token), ERR_OK);
	assert_false(enrol_hub_check(rig.hub, "rome", before.serial, &now, rig.problem));
	assert_says(&rig, "another machine now has that name");
	enrol_rig_reopen(&rig); /* the file is as it must be */
	assert_int_equal(enrol_rig_join(&rig, &token, true), ERR_OK);
	assert_true(enrol_rig_find(&rig, "rome", &now));
	assert_int_equal(now.state, SITE_JOINED);
	assert_memory_equal(&now.cluster, &before.cluster, sizeof(now.cluster));
	assert_string_equal(now.namespaces, "shop");
	assert_false(enrol_hub_check(rig.hub, "rome", before.serial, &now, rig.problem));
	enrol_rig_close(&rig);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_box_comes_again_and_is_started_again),
		cmocka_unit_test(test_a_box_that_is_set_back_goes_on),
		cmocka_unit_test(test_a_box_whose_memory_is_set_back_goes_on),
		cmocka_unit_test(
			test_a_copy_that_had_the_place_meanwhile_is_out_when_it_comes_back),
		cmocka_unit_test(test_of_two_in_turns_the_second_is_out_when_it_comes_back),
		cmocka_unit_test(test_who_was_kept_out_stays_out_when_the_other_is_away),
		cmocka_unit_test(test_a_record_is_kept_for_one_key),
		cmocka_unit_test(test_a_site_notes_its_run_and_why_it_is_out),
		cmocka_unit_test(test_another_box_takes_the_place_of_a_site),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
