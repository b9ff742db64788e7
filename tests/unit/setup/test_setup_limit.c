/* SPDX-License-Identifier: Apache-2.0 */
/* test_setup_limit.c - when a site that limits its hub takes the objects of its twin.  The
 * machine is simulated. */
#define config_load_planned fake_config_load_planned
#define kedge_step_output fake_kedge_step_output
#define kedge_step_run fake_kedge_step_run
#define managed_files_check fake_managed_files_check
#define markers_is_replacing fake_markers_is_replacing
#include "deploy/machine/setup/limit_steps.c" /* NOLINT(bugprone-suspicious-include) */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static bool is_replacing;
static unsigned approvals;

bool fake_config_load_planned(struct config *config, const char *path, const char *planned_path,
			      struct bytes text, struct findings *findings)
{
	(void)config, (void)path, (void)planned_path, (void)text, (void)findings;
	return true;
}

bool fake_managed_files_check(struct managed_files *files)
{
	(void)files;
	return true;
}

bool fake_markers_is_replacing(const char *data_dir)
{
	(void)data_dir;
	return is_replacing;
}

bool fake_kedge_step_run(const struct setup *setup, const struct kedge_step *step)
{
	(void)setup;
	approvals += !strcmp(step->words[1], "approve");
	return true;
}

json_t *fake_kedge_step_output(const struct setup *setup, const struct kedge_step *step)
{
	(void)setup, (void)step;
	return json_object();
}

enum { REPLACES = 1, TRUSTS_TWIN = 2, HAS_JOINED = 4, WAS_INTERRUPTED = 8 };
enum outcome { REFUSED, HOLDS, APPROVES };

static enum outcome outcome_of(unsigned facts)
{
	const struct invocation call = {.flags = {{.name = "--trust-twin"}},
					.flag_count = facts & TRUSTS_TWIN ? 1 : 0,
					.format = OUTPUT_JSON};
	struct machine_plan plan = {.options.hub_manages = "shop",
				    .replaces_site = facts & REPLACES,
				    .control_plane.manifest_dir = "/nonexistent"};
	struct setup setup = {.call = &call, .site = {facts & HAS_JOINED ? 'a' : 0}};
	bool ok;

	is_replacing = facts & WAS_INTERRUPTED;
	approvals = 0;
	assert_true(config_init(&setup.config));
	ok = limit_steps_describe(&setup, &plan, &plan.limit_files);
	managed_files_fini(&plan.limit_files);
	assert_true(!ok || limit_steps_restore(&setup, &plan));
	config_fini(&setup.config);
	if (!ok)
		return REFUSED;
	return approvals ? APPROVES : HOLDS;
}

static void a_replacement_needs_consent_to_trust_the_twin(void **state)
{
	(void)state;
	assert_int_equal(outcome_of(REPLACES), REFUSED);
	assert_int_equal(outcome_of(REPLACES | HAS_JOINED | WAS_INTERRUPTED), REFUSED);
	assert_int_equal(outcome_of(REPLACES | TRUSTS_TWIN), APPROVES);
}

static void only_an_unfinished_replacement_approves_the_twin(void **state)
{
	const unsigned repeated = REPLACES | TRUSTS_TWIN | HAS_JOINED;

	(void)state;
	assert_int_equal(outcome_of(TRUSTS_TWIN), HOLDS);
	assert_int_equal(outcome_of(repeated), HOLDS);
	assert_int_equal(outcome_of(repeated | WAS_INTERRUPTED), APPROVES);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_replacement_needs_consent_to_trust_the_twin),
		cmocka_unit_test(only_an_unfinished_replacement_approves_the_twin),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
