/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/gate/reads.h"

#include "sync/core/rules/gates.h"
#include "sync/core/rules/hold.h"

#include <stdio.h>

#define WHY_BYTES 512 /* fits an API group of 253 bytes and a version of 63 */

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
	if (!definition.size || !definition_lacks(&reading->stamper->definition, api_version))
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

enum err reads_check(const struct reading *reading, struct arena *arena, struct held_record *held)
{
	struct bytes definition;
	struct value_kind kind;
	enum hold hold;
	enum err e;

	if (!reading->visible->present)
		return ERR_OK;
	e = find_definition(reading, arena, &definition);
	if (e || (!definition.size && !knows_anything(reading->stamper)))
		return e;
	e = value_kind(reading->visible->value, arena, &kind);
	if (e)
		return e;
	hold = judge(&reading->stamper->scope->readable, reading->key, &kind);
	if (hold != HOLD_NOT && (kind.form != VALUE_ENCRYPTED || !wrote_it(reading)))
		held->why = bytes_of_string(hold_text(hold));
	else if (kind.form == VALUE_OBJECT)
		e = check_version(reading, kind.api_version, definition, arena, held);
	return e;
}

enum err reads_keeps(struct stamper *stamper, struct space_apply *apply,
		     const struct held_record *held, bool *ret_keeps)
{
	enum err e;

	*ret_keeps = false;
	if (held->cause != HELD_UNFIT || !held->with.size)
		return ERR_OK;
	e = definition_read(&stamper->definition, apply, held->with);
	*ret_keeps = !e && !stamper->definition.is_there;
	return e;
}
