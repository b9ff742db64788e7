/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/snapshot/check.h"

#include "shim/base/plain.h"
#include "shim/store/db/examine.h"
#include "shim/store/db/schema.h"
#include "shim/store/db/wal.h"
#include "shim/store/files/datadir.h"
#include "shim/store/internal.h"
#include "shim/store/live_sum.h"
#include "shim/store/load.h"

#include <stdlib.h>
#include <unistd.h>

#define KEY_SHOWN_BYTES 1024

struct log_walk {
	struct check_report *report;
	int64_t before;
	int64_t compacted;
	struct index *lost; /* the keys whose current version is a placeholder */
	struct live_sum sum;
	struct index *summed; /* the rows up to the revision of the sum */
};

static void report_row(struct check_report *report, int64_t number, struct bytes key,
		       const char *what)
{
	char shown[KEY_SHOWN_BYTES];

	report->rows_damaged++;
	plain_copy(shown, sizeof(shown), PLAIN_TEXT, &key);
	check_found(report, "log: revision %lld.%lld, key \"%s\": %s", (long long)row_main(number),
		    (long long)(number & REV_SUB_MAX), shown, what);
}

static bool report_placeholder(void *context, struct bytes key, const struct version *version)
{
	struct check_report *report = context;

	report->placeholders++;
	report_row(report, version->row, key, "checksum mismatch; the value is lost");
	return true;
}

/* A placeholder that a later write has replaced only waits for the next compaction. */
static enum err track_placeholder(struct index *lost, const struct row *row)
{
	struct index_pair known = index_pair(lost, row->key, REV_MAIN_MAX);
	struct version version = row_version(row);

	if (version.invisible || known.newest.row >= row->rev)
		return ERR_OK;
	if (row->value.size && !row->value.data)
		return index_add(lost, row->key, &version);
	version = (struct version){.row = row->rev, .tombstone = true};
	return pair_is_live(&known) ? index_add(lost, row->key, &version) : ERR_OK;
}

static enum err track_sum(struct log_walk *walk, const struct row *row)
{
	struct version version = row_version(row);

	/* A row that is out of order has been reported, and must not enter the index. */
	if (walk->report->findings || row_main(row->rev) > walk->sum.revision)
		return ERR_OK;
	return index_add(walk->summed, row->key, &version);
}

static enum err count_row(void *context, const struct row *row, bool sound)
{
	struct log_walk *walk = context;
	struct check_report *report = walk->report;
	enum err e;

	report->rows++;
	if (sound && !load_follows(row, walk->before, walk->compacted))
		check_found(report, "log: rows are missing between revisions %lld and %lld",
			    (long long)row_main(walk->before), (long long)row_main(row->rev));
	walk->before = row->rev;
	if (!sound) {
		report_row(report, row->rev, row->key, "checksum mismatch");
		return ERR_OK;
	}
	e = track_sum(walk, row);
	return e ? e : track_placeholder(walk->lost, row);
}

/* --- the whole database ----------------------------------------------------------------------- */

/* A page that another program wrote has no checksum.  It counts as valid if all rows are valid,
 * but not for a running server, which cannot read it. */
static void note_pages(struct examined *examined)
{
	const struct pages_noted *noted = &examined->noted;
	bool is_proven = !examined->report->findings && !examined->report->should_stop;
	size_t foreign = 0;

	for (size_t i = 0; i < noted->count && i < PAGES_NOTED_MAX; i++)
		if (is_proven && noted->foreign[i])
			foreign++;
		else
			check_found(examined->report, "page %u: checksum mismatch",
				    noted->pages[i]);
	if (noted->count > PAGES_NOTED_MAX && !foreign)
		check_found(examined->report, "and at least %zu more pages",
			    noted->count - PAGES_NOTED_MAX);
	if (foreign && examined->report->out)
		fprintf(examined->report->out,
			"%s%zu pages have no kedge checksum because another program wrote them. "
			"Their contents are valid, and the server adds the checksums at its next "
			"start\n",
			noted->count > PAGES_NOTED_MAX ? "more than " : "", foreign);
}

static void check_log(struct examined *examined, const struct schema_numbers *numbers)
{
	struct log_walk walk = {.report = examined->report, .compacted = numbers->compacted};

	(void)live_sum_read(&examined->conn, &walk.sum); /* check_small() reports the settings. */
	if (index_new(&walk.lost) || index_new(&walk.summed) ||
	    check_rows(examined, count_row, &walk))
		check_found(examined->report, "log: cannot read all rows");
	else if (!load_is_whole(walk.before, numbers->head, numbers->compacted))
		check_found(examined->report,
			    "log: rows are missing after revision %lld, up to %lld",
			    (long long)row_main(walk.before), (long long)numbers->head);
	else if (!examined->report->findings && !live_sum_fits(walk.sum, walk.summed))
		check_found(examined->report,
			    "log: rows up to revision %lld are missing, or are back after their "
			    "removal",
			    (long long)walk.sum.revision);
	if (walk.lost)
		index_scan(walk.lost, BYTES_LITERAL("\0"), BYTES_LITERAL("\0"), REV_MAIN_MAX,
			   report_placeholder, examined->report);
	index_free(walk.lost);
	index_free(walk.summed);
}

static enum err examine(const char *db_path, struct check_report *report, char *problem)
{
	struct examined *examined = calloc(1, sizeof(*examined));
	struct schema_numbers numbers;
	enum err e = examined ? ERR_OK : fault(ERR_NOMEM, "the list of pages");

	if (e)
		return e;
	examined->report = report;
	/* A server checks itself while it rewrites its WAL, and reads the rows through the WAL. */
	e = report->should_stop ? ERR_OK : wal_check(db_path, problem);
	if (e == ERR_DAMAGED) {
		check_found(report, "%s", problem);
		problem[0] = 0;
		/* SQLite's recovery would hide the loss from the repair. */
		if (wal_is_in_use(db_path))
			e = ERR_OK;
	}
	if (!e)
		e = check_open(examined, db_path, false);
	if (!e)
		e = check_structure(examined);
	/* One transaction gives a consistent view, even if a running server compacts. */
	if (!e && !conn_do(&examined->conn, STMT_READ_BEGIN)) {
		check_small(examined, &numbers);
		check_log(examined, &numbers);
		conn_do(&examined->conn, STMT_COMMIT);
	}
	note_pages(examined);
	conn_close(&examined->conn);
	free(examined);
	return e == ERR_OK && report->findings ? ERR_DAMAGED : e;
}

enum err store_check(const char *data_dir, struct check_report *report,
		     char problem[STORE_PROBLEM_BYTES])
{
	char *db_path = datadir_path(data_dir, STORE_DB_NAME);
	enum err e;

	problem[0] = 0;
	if (!db_path)
		return problem_say(problem, fault(ERR_NOMEM, "path"), "out of memory");
	/* The server must not open and close its own file, because that releases SQLite's locks. */
	e = report->should_stop ? ERR_OK : wal_check_owner(db_path, problem);
	if (!e && access(db_path, R_OK | W_OK))
		e = problem_say(
			problem, ERR_STORAGE,
			"cannot open %s for reading and writing. Pass the --data-dir that `kedge "
			"serve` uses, and run the command as the server's user",
			db_path);
	if (!e)
		e = examine(db_path, report, problem);
	if (e == ERR_NO_SPACE)
		problem_say(problem, e, "the disk is full. Free some space");
	else if (e && !problem[0])
		problem_say(problem, e, "%s: %s", db_path, err_text(e));
	free(db_path);
	return e;
}
