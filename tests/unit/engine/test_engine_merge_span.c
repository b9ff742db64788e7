/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_merge_span.c - a peer gets the merge after a split brain in one step. */
#include "shim/store/client_wait.h"
#include "shim/store/merge_span.h"
#include "sync/core/engine/internal.h"
#include "tests/unit/engine/engine_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define FIRST "/registry/configmaps/default/first"
#define LAST "/registry/configmaps/default/last"

static enum err begin_merge(struct apply *apply, void *context)
{
	(void)context;
	return client_wait_begin(apply, CLIENT_WAIT_SPLIT_BRAIN);
}

static enum err end_merge(struct apply *apply, void *context)
{
	enum err e = merge_span_record(apply);

	(void)context;
	return e ? e : client_wait_end(apply, CLIENT_WAIT_SPLIT_BRAIN);
}

static void check_merge(bool is_resync)
{
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[1], *peer = &rig.sites[0];
	uint32_t windows;

	rig_new(&rig, 2, true);
	rig_stop(site);
	site->config.window_bytes = 1;
	rig_start(site);
	rig_connect(&rig, 1, 0);
	rig_settle(&rig);
	rig_do(site, &(struct op){.kind = OP_APPLY, .in.apply.fn = begin_merge});
	rig_put(site, FIRST, "1");
	if (is_resync)
		engine_compare(peer->engine, rig.links[1].peer);
	for (int i = 0; i < 50; i++)
		rig_step(&rig);
	assert_null(rig_get(peer, FIRST));
	windows = rig.links[0].peer->pushes[GROUP_CORE].number;
	rig_put(site, LAST, "1");
	rig_do(site, &(struct op){.kind = OP_APPLY, .in.apply.fn = end_merge});
	rig_settle(&rig);
	if (!is_resync)
		assert_int_equal(rig.links[0].peer->pushes[GROUP_CORE].number, windows + 1);
	assert_non_null(rig_get(peer, FIRST));
	assert_non_null(rig_get(peer, LAST));
	rig_free(&rig);
}

static void no_window_ends_inside_a_merge(void **state)
{
	(void)state;
	check_merge(false);
}

static void no_resync_reads_an_unfinished_merge(void **state)
{
	(void)state;
	check_merge(true);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(no_window_ends_inside_a_merge),
		cmocka_unit_test(no_resync_reads_an_unfinished_merge),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
