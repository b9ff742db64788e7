/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_begin.c - when an incarnation begins, and one that is broken off while it does. */
#include "sync/core/engine/internal.h"
#include "tests/unit/engine/engine_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define FOLDER "/registry/example.com/widgets/default/"
#define KEY FOLDER "w"
#define WIDGET(text)                                                                               \
	"{\"apiVersion\":\"example.com/v1\",\"kind\":\"Widget\",\"metadata\":{\"name\":\"w\","     \
	"\"namespace\":\"default\",\"uid\":\"" text "\"},\"spec\":{\"text\":\"" text "\"}}\n"
#define WRITES 3

struct watermark_copy {
	uint8_t bytes[sizeof(((struct rig_site *)NULL)->watermark)];
	size_t size;
};

static struct watermark_copy take_watermark(const struct rig_site *site)
{
	struct watermark_copy copy = {.size = site->watermark_bytes};

	memcpy(copy.bytes, site->watermark, copy.size);
	return copy;
}

static void write_some(struct rig_site *site, const char *value)
{
	char key[sizeof(FOLDER) + 8];

	for (int i = 0; i < WRITES; i++) {
		snprintf(key, sizeof(key), FOLDER "w%d", i);
		rig_put(site, key, value);
	}
}

/* The machine of site 1 is set back, and gives out dots that the hub knows otherwise; the hub says
 * so, and an incarnation begins below them.  The engine stops before its rows are told anew. */
static void begin_and_break_off(struct engine_rig *rig, struct watermark_copy *ret_before)
{
	struct rig_site *site = &rig->sites[1];
	char folder[sizeof(site->dir) + 8];

	rig_new(rig, 2, true);
	snprintf(folder, sizeof(folder), "%s.saved", site->dir);
	rig_connect(rig, 0, 1);
	rig_put(site, KEY, WIDGET("common"));
	rig_settle(rig);
	rig_disconnect(rig, 0, 1);
	rig_stop(site);
	rig_copy_folder(site->dir, folder);
	rig_start(site);
	rig_connect(rig, 0, 1);
	write_some(site, WIDGET("first"));
	rig_settle(rig);
	rig_disconnect(rig, 0, 1);
	rig_stop(site);
	rig_copy_folder(folder, site->dir);
	rig_start(site);
	rig_remove_folder(folder);
	write_some(site, WIDGET("second"));
	*ret_before = take_watermark(site);
	site->breaks_off = true;
	rig_connect(rig, 0, 1);
	while (site->breaks_off)
		assert_true(rig_step(rig));
	assert_int_not_equal(site->engine->heal.old.incarnation, 0);
	rig_disconnect(rig, 0, 1);
	rig_stop(site);
}

static void expect_both(struct engine_rig *rig)
{
	struct rig_site *site = &rig->sites[1];

	rig_connect(rig, 0, 1);
	rig_settle(rig);
	rig_expect_equal(rig);
	assert_string_equal(rig_get(site, KEY), WIDGET("common"));
	for (int i = 0; i < WRITES; i++) {
		char key[sizeof(FOLDER) + 8];

		snprintf(key, sizeof(key), FOLDER "w%d", i);
		assert_non_null(rig_get(site, key));
	}
	rig_free(rig);
}

/* The file names the incarnation before: it was the next thing to be written. */
static void test_a_watermark_that_is_one_incarnation_late_is_no_reason_for_another(void **state)
{
	struct watermark_copy before;
	struct engine_rig rig;
	unsigned begun;

	(void)state;
	begin_and_break_off(&rig, &before);
	memcpy(rig.sites[1].watermark, before.bytes, before.size);
	rig.sites[1].watermark_bytes = before.size;
	begun = rig.sites[1].notices[NOTICE_INCARNATION];
	rig_start(&rig.sites[1]);
	assert_int_equal(rig.sites[1].notices[NOTICE_INCARNATION], begun);
	expect_both(&rig);
}

/* The next one tells the rows anew that the first had not come to. */
static void test_an_incarnation_leaves_its_rows_to_the_next(void **state)
{
	struct watermark_copy before;
	struct engine_rig rig;
	unsigned begun;

	(void)state;
	begin_and_break_off(&rig, &before);
	rig.sites[1].watermark_bytes = 0;
	begun = rig.sites[1].notices[NOTICE_INCARNATION];
	rig_start(&rig.sites[1]);
	assert_true(rig.sites[1].notices[NOTICE_INCARNATION] > begun);
	expect_both(&rig);
}

