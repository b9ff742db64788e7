/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/records/placement.h"

#include "shim/base/crc32c.h"
#include "sync/core/object/label_selector.h"
#include "sync/twin/query/health_rules.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>

#define UPGRADE_DEADLINE_MS 3600000 /* Two members download, install and verify in turn. */
#define DEFAULT_DEADLINE_MS (10 * 60 * INT64_C(1000))
#define DEFAULT_DOWNLOAD_MS (6 * 3600 * INT64_C(1000))
#define DEFAULT_HELPER "busybox:1.37-musl"
#define ALSO_MAX 64 /* as in the definition */
#define DEFAULT_MIN_READY_PERCENT 50
#define DURATION_PART_MAX 99999 /* as in the definition's pattern */

static bool refuse(struct placement *placement, const char *stage, const char *field,
		   const char *problem)
{
	message_set(placement->problem, "spec.%s%s%s%s is invalid: %s", stage ? "stages[" : "",
		    stage ? stage : "", stage ? "]." : "", field, problem);
	return false;
}

/* Reads "90s", "30m" or "1h30m".  An absent value leaves the default. */
static bool read_duration(const json_t *value, int64_t *duration_ms)
{
	const char *text = json_string_value(value);
	int64_t seconds = 0;

	if (!value)
		return true;
	if (!text || !*text || strlen(text) > 32)
		return false;
	while (*text) {
		char *unit;
		long long number = strtoll(text, &unit, 10);

		if (!isdigit((unsigned char)*text) || number > DURATION_PART_MAX || !*unit ||
		    !strchr("hms", *unit))
			return false;
		seconds += number * (*unit == 'h' ? 3600 : *unit == 'm' ? 60 : 1);
		text = unit + 1;
	}
	*duration_ms = seconds * 1000;
	return true;
}

static bool read_share(const json_t *value, struct site_share *share)
{
	const char *text = json_string_value(value);
	char *end;

	if (!value)
		return true;
	if (!text) {
		*share = (struct site_share){json_integer_value(value), false};
		return json_is_integer(value) && share->number >= 0;
	}
	*share = (struct site_share){strtoll(text, &end, 10), true};
	return isdigit((unsigned char)*text) && !strcmp(end, "%") && share->number <= 100;
}

static struct placement_stage *add_stage(struct placement *placement, const char *name)
{
	struct placement_stage *stage = &placement->stages[placement->stage_count++];

	assert(placement->stage_count <= PLACEMENT_STAGES_MAX);
	*stage = (struct placement_stage){.name = name,
					  .min_ready = {DEFAULT_MIN_READY_PERCENT, true}};
	return stage;
}

static bool read_stage(struct placement *placement, const json_t *json)
{
	static const char share[] = "use a number of sites, or a percentage from 0% to 100%";
	const char *name = object_json_text(json, "name"),
		   *approval = object_json_text(json, "approval");
	struct placement_stage *stage;

	if (!name[0] || strlen(name) >= FLEET_NAME_BYTES)
		return refuse(placement, name, "name", "use 1 to 63 characters");
	for (size_t i = 0; i < placement->stage_count; i++)
		if (!strcmp(placement->stages[i].name, name))
			return refuse(placement, name, "name", "two stages have this name");
	stage = add_stage(placement, name);
	stage->selector = json_object_get(json, "siteSelector");
	stage->needs_approval = !strcmp(approval, "Manual");
	stage->max_concurrent = object_json_integer(json, "maxConcurrent");
	if (stage->selector && label_selector_check(stage->selector))
		return refuse(placement, name, "siteSelector",
			      label_selector_check(stage->selector));
	if (approval[0] && !stage->needs_approval && strcmp(approval, "Automatic") != 0)
		return refuse(placement, name, "approval", "use Automatic or Manual");
	if (stage->max_concurrent < 0)
		return refuse(placement, name, "maxConcurrent", "use a positive number");
	if (!read_duration(json_object_get(json, "soak"), &stage->soak_ms))
		return refuse(placement, name, "soak", "use a duration such as 30m or 1h30m");
	if (!read_share(json_object_get(json, "maxFailed"), &stage->max_failed))
		return refuse(placement, name, "maxFailed", share);
	return read_share(json_object_get(json, "minReady"), &stage->min_ready) ||
	       refuse(placement, name, "minReady", share);
}

static bool read_stages(struct placement *placement, const json_t *stages)
{
	size_t count = json_array_size(stages);

	if (count >= PLACEMENT_STAGES_MAX)
		return refuse(placement, NULL, "stages", "use at most 16 stages");
	for (size_t i = 0; i < count; i++) {
		if (i && !placement->stages[i - 1].selector)
			return refuse(placement, placement->stages[i - 1].name, "siteSelector",
				      "only the last stage may omit it");
		if (!read_stage(placement, json_array_get(stages, i)))
			return false;
	}
	/* Parentheses keep these names apart from those that the definition allows. */
	if (!count || placement->stages[count - 1].selector)
		add_stage(placement, count ? "(remaining)" : "(all)");
	return true;
}

static bool is_image(const json_t *value)
{
	return json_string_length(value) &&
	       strcspn(json_string_value(value), " \t\r\n") == json_string_length(value);
}

