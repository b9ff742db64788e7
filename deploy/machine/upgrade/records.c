/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/upgrade/records.h"

#include "shim/base/utf8.h"
#include "shim/output/out.h"
#include "sync/core/object/object_json.h"

#include <stddef.h>
#include <string.h>

/* The size tells the type: bool, int64_t, or else an array of characters. */
struct upgrade_field {
	const char *name;
	size_t offset, size;
};

#define FIELD(type, name, member) {name, offsetof(type, member), sizeof(((type *)0)->member)}
#define STATE(name, member) FIELD(struct upgrade_state, name, member)
#define REPORT(name, member) FIELD(struct upgrade_report, name, member)

static const struct upgrade_field state_fields[] = {
	STATE("restarts", restarts),
	STATE("request", request),
	STATE("from", from),
	STATE("to", to),
	STATE("reached", reached),
	STATE("settle-s", settle_s),
	STATE("deadline-s", deadline_s),
	STATE("had-hub", had_hub),
	STATE("had-node", had_node),
	STATE("problems", problems),
	STATE("replicated", has_replicated),
	STATE("failed-check", failed_check),
	STATE("excused", is_excused),
	STATE("reverts", reverts),
	STATE("failed", has_failed),
	STATE("delays", delays),
	STATE("retry-boot", retry_boot),
	STATE("retry-s", retry_s),
	STATE("reason", reason),
	STATE("message", message),
	{0},
};

static const struct upgrade_field report_fields[] = {
	REPORT("request", request),
	REPORT("name", name),
	REPORT("member-id", member_id),
	REPORT("version", version),
	REPORT("step", step),
	REPORT("reason", reason),
	REPORT("message", message),
	REPORT("stalled", is_stalled),
	REPORT("lacks-hub", lacks_hub),
	REPORT("retries", retries),
	{0},
};

static const char *const step_names[] = {"idle",    "download", "claim",  "snapshot", "arm",
					 "install", "verify",	"revert", "report"};

void upgrade_copy(char *to, size_t to_bytes, const char *text)
{
	const size_t size = utf8_fit(bytes_of_string(text), to_bytes - 1);

	memmove(to, text, size);
	to[size] = 0;
}

const char *upgrade_step_name(enum upgrade_step step)
{
	return step_names[step];
}

enum upgrade_step upgrade_step_named(const char *name)
{
	enum upgrade_step step = UPGRADE_REPORT;

	while (step && strcmp(step_names[step], name) != 0)
		step--;
	return step;
}

static json_t *encode(json_t *json, const struct upgrade_field *field, const void *record)
{
	for (; field->name; field++) {
		const void *at = (const char *)record + field->offset;
		json_t *value;

		if (field->size == sizeof(bool))
			value = json_boolean(*(const bool *)at);
		else if (field->size == sizeof(int64_t))
			value = json_integer(*(const int64_t *)at);
		else
			value = out_json_text(bytes_of_string(at));
		if (json_object_set_new(json, field->name, value)) {
			json_decref(json);
			return NULL;
		}
	}
	return json;
}

static void decode(const json_t *json, const struct upgrade_field *field, void *record)
{
	for (; field->name; field++) {
		void *at = (char *)record + field->offset;

		if (field->size == sizeof(bool))
			*(bool *)at = json_is_true(json_object_get(json, field->name));
		else if (field->size == sizeof(int64_t))
			*(int64_t *)at = object_json_integer(json, field->name);
		else
			upgrade_copy(at, field->size, object_json_text(json, field->name));
	}
}

json_t *upgrade_state_encode(const struct upgrade_state *state)
{
	return encode(json_pack("{ss}", "step", step_names[state->step]), state_fields, state);
}

void upgrade_state_decode(const json_t *json, struct upgrade_state *ret_state)
{
	ret_state->step = upgrade_step_named(object_json_text(json, "step"));
	decode(json, state_fields, ret_state);
}

json_t *upgrade_report_encode(const struct upgrade_report *report)
{
	return encode(json_object(), report_fields, report);
}

void upgrade_report_decode(const json_t *json, struct upgrade_report *ret_report)
{
	decode(json, report_fields, ret_report);
}
