/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_slow_link.c - sync at 64 kbit/s with a round trip of 800 ms, in simulated time. */
#include "sync/core/engine/resync/asking.h"
#include "tests/unit/engine/engine_rig.h"
#include "tests/unit/sync/random.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define FOLDER "/registry/example.com/widgets/shop/"
#define LEASES "/registry/leases/kube-node-lease/"
#define STEP_MS 400
#define STEP_BYTES 3200
#define LARGE_BYTES ((size_t)700000)

enum { HUB, SITE };

static struct engine_rig rig;
static struct rig_site *const hub = &rig.sites[HUB], *const site = &rig.sites[SITE];
static size_t carried;
static int64_t outage_ms;
static void (*after_message)(void);

static void deliver(struct rig_link *link, struct bytes bytes)
{
	struct buffer changed = BUFFER_INIT(MESSAGE_BYTES_MAX);
	struct message message;
	struct arena arena;

	arena_init(&arena, MESSAGE_ARENA_BYTES_MAX);
	assert_int_equal(message_decode(bytes, &arena, &message), ERR_OK);
	if (message.kind == MESSAGE_WINDOW) {
		struct window *window = &message.as.window;

		for (size_t i = 0; window->overtakes && i < window->entry_count; i++)
			assert_true(bytes_equal(window->entries[i].key,
						BYTES_LITERAL(LEASES "renewed")));
	}
	assert_int_equal(message_encode(&message, &changed), ERR_OK);
	rig_deliver(link, buffer_bytes(&changed));
	message_fini(&message);
	arena_fini(&arena);
	buffer_fini(&changed);
}

/* `done`: how much of the first message the link has already carried. */
static void carry(struct rig_link *link, size_t bytes, size_t *done)
{
	carried += bytes;
	*done += bytes;
	while (link->first && link->first->size <= *done) {
		struct rig_message *message = link->first;

		link->first = message->next;
		if (!link->first)
			link->last = &link->first;
		*done -= message->size;
		deliver(link, bytes_of(message->bytes, message->size));
		free(message);
		if (after_message)
			after_message();
	}
}

static void cut(void)
{
	rig_disconnect(&rig, HUB, SITE);
	rig.link_count = 0;
}

static void pass_time(int duration_ms)
{
	size_t done[2] = {0};

	for (int ms = 0; ms < duration_ms; ms += STEP_MS) {
		size_t queued[2] = {0};

		rig.now_ms += STEP_MS;
		for (int i = 0; i < 2; i++) {
			engine_tick(rig.sites[i].engine);
			for (struct rig_message *at = rig.links[i].first; at; at = at->next)
				queued[i] += at->size;
			queued[i] -= done[i];
		}
		for (int i = 0; i < 2; i++)
			carry(&rig.links[i], queued[i] < STEP_BYTES ? queued[i] : STEP_BYTES,
			      &done[i]);
	}
}

/* 17 seconds remain of a connection of 20 after the TLS handshake. */
static void connect_briefly(void)
{
	rig_connect(&rig, HUB, SITE);
	pass_time(17000);
	cut();
	rig.now_ms += outage_ms;
	for (int i = 0; outage_ms && i < 2; i++) {
		engine_tick(rig.sites[i].engine);
		assert_null(rig.sites[i].engine->asking);
		assert_null(rig.sites[i].engine->suspended_answer);
	}
}

static char *random_text(size_t size)
{
	char *text = test_calloc(1, size + 1);

	for (size_t i = 0; i < size; i++)
		text[i] = (char)(1 + random_below(255));
	return text;
}

static void put_random(const char *key, size_t size)
{
	char *value = random_text(size);

	rig_put(site, key, value);
	test_free(value);
}

static void fill(unsigned count, size_t size)
{
	char key[256];

	for (unsigned i = 0; i < count; i++) {
		snprintf(key, sizeof(key), FOLDER "%05u-%090u", i, i);
		put_random(key, size);
	}
}

static int64_t count_at_hub(const char *key, const char *end)
{
	struct arena arena;
	int64_t count = 0;

	arena_init(&arena, MIB);
	assert_int_equal(space_count(&hub->engine->reader, bytes_of_string(key),
				     bytes_of_string(end), &arena, &count),
			 ERR_OK);
	arena_fini(&arena);
	return count;
}

#define HAS(name) (count_at_hub(FOLDER name, FOLDER name "\1") == 1)

static int64_t count_arrived(void)
{
	return count_at_hub(FOLDER "0", FOLDER ":") + rig_count_staged(hub);
}

static void expect_progress_in_each_connection(int64_t total)
{
	while (count_at_hub(FOLDER "0", FOLDER ":") < total) {
		int64_t before = count_arrived();

		connect_briefly();
		assert_true(count_arrived() > before ||
			    count_at_hub(FOLDER "0", FOLDER ":") == total);
	}
}

