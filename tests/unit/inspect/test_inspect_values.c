/* SPDX-License-Identifier: Apache-2.0 */
/* test_inspect_values.c - what people are shown: values of columns, the text form of answers. */
#include "shim/output/out.h"
#include "sync/core/limits.h"
#include "sync/inspect/decode.h"
#include "tests/unit/sync/stored.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

/* --- what an apiserver stored ----------------------------------------------------------------- */

/* "3.replicas" has a field that nobody knew. */
static bool has_numbers(const char *path)
{
	for (const char *at = path; *at; at += *at == '.') {
		size_t size = strcspn(at, ".[");

		if (size && strspn(at, "0123456789") == size)
			return true;
		at += size;
		while (*at == '[')
			at += strcspn(at, "]") + 1;
	}
	return false;
}

static void expect_readable(const struct object *object)
{
	for (size_t i = 0; i < object->count; i++) {
		const struct column *column = &object->columns[i];
		struct object_type type = {.format = object->format,
					   .api_version = object->api_version,
					   .kind = object->kind};
		json_t *tree = decode_column(column, &type, true), *paths, *value;
		const char *path;

		assert_non_null(tree);
		paths = decode_paths(tree);
		assert_non_null(paths);
		/* All that an apiserver stores is made of texts, numbers and messages. */
		json_object_foreach(paths, path, value)
		{
			const char *text = json_string_value(value);

			if (object->format == OBJECT_PROTO && has_numbers(path) &&
			    !strstr(path, "fieldsV1.f:"))
				fail_msg("%.*s has a field without a name: %.*s %s",
					 (int)object->kind.size, (const char *)object->kind.data,
					 (int)column->id.field.size,
					 (const char *)column->id.field.data, path);
			if (text && !strncmp(text, "base64:", 7) && column->id.part != PART_ORDER)
				fail_msg("%.*s.%.*s %s: %s", (int)object->kind.size,
					 (const char *)object->kind.data,
					 (int)column->id.field.size,
					 (const char *)column->id.field.data, path, text);
		}
		json_decref(paths);
		json_decref(tree);
	}
}

static void test_stored_objects_can_be_read(void **state)
{
	static struct stored stored;
	struct bytes value;
	unsigned count = 0;

	(void)state;
	while (stored_next(&stored, &value)) {
		struct arena arena;
		struct object object;

		arena_init(&arena, 64 * MIB);
		assert_int_equal(object_split(value, &arena, &object), ERR_OK);
		if (object.format != OBJECT_OPAQUE) /* without a uid: never synced */
			expect_readable(&object);
		count += object.format == OBJECT_PROTO;
		arena_fini(&arena);
	}
	assert_true(count > 20);
}

/* --- single values ---------------------------------------------------------------------------- */

static void expect_shown(struct bytes bytes, enum object_format format, const char *wanted)
{
	struct column column = {.id = {.field = BYTES_LITERAL("spec"), .part = PART_WHOLE},
				.bytes = bytes};
	struct object_type type = {.format = format,
				   .api_version = BYTES_LITERAL("example.com/v1"),
				   .kind = BYTES_LITERAL("Widget")};
	json_t *tree = decode_column(&column, &type, false);
	char *text;

	assert_non_null(tree);
	text = json_dumps(tree, JSON_ENCODE_ANY | JSON_COMPACT);
	assert_string_equal(text, wanted);
	free(text);
	json_decref(tree);
}

static void test_what_nobody_knows_is_guessed(void **state)
{
	(void)state;
	/* A field 2 of: 1: a text, 3: a number, 4: a message of a number. */
	expect_shown(BYTES_LITERAL("\x12\x0a\x0a\x02hi\x18\x05\x22\x02\x08\x07"), OBJECT_PROTO,
		     "{\"1\":\"hi\",\"3\":5,\"4\":{\"1\":7}}");
	/* The same field twice. */
	expect_shown(BYTES_LITERAL("\x12\x01y\x12\x01z"), OBJECT_PROTO, "[\"y\",\"z\"]");
	expect_shown(BYTES_LITERAL("\xff\xff"), OBJECT_PROTO, "\"base64://8=\"");
	expect_shown(BYTES_LITERAL("\"spec\":{\"a\":[1,0.1,null]}"), OBJECT_JSON,
		     "{\"a\":[1,0.10000000000000001,null]}");
	expect_shown(BYTES_LITERAL("\"spec\":{"), OBJECT_JSON, "\"\\\"spec\\\":{\"");
	/* spec and a map of a text, a truth and a negative number */
	expect_shown(BYTES_LITERAL("\x44spec\xa2\x41p\xf5\x41q\x24"), OBJECT_CBOR,
		     "{\"p\":true,\"q\":-5}");
}

