/* SPDX-License-Identifier: Apache-2.0 */
/* What people are shown of a column, which another site may have written: any bytes, in any
 * encoding.
 *
 * What must hold: every column is shown; its paths are those of a tree; the answer is JSON that can
 * be read again, and a text without control characters. */
#include "tests/fuzz/fuzz.h"

#include "shim/base/limits.h"
#include "shim/output/out.h"
#include "sync/inspect/decode.h"

int LLVMFuzzerInitialize(int *arg_count, char ***args)
{
	(void)arg_count, (void)args;
	fuzz_quiet();
	return 0;
}

static const struct {
	const char *field;
	const char *sub;
	enum column_part part;
} columns[] = {
	{"", "", PART_TYPE},
	{"", "", PART_VALUE},
	{"metadata", "", PART_ORDER},
	{"metadata", "managedFields", PART_ENTRY},
	{"metadata", "labels", PART_ENTRY},
	{"metadata", "finalizers", PART_ENTRY},
	{"metadata", "creationTimestamp", PART_WHOLE},
	{"spec", "", PART_WHOLE},
	{"spec", "", PART_REST},
	{"spec", "taints", PART_ENTRY},
	{"status", "conditions", PART_ENTRY},
	{"data", "", PART_ENTRY},
	{"#7", "", PART_WHOLE},
};

static const char *const kinds[] = {"Pod", "Deployment", "Node", "Widget"};

static void must_print(const struct out *out)
{
	struct buffer buffer = BUFFER_INIT(64 * MIB);
	json_t *back;

	fuzz_must(!out_print(out, OUT_JSON, &buffer));
	back = json_loadb((const char *)buffer_bytes(&buffer).data, buffer.size, JSON_ALLOW_NUL,
			  NULL);
	fuzz_must(back != NULL);
	json_decref(back);
	buffer.size = 0;
	fuzz_must(!out_print(out, OUT_TEXT, &buffer));
	for (size_t i = 0; i < buffer.size; i++) {
		uint8_t byte = buffer_bytes(&buffer).data[i];

		fuzz_must(byte == '\n' || (byte >= ' ' && byte != 0x7f));
	}
	buffer_fini(&buffer);
}

/* An entry may have any bytes for its key. */
static void must_name(const struct column_id *id, struct bytes entry)
{
	struct buffer buffer = BUFFER_INIT(64 * MIB);
	struct column_id other = *id;
	json_t *object = json_object();

	other.entry = entry;
	fuzz_must(object && decode_put_name(&other, &buffer));
	fuzz_must(!json_object_setn_new(object, (const char *)buffer_bytes(&buffer).data,
					buffer.size, json_null()));
	json_decref(object);
	buffer_fini(&buffer);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct column column = {.bytes = {0}};
	struct object_type type = {.api_version = BYTES_LITERAL("v1")};
	struct out out;
	json_t *tree, *paths;
	size_t at;

	if (size < 2)
		return 0;
	at = data[0] % (sizeof(columns) / sizeof(*columns));
	column.id = (struct column_id){.field = bytes_of_string(columns[at].field),
				       .sub = bytes_of_string(columns[at].sub),
				       .part = columns[at].part,
				       .entry = BYTES_LITERAL("key")};
	type.format = (enum object_format)(data[1] % (OBJECT_CBOR + 1));
	type.kind = bytes_of_string(kinds[(data[1] >> 4) % 4]);
	column.bytes = bytes_of(data + 2, size - 2);
	must_name(&column.id, column.bytes);
	tree = decode_column(&column, &type, data[1] & 8);
	fuzz_must(tree != NULL);
	paths = decode_paths(tree);
	fuzz_must(paths != NULL && json_is_object(paths));
	out_init(&out);
	out_json(&out, "value", tree);
	out_begin_list(&out, "paths");
	out_json(&out, NULL, paths);
	out_end(&out);
	must_print(&out);
	out_fini(&out);
	return 0;
}
