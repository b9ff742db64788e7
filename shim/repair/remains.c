/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/repair/remains.h"

#include "shim/repair/rebuild.h"
#include "shim/store/db/wal.h"
#include "shim/store/load.h"

#include <stdlib.h>
#include <sys/param.h>

static int64_t newest_of(const struct salvage *view)
{
	return catalog_newest(&view->tables[TABLE_LOG]);
}

static bool has_small_gaps(const struct salvage *view)
{
	return view->tables[TABLE_SETTINGS].gap_count || view->tables[TABLE_LEASES].gap_count ||
	       view->tables[TABLE_STATE].gap_count;
}

/* A checkpoint may have copied the commits that the WAL has lost. */
static enum err choose_base(struct remains *remains, struct salvage **ret_base)
{
	struct salvage *file = &remains->views[IMAGE_FILE];
	struct salvage *before = &remains->views[IMAGE_BEFORE_HOLE];
	enum err e = salvage_scan(file, remains->image, IMAGE_FILE);

	if (!e)
		e = salvage_scan(before, remains->image, IMAGE_BEFORE_HOLE);
	if (e)
		return e;
	*ret_base = before;
	if (salvage_is_whole(file) &&
	    newest_of(file) >= newest_of(before) + salvage_is_whole(before))
		*ret_base = file;
	return ERR_OK;
}

/* Pages after a hole may be outdated, so only rows that the base cannot have are taken. */
static void add_later_rows(struct remains *remains)
{
	struct salvage *newest = &remains->views[IMAGE_NEWEST];
	const struct catalog *later = &newest->tables[TABLE_LOG];
	int64_t base_newest = catalog_newest(remains->log);

	for (size_t i = 0; i < later->count; i++)
		if (later->entries[i].number > base_newest)
			catalog_add(remains->log, later->entries[i]);
	if (catalog_has_gap(later, INT64_MAX, INT64_MAX))
		catalog_add_gap(remains->log, INT64_MAX, INT64_MAX);
	catalog_sort(remains->log);
	if (!has_small_gaps(newest) &&
	    (newest_of(newest) > base_newest || remains->small->view != IMAGE_FILE))
		remains->small = newest;
}

static int64_t revision_setting(const struct salvage *view, const char *name, int64_t missing)
{
	int64_t revision = salvage_setting(view, name, missing);

	return revision >= NEVER_COMPACTED && revision < REV_MAIN_MAX ? revision : missing;
}

static void read_numbers(struct remains *remains, const struct salvage *base)
{
	const struct salvage *small = remains->small;
	int64_t unknown = NEVER_COMPACTED;

	remains->cluster_id = (uint64_t)salvage_setting(small, SETTING_CLUSTER_ID, 0);
	remains->head = MAX(row_main(catalog_newest(remains->log)), 1);
	remains->head = MAX(remains->head, revision_setting(small, SETTING_HEAD, 1));
	if (small->tables[TABLE_SETTINGS].gap_count || !remains->cluster_id) {
		remains->losses |= LOSS_SETTINGS;
		unknown = remains->head;
	}
	remains->compacted = revision_setting(small, SETTING_COMPACTED, unknown);
	remains->head = MAX(remains->head, remains->compacted);
	remains->contiguous_after = revision_setting(base, SETTING_COMPACTED, unknown);
	remains->swept = revision_setting(base, SETTING_SWEPT, NEVER_COMPACTED);
	remains->sweeping = revision_setting(base, SETTING_SWEEPING, remains->contiguous_after);
	remains->sweeping = MAX(remains->sweeping, remains->swept);
	if (!base->tables[TABLE_SETTINGS].gap_count)
		remains->sum =
			(struct live_sum){revision_setting(base, SETTING_LIVE_REVISION, 0),
					  (uint64_t)salvage_setting(base, SETTING_LIVE_SUM, 0)};
	remains->has_dropped_write = base->has_only_strays;
	if (small->tables[TABLE_LEASES].gap_count)
		remains->losses |= LOSS_LEASES;
	if (small->tables[TABLE_STATE].gap_count)
		remains->losses |= LOSS_RECORDS;
}

