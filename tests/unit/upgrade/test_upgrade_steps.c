/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the agent on a simulated site.  The simulation asserts the safety rules in every test. */
#include "deploy/machine/upgrade/status.h"
#include "deploy/machine/upgrade/steps.h"
#include "sync/core/object/object_json.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#define OLD "0.6.0"
#define NEW "0.6.1"
#define TICK_S 30
#define HOUR_S 3600
#define NOBODY (-1)
#define K3S 2
#define LISTING "kedge | 0.8.0 |\nkedge | 0.7.2 |\nkedge | 0.6.2 |\nkedge | 0.6.1 |\n"

/* What is wrong with the release NEW. */
enum flaw {
	FLAWLESS,
	CANNOT_START,
	CANNOT_SYNC,
	CANNOT_LEAD,
	RAISES_PROBLEM,
	CRASHES,
	BREAKS_AGENT,
	FLAW_COUNT,
};

struct simulated_machine {
	struct upgrade_agent agent;
	struct upgrade_state disk;
	struct upgrade_report report;
	struct installed_package package;
	bool has_supervisor, has_snapshot, is_flushed, refuses;
	char id;
	int64_t off_until_s;
	int boots, downloads, installs, reverts, saves;
};

static struct {
	struct simulated_machine machines[2];
	int count, leader, holder, generation;
	int64_t now_s;
	const char *target, *closed_window;
	enum flaw flaw;
	bool is_offline, lacks_witness, is_node_down, is_disk_full, lacks_space;
	unsigned failing; /* a bit for each action */
	int moments_until_cut;
	jmp_buf cut;
} site;

static struct simulated_machine *const first = site.machines, *const second = site.machines + 1;

static bool has_flaw(int i, enum flaw flaw)
{
	return site.flaw == flaw && !strcmp(site.machines[i].package.version, NEW);
}

static bool runs(int i)
{
	return i < site.count && site.machines[i].off_until_s <= site.now_s &&
	       site.machines[i].package.is_configured;
}

static void observe(int i)
{
	struct simulated_machine *machine = &site.machines[i];
	struct upgrade_facts *facts = &machine->agent.facts;

	if (!runs(site.leader) && runs(!site.leader))
		site.leader = !site.leader;
	*facts = (struct upgrade_facts){.now_s = site.now_s - machine->off_until_s + 1,
					.has_consent = !machine->refuses,
					.is_disk_full = site.is_disk_full,
					.package = machine->package,
					.node = {(char)('a' + i)},
					.boot = {(char)('a' + machine->boots)}};
	if (!runs(i))
		return;
	facts->server =
		(struct running_server){.is_pair = site.count == 2,
					.is_second = i,
					.leads = site.leader == i,
					.is_peer_in_sync = site.count == 1 || runs(!i),
					.is_alone = site.count == 2 && !runs(!i),
					.lacks_witness = site.lacks_witness,
					.has_hub = true,
					.is_hub_in_sync = site.leader == i && !site.is_offline &&
							  !has_flaw(i, CANNOT_SYNC)};
	UPGRADE_SET(facts->server.version, machine->package.version);
	UPGRADE_SET(facts->server.problems, has_flaw(i, RAISES_PROBLEM) ? "Old New " : "Old ");
	if (site.lacks_space)
		UPGRADE_SET(facts->server.problems, "KedgeDatabaseFull ");
	snprintf(facts->invocation, UPGRADE_WORD_BYTES, "%d",
		 has_flaw(i, CRASHES) ? (int)site.now_s / 90 : 0);
	if (has_flaw(site.leader, CANNOT_LEAD))
		return;
	facts->has_api = facts->is_node_ready = true;
	facts->can_write = !site.is_disk_full;
	facts->is_peer_node_ready = !site.is_node_down;
	if (site.target) {
		UPGRADE_SET(facts->target, site.target);
		snprintf(facts->request, UPGRADE_WORD_BYTES, "%d/%s", site.generation, site.target);
	}
	facts->closed_window = site.closed_window;
	facts->peer = site.machines[!i].report;
	facts->turn = site.holder == NOBODY ? TURN_FREE
		      : site.holder == K3S  ? TURN_OF_K3S
		      : site.holder == i    ? TURN_MINE
					    : TURN_OF_PEER;
	facts->member_id[0] = machine->id;
	facts->peer_id[0] = site.machines[!i].id;
	upgrade_forget_replaced_peer(facts);
}

