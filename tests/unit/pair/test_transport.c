/* SPDX-License-Identifier: Apache-2.0 */
/* test_transport.c - two members connect, exchange messages, and detect a lost peer. */
#include "shim/pair/transport/transport.h"

#include "tests/lib/pair_rig.h"
#include "tests/unit/pair/idle_clock.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

/* The sizes and checksums of the received messages. */
struct heard {
	pthread_mutex_t lock;
	atomic_size_t count; /* tests poll it without the lock */
	size_t size[64];
	uint32_t sum[64];
};

struct scene {
	struct pair_keys keys;
	struct member members[2];
	struct cable cables[2];
	size_t cable_count;
	uint16_t port;
	struct heard heard[2];
};

static uint32_t sum_of(struct bytes bytes)
{
	uint32_t sum = 1;

	for (size_t i = 0; i < bytes.size; i++)
		sum = sum * 31 + bytes.data[i];
	return sum;
}

static void on_message(void *context, uint64_t session, struct buffer *message)
{
	struct heard *heard = context;

	assert_true(session != 0);
	pthread_mutex_lock(&heard->lock);
	if (heard->count < 64) {
		heard->size[heard->count] = message->size;
		heard->sum[heard->count] = sum_of(buffer_bytes(message));
	}
	heard->count++;
	pthread_mutex_unlock(&heard->lock);
}

static void start(struct scene *scene, int which)
{
	uint16_t calls[2] = {scene->cables[0].port, scene->cables[1].port};

	member_start(&scene->members[which], &scene->keys, which, which ? scene->port : 0, calls,
		     which ? 0 : scene->cable_count);
	assert_non_null(scene->members[which].transport);
}

#define SOON_MS 60 /* the heartbeat of tests that wait for a disconnection */

static void open_scene(void **state, size_t cable_count, unsigned beat_ms)
{
	struct scene *scene = calloc(1, sizeof(*scene));

	assert_non_null(scene);
	pair_keys_make(&scene->keys);
	scene->port = cable_free_port();
	scene->cable_count = cable_count;
	for (size_t i = 0; i < cable_count; i++)
		cable_open(&scene->cables[i], scene->port);
	for (int i = 0; i < 2; i++) {
		pthread_mutex_init(&scene->heard[i].lock, NULL);
		scene->members[i].beat_ms = beat_ms;
		for (int channel = 0; channel < TRANSPORT_CHANNELS; channel++)
			scene->members[i].receivers[channel] =
				(struct transport_receiver){on_message, &scene->heard[i]};
	}
	start(scene, 1);
	start(scene, 0);
	*state = scene;
}

static int set_up(void **state)
{
	open_scene(state, 1, 0);
	return 0;
}

static int set_up_quick(void **state)
{
	open_scene(state, 1, SOON_MS);
	return 0;
}

static int set_up_two(void **state)
{
	open_scene(state, 2, 0);
	return 0;
}

static int tear_down(void **state)
{
	struct scene *scene = *state;

	member_stop(&scene->members[0]);
	member_stop(&scene->members[1]);
	for (size_t i = 0; i < scene->cable_count; i++)
		cable_close(&scene->cables[i]);
	pair_keys_free(&scene->keys);
	free(scene);
	return 0;
}

static bool are_linked(void *context)
{
	struct scene *scene = context;
	uint64_t session = atomic_load(&scene->members[0].session);

	return session && session == atomic_load(&scene->members[1].session);
}

static bool are_silent(void *context)
{
	struct scene *scene = context;

	return !atomic_load(&scene->members[0].session) &&
	       !atomic_load(&scene->members[1].session) &&
	       atomic_load(&scene->members[0].silences) && atomic_load(&scene->members[1].silences);
}

static bool has_all(void *context)
{
	struct heard *heard = context;
	bool all;

	pthread_mutex_lock(&heard->lock);
	all = heard->count == 7;
	pthread_mutex_unlock(&heard->lock);
	return all;
}

/* --- messages --------------------------------------------------------------------------------- */

