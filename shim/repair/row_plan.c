/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/repair/row_plan.h"

#include "shim/base/plain.h"
#include "shim/store/internal.h"

#include <assert.h>
#include <endian.h>
#include <stdlib.h>
#include <sys/param.h>

#define KEY_SHOWN_BYTES 1024

enum err row_plan_read(const struct row_plan *plan, const struct row_entry *entry,
		       struct row *ret_row)
{
	if (entry->source)
		return salvage_row(entry, ret_row);
	assert(entry->page < plan->recalled_count);
	*ret_row = plan->recalled[entry->page];
	return ERR_OK;
}

void row_plan_say(const struct row_plan *plan, const struct row *row, const char *what)
{
	char shown[KEY_SHOWN_BYTES];
	struct bytes key = row->key;

	plain_copy(shown, sizeof(shown), PLAIN_TEXT, &key);
	check_found(plan->report, "log: revision %lld.%lld, key \"%s\": %s",
		    (long long)row_main(row->rev), (long long)(row->rev & REV_SUB_MAX), shown,
		    what);
}

/* --- dropping history ------------------------------------------------------------------------- */

static bool is_dropped(const struct row_plan *plan, struct bytes key, int64_t number)
{
	return plan->dropped && number <= index_pair(plan->dropped, key, REV_MAIN_MAX).newest.row;
}

/* The older rows are dropped too, so that no read can fall back to one of them. */
static enum err drop_up_to(struct row_plan *plan, struct bytes key, int64_t number)
{
	struct version mark = {.row = number, .tombstone = true};

	return is_dropped(plan, key, number) ? ERR_OK : index_add(plan->dropped, key, &mark);
}

static enum err add_version(struct row_plan *plan, const struct row_entry *entry,
			    const struct row *row)
{
	struct version version = row_version(row);
	int64_t replaced = index_pair(plan->versions, row->key, REV_MAIN_MAX).visible.row;
	const struct row_entry *before = catalog_find(plan->own->log, replaced);
	enum err e = index_add(plan->versions, row->key, &version);

	if (e || version.invisible)
		return e;
	if (entry->is_swept)
		return drop_up_to(plan, row->key, row->rev);
	if (!before || before->state == STATE_INTACT)
		return ERR_OK;
	plan->outcome->dropped_rows++;
	plan->own->sweeping = MAX(plan->own->sweeping, row_main(row->rev));
	return drop_up_to(plan, row->key, replaced);
}

static enum err drop_history(struct row_plan *plan)
{
	const struct catalog *log = plan->own->log;
	enum err e = index_new(&plan->versions);

	if (!e)
		e = index_new(&plan->dropped);
	for (size_t i = 0; i < log->count && !e; i++) {
		struct row row = {0};

		e = row_plan_read(plan, &log->entries[i], &row);
		if (!e)
			e = add_version(plan, &log->entries[i], &row);
	}
	return e;
}

/* --- losses ----------------------------------------------------------------------------------- */

static void add_loss(struct rebuild_outcome *outcome, enum rebuild_loss loss, int64_t number)
{
	int64_t revision = MAX(row_main(number), 1);

	outcome->losses |= loss;
	if (!outcome->lost_from || revision < outcome->lost_from)
		outcome->lost_from = revision;
}

static bool is_given_up(const struct rebuild_options *options, struct bytes key)
{
	for (const char *const *name = options->given_up; name && *name; name++)
		if (bytes_equal(bytes_of_string(*name), key))
			return true;
	return options->gives_up_all;
}

static enum err judge_row(struct row_plan *plan, const struct row_entry *entry)
{
	struct row row = {0};
	enum err e = row_plan_read(plan, entry, &row);
	struct index_pair pair;

	if (e || is_dropped(plan, row.key, row.rev))
		return e;
	pair = index_pair(plan->versions, row.key, REV_MAIN_MAX);
	if (entry->is_uncertain) {
		if (pair_is_live(&pair) && pair.visible.row == row.rev)
			row_plan_say(plan, &row,
				     "is from an older copy, and may have changed or "
				     "been deleted since");
		return ERR_OK;
	}
	if (is_given_up(plan->options, row.key)) {
		row_plan_say(plan, &row, "the value is lost, and the key is given up");
		add_loss(plan->outcome, LOSS_GIVEN_UP, row.rev);
		return drop_up_to(plan, row.key, pair.newest.row);
	}
	row_plan_say(plan, &row, "the value is lost");
	add_loss(plan->outcome, LOSS_VALUES, row.rev);
	plan->outcome->lost_values++;
	plan->newly_lost += entry->state == STATE_BAD_VALUE;
	return ERR_OK;
}

