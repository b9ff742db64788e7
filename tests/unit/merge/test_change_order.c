/* SPDX-License-Identifier: Apache-2.0 */
/* The effects of changes in every encoding, and the order that follows from them. */
#include "sync/core/limits.h"
#include "sync/core/merge/change_order.h"
#include "tests/unit/sync/fake_object.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define GRAPH 12
#define CHAIN 100000

static void add_text(struct node *parent, const char *name, unsigned number, const char *text)
{
	snprintf(fake_child(parent, name, number, NODE_TEXT)->text, sizeof(parent->text), "%s",
		 text);
}

static struct node *add_metadata(struct node *object, const char *name)
{
	struct node *metadata = fake_child(object, "metadata", 1, NODE_STRUCT);

	add_text(metadata, "name", 1, name);
	add_text(metadata, "uid", 5, name);
	return metadata;
}

static struct node *add_element(struct node *parent, const char *list, unsigned number)
{
	return fake_child(fake_child(parent, list, number, NODE_LIST), "", 0, NODE_STRUCT);
}

static void test_a_database_is_one_group_in_every_encoding(void **state)
{
	struct node objects[] = {{.name = "PersistentVolume"},
				 {.name = "PersistentVolumeClaim"},
				 {.name = "StatefulSet"}};
	struct node *spec;
	struct arena arena;

	(void)state;
	add_metadata(&objects[0], "disk");
	spec = fake_child(&objects[0], "spec", 2, NODE_STRUCT);
	add_text(fake_child(spec, "claimRef", 4, NODE_STRUCT), "uid", 4, "data-db-10");
	add_text(add_element(add_metadata(&objects[1], "data-db-10"), "ownerReferences", 13), "uid",
		 4, "db");
	add_metadata(&objects[2], "db");
	spec = fake_child(&objects[2], "spec", 2, NODE_STRUCT);
	add_metadata(add_element(spec, "volumeClaimTemplates", 4), "data");
	arena_init(&arena, MIB);
	for (enum encoding encoding = 0; encoding < ENCODINGS; encoding++) {
		struct ordered_change changes[] = {{.bytes = 2}, {.bytes = 1}, {.bytes = 0}};

		for (size_t i = 0; i < 3; i++) {
			struct buffer value = BUFFER_INIT(MIB);

			fake_encode(&objects[i], encoding, &value);
			assert_int_equal(
				effects_of_change((struct shown){0},
						  (struct shown){true, buffer_bytes(&value), NULL},
						  &arena, &changes[i].effects),
				ERR_OK);
			buffer_fini(&value);
		}
		assert_int_equal(change_order_sort(changes, 3), ERR_OK);
		for (size_t i = 0; i < 3; i++) {
			assert_int_equal(changes[i].bytes, i);
			assert_int_equal(changes[i].group, changes[0].group);
		}
	}
	arena_fini(&arena);
	for (size_t i = 0; i < 3; i++)
		fake_free_children(&objects[i]);
}

/* Compares the result with the transitive closure.  Change 0 is the blocked one. */
static void check_graph(uint64_t seed)
{
	struct ordered_change changes[GRAPH];
	uint64_t effects[GRAPH][3];
	bool needs[GRAPH][GRAPH];

	for (size_t i = 0; i < GRAPH; i++) {
		for (size_t j = 0; j < 3; j++)
			effects[i][j] =
				(effect_of_name(seed * 64 + i * 3 + j, BYTES_LITERAL("x")) >> 2) %
				20;
		changes[i] =
			(struct ordered_change){.bytes = i,
						.effects = {{effects[i], 1}, {effects[i] + 1, 2}},
						.is_blocked = !i};
	}
	for (size_t i = 0; i < GRAPH; i++)
		for (size_t j = 0; j < GRAPH; j++)
			needs[i][j] = i == j || effects[i][1] == effects[j][0] ||
				      effects[i][2] == effects[j][0];
	for (size_t k = 0; k < GRAPH; k++)
		for (size_t i = 0; i < GRAPH; i++)
			for (size_t j = 0; j < GRAPH; j++)
				needs[i][j] |= needs[i][k] && needs[k][j];
	assert_int_equal(change_order_sort(changes, GRAPH), ERR_OK);
	for (size_t i = 0; i < GRAPH; i++) {
		assert_int_equal(changes[i].is_blocked, needs[changes[i].bytes][0]);
		for (size_t j = i + 1; j < GRAPH; j++) {
			bool is_grouped = changes[i].group == changes[j].group;

			assert_int_equal(needs[changes[i].bytes][changes[j].bytes], is_grouped);
			assert_true(!is_grouped || needs[changes[j].bytes][changes[i].bytes]);
		}
	}
}

static void test_only_a_cycle_precedes_what_it_needs(void **state)
{
	(void)state;
	for (uint64_t seed = 0; seed < 1000; seed++)
		check_graph(seed);
}

static void test_a_long_chain_is_reversed(void **state)
{
	static struct ordered_change changes[CHAIN];
	static uint64_t effects[CHAIN + 1];

	(void)state;
	for (size_t i = 0; i < CHAIN; i++) {
		effects[i + 1] = i + 1;
		changes[i] = (struct ordered_change){
			.bytes = i, .effects = {{&effects[i], 1}, {&effects[i + 1], 1}}};
	}
	assert_int_equal(change_order_sort(changes, CHAIN), ERR_OK);
	for (size_t i = 0; i < CHAIN; i++)
		assert_int_equal(changes[i].bytes, CHAIN - 1 - i);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_database_is_one_group_in_every_encoding),
		cmocka_unit_test(test_only_a_cycle_precedes_what_it_needs),
		cmocka_unit_test(test_a_long_chain_is_reversed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