/* --- a disk that has no room for the incarnation ---------------------------------------------- */

/* The engine dies, and the server serves on. */
static void start_without_room(struct rig_site *site, bool at_the_commit)
{
	rig_open_engine(site);
	site->takes_back = at_the_commit;
	site->refused = !at_the_commit;
	(void)engine_start(site->engine);
	rig_step(site->rig);
	assert_true(engine_is_dead(site->engine));
}

static void test_nothing_is_stamped_by_an_identity_that_was_refused(void **state)
{
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[1];

	(void)state;
	rig_new(&rig, 2, true);
	rig_stop(site);
	rig_remove_folder(site->dir);
	start_without_room(site, true);
	rig_put(site, KEY, WIDGET("common"));
	write_some(site, WIDGET("first"));
	rig_stop(site);
	rig_start(site);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_delete(&rig.sites[0], FOLDER "w0"); /* goes only if the hub's vector has its dot */
	rig_settle(&rig);
	assert_null(rig_get(site, FOLDER "w0"));
	rig_disconnect(&rig, 0, 1);
	write_some(site, WIDGET("second"));
	expect_both(&rig);
}

/* An old database on another disk gives out revisions that site 0 knows otherwise.  Site 2, which
 * it meets first, cannot tell. */
static void test_what_is_written_in_doubt_is_told_anew(void **state)
{
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[1];
	char folder[sizeof(site->dir) + 8];

	(void)state;
	for (int at_the_commit = 0; at_the_commit < 2; at_the_commit++) {
		rig_new(&rig, 3, false);
		snprintf(folder, sizeof(folder), "%s.saved", site->dir);
		rig_put(site, KEY, WIDGET("common"));
		rig_stop(site);
		rig_copy_folder(site->dir, folder);
		rig_start(site);
		rig_connect(&rig, 0, 1);
		for (int i = 0; i < WRITES; i++)
			rig_put(site, FOLDER "forgotten", WIDGET("first"));
		rig_settle(&rig);
		rig_disconnect(&rig, 0, 1);
		rig_stop(site);
		rig_copy_folder(folder, site->dir);
		rig_remove_folder(folder);
		site->disk[0]++;
		start_without_room(site, at_the_commit);
		write_some(site, WIDGET("second"));
		rig_stop(site);
		rig_start(site);
		rig_connect(&rig, 1, 2);
		rig_settle(&rig);
		rig_connect(&rig, 0, 2);
		rig_settle(&rig);
		assert_non_null(rig_get(site, FOLDER "forgotten"));
		expect_both(&rig);
	}
}

/* --- a site that is set back, watermark and all, while a copy of it runs ---------------------- */

enum { HUB, SITE, COPY };

struct image {
	char folder[sizeof(((struct rig_site *)NULL)->dir) + 8];
	struct watermark_copy watermark;
};

static void take_image(struct rig_site *site, const char *name, struct image *ret_image)
{
	snprintf(ret_image->folder, sizeof(ret_image->folder), "%s.%s", site->dir, name);
	rig_stop(site);
	rig_copy_folder(site->dir, ret_image->folder);
	ret_image->watermark = take_watermark(site);
	rig_start(site);
}

static void put_image(const struct image *image, struct rig_site *site)
{
	rig_stop(site);
	rig_copy_folder(image->folder, site->dir);
	memcpy(site->watermark, image->watermark.bytes, image->watermark.size);
	site->watermark_bytes = image->watermark.size;
	rig_start(site);
	rig_remove_folder(image->folder);
}

/* Since the image was taken the site has written a key, of which the hub has not heard, and was
 * copied.  The copy goes on, so that its newest row is no row of the site. */
static void write_and_copy(struct engine_rig *rig, struct image *ret_before)
{
	struct image now;

	rig_new(rig, 3, true);
	rig_connect(rig, HUB, SITE);
	rig_settle(rig);
	rig_disconnect(rig, HUB, SITE);
	take_image(&rig->sites[SITE], "before", ret_before);
	rig_put(&rig->sites[SITE], FOLDER "a", WIDGET("first"));
	take_image(&rig->sites[SITE], "now", &now);
	put_image(&now, &rig->sites[COPY]);
	rig_put(&rig->sites[COPY], FOLDER "c", WIDGET("copy"));
}

/* Its next write has the revision of the one that it has forgotten, and that the hub has from the
 * copy. */
