/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_distant_link.c - a steady writer behind a delay of 50 ms, in simulated time. */
#include "sync/core/engine/internal.h"
#include "tests/unit/engine/engine_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define DELAY_MS 50
#define WRITES 100
#define MESSAGES_MAX 4096

enum { HUB, SITE };

struct delayed_link {
	struct rig_message *messages[MESSAGES_MAX];
	int64_t due_ms[MESSAGES_MAX];
	size_t sent;
	size_t delivered;
};

struct outcome {
	int64_t lag_ms_max;
	unsigned ahead_max;
	unsigned ahead_last;
};

static struct engine_rig rig;
static struct delayed_link links[2];
static int64_t delay_ms;
static int64_t message_ms; /* for which each message occupies its link */

static bool hold(struct rig_link *link, struct bytes bytes)
{
	struct delayed_link *delayed = &links[link - rig.links];
	struct rig_message *message = malloc(sizeof(*message) + bytes.size);
	int64_t due_ms = rig.now_ms + delay_ms;

	assert_non_null(message);
	assert_true(delayed->sent < MESSAGES_MAX);
	message->size = bytes.size;
	memcpy(message->bytes, bytes.data, bytes.size);
	if (delayed->sent && due_ms < delayed->due_ms[delayed->sent - 1] + message_ms)
		due_ms = delayed->due_ms[delayed->sent - 1] + message_ms;
	delayed->due_ms[delayed->sent] = due_ms;
	delayed->messages[delayed->sent++] = message;
	return true;
}

static void pass_a_millisecond(void)
{
	rig_step(&rig);
	rig.now_ms++;
	for (int i = 0; i < 2; i++) {
		struct delayed_link *delayed = &links[i];

		while (delayed->delivered < delayed->sent &&
		       delayed->due_ms[delayed->delivered] <= rig.now_ms) {
			struct rig_message *message = delayed->messages[delayed->delivered++];

			rig_deliver(&rig.links[i], bytes_of(message->bytes, message->size));
			free(message);
		}
	}
	rig_step(&rig);
}

static void drain(void)
{
	do
		pass_a_millisecond();
	while (links[0].delivered < links[0].sent || links[1].delivered < links[1].sent);
}

static const char *key_of(int number)
{
	static char key[64];

	snprintf(key, sizeof(key), "/registry/example.com/widgets/shop/%d", number);
	return key;
}

static struct outcome write_steadily(int pause_ms, size_t value_bytes)
{
	const struct push *pushes = rig.links[SITE].peer->pushes;
	char *value = test_calloc(1, value_bytes + 1);
	struct outcome outcome = {0};
	int written = 0, arrived = 0;

	memset(value, 'v', value_bytes);
	for (int ms = 0; arrived < WRITES; ms++) {
		unsigned ahead = 0;

		assert_true(ms < 60000);
		if (written < WRITES && ms % pause_ms == 0)
			rig_put(&rig.sites[SITE], key_of(written++), value);
		for (int group = 0; group < GROUPS; group++)
			ahead += pushes[group].ahead;
		if (ahead > outcome.ahead_max)
			outcome.ahead_max = ahead;
		if (written < WRITES)
			outcome.ahead_last = ahead;
		pass_a_millisecond();
		for (; arrived < written && rig_get(&rig.sites[HUB], key_of(arrived)); arrived++)
			if (ms + 1 - arrived * pause_ms > outcome.lag_ms_max)
				outcome.lag_ms_max = ms + 1 - arrived * pause_ms;
	}
	test_free(value);
	return outcome;
}

static int start(void **state)
{
	(void)state;
	rig_new(&rig, 2, true);
	memset(links, 0, sizeof(links));
	delay_ms = DELAY_MS;
	message_ms = 0;
	rig.spy = hold;
	rig_connect(&rig, HUB, SITE);
	drain();
	rig_put(&rig.sites[SITE], key_of(-1), "first");
	drain();
	return 0;
}

static int finish(void **state)
{
	(void)state;
	drain();
	rig_expect_equal(&rig);
	rig_free(&rig);
	return 0;
}

static void test_a_steady_write_waits_for_no_acknowledgment(void **state)
{
	(void)state;
	assert_in_range(write_steadily(10, 100).lag_ms_max, DELAY_MS, DELAY_MS + 1);
}

static void test_a_longer_route_is_not_taken_for_a_queue(void **state)
{
	(void)state;
	delay_ms *= 2;
	assert_in_range(write_steadily(20, 100).ahead_last, 2 * WINDOWS_AHEAD_MAX,
			SMALL_WINDOWS_AHEAD_MAX);
}

static void test_frequent_writes_share_windows_that_are_evenly_spread(void **state)
{
	struct outcome outcome = write_steadily(3, 100);

	(void)state;
	assert_in_range(outcome.lag_ms_max, DELAY_MS, DELAY_MS + 15);
	assert_in_range(outcome.ahead_max, WINDOWS_AHEAD_MAX + 1, SMALL_WINDOWS_AHEAD_MAX);
}

static void test_a_stalled_link_gets_a_bounded_number_of_windows(void **state)
{
	(void)state;
	message_ms = 300;
	assert_int_equal(write_steadily(10, 100).ahead_max, SMALL_WINDOWS_AHEAD_MAX);
}

static void test_a_metered_link_gets_no_further_windows(void **state)
{
	(void)state;
	engine_set_metered(rig.links[SITE].peer, true);
	assert_int_equal(write_steadily(10, 100).ahead_max, WINDOWS_AHEAD_MAX);
}

static void test_large_windows_get_no_further_windows(void **state)
{
	(void)state;
	rig.links[SITE].peer->transfers.pace.size = WINDOW_BYTES_DEFAULT; /* so not in segments */
	assert_int_equal(write_steadily(10, SMALL_WINDOW_BYTES_MAX).ahead_max, WINDOWS_AHEAD_MAX);
}

static void test_a_queue_ends_the_further_windows(void **state)
{
	(void)state;
	message_ms = 40;
	assert_in_range(write_steadily(30, 100).ahead_last, 1, WINDOWS_AHEAD_MAX + 1);
}

#define DISTANT(test) cmocka_unit_test_setup_teardown(test, start, finish)

int main(void)
{
	const struct CMUnitTest tests[] = {
		DISTANT(test_a_steady_write_waits_for_no_acknowledgment),
		DISTANT(test_a_longer_route_is_not_taken_for_a_queue),
		DISTANT(test_frequent_writes_share_windows_that_are_evenly_spread),
		DISTANT(test_a_stalled_link_gets_a_bounded_number_of_windows),
		DISTANT(test_a_metered_link_gets_no_further_windows),
		DISTANT(test_large_windows_get_no_further_windows),
		DISTANT(test_a_queue_ends_the_further_windows),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
