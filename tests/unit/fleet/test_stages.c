/* SPDX-License-Identifier: Apache-2.0 */
/* test_stages.c - the spec of a Placement, and the decision for each of its stages. */
#include "sync/fleet/records/rollout.h"
#include "tests/unit/fleet/objects.h"

#define CANARY "'name':'canary','siteSelector':{'matchLabels':{'ring':'canary'}}"

static struct placement placement;
static struct rollout rollout;
static struct rollout_situation situation;
static struct rollout_verdict verdict;

static void read_spec(const char *spec)
{
	placement_fini(&placement);
	placement_read(JSON("{'spec':{%s}}", spec), &placement);
}

/* Two stages with these further fields, and the revision "a" just released. */
static void begin(const char *canary, const char *rest)
{
	read_spec(TEXT("'siteSelector':{},'stages':[{" CANARY "%s},{'name':'rest'%s}]", canary,
		       rest));
	assert_int_equal(placement.stage_count, 2);
	rollout = (struct rollout){0};
	situation = (struct rollout_situation){.now_ms = 1000};
	rollout_release(&rollout, "a");
}

/* One letter for each site: Ready, Progressing, Waiting, Away, Blocked, Failed, and D for a site
 * that was ready and has since disconnected. */
static struct stage_counts counts_of(const char *sites)
{
	struct stage_counts counts = {0};

	for (; *sites; sites++) {
		counts.selected++;
		counts.ready += *sites == 'R' || *sites == 'D';
		counts.ready_disconnected += *sites == 'D';
		for (size_t i = 0; i < DELIVERY_STATES; i++)
			counts.states[i] +=
				i != DELIVERY_ROLLED_BACK &&
				delivery_state_names[i][0] == (*sites == 'D' ? 'R' : *sites);
	}
	return counts;
}

/* Returns the phases.  The record is stored and read again, as by another controller. */
static const char *decide(const char *canary, const char *rest)
{
	situation.counts[0] = counts_of(canary);
	situation.counts[1] = counts_of(rest);
	rollout_decide(&placement, &situation, &rollout, &verdict);
	rollout_read(rollout_write(&work, &rollout), &rollout);
	return TEXT("%s %s", stage_phase_names[verdict.phases[0]],
		    stage_phase_names[verdict.phases[1]]);
}

static const char *target_of_new_site(size_t stage)
{
	static const struct receipt none;

	return rollout_target_of(&rollout, stage, &none).revision;
}