static int start_new(void **state)
{
	(void)state;
	rig_new(&rig, 2, true);
	carried = 0;
	outage_ms = 0;
	after_message = NULL;
	return 0;
}

static int start_synced(void **state)
{
	start_new(state);
	rig_put(site, FOLDER "old", "old");
	rig_connect(&rig, HUB, SITE);
	rig_settle(&rig);
	cut();
	return 0;
}

static int finish(void **state)
{
	(void)state;
	rig_connect(&rig, HUB, SITE);
	rig_settle(&rig);
	rig_expect_equal(&rig);
	rig_expect_equal_vectors(&rig);
	engine_tick(hub->engine);
	assert_int_equal(hub->engine->own_chunks.bytes, 0);
	rig_free(&rig);
	return 0;
}

static void test_a_backlog_shrinks_with_each_connection(void **state)
{
	(void)state;
	fill(100, 8000);
	expect_progress_in_each_connection(100);
	assert_in_range(carried, 800000, 2 * 800000); /* At least half is progress. */
}

static void test_one_resync_spans_many_connections(void **state)
{
	test_a_backlog_shrinks_with_each_connection(state);
	assert_int_equal(hub->notices[NOTICE_SESSION_BROKEN], 0);
}

/* Each connection finds that the resync of the previous one has expired. */
static int start_with_long_outages(void **state)
{
	start_new(state);
	outage_ms = SUSPEND_MS_MAX + 1;
	return 0;
}

static void test_a_list_of_keys_may_be_longer_than_a_connection(void **state)
{
	(void)state;
	fill(2000, 10);
	expect_progress_in_each_connection(2000);
}

static void test_a_large_object_resumes_although_it_changes(void **state)
{
	char *value = random_text(LARGE_BYTES);

	(void)state;
	rig_put(site, FOLDER "large", value);
	for (size_t i = 1; !HAS("large"); i++) {
		connect_briefly();
		assert_in_range(carried, 0, LARGE_BYTES * 3 / 2);
		rig_put(site, FOLDER "large", value + i);
	}
	test_free(value);
}

#define LEASE(owner, time) \
	"{\"apiVersion\":\"coordination.k8s.io/v1\",\"kind\":\"Lease\",\"metadata\":{" \
	"\"ownerReferences\":[{\"uid\":\"" owner "\"}],\"uid\":\"u\"}," \
	"\"spec\":{\"holderIdentity\":\"n\",\"renewTime\":\"" time "\"}}\n"

static void test_only_renewals_of_heartbeats_overtake(void **state)
{
	(void)state;
	rig_put(site, LEASES "renewed", LEASE("a", "1"));
	rig_put(site, LEASES "adopted", LEASE("a", "1"));
	rig_connect(&rig, HUB, SITE);
	rig_settle(&rig);
	cut();
	site->engine->reconnects.no_deltas_from[GROUP_CORE] =
		hub->engine->records[0].cursors[GROUP_CORE];
	put_random(FOLDER "large", LARGE_BYTES);
	rig_put(site, FOLDER "small", "small");
	rig_put(site, LEASES "new", LEASE("b", "1"));
	rig_put(site, LEASES "new", LEASE("b", "2"));
	rig_put(site, LEASES "renewed", LEASE("a", "2"));
	rig_put(site, LEASES "adopted", LEASE("b", "2"));
	connect_briefly();
	assert_false(HAS("large") || HAS("small"));
	assert_null(rig_get(hub, LEASES "new"));
	assert_string_equal(rig_get(hub, LEASES "adopted"), LEASE("a", "1"));
	assert_string_equal(rig_get(hub, LEASES "renewed"), LEASE("a", "2"));
	rig_put(site, LEASES "renewed", LEASE("a", "3"));
	connect_briefly();
	assert_string_equal(rig_get(hub, LEASES "renewed"), LEASE("a", "3"));
	while (!HAS("small")) {
		connect_briefly();
		assert_in_range(carried, 0, LARGE_BYTES * 3 / 2);
	}
}

static int count_in_sync(void)
{
	struct peer_status status[2];

	for (int i = 0; i < 2; i++)
		engine_peer_status(rig.links[i].peer, &status[i]);
	return status[0].is_even + status[1].is_even;
}

static void expect_both_in_sync(void)
{
	assert_int_equal(count_in_sync(), 2);
}

static void expect_none_in_sync_before_the_last(void)
{
	assert_true(HAS("last") || !count_in_sync());
}

static int start_connected(void **state)
{
	start_synced(state);
	rig_connect(&rig, HUB, SITE);
	rig_settle(&rig);
	return 0;
}

