/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/key_report.h"

#include "sync/core/engine/apply/oversize.h"
#include "sync/core/engine/gate/ignore.h"
#include "sync/core/engine/internal.h"
#include "sync/core/ledger/lost_edits.h"
#include "sync/core/ledger/mismatch_record.h"
#include "sync/core/ledger/siblings.h"
#include "sync/core/ledger/unsendable.h"

#include <stdio.h>

enum err engine_scope(const struct engine *engine, struct scope **ret_scope)
{
	return scope_new(&engine->config.ledger, engine->hubs, engine->hub_count, ret_scope);
}

struct space_reader engine_reader(const struct engine *engine, struct store_reader *reader)
{
	return (struct space_reader){.space = &engine->stamper->space, .store = reader};
}

struct space_reader *engine_own_reader(struct engine *engine)
{
	return &engine->reader;
}

bool engine_has_untried(const struct engine *engine)
{
	return atomic_load(&engine->trials.has_untried);
}

int64_t engine_last_write(const struct engine *engine)
{
	return atomic_load(&engine->stamper->newest);
}

int64_t engine_revision(const struct engine *engine)
{
	return store_settled(engine->store);
}

bool engine_is_undelivered(const struct engine *engine, int64_t revision)
{
	for (size_t i = 0; i < engine->record_count; i++)
		if (engine->records[i].acked[GROUP_CORE] >= revision)
			return false;
	return !engine_has_controllers(engine) && list_is_empty(&engine->peers);
}

enum err engine_report_key(struct engine *engine, struct space_reader *reader,
			   const struct scope *scope, struct bytes key, struct arena *arena,
			   struct key_report *ret_report)
{
	struct apply_row row;
	struct row_meta meta;
	enum group group;
	enum err e = space_key_at(reader, key, store_settled(engine->store), arena, &row);

	*ret_report = (struct key_report){.key = key};
	if (e)
		return e;
	ret_report->found = row.found;
	ret_report->in_scope = scope_has(scope, key, &group);
	ret_report->live = row.live;
	ret_report->value = row.kv.value;
	ret_report->newest_revision = row.newest_revision;
	ret_report->visible_revision = row.visible_revision;
	scope_policy(scope, key, &ret_report->policy);
	if (!ret_report->in_scope)
		return ERR_OK;
	if (row.found)
		e = key_decode(engine->stamper, &row, arena, &meta, &ret_report->state);
	if (!e) /* A mismatch may have no row. */
		e = held_record_read(reader, key, arena, &ret_report->held);
	ret_report->is_held = ret_report->held.why.size;
	return e;
}

/* --- records ---------------------------------------------------------------------------------- */

struct key_reporting {
	size_t prefix;
	record_visit_fn *fn;
	void *context;
};

static bool visit(void *context, struct bytes name, struct bytes value)
{
	const struct key_reporting *looking = context;

	return looking->fn(looking->context,
			   bytes_of(name.data + looking->prefix, name.size - looking->prefix),
			   value);
}

enum err engine_records(struct space_reader *reader, enum record_kind kind, struct bytes from,
			record_visit_fn *fn, void *context)
{
	struct record_name first, end;
	struct key_reporting looking = {.fn = fn, .context = context};

	record_range(kind, &first, &end);
	looking.prefix = first.size;
	first.key = from;
	return space_state_scan(reader, first, end, visit, &looking);
}

/* --- how many --------------------------------------------------------------------------------- */

struct conflict_counter {
	struct conflict_counts *counts;
	struct lost_table table;
	struct bytes registry;
};

static void count_loss(struct conflict_counter *counter, struct bytes key, int64_t since_ms,
		       bool is_counted)
{
	struct lost_summary *lost = &counter->counts->lost;
	size_t skipped = counter->registry.size;

	lost->count += is_counted;
	if (lost->key[0] && lost->since_ms <= since_ms)
		return;
	if (key.size <= skipped || memcmp(key.data, counter->registry.data, skipped) != 0)
		skipped = 0;
	lost->since_ms = since_ms;
	snprintf(lost->key, sizeof(lost->key), "%.*s", (int)(key.size - skipped),
		 (const char *)key.data + skipped);
}

static bool count_siblings(void *context, struct bytes key, struct bytes value)
{
	struct conflict_counter *counter = context;
	struct siblings_record record = siblings_decode(value);

	if (record.kind == SIBLINGS_OPEN)
		counter->counts->open++;
	else
		counter->counts->quiet++;
	counter->counts->unreviewed += record.is_outdated || record.awaits_winner;
	if (!lost_table_acknowledges(&counter->table, key, &record.loss))
		count_loss(counter, key, record.loss.since_ms,
			   !lost_table_first(&counter->table, key, LOST_WARNS));
	return true;
}

