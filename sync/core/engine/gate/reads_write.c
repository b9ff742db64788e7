/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/gate/reads.h"

#include "sync/core/engine/gate/ignore.h"
#include "sync/core/engine/gate/stored_forms.h"
#include "sync/core/engine/internal.h"
#include "sync/core/rules/gates.h"
#include "sync/core/rules/hold.h"
#include "sync/core/rules/site_secrets.h"

#include <stdio.h>

#define WHY_BYTES 512 /* fits an API group of 253 bytes and a version of 63 */
#define DOUBT_REMEDY \
	BYTES_LITERAL(". Approve this key if the site's apiserver can read it. Otherwise reject " \
		      "it, and write it again in a twin with the site's EncryptionConfiguration")

/* Whether this site wrote the effective value.  An encrypted value is never split into fields, so
 * one sibling holds all of it. */
static bool wrote_it(const struct reading *reading)
{
	struct site self = identity_self(reading->stamper->identity).site;
	const struct state *state = reading->state;

	for (size_t i = 0; i < state->count; i++)
		for (size_t j = 0; j < state->births[i].count; j++) {
			const struct cell *cell = &state->births[i].cells[j];

			for (size_t k = 0; k < cell->count; k++)
				if (bytes_equal(cell->siblings[k].value, reading->visible->value) &&
				    !memcmp(&cell->siblings[k].dot.actor.site, &self, SITE_BYTES))
					return true;
		}
	return false;
}

static enum hold judge(const struct readable *reads, struct bytes key,
		       const struct value_kind *kind)
{
	struct hello receiver = {
		.versions = (struct storage_versions *)reads->versions,
		.version_count = reads->version_count,
		.key_ids = (struct bytes *)reads->key_ids,
		.key_id_count = reads->key_id_count,
	};
	struct bytes any = kind->key_name;

	if (!reads->knows_keys) {
		receiver.key_ids = &any;
		receiver.key_id_count = 1;
	}
	return hold_for(&receiver, key, reads->is_moved, kind);
}

static enum err hold_for_version(struct bytes api_version, const char *rest, struct arena *arena,
				 struct held_record *held)
{
	char why[WHY_BYTES];

	snprintf(why, sizeof(why), "the object is stored as %.*s, %s", (int)api_version.size,
		 (const char *)api_version.data, rest);
	return arena_copy(arena, bytes_of_string(why), &held->why) ? ERR_OK
								   : fault(ERR_NOMEM, "a reason");
}

/* Finds the definition of a custom resource.  ret_key is empty if its versions are not known. */
static enum err find_definition(const struct reading *reading, struct arena *arena,
				struct bytes *ret_key)
{
	struct stamper *stamper = reading->stamper;
	struct rules_key key = scope_key(stamper->scope, reading->key);
	enum err e = definition_key(stamper->scope->view.rules, &key, arena, ret_key);

	if (!e && ret_key->size)
		e = definition_read(&stamper->definition, reading->apply, *ret_key);
	if (!stamper->definition.versions.count)
		*ret_key = bytes_of(NULL, 0);
	return e;
}

static enum err check_version(const struct reading *reading, struct bytes api_version,
			      struct bytes definition, struct arena *arena,
			      struct held_record *held)
{
	const struct gates *gates = reading->stamper->config.gates;

	if (gates && !gates_read(gates, api_version))
		return hold_for_version(
			api_version,
			"which the local apiserver cannot read (cannot-read in the rule "
			"file). Upgrade the apiserver, then remove that line",
			arena, held);
	if (!definition.size ||
	    !definition_lacks(&reading->stamper->definition.versions, api_version))
		return ERR_OK;
	held->with = definition;
	return hold_for_version(
		api_version,
		"which the local CustomResourceDefinition does not define. Add that "
		"version here, or store a version that the hub and the site both have",
		arena, held);
}

