/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_faults.c - what the simulator found (docs/internals/simulator.md), on the engine
 * itself. */
#include "sync/core/engine/internal.h"
#include "tests/unit/engine/engine_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define KEY "/registry/example.com/widgets/default/w"
#define OTHER_KEY "/registry/example.com/widgets/default/other"
#define WIDGET                                                                                     \
	"{\"apiVersion\":\"example.com/v1\",\"kind\":\"Widget\",\"metadata\":{\"name\":\"w\","     \
	"\"namespace\":\"default\",\"uid\":\"u\"},\"spec\":{\"text\":\"-\"}}\n"

/* A vector that grows without a row is told on when the jobs are done, also where the next job
 * began at once: a restart names revisions up to the head in both groups, which are two windows. */
static void test_what_a_vector_gains_during_a_job_is_told_on(void **state)
{
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 3, false);
	rig_connect(&rig, 0, 1);
	rig_connect(&rig, 1, 2);
	rig_put(&rig.sites[0], KEY, WIDGET);
	rig_settle(&rig);
	rig_disconnect(&rig, 0, 1);
	rig_stop(&rig.sites[0]);
	rig_start(&rig.sites[0]);
	rig.is_slow = true;
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_expect_equal_vectors(&rig);
	rig_free(&rig);
}

#define LEASE_KEY "/registry/leases/kube-system/l"
#define LEASES 40

/* After a start a vector names every revision up to the head.  Where nothing travelled there is
 * nothing to tell of each, however little is read at a time. */
static void test_rows_that_stay_cost_no_windows(void **state)
{
	struct engine_rig rig;
	struct rig_site *site;
	struct peer_status status;

	(void)state;
	rig_new(&rig, 2, true);
	site = &rig.sites[1];
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_disconnect(&rig, 0, 1);
	for (int i = 0; i < LEASES; i++)
		rig_put(site, LEASE_KEY, WIDGET);
	rig_stop(site);
	site->config.window_bytes = 1;
	rig_start(site);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_expect_equal_vectors(&rig);
	engine_peer_status(rig.links[rig.link_count - 1].peer, &status);
	assert_in_range(status.windows_sent, 1, 4);
	rig_free(&rig);
}

/* --- big values ------------------------------------------------------------------------------- */

/* Each of two values fits into a message, and both do not. */
static void test_a_page_takes_what_a_message_can_hold(void **state)
{
	size_t sizes[] = {200 * KIB, MESSAGE_BYTES_MAX - 100 * KIB};
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 2, true);
	for (size_t i = 0; i < 2; i++) {
		char *text = calloc(1, sizes[i] + 1);

		assert_non_null(text);
		memset(text, 'a', sizes[i]);
		rig_put(&rig.sites[0], i ? KEY : OTHER_KEY, text); /* in this order */
		free(text);
	}
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_expect_equal(&rig);
	rig_free(&rig);
}

#define APART_BYTES (3 * MIB / 2) /* as much as a request takes */

static void put_much(struct rig_site *site, const char *key, size_t size)
{
	char *text = calloc(1, size + 1);

	assert_non_null(text);
	for (size_t i = 0; i < size; i++)
		text[i] = (char)('a' + (i * i + i / 7 + site->number) % 26);
	rig_put(site, key, text);
	free(text);
}

/* Each value fits into a message, and what is known of the key, all three, does not. */
static void test_what_three_sites_wrote_apart_comes_in_segments(void **state)
{
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 4, true);
	for (size_t i = 1; i < 4; i++)
		put_much(&rig.sites[i], KEY, APART_BYTES);
	for (size_t i = 1; i < 4; i++)
		rig_connect(&rig, 0, i);
	rig_settle(&rig);
	rig_put(&rig.sites[1], OTHER_KEY, WIDGET);
	rig_settle(&rig);
	rig_expect_equal(&rig);
	rig_expect_equal_vectors(&rig);
	rig_free(&rig);
}

/* --- room ------------------------------------------------------------------------------------- */

#define QUOTA_BYTES (2 * MIB)
#define BIG_BYTES (64 * KIB)

static void put_big(struct rig_site *site, unsigned number)
{
	static char value[BIG_BYTES + 1];

	for (size_t i = 0; i < BIG_BYTES; i++)
		value[i] = (char)('a' + (i * i + i / 7 + number) % 26);
	rig_put(site, KEY, value);
}