static enum err count_conflicts(struct engine *engine, struct conflict_counts *counts)
{
	struct conflict_counter counter = {counts,
					   .registry = rules_registry(engine->config.ledger.rules)};
	const struct lost_table *table = &counter.table;
	struct bytes value;
	struct arena arena;
	enum err e;

	arena_init(&arena, LOST_ARENA_BYTES);
	e = lost_table_read_bytes(&engine->reader, &arena, &value);
	if (!e && value.size)
		e = lost_table_decode(value, &arena, &counter.table);
	counts->lost_digest = lost_table_digest(value);
	for (size_t i = 0; i < table->count; i++) {
		const struct lost_entry *entry = &table->entries[i];

		if (entry->phase == LOST_WARNS)
			count_loss(&counter, entry->key, entry->since_ms,
				   entry == lost_table_first(table, entry->key, LOST_WARNS));
		counts->open += lost_edits_release(entry->key).size &&
				entry == lost_table_first(table, entry->key, LOST_LISTED);
	}
	if (!e)
		e = engine_records(&engine->reader, RECORD_SIBLINGS, bytes_of(NULL, 0),
				   count_siblings, &counter);
	arena_fini(&arena);
	return e;
}

static bool count_held(void *context, struct bytes name, struct bytes value)
{
	struct conflict_counts *counts = context;
	struct held_record held;
	bool is_decoded = held_record_decode(value, &held);

	(void)name;
	if (ignore_is_reason(held.why) || ignore_is_momentary(&held))
		return true;
	counts->held++;
	counts->deletes += is_decoded && (held.cause == HELD_BREAKER || held.cause == HELD_GUARDED);
	counts->oversized += oversize_is_held(&held);
	counts->unsendable += unsendable_is_held(&held);
	counts->mismatched += mismatch_of(&held) != MISMATCH_NONE;
	return true;
}

/* The newest client's write that may have noted something by now. */
static int64_t newest_write(const struct stamper *stamper)
{
	int64_t newest = 0;

	for (int group = 0; group < GROUPS; group++) {
		int64_t revision = atomic_load(&stamper->written[group]);

		newest = revision > newest ? revision : newest;
	}
	return newest;
}

/* A write that the counts lack may have failed, so it matters only once it can be read. */
bool engine_has_current_counts(const struct engine *engine)
{
	return engine->has_counts &&
	       engine->counts_at == atomic_load(&engine->stamper->notes_changed) &&
	       !(engine->counts_lack && engine->counts_lack <= store_settled(engine->store));
}

enum err engine_conflicts(struct engine *engine, struct conflict_counts *ret_counts)
{
	uint64_t changes = atomic_load(&engine->stamper->notes_changed);
	int64_t written = newest_write(engine->stamper), head = store_settled(engine->store);
	struct conflict_counts counts = {0};
	enum err e = ERR_OK;

	if (!engine_has_current_counts(engine)) {
		e = count_conflicts(engine, &counts);
		if (!e)
			e = records_scan(&engine->reader, RECORD_HELD, count_held, &counts);
		if (e)
			return e;
		engine->has_counts = true;
		engine->counts_at = changes;
		engine->counts_lack = written > head ? written : 0;
		engine->counts = counts;
	}
	engine->counts.closed = atomic_load(&engine->stamper->closed_siblings);
	*ret_counts = engine->counts;
	return ERR_OK;
}

/* --- keys that `kedge status` names ----------------------------------------------------------- */

struct key_naming {
	bool (*wants)(const struct held_record *held);
	shed_key_fn *fn;
	void *context;
	size_t left;
};

static bool name_key(void *context, struct bytes key, struct bytes record)
{
	struct key_naming *naming = context;
	struct held_record held;

	if (!held_record_decode(record, &held) || !naming->wants(&held))
		return true;
	naming->fn(naming->context, key);
	return --naming->left > 0;
}

enum err engine_unsendable_keys(struct engine *engine, shed_key_fn *fn, void *context)
{
	struct key_naming naming = {unsendable_is_held, fn, context, SHED_KEYS_MAX};

	return engine_records(&engine->reader, RECORD_HELD, bytes_of(NULL, 0), name_key, &naming);
}

static bool is_mismatch(const struct held_record *held)
{
	return mismatch_of(held) != MISMATCH_NONE;
}

enum err engine_mismatched_keys(struct engine *engine, shed_key_fn *fn, void *context)
{
	struct key_naming naming = {is_mismatch, fn, context, SHED_KEYS_MAX};

	return engine_records(&engine->reader, RECORD_HELD, bytes_of(NULL, 0), name_key, &naming);
}

enum err engine_shed_keys(struct engine *engine, shed_key_fn *fn, void *context)
{
	return shed_keys_visit(&engine->reader, ledger_wall_ms(&engine->config.ledger), fn,
			       context);
}
