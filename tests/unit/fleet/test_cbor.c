/* SPDX-License-Identifier: Apache-2.0 */
/* test_cbor.c - custom resources that an API server has stored as CBOR. */
#include "sync/core/object/document.h"
#include "sync/fleet/merge/object_merge.h"
#include "sync/kube/object.h"
#include "tests/unit/fleet/objects.h"

/* The head of a short string is the character with the code 64 plus its length. */
#define AT_SITE \
	BYTES_LITERAL("\331\331\367\245DkindCAnyDspec\242AaA<An\371\076\0Fstatus\241AsBok" \
		      "Hmetadata\242CuidX$" SITE_UID "DnameAxJapiVersionBv1")
#define KEY BYTES_LITERAL("example.com/anys/shop/x")

static struct bytes release(const char *number)
{
	const char *spec = TEXT("'spec':{'a':'\\u003c','n':%s}", number);

	return WORKSPACE_JOIN(&work, object_of("Any", FLEET_UID, "", spec), BYTES_LITERAL("\n"));
}

static void another_encoding_is_no_local_change(void **state)
{
	(void)state;
	assert_false(object_is_modified(&work, KEY, release("1.5"), AT_SITE, NULL));
	assert_true(object_is_modified(&work, KEY, release("2"), AT_SITE, NULL));
}

static void an_update_keeps_the_uid_and_the_status(void **state)
{
	const struct merge_request request = {.rules = rules,
					      .site = "berlin",
					      .key = KEY,
					      .before = release("1.5"),
					      .after = release("2"),
					      .twin = AT_SITE};
	struct merge_outcome outcome = object_merge(&work, &request);

	(void)state;
	assert_string_equal(field_of(outcome.value, "spec.n"), "2");
	assert_string_equal(field_of(outcome.value, "metadata.uid"), SITE_UID);
	assert_string_equal(field_of(outcome.value, "status.s"), "ok");
}

static void an_object_of_kedge_keeps_its_metadata(void **state)
{
	json_t *object = kube_object(AT_SITE, "x", &(struct kube_birth){0});

	(void)state;
	assert_string_equal(object_json_text(object, "metadata.uid"), SITE_UID);
	json_decref(object);
}

static void numbers_and_strings_are_printed_as_go_prints_them(void **state)
{
	json_t *values = document_parse(JSON("[0.1,-2.0,0.0,1e-6,1.5e-7,1.25e20,1e21,true,"
					     "'1.0\\'\\\\u001F\\u001F\\n&\\u2028\\u2029',0.50]"));
	struct bytes text;

	(void)state;
	assert_true(document_print(values, 0, &work.arena, &text));
	assert_true(
		bytes_equal(text, JSON("[0.1,-2,0,0.000001,1.5e-7,125000000000000000000,1e+21,true,"
				       "'1.0\\'\\\\u001F\\u001f\\n\\u0026\\u2028\\u2029',0.5]\n")));
	json_decref(values);
}

static void a_huge_number_leaves_the_other_values_exact(void **state)
{
	const struct bytes stored =
		JSON("[18446744073709552000,-9223372036854776000,9223372036854775807,"
		     "-9223372036854775808,0.000012345678901234568,'\\' 18446744073709552000']\n");
	json_t *values = document_parse(stored);
	struct bytes text;

	(void)state;
	assert_true(document_print(values, 0, &work.arena, &text));
	assert_true(bytes_equal(text, stored));
	json_decref(values);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(another_encoding_is_no_local_change),
		cmocka_unit_test(an_update_keeps_the_uid_and_the_status),
		cmocka_unit_test(an_object_of_kedge_keeps_its_metadata),
		cmocka_unit_test(a_huge_number_leaves_the_other_values_exact),
		cmocka_unit_test(numbers_and_strings_are_printed_as_go_prints_them),
	};

	return cmocka_run_group_tests(tests, objects_setup, objects_teardown);
}