/* A hub that is away for long does not fill the site's database with rows that it has not read:
 * when it comes back states are compared. */
static void test_a_peer_that_is_away_does_not_use_up_the_quota(void **state)
{
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[1];

	(void)state;
	rig_new(&rig, 2, true);
	rig_stop(site);
	site->quota_bytes = QUOTA_BYTES;
	rig_start(site);
	rig_connect(&rig, 0, 1);
	put_big(site, 0);
	rig_settle(&rig);
	rig_disconnect(&rig, 0, 1);
	for (unsigned i = 1; i <= 4 * QUOTA_BYTES / BIG_BYTES; i++) {
		put_big(site, i);
		assert_int_equal(store_quota_check(site->store, BIG_BYTES), ERR_OK);
		engine_tick(site->engine);
		if (i % 4 == 0)
			rig_compact(site);
	}
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_expect_equal(&rig);
	rig_free(&rig);
}

/* --- a session_open that comes twice ---------------------------------------------------------- */

static enum message_kind kind_of(struct bytes bytes)
{
	struct message message;
	struct arena arena;
	enum message_kind kind;

	arena_init(&arena, MESSAGE_ARENA_BYTES_MAX + MIB);
	assert_int_equal(message_decode(bytes, &arena, &message), ERR_OK);
	kind = message.kind;
	message_fini(&message);
	arena_fini(&arena);
	return kind;
}

/* Site 1 writes after it has pinned what site 0 compares with; then the opening comes again. */
static bool open_again(struct rig_link *link, struct bytes message)
{
	static uint8_t kept[256];
	static size_t kept_bytes;

	if (link->from->number || link->to->number != 1)
		return false;
	if (kind_of(message) == MESSAGE_SESSION_OPEN && !kept_bytes) {
		assert_true(message.size <= sizeof(kept));
		memcpy(kept, message.data, message.size);
		kept_bytes = message.size;
	} else if (kind_of(message) == MESSAGE_SESSION_FETCH) {
		rig_put(link->to, KEY, WIDGET " ");
		rig_deliver(link, bytes_of(kept, kept_bytes));
		link->from->rig->spy = NULL;
	}
	return false;
}

/* What a page brings is of the moment whose vector is taken over with it: else site 0 deletes what
 * its vector has not, and site 2 gives it back. */
static void test_a_comparison_sees_one_moment(void **state)
{
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 3, false);
	rig_put(&rig.sites[1], KEY, WIDGET);
	rig.spy = open_again;
	rig_connect(&rig, 0, 1);
	while (!rig.sites[0].notices[NOTICE_SESSION_DONE])
		rig_step(&rig);
	rig_disconnect(&rig, 0, 1);
	assert_null(rig.spy);
	rig_connect(&rig, 1, 2);
	rig_settle(&rig);
	rig_disconnect(&rig, 1, 2);
	rig_delete(&rig.sites[0], KEY);
	rig_connect(&rig, 0, 2);
	rig_settle(&rig);
	assert_null(rig_get(&rig.sites[0], KEY));
	assert_null(rig_get(&rig.sites[2], KEY));
	rig_free(&rig);
}

/* --- a whole vector for entries that came before --------------------------------------------- */

#define WIDGET_OF(text)                                                                            \
	"{\"apiVersion\":\"example.com/v1\",\"kind\":\"Widget\",\"metadata\":{\"name\":\"w\","     \
	"\"namespace\":\"default\",\"uid\":\"u\"},\"spec\":{\"text\":\"" text "\"}}\n"

static bool lose_windows_of_the_hub(struct rig_link *link, struct bytes message)
{
	return !link->from->number && kind_of(message) == MESSAGE_WINDOW;
}

/* As from the hub. */
static void ask_for_windows_from(struct engine_rig *rig, int64_t cursor)
{
	struct message message = {.kind = MESSAGE_RETRY};
	struct buffer buffer = BUFFER_INIT(KIB);

	message.as.retry = (struct retry){GROUP_CORE, RETRY_OUT_OF_ORDER, cursor};
	assert_int_equal(message_encode(&message, &buffer), ERR_OK);
	rig_deliver(&rig->links[0], buffer_bytes(&buffer));
	buffer_fini(&buffer);
}

/* A comparison ends without a row of its own, so that the leaf's vector grows at a revision which
 * the hub has; then the leaf tells again what is up to there.  The next window builds on that. */
