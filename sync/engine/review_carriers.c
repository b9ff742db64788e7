/* SPDX-License-Identifier: Apache-2.0 */
/* review_carriers.c - keeps a site's delivered APIServices and their carriers equal. */
#include "sync/engine/carrier_copy.h"
#include "sync/engine/pass.h"
#include "sync/engine/review.h"
#include "sync/rules/api_carrier.h"
#include "sync/slice.h"

#include <stdio.h>

#define CARRIER_BYTES_MAX (2 * MIB) /* more than an apiserver stores */
#define CARRIER_NAME_BYTES_MAX 317 /* a version, a dot and a group */
#define CORE_API_SERVICE "v1."	    /* Every apiserver has it. */

/* --- on the writer ---------------------------------------------------------------------------- */

/* Unlike a decision, this is stamped as a client's write, so a pending change stays pending. */
static enum err write_value(struct open_key *open, struct bytes key, struct bytes value)
{
	struct space_row made = {.kv = {.key = key, .value = value},
				 .is_deleted = !value.size,
				 .is_visible = true,
				 .is_own = true};
	struct stamp_row stamped;
	struct apply_row row;
	enum err e = space_next_revision(open->apply);

	if (!e)
		e = space_get(open->apply, key, &row);
	if (e)
		return e;
	stamped = (struct stamp_row){
		.key = key,
		.old_meta = row.meta,
		.old_value = row.kv.value,
		.old_present = row.live,
		.rule = scope_rule(open->stamper->scope, key),
		.tombstone = !value.size,
		.value = value,
		.revision = space_revision(open->apply),
	};
	if (stamped.rule)
		e = stamper_decide(open->stamper, open->apply, &stamped, NULL, &made.meta);
	return e ? e : space_write(open->apply, &made);
}

static enum err store(struct open_key *open, const struct kv *old, struct bytes value)
{
	const struct apply_row row = {.live = old->value.size && value.size, .kv = *old};
	bool is_other = false;
	enum err e;

	if (bytes_equal(old->value, value))
		return ERR_OK;
	e = key_has_other_object(&row, value, &open->arena, &is_other);
	if (!e && is_other)
		e = write_value(open, old->key, bytes_of(NULL, 0));
	return e ? e : write_value(open, old->key, value);
}

static enum err load(struct open_key *open, const char *prefix, struct bytes name, struct kv *kv)
{
	const struct bytes parts[] = {rules_registry(open->stamper->scope->view.rules),
				      bytes_of_string(prefix), name};
	struct apply_row row;
	enum err e;

	if (!slice_join(&open->arena, parts, 3, &kv->key))
		return fault(ERR_NOMEM, "a key");
	e = space_get(open->apply, kv->key, &row);
	if (!e && row.live && !arena_copy(&open->arena, row.kv.value, &kv->value))
		return fault(ERR_NOMEM, "an APIService");
	return e;
}

static enum err copy_key(struct pass *pass, struct open_key *open)
{
	struct carrier_pair pair = {.name = scope_key(open->stamper->scope, open->key).name};
	struct kv carrier = {0}, service = {0}, core = {0};
	enum err e;

	(void)pass;
	if (!pair.name.size || pair.name.size > CARRIER_NAME_BYTES_MAX)
		return ERR_OK;
	e = load(open, API_CARRIER_KEYS, pair.name, &carrier);
	if (!e)
		e = load(open, API_SERVICE_KEYS, pair.name, &service);
	if (!e)
		e = load(open, API_SERVICE_KEYS, BYTES_LITERAL(CORE_API_SERVICE), &core);
	if (e || carrier.value.size > CARRIER_BYTES_MAX || service.value.size > CARRIER_BYTES_MAX)
		return e;
	pair.carrier = carrier.value;
	pair.service = service.value;
	pair.is_encrypted = slice_skip(&core.value, "k8s:enc:");
	if (!carrier_copy(&pair, &open->arena))
		return fault(ERR_NOMEM, "the copy of an APIService");
	e = store(open, &service, pair.service);
	return e ? e : store(open, &carrier, pair.carrier);
}

/* --- on the engine's thread ------------------------------------------------------------------- */

static bool is_changed(const struct pass *pass, const struct keys_row *row)
{
	return row->newest_revision > pass->engine->review.carriers_revision;
}

static enum err add_changed(struct pass *pass, const char *resource)
{
	struct bytes registry = rules_registry(pass->engine->config.ledger.rules);
	char bounds[2][SPACE_NAME_BYTES];

	for (int i = 0; i < 2; i++)
		snprintf(bounds[i], sizeof(bounds[i]), "%.*s%s%c", (int)registry.size,
			 (const char *)registry.data, resource, '/' + i);
	return pass_add_range(pass, bytes_of_string(bounds[0]), bytes_of_string(bounds[1]),
			      is_changed);
}

static void copies_done(struct pass *pass, enum err e)
{
	if (e)
		pass->engine->review.carriers_revision = 0;
}

void review_carriers(struct engine *engine)
{
	static const struct pass_steps steps = {.key = copy_key, .done = copies_done};
	int64_t revision = store_settled(engine->store);
	struct pass *pass;
	enum err e;

	if (engine->review.carriers_revision == revision)
		return;
	pass = pass_new(engine, &steps, sizeof(*pass));
	if (!pass)
		return;
	e = add_changed(pass, API_CARRIER_RESOURCE);
	if (!e)
		e = add_changed(pass, API_SERVICE_RESOURCE);
	engine->review.carriers_revision = revision;
	pass_end(pass, e);
}