static void maybe_cut_power(void)
{
	if (!--site.moments_until_cut)
		longjmp(site.cut, 1);
}

static bool dpkg(int i, const char *version)
{
	struct simulated_machine *machine = &site.machines[i];
	const struct simulated_machine *peer = &site.machines[!i];

	assert_true(machine->has_supervisor && machine->has_snapshot);
	assert_in_range(machine->disk.step, UPGRADE_INSTALL, UPGRADE_REVERT);
	assert_not_in_range(peer->disk.step, UPGRADE_INSTALL, UPGRADE_REVERT);
	assert_false(machine->package.is_held || machine->package.is_locked);
	assert_true(site.count == 1 || abs(version[2] - peer->package.version[2]) <= 1);
	assert_false(site.is_disk_full && runs(i));
	machine->package.is_configured = machine->is_flushed = false;
	maybe_cut_power();
	UPGRADE_SET(machine->package.version, version);
	maybe_cut_power();
	machine->package.is_configured = !has_flaw(i, CANNOT_START) && !site.is_disk_full;
	return machine->package.is_configured;
}

static void save(struct simulated_machine *machine)
{
	json_t *json = upgrade_state_encode(&machine->agent.state);

	upgrade_state_decode(json, &machine->disk);
	json_decref(json);
	machine->saves++;
	assert_true(machine->disk.step != UPGRADE_REPORT || machine->is_flushed);
}

static bool act(int i, enum upgrade_action action)
{
	struct simulated_machine *machine = &site.machines[i];
	struct upgrade_state *state = &machine->agent.state;

	switch (action) {
	case UPGRADE_DO_SAVE:
		save(machine);
		break;
	case UPGRADE_DO_PUBLISH:
		if (machine->agent.facts.turn == TURN_UNKNOWN)
			return false;
		upgrade_describe(state, &machine->agent.facts, &machine->report);
		break;
	case UPGRADE_DO_DOWNLOAD:
		return release_next(state->from, site.target, LISTING, state->to);
	case UPGRADE_DO_ADD_SUPERVISOR:
		machine->has_supervisor = true;
		break;
	case UPGRADE_DO_CLAIM:
		site.holder = site.holder == NOBODY ? i : site.holder;
		return site.holder == i;
	case UPGRADE_DO_END_CLAIM:
		assert_true(site.holder == i || site.machines[!i].disk.step < UPGRADE_CLAIM);
		site.holder = NOBODY;
		break;
	case UPGRADE_DO_SWITCHOVER:
		site.leader = runs(!site.leader) ? !site.leader : site.leader;
		break;
	case UPGRADE_DO_SNAPSHOT:
		machine->has_snapshot = true;
		break;
	case UPGRADE_DO_INSTALL_NEW:
		assert_int_equal(site.holder, i);
		assert_true(!runs(i) || site.count == 1 || (runs(!i) && site.leader != i));
		machine->installs++;
		return dpkg(i, state->to);
	case UPGRADE_DO_INSTALL_OLD:
		machine->reverts++;
		return dpkg(i, state->from);
	case UPGRADE_DO_READ_JOURNAL:
		UPGRADE_SET(machine->agent.output, "\njournal");
		break;
	case UPGRADE_DO_TEST_AGENT:
		return !has_flaw(i, BREAKS_AGENT);
	case UPGRADE_DO_FLUSH:
		machine->is_flushed = true;
		break;
	case UPGRADE_DO_START_UNITS:
	case UPGRADE_DO_RESTART_SERVER:
		break;
	}
	return true;
}

static bool perform(struct upgrade_agent *agent, enum upgrade_action action)
{
	struct simulated_machine *machine = agent->context;
	bool ok;

	machine->downloads += action == UPGRADE_DO_DOWNLOAD;
	if (action != UPGRADE_DO_PUBLISH)
		maybe_cut_power();
	ok = !(site.failing & 1U << action) && act(machine == second, action);
	if (action != UPGRADE_DO_PUBLISH)
		maybe_cut_power();
	return ok;
}

