/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/snapshot/etcd_snapshot.h"

#include "api/reader.h"
#include "shim/base/crc32c.h"
#include "shim/base/small_file.h"
#include "shim/snapshot/etcd_rows.h"
#include "shim/snapshot/etcd_small.h"
#include "shim/snapshot/etcd_users.h"
#include "shim/snapshot/records.h"
#include "shim/store/files/backup.h"
#include "shim/store/load.h"

#include <stdlib.h>

struct etcd_snapshot {
	struct bolt *bolt;
	struct etcd_rows rows;
	struct index *index;
	struct contents contents; /* of all rows */
	int64_t head;
	int64_t compacted;
	uint32_t sums[SUM_COUNT];
};

bool etcd_snapshot_is_one(const char *path)
{
	uint8_t beginning[32 + 1];
	ssize_t size = small_file_read(path, beginning, sizeof(beginning));

	return size == sizeof(beginning) - 1 && bolt_is_one(bytes_of(beginning, (size_t)size));
}

/* --- leases and state ------------------------------------------------------------------------- */

/* One pass over a small bucket, which computes its checksum and may copy it. */
struct copying {
	struct etcd_snapshot *snapshot;
	struct conn *target; /* NULL: nothing is copied */
	uint32_t *sum;
};

/* leasepb.Lease: 1 id, 2 TTL. */
static enum err on_lease(void *context, struct bytes key, struct bytes value, char *problem)
{
	const struct copying *copying = context;
	struct reader reader = reader_of(value);
	int64_t numbers[3] = {0};
	struct field field;

	*copying->sum = crc32c(crc32c(*copying->sum, key), value);
	while (reader_next(&reader, &field))
		if (field.number < 3 && field.type == FIELD_VARINT)
			numbers[field.number] = (int64_t)field.value;
	if (reader.malformed || !load_lease_is_sound(numbers[1], numbers[2]))
		return bolt_damaged(copying->snapshot->bolt, "a lease record is invalid", problem);
	return copying->target ? records_set_lease(copying->target, numbers[1], numbers[2])
			       : ERR_OK;
}

static enum err on_state(void *context, struct bytes key, struct bytes value, char *problem)
{
	const struct copying *copying = context;
	struct bytes name, record;

	*copying->sum = crc32c(crc32c(*copying->sum, key), value);
	if (!extra_record_read(value, &name, &record))
		return bolt_damaged(copying->snapshot->bolt, "a sync record is invalid", problem);
	return copying->target ? records_set_state(copying->target, name, record) : ERR_OK;
}

static enum err small_read(struct etcd_snapshot *snapshot, struct conn *target, char *problem)
{
	struct copying copying = {snapshot, target, &snapshot->sums[SUM_LEASES]};
	enum err e;

	memset(snapshot->sums, 0, sizeof(snapshot->sums));
	e = bolt_scan(snapshot->bolt, "lease", on_lease, &copying, problem);
	copying.sum = &snapshot->sums[SUM_STATE];
	if (e || snapshot->rows.is_changed)
		return e;
	return bolt_scan(snapshot->bolt, EXTRA_STATE_BUCKET, on_state, &copying, problem);
}

/* --- verification ----------------------------------------------------------------------------- */

/* Reads the compaction revision.  A compaction that is only scheduled also counts. */
static enum err on_meta(void *context, struct bytes key, struct bytes value, char *problem)
{
	struct etcd_snapshot *snapshot = context;
	struct row row;
	enum err e;

	if (!bytes_equal(key, BYTES_LITERAL(ETCD_META_FINISHED)) &&
	    !bytes_equal(key, BYTES_LITERAL(ETCD_META_SCHEDULED)))
		return ERR_OK;
	e = etcd_entry_read(snapshot->bolt, value, bytes_of(NULL, 0), &row, problem);
	if (!e && row_main(row.rev) > snapshot->compacted)
		snapshot->compacted = row_main(row.rev);
	return e;
}

