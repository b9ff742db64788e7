/* SPDX-License-Identifier: Apache-2.0 */
/* The code with which fleet delivery edits stored objects.
 *
 * The input is a byte that selects the key, a byte of options, and four values with "@@" between
 * them: the applied object, the new one, the twin's, and a definition.
 *
 * What must hold: no twin fails the workspace; edits of decodable objects are decodable; an object
 * that may own data is not recreated without permission; an orphaning deletion never deletes the
 * key; a Job has the TTL that was set, with no other change; a receipt can be read after it was
 * written; and the ConfigMap `site` is written only once. */
#include "tests/fuzz/fuzz.h"

#include "api/reader.h"
#include "sync/fleet/edit/status_copy.h"
#include "sync/fleet/merge/object_merge.h"
#include "sync/fleet/merge/object_update.h"
#include "sync/fleet/plan/site_fields.h"
#include "sync/fleet/plan/site_values.h"
#include "sync/fleet/records/receipt.h"

#define TTL "ttlSecondsAfterFinished"

static const char *const keys[] = {
	"deployments/a/x",
	"jobs/a/x",
	"pods/a/x",
	"configmaps/a/x",
	"services/specs/a/x",
	"example.com/databases/a/x",
	"apiextensions.k8s.io/customresourcedefinitions/x",
	"validatingwebhookconfigurations/x",
	"daemonsets/a/x",
	"statefulsets/a/x",
	"secrets/a/x",
	"namespaces/x",
	"persistentvolumeclaims/a/x",
};
static struct rules *rules;

int LLVMFuzzerInitialize(int *arg_count, char ***args)
{
	(void)arg_count, (void)args;
	fuzz_quiet();
	fuzz_must(!rules_builtin(&rules));
	return 0;
}

static struct bytes take_value(struct bytes *rest)
{
	const uint8_t *end = rest->size ? memmem(rest->data, rest->size, "@@", 2) : NULL;
	struct bytes value = bytes_of(rest->data, end ? (size_t)(end - rest->data) : rest->size);

	*rest = end ? bytes_of(end + 2, rest->size - value.size - 2) : BYTES_LITERAL("");
	return value;
}

static bool is_decodable(struct bytes value)
{
	json_t *json = value.size ? stored_json(value) : NULL;
	bool is = json || !value.size;

	json_decref(json);
	return is;
}

/* A second object in the envelope would hide the first from a decoder. */
static bool has_plain_envelope(const struct stored_object *object)
{
	struct reader reader = reader_of(bytes_of(object->value.data + 4, object->value.size - 4));
	struct field field;

	for (uint32_t n = 1; object->type.format == OBJECT_PROTO && reader_next(&reader, &field);
	     n++)
		if (field.number != n)
			return false;
	return true;
}

/* The fleet's objects come from an apiserver, whereas a site can send any bytes. */
static bool is_sound(struct workspace *work, struct bytes value, struct stored_object *ret_object)
{
	*ret_object = (struct stored_object){0};
	return !value.size ||
	       (stored_open(work, value, ret_object) && is_decodable(value) &&
		has_plain_envelope(ret_object) && ret_object->object.uid.size == 36 &&
		strspn((const char *)WORKSPACE_JOIN(work, ret_object->object.uid).data,
		       "0123456789abcdef-") == 36);
}

static void check_merge(struct workspace *work, const struct merge_request *request)
{
	struct stored_object before, after, twin, result;
	struct merge_outcome outcome;
	struct bytes copied;
	json_t *fields;

	if (!is_sound(work, request->before, &before) || !is_sound(work, request->after, &after))
		return;
	outcome = object_merge(work, request);
	copied = status_copy(work, request->after, request->twin);
	fields = json_array();
	object_is_modified(work, request->key, request->after, request->twin, fields);
	json_decref(fields);
	object_has_content(work, request->after, request->twin);
	fuzz_must(!work->failed);
	fuzz_must(outcome.action != MERGE_DELETE || (!request->orphans && !request->after.size));
	fuzz_must(outcome.action != MERGE_BLOCK || *outcome.reason);
	if (!is_sound(work, request->twin, &twin) || !bytes_equal(twin.type.kind, after.type.kind))
		return;
	fuzz_must(is_decodable(copied) && is_decodable(outcome.value));
	if (outcome.action != MERGE_PUT || !twin.value.size || !after.value.size ||
	    !object_may_own_data(request->key) || request->may_recreate || request->is_reset ||
	    request->replaces_existing)
		return;
	fuzz_must(!outcome.must_wait);
	if (stored_open(work, outcome.value, &result))
		fuzz_must(bytes_equal(result.object.uid, twin.object.uid));
}

