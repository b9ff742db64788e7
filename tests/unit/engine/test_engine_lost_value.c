/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_lost_value.c - a value is lost without a new incarnation or a record of the loss, as
 * in a pair, and a backup brings it back. */
#include "shim/store/db/conn.h"
#include "sync/core/engine/internal.h"
#include "tests/unit/engine/engine_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define KEY "/registry/configmaps/shop/settings"
#define VERSION(text) \
	"{\"apiVersion\":\"v1\",\"data\":{\"v\":\"" text "\"}," \
	"\"kind\":\"ConfigMap\",\"metadata\":{\"uid\":\"1\"}}"

static struct engine_rig rig;
static struct rig_site *const site = &rig.sites[0], *const peer = &rig.sites[1];
static char backup[300];

static void meet(void)
{
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_disconnect(&rig, 0, 1);
}

static int lose_value(void **state)
{
	struct conn conn = {0};
	char path[300];

	(void)state;
	rig_new(&rig, 2, true);
	rig_put(site, KEY, VERSION("old"));
	meet();
	rig_put(site, KEY, VERSION("lost"));
	rig_stop(site);
	snprintf(backup, sizeof(backup), "%s.backup", site->dir);
	rig_copy_folder(site->dir, backup);
	snprintf(path, sizeof(path), "%s/" STORE_DB_NAME, site->dir);
	assert_false(conn_open(&conn, path, CONN_WRITE, true));
	assert_false(conn_exec(&conn, "UPDATE log SET value = zeroblob(length(value)) "
				      "WHERE instr(value, CAST('lost' AS BLOB))"));
	conn_close(&conn);
	rig_start(site);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	rig_remove_folder(backup);
	rig_free(&rig);
	return 0;
}

static void expect_return(void)
{
	assert_int_equal(site->notices[NOTICE_INCARNATION], 0);
	assert_string_equal(rig_get(peer, KEY), VERSION("old"));
	rig_stop(site);
	rig_copy_folder(backup, site->dir);
	site->disk[0]++;
	rig_start(site);
	meet();
	assert_string_equal(rig_get(site, KEY), VERSION("lost"));
	assert_string_equal(rig_get(peer, KEY), VERSION("lost"));
}

static void test_the_value_returns_after_the_peer_has_compared(void **state)
{
	(void)state;
	meet();
	expect_return();
}

static bool loses_requests_of_the_peer(struct rig_link *link, struct bytes bytes)
{
	struct message message;
	struct arena arena;
	bool is_request;

	arena_init(&arena, MESSAGE_ARENA_BYTES_MAX + MIB);
	assert_false(message_decode(bytes, &arena, &message));
	is_request = message.kind == MESSAGE_SESSION_OPEN;
	message_fini(&message);
	arena_fini(&arena);
	return is_request && link->from == peer;
}

static void test_the_value_returns_after_the_placeholder_was_replaced_first(void **state)
{
	(void)state;
	rig.spy = loses_requests_of_the_peer;
	rig_connect(&rig, 0, 1);
	while (rig_step(&rig))
		continue;
	engine_compare(site->engine, rig.links[rig.link_count - 2].peer);
	while (rig_step(&rig))
		continue;
	assert_string_equal(rig_get(site, KEY), VERSION("old"));
	rig_disconnect(&rig, 0, 1);
	rig.spy = NULL;
	meet();
	expect_return();
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, lose_value, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_the_value_returns_after_the_peer_has_compared),
		TEST(test_the_value_returns_after_the_placeholder_was_replaced_first),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
