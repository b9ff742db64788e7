/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/review/review_twin.h"

#include "sync/core/engine/gate/ignore.h"
#include "sync/core/engine/gate/survey.h"
#include "sync/core/engine/key_report.h"
#include "sync/core/engine/pass.h"
#include "sync/core/engine/review/carrier_copy.h"
#include "sync/core/ledger/twin_writes.h"
#include "sync/core/rules/api_carrier.h"

#include <stdio.h>
#include <stdlib.h>

#define SINCE_RECORD "delivers-since"
#define FIRST_TICK_MS 1000 /* The engine has been running for this long at its first review. */
#define REPEAT_MS 10000 /* between the reviews that a busy site causes */
#define WRITES_MAX 256	   /* of one review; the next one continues */

/* --- causes ----------------------------------------------------------------------------------- */

struct twin_cause {
	const char *name, *why;
};

static const struct twin_cause filtered = {
	"namespace", "The hub does not replicate this namespace. Add it to the site's namespaces,"
		     " or delete the object."};
static const struct twin_cause excluded = {
	"rule", "The sync rules do not replicate this object to the site. Write it at the site,"
		" or change its rule."};
static const struct twin_cause reconciled = {
	"maintained-by-site", "The site's API server maintains this object. To manage it in the"
			      " twin, add a rule with its name."};
static const struct twin_cause of_delivery[DELIVERY_STATES] = {
	[DELIVERY_INVALID] = {"not-deliverable", "An APIService needs spec.service and a group that"
						 " is not built in."},
	[DELIVERY_TAKEN] = {"placement", "A Placement delivers an APIService of this name. Delete"
					 " one of the two."},
	[DELIVERY_UNSENT] = {"not-sent",
			     "The APIService was written before the hub was upgraded or restored."
			     " To deliver it, change it, for example with an annotation."},
	[DELIVERY_UNCONFIRMED] = {"not-confirmed",
				  "The site has not confirmed the APIService yet."},
	[DELIVERY_REFUSED] = {"refused-by-site", "The site has its own APIService of this name, or"
						 " encrypts APIServices. Manage it at the site."},
};

/* The cause is NULL if the object is gone or reaches the site.  Any thread. */
static enum err find_cause(const struct stamper *stamper, struct bytes key,
			   const struct apply_row *row, struct arena *arena,
			   const struct twin_cause **ret_cause)
{
	const struct scope *scope = stamper->scope;
	struct row_meta meta;
	struct state state;
	enum err e;

	*ret_cause = NULL;
	if (!row->live)
		return ERR_OK;
	if (!scope_rule(scope, key)) {
		*ret_cause = scope_covers(scope, key) ? &excluded : &filtered;
		return ERR_OK;
	}
	e = key_decode(stamper, row, arena, &meta, &state);
	if (e || !ignore_is_from_cloud(scope, &state))
		return e;
	if (!scope_comes(scope, key, &state, true, false))
		*ret_cause = &excluded;
	else if (ignore_is_reconciled(scope, key, row, &(struct visible){0}))
		*ret_cause = &reconciled;
	return ERR_OK;
}

/* A rule file that has its own rule for APIServices turns the delivery off. */
static bool may_deliver(const struct scope *scope, struct bytes key, struct bytes carrier_key)
{
	return !rules_find(scope->view.rules, key)->line &&
	       scope_comes(scope, carrier_key, NULL, true, false);
}

static struct bytes value_of(const struct apply_row *row)
{
	return row->live ? row->kv.value : BYTES_LITERAL("");
}

/* --- on the writer ---------------------------------------------------------------------------- */

static enum err deliver(struct open_key *open, int64_t since_ms)
{
	const struct scope *scope = open->stamper->scope;
	struct carrier_pair pair = {.name = scope_key(scope, open->key).name,
				    .service = value_of(&open->row)};
	struct apply_row row;
	struct kv carrier = {0};
	enum err e =
		api_carrier_other_key(scope->view.rules, open->key, &open->arena, &carrier.key);

	if (!e)
		e = space_get(open->apply, carrier.key, &row);
	if (e || row.is_lost || !may_deliver(scope, open->key, carrier.key))
		return e;
	pair.carrier = carrier.value = value_of(&row);
	if (!carrier_deliver(&pair, since_ms, &open->arena))
		return fault(ERR_NOMEM, "the copy of an APIService");
	return review_store(open, &carrier, pair.carrier);
}