static void test_messages_come_whole_and_in_order(void **state)
{
	static const size_t sizes[7] = {0, 1, 32768, 32769, 3000001, 5, 100000};
	struct scene *scene = *state;
	uint8_t *bytes = malloc(sizes[4]);

	assert_non_null(bytes);
	for (size_t i = 0; i < sizes[4]; i++)
		bytes[i] = (uint8_t)(i * 7 + i / 251);
	rig_until(are_linked, scene, "no session");
	for (int member = 0; member < 2; member++)
		for (size_t i = 0; i < 7; i++)
			assert_int_equal(
				transport_send(scene->members[member].transport, 0,
					       TRANSPORT_STREAM,
					       bytes_of(bytes + i, sizes[i] - (i == 4) * 4)),
				ERR_OK);
	for (int member = 0; member < 2; member++) {
		rig_until(has_all, &scene->heard[member], "messages are missing");
		for (size_t i = 0; i < 7; i++) {
			struct bytes sent = bytes_of(bytes + i, sizes[i] - (i == 4) * 4);

			assert_int_equal(scene->heard[member].size[i], sent.size);
			assert_int_equal(scene->heard[member].sum[i], sum_of(sent));
		}
	}
	free(bytes);
}

static void test_a_session_that_is_over_takes_nothing(void **state)
{
	struct scene *scene = *state;
	uint64_t session;

	rig_until(are_linked, scene, "no session");
	session = atomic_load(&scene->members[0].session);
	assert_int_equal(transport_send(scene->members[0].transport, session, TRANSPORT_CONTROL,
					BYTES_LITERAL("a")),
			 ERR_OK);
	assert_int_equal(transport_send(scene->members[0].transport, session + 1, TRANSPORT_CONTROL,
					BYTES_LITERAL("b")),
			 ERR_STOPPED);
}

/* --- an unreachable peer ---------------------------------------------------------------------- */

static bool has_linked_again(void *context)
{
	struct scene *scene = context;

	return are_linked(scene) && atomic_load(&scene->members[0].links) > 1 &&
	       atomic_load(&scene->members[1].links) > 1;
}

static void test_a_broken_connection_is_no_silence(void **state)
{
	struct scene *scene = *state;

	rig_until(are_linked, scene, "no session");
	cable_break(&scene->cables[0]);
	rig_until(has_linked_again, scene, "no second session");
	assert_int_equal(atomic_load(&scene->members[0].silences), 0);
	assert_int_equal(atomic_load(&scene->members[1].silences), 0);
}

static void test_a_cut_is_silence_until_it_is_mended(void **state)
{
	struct scene *scene = *state;

	rig_until(are_linked, scene, "no session");
	cable_cut(&scene->cables[0], true);
	rig_until(are_silent, scene, "a cut was not noticed");
	cable_cut(&scene->cables[0], false);
	rig_until(has_linked_again, scene, "no second session");
}

static void one_way(void **state, int direction)
{
	struct scene *scene = *state;

	rig_until(are_linked, scene, "no session");
	atomic_store(&scene->cables[0].is_holed[direction], true);
	rig_until(are_silent, scene, "a cable that works one way was not noticed at both ends");
	atomic_store(&scene->cables[0].is_holed[direction], false);
	rig_until(has_linked_again, scene, "no second session");
}

static void test_a_cable_that_works_one_way_is_cut_for_both(void **state)
{
	one_way(state, 0);
}

static void test_and_so_it_is_the_other_way(void **state)
{
	one_way(state, 1);
}

static void get_state(void *context)
{
	void **both = context;

	transport_state(both[0], both[1]);
}

/* Which cable carries the session. */
static int path_in_use(struct scene *scene)
{
	struct transport_state transport_is;
	void *both[] = {scene->members[0].transport, &transport_is};
	char second[32];

	member_call(&scene->members[0], get_state, both);
	snprintf(second, sizeof(second), "127.0.0.1:%u", scene->cables[1].port);
	return !strcmp(transport_is.address, second);
}

static bool has_both_paths(void *context)
{
	struct transport_state transport_is;
	void *both[] = {((struct member *)context)->transport, &transport_is};

	member_call(context, get_state, both);
	return transport_is.connections == 2;
}

static void test_a_second_path_takes_over_without_silence(void **state)
{
	struct scene *scene = *state;
	int used;

	rig_until(are_linked, scene, "no session");
	rig_until(has_both_paths, &scene->members[0], "no second connection");
	used = path_in_use(scene);
	cable_cut(&scene->cables[used], true);
	rig_until(has_linked_again, scene, "no session on the second path");
	assert_int_equal(path_in_use(scene), 1 - used);
	assert_int_equal(atomic_load(&scene->members[0].silences), 0);
	assert_int_equal(atomic_load(&scene->members[1].silences), 0);
}

/* The message takes longer than the heartbeat timeout, so heartbeats must pass between its
 * frames. */