static bool read_images(struct placement *placement, const json_t *json)
{
	const json_t *helper = json_object_get(json, "helper"),
		     *also = json_object_get(json, "also");
	struct placement_images images = {helper ? json_string_value(helper) : DEFAULT_HELPER, also,
					  DEFAULT_DOWNLOAD_MS};
	bool is_list = !also || (json_is_array(also) && json_array_size(also) <= ALSO_MAX);

	if (helper && !is_image(helper))
		return refuse(placement, NULL, "images.helper",
			      "use an image such as " DEFAULT_HELPER);
	for (size_t i = 0; i < json_array_size(also); i++)
		is_list &= is_image(json_array_get(also, i));
	if (!is_list)
		return refuse(placement, NULL, "images.also", "use a list of up to 64 images");
	if (!read_duration(json_object_get(json, "deadline"), &images.deadline_ms) ||
	    !images.deadline_ms)
		return refuse(placement, NULL, "images.deadline", "use a duration such as 6h");
	if (json_is_object(json))
		placement->images = images;
	return true;
}

static int add_to_checksum(const char *text, size_t size, void *context)
{
	uint32_t *checksum = context;

	*checksum = crc32c(*checksum, bytes_of(text, size));
	return 0;
}

static bool read_health(struct placement *placement, const json_t *rules)
{
	char field[HEALTH_FIELD_BYTES];
	const char *problem = health_rules_check(rules, field);

	if (problem)
		return refuse(placement, NULL, field, problem);
	placement->health = rules;
	json_dump_callback(rules, add_to_checksum, &placement->health_checksum, JSON_COMPACT);
	return true;
}

/* Reads a field with two values, of which the first is the default. */
static bool read_choice(struct placement *placement, const char *field, const char *first,
			const char *second, bool *ret_is_second)
{
	const char *text = object_json_text(json_object_get(placement->object, "spec"), field);
	char advice[FLEET_MESSAGE_BYTES];

	*ret_is_second = !strcmp(text, second);
	message_set(advice, "use %s or %s", first, second);
	return *ret_is_second || !text[0] || !strcmp(text, first) ||
	       refuse(placement, NULL, field, advice);
}

static bool read_spec(struct placement *placement, const json_t *spec)
{
	placement->selector = json_object_get(spec, "siteSelector");
	placement->is_paused = json_is_true(json_object_get(spec, "paused"));
	placement->adopts_releases = json_is_true(json_object_get(spec, "adoptReleases"));
	if (!placement->selector)
		return refuse(placement, NULL, "siteSelector",
			      "it is required; {} selects all sites");
	if (label_selector_check(placement->selector))
		return refuse(placement, NULL, "siteSelector",
			      label_selector_check(placement->selector));
	if (!read_choice(placement, "existing", "Block", "Replace",
			 &placement->replaces_existing) ||
	    !read_choice(placement, "onFailure", "Halt", "RollBack", &placement->rolls_back) ||
	    !read_choice(placement, "onIncompatible", "Halt", "Continue",
			 &placement->passes_incompatible))
		return false;
	if (!read_duration(json_object_get(spec, "progressDeadline"), &placement->deadline_ms) ||
	    !placement->deadline_ms)
		return refuse(placement, NULL, "progressDeadline", "use a duration such as 10m");
	return read_images(placement, json_object_get(spec, "images")) &&
	       read_health(placement, json_object_get(spec, "health")) &&
	       read_stages(placement, json_object_get(spec, "stages"));
}

static void read_recheck(struct placement *placement, json_t *spec)
{
	placement->has_recheck = json_object_get(spec, "recheck");
	placement->wants_recheck = object_json_is(spec, "recheck", "Requested") &&
				   !json_object_set_new(spec, "recheck", json_string("Done"));
}

void placement_read(struct bytes value, struct placement *ret_placement)
{
	*ret_placement = (struct placement){.object = stored_json_parse(value),
					    .deadline_ms = DEFAULT_DEADLINE_MS};
	if (value.size && !ret_placement->object)
		message_set(
			ret_placement->problem,
			"The Placement is not stored as JSON. Do not encrypt Placements at rest");
	if (ret_placement->object &&
	    !read_spec(ret_placement, json_object_get(ret_placement->object, "spec")))
		ret_placement->stage_count = 0;
	read_recheck(ret_placement, json_object_get(ret_placement->object, "spec"));
}

void placement_default_deadline(struct placement *placement, bool has_upgrade)
{
	if (!object_json_at(placement->object, "spec.progressDeadline"))
		placement->deadline_ms = has_upgrade ? UPGRADE_DEADLINE_MS : DEFAULT_DEADLINE_MS;
}

void placement_fini(struct placement *placement)
{
	json_decref(placement->object);
	*placement = (struct placement){0};
}

int placement_stage_of(const struct placement *placement, const json_t *labels)
{
	if (!placement->stage_count || !label_selector_matches(placement->selector, labels))
		return PLACEMENT_NO_STAGE;
	for (size_t i = 0; i < placement->stage_count; i++)
		if (!placement->stages[i].selector ||
		    label_selector_matches(placement->stages[i].selector, labels))
			return (int)i;
	return PLACEMENT_NO_STAGE;
}