static void cut_power(struct simulated_machine *machine, int64_t seconds)
{
	machine->agent.perform = NULL;
	machine->off_until_s = site.now_s + seconds;
	machine->boots++;
}

static void run_machine(int i)
{
	struct simulated_machine *machine = &site.machines[i];

	if (machine->off_until_s > site.now_s ||
	    (machine->refuses && machine->disk.step < UPGRADE_CLAIM))
		return;
	if (!machine->agent.perform) {
		machine->agent = (struct upgrade_agent){.perform = perform,
							.context = machine,
							.settle_s = 120,
							.deadline_s = 600,
							.state = machine->disk};
		upgrade_resume(&machine->agent);
	}
	observe(i);
	if (!upgrade_advance(&machine->agent) && machine->agent.state.step < UPGRADE_CLAIM)
		machine->agent.perform = NULL;
}

static void tick(void)
{
	site.now_s += TICK_S;
	for (volatile int i = 0; i < site.count; i++) {
		if (setjmp(site.cut))
			cut_power(&site.machines[i], 60);
		else
			run_machine(i);
	}
}

static void pass_hours(int hours)
{
	for (int i = 0; i < hours * HOUR_S / TICK_S; i++)
		tick();
}

static void reach(const struct simulated_machine *machine, enum upgrade_step step)
{
	for (int i = 0; i < 1000 && machine->disk.step != step; i++)
		tick();
	assert_int_equal(machine->disk.step, step);
}

static void replace(struct simulated_machine *machine)
{
	*machine = (struct simulated_machine){
		.package = {.is_known = true, .version = OLD, .is_configured = true},
		.is_flushed = true,
		.id = (char)(machine->id ? 'b' : 'a'),
		.report = machine->report};
}

static void begin(int count, enum flaw flaw)
{
	memset(&site, 0, sizeof(site));
	site.count = count;
	site.flaw = flaw;
	site.holder = NOBODY;
	site.target = NEW;
	replace(first);
	replace(second);
}

/* `condition` is the one that is true, or "". */
static void assert_status(const char *condition, const char *reason)
{
	json_t *object;

	observe(0);
	object = json_pack("{so}", "status",
			   upgrade_status(NULL, &first->agent.facts, &first->report));
	assert_string_equal(object_json_text(object_json_condition(object, "Ready"), "reason"),
			    reason);
	assert_int_equal(object_json_is(object_json_condition(object, "Ready"), "status", "True"),
			 !strcmp(condition, "Ready"));
	assert_int_equal(object_json_is(object_json_condition(object, "Stalled"), "status", "True"),
			 !strcmp(condition, "Stalled"));
	assert_null(upgrade_status(object, &first->agent.facts, &first->report));
	json_decref(object);
}

static void assert_settles_at(const char *version)
{
	pass_hours(2);
	assert_int_equal(site.holder, NOBODY);
	for (int i = 0; i < site.count; i++) {
		assert_true(runs(i));
		assert_string_equal(site.machines[i].package.version, version);
		assert_int_equal(site.machines[i].disk.step, UPGRADE_IDLE);
	}
}

/* --- tests ------------------------------------------------------------------------------------ */

static void cut_at_each_moment(int count, enum flaw flaw)
{
	int moment = 0;

	do {
		begin(count, flaw);
		site.moments_until_cut = ++moment;
		assert_settles_at(flaw ? OLD : NEW);
		assert_status(flaw ? "Stalled" : "Ready", flaw ? "Reverted" : "Upgraded");
		assert_true(!flaw || !first->installs || !second->installs);
	} while (site.moments_until_cut <= 0);
	assert_int_equal(first->installs, 1);
	assert_true(!flaw || strstr(first->report.message, "\njournal"));
}

