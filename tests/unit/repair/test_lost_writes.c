/* SPDX-License-Identifier: Apache-2.0 */
/* test_lost_writes.c - which writes leave the vector after a repair, and which become doubted. */
#include "shim/app/repair/write_evidence.h"
#include "sync/core/ledger/loss_record.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const struct actor self = {{{7}}, 1};

static struct vector range(int64_t first, int64_t last)
{
	struct vector vector = {0};

	assert_false(vector_add(&vector, &self, first, last));
	return vector;
}

static bool has(const struct vector *vector, int64_t revision)
{
	return vector_has(vector, &(struct dot){self, revision});
}

static bool is_doubted(const struct vector *vector, int64_t revision)
{
	return loss_record_is_doubted(vector, &(struct dot){self, revision});
}

static void test_a_write_is_lost_unless_a_row_or_a_state_shows_it(void **state)
{
	enum { REVISIONS = 12 };

	(void)state;
	for (unsigned shown = 0; shown < 1U << REVISIONS; shown++) {
		struct revision_list rows = {0}, dots = {0};
		struct vector candidates = range(2, REVISIONS - 1), lost = {0};

		for (int revision = REVISIONS; revision > 0; revision--) {
			if (!(shown >> (revision - 1) & 1))
				continue;
			assert_false(revision_list_add(revision % 3 ? &rows : &dots, revision));
			assert_false(revision_list_add(revision % 2 ? &rows : &dots, revision));
		}
		revision_list_sort(&rows);
		revision_list_sort(&dots);
		assert_false(write_evidence_find_lost(&rows, &dots, &candidates, &lost));
		for (int revision = 1; revision <= REVISIONS; revision++)
			assert_int_equal(has(&lost, revision),
					 has(&candidates, revision) &&
						 !(shown >> (revision - 1) & 1));
		revision_list_fini(&rows);
		revision_list_fini(&dots);
		vector_fini(&candidates);
		vector_fini(&lost);
	}
}

static void test_lost_writes_beyond_the_newest_gaps_are_doubted(void **state)
{
	enum { HEAD = 400000 };
	const struct revision_list dots = {0};
	struct revision_list rows = {0};
	struct loss_record record = {.doubted = range(1, HEAD)};
	struct vector vector = range(1, HEAD), theirs = range(1, 100);

	(void)state;
	for (int64_t revision = 1; revision < HEAD; revision += 2)
		assert_false(revision_list_add(&rows, revision));
	revision_list_sort(&rows);
	assert_false(write_evidence_find_lost(&rows, &dots, &vector, &record.lost));
	assert_int_equal(record.lost.entries[0].revisions.count, WRITE_GAPS_MAX);
	assert_false(loss_record_apply(&record, &theirs, &vector));
	assert_false(has(&vector, HEAD));
	for (int64_t revision = 1; revision <= HEAD; revision++)
		if (revision <= 100)
			assert_true(has(&vector, revision) && !is_doubted(&vector, revision));
		else if (revision % 2)
			assert_true(has(&vector, revision));
		else
			assert_true(!has(&vector, revision) || is_doubted(&vector, revision));
	revision_list_fini(&rows);
	loss_record_fini(&record);
	vector_fini(&vector);
	vector_fini(&theirs);
}

static void test_a_total_loss_leaves_only_what_the_peer_has(void **state)
{
	struct loss_record record = {.lost = range(1, 50), .doubted = range(1, 50)};
	struct vector vector = range(1, 50), theirs = range(1, 20);

	(void)state;
	assert_false(loss_record_apply(&record, &theirs, &vector));
	assert_true(vector_equal(&vector, &theirs));
	loss_record_fini(&record);
	vector_fini(&vector);
	vector_fini(&theirs);
}

static void test_a_peer_that_recovers_too_may_have_what_it_had_acknowledged(void **state)
{
	struct loss_record record = {
		.needs_peer = true, .acked = 20, .lost = range(1, 50), .doubted = range(1, 50)};
	struct vector vector = range(1, 50);

	(void)state;
	assert_false(loss_record_apply(&record, &(struct vector){0}, &vector));
	assert_true(has(&vector, 20) && is_doubted(&vector, 20));
	assert_false(has(&vector, 21));
	loss_record_fini(&record);
	vector_fini(&vector);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_write_is_lost_unless_a_row_or_a_state_shows_it),
		cmocka_unit_test(test_lost_writes_beyond_the_newest_gaps_are_doubted),
		cmocka_unit_test(test_a_total_loss_leaves_only_what_the_peer_has),
		cmocka_unit_test(test_a_peer_that_recovers_too_may_have_what_it_had_acknowledged),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
