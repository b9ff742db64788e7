/* SPDX-License-Identifier: Apache-2.0 */
/* review_carriers.c - keeps a site's delivered APIServices and their carriers equal. */
#include "shim/base/slice.h"
#include "sync/core/engine/gate/survey.h"
#include "sync/core/engine/pass.h"
#include "sync/core/engine/review/carrier_copy.h"
#include "sync/core/engine/review/review.h"
#include "sync/core/rules/api_carrier.h"

#include <stdio.h>

#define CARRIER_BYTES_MAX (2 * MIB) /* more than an apiserver stores */
#define CARRIER_NAME_BYTES_MAX 317 /* a version, a dot and a group */
#define CORE_API_SERVICE "v1."	    /* Every apiserver has it. */

struct carrier_pass {
	struct pass pass;
	bool has_written; /* set by the writer, and read when the pass is done */
};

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

enum err review_store(struct open_key *open, const struct kv *old, struct bytes value)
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
	if (!e && row.is_lost)
		return ERR_AGAIN;
	if (!e && row.live && !arena_copy(&open->arena, row.kv.value, &kv->value))
		return fault(ERR_NOMEM, "an APIService");
	return e;
}

static enum err copy_key(struct pass *pass, struct open_key *open)
{
	struct carrier_pair pair = {.name = scope_key(open->stamper->scope, open->key).name};
	struct kv carrier = {0}, service = {0}, core = {0};
	enum err e;

	if (!pair.name.size || pair.name.size > CARRIER_NAME_BYTES_MAX)
		return ERR_OK;
	e = load(open, API_CARRIER_KEYS, pair.name, &carrier);
	if (!e)
		e = load(open, API_SERVICE_KEYS, pair.name, &service);
	if (!e)
		e = load(open, API_SERVICE_KEYS, BYTES_LITERAL(CORE_API_SERVICE), &core);
	if (e || carrier.value.size > CARRIER_BYTES_MAX || service.value.size > CARRIER_BYTES_MAX)
		return e == ERR_AGAIN ? ERR_OK
				      : e; /* The return of a lost value starts a review. */
	pair.carrier = carrier.value;
	pair.service = service.value;
	pair.is_encrypted = slice_skip(&core.value, "k8s:enc:");
	if (!carrier_copy(&pair, &open->arena))
		return fault(ERR_NOMEM, "the copy of an APIService");
	if (!bytes_equal(service.value, pair.service))
		container_of(pass, struct carrier_pass, pass)->has_written = true;
	e = review_store(open, &service, pair.service);
	return e ? e : review_store(open, &carrier, pair.carrier);
}

/* --- on the engine's thread ------------------------------------------------------------------- */

struct carrier_scan {
	struct pass *pass; /* NULL: the keys are only counted */
	struct review_tally tally;
	bool lacks_memory;
};

static bool visit(void *context, const struct keys_row *row)
{
	struct carrier_scan *scan = context;

	if (!row->live)
		return true;
	scan->tally.count++;
	if (row->newest_revision > scan->tally.newest)
		scan->tally.newest = row->newest_revision;
	scan->lacks_memory = scan->pass && !pass_add(scan->pass, row->key);
	return !scan->lacks_memory;
}

static enum err scan_keys(struct engine *engine, struct carrier_scan *scan)
{
	static const char *const resources[] = {API_CARRIER_KEYS, API_SERVICE_KEYS};
	struct bytes registry = rules_registry(engine->config.ledger.rules);
	char prefix[SPACE_NAME_BYTES];
	enum err e = ERR_OK;

	for (size_t i = 0; !e && !scan->lacks_memory && i < 2; i++) {
		snprintf(prefix, sizeof(prefix), "%.*s%s", (int)registry.size,
			 (const char *)registry.data, resources[i]);
		e = survey_scan(engine, bytes_of_string(prefix), false, visit, scan);
	}
	return scan->lacks_memory ? fault(ERR_NOMEM, "the keys of a pass") : e;
}

static void repeat_review(struct engine *engine)
{
	engine->review.carriers_revision = 0;
	engine->review.carriers.newest = 0;
}

static void copies_done(struct pass *pass, enum err e)
{
	/* A client may delete what the pass has created, which restores the previous tally. */
	if (e || container_of(pass, struct carrier_pass, pass)->has_written)
		repeat_review(pass->engine);
}

/* A scan does not list deleted keys, so any change of the tally causes all keys to be checked. */
void review_carriers(struct engine *engine)
{
	static const struct pass_steps steps = {.key = copy_key, .done = copies_done};
	struct review_state *review = &engine->review;
	int64_t revision = store_settled(engine->store);
	struct carrier_scan scan = {0};
	enum err e;

	if (review->carriers_revision == revision)
		return;
	review->carriers_revision = revision;
	e = scan_keys(engine, &scan);
	if (!e && scan.tally.count == review->carriers.count &&
	    scan.tally.newest == review->carriers.newest)
		return;
	review->carriers = scan.tally;
	scan.pass = pass_new(engine, &steps, sizeof(struct carrier_pass));
	if (scan.pass)
		pass_end(scan.pass, e ? e : scan_keys(engine, &scan));
}