static void test_a_long_message_on_a_slow_transport_is_no_silence(void **state)
{
	struct scene *scene = *state;
	uint8_t *bytes = calloc(1, 600000);

	assert_non_null(bytes);
	rig_until(are_linked, scene, "no session");
	atomic_store(&scene->cables[0].bytes_a_second, 200000);
	assert_int_equal(transport_send(scene->members[0].transport, 0, TRANSPORT_STREAM,
					bytes_of(bytes, 600000)),
			 ERR_OK);
	while (!scene->heard[1].count && !atomic_load(&scene->members[0].silences) &&
	       !atomic_load(&scene->members[1].silences))
		nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
	assert_int_equal(scene->heard[1].count, 1);
	atomic_store(&scene->cables[0].bytes_a_second, 0);
	free(bytes);
}

static int64_t for_long(void *context)
{
	return atomic_load((atomic_bool *)context) ? TRANSPORT_STALLED_MS : 0;
}

static void test_a_disk_that_hangs_is_silence_at_both(void **state)
{
	struct scene *scene = *state;
	atomic_bool hangs = false;

	rig_until(are_linked, scene, "no session");
	member_stop(&scene->members[1]);
	scene->members[1].stalled_ms = for_long;
	scene->members[1].context = &hangs;
	start(scene, 1);
	rig_until(are_linked, scene, "no session");
	atomic_store(&hangs, true);
	rig_until(are_silent, scene, "a disk that hangs was not noticed");
	atomic_store(&hangs, false);
	rig_until(are_linked, scene, "no session afterwards");
	member_stop(&scene->members[1]);
}

/* --- unknown peers ---------------------------------------------------------------------------- */

static bool is_unknown(void *context)
{
	return atomic_load(&((struct member *)context)->unknowns);
}

struct expected_problem {
	struct member *member;
	const char *text;
};

static bool has_problem(void *context)
{
	const struct expected_problem *expected = context;
	struct transport_state transport_is;
	void *both[] = {expected->member->transport, &transport_is};

	member_call(expected->member, get_state, both);
	return !transport_is.session && strstr(transport_is.problem, expected->text);
}

static void until_problem(struct member *member, const char *text)
{
	rig_until(has_problem, &(struct expected_problem){member, text}, text);
}

static bool is_unknown_or_linked(void *context)
{
	const struct member *member = context;

	return is_unknown(context) || atomic_load(&member->links);
}

static void test_a_wrong_key_is_refused_in_words(void **state)
{
	struct scene *scene = *state;
	struct pair_keys others;

	rig_until(are_linked, scene, "no session");
	member_stop(&scene->members[0]);
	pair_keys_make(&others);
	/* Like the member that it replaces, the caller must be the one that begins a session. */
	while (memcmp(others.fingerprint[0], scene->keys.fingerprint[1], KEY_FINGERPRINT_BYTES) >
	       0) {
		pair_keys_free(&others);
		pair_keys_make(&others);
	}
	memcpy(others.fingerprint[1], scene->keys.fingerprint[1], KEY_FINGERPRINT_BYTES);
	member_start(&scene->members[0], &others, 0, 0, &scene->cables[0].port, 1);
	rig_until(is_unknown_or_linked, &scene->members[0], "the caller gets no answer");
	assert_int_equal(atomic_load(&scene->members[0].links), 0);
	rig_until(are_silent, scene, "the box that left was not noticed");
	until_problem(&scene->members[1], "certificate");
	assert_int_equal(atomic_load(&scene->members[0].links), 0);
	rig_until(is_unknown, &scene->members[0], "who is refused does not hear of it");
	assert_int_equal(atomic_load(&scene->members[1].unknowns), 0);
	pair_keys_free(&others);
}

/* A probe or a member of another pair rejects this member before it has proved its own key. */
static void test_a_misdirected_caller_is_not_taken_for_the_peer(void **state)
{
	struct scene *scene = *state;
	struct pair_keys others;

	rig_until(are_linked, scene, "no session");
	member_stop(&scene->members[0]);
	pair_keys_make(&others);
	member_start(&scene->members[0], &others, 0, 0, &scene->cables[0].port, 1);
	until_problem(&scene->members[1], "rejected this member's certificate");
	assert_int_equal(atomic_load(&scene->members[1].unknowns), 0);
	pair_keys_free(&others);
}

