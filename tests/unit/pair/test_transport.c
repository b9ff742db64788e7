/* SPDX-License-Identifier: Apache-2.0 */
/* test_line.c - two boxes find each other, talk, and notice when that is over. */
#include "shim/pair/line.h"

#include "tests/harness/pair_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

/* What came, as its sizes and sums. */
struct heard {
	pthread_mutex_t lock;
	size_t count;
	size_t size[64];
	uint32_t sum[64];
};

struct scene {
	struct pair_keys keys;
	struct box boxes[2];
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

	box_start(&scene->boxes[which], &scene->keys, which, which ? scene->port : 0, calls,
		  which ? 0 : scene->cable_count);
	assert_non_null(scene->boxes[which].line);
}

#define SOON_MS 60 /* beats of tests that wait for a silence */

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
		scene->boxes[i].beat_ms = beat_ms;
		for (int channel = 0; channel < LINE_CHANNELS; channel++)
			scene->boxes[i].receivers[channel] =
				(struct line_receiver){on_message, &scene->heard[i]};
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
	open_scene(state, 2, 2 * SOON_MS);
	return 0;
}

static int tear_down(void **state)
{
	struct scene *scene = *state;

	box_stop(&scene->boxes[0]);
	box_stop(&scene->boxes[1]);
	for (size_t i = 0; i < scene->cable_count; i++)
		cable_close(&scene->cables[i]);
	pair_keys_free(&scene->keys);
	free(scene);
	return 0;
}

static bool are_linked(void *context)
{
	struct scene *scene = context;
	uint64_t session = atomic_load(&scene->boxes[0].session);

	return session && session == atomic_load(&scene->boxes[1].session);
}

static bool are_silent(void *context)
{
	struct scene *scene = context;

	return !atomic_load(&scene->boxes[0].session) && !atomic_load(&scene->boxes[1].session) &&
	       atomic_load(&scene->boxes[0].silences) && atomic_load(&scene->boxes[1].silences);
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
	for (int box = 0; box < 2; box++)
		for (size_t i = 0; i < 7; i++)
			assert_int_equal(line_send(scene->boxes[box].line, 0, LINE_STREAM,
						   bytes_of(bytes + i, sizes[i] - (i == 4) * 4)),
					 ERR_OK);
	for (int box = 0; box < 2; box++) {
		rig_until(has_all, &scene->heard[box], "messages are missing");
		for (size_t i = 0; i < 7; i++) {
			struct bytes sent = bytes_of(bytes + i, sizes[i] - (i == 4) * 4);

			assert_int_equal(scene->heard[box].size[i], sent.size);
			assert_int_equal(scene->heard[box].sum[i], sum_of(sent));
		}
	}
	free(bytes);
}

static void test_a_session_that_is_over_takes_nothing(void **state)
{
	struct scene *scene = *state;
	uint64_t session;

	rig_until(are_linked, scene, "no session");
	session = atomic_load(&scene->boxes[0].session);
	assert_int_equal(line_send(scene->boxes[0].line, session, LINE_CONTROL, BYTES_LITERAL("a")),
			 ERR_OK);
	assert_int_equal(
		line_send(scene->boxes[0].line, session + 1, LINE_CONTROL, BYTES_LITERAL("b")),
		ERR_STOPPED);
}

/* --- silence ---------------------------------------------------------------------------------- */

static bool has_linked_again(void *context)
{
	struct scene *scene = context;

	return are_linked(scene) && atomic_load(&scene->boxes[0].links) > 1 &&
	       atomic_load(&scene->boxes[1].links) > 1;
}

static void test_a_broken_connection_is_no_silence(void **state)
{
	struct scene *scene = *state;

	rig_until(are_linked, scene, "no session");
	cable_break(&scene->cables[0]);
	rig_until(has_linked_again, scene, "no second session");
	assert_int_equal(atomic_load(&scene->boxes[0].silences), 0);
	assert_int_equal(atomic_load(&scene->boxes[1].silences), 0);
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

	line_state(both[0], both[1]);
}

/* Which cable carries the session. */
static int path_in_use(struct scene *scene)
{
	struct line_state line_is;
	void *both[] = {scene->boxes[0].line, &line_is};
	char second[32];

	box_call(&scene->boxes[0], get_state, both);
	snprintf(second, sizeof(second), "127.0.0.1:%u", scene->cables[1].port);
	return !strcmp(line_is.address, second);
}