static void test_a_delta_builds_on_the_window_before_it(void **state)
{
	struct engine_rig rig;
	struct rig_site *hub = &rig.sites[0], *leaf = &rig.sites[1];

	(void)state;
	rig_new(&rig, 2, true);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig.spy = lose_windows_of_the_hub;
	rig_put(hub, KEY, WIDGET);
	rig_put(leaf, OTHER_KEY, WIDGET); /* the acknowledgement says what the hub has */
	while (rig_step(&rig))
		;
	engine_compare(leaf->engine, rig.links[1].peer);
	while (rig_step(&rig))
		;
	assert_string_equal(rig_get(leaf, KEY), WIDGET);
	ask_for_windows_from(&rig, store_head(leaf->store) - 1);
	rig_put(leaf, KEY, WIDGET_OF("more"));
	while (rig_step(&rig))
		;
	assert_string_equal(rig_get(hub, KEY), WIDGET_OF("more"));
	rig.spy = NULL;
	rig_settle(&rig);
	rig_expect_equal(&rig);
	rig_free(&rig);
}

/* --- copies, and machines that are set back --------------------------------------------------- */

#define WIDGET_ANEW                                                                                \
	"{\"apiVersion\":\"example.com/v1\",\"kind\":\"Widget\",\"metadata\":{\"name\":\"w\","     \
	"\"namespace\":\"default\",\"uid\":\"v\"},\"spec\":{\"text\":\"-\"}}\n"

/* The page is delivered, and then the link is gone. */
static bool break_off(struct rig_link *link, struct bytes message, size_t asker,
		      void (*deliver)(struct rig_link *link, struct bytes message))
{
	struct engine_rig *rig = link->from->rig;

	if (link->to->number != asker || kind_of(message) != MESSAGE_SESSION_PAGE)
		return false;
	rig->spy = NULL;
	deliver(link, message);
	rig_disconnect(rig, link->from->number, link->to->number);
	return true;
}

#define THIRD_KEY "/registry/example.com/widgets/default/third"

#define WIDGET_CHANGED                                                                             \
	"{\"apiVersion\":\"example.com/v1\",\"kind\":\"Widget\",\"metadata\":{\"name\":\"w\","     \
	"\"namespace\":\"default\",\"uid\":\"u\"},\"spec\":{\"text\":\"+\"}}\n"

/* Site 1 doubts more of its history than it need, and tells an object anew into which site 0 has
 * written.  That value goes along: site 0 knows it as part of the object under its old name, and
 * would take it for superseded under the new one. */
static void test_what_others_wrote_is_told_anew_with_its_object(void **state)
{
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[1];
	int64_t common;

	(void)state;
	rig_new(&rig, 2, false);
	rig_connect(&rig, 0, 1);
	rig_put(site, OTHER_KEY, WIDGET);
	rig_settle(&rig);
	common = store_head(site->store);
	rig_put(site, KEY, WIDGET);
	rig_settle(&rig);
	rig_put(&rig.sites[0], KEY, WIDGET_CHANGED);
	rig_settle(&rig);
	rig_disconnect(&rig, 0, 1);
	heal_begin(site->engine, common, store_head(site->store), "in doubt");
	rig_settle(&rig);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	for (size_t i = 0; i < 2; i++) {
		assert_non_null(rig_get(&rig.sites[i], KEY));
		assert_string_equal(rig_get(&rig.sites[i], KEY), WIDGET_CHANGED);
	}
	rig_expect_equal(&rig);
	rig_free(&rig);
}

static void answered(struct op *op)
{
	assert_int_equal(op->err, ERR_OK);
}

/* What the writer has, or others have to agree to, is not in the head: clients hold tokens that
 * name it by the site's former name. */
static void test_a_write_under_way_keeps_its_name(void **state)
{
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[0];
	struct op put = {
		.kind = OP_PUT,
		.on_done = answered,
		.in.put = {.key = BYTES_LITERAL(KEY), .value = BYTES_LITERAL(WIDGET)},
	};
	struct vector vector;
	struct dot dot;

	(void)state;
	rig_new(&rig, 1, false);
	dot = (struct dot){engine_self(site->engine), store_head(site->store) + 1};
	assert_int_equal(store_submit(site->store, &put), ERR_OK);
	heal_begin(site->engine, COMMON_ALL, 0, heal_is_copy);
	rig_settle(&rig);
	assert_true(engine_is_ready(site->engine));
	assert_int_not_equal(engine_self(site->engine).incarnation, dot.actor.incarnation);
	assert_int_equal(engine_vector(site->engine, GROUP_CORE, &vector), ERR_OK);
	assert_true(vector_has(&vector, &dot));
	vector_fini(&vector);
	rig_free(&rig);
}