static enum err read_views(struct remains *remains)
{
	struct image_facts facts = image_facts(remains->image);
	struct salvage *base = &remains->views[IMAGE_NEWEST];
	enum err e = salvage_scan(base, remains->image, IMAGE_NEWEST);

	remains->losses =
		(facts.has_hole ? LOSS_OUTDATED : 0) | (facts.has_lost_tail ? LOSS_TAIL : 0);
	if (!e && remains->losses)
		e = choose_base(remains, &base);
	if (e)
		return e;
	remains->small = base;
	remains->log = &base->tables[TABLE_LOG];
	if (facts.has_hole)
		add_later_rows(remains);
	read_numbers(remains, base);
	remains->is_damaged = remains->losses || facts.corrected_frames || base->damaged_pages ||
			      base->corrected_pages || !salvage_is_whole(base);
	if (remains->log->error)
		return remains->log->error;
	return base->error ? base->error : remains->small->error;
}

enum err remains_open(const char *db_path, bool is_foreign, struct remains **ret_remains)
{
	struct remains *remains = calloc(1, sizeof(*remains));
	enum err e;

	if (!remains)
		return fault(ERR_NOMEM, "a damaged database");
	e = image_open(db_path, &remains->image);
	if (!e && is_foreign)
		image_trust_foreign_pages(remains->image);
	if (!e)
		e = read_views(remains);
	if (e)
		remains_close(remains);
	else
		*ret_remains = remains;
	return e;
}

void remains_close(struct remains *remains)
{
	if (!remains)
		return;
	for (int view = 0; view <= IMAGE_FILE; view++)
		salvage_fini(&remains->views[view]);
	image_close(remains->image);
	free(remains);
}

/* --- gaps ------------------------------------------------------------------------------------- */

static void drop_bad_headers(struct catalog *log)
{
	int64_t before = 0;
	bool is_open = false;

	for (size_t i = 0; i < log->count; i++) {
		struct row_entry *entry = &log->entries[i];

		if (entry->state == STATE_BAD_HEADER) {
			entry->number = 0;
			is_open = true;
			continue;
		}
		if (is_open)
			catalog_add_gap(log, before + 1, entry->number - 1);
		before = entry->number;
		is_open = false;
	}
	if (is_open)
		catalog_add_gap(log, before + 1, INT64_MAX);
	catalog_sort(log);
}

static enum err add_missing_revisions(const struct remains *remains, struct catalog *found)
{
	const struct catalog *log = remains->log;
	int64_t floor = last_row_of(remains->contiguous_after), before = 0;

	for (size_t i = 0; i < log->count; before = log->entries[i++].number) {
		struct row row = {0};
		enum err e;

		if (log->entries[i].number <= floor)
			continue;
		e = salvage_row(&log->entries[i], &row);
		if (e)
			return e;
		if (!load_follows(&row, before, remains->contiguous_after))
			catalog_add_gap(found, MAX(before, floor) + 1, row.rev - 1);
	}
	return ERR_OK;
}

/* A swept row will be dropped with the older rows of its key, so it counts as a deletion. */
static enum err add_to_index(struct index *index, const struct row_entry *entry)
{
	struct row row = {0};
	enum err e = salvage_row(entry, &row);
	struct version version = row_version(&row);

	if (e || (entry->is_swept && version.invisible))
		return e;
	version.tombstone |= entry->is_swept;
	return index_add(index, row.key, &version);
}

static bool has_sum(const struct remains *remains)
{
	return remains->sum.revision >= MAX(1, MAX(remains->contiguous_after, remains->sweeping));
}

/* Stray rows are left out. */
static enum err compare_sum(const struct remains *remains, bool *ret_fits)
{
	const struct catalog *log = remains->log;
	int64_t last = last_row_of(remains->sum.revision);
	struct index *index = NULL;
	enum err e = index_new(&index);

