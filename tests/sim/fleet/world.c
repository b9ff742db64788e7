/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/fleet/world.h"

#include "sync/core/rules/gates.h"
#include "tests/sim/fleet/controllers.h"
#include "tests/sim/fleet/convergence.h"
#include "tests/sim/fleet/helm.h"
#include "tests/sim/fleet/invariants.h"
#include "tests/sim/fleet/kubelets.h"
#include "tests/sim/fleet/operator.h"
#include "tests/sim/fleet/rollbacks.h"
#include "tests/sim/fleet/servers.h"
#include "tests/sim/fleet/sites.h"
#include "tests/sim/fleet/steps.h"

#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#define START_MS INT64_C(1790000000000)
#define CALM_TICK_MS 4000
#define LEAP_MS 600000 /* longer than any answer stays fresh */

struct world world;

void world_trace(const char *format, ...)
{
	va_list args;

	if (!world.plan->is_traced)
		return;
	printf("%8.1f ", (double)(world.now_ms - START_MS) / 1000);
	va_start(args, format);
	vprintf(format, args);
	va_end(args);
	putchar('\n');
}

void world_fail(const char *invariant, const char *format, ...)
{
	va_list args;

	TEXT_SET(world.result->invariant, invariant);
	va_start(args, format);
	vsnprintf(world.result->text, sizeof(world.result->text), format, args);
	va_end(args);
	fflush(stdout);
	_exit(0);
}

/* The hub updates a Site some time after its state has changed. */
static void update_site_object(const struct sim_site *site)
{
	struct site_model model = world.model.sites[site->index];
	int64_t held =
		site->is_connected && !site->is_stalled ? site_held_changes(site) : model.held;

	if (world.has_faults && !one_in(4))
		held = model.held; /* This count takes longer than the state. */
	if ((model.is_away != site->is_connected && model.held == held) || one_in(2))
		return;
	model.is_away = !site->is_connected;
	model.held = held;
	operator_write_site(site, model);
}

void world_tick(int64_t ms)
{
	world.now_ms += ms;
	helm_run();
	servers_tick();
	servers_sync();
	EACH_SITE (site) {
		site_reconcile(site);
		kubelets_run(site);
	}
	servers_sync();
	EACH_SITE (site)
		site_check_held_changes(site);
	servers_sync();
	EACH_SITE (site) {
		update_site_object(site);
		invariants_check_receipts(site);
	}
	for (int i = 0; i < CONTROLLERS; i++)
		controller_turn(&world.controllers[i]);
	rollbacks_check_progress();
}

void world_pass_calmly(int ticks)
{
	bool had_faults = world.has_faults;

	world_trace("  a calm time begins");
	world.has_faults = false;
	while (ticks-- > 0 || rollbacks_are_expected())
		world_tick(CALM_TICK_MS);
	world.has_faults = had_faults;
}

static int64_t monotonic_ns(void *context)
{
	(void)context;
	return (world.now_ms - START_MS) * NS_PER_MS;
}

static int64_t wall_ms(void *context)
{
	(void)context;
	return world.now_ms;
}

static struct rules *parse_rules(const char *text)
{
	char problem[RULES_PROBLEM_BYTES];
	struct rules *rules;

	if (rules_parse(bytes_of_string(text), &rules, problem))
		world_fail("host", "%s", problem);
	return rules;
}

static void set_up(void)
{
	static const char *const names[SITES_MAX] = {"athens", "berlin", "cairo", "delhi"};
	const struct rules *holding[] = {parse_rules("gates: {on-reconnect: hold}"),
					 parse_rules("gates: {secrets: hold}")};

	world.rules = parse_rules("profile: twin");
	steps_choose_run();
	world.site_count = 3 + below(SITES_MAX - 2);
	world.txn_objects_max = one_in(3) ? 0 : (size_t)(2 + below(4));
	for (int i = 0; i < world.site_count; i++) {
		world.sites[i].index = i;
		world.sites[i].name = names[i];
		world.sites[i].gates =
			rules_gates(one_in(4) ? holding[below(2)] : world.rules, BYTES_LITERAL(""));
		world.sites[i].checks_late = one_in(3);
	}
	if (world.plan->sought == FLEET_MISTAKE_NO_CHECK) {
		world.sites[0].gates = rules_gates(holding[1], BYTES_LITERAL(""));
		world.sites[0].checks_late = true;
	}
	servers_start();
	steps_begin();
	world.has_faults = true;
}

void world_run(const struct run_plan *plan, struct run_result *result)
{
	world = (struct world){.plan = plan,
			       .result = result,
			       .chance = chance_of(plan->seed, 0),
			       .clock = {monotonic_ns, wall_ms, NULL},
			       .now_ms = START_MS};
	set_up();
	for (result->step = 0; result->step < STEPS; result->step++) {
		if (plan->skips[result->step])
			continue;
		/* Each step has its own random numbers, so that others can be left out. */
		world.chance = chance_of(plan->seed, 1 + (uint64_t)result->step);
		world_trace("step %d", result->step);
		steps_take_one();
		if (one_in(12))
			world_tick(one_in(3) ? LEAP_MS : DEADLINE_MS);
		for (int ticks = below(6); ticks; ticks--)
			world_tick(1000 + below(1500));
	}
	world.chance = chance_of(plan->seed, 1 + STEPS);
	if (!plan->skips_convergence)
		convergence_check();
}