static enum err row_count(struct etcd_snapshot *snapshot, const struct row *row, int64_t before,
			  char *problem)
{
	struct version version = row_version(row);

	if (!load_follows(row, before, snapshot->compacted))
		return problem_say(problem, ERR_DAMAGED,
				   "cannot read %s: revision %lld is missing, so the file is "
				   "corrupt or was copied while etcd was running. Use `etcdctl "
				   "snapshot save FILE`, or stop etcd before you copy the file",
				   bolt_path(snapshot->bolt), (long long)row_main(row->rev) - 1);
	if (index_add(snapshot->index, row->key, &version))
		return problem_say(problem, ERR_NOMEM, "out of memory");
	return contents_row(&snapshot->contents, row, NULL);
}

static enum err rows_read(struct etcd_snapshot *snapshot, char *problem)
{
	struct etcd_rows *rows = &snapshot->rows;
	int64_t before = 0;
	struct row row;
	enum err e;

	while (!(e = etcd_rows_next(rows, &row, problem)) && row.rev) {
		e = row_count(snapshot, &row, before, problem);
		if (e)
			return e;
		before = row.rev;
	}
	if (e)
		return e;
	snapshot->head = rows->is_changed ? 1 : rows->numbers.head;
	if (rows->newest > snapshot->head)
		snapshot->head = rows->newest;
	if (snapshot->compacted > snapshot->head)
		snapshot->head = snapshot->compacted;
	if (load_is_whole(before, snapshot->head, snapshot->compacted))
		return ERR_OK;
	return bolt_damaged(snapshot->bolt, "its newest revisions are missing", problem);
}

static bool is_as_kedge_made_it(const struct etcd_snapshot *snapshot)
{
	return snapshot->rows.numbers.head &&
	       bolt_transaction(snapshot->bolt) <= BOLT_FIRST_TRANSACTION;
}

/* Refuses the database of an etcd, because writes that etcd has not applied yet are only in its
 * WAL. */
static enum err kind_check(const struct etcd_snapshot *snapshot, char *problem)
{
	if (bolt_is_snapshot(snapshot->bolt) || is_as_kedge_made_it(snapshot))
		return ERR_OK;
	return problem_say(
		problem, ERR_STORAGE,
		"%s is an etcd database, not a snapshot, so the newest writes may be missing. Use "
		"`kedge import FILE --data-dir NEWDIR`, which checks for missing writes",
		bolt_path(snapshot->bolt));
}

/* Verifies kedge's own checksums, which work even if the file has lost its SHA-256 trailer. */
static enum err sums_check(struct etcd_snapshot *snapshot, char *problem)
{
	const struct etcd_rows *rows = &snapshot->rows;

	if (!is_as_kedge_made_it(snapshot))
		return ERR_OK;
	snapshot->sums[SUM_KEYS] = rows->sums[SUM_KEYS];
	snapshot->sums[SUM_ROWS] = rows->sums[SUM_ROWS];
	if (!memcmp(snapshot->sums, rows->numbers.sums, sizeof(snapshot->sums)))
		return ERR_OK;
	return bolt_damaged(snapshot->bolt, "its contents do not match its checksums", problem);
}

static enum err read_all(struct etcd_snapshot *snapshot, char *problem)
{
	enum err e = bolt_scan(snapshot->bolt, "meta", on_meta, snapshot, problem);

	if (!e)
		e = etcd_rows_open(&snapshot->rows, snapshot->bolt, problem);
	if (!e)
		e = kind_check(snapshot, problem);
	if (!e)
		e = rows_read(snapshot, problem);
	if (!e)
		e = small_read(snapshot, NULL, problem);
	return e ? e : sums_check(snapshot, problem);
}

enum err etcd_snapshot_open(const char *path, struct etcd_snapshot **ret_snapshot,
			    char problem[STORE_PROBLEM_BYTES])
{
	struct etcd_snapshot *snapshot = calloc(1, sizeof(*snapshot));
	enum err e;

	if (!snapshot || index_new(&snapshot->index)) {
		free(snapshot);
		return problem_say(problem, ERR_NOMEM, "out of memory");
	}
	snapshot->compacted = NEVER_COMPACTED;
	e = bolt_open(path, &snapshot->bolt, problem);
	if (!e)
		e = read_all(snapshot, problem);
	if (e)
		etcd_snapshot_close(snapshot);
	else
		*ret_snapshot = snapshot;
	return e;
}

