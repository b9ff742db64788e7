/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/gate/survey.h"

#include "shim/base/grow.h"
#include "sync/core/codec/service.h"
#include "sync/core/codec/value.h"
#include "sync/core/engine/gate/ignore.h"
#include "sync/core/engine/internal.h"
#include "sync/core/engine/key_scan.h"
#include "sync/core/rules/site_secrets.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

/* Stored in held records and recognized there, so these beginnings must never change. */
#define KEY_MARK "unused encryption key"
#define SERVICE_MARK "allocated twice"

#define WHY_BYTES 1024
#define KEY_NAMES_MAX 16 /* A rotation uses two.  With more, every key counts as used. */

struct key_usage {
	struct key_usage *next;
	struct bytes prefix;
	struct bytes wanted; /* If empty, all objects are read. */
	struct bytes names[KEY_NAMES_MAX];
	size_t count;
	bool has_objects;
	bool is_complete; /* Otherwise the scan stopped at the name that was wanted. */
};

bool survey_applies(const struct engine *engine)
{
	return rules_are_of_site(engine->config.ledger.rules);
}

bool survey_is_reason(struct bytes why)
{
	return slice_skip(&why, KEY_MARK) || slice_skip(&why, SERVICE_MARK);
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

static enum err keep_reason(const char *why, struct arena *arena, struct bytes *ret_why)
{
	return arena_copy(arena, bytes_of_string(why), ret_why) ? ERR_OK
								: fault(ERR_NOMEM, "a reason");
}

/* --- encryption keys -------------------------------------------------------------------------- */

/* Such as "aescbc:v1:key1"; empty if the value is not encrypted. */
static struct bytes key_name_of(struct bytes value)
{
	struct bytes rest = value;
	struct value_kind kind;

	/* value_kind() needs no memory for an encrypted value. */
	if (!slice_skip(&rest, "k8s:enc:") || value_kind(value, NULL, &kind))
		return bytes_of(NULL, 0);
	return kind.key_name;
}

static bool is_used(const struct key_usage *usage, struct bytes name)
{
	for (size_t i = 0; i < usage->count; i++)
		if (bytes_equal(usage->names[i], name))
			return true;
	return usage->count == KEY_NAMES_MAX;
}

static struct key_usage *find_usage(const struct survey *survey, struct bytes prefix)
{
	struct key_usage *usage = survey->key_usages;

	while (usage && !bytes_equal(usage->prefix, prefix))
		usage = usage->next;
	return usage;
}

static enum err note_key_name(struct key_scan *scan, const struct keys_row *row)
{
	struct key_usage *usage = scan->context;
	struct bytes name = row->live ? key_name_of(row->value) : bytes_of(NULL, 0);

	usage->has_objects |= row->live;
	if (!name.size || is_used(usage, name))
		return ERR_OK;
	assert(usage->count < KEY_NAMES_MAX);
	scan->is_done = bytes_equal(name, usage->wanted);
	usage->is_complete = !scan->is_done;
	return arena_copy(&scan->job->arena, name, &usage->names[usage->count++])
		       ? ERR_OK
		       : fault(ERR_NOMEM, "the name of an encryption key");
}

/* The scan stops at the wanted name, which is nearly always that of the first object. */
static enum err survey_keys(struct survey *survey, struct job *job, struct bytes prefix,
			    struct bytes wanted)
{
	struct key_usage *usage = find_usage(survey, prefix);

	if (usage) {
		if (!bytes_equal(usage->wanted, wanted))
			usage->wanted.size = 0;
		return ERR_OK;
	}
	usage = arena_calloc(&job->arena, 1, sizeof(*usage));
	if (!usage || !arena_copy(&job->arena, prefix, &usage->prefix))
		return fault(ERR_NOMEM, "the encryption keys of a resource");
	usage->wanted = wanted;
	usage->is_complete = true;
	usage->next = survey->key_usages;
	survey->key_usages = usage;
	return key_scan_add(job, prefix,
			    (struct key_scan){.visit = note_key_name, .context = usage});
}

static enum err check_key(const struct survey *survey, const struct reading *reading,
			  struct arena *arena, struct bytes *ret_why)
{
	struct bytes prefix = survey_resource_prefix(reading->stamper->scope, reading->key);
	const struct key_usage *usage = find_usage(survey, prefix);
	struct bytes name = key_name_of(reading->visible->value);
	char why[WHY_BYTES];

	if (!name.size || !usage || !usage->is_complete || is_used(usage, name) ||
	    (!usage->has_objects && !survey->is_resync))
		return ERR_OK;
	snprintf(why, sizeof(why),
		 KEY_MARK
		 ": no object of this kind at the site is encrypted with %.*s. Give the "
		 "twin's apiserver the site's EncryptionConfiguration and write the object "
		 "again, or approve it if the site's apiserver has that key",
		 name.size < 256 ? (int)name.size : 256, (const char *)name.data);
	return keep_reason(why, arena, ret_why);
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

/* --- both ------------------------------------------------------------------------------------- */

enum err survey_for_key(struct survey *survey, struct job *job, struct bytes key)
{
	const struct scope *scope = job->engine->stamper->scope;
	enum err e =
		survey_keys(survey, job, survey_resource_prefix(scope, key), bytes_of(NULL, 0));

	return e || !is_service(scope, key) ? e : survey_services(survey, job);
}

/* A delta hides the name of its key.  Only one against an encrypted value can give such a value,
 * because ciphertext has nothing in common with plain text. */
static enum err is_encrypted_delta(struct engine *engine, const struct entry *entry, bool *ret_is)
{
	struct apply_row row;
	struct arena arena;
	enum err e;

	arena_init(&arena, KEY_ARENA_BYTES);
	e = space_key_at(&engine->reader, entry->key, store_settled(engine->store), &arena, &row);
	*ret_is = !e && row.live && key_name_of(row.kv.value).size;
	arena_fini(&arena);
	return e;
}

static enum err survey_for_entry(struct survey *survey, struct job *job, const struct entry *entry)
{
	struct engine *engine = job->engine;
	const struct scope *scope = engine->stamper->scope;
	struct bytes name = entry->is_delta ? bytes_of(NULL, 0) : key_name_of(entry->value);
	bool is_encrypted = name.size;
	enum err e = entry->is_delta ? is_encrypted_delta(engine, entry, &is_encrypted) : ERR_OK;

	if (!e && is_encrypted)
		e = survey_keys(survey, job, survey_resource_prefix(scope, entry->key), name);
	return e || !is_service(scope, entry->key) ? e : survey_services(survey, job);
}

enum err survey_for_entries(struct survey *survey, struct job *job, const struct entry *entries,
			    size_t count)
{
	const struct engine *engine = job->engine;
	enum err e = ERR_OK;

	survey->is_resync = engine->asking || engine->reveal;
	for (size_t i = 0; !e && survey_applies(engine) && i < count; i++)
		if (entries[i].live)
			e = survey_for_entry(survey, job, &entries[i]);
	return e;
}

enum err survey_check(const struct survey *survey, const struct reading *reading,
		      const struct apply_row *row, struct arena *arena, struct bytes *ret_why)
{
	const struct scope *scope = reading->stamper->scope;
	struct service_check check = {.survey = survey, .reading = reading, .row = row};

	if ((!survey->key_usages && !survey->has_services) || !reading->visible->present ||
	    shown_equal(visible_shown(reading->visible), key_shown(row)) ||
	    !ignore_is_from_cloud(scope, reading->state))
		return ERR_OK;
	if (is_service(scope, reading->key))
		service_visit_allocations(reading->visible->value, check_allocation, &check);
	if (check.e)
		return check.e;
	return check.why[0] ? keep_reason(check.why, arena, ret_why)
			    : check_key(survey, reading, arena, ret_why);
}