static void test_another_version_is_refused_in_words(void **state)
{
	struct scene *scene = *state;

	rig_until(are_linked, scene, "no session");
	member_stop(&scene->members[0]);
	scene->members[0].version = 99;
	start(scene, 0);
	rig_until(are_silent, scene, "the box that left was not noticed");
	until_problem(&scene->members[1], "too new");
	assert_int_equal(atomic_load(&scene->members[0].links), 0);
}

static bool is_refused_or_linked(void *context)
{
	const struct member *twin = context;

	return atomic_load(&twin->twins[1]) || atomic_load(&twin->links);
}

/* A disk was copied as an image, and both machines run. */
static void test_a_clone_does_not_displace_the_original(void **state)
{
	struct scene *scene = *state;
	static struct member twin; /* Its thread outlives a failed assertion. */
	unsigned links;

	rig_until(are_linked, scene, "no session");
	links = atomic_load(&scene->members[1].links);
	member_start(&twin, &scene->keys, 0, 0, &scene->port, 1);
	rig_until(is_refused_or_linked, &twin, "two machines are one box");
	assert_int_equal(atomic_load(&twin.links), 0);
	assert_int_equal(atomic_load(&scene->members[1].links), links);
	assert_true(atomic_load(&scene->members[1].twins[0]) > 0);
	assert_int_equal(atomic_load(&scene->members[0].twins[1]), 0);
	member_stop(&scene->members[0]);
	member_stop(&twin);
	start(scene, 0); /* a new process of the real peer */
	rig_until(are_linked, scene, "no session afterwards");
}

static void test_a_port_that_is_taken_is_named(void **state)
{
	struct scene *scene = *state;
	struct member member = {0};

	member_start(&member, &scene->keys, 1, scene->port, NULL, 0);
	assert_null(member.transport);
	assert_non_null(strstr(member.problem, "end the other program"));
	member_stop(&member);
}

/* The machine has another address now.  The member must still be able to serve. */
static void test_an_address_that_is_gone_is_named(void **state)
{
	struct scene *scene = *state;
	struct member member = {.host = "192.0.2.1"}; /* not assigned to any machine */
	struct transport_state transport_is;
	void *both[2] = {NULL, &transport_is};

	member_start(&member, &scene->keys, 1, scene->port, NULL, 0);
	assert_non_null(member.transport);
	both[0] = member.transport;
	member_call(&member, get_state, both);
	assert_non_null(strstr(transport_is.problem, "192.0.2.1"));
	assert_non_null(strstr(transport_is.problem, "does not have the address"));
	member_stop(&member);
}

static void test_a_member_is_no_pair_with_itself(void **state)
{
	struct pair_keys keys;
	struct member member = {0};

	(void)state;
	pair_keys_make(&keys);
	memcpy(keys.fingerprint[1], keys.fingerprint[0], KEY_FINGERPRINT_BYTES);
	member_start(&member, &keys, 0, 0, NULL, 0);
	assert_null(member.transport);
	assert_non_null(strstr(member.problem, "itself"));
	member_stop(&member);
	pair_keys_free(&keys);
}

int main(void)
{
#define IN_SCENE(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
#define QUICKLY(test) cmocka_unit_test_setup_teardown(test, set_up_quick, tear_down)
	const struct CMUnitTest tests[] = {
		IN_SCENE(test_messages_come_whole_and_in_order),
		IN_SCENE(test_a_session_that_is_over_takes_nothing),
		IN_SCENE(test_a_broken_connection_is_no_silence),
		QUICKLY(test_a_cut_is_silence_until_it_is_mended),
		QUICKLY(test_a_cable_that_works_one_way_is_cut_for_both),
		QUICKLY(test_and_so_it_is_the_other_way),
		cmocka_unit_test_setup_teardown(test_a_second_path_takes_over_without_silence,
						set_up_two, tear_down),
		IN_SCENE(test_a_long_message_on_a_slow_transport_is_no_silence),
		IN_SCENE(test_a_disk_that_hangs_is_silence_at_both),
		QUICKLY(test_a_wrong_key_is_refused_in_words),
		QUICKLY(test_a_misdirected_caller_is_not_taken_for_the_peer),
		QUICKLY(test_another_version_is_refused_in_words),
		IN_SCENE(test_a_clone_does_not_displace_the_original),
		IN_SCENE(test_a_port_that_is_taken_is_named),
		IN_SCENE(test_an_address_that_is_gone_is_named),
		cmocka_unit_test(test_a_member_is_no_pair_with_itself),
	};

	idle_clock_start();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
