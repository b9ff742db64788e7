/* SPDX-License-Identifier: Apache-2.0 */
/* The file of `kedge site add --from`.  It is refused with a message, or it gives unique, valid
 * names with labels that a selector can match. */
#include "tests/fuzz/fuzz.h"

#include "shim/base/encoding.h"
#include "sync/core/object/label_selector.h"
#include "sync/enrol/batch.h"

#include <stdio.h>

static void must_be_selectable(json_t *labels)
{
	fuzz_must(labels && json_object_size(labels) <= BATCH_LABELS_MAX);
	for (void *at = json_object_iter(labels); at; at = json_object_iter_next(labels, at)) {
		const char *problem;
		json_t *selector;
		char text[512];

		snprintf(text, sizeof(text), "%s=%s", json_object_iter_key(at),
			 json_string_value(json_object_iter_value(at)));
		selector = label_selector_parse(text, &problem);
		fuzz_must_say(label_selector_matches(selector, labels), text);
		json_decref(selector);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const char *const columns[] = {NULL, "region,store", "none"};
	struct fuzz_input input = fuzz_input_of(data, size);
	struct enrol_batch batch = {.name_from = NAME_FROM_HOSTNAME + fuzz_byte(&input) % 3};
	char problem[ENROL_PROBLEM_BYTES] = "";
	struct buffer text = BUFFER_INIT(2 * size);
	enum err e;

	batch.label_columns = columns[fuzz_byte(&input) % 3];
	fuzz_must(buffer_append(&text, fuzz_rest(&input)));
	(void)encoding_decode(&text); /* The parser must also cope with what this refuses. */
	e = enrol_batch_parse(buffer_bytes(&text), &batch, problem);
	fuzz_must(e ? e == ERR_MALFORMED && problem[0] : batch.count > 0);
	for (size_t i = 0; !e && i < batch.count; i++) {
		const char *name = batch.entries[i].name.text;

		fuzz_must_say(site_name_is_valid(bytes_of_string(name), problem), problem);
		fuzz_must(!i || strcmp(batch.entries[i - 1].name.text, name) < 0);
		must_be_selectable(json_object_get(batch.labels, name));
	}
	enrol_batch_fini(&batch);
	buffer_fini(&text);
	return 0;
}