static void check_ttl(struct workspace *work, struct bytes value)
{
	struct bytes with = object_job_set_ttl(work, value, 300);
	struct bytes without = object_job_set_ttl(work, with, -1);
	struct stored_object object;
	json_t *old, *new;

	if (!is_sound(work, value, &object) || bytes_equal(with, value))
		return;
	fuzz_must(is_decodable(without));
	old = stored_json(value);
	new = stored_json(with);
	if (!object_json_at(old, "spec." TTL)) {
		json_object_set_new(json_object_get(old, "spec"), TTL, json_integer(300));
		fuzz_must(json_equal(old, new));
	}
	json_decref(old);
	json_decref(new);
}

static void check_fleet_edits(struct workspace *work, const struct merge_request *request)
{
	json_t *values = json_pack("{ss}", "POOL", "\"},<\\\n");
	char message[FLEET_MESSAGE_BYTES];
	struct stored_object object;

	if (request->after.size && is_sound(work, request->after, &object)) {
		fuzz_must(is_decodable(status_copy_succeeded(work, request->after)));
		fuzz_must(is_decodable(site_fields_render(work, request->after, values, message)));
		fuzz_must(is_decodable(
			site_fields_as_delivered(work, request->after, request->twin)));
	}
	json_decref(values);
}

static void check_receipt(struct workspace *work, struct bytes twin)
{
	const struct receipt_origin origin = {.placement = "x", .now_ms = 1};
	struct receipt receipt, again;

	if (!receipt_read(work, twin, &receipt))
		return;
	if (twin.size)
		receipt_write_check(work, &receipt, twin);
	delivery_state_of(&(struct delivery_facts){.receipt = &receipt, .revision = "ab"});
	receipt_ask(&receipt, origin.now_ms);
	fuzz_must(receipt_read(work, receipt_write(work, &receipt, twin, &origin), &again));
	fuzz_must(again.asked_ms == origin.now_ms && again.sequence == receipt.sequence);
}

static void check_site_values(struct workspace *work, struct merge_request request)
{
	const struct site_values values = site_values_of(work, request.site, NULL);
	struct merge_outcome outcome;

	request.key = BYTES_LITERAL("configmaps/a/site");
	outcome = site_values_merge(work, &values, &request);
	if (outcome.action != MERGE_PUT)
		return;
	request.twin = outcome.value;
	fuzz_must(site_values_merge(work, &values, &request).action == MERGE_KEEP);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct fuzz_input input = fuzz_input_of(data, size);
	const char *key = keys[fuzz_below(&input, sizeof(keys) / sizeof(*keys))];
	uint8_t options = fuzz_byte(&input);
	struct bytes rest = fuzz_rest(&input);
	struct merge_request request = {
		.rules = rules,
		.site = "berlin",
		.key = bytes_of_string(key),
		.is_reset = options & 1,
		.replaces_existing = options & 2,
		.may_recreate = options & 4,
		.orphans = options & 8,
	};
	struct workspace work;

	request.before = take_value(&rest);
	request.after = take_value(&rest);
	request.twin = take_value(&rest);
	request.definition = rest;
	workspace_init(&work);
	check_merge(&work, &request);
	check_ttl(&work, request.twin);
	check_fleet_edits(&work, &request);
	check_receipt(&work, request.twin);
	check_site_values(&work, request);
	fuzz_must(!work.failed);
	workspace_fini(&work);
	return 0;
}
