/* SPDX-License-Identifier: Apache-2.0 */
/* test_inspect_apart.c - berlin is a pair whose boxes write apart, and neither reaches the hub:
 * what a person decides at the box that makes way is decided at the one that leads on. */
#include "sync/core/ledger/divergence_write.h"
#include "sync/core/ledger/stamper.h"
#include "tests/unit/inspect/inspect_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define FORK 7

static struct {
	char saved[sizeof(rig.sites[0].dir) + 8];
	uint8_t watermark[sizeof(rig.sites[0].watermark)];
	size_t watermark_bytes;
	struct divergence_write reunion;
	struct rules *rules;
	struct arena arena;
	struct divergence_log_changes changes;
} boxes;

static void copy(const char *from, const char *to)
{
	inspect_free(inspects[BERLIN]);
	rig_stop(&rig.sites[BERLIN]);
	rig_copy_folder(from, to);
}

static void go_on(void)
{
	rig_start(&rig.sites[BERLIN]);
	begin_inspect(BERLIN);
}

/* From here on the site is the box that will make way. */
static void part_boxes(void)
{
	struct rig_site *site = &rig.sites[BERLIN];

	snprintf(boxes.saved, sizeof(boxes.saved), "%s.saved", site->dir);
	boxes.watermark_bytes = site->watermark_bytes;
	memcpy(boxes.watermark, site->watermark, sizeof(boxes.watermark));
	copy(site->dir, boxes.saved);
	go_on();
	divergence_log_set_split(&site->fork, FORK);
}

/* ... and from here on the one that leads on. */
static void be_the_other_box(void)
{
	struct rig_site *site = &rig.sites[BERLIN];

	arena_init(&boxes.arena, MIB);
	assert_int_equal(divergence_log_read(site->reader,
					     &(struct divergence_cursor){.since = FORK}, SIZE_MAX,
					     &boxes.arena, &boxes.changes),
			 ERR_OK);
	divergence_log_set_split(&site->fork, 0);
	copy(boxes.saved, site->dir);
	rig_remove_folder(boxes.saved);
	site->watermark_bytes = boxes.watermark_bytes;
	memcpy(site->watermark, boxes.watermark, sizeof(boxes.watermark));
	go_on();
}

static struct bytes bytes_in(ProtobufCBinaryData data)
{
	return bytes_of(data.data, data.len);
}

static enum err take_all(struct apply *apply, void *context)
{
	enum err e = ERR_OK;

	(void)context;
	for (size_t i = 0; i < boxes.changes.count && !e; i++) {
		const Kedge__Stream__PairChange *told = boxes.changes.list[i];
		const struct divergence_write_change change = {
			.key = bytes_in(told->key),
			.before = {.present = told->was, .value = bytes_in(told->before)},
			.before_meta = bytes_in(told->before_meta),
			.there = {.present = told->is, .value = bytes_in(told->after)},
			.there_meta = bytes_in(told->after_meta),
		};

		e = divergence_write_merge(&boxes.reunion, apply, &change);
	}
	return e;
}

static void take(void)
{
	struct op op = {.kind = OP_APPLY, .in.apply.fn = take_all};

	assert_int_equal(rules_builtin(&boxes.rules), ERR_OK);
	boxes.reunion = (struct divergence_write){.stamp = stamper_hook(rig.sites[BERLIN].stamper),
						  .rules = boxes.rules};
	rig_do(&rig.sites[BERLIN], &op);
	assert_int_equal(op.err, ERR_OK);
	rules_free(boxes.rules);
	arena_fini(&boxes.arena);
}

static void expect_shown(size_t site, const char *key, const char *text)
{
	const char *value = rig_get(&rig.sites[site], key);

	if (!value || !strstr(value, text))
		fail_msg("%s has no %s: %s", key, text, value ? value : "(none)");
}

static void expect_all_even(void)
{
	meet();
	for (size_t site = 0; site < 2; site++)
		expect_counts(site, 0, 0, 0);
}

/* --- conflicts -------------------------------------------------------------------------------- */

static void begin_apart(void)
{
	begin();
	two_images();
	part();
	part_boxes();
}

