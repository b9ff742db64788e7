/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/gate/survey.h"

#include "shim/base/grow.h"
#include "sync/core/codec/service.h"
#include "sync/core/engine/gate/ignore.h"
#include "sync/core/engine/internal.h"
#include "sync/core/engine/key_scan.h"
#include "sync/core/rules/site_secrets.h"

#include <stdio.h>
#include <stdlib.h>

/* Stored in held records and recognized there, so this beginning must never change. */
#define SERVICE_MARK "allocated twice"

#define WHY_BYTES 1024

bool survey_applies(const struct engine *engine)
{
	return rules_are_of_site(engine->config.ledger.rules);
}

bool survey_is_reason(struct bytes why)
{
	return slice_skip(&why, SERVICE_MARK);
}

struct bytes survey_resource_prefix(const struct scope *scope, struct bytes key)
{
	size_t size = scope_key(scope, key).resource.size;

	return bytes_of(key.data, size ? rules_registry(scope->view.rules).size + size + 1 : 0);
}

enum err survey_scan(struct engine *engine, struct bytes prefix, bool with_values,
		     survey_visit_fn *fn, void *context)
{
	struct store_keys *keys = NULL;
	struct keys_row row;
	enum err e = key_scan_open(engine, prefix, with_values, &keys);
	bool found = keys;

	while (!e && found) {
		e = space_keys_next(&engine->reader, keys, &row, &found);
		found = !e && found && fn(context, &row);
	}
	store_keys_close(keys);
	return e;
}

/* --- Services --------------------------------------------------------------------------------- */

static bool is_service(const struct scope *scope, struct bytes key)
{
	return slice_is(scope_key(scope, key).resource, "services/specs");
}

struct service_scan {
	struct survey *survey;
	struct arena *arena;
	struct service_allocation current; /* without its text */
	bool lacks_memory;
};

static bool make_room(struct survey *survey, struct arena *arena)
{
	return survey->allocation_count < survey->allocation_capacity ||
	       grow_in_arena(arena, &survey->allocations, &survey->allocation_capacity, 64,
			     sizeof(*survey->allocations));
}

static void note_allocation(void *context, const char *text)
{
	struct service_scan *scan = context;
	struct bytes copy;

	if (!make_room(scan->survey, scan->arena) ||
	    !arena_copy(scan->arena, bytes_of(text, strlen(text) + 1), &copy)) {
		scan->lacks_memory = true;
		return;
	}
	scan->current.text = (const char *)copy.data;
	scan->survey->allocations[scan->survey->allocation_count++] = scan->current;
}

static enum err note_service(struct key_scan *keys, const struct keys_row *row)
{
	struct service_scan scan = {.survey = keys->context,
				    .arena = &keys->job->arena,
				    .current.revision = row->visible_revision};

	if (!row->live)
		return ERR_OK;
	scan.lacks_memory = !arena_copy(scan.arena, row->key, &scan.current.key);
	if (!scan.lacks_memory)
		service_visit_allocations(row->value, note_allocation, &scan);
	return scan.lacks_memory
		       ? fault(ERR_NOMEM, "the node ports and cluster IPs of all Services")
		       : ERR_OK;
}

static int compare_allocations(const void *a, const void *b)
{
	const struct service_allocation *one = a, *other = b;
	int order = strcmp(one->text, other->text);

	return order ? order : bytes_compare(one->key, other->key);
}

static enum err sort_allocations(struct key_scan *scan)
{
	struct survey *survey = scan->context;

	if (survey->allocation_count)
		qsort(survey->allocations, survey->allocation_count, sizeof(*survey->allocations),
		      compare_allocations);
	return ERR_OK;
}

enum err survey_services(struct survey *survey, struct job *job)
{
	const struct bytes parts[] = {rules_registry(job->engine->config.ledger.rules),
				      BYTES_LITERAL(SURVEY_SERVICES)};
	const struct key_scan scan = {
		.visit = note_service, .end = sort_allocations, .context = survey};
	struct bytes prefix;

	if (survey->has_services)
		return ERR_OK;
	survey->has_services = true;
	return slice_join(&job->arena, parts, 2, &prefix) ? key_scan_add(job, prefix, scan)
							  : fault(ERR_NOMEM, "a key prefix");
}

struct service_check {
	const struct survey *survey;
	const struct reading *reading;
	const struct apply_row *row;
	char why[WHY_BYTES];
	enum err e;
};

/* The first allocation whose text is not less than `text`. */
static size_t find_allocation(const struct survey *survey, const char *text)
{
	size_t low = 0, high = survey->allocation_count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (strcmp(survey->allocations[middle].text, text) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

/* The other Service is read again, because this job may have changed it since the survey. */
static void check_allocation(void *context, const char *text)
{
	struct service_check *check = context;
	const struct survey *survey = check->survey;

	for (size_t i = find_allocation(survey, text);
	     !check->e && !check->why[0] && i < survey->allocation_count &&
	     !strcmp(survey->allocations[i].text, text);
	     i++) {
		struct bytes key = survey->allocations[i].key;
		struct rules_key name = scope_key(check->reading->stamper->scope, key);
		struct apply_row other;

		if (check->row->live && service_has_allocation(check->row->kv.value, text))
			return;
		check->e = space_get(check->reading->apply, key, &other);
		if (check->e || !other.live || !service_has_allocation(other.kv.value, text))
			continue;
		snprintf(check->why, sizeof(check->why),
			 SERVICE_MARK
			 ": the Service %.*s/%.*s at the site already has %s. Change or "
			 "delete one of the two Services",
			 (int)name.namespace.size, (const char *)name.namespace.data,
			 (int)name.name.size, (const char *)name.name.data, text);
	}
}

enum err survey_for_key(struct survey *survey, struct job *job, struct bytes key)
{
	return is_service(job->engine->stamper->scope, key) ? survey_services(survey, job) : ERR_OK;
}

enum err survey_for_entries(struct survey *survey, struct job *job, const struct entry *entries,
			    size_t count)
{
	enum err e = ERR_OK;

	for (size_t i = 0; !e && survey_applies(job->engine) && i < count; i++)
		if (entries[i].live)
			e = survey_for_key(survey, job, entries[i].key);
	return e;
}

enum err survey_check(const struct survey *survey, const struct reading *reading,
		      const struct apply_row *row, struct arena *arena, struct bytes *ret_why)
{
	const struct scope *scope = reading->stamper->scope;
	struct service_check check = {.survey = survey, .reading = reading, .row = row};

	if (!survey->has_services || !reading->visible->present ||
	    !is_service(scope, reading->key) ||
	    shown_equal(visible_shown(reading->visible), key_shown(row)) ||
	    !ignore_is_from_cloud(scope, reading->state))
		return ERR_OK;
	service_visit_allocations(reading->visible->value, check_allocation, &check);
	if (check.e || !check.why[0])
		return check.e;
	return arena_copy(arena, bytes_of_string(check.why), ret_why)
		       ? ERR_OK
		       : fault(ERR_NOMEM, "a reason");
}