static void expect_spec_paths(const struct object_type *type, struct bytes spec, const char *wanted)
{
	struct column column = {{.field = BYTES_LITERAL("spec"), .part = PART_WHOLE}, spec};
	json_t *tree = decode_column(&column, type, false), *paths = decode_paths(tree);
	char *text = json_dumps(paths, JSON_COMPACT);

	assert_string_equal(text, wanted);
	free(text);
	json_decref(paths);
	json_decref(tree);
}

static void test_paths_are_those_of_a_manifest(void **state)
{
	const struct object_type pod = {.format = OBJECT_PROTO,
					.api_version = BYTES_LITERAL("v1"),
					.kind = BYTES_LITERAL("Pod")};
	const struct object_type definition = {
		.format = OBJECT_JSON,
		.api_version = BYTES_LITERAL("apiextensions.k8s.io/v1beta1")};

	(void)state;
	/* Go embeds the source in a volume.  The field 127 stands for one of a newer release. */
	expect_spec_paths(
		&pod,
		BYTES_LITERAL("\x12\x0f\x0a\x0a\x0a\x01v\x12\x05\x0a\x03\x0a\x01/\xf8\x07\x05"),
		"{\"volumes[v].name\":\"v\",\"volumes[v].hostPath.path\":\"/\",\"127\":5}");
	expect_spec_paths(&definition,
			  BYTES_LITERAL("\"spec\":{\"validation\":1,\"versions\":[{}]}"),
			  "{\"versions[0].schema\":1}");
}

static void test_a_long_text_is_cut_between_characters(void **state)
{
	static char text[2 * INSPECT_TEXT_BYTES_MAX + 1];
	json_t *value;

	(void)state;
	memset(text, 'x', sizeof(text) - 1);
	memcpy(text + INSPECT_TEXT_BYTES_MAX - 1, "\xc3\xa9", 2);
	value = decode_text(bytes_of_string(text), false);
	assert_non_null(value);
	assert_true(json_string_length(value) < INSPECT_TEXT_BYTES_MAX + 20);
	assert_non_null(strstr(json_string_value(value), "x... (8192 bytes)"));
	json_decref(value);
	value = decode_text(bytes_of_string(text), true);
	assert_int_equal(json_string_length(value), sizeof(text) - 1);
	json_decref(value);
}

/* 65536 values and more are somebody's joke. */
static void test_a_column_of_too_many_values_is_shown_as_bytes(void **state)
{
	struct buffer buffer = BUFFER_INIT(MIB);

	(void)state;
	for (unsigned i = 0; i <= DECODE_VALUES_MAX; i++)
		assert_true(buffer_append(&buffer, BYTES_LITERAL("\x08\x01")));
	expect_shown(buffer_bytes(&buffer), OBJECT_PROTO,
		     "\"base64:CAEIAQgBCAEIAQgBCAEIAQgBCAEIAQgBCAEIAQgBCAEIAQgBCAEIAQgBCAEIAQgB..."
		     " (131074 bytes)\"");
	buffer_fini(&buffer);
}