static void an_invalid_spec_names_the_field_and_selects_no_site(void **state)
{
	static const char *const cases[][2] = {
		{"'stages':[]", "spec.siteSelector"},
		{"'siteSelector':{'matchExpressions':[{'key':'a','operator':'In'}]}",
		 "spec.siteSelector"},
		{"'siteSelector':{},'existing':'Merge'", "spec.existing"},
		{"'siteSelector':{},'progressDeadline':'0s'", "spec.progressDeadline"},
		{"'siteSelector':{},'stages':[{'name':'a','soak':'1 day'}]", "stages[a].soak"},
		{"'siteSelector':{},'stages':[{'name':'a','soak':'-1s'}]", "stages[a].soak"},
		{"'siteSelector':{},'stages':[{'name':'a','minReady':'101%'}]",
		 "stages[a].minReady"},
		{"'siteSelector':{},'stages':[{'name':'a','maxFailed':-1}]", "stages[a].maxFailed"},
		{"'siteSelector':{},'stages':[{'name':'a','approval':'yes'}]",
		 "stages[a].approval"},
		{"'siteSelector':{},'stages':[{'name':'a'},{'name':'b'}]",
		 "stages[a].siteSelector"},
		{"'siteSelector':{},'stages':[{" CANARY "},{" CANARY "}]", "stages[canary].name"},
		{"not JSON", "not stored as JSON"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		read_spec(cases[i][0]);
		assert_contains(placement.problem, cases[i][1]);
		assert_int_equal(placement_stage_of(&placement, NULL), PLACEMENT_NO_STAGE);
	}
}

static void a_site_belongs_to_the_first_stage_that_selects_it_or_comes_last(void **state)
{
	json_t *canary = json_pack("{ss ss}", "type", "shop", "ring", "canary");
	json_t *plain = json_pack("{ss}", "type", "shop");

	(void)state;
	read_spec("'siteSelector':{'matchLabels':{'type':'shop'}},'stages':[{" CANARY
		  ",'soak':'1h30m'}]");
	assert_int_equal(placement.stages[0].soak_ms, 90 * 60000);
	assert_int_equal(placement_stage_of(&placement, canary), 0);
	assert_int_equal(placement_stage_of(&placement, plain), 1);
	json_object_del(canary, "type");
	assert_int_equal(placement_stage_of(&placement, canary), PLACEMENT_NO_STAGE);
	json_decref(canary);
	json_decref(plain);
}

static void a_stage_opens_after_the_one_before_has_passed(void **state)
{
	(void)state;
	begin("", "");
	assert_string_equal(decide("RP", "WW"), "Progressing Pending");
	assert_string_equal(target_of_new_site(1), "");
	assert_string_equal(decide("RR", "WW"), "Passed Progressing");
	assert_string_equal(target_of_new_site(1), "a");
	assert_string_equal(decide("RR", "RR"), "Passed Passed");
	assert_true(verdict.is_complete);
}

static void disconnected_sites_hold_a_stage_only_through_min_ready(void **state)
{
	(void)state;
	begin("", "");
	assert_string_equal(decide("RAA", "W"), "NeedsSites Pending");
	assert_string_equal(decide("RRA", "RA"), "Passed Passed");
}

static void a_canary_without_sites_is_not_skipped(void **state)
{
	(void)state;
	begin("", "");
	assert_string_equal(decide("", "W"), "NeedsSites Pending");
}

static void failed_and_blocked_sites_share_the_failure_budget(void **state)
{
	(void)state;
	begin(",'maxFailed':'25%'", "");
	assert_string_equal(decide("RRFB", "W"), "Halted Pending");
	assert_string_equal(decide("RRF", "W"), "Halted Pending");
	assert_string_equal(decide("RRRF", "W"), "Passed Progressing");
}

static void a_failure_restarts_the_soak_time(void **state)
{
	(void)state;
	begin(",'soak':'10s'", "");
	assert_string_equal(decide("R", "W"), "Soaking Pending");
	situation.now_ms += 9000;
	assert_string_equal(decide("F", "W"), "Halted Pending");
	situation.now_ms += 9000;
	assert_string_equal(decide("R", "W"), "Soaking Pending");
	situation.now_ms += 10000;
	assert_string_equal(decide("R", "W"), "Passed Progressing");
}

static void a_site_that_goes_silent_during_the_soak_time_proves_nothing(void **state)
{
	(void)state;
	begin(",'soak':'10s'", "");
	decide("R", "W");
	situation.now_ms += 10000;
	assert_string_equal(decide("D", "W"), "NeedsSites Pending");
	assert_string_equal(decide("R", "W"), "Passed Progressing");
	assert_string_equal(decide("D", "D"), "Passed Passed");
}

static void an_approval_is_for_one_release(void **state)
{
	(void)state;
	begin("", ",'approval':'Manual'");
	assert_string_equal(decide("R", "W"), "Passed NeedsApproval");
	rollout.stages[1].is_approved = true;
	assert_string_equal(decide("R", "R"), "Passed Passed");
	rollout_release(&rollout, "b");
	assert_string_equal(decide("R", "W"), "Passed NeedsApproval");
}

static void during_a_halt_sites_get_the_last_revision_that_passed(void **state)
{
	(void)state;
	begin("", "");
	decide("R", "R");
	rollout_release(&rollout, "b");
	assert_string_equal(decide("FW", "W"), "Halted Pending");
	assert_string_equal(target_of_new_site(0), "a");
	assert_string_equal(target_of_new_site(1), "a");
	rollout_release(&rollout, "a");
	assert_string_equal(decide("WR", "R"), "Progressing Passed");
	assert_false(verdict.is_complete);
}

static void a_withdrawn_revision_goes_to_no_further_site(void **state)
{
	(void)state;
	begin("", "");
	situation.is_withdrawn = true;
	decide("RA", "W");
	assert_string_equal(target_of_new_site(0), "");
	assert_string_equal(target_of_new_site(1), "");
}

static void a_site_that_moves_to_a_later_stage_does_not_go_back(void **state)
{
	const struct receipt receipt = {.revision = "b", .sequence = 2};

	(void)state;
	begin("", "");
	decide("R", "R");
	rollout_release(&rollout, "b");
	rollout_release(&rollout, "c");
	decide("P", "W");
	assert_string_equal(rollout_target_of(&rollout, 1, &receipt).revision, "b");
}

static int teardown(void **state)
{
	placement_fini(&placement);
	return objects_teardown(state);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_invalid_spec_names_the_field_and_selects_no_site),
		cmocka_unit_test(a_site_belongs_to_the_first_stage_that_selects_it_or_comes_last),
		cmocka_unit_test(a_stage_opens_after_the_one_before_has_passed),
		cmocka_unit_test(disconnected_sites_hold_a_stage_only_through_min_ready),
		cmocka_unit_test(a_canary_without_sites_is_not_skipped),
		cmocka_unit_test(failed_and_blocked_sites_share_the_failure_budget),
		cmocka_unit_test(a_failure_restarts_the_soak_time),
		cmocka_unit_test(a_site_that_goes_silent_during_the_soak_time_proves_nothing),
		cmocka_unit_test(an_approval_is_for_one_release),
		cmocka_unit_test(during_a_halt_sites_get_the_last_revision_that_passed),
		cmocka_unit_test(a_withdrawn_revision_goes_to_no_further_site),
		cmocka_unit_test(a_site_that_moves_to_a_later_stage_does_not_go_back),
	};

	return cmocka_run_group_tests(tests, objects_setup, teardown);
}
