/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_handshake.c - a handshake that meets a running job. */
#include "sync/core/engine/internal.h"
#include "tests/unit/engine/engine_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define KEY(name) "/registry/example.com/widgets/default/" name

enum { HUB, AWAY, OTHER, SITES };

/* The backlog has more windows than the hub sends ahead, and the rig's clock stands still.  If the
 * site drops those windows, neither a later window nor a timeout makes the site ask again. */
static void test_a_busy_hub_delivers_its_backlog_without_a_timeout(void **state)
{
	struct engine_rig rig;
	struct rig_site *hub = &rig.sites[HUB];

	(void)state;
	rig_new(&rig, SITES, true);
	rig_connect(&rig, HUB, AWAY);
	rig_connect(&rig, HUB, OTHER);
	rig_put(hub, KEY("before"), "before");
	rig_settle(&rig);
	rig_disconnect(&rig, HUB, AWAY);
	hub->engine->config.window_bytes = 1;
	for (int i = 0; i < 2 * WINDOWS_AHEAD_MAX; i++)
		rig_put(hub, KEY("backlog"), i % 2 ? "odd" : "even");
	rig_settle(&rig);

	rig.is_slow = true;
	rig_put(&rig.sites[OTHER], KEY("other"), "other");
	engine_head_moved(rig.sites[OTHER].engine);
	rig_pass(&rig);
	assert_non_null(hub->engine->running);
	rig_connect(&rig, HUB, AWAY);
	while (rig_pass(&rig))
		;
	assert_non_null(hub->engine->running);

	rig.is_slow = false;
	while (rig_step(&rig))
		;
	assert_non_null(rig_get(&rig.sites[AWAY], KEY("backlog")));
	rig_expect_equal(&rig);
	rig_free(&rig);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_busy_hub_delivers_its_backlog_without_a_timeout),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