static void test_what_is_shown_was_decided_there(void **state)
{
	(void)state;
	begin_apart();
	ask(BERLIN, "conflicts resolve deployments/shop/web --take hub");
	assert_int_equal(status, ANSWER_OK);
	be_the_other_box();
	expect_counts(BERLIN, 1, 0, 0);
	take();
	expect_counts(BERLIN, 0, 0, 0);
	expect_shown(BERLIN, WEB, "app:hub");
	/* It can be had back here. */
	ask(BERLIN, "conflicts show deployments/shop/web");
	says("superseded:");
	says("berlin");
	expect_all_even();
	expect_shown(HUB, WEB, "app:hub");
	end();
}

static void test_one_column_of_it_was_decided_there(void **state)
{
	(void)state;
	begin_apart();
	ask(BERLIN, "conflicts resolve deployments/shop/web --take hub --column spec");
	assert_int_equal(status, ANSWER_OK);
	be_the_other_box();
	take();
	expect_counts(BERLIN, 1, 0, 0);
	ask(BERLIN, "conflicts list");
	says_row("open deployments/shop/web metadata.labels[tier] ");
	end();
}

static void test_what_came_in_since_stays_open(void **state)
{
	(void)state;
	begin_apart();
	ask(BERLIN, "conflicts resolve deployments/shop/web --take hub");
	be_the_other_box();
	rig_put(&rig.sites[HUB], WEB, deployment(5, 9, "app:new", "web-new"));
	meet();
	part();
	take();
	expect_shown(BERLIN, WEB, "app:new");
	expect_all_even();
	expect_shown(BERLIN, WEB, "app:new");
	end();
}

/* --- what is held ----------------------------------------------------------------------------- */

static void begin_held(void)
{
	begin();
	set_gates(BERLIN, "{on-reconnect: hold}");
	rig_put(&rig.sites[HUB], WEB, deployment(1, 1, "app:1", "web"));
	rig_connect(&rig, HUB, BERLIN);
	rig_settle(&rig);
	part();
	rig_put(&rig.sites[HUB], WEB, deployment(2, 1, "app:2", "web"));
	rig_put(&rig.sites[HUB], APP, config_map("u", "blue", "1"));
	rig_connect(&rig, HUB, BERLIN);
	rig_settle(&rig);
	expect_counts(BERLIN, 0, 0, 2);
	part();
	part_boxes();
}

static void test_what_is_approved_there_is_shown_here(void **state)
{
	(void)state;
	begin_held();
	ask(BERLIN, "pending approve --all");
	says("approved: 2");
	be_the_other_box();
	expect_shown(BERLIN, WEB, "app:1");
	take();
	expect_shown(BERLIN, WEB, "app:2");
	expect_shown(BERLIN, APP, "blue");
	expect_all_even();
	end();
}

static void test_what_is_rejected_there_waits_no_more(void **state)
{
	(void)state;
	begin_held();
	ask(BERLIN, "pending reject --all");
	says("rejected: 2");
	be_the_other_box();
	expect_counts(BERLIN, 0, 0, 2);
	take();
	expect_counts(BERLIN, 0, 0, 0);
	expect_shown(BERLIN, WEB, "app:1");
	expect_all_even();
	expect_shown(HUB, WEB, "app:1");
	assert_null(rig_get(&rig.sites[HUB], APP));
	end();
}

/* A client there wrote another field, and nobody decided. */
static void test_what_nobody_decided_waits_on(void **state)
{
	(void)state;
	begin_held();
	rig_put(&rig.sites[BERLIN], WEB, deployment(1, 1, "app:1", "edge"));
	be_the_other_box();
	take();
	expect_shown(BERLIN, WEB, "edge");
	expect_shown(BERLIN, WEB, "app:1");
	expect_counts(BERLIN, 0, 0, 2);
	end();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_what_is_shown_was_decided_there),
		cmocka_unit_test(test_one_column_of_it_was_decided_there),
		cmocka_unit_test(test_what_came_in_since_stays_open),
		cmocka_unit_test(test_what_is_approved_there_is_shown_here),
		cmocka_unit_test(test_what_is_rejected_there_waits_no_more),
		cmocka_unit_test(test_what_nobody_decided_waits_on),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