static void test_a_second_path_takes_over_without_silence(void **state)
{
	struct scene *scene = *state;
	int used;

	rig_until(are_linked, scene, "no session");
	nanosleep(&(struct timespec){.tv_nsec = 500000000}, NULL); /* for the other path */
	used = path_in_use(scene);
	cable_cut(&scene->cables[used], true);
	rig_until(has_linked_again, scene, "no session on the second path");
	assert_int_equal(path_in_use(scene), 1 - used);
	assert_int_equal(atomic_load(&scene->boxes[0].silences), 0);
	assert_int_equal(atomic_load(&scene->boxes[1].silences), 0);
}

/* For longer than a silence takes: the beats go between its frames. */
static void test_a_long_message_on_a_slow_line_is_no_silence(void **state)
{
	struct scene *scene = *state;
	uint8_t *bytes = calloc(1, 600000);

	assert_non_null(bytes);
	rig_until(are_linked, scene, "no session");
	atomic_store(&scene->cables[0].bytes_a_second, 200000);
	assert_int_equal(line_send(scene->boxes[0].line, 0, LINE_STREAM, bytes_of(bytes, 600000)),
			 ERR_OK);
	while (!scene->heard[1].count && !atomic_load(&scene->boxes[0].silences) &&
	       !atomic_load(&scene->boxes[1].silences))
		nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
	assert_int_equal(scene->heard[1].count, 1);
	atomic_store(&scene->cables[0].bytes_a_second, 0);
	free(bytes);
}

static int64_t for_long(void *context)
{
	return atomic_load((atomic_bool *)context) ? LINE_STALLED_MS : 0;
}

static void test_a_disk_that_hangs_is_silence_at_both(void **state)
{
	struct scene *scene = *state;
	atomic_bool hangs = false;

	rig_until(are_linked, scene, "no session");
	box_stop(&scene->boxes[1]);
	scene->boxes[1].stalled_ms = for_long;
	scene->boxes[1].context = &hangs;
	start(scene, 1);
	rig_until(are_linked, scene, "no session");
	atomic_store(&hangs, true);
	rig_until(are_silent, scene, "a disk that hangs was not noticed");
	atomic_store(&hangs, false);
	rig_until(are_linked, scene, "no session afterwards");
	box_stop(&scene->boxes[1]);
}

/* --- strangers -------------------------------------------------------------------------------- */

static bool is_unknown(void *context)
{
	return atomic_load(&((struct box *)context)->unknowns);
}

static void test_a_wrong_key_is_refused_in_words(void **state)
{
	struct scene *scene = *state;
	struct pair_keys others;
	struct line_state line_is;
	void *both[2];

	rig_until(are_linked, scene, "no session");
	box_stop(&scene->boxes[0]);
	pair_keys_make(&others);
	memcpy(others.fingerprint[1], scene->keys.fingerprint[1], BOX_FINGERPRINT_BYTES);
	box_start(&scene->boxes[0], &others, 0, 0, &scene->cables[0].port, 1);
	rig_until(are_silent, scene, "the box that left was not noticed");
	both[0] = scene->boxes[1].line;
	both[1] = &line_is;
	box_call(&scene->boxes[1], get_state, both);
	assert_int_equal(line_is.session, 0);
	assert_non_null(strstr(line_is.problem, "certificate"));
	assert_int_equal(atomic_load(&scene->boxes[0].links), 0);
	rig_until(is_unknown, &scene->boxes[0], "who is refused does not hear of it");
	assert_int_equal(atomic_load(&scene->boxes[1].unknowns), 0);
	pair_keys_free(&others);
}

static bool is_called(void *context)
{
	struct line_state line_is;
	void *both[] = {((struct box *)context)->line, &line_is};

	box_call(context, get_state, both);
	return strstr(line_is.problem, "rejected this member's certificate");
}

