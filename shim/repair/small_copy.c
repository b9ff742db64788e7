/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/repair/small_copy.h"

#include "shim/snapshot/records.h"
#include "shim/store/deferred_loss.h"

#include <sys/param.h>

/* One hour is the longest TTL that Kubernetes grants by default, for Events. */
static const char grant_sql[] =
	"INSERT OR IGNORE INTO leases SELECT lease, 3600, row_crc('leases', lease, 3600) FROM"
	" (SELECT max(rev), lease FROM log WHERE NOT flags & 2 AND key IN"
	" (SELECT key FROM log WHERE lease) GROUP BY key) WHERE lease";

static void bind_column(sqlite3_stmt *stmt, int index, const struct column *column)
{
	if (column->type == SQLITE_INTEGER)
		sqlite3_bind_int64(stmt, index, column->number);
	else if (column->type == SQLITE_TEXT)
		sqlite3_bind_text(stmt, index, (const char *)column->bytes.data,
				  (int)column->bytes.size, SQLITE_STATIC);
	else
		records_bind(stmt, index, column->bytes);
}

static enum err copy_table(const struct remains *own, enum table_id table, enum stmt insert,
			   struct conn *target)
{
	const struct catalog *rows = &own->small->tables[table];

	for (size_t i = 0; i < rows->count; i++) {
		sqlite3_stmt *stmt = conn_stmt(target, insert);
		struct column columns[SMALL_COLUMNS] = {0};
		enum err e = salvage_small_row(&rows->entries[i], table, columns);

		if (e || !stmt)
			return e ? e : target->unprepared;
		bind_column(stmt, 1, &columns[0]);
		if (table != TABLE_ALARMS)
			bind_column(stmt, 2, &columns[1]);
		e = conn_run(target, stmt);
		if (e)
			return e;
	}
	return ERR_OK;
}

struct named_number {
	const char *name;
	int64_t value;
};

static enum err set_all(struct conn *target, const struct named_number *setting)
{
	enum err e = ERR_OK;

	for (; setting->name && !e; setting++)
		e = conn_setting_set(target, setting->name, setting->value);
	return e;
}

static enum err write_settings(const struct remains *own, unsigned losses, int64_t next_head,
			       struct conn *target)
{
	const struct named_number in_place[] = {
		{SETTING_HEAD, own->head},
		{SETTING_COMPACTED, MAX(own->compacted, own->sweeping)},
		{SETTING_SWEEPING, own->sweeping},
		{SETTING_SWEPT, own->swept},
		{0},
	};
	const struct named_number moved[] = {
		{SETTING_TERM, salvage_setting(own->small, SETTING_TERM, 0)},
		{SETTING_HEAD, next_head},
		{SETTING_COMPACTED, next_head},
		{SETTING_MOVED, next_head},
		{SETTING_RESTORED, own->head > 1 ? own->head : 0},
		{SETTING_SWEEPING,
		 losses & (LOSS_ROWS | LOSS_GIVEN_UP) ? own->head : own->sweeping},
		{0},
	};
	enum err e;

	if (next_head)
		return set_all(target, moved);
	e = copy_table(own, TABLE_SETTINGS, STMT_SETTING_SET, target);
	return e ? e : set_all(target, in_place);
}

enum err small_copy(const struct remains *own, unsigned losses, int64_t next_head,
		    struct conn *target)
{
	enum err e = write_settings(own, losses, next_head, target);

	if (!e)
		e = copy_table(own, TABLE_LEASES, STMT_LEASE_SET, target);
	if (!e)
		e = copy_table(own, TABLE_ALARMS, STMT_ALARM_SET, target);
	if (!e)
		e = copy_table(own, TABLE_STATE, STMT_STATE_SET, target);
	if (!e && next_head && salvage_setting(own->small, SETTING_LIGHT, 0) > own->head)
		e = deferred_loss_put(target, next_head);
	if (!e && losses & (LOSS_LEASES | LOSS_ROWS | LOSS_OUTDATED | LOSS_TAIL))
		e = conn_exec(target, grant_sql);
	return e;
}

/* Compares the record with this number with the names that begin with the prefix.  The result is 0
 * if it is one of them, or if there is no such record. */
static int compare_record(const struct catalog *state, int64_t number, struct bytes prefix)
{
	const struct row_entry *entry = catalog_find(state, number);
	struct column columns[SMALL_COLUMNS] = {0};

	if (!entry || salvage_small_row(entry, TABLE_STATE, columns))
		return 0;
	columns[0].bytes.size = MIN(columns[0].bytes.size, prefix.size);
	return bytes_compare(columns[0].bytes, prefix);
}

bool small_copy_may_lack(const struct remains *own, struct bytes prefix)
{
	const struct catalog *state = &own->small->tables[TABLE_STATE];

	for (size_t i = 0; i < state->gap_count; i++)
		if (compare_record(state, state->gaps[i].from - 1, prefix) <= 0 &&
		    compare_record(state, state->gaps[i].to + 1, prefix) >= 0)
			return true;
	return false;
}