static void a_power_cut_at_any_moment_does_not_change_the_result(void **unused)
{
	(void)unused;
	for (int count = 1; count <= 2; count++)
		for (enum flaw flaw = 0; flaw < FLAW_COUNT; flaw++)
			cut_at_each_moment(count, flaw);
}

static void minor_versions_are_taken_in_turns(void **unused)
{
	(void)unused;
	begin(2, FLAWLESS);
	site.target = "0.8.0";
	second->package.is_held = true;
	pass_hours(1);
	assert_string_equal(first->package.version, "0.7.2");
	second->package.is_held = false;
	assert_settles_at("0.8.0");
	assert_int_equal(first->installs + second->installs, 4);
}

static void ready_needs_both_reports_for_this_generation(void **unused)
{
	(void)unused;
	begin(2, FLAWLESS);
	reach(second, UPGRADE_VERIFY);
	tick();
	assert_status("", "Upgrading");
	assert_settles_at(NEW);
	second->refuses = true;
	site.generation++;
	tick();
	assert_status("", "WaitingForPeer");
}

static void only_a_new_generation_repeats_a_failure(void **unused)
{
	(void)unused;
	begin(2, CANNOT_SYNC);
	assert_settles_at(OLD);
	site.flaw = FLAWLESS;
	site.leader = 1;
	first->report = (struct upgrade_report){0};
	assert_settles_at(OLD);
	site.generation++;
	assert_settles_at(NEW);
}

static void lower_and_invalid_versions_are_not_downloaded(void **unused)
{
	(void)unused;
	begin(1, FLAWLESS);
	site.target = "0.5.0";
	tick();
	assert_status("Ready", "NewerVersion");
	site.target = "0.6.1-x";
	tick();
	assert_status("Stalled", "InvalidVersion");
	assert_int_equal(first->saves, 0);
}

static void an_obstacle_delays_the_upgrade_without_disk_writes(void **unused)
{
	bool *const obstacles[] = {&site.is_offline,	      &site.lacks_witness,
				   &site.is_node_down,	      &first->package.is_held,
				   &first->package.is_locked, &second->refuses,
				   &site.is_disk_full};

	(void)unused;
	for (size_t i = 0; i < sizeof(obstacles) / sizeof(*obstacles); i++) {
		begin(2, FLAWLESS);
		*obstacles[i] = true;
		assert_settles_at(OLD);
		assert_int_equal(first->saves + second->saves, 0);
		*obstacles[i] = false;
		assert_settles_at(NEW);
	}
	begin(1, FLAWLESS);
	site.holder = K3S;
	pass_hours(1);
	assert_status("", "Busy");
}

static void change_during(enum upgrade_step step, int change)
{
	begin(2, FLAWLESS);
	reach(first, step);
	site.closed_window = change == 0 ? "closed" : NULL;
	site.target = change == 1 ? NULL : change == 2 ? OLD : NEW;
	first->refuses = change == 3;
	second->refuses = true;
	pass_hours(1);
	assert_int_equal(site.holder, NOBODY);
	assert_string_equal(first->package.version, step == UPGRADE_VERIFY ? NEW : OLD);
	site.closed_window = NULL;
	first->refuses = second->refuses = false;
	site.target = "0.6.2";
	assert_settles_at("0.6.2");
}

static void a_withdrawn_permission_stops_only_an_upgrade_that_has_not_installed(void **unused)
{
	(void)unused;
	for (enum upgrade_step step = UPGRADE_DOWNLOAD; step <= UPGRADE_VERIFY; step++)
		for (int change = 0; change < 4; change++)
			change_during(step, change);
}

static void the_claim_lasts_until_its_machine_is_replaced(void **unused)
{
	(void)unused;
	begin(2, FLAWLESS);
	reach(first, UPGRADE_VERIFY);
	cut_power(first, INT32_MAX);
	site.generation++;
	pass_hours(24);
	assert_int_equal(site.holder, 0);
	replace(first);
	assert_settles_at(NEW);
}

