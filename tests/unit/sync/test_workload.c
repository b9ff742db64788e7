/* SPDX-License-Identifier: Apache-2.0 */
/* The merge of two specs.  tests/sync/edits has the same in protobuf, from a real API server. */
#include "sync/core/codec/workload.h"

#include "sync/core/limits.h"
#include "tests/unit/sync/random.h"
#include "tests/unit/sync/stored.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define APP(more) "{\"name\":\"app\"" more "}"
#define LOG(more) "{\"name\":\"log\"" more "}"
#define IMAGE(tag) ",\"image\":\"" tag "\""
#define ENV(value) ",\"env\":[{\"name\":\"A\"," value "}]"
#define LIMITS(cpu) ",\"resources\":" cpu
#define NOTES(entries) "\"annotations\":{" entries "}"
#define RESTARTED "\"kubectl.kubernetes.io/restartedAt\":\"now\""
#define PROFILE "\"container.apparmor.security.beta.kubernetes.io/log\":\"x\""
#define POD(metadata, containers) \
	"{\"template\":{\"metadata\":{" metadata "},\"spec\":{\"containers\":[" containers "]}}}"
#define CRON(fields) "{\"jobTemplate\":{\"spec\":" POD("", APP("")) "}" fields "}"

static struct arena arena;

static struct bytes spec_of(const char *spec, struct object *ret_object)
{
	bool is_cron = strstr(spec, "jobTemplate");
	struct bytes value;
	char text[1024];

	snprintf(text, sizeof(text),
		 "{\"kind\":\"%s\",\"apiVersion\":\"%s/"
		 "v1\",\"metadata\":{\"uid\":\"u\"},\"spec\":%s}",
		 is_cron ? "CronJob" : "Deployment", is_cron ? "batch" : "apps", spec);
	assert_true(arena_copy(&arena, bytes_of_string(text), &value));
	assert_int_equal(object_split(value, &arena, ret_object), ERR_OK);
	assert_non_null(workload_spec(ret_object));
	return workload_spec(ret_object)->bytes;
}

/* It must not matter which side is which.  `expected` is NULL for a conflict. */
static void expect(const char *base, const char *one, const char *other, const char *expected)
{
	arena_init(&arena, MIB);
	for (int is_swapped = 0; is_swapped < 2; is_swapped++) {
		struct object object;
		struct workload_specs specs = {spec_of(base, &object),
					       spec_of(is_swapped ? other : one, &object),
					       spec_of(is_swapped ? one : other, &object)};
		struct bytes merged;

		assert_int_equal(workload_merge(&object, &specs, &arena, &merged), ERR_OK);
		if (!bytes_equal(merged, expected ? spec_of(expected, &object) : bytes_of(NULL, 0)))
			fail_msg("%s and %s give %.*s", one, other, (int)merged.size,
				 merged.size ? (const char *)merged.data : "");
	}
	arena_fini(&arena);
}

static void test_each_part_comes_from_the_side_that_changed_it(void **state)
{
	(void)state;
	expect(POD("", APP(IMAGE("1"))), POD("", APP(IMAGE("2"))),
	       POD(NOTES(RESTARTED), APP(IMAGE("1"))), POD(NOTES(RESTARTED), APP(IMAGE("2"))));
	expect(POD("", APP(IMAGE("1") LIMITS("1"))), POD("", APP(IMAGE("2") LIMITS("1"))),
	       POD("", APP(IMAGE("1") LIMITS("2")) "," LOG("")),
	       POD("", APP(IMAGE("2") LIMITS("2")) "," LOG("")));
	expect(POD(NOTES("\"b\":\"1\""), APP("")), POD(NOTES("\"a\":\"1\""), APP("")),
	       POD(NOTES("\"b\":\"1\",\"c\":\"1\""), APP("")),
	       POD(NOTES("\"a\":\"1\",\"c\":\"1\""), APP("")));
	expect(POD(NOTES(RESTARTED), APP(ENV("\"value\":\"1\""))), POD(NOTES(RESTARTED), APP("")),
	       POD("", APP(ENV("\"value\":\"1\""))), POD("", APP("")));
	expect(CRON(",\"schedule\":\"1\""), CRON(",\"schedule\":\"2\""),
	       CRON(",\"schedule\":\"1\",\"suspend\":true"),
	       CRON(",\"schedule\":\"2\",\"suspend\":true"));
}

static void test_two_changes_of_one_part_are_a_conflict(void **state)
{
	(void)state;
	expect(POD("", APP(IMAGE("1"))), POD("", APP(IMAGE("2"))), POD("", APP(IMAGE("3"))), NULL);
	expect(POD("", APP("")), POD("", APP(LIMITS("1"))), POD("", APP("") "," LOG("")), NULL);
	expect(CRON(",\"schedule\":\"1\""), CRON(",\"schedule\":\"2\""),
	       CRON(",\"schedule\":\"1\",\"timeZone\":\"UTC\""), NULL);
}

static void test_what_could_make_an_invalid_spec_is_a_conflict(void **state)
{
	(void)state;
	expect(POD("", APP("") "," LOG("")), POD("", APP("")),
	       POD("", APP("") "," LOG(ENV("\"value\":\"1\""))), NULL);
	expect(POD("", APP("") "," LOG("")), POD("", APP("")),
	       POD(NOTES(PROFILE), APP("") "," LOG("")), NULL);
	expect(POD("", APP("")), POD("", APP(LIMITS("1"))),
	       POD("", APP(ENV("\"valueFrom\":{\"fileKeyRef\":{}}"))), NULL);
}

static struct bytes with_random_byte(struct bytes spec)
{
	uint8_t *copy = arena_alloc(&arena, spec.size);

	assert_non_null(copy);
	memcpy(copy, spec.data, spec.size);
	copy[random_below((unsigned)spec.size)] = (uint8_t)random_below(256);
	return bytes_of(copy, spec.size);
}

/* A peer can send any bytes as a spec. */
static void test_a_changed_spec_merges_with_its_base_to_itself_or_not_at_all(void **state)
{
	static struct stored stored;
	struct bytes value = stored_find(&stored, "deployments");
	unsigned merges = 0;

	(void)state;
	random_start(__func__);
	for (unsigned runs = random_runs(20000); runs > 0; runs--) {
		struct workload_specs specs;
		struct object object;
		struct bytes merged;

		arena_init(&arena, MIB);
		assert_int_equal(object_split(value, &arena, &object), ERR_OK);
		specs.base = specs.theirs = workload_spec(&object)->bytes;
		specs.ours = with_random_byte(specs.base);
		assert_int_equal(workload_merge(&object, &specs, &arena, &merged), ERR_OK);
		assert_true(!merged.size || bytes_equal(merged, specs.ours));
		specs.theirs = with_random_byte(specs.base);
		assert_int_equal(workload_merge(&object, &specs, &arena, &merged), ERR_OK);
		merges += merged.size > 0;
		arena_fini(&arena);
	}
	assert_true(merges > 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_each_part_comes_from_the_side_that_changed_it),
		cmocka_unit_test(test_two_changes_of_one_part_are_a_conflict),
		cmocka_unit_test(test_what_could_make_an_invalid_spec_is_a_conflict),
		cmocka_unit_test(test_a_changed_spec_merges_with_its_base_to_itself_or_not_at_all),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