static void set_back_and_meet(struct engine_rig *rig, const struct image *before)
{
	struct rig_site *site = &rig->sites[SITE];

	assert_non_null(rig_get(&rig->sites[HUB], FOLDER "a"));
	put_image(before, site);
	assert_int_equal(site->notices[NOTICE_INCARNATION], 0);
	rig_put(site, FOLDER "b", WIDGET("second"));
	rig_connect(rig, HUB, SITE);
	rig_settle(rig);
	for (size_t i = HUB; i <= SITE; i++) {
		assert_non_null(rig_get(&rig->sites[i], FOLDER "a"));
		assert_non_null(rig_get(&rig->sites[i], FOLDER "b"));
	}
	rig_expect_equal(rig);
	rig_free(rig);
}

static void test_no_dot_is_given_out_that_a_copy_has_told(void **state)
{
	struct engine_rig rig;
	struct image before;

	(void)state;
	write_and_copy(&rig, &before);
	rig_connect(&rig, HUB, COPY);
	rig_settle(&rig);
	set_back_and_meet(&rig, &before);
}

static bool lose_windows_of_the_site(struct rig_link *link, struct bytes message)
{
	struct message decoded;
	struct arena arena;
	bool is_window;

	arena_init(&arena, MESSAGE_ARENA_BYTES_MAX + MIB);
	assert_int_equal(message_decode(message, &arena, &decoded), ERR_OK);
	is_window = decoded.kind == MESSAGE_WINDOW;
	message_fini(&decoded);
	arena_fini(&arena);
	return is_window && link->from->number == SITE;
}

static void step_on(struct engine_rig *rig)
{
	while (rig_step(rig))
		;
}

/* The hub has told the two apart, and knows no incarnation that the site has forgotten. */
static void test_nor_one_that_a_site_has_told_which_was_a_copy(void **state)
{
	struct engine_rig rig;
	struct image before;

	(void)state;
	write_and_copy(&rig, &before);
	rig.spy = lose_windows_of_the_site;
	rig_connect(&rig, HUB, SITE);
	step_on(&rig);
	rig_connect(&rig, HUB, COPY);
	step_on(&rig);
	rig_disconnect(&rig, HUB, SITE);
	rig.spy = NULL;
	rig_settle(&rig);
	set_back_and_meet(&rig, &before);
}

/* --- one site in two boxes, which have it in turns -------------------------------------------- */

#define PAIR 77

static void be_a_box(struct rig_site *site, uint64_t turn)
{
	rig_stop(site);
	site->config.run = PAIR;
	site->config.turn = turn;
	rig_start(site);
}

/* Site 1 is the first box, linked to hub 0 and gone without a word; site 2 has all that it had. */
static void set_up(struct engine_rig *rig, uint64_t first, uint64_t second, bool hands_over)
{
	struct rig_site *one = &rig->sites[1], *other = &rig->sites[2];

	rig_new(rig, 3, true);
	be_a_box(one, first);
	rig_connect(rig, 0, 1);
	rig_put(one, FOLDER "a", WIDGET("first"));
	rig_settle(rig);
	rig_vanish(rig, 1, 0);
	rig_stop(one);
	rig_stop(other);
	rig_copy_folder(one->dir, other->dir);
	other->config.run = PAIR;
	other->config.turn = second;
	other->config.is_handed_over = hands_over;
	other->watermark_bytes = 0; /* it never had the site */
	rig_start(other);
}

static void test_who_takes_over_is_welcome_at_once(void **state)
{
	struct engine_rig rig;
	struct rig_site *other = &rig.sites[2];

	(void)state;
	set_up(&rig, 1, 2, true);
	rig_put(other, FOLDER "b", WIDGET("second"));
	rig_connect(&rig, 0, 2);
	for (int i = 0; i < 20; i++) /* the old link is still there */
		rig_step(&rig);
	assert_non_null(rig_get(&rig.sites[0], FOLDER "b"));
	assert_int_equal(other->notices[NOTICE_INCARNATION], 0);
	rig_disconnect(&rig, 0, 1);
	rig_settle(&rig);
	rig_expect_same(&rig.sites[0], other);
	rig_free(&rig);
}