static enum err settle_key(struct pass *pass, struct open_key *open)
{
	struct record_name due = record_of_key(RECORD_DELIVER, open->key);
	const struct twin_cause *cause;
	struct bytes write;
	bool is_due;
	enum err e = space_get_state(open->apply, due, &is_due, &write);

	if (!e && is_due) {
		bool is_creation = write.size && write.data[0] == TWIN_CREATED;

		e = deliver(open, is_creation ? pass->engine->review.twin.since_ms : 0);
		return e ? e : space_delete_state(open->apply, due);
	}
	if (!e)
		e = find_cause(open->stamper, open->key, &open->row, &open->arena, &cause);
	return e || cause ? e
			  : space_delete_state(open->apply, record_of_key(RECORD_LOCAL, open->key));
}

static enum err store_since(struct job *job, struct space_apply *apply)
{
	return record_put_number(apply, record_named(SINCE_RECORD),
				 job->engine->review.twin.since_ms);
}

/* --- the review ------------------------------------------------------------------------------- */

struct twin_scan {
	struct engine *engine;
	struct twin_review *review;
	struct unreplicated **tail;
	struct pass *pass;
	size_t writes;
	struct arena arena; /* of one key */
	enum err e;
};

static void report(struct twin_scan *scan, struct bytes key, const struct twin_cause *cause)
{
	struct unreplicated *entry = malloc(sizeof(*entry) + key.size);

	if (!entry) {
		scan->e = fault(ERR_NOMEM, "the report of a twin");
		return;
	}
	*entry = (struct unreplicated){
		.cause = cause->name, .why = cause->why, .key_size = key.size};
	memcpy(entry->key, key.data, key.size);
	*scan->tail = entry;
	scan->tail = &entry->next;
	scan->review->count++;
	scan->review->has_objects = true;
}

static void settle_later(struct twin_scan *scan, struct bytes key)
{
	if (pass_add(scan->pass, key))
		scan->writes++;
	else
		scan->e = fault(ERR_NOMEM, "the keys of a pass");
}

static bool continues(struct twin_scan *scan)
{
	arena_reset(&scan->arena);
	return !scan->e && scan->review->count < UNREPLICATED_MAX && scan->writes < WRITES_MAX;
}

static bool read_row(struct twin_scan *scan, struct bytes key, struct apply_row *ret_row)
{
	scan->e = space_key_at(&scan->engine->reader, key, scan->review->revision, &scan->arena,
			       ret_row);
	return !scan->e;
}

static const struct twin_cause *find_delivery_cause(struct twin_scan *scan, struct bytes key)
{
	const struct scope *scope = scan->engine->stamper->scope;
	struct apply_row service, carrier;
	struct bytes carrier_key;
	enum delivery_state state;

	scan->e = api_carrier_other_key(scope->view.rules, key, &scan->arena, &carrier_key);
	if (scan->e || !read_row(scan, key, &service) || !read_row(scan, carrier_key, &carrier))
		return NULL;
	state = carrier_delivery_state(&(struct carrier_pair){.name = scope_key(scope, key).name,
							      .carrier = value_of(&carrier),
							      .service = value_of(&service)});
	if (state == DELIVERY_NONE || scope_rule(scope, key))
		return NULL;
	scan->review->has_objects = true;
	if (!may_deliver(scope, key, carrier_key))
		return &excluded;
	if (state == DELIVERY_UNCONFIRMED && !scope_comes(scope, carrier_key, NULL, false, true))
		return NULL; /* The rules do not let the site confirm it. */
	return state == DELIVERY_DONE ? NULL : &of_delivery[state];
}

/* A delivery stays due while a rule or a Placement prevents it. */
static bool visit_due(void *context, struct bytes key, struct bytes record)
{
	struct twin_scan *scan = context;
	const struct twin_cause *cause = find_delivery_cause(scan, key);

	(void)record;
	if (!scan->e && cause != &excluded && cause != &of_delivery[DELIVERY_TAKEN])
		settle_later(scan, key);
	return continues(scan);
}

static bool visit_api_service(void *context, const struct keys_row *row)
{
	struct twin_scan *scan = context;
	const struct twin_cause *cause = find_delivery_cause(scan, row->key);

	if (cause == &of_delivery[DELIVERY_UNSENT] && scan->writes)
		cause = &of_delivery[DELIVERY_UNCONFIRMED]; /* It may be on its way. */
	if (cause)
		report(scan, row->key, cause);
	return continues(scan);
}