void etcd_snapshot_close(struct etcd_snapshot *snapshot)
{
	if (!snapshot)
		return;
	etcd_rows_close(&snapshot->rows);
	index_free(snapshot->index);
	bolt_close(snapshot->bolt);
	free(snapshot);
}

/* --- contents --------------------------------------------------------------------------------- */

struct snapshot_status etcd_snapshot_status(const struct etcd_snapshot *snapshot)
{
	return (struct snapshot_status){
		.hash = contents_hash(&snapshot->contents),
		.revision = snapshot->head,
		.total_keys = index_key_count(snapshot->index),
		.total_bytes = bolt_file_bytes(snapshot->bolt),
	};
}

int64_t etcd_snapshot_compacted(const struct etcd_snapshot *snapshot)
{
	return snapshot->compacted;
}

bool etcd_snapshot_forgets(const struct etcd_snapshot *snapshot)
{
	return snapshot->rows.is_changed && snapshot->rows.numbers.head;
}

struct state_scan {
	state_visit_fn *fn;
	void *context;
};

static enum err visit_state(void *context, struct bytes key, struct bytes value, char *problem)
{
	const struct state_scan *scan = context;
	struct bytes name, record;

	(void)key;
	(void)problem;
	if (extra_record_read(value, &name, &record))
		scan->fn(scan->context, name, record);
	return ERR_OK;
}

enum err etcd_snapshot_scan_state(struct etcd_snapshot *snapshot, state_visit_fn *fn, void *context,
				  char problem[STORE_PROBLEM_BYTES])
{
	return bolt_scan(snapshot->bolt, EXTRA_STATE_BUCKET, visit_state,
			 &(struct state_scan){fn, context}, problem);
}

void etcd_snapshot_remark(const struct etcd_snapshot *snapshot, char problem[STORE_PROBLEM_BYTES])
{
	const char *path = bolt_path(snapshot->bolt);

	if (etcd_snapshot_forgets(snapshot))
		problem_say(problem, ERR_OK,
			    "etcd has written to %s since kedge created it, so its sync "
			    "metadata is discarded, as in an import",
			    path);
}

/* Takes the users from etcd's buckets if etcd has written to the file, because kedge's record may
 * then be out of date. */
static enum err users_copy(struct etcd_snapshot *snapshot, struct conn *target, char *problem)
{
	struct buffer record = BUFFER_INIT(STATE_VALUE_BYTES_MAX);
	sqlite3_stmt *stmt;
	enum err e;

	if (is_as_kedge_made_it(snapshot))
		return ERR_OK;
	e = etcd_users_read(snapshot->bolt, &record, problem);
	stmt = e ? NULL : conn_stmt(target, record.size ? STMT_STATE_SET : STMT_STATE_DELETE);
	if (!e && !stmt)
		e = ERR_STORAGE;
	if (!e) {
		records_bind(stmt, 1, BYTES_LITERAL(USERS_RECORD));
		if (record.size)
			records_bind(stmt, 2, buffer_bytes(&record));
		e = conn_run(target, stmt);
	}
	buffer_fini(&record);
	return e;
}

enum err etcd_snapshot_copy(struct etcd_snapshot *snapshot, struct conn *target, bool with_history,
			    char problem[STORE_PROBLEM_BYTES])
{
	struct etcd_rows *rows = &snapshot->rows;
	struct row row;
	enum err e = small_read(snapshot, target, problem);

	if (!e)
		e = users_copy(snapshot, target, problem);
	if (!e)
		e = etcd_rows_seek(rows, 0, problem);
	while (!e && !(e = etcd_rows_next(rows, &row, problem)) && row.rev) {
		struct index_pair pair = index_pair(snapshot->index, row.key, snapshot->head);

		if (with_history || backup_needs(&pair, &row))
			e = conn_row_insert(target, &row);
	}
	return e;
}
