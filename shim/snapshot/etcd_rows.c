/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/snapshot/etcd_rows.h"

#include "api/key_value.h"
#include "shim/base/crc32c.h"
#include "shim/index/index.h"
#include "shim/snapshot/bolt_format.h"
#include "shim/snapshot/records.h"
#include "shim/store/db/schema.h"

/* --- one entry -------------------------------------------------------------------------------- */

/* Decodes the row number in a key.  Revision 0 occurs only as a compaction revision. */
static enum err number_read(const struct bolt *bolt, struct bytes key, int64_t *ret_number,
			    char *problem)
{
	int64_t revision, sub;

	if (key.size < ETCD_ROW_KEY_BYTES || key.data[8] != '_')
		return bolt_damaged(bolt, "a revision has an invalid encoding", problem);
	revision = (int64_t)big_endian(key.data, 8);
	sub = (int64_t)big_endian(key.data + 9, 8);
	if (revision > REV_MAIN_MAX)
		return problem_say(problem, ERR_STORAGE,
				   "cannot read %s: its revision %lld exceeds kedge's maximum "
				   "of %lld. Copy its keys with `etcdctl make-mirror` instead",
				   bolt_path(bolt), (long long)revision, (long long)REV_MAIN_MAX);
	if (revision < 0 || sub < 0 || sub > REV_SUB_MAX)
		return bolt_damaged(bolt, "a revision has an invalid encoding", problem);
	*ret_number = ROW_OF(revision, sub);
	return ERR_OK;
}

static bool is_sound(const struct row *row)
{
	if (!row->key.size || row->value.size > UINT32_MAX - ROW_VALUE_CRC_BYTES)
		return false;
	if (row->flags & ROW_TOMBSTONE)
		return !row->value.size && !row->create_revision && !row->version;
	if (row->flags & ROW_INVISIBLE)
		return row->create_revision >= 0 && row->version >= 0;
	return row->create_revision > 0 && row->create_revision <= row_main(row->rev) &&
	       row->version > 0;
}

enum err etcd_entry_read(const struct bolt *bolt, struct bytes key, struct bytes value,
			 struct row *ret_row, char problem[STORE_PROBLEM_BYTES])
{
	bool is_tombstone =
		key.size > ETCD_ROW_KEY_BYTES && key.data[ETCD_ROW_KEY_BYTES] == ETCD_ROW_TOMBSTONE;
	struct row row = {.rev = 0};
	struct kv kv;
	enum err e = number_read(bolt, key, &row.rev, problem);

	if (e)
		return e;
	if (value.size || is_tombstone) {
		if (!key_value_read(value, &kv))
			return bolt_damaged(bolt, "a key-value record is invalid", problem);
		if (!is_tombstone && kv.mod_revision != row_main(row.rev))
			return bolt_damaged(bolt, "a key is stored under the wrong revision",
					    problem);
		row = records_row(&kv, row.rev, is_tombstone ? ROW_TOMBSTONE : 0);
		if (!row_main(row.rev) || !is_sound(&row))
			return bolt_damaged(bolt, "a key-value record is invalid", problem);
	}
	*ret_row = row;
	return ERR_OK;
}

/* --- both buckets ----------------------------------------------------------------------------- */

static void sum(uint32_t *to, struct bytes key, struct bytes value)
{
	*to = crc32c(crc32c(*to, key), value);
}

static enum err key_step(struct etcd_rows *rows, char *problem)
{
	enum err e = bolt_cursor_next(rows->keys, &rows->key, &rows->value, problem);

	if (!e && rows->key.data)
		sum(&rows->sums[SUM_KEYS], rows->key, rows->value);
	return e;
}

/* The entry EXTRA_NUMBERS follows the revisions, and ends the rows. */
static enum err extra_step(struct etcd_rows *rows, char *problem)
{
	enum err e = bolt_cursor_next(rows->extras, &rows->extra_key, &rows->extra_value, problem);

	if (e || !rows->extra_key.data)
		return e;
	if (rows->extra_key.size != ETCD_ROW_KEY_BYTES)
		rows->extra_key = bytes_of(NULL, 0);
	else
		sum(&rows->sums[SUM_ROWS], rows->extra_key, rows->extra_value);
	return ERR_OK;
}

/* Adds kedge's flags and metadata to the row.  A row that is missing from etcd's bucket is taken
 * completely from kedge's. */
static enum err join(struct etcd_rows *rows, struct row *row, char *problem)
{
	struct extra_row extra;
	int64_t number = 0;
	enum err e = number_read(rows->bolt, rows->extra_key, &number, problem);

	if (e)
		return e;
	if (!extra_row_read(rows->extra_value, &extra))
		return bolt_damaged(rows->bolt, "the sync metadata of a key is invalid", problem);
	if (!row->key.size && extra.has_kv)
		*row = records_row(&extra.kv, number, 0);
	if (rows->is_changed) {
		row->flags |= extra.flags & (ROW_TOMBSTONE | ROW_INVISIBLE);
	} else {
		row->flags |= extra.flags;
		row->meta = extra.meta;
	}
	if (!row->key.size || is_sound(row))
		return ERR_OK;
	return bolt_damaged(rows->bolt, "a key-value record is invalid", problem);
}