static bool visit_local(void *context, struct bytes key, struct bytes record)
{
	struct twin_scan *scan = context;
	const struct twin_cause *cause = NULL;
	struct apply_row row;

	(void)record;
	if (read_row(scan, key, &row))
		scan->e = find_cause(scan->engine->stamper, key, &row, &scan->arena, &cause);
	if (cause)
		report(scan, key, cause);
	else if (!scan->e)
		settle_later(scan, key);
	return continues(scan);
}

static enum err scan_twin(struct twin_scan *scan)
{
	struct engine *engine = scan->engine;
	struct bytes registry = rules_registry(engine->config.ledger.rules), all = {0};
	char prefix[SPACE_NAME_BYTES];
	enum err e = engine_records(&engine->reader, RECORD_DELIVER, all, visit_due, scan);

	snprintf(prefix, sizeof(prefix), "%.*s" API_SERVICE_KEYS, (int)registry.size,
		 (const char *)registry.data);
	if (!e && continues(scan))
		e = survey_scan(engine, bytes_of_string(prefix), false, visit_api_service, scan);
	if (!e && continues(scan))
		e = engine_records(&engine->reader, RECORD_LOCAL, all, visit_local, scan);
	return e ? e : scan->e;
}

static void writes_done(struct pass *pass, enum err e)
{
	(void)e;
	pass->engine->review.twin.is_writing = false;
	pass->engine->review.twin.revision = 0;
}

/* A hub on etcd imports the APIServices from before its upgrade as if they were being created.
 * Their age distinguishes them from new ones. */
static bool load_since(struct engine *engine)
{
	static const struct job_steps steps = {.run = store_since, .is_due = true};
	int64_t *since_ms = &engine->review.twin.since_ms;
	struct job *job;

	if (!engine->config.one_change || *since_ms)
		return true;
	if (record_get_number(&engine->reader, record_named(SINCE_RECORD), since_ms) || *since_ms)
		return *since_ms;
	job = ledger_wall_ms(&engine->config.ledger) ? job_new(engine, &steps, sizeof(*job)) : NULL;
	if (!job)
		return false;
	*since_ms = ledger_wall_ms(&engine->config.ledger) - FIRST_TICK_MS;
	job_add(job);
	return true;
}

static bool is_outdated(const struct engine *engine)
{
	const struct twin_review *review = &engine->review.twin;
	const struct stamper *stamper = engine->stamper;

	if (!review->revision || stamper->twin_written > review->revision)
		return true;
	return review->has_objects && engine_now(engine) >= review->due_ms &&
	       (stamper->newest > review->revision ||
		stamper->scope_changes != review->scope_changes);
}

void review_twin(struct engine *engine)
{
	static const struct pass_steps steps = {.key = settle_key, .done = writes_done};
	struct twin_review *review = &engine->review.twin;
	struct twin_scan scan = {.engine = engine, .review = review, .tail = &review->report};

	if (!load_since(engine) || engine->asking || review->is_writing || !is_outdated(engine))
		return;
	scan.pass = pass_new(engine, &steps, sizeof(*scan.pass));
	if (!scan.pass)
		return;
	review_twin_fini(review);
	review->has_objects = false;
	review->due_ms = engine_now(engine) + REPEAT_MS;
	review->scope_changes = engine->stamper->scope_changes;
	review->revision = store_settled(engine->store);
	arena_init(&scan.arena, KEY_ARENA_BYTES);
	scan.e = scan_twin(&scan);
	arena_fini(&scan.arena);
	if (scan.e)
		review->revision = 0;
	review->is_writing = scan.writes > 0;
	pass_end(scan.pass, scan.e == ERR_COMPACTED ? ERR_OK : scan.e);
}

void review_twin_fini(struct twin_review *review)
{
	for (struct unreplicated *next; review->report; review->report = next) {
		next = review->report->next;
		free(review->report);
	}
	review->count = 0;
}

const struct unreplicated *engine_unreplicated(const struct engine *engine)
{
	return engine->review.twin.report;
}

int64_t engine_unreplicated_count(const struct engine *engine)
{
	return engine->review.twin.count;
}