static void a_full_disk_neither_stops_the_server_nor_decides_the_result(void **unused)
{
	(void)unused;
	for (enum upgrade_step step = UPGRADE_INSTALL; step <= UPGRADE_REVERT; step++) {
		begin(1, step == UPGRADE_REVERT ? CANNOT_SYNC : FLAWLESS);
		reach(first, step);
		site.is_disk_full = true;
		pass_hours(2);
		assert_status("", "NotHealthy");
		site.is_disk_full = false;
		assert_settles_at(site.flaw ? OLD : NEW);
		assert_int_equal(first->installs, 1);
	}
}

static void a_failure_for_lack_of_space_is_retried(void **unused)
{
	(void)unused;
	begin(1, FLAWLESS);
	reach(first, UPGRADE_VERIFY);
	site.is_disk_full = true;
	first->package.is_configured = false;
	reach(first, UPGRADE_REVERT);
	pass_hours(1);
	site.is_disk_full = false;
	reach(first, UPGRADE_VERIFY);
	site.lacks_space = true;
	reach(first, UPGRADE_REVERT);
	site.lacks_space = false;
	assert_settles_at(NEW);
}

static void a_failure_that_the_old_version_shares_is_retried_twice(void **unused)
{
	(void)unused;
	for (int outages = 1; outages <= 3; outages++) {
		begin(2, FLAWLESS);
		for (int i = 1; i <= outages; i++) {
			reach(first, UPGRADE_VERIFY);
			site.is_offline = true;
			assert_settles_at(OLD);
			assert_int_equal(first->report.is_stalled, i == 3);
			site.is_offline = false;
		}
		assert_settles_at(outages < 3 ? NEW : OLD);
	}
}

static void the_only_serving_member_is_not_interrupted(void **unused)
{
	(void)unused;
	for (enum upgrade_step step = UPGRADE_CLAIM; step <= UPGRADE_VERIFY; step++) {
		begin(2, FLAWLESS);
		reach(first, step);
		for (int i = 0; step == UPGRADE_VERIFY && i < 3; i++)
			tick();
		cut_power(second, HOUR_S / 2);
		assert_settles_at(NEW);
		assert_int_equal(first->reverts, 0);
	}
}

static void an_outage_of_the_api_does_not_last_until_the_deadline(void **unused)
{
	int64_t installed_s;

	(void)unused;
	begin(2, CANNOT_LEAD);
	reach(first, UPGRADE_VERIFY);
	installed_s = site.now_s;
	reach(first, UPGRADE_REVERT);
	assert_in_range(site.now_s - installed_s, 120, 210);
}

static void a_spare_without_an_agent_inherits_neither_claim_nor_result(void **unused)
{
	(void)unused;
	for (int is_done = 0; is_done < 2; is_done++) {
		begin(2, FLAWLESS);
		reach(second, UPGRADE_VERIFY);
		pass_hours(is_done);
		replace(second);
		second->refuses = true;
		tick();
		assert_int_equal(site.holder, NOBODY);
		assert_status("", "WaitingForPeer");
	}
}

static void two_crashes_count_even_if_the_server_then_lasts(void **unused)
{
	(void)unused;
	begin(1, CRASHES);
	reach(first, UPGRADE_VERIFY);
	for (int i = 0; i < 7; i++)
		tick();
	site.flaw = FLAWLESS;
	assert_settles_at(OLD);
}

static void the_wait_for_the_peer_ends(void **unused)
{
	(void)unused;
	begin(2, FLAWLESS);
	reach(first, UPGRADE_VERIFY);
	while (!first->disk.has_replicated)
		tick();
	cut_power(second, INT32_MAX);
	reach(first, UPGRADE_IDLE);
	assert_status("", "Inconclusive");
}

static void a_member_that_leads_after_a_reboot_hands_over_again(void **unused)
{
	(void)unused;
	begin(2, FLAWLESS);
	reach(first, UPGRADE_INSTALL);
	cut_power(first, 0);
	site.leader = 0;
	assert_settles_at(NEW);
}

static void reboots_cannot_prolong_the_verification(void **unused)
{
	(void)unused;
	begin(1, FLAWLESS);
	reach(first, UPGRADE_VERIFY);
	for (int i = 0; i < 6; i++) {
		cut_power(first, 0);
		tick();
	}
	assert_int_equal(first->disk.step, UPGRADE_REVERT);
	assert_settles_at(NEW);
}

