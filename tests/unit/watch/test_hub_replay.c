/* SPDX-License-Identifier: Apache-2.0 */
/* The hub over a store that repeats another's groups: no events are made for nobody, and a watcher
 * that comes in the middle of such a group misses none. */
#include "tests/lib/store_rig.h"

#include "shim/watch/hub.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define ROWS 3
#define WATCHES 3
#define HEARD_MAX 16

struct scene {
	struct rig rig; /* its store has no thread */
	struct hub *hub;
	struct hub_stream *stream;
	struct store_group group;
	size_t batch_count;		    /* of the latest commit */
	char heard[WATCHES][HEARD_MAX + 1]; /* by watch id: a digit for each revision */
};

static void on_commit(void *context, const struct store_commit *commit)
{
	struct scene *scene = context;

	scene->batch_count = commit->batch_count;
	hub_on_commit(scene->hub, commit);
}

static bool is_watched(void *context)
{
	struct scene *scene = context;

	return hub_is_watched(scene->hub);
}

static void on_ready(void *context)
{
	(void)context;
}

static void on_done(struct op *op)
{
	(void)op;
}

static int set_up(void **state)
{
	struct scene *scene = calloc(1, sizeof(*scene));
	char problem[STORE_PROBLEM_BYTES];

	assert_non_null(scene);
	rig_open(&scene->rig);
	rig_down(&scene->rig);
	scene->rig.config.listener = (struct store_listener){
		.on_commit = on_commit, .is_watched = is_watched, .context = scene};
	assert_int_equal(store_open(&scene->rig.config, &scene->rig.store, problem), ERR_OK);
	assert_int_equal(store_reader_new(scene->rig.store, &scene->rig.reader), ERR_OK);
	assert_int_equal(hub_new(scene->rig.store, &scene->hub), ERR_OK);
	assert_int_equal(hub_stream_open(scene->hub, on_ready, NULL, &scene->stream), ERR_OK);
	*state = scene;
	return 0;
}

static int tear_down(void **state)
{
	struct scene *scene = *state;

	hub_stream_close(scene->stream);
	rig_close(&scene->rig);
	hub_free(scene->hub);
	free(scene);
	return 0;
}

static void watch(struct scene *scene, int64_t start_revision)
{
	struct watch_spec spec = {.key = BYTES_LITERAL("a"), .start_revision = start_revision};

	assert_int_equal(hub_watch(scene->stream, &spec), ERR_OK);
}

static void hear_all(struct scene *scene)
{
	struct hub_item item;

	for (bool more_now = true; more_now;) {
		if (hub_stream_next(scene->stream, scene->rig.reader, &item, &more_now))
			continue;
		for (size_t i = 0; item.kind == HUB_EVENTS && i < item.match_count; i++) {
			char *heard = scene->heard[item.watch_id];

			assert_true(strlen(heard) < HEARD_MAX);
			heard[strlen(heard)] =
				(char)('0' + event_batch_revision(item.matches[i].batch));
		}
		hub_item_done(&item);
	}
}

static void row_of_a(const struct store_group *group, size_t index, struct log_row *ret_row)
{
	*ret_row = (struct log_row){.revision = group->before + 1 + (int64_t)index,
				    .key = BYTES_LITERAL("a"),
				    .value = BYTES_LITERAL("v")};
}

static void run(struct scene *scene, struct op *op)
{
	op->on_done = on_done;
	assert_int_equal(store_submit(scene->rig.store, op), ERR_OK);
	assert_int_equal(store_turn(scene->rig.store), ERR_OK);
	assert_int_equal(op->err, ERR_OK);
	assert_int_equal(hub_published(scene->hub), store_head(scene->rig.store));
}

static void replay(struct scene *scene, enum err (*go_on)(const struct store_group *group))
{
	int64_t head = store_head(scene->rig.store);

	scene->group = (struct store_group){.before = head,
					    .head = head + ROWS,
					    .row_count = ROWS,
					    .row = row_of_a,
					    .rows = scene,
					    .go_on = go_on,
					    .compacted = NEVER_COMPACTED};
	run(scene, &(struct op){.kind = OP_REPLAY, .in.replay = &scene->group});
}

static void test_events_are_made_only_for_somebody(void **state)
{
	struct scene *scene = *state;

	replay(scene, NULL);
	assert_int_equal(scene->batch_count, 0);
	run(scene, &(struct op){.kind = OP_PUT, .in.put.key = BYTES_LITERAL("a")});
	assert_int_equal(scene->batch_count, 1);
	watch(scene, 0);
	replay(scene, NULL);
	assert_int_equal(scene->batch_count, ROWS);
	hear_all(scene);
	assert_string_equal(scene->heard[0], "678");
}

/* From now, from the middle of the group, and from behind it. */
static enum err watchers_come(const struct store_group *group)
{
	struct scene *scene = (struct scene *)(uintptr_t)group->rows;

	watch(scene, 0);
	watch(scene, group->head);
	watch(scene, group->head + 2);
	scene->group.go_on = NULL;
	return ERR_OK;
}

static void test_who_comes_in_the_middle_misses_nothing(void **state)
{
	struct scene *scene = *state;

	replay(scene, watchers_come);
	assert_int_equal(scene->batch_count, 0);
	replay(scene, NULL);
	hear_all(scene);
	assert_string_equal(scene->heard[0], "234567");
	assert_string_equal(scene->heard[1], "4567");
	assert_string_equal(scene->heard[2], "67");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_events_are_made_only_for_somebody),
		TEST(test_who_comes_in_the_middle_misses_nothing),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
