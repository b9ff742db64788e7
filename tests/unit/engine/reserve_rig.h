/* SPDX-License-Identifier: Apache-2.0 */
/* reserve_rig.h - a hub with a small quota and two sites, of which one outgrows it. */
#ifndef TESTS_UNIT_ENGINE_RESERVE_RIG_H
#define TESTS_UNIT_ENGINE_RESERVE_RIG_H

#include "sync/core/engine/gate/gate.h"
#include "sync/core/engine/peer/reserve.h"
#include "sync/core/engine/peer/twin_state.h"
#include "sync/core/engine/resync/asking.h"
#include "tests/unit/engine/engine_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include <cmocka.h>

#define SITES 2
#define BIG 0 /* the site that grows */
#define QUIET 1
#define HUB(site) ((site) + SITES)
#define QUOTA_BYTES (8 * (int64_t)MIB)
#define RESERVE_BYTES (QUOTA_BYTES / 4)
#define VALUE_BYTES (64 * KIB)
#define TOO_MANY 200 /* values */
#define PAUSE_S_MAX 300

static struct engine_rig rig;
static int64_t quota_bytes;
static int64_t free_bytes_min;

static inline bool read_headroom(void *context, struct headroom *ret_room)
{
	(void)context;
	*ret_room = store_headroom(rig.hub.store);
	ret_room->free_bytes = quota_bytes - ret_room->used_bytes;
	return true;
}

static inline int64_t free_bytes(void)
{
	return quota_bytes - store_headroom(rig.hub.store).used_bytes;
}

static inline void pass_seconds(int seconds)
{
	for (int i = 0; i < seconds; i++) {
		rig.now_ms += 1000;
		for (size_t site = 0; site < rig.site_count; site++)
			engine_tick(rig.sites[site].engine);
		for (int steps = 0; rig_step(&rig); steps++) {
			assert_in_range(steps, 0, 100000);
			free_bytes_min = MIN(free_bytes_min, free_bytes());
		}
	}
}

static inline void connect_all(void)
{
	rig.link_count = 0;
	for (size_t site = 0; site < SITES; site++)
		rig_connect(&rig, site, HUB(site));
	pass_seconds(2);
}

static inline void restart_hub(void)
{
	for (size_t site = 0; site < SITES; site++)
		rig_disconnect(&rig, site, HUB(site));
	rig_hub_stop(&rig);
	rig_hub_start(&rig);
	connect_all();
}

static inline void begin(bool one_change)
{
	free_bytes_min = quota_bytes = QUOTA_BYTES;
	rig_new_twin(&rig, SITES, SITES);
	rig_hub_stop(&rig);
	for (size_t site = 0; site < SITES; site++) {
		rig.sites[HUB(site)].config.host.headroom = read_headroom;
		rig.sites[HUB(site)].config.one_change = one_change;
		rig.sites[HUB(site)].config.hold_revisions =
			1; /* The store's own quota is larger. */
	}
	rig_hub_start(&rig);
}

static inline int end(void **state)
{
	(void)state;
	rig_free(&rig);
	return 0;
}

/* The site's peer at the hub, and the hub's peer at the site. */
static inline struct engine_peer *at_hub(size_t site)
{
	return rig.links[2 * site + 1].peer;
}

static inline struct engine_peer *at_site(size_t site)
{
	return rig.links[2 * site].peer;
}

static inline const char *key_of(int number)
{
	static char key[64];

	snprintf(key, sizeof(key), "/registry/configmaps/shop/c%04d", number);
	return key;
}

static inline void put(size_t site, int number, size_t bytes)
{
	static char value[VALUE_BYTES + 1];
	static unsigned version;

	memset(value, 'x', bytes);
	value[snprintf(value, bytes, "%08u", version++)] = 'x';
	value[bytes] = 0;
	rig_put(&rig.sites[site], key_of(number), value);
}

static inline void create(int first, int count)
{
	for (int i = first; i < first + count; i++)
		put(BIG, i, VALUE_BYTES);
}

static inline void delete_keys(int first, int count)
{
	for (int i = first; i < first + count; i++)
		rig_delete(&rig.sites[BIG], key_of(i));
}

static inline void compact_hub(void)
{
	pass_seconds(1);
	rig_compact(&rig.sites[HUB(BIG)]);
}

static inline bool is_even(const struct engine_peer *peer)
{
	struct peer_status status;

	engine_peer_status(peer, &status);
	return status.is_even;
}

static inline void expect_in_sync(size_t site)
{
	assert_false(reserve_is_refusing(at_hub(site)));
	assert_true(is_even(at_hub(site)) && is_even(at_site(site)));
	rig_expect_same(&rig.sites[site], &rig.sites[HUB(site)]);
}

static inline void expect_only_big_stalled(void)
{
	assert_true(reserve_is_refusing(at_hub(BIG)));
	assert_false(is_even(at_hub(BIG)) || is_even(at_site(BIG)));
	assert_true(free_bytes() > RESERVE_BYTES / 3);
	put(QUIET, 1, KIB);
	put(HUB(QUIET), 2, KIB);
	put(HUB(BIG), 9999, KIB);
	pass_seconds(2);
	expect_in_sync(QUIET);
	assert_non_null(rig_get(&rig.sites[BIG], key_of(9999)));
}

static inline void stall_by_new_objects(bool one_change)
{
	begin(one_change);
	connect_all();
	create(0, TOO_MANY);
	pass_seconds(2);
	expect_only_big_stalled();
}

static inline enum twin_state twin_state(void)
{
	return twin_state_of(rig.sites[HUB(BIG)].engine);
}

static inline bool twin_has(int number)
{
	struct arena arena;
	struct apply_row row;

	arena_init(&arena, MIB);
	assert_false(gate_read_row(rig.sites[HUB(BIG)].engine, bytes_of_string(key_of(number)),
				   &arena, &row));
	arena_fini(&arena);
	return row.live;
}

static inline void expect_in_sync_after_compactions(void)
{
	for (int i = 0; i < 30 && !(is_even(at_hub(BIG)) && is_even(at_site(BIG))); i++) {
		compact_hub();
		pass_seconds(20);
	}
	expect_in_sync(BIG);
	assert_int_equal(twin_state(), TWIN_WHOLE);
	assert_int_equal(rig_count_staged(&rig.sites[HUB(BIG)]), 0);
	assert_in_range(free_bytes_min, quota_bytes / 16, quota_bytes);
}

static inline const char *long_key_of(int number)
{
	static char key[256];

	snprintf(key, sizeof(key), "/registry/configmaps/shop/%0200d", number);
	return key;
}

/* Their tombstones are larger than the space that is left. */
static inline int fill_with_small_objects(bool one_change)
{
	int count = 0;

	begin(one_change);
	connect_all();
	quota_bytes = MIB;
	for (; free_bytes() > quota_bytes * 3 / 10; pass_seconds(1))
		for (int i = 0; i < 20; i++)
			rig_put(&rig.sites[BIG], long_key_of(count++), "x");
	expect_in_sync(BIG);
	return count;
}

/* Reconnects after the site has pruned its log, so that only a full resync can continue. */
static inline void reconnect_without_log(void)
{
	rig.sites[BIG].engine->config.hold_revisions = 1;
	pass_seconds(2);
	rig_compact(&rig.sites[BIG]);
	rig_disconnect(&rig, QUIET, HUB(QUIET));
	connect_all();
}

#endif
