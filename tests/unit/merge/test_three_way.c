/* SPDX-License-Identifier: Apache-2.0 */
/* test_three_way.c - merges a key that two servers changed concurrently from a common ancestor.
 * Examples and random objects show that no write is lost without a report. */
#include "sync/core/merge/choice.h"
#include "sync/core/merge/three_way.h"
#include "tests/unit/sync/fake_object.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define WIDGET(uid, labels, rest)                                                                  \
	"{\"apiVersion\":\"v1\",\"kind\":\"W\",\"metadata\":{\"name\":\"w\",\"labels\":{" labels   \
	"},\"uid\":\"" uid "\"}" rest "}"

static struct shown shown_of(const char *text)
{
	return (struct shown){.present = text, .value = bytes_of_string(text ? text : "")};
}

static struct three_way_merged merge(const char *before, const char *here, const char *there,
				     bool update_wins)
{
	static struct arena arena;
	const struct policy policy = {.update_wins = update_wins};
	const struct three_way apart = {shown_of(before), shown_of(here), shown_of(there)};
	struct three_way_merged merged;

	arena_fini(&arena);
	arena_init(&arena, MIB);
	assert_int_equal(three_way_merge(&apart, &policy, &arena, &merged), ERR_OK);
	return merged;
}

static void assert_shown(const struct three_way_merged *merged, const char *text)
{
	assert_int_equal(merged->shown.present, text != NULL);
	if (text) {
		assert_int_equal(merged->shown.value.size, strlen(text));
		assert_memory_equal(merged->shown.value.data, text, strlen(text));
	}
}

static void test_what_one_changed_is_taken_over(void **state)
{
	struct three_way_merged merged = merge("a", "a", "b", false);

	(void)state;
	assert_shown(&merged, "b");
	merged = merge("a", "b", "a", false);
	assert_shown(&merged, "b");
	merged = merge("a", "a", NULL, false);
	assert_shown(&merged, NULL);
	merged = merge(NULL, NULL, "b", false);
	assert_shown(&merged, "b");
	merged = merge("a", "b", "b", false);
	assert_shown(&merged, "b");
	assert_int_equal(merged.lost_count, 0);
}

static void test_changes_of_different_fields_meet(void **state)
{
	struct three_way_merged merged =
		merge(WIDGET("1", "\"a\":\"1\",\"b\":\"1\"", ",\"spec\":1,\"status\":1"),
		      WIDGET("1", "\"a\":\"2\",\"b\":\"1\"", ",\"spec\":1,\"status\":2"),
		      WIDGET("1", "\"a\":\"1\",\"b\":\"3\"", ",\"spec\":3,\"status\":1"), false);

	(void)state;
	assert_shown(&merged, WIDGET("1", "\"a\":\"2\",\"b\":\"3\"", ",\"spec\":3,\"status\":2"));
	assert_int_equal(merged.lost_count, 0);
}

static void test_of_one_field_the_own_value_is_shown_and_the_other_is_told(void **state)
{
	(void)state;
	for (int update_wins = 0; update_wins < 2; update_wins++) {
		struct three_way_merged merged =
			merge(WIDGET("1", "\"a\":\"1\"", ",\"spec\":1"),
			      WIDGET("1", "\"a\":\"1\"", ",\"spec\":2"),
			      WIDGET("1", "\"a\":\"3\"", ",\"spec\":3"), update_wins);

		assert_shown(&merged, WIDGET("1", "\"a\":\"3\"", ",\"spec\":2"));
		assert_int_equal(merged.lost_count, 1);
		assert_true(merged.lost[0].is_there);
		assert_true(bytes_equal(merged.lost[0].column.id.field, BYTES_LITERAL("spec")));
	}
}

static void test_a_delete_against_a_change_is_for_the_rules(void **state)
{
	const char *before = WIDGET("1", "", ",\"spec\":1"), *changed = WIDGET("1", "", "");
	struct three_way_merged merged = merge(before, NULL, changed, false);

	(void)state;
	assert_shown(&merged, NULL);
	assert_true(merged.lost_count && merged.lost[0].is_there);
	merged = merge(before, changed, NULL, false);
	assert_shown(&merged, NULL);
	assert_true(merged.lost_count && !merged.lost[0].is_there);
	merged = merge(before, NULL, changed, true);
	assert_shown(&merged, changed);
	merged = merge(before, changed, NULL, true);
	assert_shown(&merged, changed);
}

static void test_of_two_new_objects_the_own_one_is_shown_and_the_other_told_whole(void **state)
{
	struct three_way_merged merged =
		merge(NULL, WIDGET("1", "", ",\"spec\":1"), WIDGET("2", "", ",\"spec\":1"), false);

	(void)state;
	assert_shown(&merged, WIDGET("1", "", ",\"spec\":1"));
	assert_true(merged.lost_count > 3);
	for (size_t i = 0; i < merged.lost_count; i++)
		assert_true(merged.lost[i].is_there &&
			    bytes_equal(merged.lost[i].uid, BYTES_LITERAL("2")));
}

static void test_values_that_are_no_objects_are_one_field(void **state)
{
	struct three_way_merged merged = merge("a", "b", "c", false);

	(void)state;
	assert_shown(&merged, "b");
	assert_int_equal(merged.lost_count, 1);
	assert_true(bytes_equal(merged.lost[0].column.bytes, BYTES_LITERAL("c")));
}

/* --- random objects --------------------------------------------------------------------------- */

static bool has_column(const struct object *object, const struct column *column)
{
	for (size_t i = 0; i < object->count; i++)
		if (column_id_equal(&object->columns[i].id, &column->id))
			return bytes_equal(object->columns[i].bytes, column->bytes);
	return false;
}

