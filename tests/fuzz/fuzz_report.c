/* SPDX-License-Identifier: Apache-2.0 */
/* The request of a Report call.
 *
 * An accepted report is bounded, has no control characters in its texts, and is the same after the
 * hub has stored and loaded it.  Only a machine that has agreed gets a request for a promotion. */
#include "tests/fuzz/fuzz.h"

#include "shim/base/plain.h"
#include "shim/output/machine_report.h"
#include "sync/hub/promotion_record.h"
#include "sync/hub/report_list.h"

#include <stdlib.h>

static void check_texts(json_t *object)
{
	for (void *at = json_object_iter(object); at; at = json_object_iter_next(object, at)) {
		const char *text = json_string_value(json_object_iter_value(at));

		fuzz_must(!text || !plain_acts(bytes_of_string(text)));
	}
}

static void check_promotion(json_t *list, const json_t *entry)
{
	const struct promotion_edit edit = {.record = json_pack("{sO}", "machines", list),
					    .now_ms = 1,
					    .changes = json_array()};
	const struct promotion_order order = {"0123456789abcdef", "user", 60000};
	const char *verdict = machine_report_text(json_object_get(entry, "waiting"), "verdict");
	json_t *answer = json_object();
	char problem[PROBLEM_BYTES];

	promotion_record_request(&edit, &order, problem);
	promotion_record_receive(&edit, entry, answer);
	fuzz_must(!json_object_size(answer) || !strcmp(verdict, "granted"));
	/* The outcome counts only after the delivery. */
	promotion_record_receive(&edit, entry, answer);
	check_texts(json_object_get(edit.record, "promotion"));
	json_decref(answer);
	json_decref(edit.changes);
	json_decref(edit.record);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	json_t *entry = report_list_decode(bytes_of(data, size), 1, 1), *list, *loaded, *restored;
	const json_t *findings = json_object_get(entry, "findings");
	char *stored;

	if (!entry)
		return 0;
	check_texts(entry);
	for (size_t i = 0; i < json_array_size(findings); i++)
		check_texts(json_array_get(findings, i));
	fuzz_must(machine_report_digest(entry) != 0);
	list = json_array();
	fuzz_must(report_list_add(list, entry));
	report_list_refresh(list, 1, 1);
	stored = json_dumps(list, JSON_COMPACT);
	fuzz_must(stored && strlen(stored) <= MACHINE_REPORT_BYTES_MAX + 256);
	loaded = json_loads(stored, 0, NULL);
	restored = report_list_restore(loaded);
	fuzz_must(json_equal(list, restored));
	check_promotion(list, entry);
	json_decref(restored);
	json_decref(loaded);
	free(stored);
	json_decref(list);
	json_decref(entry);
	return 0;
}