	for (size_t i = 0; !e && i < log->count && log->entries[i].number <= last; i++)
		if (!log->entries[i].is_stray)
			e = add_to_index(index, &log->entries[i]);
	if (!e)
		*ret_fits = live_sum_fits(remains->sum, index);
	index_free(index);
	return e;
}

enum err remains_check_sum(struct remains *remains, int64_t through)
{
	bool has_gap = catalog_has_gap(remains->log, 1, last_row_of(remains->sum.revision));
	bool fits = true;
	enum err e = has_gap || !has_sum(remains) ? ERR_OK : compare_sum(remains, &fits);

	if (!fits) {
		catalog_add_gap(remains->log, 1, last_row_of(MAX(through, 1)));
		catalog_sort(remains->log);
	}
	remains->has_dropped_write |= !fits;
	return e;
}

/* Stray rows mean that the tree or the list of free pages is outdated.  If the tree fits the sum,
 * it is the list, and the stray rows are swept ones that must not return. */
static enum err drop_swept_strays(struct remains *remains)
{
	struct catalog *log = remains->log;
	bool fits = false;
	enum err e;

	if (!remains->has_dropped_write || remains->losses || !has_sum(remains))
		return ERR_OK;
	for (size_t i = 0; i < log->count; i++)
		if (log->entries[i].state == STATE_BAD_HEADER ||
		    (log->entries[i].is_stray &&
		     log->entries[i].number > last_row_of(remains->contiguous_after)))
			return ERR_OK;
	e = compare_sum(remains, &fits);
	if (!fits)
		return e;
	for (size_t i = 0; i < log->count; i++)
		if (log->entries[i].is_stray)
			log->entries[i].number = 0;
	log->gap_count = 0;
	catalog_sort(log);
	remains->sweeping = remains->sum.revision; /* The sum does not cover older versions. */
	remains->has_dropped_write = false;
	return ERR_OK;
}

static void lose_compacted_rows(struct remains *remains)
{
	catalog_add_gap(remains->log, 1, last_row_of(remains->contiguous_after));
	catalog_sort(remains->log);
	remains->has_dropped_write = remains->is_damaged = true;
}

void remains_doubt_old_tree(struct remains *remains)
{
	if (load_may_be_old_tree(remains->sum.revision, catalog_newest(remains->log),
				 remains->contiguous_after))
		lose_compacted_rows(remains);
}

/* SQLite may open the database only if its WAL is intact.  A file that was cut off contradicts
 * itself too, but its gaps are known. */
void remains_check_structure(struct remains *remains, const char *db_path)
{
	char problem[PROBLEM_BYTES];

	if (has_sum(remains) || remains->contiguous_after < 1 || remains->losses ||
	    remains->small->damaged_pages || remains->small->is_cut_off ||
	    wal_check(db_path, problem) || !check_finds_stale_page(db_path))
		return;
	lose_compacted_rows(remains);
}

enum err remains_find_gaps(struct remains *remains, bool is_head_exact)
{
	int64_t floor = last_row_of(remains->contiguous_after);
	int64_t end = is_head_exact ? last_row_of(remains->head) : INT64_MAX, newest;
	struct catalog *log = remains->log, found = {0};
	enum err e = drop_swept_strays(remains);

	if (e)
		return e;
	drop_bad_headers(log);
	newest = catalog_newest(log);
	for (size_t i = 0; i < log->gap_count; i++)
		catalog_add_gap(&found, log->gaps[i].from, MIN(log->gaps[i].to, floor));
	e = add_missing_revisions(remains, &found);
	if (catalog_has_gap(log, INT64_MAX, INT64_MAX) ||
	    !load_is_whole(newest, remains->head, remains->contiguous_after))
		catalog_add_gap(&found, MAX(newest, floor) + 1, end);
	/* Only a dropped write removes rows from intact pages.  It may have hit older rows too. */
	if (found.gap_count && !remains->is_damaged && !has_sum(remains))
		catalog_add_gap(&found, 1, floor);
	catalog_take_gaps(log, &found);
	if (!e)
		e = remains_check_sum(remains, remains->contiguous_after);
	remains->is_damaged |= log->gap_count > 0;
	return e ? e : log->error;
}