static bool hang_up_before_the_answer(struct rig_link *link, struct bytes message)
{
	(void)message;
	if (link->to->number != 1)
		return false;
	rig_disconnect(link->from->rig, 0, 1);
	link->from->rig->spy = NULL;
	return true;
}

/* A copy of site 1, with another disk, has become an incarnation of its own and has spoken to the
 * hub, when site 1 comes back from a crash: what it wrote is still its own, the hub has it under
 * these dots, and the delete counts. */
static void test_a_copy_does_not_put_its_original_in_doubt(void **state)
{
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[1], *copy = &rig.sites[2];

	(void)state;
	rig_new(&rig, 3, true);
	rig_put(site, THIRD_KEY, WIDGET);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_put(site, KEY, WIDGET);
	rig.spy = hang_up_before_the_answer;
	rig_settle(&rig);
	assert_non_null(rig_get(&rig.sites[0], KEY));
	rig_stop(site);
	rig_stop(copy);
	rig_copy_folder(site->dir, copy->dir);
	memcpy(copy->watermark, site->watermark, sizeof(site->watermark));
	copy->watermark_bytes = site->watermark_bytes;
	rig_start(site);
	rig_start(copy);
	rig_put(copy, OTHER_KEY, WIDGET);
	rig_connect(&rig, 0, 2);
	rig_settle(&rig);
	rig_disconnect(&rig, 0, 2);
	rig_delete(site, KEY);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	assert_null(rig_get(site, KEY));
	assert_null(rig_get(&rig.sites[0], KEY));
	assert_non_null(rig_get(site, OTHER_KEY));
	rig_free(&rig);
}

static struct rig_link *late_link;
static struct buffer late = BUFFER_INIT(MESSAGE_BYTES_MAX);

/* The first answer of the copy to a comparison by the hub. */
static bool keep_the_answer(struct rig_link *link, struct bytes bytes)
{
	struct message message;
	struct arena arena;
	bool is_kept;

	if (late_link || link->from->number != 2)
		return false;
	arena_init(&arena, MESSAGE_ARENA_BYTES_MAX + MIB);
	assert_int_equal(message_decode(bytes, &arena, &message), ERR_OK);
	is_kept = message.kind == MESSAGE_SESSION_OPENED;
	if (is_kept) {
		late_link = link;
		assert_true(buffer_append(&late, bytes));
	}
	message_fini(&message);
	arena_fini(&arena);
	return is_kept;
}

/* The hub never had the key: it hears of the write and of the delete from the copy, as of dots
 * without a row, after the original has compared its keys with the hub. */
static void test_what_a_copy_deleted_goes_at_its_original(void **state)
{
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[1], *copy = &rig.sites[2];

	(void)state;
	rig_new(&rig, 3, true);
	rig_put(site, KEY, WIDGET);
	rig_stop(site);
	rig_stop(copy);
	rig_copy_folder(site->dir, copy->dir);
	memcpy(copy->watermark, site->watermark, sizeof(site->watermark));
	copy->watermark_bytes = site->watermark_bytes;
	rig_start(site);
	rig_start(copy);
	rig_delete(copy, KEY);
	rig.spy = keep_the_answer;
	rig_connect(&rig, 0, 2);
	while (!late_link)
		assert_true(rig_step(&rig));
	rig_connect(&rig, 0, 1);
	while (rig_step(&rig))
		;
	rig.spy = NULL;
	rig_deliver(late_link, buffer_bytes(&late));
	buffer_fini(&late);
	rig_settle(&rig);
	assert_null(rig_get(site, KEY));
	rig_expect_equal(&rig);
	rig_free(&rig);
}

/* The machine of site 1 is set back, watermark and all, and gives out a dot that the hub took over
 * in a comparison, so that no window left a point of the log. */