static bool knows_anything(const struct stamper *stamper)
{
	const struct readable *reads = &stamper->scope->readable;
	const struct gates *gates = stamper->config.gates;

	return reads->version_count || reads->knows_keys || reads->is_moved ||
	       (gates && gates->cannot_read_count);
}

/* A decision has no state that could say who has encrypted the value, so `is_own` does. */
static enum err check_value(const struct reading *reading, bool is_own, struct arena *arena,
			    struct held_record *held)
{
	struct bytes definition;
	struct value_kind kind;
	enum hold hold;
	enum err e = find_definition(reading, arena, &definition);

	if (e || (!definition.size && !knows_anything(reading->stamper)))
		return e;
	e = value_kind(reading->visible->value, arena, &kind);
	if (e)
		return e;
	hold = judge(&reading->stamper->scope->readable, reading->key, &kind);
	if (hold != HOLD_NOT &&
	    (kind.form != VALUE_ENCRYPTED || !(reading->state ? wrote_it(reading) : is_own)))
		held->why = bytes_of_string(hold_text(hold));
	else if (kind.form == VALUE_OBJECT)
		e = check_version(reading, kind.api_version, definition, arena, held);
	return e;
}

void reads_overrule(struct engine *engine, struct bytes value)
{
	struct review_state *review = &engine->review;

	review->overruled[review->overruled_count++ % REVIEW_OVERRULED_MAX] = value_digest(value);
}

static bool is_overruled(const struct review_state *review, struct bytes value)
{
	uint64_t digest = review->overruled_count ? value_digest(value) : 0;

	for (size_t i = 0; i < review->overruled_count && i < REVIEW_OVERRULED_MAX; i++)
		if (review->overruled[i] == digest)
			return true;
	return false;
}

static enum err check_others(struct engine *engine, const struct reading *reading,
			     const struct apply_row *row, struct held_record *held)
{
	enum err e = stored_forms_check_definition(engine->running, reading, row, held);

	if (e || held->why.size || is_overruled(&engine->review, reading->visible->value))
		return e;
	return stored_forms_check_encryption(engine->running, reading, row, held);
}

enum err reads_check(struct engine *engine, const struct reading *reading,
		     const struct apply_row *row, struct arena *arena, struct held_record *held)
{
	const struct scope *scope = reading->stamper->scope;
	enum err e = reading->visible->present ? check_value(reading, false, arena, held) : ERR_OK;

	if (e || held->why.size || !reading->visible->present ||
	    !rules_are_of_site(scope->view.rules) ||
	    shown_equal(visible_shown(reading->visible), key_shown(row)) ||
	    !ignore_is_from_cloud(scope, reading->state))
		return e;
	e = check_others(engine, reading, row, held);
	if (!e && reads_is_doubt(held->why) &&
	    !slice_join(arena, (struct bytes[]){held->why, DOUBT_REMEDY}, 2, &held->why))
		e = fault(ERR_NOMEM, "a reason");
	return e;
}

enum err reads_check_decision(struct engine *engine, struct open_key *open, struct bytes value,
			      bool is_foreign, struct bytes *ret_why)
{
	const struct visible visible = {.present = true, .value = value};
	const struct reading reading = {open->stamper, open->apply, open->key, NULL, &visible};
	struct held_record held = {0};
	enum err e = ERR_OK;

	if (!shown_equal(visible_shown(&visible), key_shown(&open->row))) {
		e = check_value(&reading, !is_foreign, &open->arena, &held);
		if (!e && !held.why.size)
			e = check_others(engine, &reading, &open->row, &held);
	}
	*ret_why = held.why;
	return e;
}

enum err reads_keeps(struct stamper *stamper, struct space_apply *apply,
		     const struct held_record *held, bool *ret_keeps)
{
	enum err e;

	*ret_keeps = reads_is_reason(held->why);
	if (*ret_keeps || held->cause != HELD_UNFIT || !held->with.size)
		return ERR_OK;
	e = definition_read(&stamper->definition, apply, held->with);
	*ret_keeps = !e && !stamper->definition.is_there;
	return e;
}