static bool is_told(const struct three_way_merged *merged, bool is_there,
		    const struct column *column)
{
	for (size_t i = 0; i < merged->lost_count; i++)
		if (merged->lost[i].is_there == is_there &&
		    column_id_equal(&merged->lost[i].column.id, &column->id))
			return bytes_equal(merged->lost[i].column.bytes, column->bytes);
	return false;
}

/* Each column that it wrote is shown, or told. */
static void check_side(const struct three_way *apart, const struct shown *side, bool is_there,
		       const struct three_way_merged *merged, struct arena *arena)
{
	struct object before = {0}, object, shown = {0};

	if (!side->present)
		return;
	if (apart->before.present)
		assert_int_equal(object_split(apart->before.value, arena, &before), ERR_OK);
	if (merged->shown.present)
		assert_int_equal(object_split(merged->shown.value, arena, &shown), ERR_OK);
	assert_int_equal(object_split(side->value, arena, &object), ERR_OK);
	for (size_t i = 0; i < object.count; i++)
		if (!has_column(&before, &object.columns[i]) &&
		    !has_column(&shown, &object.columns[i]) &&
		    !column_is_account(&object.columns[i].id))
			assert_true(is_told(merged, is_there, &object.columns[i]));
}

static void random_value(struct buffer *buffer, const char *kind, struct shown *ret_shown)
{
	struct node *object = fake_object(kind);

	buffer->size = 0;
	fake_typed(object, ENCODING_JSON, buffer);
	fake_free(object);
	*ret_shown = (struct shown){.present = random_below(5), .value = buffer_bytes(buffer)};
}

static void test_nothing_is_lost_without_a_word(void **state)
{
	(void)state;
	random_start(__func__);
	for (int run = 0; run < (int)random_runs(3000); run++) {
		const char *kind = fake_kinds[random_below(FAKE_KINDS)];
		const struct policy policy = {.update_wins = random_below(2)};
		struct buffer buffers[3] = {BUFFER_INIT(MIB), BUFFER_INIT(MIB), BUFFER_INIT(MIB)};
		struct three_way_merged merged;
		struct three_way apart;
		struct arena arena;

		arena_init(&arena, 64 * MIB);
		random_value(&buffers[0], kind, &apart.before);
		random_value(&buffers[1], kind, &apart.here);
		random_value(&buffers[2], kind, &apart.there);
		assert_int_equal(three_way_merge(&apart, &policy, &arena, &merged), ERR_OK);
		check_side(&apart, &apart.here, false, &merged, &arena);
		check_side(&apart, &apart.there, true, &merged, &arena);
		arena_fini(&arena);
		for (int i = 0; i < 3; i++)
			buffer_fini(&buffers[i]);
	}
}

static void test_what_a_decision_replaces_is_told(void **state)
{
	static const char old[] = WIDGET("1", "\"a\":\"1\",\"b\":\"1\"", ",\"spec\":1");
	static const char next[] = WIDGET("1", "\"a\":\"1\",\"b\":\"1\"", ",\"spec\":2");
	struct three_way_merged merged;
	struct arena arena;

	(void)state;
	arena_init(&arena, MIB);
	assert_int_equal(
		three_way_replaced(bytes_of_string(old),
				   (struct shown){.present = true, .value = bytes_of_string(next)},
				   &arena, &merged),
		ERR_OK);
	assert_int_equal(merged.lost_count, 1);
	assert_false(merged.lost[0].is_there);
	assert_true(bytes_equal(merged.lost[0].column.id.field, BYTES_LITERAL("spec")));
	arena_fini(&arena);
}

#define OWNED(owner, spec) \
	"{\"apiVersion\":\"v1\",\"kind\":\"W\",\"metadata\":{\"ownerReferences\":[{\"uid\":" \
	"\"" owner "\"}],\"uid\":\"1\"},\"spec\":" spec "}"

static void test_the_atomic_version_that_leaves_its_owner_wins(void **state)
{
	static const char *const cases[][3] = {
		{OWNED("old", "2"), OWNED("new", "1"), OWNED("new", "1")},
		{OWNED("old", "2"), OWNED("old", "3"), OWNED("old", "2")},
		{OWNED("other", "2"), OWNED("new", "1"), OWNED("other", "2")},
	};
	const struct policy policy = {.atomic = true};
	struct three_way_merged merged;
	struct arena arena;

	(void)state;
	arena_init(&arena, MIB);
	for (size_t i = 0; i < 3; i++) {
		const struct three_way input = {shown_of(OWNED("old", "1")), shown_of(cases[i][0]),
						shown_of(cases[i][1])};

		assert_int_equal(three_way_merge(&input, &policy, &arena, &merged), ERR_OK);
		assert_shown(&merged, cases[i][2]);
		assert_int_equal(merged.lost_count, 1);
	}
	arena_fini(&arena);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_atomic_version_that_leaves_its_owner_wins),
		cmocka_unit_test(test_what_one_changed_is_taken_over),
		cmocka_unit_test(test_changes_of_different_fields_meet),
		cmocka_unit_test(test_of_one_field_the_own_value_is_shown_and_the_other_is_told),
		cmocka_unit_test(test_a_delete_against_a_change_is_for_the_rules),
		cmocka_unit_test(
			test_of_two_new_objects_the_own_one_is_shown_and_the_other_told_whole),
		cmocka_unit_test(test_values_that_are_no_objects_are_one_field),
		cmocka_unit_test(test_nothing_is_lost_without_a_word),
		cmocka_unit_test(test_what_a_decision_replaces_is_told),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