static void test_a_comparison_leaves_a_point_of_the_log(void **state)
{
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[1];
	char folder[sizeof(site->dir) + 8];

	(void)state;
	rig_new(&rig, 2, true);
	snprintf(folder, sizeof(folder), "%s.saved", site->dir);
	rig_stop(site);
	rig_copy_folder(site->dir, folder);
	rig_start(site);
	rig_put(site, KEY, WIDGET);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_disconnect(&rig, 0, 1);
	rig_stop(site);
	rig_copy_folder(folder, site->dir);
	rig_start(site);
	assert_int_equal(site->notices[NOTICE_INCARNATION], 0);
	rig_put(site, OTHER_KEY, WIDGET);
	rig_put(site, THIRD_KEY, WIDGET);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	assert_true(site->notices[NOTICE_INCARNATION] > 0);
	assert_non_null(rig_get(&rig.sites[0], OTHER_KEY));
	assert_non_null(rig_get(site, KEY));
	rig_expect_equal(&rig);
	rig_free(&rig);
	rig_remove_folder(folder);
}

/* The machine of site 1 is set back to before a merge, and a client's write takes the merge's
 * revision: the hub knows no dot of it, but has read the log beyond it. */
static void test_a_cursor_is_of_the_log_that_it_read(void **state)
{
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[1];
	char folder[sizeof(site->dir) + 8];

	(void)state;
	rig_new(&rig, 2, true);
	snprintf(folder, sizeof(folder), "%s.saved", site->dir);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_disconnect(&rig, 0, 1);
	rig_stop(site);
	rig_copy_folder(site->dir, folder);
	rig_start(site);
	rig_connect(&rig, 0, 1);
	rig_put(&rig.sites[0], KEY, WIDGET);
	rig_settle(&rig);
	assert_non_null(rig_get(site, KEY));
	rig_disconnect(&rig, 0, 1);
	rig_stop(site);
	rig_copy_folder(folder, site->dir);
	rig_start(site);
	assert_int_equal(site->notices[NOTICE_INCARNATION], 0);
	rig_put(site, OTHER_KEY, WIDGET);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	assert_non_null(rig_get(&rig.sites[0], OTHER_KEY));
	rig_expect_equal(&rig);
	rig_free(&rig);
	rig_remove_folder(folder);
}

/* The same, and the site prunes what it wrote since: no row is left that the hub's points of the
 * log could be compared with. */
static void test_pruning_does_not_hide_that_a_machine_was_set_back(void **state)
{
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[1];
	char folder[sizeof(site->dir) + 8];

	(void)state;
	rig_new(&rig, 2, true);
	snprintf(folder, sizeof(folder), "%s.saved", site->dir);
	site->config.hold_revisions = 1;
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_disconnect(&rig, 0, 1);
	rig_stop(site);
	rig_copy_folder(site->dir, folder);
	rig_start(site);
	rig_connect(&rig, 0, 1);
	rig_put(site, KEY, WIDGET);
	rig_settle(&rig);
	rig_disconnect(&rig, 0, 1);
	rig_stop(site);
	rig_copy_folder(folder, site->dir);
	rig_start(site);
	rig_put(site, OTHER_KEY, WIDGET);
	rig_put(site, THIRD_KEY, WIDGET);
	rig_put(site, THIRD_KEY, WIDGET_ANEW);
	rig_stop(site);
	rig_start(site);
	rig_compact(site);
	assert_int_equal(site->notices[NOTICE_INCARNATION], 0);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	assert_true(site->notices[NOTICE_INCARNATION] > 0);
	assert_non_null(rig_get(&rig.sites[0], OTHER_KEY));
	assert_non_null(rig_get(site, KEY));
	rig_expect_equal(&rig);
	rig_free(&rig);
	rig_remove_folder(folder);
}

static bool break_off_after_the_hubs_page(struct rig_link *link, struct bytes message)
{
	return break_off(link, message, 0, rig_deliver);
}

/* The same, and the hub has what was forgotten from a comparison that broke off: its vector does
 * not name it, and it has no cursor. */
static void test_half_a_comparison_shows_that_a_machine_was_set_back(void **state)
{
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[1];
	char folder[sizeof(site->dir) + 8];

	(void)state;
	rig_new(&rig, 2, true);
	snprintf(folder, sizeof(folder), "%s.saved", site->dir);
	rig_stop(site);
	rig_copy_folder(site->dir, folder);
	rig_start(site);
	rig_put(site, KEY, WIDGET);
	rig.is_slow = true;
	rig.spy = break_off_after_the_hubs_page;
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	assert_null(rig.spy);
	rig.is_slow = false;
	assert_int_equal(rig_count_staged(&rig.sites[0]), 1);
	rig_stop(site);
	rig_copy_folder(folder, site->dir);
	rig_start(site);
	rig_put(site, KEY, WIDGET_ANEW);
	rig_put(site, OTHER_KEY, WIDGET);
	assert_int_equal(site->notices[NOTICE_INCARNATION], 0);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	assert_true(site->notices[NOTICE_INCARNATION] > 0);
	assert_non_null(rig_get(&rig.sites[0], OTHER_KEY));
	rig_expect_equal(&rig);
	rig_free(&rig);
	rig_remove_folder(folder);
}