static void report_gaps(struct row_plan *plan)
{
	const struct catalog *log = plan->own->log;

	for (size_t i = 0; i < log->gap_count; i++) {
		long long from = MAX(row_main(log->gaps[i].from), 1);

		add_loss(plan->outcome, LOSS_ROWS, log->gaps[i].from);
		if (log->gaps[i].to == INT64_MAX)
			check_found(plan->report, "log: rows from revision %lld on may be missing",
				    from);
		else
			check_found(plan->report,
				    "log: rows of revisions %lld to %lld may be missing", from,
				    MAX((long long)row_main(log->gaps[i].to), from));
	}
}

/* A mistyped key must not look like a success. */
static enum err check_given_up(const struct row_plan *plan, char *problem)
{
	for (const char *const *name = plan->options->given_up; name && *name; name++) {
		struct row row = {.key = bytes_of_string(*name)};

		row.rev = index_pair(plan->versions, row.key, REV_MAIN_MAX).visible.row;
		if (!row.rev)
			return problem_say(problem, ERR_KEY_NOT_FOUND,
					   "there is no key \"%s\", so nothing was changed. `kedge "
					   "check` lists the keys whose values are lost",
					   *name);
		if (!is_dropped(plan, row.key, row.rev))
			row_plan_say(plan, &row, "is intact, so the key is not given up");
	}
	return ERR_OK;
}

static bool is_in_doubt(const struct row_entry *entry)
{
	return entry->state != STATE_INTACT || entry->is_uncertain;
}

enum err row_plan_make(struct row_plan *plan, char problem[PROBLEM_BYTES])
{
	bool needs_keys = plan->options->given_up && plan->options->given_up[0];
	enum err e = row_plan_gather(plan, problem);
	const struct catalog *log = plan->own->log;

	if (e)
		return e;
	catalog_assert_sorted(log);
	plan->report->rows = (int64_t)log->count;
	report_gaps(plan);
	for (size_t i = 0; i < log->count; i++)
		needs_keys |= is_in_doubt(&log->entries[i]) || log->entries[i].is_swept;
	if (!needs_keys)
		return ERR_OK;
	e = drop_history(plan);
	for (size_t i = 0; i < log->count && !e; i++)
		if (is_in_doubt(&log->entries[i]))
			e = judge_row(plan, &log->entries[i]);
	return e ? e : check_given_up(plan, problem);
}

/* --- writing ---------------------------------------------------------------------------------- */

/* The placeholder keeps the checksum of the lost value, by which a later repair recognizes it. */
static enum err insert_placeholder(struct conn *target, const struct row *row, uint32_t value_crc)
{
	sqlite3_stmt *stmt = conn_stmt(target, STMT_ROW_INSERT);
	size_t size = row->value.size;
	struct row blank = *row;
	uint8_t *buffer;
	enum err e;

	if (!stmt)
		return target->unprepared;
	buffer = calloc(2, size + ROW_VALUE_CRC_BYTES);
	if (!buffer)
		return fault(ERR_NOMEM, "a value of %zu bytes", size);
	blank.value.data = buffer + size + ROW_VALUE_CRC_BYTES;
	row_bind(stmt, 0, &blank, buffer);
	value_crc = htole32(value_crc ^ (value_crc == row_value_crc(row->rev, blank.value)));
	memcpy(buffer + size, &value_crc, sizeof(value_crc));
	e = conn_run(target, stmt);
	free(buffer);
	return e;
}

enum err row_plan_write(struct row_plan *plan, struct conn *target)
{
	const struct catalog *log = plan->own->log;
	enum err e = ERR_OK;

	assert(!log->gap_count || plan->outcome->losses & LOSS_ROWS);
	for (size_t i = 0; i < log->count && !e; i++) {
		const struct row_entry *entry = &log->entries[i];
		struct row row = {0};

		assert(entry->state != STATE_BAD_HEADER);
		if (entry->is_swept)
			continue;
		e = row_plan_read(plan, entry, &row);
		if (e || is_dropped(plan, row.key, row.rev))
			continue;
		e = entry->state == STATE_INTACT
			    ? conn_row_insert(target, &row)
			    : insert_placeholder(target, &row, entry->value_crc);
	}
	return e;
}

void row_plan_fini(struct row_plan *plan)
{
	for (size_t i = 0; i < plan->donor_count; i++)
		donor_close(&plan->donors[i]);
	index_free(plan->versions);
	index_free(plan->dropped);
	free(plan->recalled);
}