static void failed_preparations_back_off_and_heal(void **unused)
{
	static const enum upgrade_action actions[] = {UPGRADE_DO_DOWNLOAD,
						      UPGRADE_DO_ADD_SUPERVISOR,
						      UPGRADE_DO_SNAPSHOT, UPGRADE_DO_SAVE};

	(void)unused;
	for (size_t i = 0; i < sizeof(actions) / sizeof(*actions); i++) {
		begin(2, FLAWLESS);
		site.failing = 1U << actions[i];
		pass_hours(3);
		reach(first, UPGRADE_IDLE);
		tick();
		assert_status(i < 3 ? "Stalled" : "", i ? "PreparationFailed" : "DownloadFailed");
		assert_in_range(first->downloads, 0, 10);
		site.failing = 0;
		pass_hours(3);
		assert_status("Ready", "Upgraded");
	}
}

static void a_revert_outlasts_a_full_disk_a_closed_window_and_its_own_failures(void **unused)
{
	(void)unused;
	begin(2, CANNOT_SYNC);
	reach(first, UPGRADE_VERIFY);
	site.closed_window = "closed";
	site.failing = 1U << UPGRADE_DO_SAVE | 1U << UPGRADE_DO_INSTALL_OLD;
	pass_hours(5);
	assert_status("Stalled", "RevertFailed");
	assert_int_equal(site.leader, 1);
	site.failing = 0;
	assert_settles_at(OLD);
}

static void the_decisions_of_an_operator_stand(void **unused)
{
	(void)unused;
	for (enum upgrade_step step = UPGRADE_VERIFY; step <= UPGRADE_REPORT; step += 2) {
		begin(2, FLAWLESS);
		reach(first, step);
		site.leader = 1;
		UPGRADE_SET(first->package.version, OLD);
		first->is_flushed = true;
		assert_settles_at(OLD);
		assert_status("Stalled", "ChangedLocally");
	}
	begin(1, CANNOT_SYNC);
	reach(first, UPGRADE_VERIFY);
	first->package.is_held = true;
	pass_hours(1);
	assert_status("Stalled", "Held");
	UPGRADE_SET(first->package.version, "0.6.2");
	first->is_flushed = true;
	assert_settles_at("0.6.2");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_power_cut_at_any_moment_does_not_change_the_result),
		cmocka_unit_test(minor_versions_are_taken_in_turns),
		cmocka_unit_test(ready_needs_both_reports_for_this_generation),
		cmocka_unit_test(only_a_new_generation_repeats_a_failure),
		cmocka_unit_test(lower_and_invalid_versions_are_not_downloaded),
		cmocka_unit_test(an_obstacle_delays_the_upgrade_without_disk_writes),
		cmocka_unit_test(
			a_withdrawn_permission_stops_only_an_upgrade_that_has_not_installed),
		cmocka_unit_test(the_claim_lasts_until_its_machine_is_replaced),
		cmocka_unit_test(a_full_disk_neither_stops_the_server_nor_decides_the_result),
		cmocka_unit_test(a_failure_for_lack_of_space_is_retried),
		cmocka_unit_test(a_failure_that_the_old_version_shares_is_retried_twice),
		cmocka_unit_test(the_only_serving_member_is_not_interrupted),
		cmocka_unit_test(an_outage_of_the_api_does_not_last_until_the_deadline),
		cmocka_unit_test(a_spare_without_an_agent_inherits_neither_claim_nor_result),
		cmocka_unit_test(two_crashes_count_even_if_the_server_then_lasts),
		cmocka_unit_test(the_wait_for_the_peer_ends),
		cmocka_unit_test(a_member_that_leads_after_a_reboot_hands_over_again),
		cmocka_unit_test(reboots_cannot_prolong_the_verification),
		cmocka_unit_test(failed_preparations_back_off_and_heal),
		cmocka_unit_test(
			a_revert_outlasts_a_full_disk_a_closed_window_and_its_own_failures),
		cmocka_unit_test(the_decisions_of_an_operator_stand),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