/* A box of another pair, or a probe: it refuses this box before it has shown who it is. */
static void test_who_calls_the_wrong_box_says_nothing_of_the_other(void **state)
{
	struct scene *scene = *state;
	struct pair_keys others;

	rig_until(are_linked, scene, "no session");
	box_stop(&scene->boxes[0]);
	pair_keys_make(&others);
	box_start(&scene->boxes[0], &others, 0, 0, &scene->cables[0].port, 1);
	rig_until(is_called, &scene->boxes[1], "nobody has called");
	assert_int_equal(atomic_load(&scene->boxes[1].unknowns), 0);
	pair_keys_free(&others);
}

static void test_another_version_is_refused_in_words(void **state)
{
	struct scene *scene = *state;
	struct line_state line_is;
	void *both[2];

	rig_until(are_linked, scene, "no session");
	box_stop(&scene->boxes[0]);
	scene->boxes[0].version = 99;
	start(scene, 0);
	rig_until(are_silent, scene, "the box that left was not noticed");
	both[0] = scene->boxes[1].line;
	both[1] = &line_is;
	box_call(&scene->boxes[1], get_state, both);
	assert_int_equal(line_is.session, 0);
	assert_non_null(strstr(line_is.problem, "too new"));
	assert_int_equal(atomic_load(&scene->boxes[0].links), 0);
}

static bool is_refused(void *context)
{
	const struct box *twin = context;

	return atomic_load(&twin->twins[1]);
}

/* A disk was copied as an image, and both machines run. */
static void test_of_two_that_are_one_box_the_first_stays(void **state)
{
	struct scene *scene = *state;
	struct box twin = {.beat_ms = SOON_MS};
	unsigned links;

	rig_until(are_linked, scene, "no session");
	links = atomic_load(&scene->boxes[1].links);
	box_start(&twin, &scene->keys, 0, 0, &scene->port, 1);
	rig_until(is_refused, &twin, "two machines are one box");
	assert_int_equal(atomic_load(&twin.links), 0);
	assert_int_equal(atomic_load(&scene->boxes[1].links), links);
	assert_true(atomic_load(&scene->boxes[1].twins[0]) > 0);
	assert_int_equal(atomic_load(&scene->boxes[0].twins[1]), 0);
	box_stop(&scene->boxes[0]);
	box_stop(&twin);
	start(scene, 0); /* another life of the right one */
	rig_until(are_linked, scene, "no session afterwards");
}

static void test_a_port_that_is_taken_is_named(void **state)
{
	struct scene *scene = *state;
	struct box box = {0};

	box_start(&box, &scene->keys, 1, scene->port, NULL, 0);
	assert_null(box.line);
	assert_non_null(strstr(box.problem, "end the other program"));
	box_stop(&box);
}

/* It was given another one: then it may still serve alone. */
static void test_an_address_that_is_gone_is_named(void **state)
{
	struct scene *scene = *state;
	struct box box = {.host = "192.0.2.1"}; /* nobody has it */
	struct line_state line_is;
	void *both[2] = {NULL, &line_is};

	box_start(&box, &scene->keys, 1, scene->port, NULL, 0);
	assert_non_null(box.line);
	both[0] = box.line;
	box_call(&box, get_state, both);
	assert_non_null(strstr(line_is.problem, "192.0.2.1"));
	assert_non_null(strstr(line_is.problem, "does not have the address"));
	box_stop(&box);
}

static void test_a_box_is_no_pair_with_itself(void **state)
{
	struct pair_keys keys;
	struct box box = {0};

	(void)state;
	pair_keys_make(&keys);
	memcpy(keys.fingerprint[1], keys.fingerprint[0], BOX_FINGERPRINT_BYTES);
	box_start(&box, &keys, 0, 0, NULL, 0);
	assert_null(box.line);
	assert_non_null(strstr(box.problem, "itself"));
	box_stop(&box);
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
		IN_SCENE(test_a_long_message_on_a_slow_line_is_no_silence),
		IN_SCENE(test_a_disk_that_hangs_is_silence_at_both),
		QUICKLY(test_a_wrong_key_is_refused_in_words),
		QUICKLY(test_who_calls_the_wrong_box_says_nothing_of_the_other),
		QUICKLY(test_another_version_is_refused_in_words),
		QUICKLY(test_of_two_that_are_one_box_the_first_stays),
		IN_SCENE(test_a_port_that_is_taken_is_named),
		IN_SCENE(test_an_address_that_is_gone_is_named),
		cmocka_unit_test(test_a_box_is_no_pair_with_itself),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
