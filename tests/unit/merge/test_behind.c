/* SPDX-License-Identifier: Apache-2.0 */
/* test_behind.c - clients who have not been shown all write as clients of a site that has not heard
 * of it: site 0 hides what comes in and site 1 is cut off, both write the same, and when site 1 has
 * heard of all, both know the same.  Other names for what site 0 wrote change nothing in it. */
#include "sync/core/merge/behind.h"
#include "sync/core/merge/meta.h"
#include "sync/core/merge/rename.h"
#include "tests/unit/sync/random.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "tests/unit/sync/small_sites.h"

#define RUNS 3000
#define HIDING 0
#define CUT_OFF 1
#define OTHER 2

static const char *random_object(void)
{
	static char text[512];

	if (!random_below(5))
		return NULL;
	snprintf(text, sizeof(text),
		 "{\"apiVersion\":\"v1\",\"kind\":\"W\",\"metadata\":{\"labels\":{\"a\":\"%u\","
		 "\"b\":\"%u\"},\"uid\":\"%u\"},\"spec\":{\"x\":%u},\"status\":{\"x\":%u}}\n",
		 random_below(3), random_below(3), random_below(8) / 7, random_below(3),
		 random_below(3));
	return text;
}

/* The view is what site 0 would know, had it not heard of the others. */
static void write_both(struct small *small, struct state *view, hlc_stamp stamp)
{
	const char *text = random_object();
	struct actor actor = actor_of(HIDING);
	struct state known = small->states[HIDING], before = *view;
	struct behind behind = {&known, &before, view};

	small->states[HIDING] = *view;
	put(small, HIDING, stamp, text);
	*view = small->states[HIDING];
	assert_int_equal(state_write_behind(&behind, &small->arena, &small->states[HIDING]),
			 ERR_OK);
	/* The same writes, by the same names. */
	small->states[CUT_OFF] = *view;
	assert_int_equal(vector_add(&small->vectors[CUT_OFF], &actor, 1, small->revisions[HIDING]),
			 ERR_OK);
}

/* Site 0 has hidden from its clients, who see the view, some of what site 2 wrote. */
static void hide_some(struct small *small, unsigned run, struct state *view)
{
	small->policy.update_wins = run % 4 == 3;
	for (unsigned i = 0; i < 3; i++) {
		put(small, random_below(2) ? HIDING : OTHER, 10 + i, random_object());
		get(small, HIDING, OTHER);
		get(small, OTHER, HIDING);
	}
	get(small, CUT_OFF, HIDING);
	*view = small->states[HIDING];
	for (unsigned i = 0; i < 6; i++) {
		if (random_below(2)) {
			write_both(small, view, 20 + i);
			continue;
		}
		put(small, OTHER, 20 + i, random_object());
		get(small, HIDING, OTHER);
	}
}

static void test_a_view_writes_as_a_site_that_was_cut_off(void **state)
{
	random_start("views");
	for (unsigned run = 0; run < random_runs(RUNS); run++) {
		struct small *small;
		struct state view;
		void *made;

		setup(&made);
		small = made;
		hide_some(small, run, &view);
		get(small, CUT_OFF, OTHER); /* site 0 has heard of it all */
		if (!state_equal(&small->states[HIDING], &small->states[CUT_OFF]))
			fail_msg("run %u: they know different things", run);
		teardown(&made);
	}
	(void)state;
}

static const struct shown nothing = {.present = false};

/* A copy, for renaming changes a state. */
static struct state renamed(struct small *small, struct renaming *renaming,
			    const struct state *state)
{
	struct state copy = {0};
	struct bytes meta;
	bool any;

	assert_int_equal(meta_encode(state, &nothing, &small->arena, &meta), ERR_OK);
	if (meta.size)
		assert_int_equal(meta_decode(meta, &nothing, NULL, &small->arena, &copy), ERR_OK);
	assert_int_equal(state_rename(renaming, &small->arena, &copy, &any), ERR_OK);
	return copy;
}

struct seen {
	size_t births;
	size_t siblings;
	const char *text;
};

/* What site 0 knows and shows after one more write into the view. */
static struct seen write_once(struct small *small, const struct state *known,
			      const struct state *view, const char *text)
{
	struct state written;
	struct behind behind = {known, view, &written};
	struct visible visible;
	struct seen seen = {0};

	small->states[HIDING] = *view;
	put(small, HIDING, 99, text);
	written = small->states[HIDING];
	assert_int_equal(state_write_behind(&behind, &small->arena, &small->states[HIDING]),
			 ERR_OK);
	seen.text = show(small, HIDING, &visible);
	seen.births = small->states[HIDING].count;
	for (size_t i = 0; i < seen.births; i++)
		for (size_t j = 0; j < small->states[HIDING].births[i].count; j++)
			seen.siblings += small->states[HIDING].births[i].cells[j].count;
	return seen;
}

static void test_other_names_do_not_change_what_a_write_replaces(void **state)
{
	random_start("names");
	for (unsigned run = 0; run < random_runs(RUNS); run++) {
		const struct actor old = actor_of(HIDING);
		struct renaming renaming = {.old = &old, .old_count = 1, .new = old};
		struct state view, other_view, known, other_known;
		struct small *small;
		struct seen plain, other;
		const char *text;
		void *made;

		setup(&made);
		small = made;
		hide_some(small, run, &view);
		known = small->states[HIDING];
		renaming.new.incarnation++;
		renaming.after = random_below((unsigned)small->revisions[HIDING] + 1);
		renaming.end = small->revisions[HIDING];
		other_known = renamed(small, &renaming, &known);
		other_view = renamed(small, &renaming, &view);
		text = random_object();
		plain = write_once(small, &known, &view, text);
		other = write_once(small, &other_known, &other_view, text);
		if (plain.births != other.births || plain.siblings != other.siblings ||
		    strcmp(plain.text, other.text) != 0)
			fail_msg("run %u: %zu births and %zu values, by other names %zu and %zu",
				 run, plain.births, plain.siblings, other.births, other.siblings);
		teardown(&made);
	}
	(void)state;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_view_writes_as_a_site_that_was_cut_off),
		cmocka_unit_test(test_other_names_do_not_change_what_a_write_replaces),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
