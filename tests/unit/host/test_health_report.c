/* SPDX-License-Identifier: Apache-2.0 */
/* test_health_report.c - when a site reports its health to its hub. */
#include "sync/core/engine/internal.h"
#include "sync/host/internal.h"
#include "sync/hub/etcd/state.h"
#include "sync/hub/fleet.h"
#include "sync/link/internal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void get_health(void *context, struct health *ret_health)
{
	(void)ret_health;
	(void)context;
}

/* Fleet delivery shows a site as held for as long as the hub believes that it holds changes. */
static void a_site_reports_at_once_that_it_begins_or_ceases_to_hold_changes(void **state)
{
	static const struct {
		int64_t held;
		int reports;
	} ticks[] = {{0, 1}, {0, 1}, {1, 2}, {2, 2}, {0, 3}, {0, 3}};
	static struct links links;
	static struct engine engine;
	static char data_dir[] = "/nonexistent";
	static struct sync_daemon daemon = {.links = &links, .data_dir = data_dir};
	static struct sync_site site = {.engine = &engine};
	static struct daemon_site entry = {.site = &site, .daemon = &daemon};
	static struct hub_etcd etcd;
	struct fleet fleet = {.daemon = &daemon, .etcd = &etcd};

	(void)state;
	daemon.is_hub = true; /* so that nothing asks for refusals; it has no list of sites */
	daemon.options.health = get_health;
	list_init(&daemon.sites);
	list_init(&daemon.missing);
	list_init(&site.conns);
	list_append(&daemon.sites, &entry.node);
	for (size_t i = 0; i < sizeof(ticks) / sizeof(*ticks); i++) {
		site.counters.conflicts.held = ticks[i].held;
		fleet_tick(&fleet);
		assert_int_equal(fleet.health_reports, ticks[i].reports);
	}
	fleet_fini(&fleet);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_site_reports_at_once_that_it_begins_or_ceases_to_hold_changes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