/* Site 1 was set back and does not know it yet when it is saved; that backup is put back later, as
 * files.  An incarnation then begins below where the one before it began, and that is the last. */
static void test_incarnations_come_to_an_end(void **state)
{
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[1];
	char first[sizeof(site->dir) + 8], second[sizeof(site->dir) + 8];

	(void)state;
	rig_new(&rig, 2, true);
	rig.is_damaged = true; /* The second backup has another write under the dot of KEY. */
	snprintf(first, sizeof(first), "%s.first", site->dir);
	snprintf(second, sizeof(second), "%s.second", site->dir);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_disconnect(&rig, 0, 1);
	rig_stop(site);
	rig_copy_folder(site->dir, first);
	rig_start(site);
	rig_connect(&rig, 0, 1);
	rig_put(site, KEY, WIDGET);
	rig_settle(&rig);
	rig_disconnect(&rig, 0, 1);
	rig_stop(site);
	rig_copy_folder(first, site->dir);
	rig_start(site);
	rig_put(site, OTHER_KEY, WIDGET);
	rig_stop(site);
	rig_copy_folder(site->dir, second);
	rig_start(site);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_delete(&rig.sites[0], OTHER_KEY);
	rig_disconnect(&rig, 0, 1);
	rig_stop(site);
	rig_copy_folder(second, site->dir);
	rig_start(site);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	assert_in_range(site->notices[NOTICE_INCARNATION], 2, 8);
	rig_expect_equal(&rig);
	rig_free(&rig);
	rig_remove_folder(first);
	rig_remove_folder(second);
}

static void lose_watermark(struct rig_site *site)
{
	rig_stop(site);
	site->watermark_bytes = 0;
	rig_start(site);
}

/* The hub has read the log of a copy, which is a site's log like its original's, and further than
 * the original's went.  That cursor says nothing of what the original wrote. */
static void test_a_cursor_in_a_copys_log_is_none_in_the_originals(void **state)
{
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[1], *copy = &rig.sites[2];

	(void)state;
	rig_new(&rig, 3, false);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_disconnect(&rig, 0, 1);
	rig_stop(site);
	rig_stop(copy);
	rig_copy_folder(site->dir, copy->dir);
	copy->watermark_bytes = 0;
	rig_start(copy);
	rig_start(site);
	rig_put(site, KEY, WIDGET);
	rig_put(copy, OTHER_KEY, WIDGET);
	rig_connect(&rig, 0, 2);
	rig_settle(&rig);
	rig_disconnect(&rig, 0, 2);
	lose_watermark(site);
	rig_put(site, THIRD_KEY, WIDGET);
	lose_watermark(site);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	assert_non_null(rig_get(&rig.sites[0], KEY));
	assert_non_null(rig_get(&rig.sites[0], THIRD_KEY));
	rig_free(&rig);
}

/* --- two links with one identity -------------------------------------------------------------- */

/* The hub does not know yet that the old link is dead. */
static void test_a_restarted_site_is_no_copy_of_itself(void **state)
{
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[1];
	struct actor before, after;

	(void)state;
	rig_new(&rig, 2, true);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	before = engine_self(site->engine);
	rig_vanish(&rig, 1, 0);
	rig_stop(site);
	rig_start(site);
	rig_put(site, KEY, WIDGET);
	rig_connect(&rig, 0, 1);
	for (int i = 0; i < 10; i++)
		rig_step(&rig);
	assert_null(rig_get(&rig.sites[0], KEY));
	rig_disconnect(&rig, 0, 1);
	rig_settle(&rig);
	after = engine_self(site->engine);
	assert_int_equal(actor_compare(&before, &after), 0);
	assert_non_null(rig_get(&rig.sites[0], KEY));
	rig_free(&rig);
}