/* Merges the next entries of the two buckets.  The row has no key if etcd has compacted it, or if
 * the entry only marks a revision. */
static enum err take(struct etcd_rows *rows, struct row *row, char *problem)
{
	int order = !rows->key.data ? 1
		    : !rows->extra_key.data
			    ? -1
			    : bytes_compare(bytes_of(rows->key.data, ETCD_ROW_KEY_BYTES),
					    rows->extra_key);
	enum err e = ERR_OK;

	*row = (struct row){.rev = 0};
	rows->key_is_read = order <= 0;
	rows->extra_is_read = order >= 0;
	if (order <= 0)
		e = etcd_entry_read(rows->bolt, rows->key, rows->value, row, problem);
	if (!e && order <= 0)
		rows->newest = row_main(row->rev);
	return e || order < 0 ? e : join(rows, row, problem);
}

static enum err step(struct etcd_rows *rows, char *problem)
{
	enum err e = ERR_OK;

	if (rows->key_is_read)
		e = key_step(rows, problem);
	if (!e && rows->extra_is_read)
		e = extra_step(rows, problem);
	rows->key_is_read = rows->extra_is_read = false;
	if (!e && rows->key.data && rows->key.size < ETCD_ROW_KEY_BYTES)
		e = bolt_damaged(rows->bolt, "a revision has an invalid encoding", problem);
	return e;
}

/* Computes the flag bits that record the last sub-revision of the previous revision, as the store's
 * writer does. */
static unsigned flags_before(const struct etcd_rows *rows, const struct row *row)
{
	if (row->rev & REV_SUB_MAX || row_main(rows->before) != row_main(row->rev) - 1 ||
	    row->flags >> ROW_BEFORE_SHIFT)
		return 0;
	return (unsigned)(rows->before & REV_SUB_MAX) << ROW_BEFORE_SHIFT;
}

enum err etcd_rows_next(struct etcd_rows *rows, struct row *ret_row,
			char problem[STORE_PROBLEM_BYTES])
{
	enum err e;

	do {
		*ret_row = (struct row){.rev = 0};
		e = step(rows, problem);
		if (e || (!rows->key.data && !rows->extra_key.data))
			return e;
		e = take(rows, ret_row, problem);
	} while (!e && !ret_row->key.size);
	if (e)
		return e;
	ret_row->flags |= flags_before(rows, ret_row);
	rows->before = ret_row->rev;
	return ERR_OK;
}

enum err etcd_rows_seek(struct etcd_rows *rows, int64_t number, char problem[STORE_PROBLEM_BYTES])
{
	uint8_t key[ETCD_ROW_KEY_BYTES + 1];
	struct bytes target = bytes_of(key, etcd_row_key(key, number, false));
	enum err e = bolt_cursor_seek(rows->keys, target, problem);

	if (!e)
		e = bolt_cursor_seek(rows->extras, target, problem);
	rows->key_is_read = rows->extra_is_read = true;
	rows->before = 0;
	return e;
}

/* --- opening and closing ---------------------------------------------------------------------- */

static enum err numbers_find(struct etcd_rows *rows, char *problem)
{
	struct bytes key, value;
	enum err e = bolt_cursor_seek(rows->extras, BYTES_LITERAL(EXTRA_NUMBERS), problem);

	if (!e)
		e = bolt_cursor_next(rows->extras, &key, &value, problem);
	if (e || !key.data)
		return e;
	if (extra_numbers_read(value, &rows->numbers))
		return ERR_OK;
	return bolt_damaged(rows->bolt, "kedge's metadata is invalid", problem);
}

/* Checks whether etcd's bucket has a revision above the one at which kedge wrote the file. */
static enum err change_find(struct etcd_rows *rows, char *problem)
{
	enum err e = etcd_rows_seek(rows, ROW_OF(rows->numbers.head + 1, 0), problem);

	if (!e)
		e = key_step(rows, problem);
	rows->is_changed = rows->key.data != NULL;
	return e;
}

enum err etcd_rows_open(struct etcd_rows *rows, struct bolt *bolt,
			char problem[STORE_PROBLEM_BYTES])
{
	enum err e;

	*rows = (struct etcd_rows){.bolt = bolt};
	e = bolt_cursor_open(bolt, ETCD_ROW_BUCKET, &rows->keys, problem);
	if (!e)
		e = bolt_cursor_open(bolt, EXTRA_BUCKET, &rows->extras, problem);
	if (!e)
		e = numbers_find(rows, problem);
	if (!e)
		e = change_find(rows, problem);
	if (!e)
		e = etcd_rows_seek(rows, 0, problem);
	memset(rows->sums, 0, sizeof(rows->sums));
	if (e)
		etcd_rows_close(rows);
	return e;
}

void etcd_rows_close(struct etcd_rows *rows)
{
	bolt_cursor_close(rows->keys);
	bolt_cursor_close(rows->extras);
	rows->keys = rows->extras = NULL;
}
