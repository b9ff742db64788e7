/* SPDX-License-Identifier: Apache-2.0 */
/* Sites of release 0.4.0 recognize a permanent refusal only by these phrases, so they must stay. */
#include "tests/unit/enrol/enrol_rig.h"

#define ADD "`kedge site add"
#define REPLACE "`kedge site replace"

static void test_permanent_refusals_keep_the_phrases_that_older_sites_search_for(void **state)
{
	struct enrol_site site = {0}, found;
	struct enrol_self *self;
	struct enrol_rig rig;
	struct token token;

	(void)state;
	enrol_rig_open(&rig);
	assert_int_equal(enrol_rig_add(&rig, "rome", &token), ERR_OK);
	assert_int_equal(enrol_rig_join(&rig, &token, false), ERR_OK);
	assert_true(enrol_rig_find(&rig, "rome", &site));
	self = enrol_rig_self(&rig);

	assert_false(enrol_hub_check(rig.hub, "unknown", site.serial, &found, rig.problem));
	assert_says(&rig, ADD);

	rig.now_s = site.expires_s + (int64_t)(ENROL_READMIT_DAYS + 1) * DAY;
	assert_int_equal(enrol_rig_renew(&rig, self), ERR_MEMBER_NOT_FOUND);
	assert_says(&rig, REPLACE);
	rig.now_s = NOW_S;

	assert_int_equal(enrol_hub_remove(rig.hub, "rome", rig.now_s, rig.problem), ERR_OK);
	assert_false(enrol_hub_check(rig.hub, "rome", site.serial, &found, rig.problem));
	assert_says(&rig, ADD);
	assert_int_equal(enrol_rig_renew(&rig, self), ERR_MEMBER_NOT_FOUND);
	assert_says(&rig, ADD);

	/* Another machine gets the name. */
	assert_int_equal(enrol_rig_add(&rig, "rome", &token), ERR_OK);
	assert_false(enrol_hub_check(rig.hub, "rome", site.serial, &found, rig.problem));
	assert_says(&rig, REPLACE);
	assert_int_equal(enrol_rig_renew(&rig, self), ERR_MEMBER_NOT_FOUND);
	assert_says(&rig, REPLACE);
	enrol_self_close(self);
	enrol_rig_close(&rig);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(
			test_permanent_refusals_keep_the_phrases_that_older_sites_search_for),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