/* Two servers with one identity: the second goes on as a site of its own; one that was set back,
 * and writes under dots that the hub knows, hears of that first. */
static void test_a_copy_that_was_set_back_keeps_no_dot_of_others(void **state)
{
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[1], *copy = &rig.sites[2];
	char folder[sizeof(site->dir) + 8];
	uint8_t watermark[sizeof(copy->watermark)];
	size_t watermark_bytes;

	(void)state;
	rig_new(&rig, 3, true);
	snprintf(folder, sizeof(folder), "%s.saved", copy->dir);
	rig_stop(site);
	rig_stop(copy);
	rig_copy_folder(site->dir, copy->dir);
	rig_start(site);
	rig_start(copy);
	rig_stop(copy);
	rig_copy_folder(copy->dir, folder);
	memcpy(watermark, copy->watermark, sizeof(watermark));
	watermark_bytes = copy->watermark_bytes;
	rig_start(copy);
	rig_put(copy, KEY, WIDGET);
	rig_connect(&rig, 0, 2);
	rig_settle(&rig);
	rig_disconnect(&rig, 0, 2);
	rig_stop(copy);
	rig_copy_folder(folder, copy->dir);
	memcpy(copy->watermark, watermark, sizeof(watermark));
	copy->watermark_bytes = watermark_bytes;
	rig_start(copy);
	rig_put(copy, OTHER_KEY, WIDGET);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_connect(&rig, 0, 2);
	rig_settle(&rig);
	assert_non_null(rig_get(&rig.sites[0], OTHER_KEY));
	assert_non_null(rig_get(copy, KEY));
	rig_expect_equal(&rig);
	rig_free(&rig);
	rig_remove_folder(folder);
}

/* Equal only where both know the same; a site that lacks something says nothing of it. */
static void test_a_check_compares_roots_at_a_common_moment(void **state)
{
	struct engine_rig rig;
	struct peer_status status, other;

	(void)state;
	rig_new(&rig, 2, true);
	rig_put(&rig.sites[0], KEY, WIDGET);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	engine_peer_status(rig.links[1].peer, &status);
	assert_int_equal(status.check.count, 0); /* the first comparison found what was new */
	assert_true(status.is_even);
	engine_check(rig.sites[1].engine, rig.links[1].peer);
	rig_settle(&rig);
	engine_peer_status(rig.links[1].peer, &status);
	assert_int_equal(status.check.count, 1);
	assert_true(status.check.is_equal);
	engine_check(rig.sites[0].engine, rig.links[0].peer);
	rig_settle(&rig);
	engine_peer_status(rig.links[0].peer, &other);
	assert_memory_equal(status.check.root, other.check.root, sizeof(other.check.root));
	rig_free(&rig);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_what_a_vector_gains_during_a_job_is_told_on),
		cmocka_unit_test(test_rows_that_stay_cost_no_windows),
		cmocka_unit_test(test_a_page_takes_what_a_message_can_hold),
		cmocka_unit_test(test_what_three_sites_wrote_apart_comes_in_segments),
		cmocka_unit_test(test_a_peer_that_is_away_does_not_use_up_the_quota),
		cmocka_unit_test(test_a_comparison_sees_one_moment),
		cmocka_unit_test(test_a_delta_builds_on_the_window_before_it),
		cmocka_unit_test(test_what_others_wrote_is_told_anew_with_its_object),
		cmocka_unit_test(test_a_write_under_way_keeps_its_name),
		cmocka_unit_test(test_a_copy_does_not_put_its_original_in_doubt),
		cmocka_unit_test(test_what_a_copy_deleted_goes_at_its_original),
		cmocka_unit_test(test_a_comparison_leaves_a_point_of_the_log),
		cmocka_unit_test(test_a_cursor_is_of_the_log_that_it_read),
		cmocka_unit_test(test_pruning_does_not_hide_that_a_machine_was_set_back),
		cmocka_unit_test(test_half_a_comparison_shows_that_a_machine_was_set_back),
		cmocka_unit_test(test_incarnations_come_to_an_end),
		cmocka_unit_test(test_a_cursor_in_a_copys_log_is_none_in_the_originals),
		cmocka_unit_test(test_a_restarted_site_is_no_copy_of_itself),
		cmocka_unit_test(test_a_copy_that_was_set_back_keeps_no_dot_of_others),
		cmocka_unit_test(test_a_check_compares_roots_at_a_common_moment),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