static void test_who_led_before_has_no_say(void **state)
{
	struct engine_rig rig;

	(void)state;
	set_up(&rig, 2, 1, true);
	rig_put(&rig.sites[2], FOLDER "b", WIDGET("second"));
	rig_connect(&rig, 0, 2);
	for (int i = 0; i < 20; i++)
		rig_step(&rig);
	assert_null(rig_get(&rig.sites[0], FOLDER "b"));
	assert_int_equal(rig.sites[2].notices[NOTICE_INCARNATION], 0);
	rig_disconnect(&rig, 0, 1);
	rig_free(&rig);
}

/* Where nobody says that the history came whole, a disk of another's is a copy. */
static void test_without_a_word_it_is_a_copy(void **state)
{
	struct engine_rig rig;

	(void)state;
	set_up(&rig, 1, 2, false);
	assert_true(rig.sites[2].notices[NOTICE_INCARNATION] > 0);
	rig_disconnect(&rig, 0, 1);
	rig_free(&rig);
}

static bool always(void)
{
	return true;
}

/* Member 2 has sent a write to the hub.  Member 1 lacks it, and has jumped over its revision. */
static void promote_unfenced(struct engine_rig *rig)
{
	struct rig_site *promoted = &rig->sites[1];

	set_up(rig, 1, 2, true);
	rig_disconnect(rig, 0, 1);
	rig_put(&rig->sites[2], FOLDER "b", WIDGET("second"));
	rig_connect(rig, 0, 2);
	rig_settle(rig);
	rig_disconnect(rig, 0, 2);
	rig_start(promoted);
	promoted->engine->config.host.are_writes_blocked = always;
	rig_do(promoted, &(struct op){.kind = OP_JUMP, .in.jump.revision = 1 << 28});
}

static void expect_writes_of_both_members(struct engine_rig *rig)
{
	rig->sites[1].watermark_bytes = 0;
	be_a_box(&rig->sites[1], 3);
	rig_connect(rig, 0, 1);
	rig_settle(rig);
	assert_non_null(rig_get(&rig->sites[0], FOLDER "a"));
	assert_non_null(rig_get(&rig->sites[0], FOLDER "b"));
	rig_expect_same(&rig->sites[0], &rig->sites[1]);
	rig_free(rig);
}

static void test_a_local_write_after_a_promotion_claims_no_skipped_revision(void **state)
{
	struct engine_rig rig;

	(void)state;
	promote_unfenced(&rig);
	rig_put(&rig.sites[1], "/registry/masterleases/a", "not replicated");
	rig_delete(&rig.sites[1], "/registry/masterleases/a");
	expect_writes_of_both_members(&rig);
}

/* Like the fold in upkeep.c, once the sweep has reached the jump. */
static enum err fold_at_head(struct job *job, struct space_apply *apply)
{
	return clock_put_base(apply, &job->engine->clock, GROUP_CORE, space_revision(apply) - 1,
			      NULL);
}

static void test_an_old_engine_claims_no_skipped_revision(void **state)
{
	const struct job_steps steps = {.run = fold_at_head};
	struct engine_rig rig;

	(void)state;
	promote_unfenced(&rig);
	job_add(job_new(rig.sites[1].engine, &steps, sizeof(struct job)));
	expect_writes_of_both_members(&rig);
}

static void test_an_engine_stops_while_its_writes_are_blocked(void **state)
{
	struct engine_rig rig;

	(void)state;
	rig_new_twin(&rig, 1, 1);
	rig.sites[1].engine->config.host.are_writes_blocked = always;
	rig_stop(&rig.sites[1]); /* asserts that it has stopped */
	rig_free(&rig);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_who_takes_over_is_welcome_at_once),
		cmocka_unit_test(test_who_led_before_has_no_say),
		cmocka_unit_test(test_without_a_word_it_is_a_copy),
		cmocka_unit_test(test_a_local_write_after_a_promotion_claims_no_skipped_revision),
		cmocka_unit_test(test_an_old_engine_claims_no_skipped_revision),
		cmocka_unit_test(test_an_engine_stops_while_its_writes_are_blocked),
		cmocka_unit_test(
			test_a_watermark_that_is_one_incarnation_late_is_no_reason_for_another),
		cmocka_unit_test(test_an_incarnation_leaves_its_rows_to_the_next),
		cmocka_unit_test(test_nothing_is_stamped_by_an_identity_that_was_refused),
		cmocka_unit_test(test_what_is_written_in_doubt_is_told_anew),
		cmocka_unit_test(test_no_dot_is_given_out_that_a_copy_has_told),
		cmocka_unit_test(test_nor_one_that_a_site_has_told_which_was_a_copy),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