static void test_names_tell_columns(void **state)
{
	static const struct {
		struct column_id id;
		const char *name;
	} all[] = {
		{{.field = BYTES_LITERAL("spec"), .part = PART_REST}, "spec"},
		{{.field = BYTES_LITERAL("spec"),
		  .sub = BYTES_LITERAL("replicas"),
		  .part = PART_WHOLE},
		 "spec.replicas"},
		{{.field = BYTES_LITERAL("data"),
		  .part = PART_ENTRY,
		  .entry = BYTES_LITERAL("app.conf")},
		 "data[app.conf]"},
		{{.field = BYTES_LITERAL("metadata"),
		  .sub = BYTES_LITERAL("managedFields"),
		  .part = PART_ENTRY,
		  .entry = BYTES_LITERAL("kubectl\0Update\0apps/v1\0\0")},
		 "metadata.managedFields[kubectl,Update,apps/v1]"},
		{{.field = BYTES_LITERAL("data"),
		  .part = PART_ENTRY,
		  .entry = BYTES_LITERAL("\x1b[m")},
		 "data[\\x1b[m]"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++) {
		struct buffer buffer = BUFFER_INIT(KIB);

		assert_true(decode_put_name(&all[i].id, &buffer) &&
			    buffer_append(&buffer, bytes_of("", 1)));
		assert_string_equal((const char *)buffer_bytes(&buffer).data, all[i].name);
		buffer_fini(&buffer);
	}
}

/* --- answers ---------------------------------------------------------------------------------- */

static void expect_text(const struct out *out, const char *wanted)
{
	struct buffer buffer = BUFFER_INIT(MIB);

	assert_int_equal(out_print(out, OUT_TEXT, &buffer), ERR_OK);
	assert_true(buffer_append(&buffer, bytes_of("", 1)));
	assert_string_equal((const char *)buffer_bytes(&buffer).data, wanted);
	buffer_fini(&buffer);
}

static void test_an_answer_is_aligned(void **state)
{
	struct out out;

	(void)state;
	out_init(&out);
	out_bytes(&out, "key", BYTES_LITERAL("a/b"));
	out_number(&out, "siblings", 2);
	out_begin_list(&out, "sites");
	out_bytes(&out, NULL, BYTES_LITERAL("hub"));
	out_bytes(&out, NULL, BYTES_LITERAL("z\xc3\xbcrich"));
	out_end(&out);
	out_begin_list(&out, "none");
	out_end(&out);
	out_begin_list(&out, "rows");
	for (int i = 0; i < 2; i++) {
		out_begin(&out, NULL);
		out_bytes(&out, "name", i ? BYTES_LITERAL("z\xc3\xbcrich") : BYTES_LITERAL("b"));
		out_truth(&out, "up", i);
		if (i)
			out_time(&out, "seen", 1700000000000);
		out_end(&out);
	}
	out_end(&out);
	out_bytes(&out, "text", BYTES_LITERAL("One.\nTwo\x1b."));
	expect_text(&out, "key:      a/b\n"
			  "siblings: 2\n"
			  "sites:    hub, z\xc3\xbcrich\n"
			  "none:     none\n"
			  "rows:\n"
			  "  NAME    UP   SEEN\n"
			  "  b       no\n"
			  "  z\xc3\xbcrich  yes  2023-11-14T22:13:20Z\n"
			  "One.\n"
			  "Two\\x1b.\n");
	out_fini(&out);
}

static void test_stored_names_and_lines_stay_text(void **state)
{
	struct out out;

	(void)state;
	out_init(&out);
	out_json(&out, "value",
		 json_pack("{ss s[{si}] s{si}}", "text", "a\nb", "rows", "\x1b[2J", 1, "n", "text",
			   2));
	out_json(&out, "text", json_pack("[ss]", "c\nd", "e"));
	expect_text(&out, "value:\n"
			  "  text: a\\nb\n"
			  "  rows:\n"
			  "    - \\x1b[2J: 1\n"
			  "  n:\n"
			  "    text: 2\n"
			  "c\\nd\n"
			  "e\n");
	out_fini(&out);
}

static void test_an_answer_has_a_bound(void **state)
{
	struct buffer buffer = BUFFER_INIT(KIB);
	static char text[MIB];
	struct out out;

	(void)state;
	memset(text, 'x', sizeof(text));
	out_init(&out);
	out_begin_list(&out, "texts");
	for (size_t i = 0; i <= OUT_BYTES_MAX / sizeof(text); i++)
		out_bytes(&out, NULL, bytes_of(text, sizeof(text)));
	out_begin(&out, NULL);
	out_end(&out);
	out_end(&out);
	assert_int_equal(out_print(&out, OUT_TEXT, &buffer), ERR_REQUEST_TOO_LARGE);
	out_fini(&out);
	buffer_fini(&buffer);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_stored_objects_can_be_read),
		cmocka_unit_test(test_what_nobody_knows_is_guessed),
		cmocka_unit_test(test_paths_are_those_of_a_manifest),
		cmocka_unit_test(test_a_long_text_is_cut_between_characters),
		cmocka_unit_test(test_a_column_of_too_many_values_is_shown_as_bytes),
		cmocka_unit_test(test_names_tell_columns),
		cmocka_unit_test(test_an_answer_is_aligned),
		cmocka_unit_test(test_stored_names_and_lines_stay_text),
		cmocka_unit_test(test_an_answer_has_a_bound),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