static void watch_messages(void (*check)(void))
{
	after_message = check;
	pass_time(60000);
	expect_both_in_sync();
	cut();
}

static void test_no_side_is_in_sync_during_segments(void **state)
{
	(void)state;
	put_random(FOLDER "last", 100000);
	watch_messages(expect_none_in_sync_before_the_last);
}

static void test_no_side_is_in_sync_between_the_windows_of_a_backlog(void **state)
{
	(void)state;
	fill(50, 2000);
	put_random(FOLDER "last", 1);
	watch_messages(expect_none_in_sync_before_the_last);
}

static void test_a_check_of_equal_states_leaves_both_sides_in_sync(void **state)
{
	(void)state;
	engine_check(hub->engine, rig.links[0].peer);
	watch_messages(expect_both_in_sync);
}

static void test_a_check_ignores_heartbeats_that_wait(void **state)
{
	(void)state;
	site->engine->config.heartbeat_s = 120;
	rig_put(site, LEASES "renewed", LEASE("a", "1"));
	rig_put(site, FOLDER "small", "small");
	rig_settle(&rig);
	rig_put(site, LEASES "renewed", LEASE("a", "2"));
	engine_check(site->engine, rig.links[1].peer);
	after_message = expect_both_in_sync;
	pass_time(8000);
	assert_null(site->engine->asking);
	cut();
}

static void test_both_sides_report_a_resync(void **state)
{
	struct peer_status status;

	(void)state;
	fill(50, 8000);
	rig_connect(&rig, HUB, SITE);
	pass_time(30000);
	assert_null(site->engine->asking);
	for (int i = 0; i < 2; i++) {
		engine_peer_status(rig.links[i].peer, &status);
		assert_true(status.is_comparing && status.is_transferring && !status.is_even);
	}
	cut();
}

static void test_the_cache_is_bounded_and_keeps_owners_apart(void **state)
{
	const size_t size = 20 * MIB;
	char *data = random_text(2 * size);
	struct chunk_owner first = {{{1}}, {{9}}}, other = first;
	struct chunk_cache cache = {0};
	uint8_t digest[CHUNK_DIGEST_BYTES];

	(void)state;
	chunk_digest(chunk_first(bytes_of(data, size), size), digest);
	chunk_cache_keep(&cache, &first, bytes_of(data + size, size), size, 0);
	chunk_cache_keep(&cache, &first, bytes_of(data, size), size, 0);
	assert_in_range(cache.bytes, size, CHUNK_OWNER_BYTES_MAX + MIB);
	for (uint8_t i = 2; i < 7; i++) {
		other.receiver = (struct site){{i}};
		assert_int_equal(chunk_cache_find(&cache, &other, digest).size, 0);
		chunk_cache_keep(&cache, &other, bytes_of(data, size), size, 0);
	}
	assert_in_range(cache.bytes, 5 * size, CHUNK_CACHE_BYTES_MAX);
	assert_int_not_equal(chunk_cache_find(&cache, &first, digest).size, 0);
	chunk_cache_keep(&cache, &other, bytes_of(data, 100), size, CHUNK_KEEP_MS + 1);
	assert_in_range(cache.bytes, 100, KIB);
	chunk_cache_fini(&cache);
	test_free(data);
}

#define IN_WINDOWS(test) cmocka_unit_test_setup_teardown(test, start_synced, finish)
#define CONNECTED(test) cmocka_unit_test_setup_teardown(test, start_connected, finish)
#define IN_RESYNC(test) {#test " (full resync)", test, start_with_long_outages, finish, NULL}

int main(void)
{
	const struct CMUnitTest tests[] = {
		IN_WINDOWS(test_a_backlog_shrinks_with_each_connection),
		IN_RESYNC(test_a_backlog_shrinks_with_each_connection),
		cmocka_unit_test_setup_teardown(test_one_resync_spans_many_connections, start_new,
						finish),
		IN_RESYNC(test_a_list_of_keys_may_be_longer_than_a_connection),
		IN_WINDOWS(test_a_large_object_resumes_although_it_changes),
		IN_RESYNC(test_a_large_object_resumes_although_it_changes),
		IN_WINDOWS(test_only_renewals_of_heartbeats_overtake),
		CONNECTED(test_no_side_is_in_sync_during_segments),
		CONNECTED(test_no_side_is_in_sync_between_the_windows_of_a_backlog),
		CONNECTED(test_a_check_of_equal_states_leaves_both_sides_in_sync),
		CONNECTED(test_a_check_ignores_heartbeats_that_wait),
		IN_RESYNC(test_both_sides_report_a_resync),
		cmocka_unit_test(test_the_cache_is_bounded_and_keeps_owners_apart),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
