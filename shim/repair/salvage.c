/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/repair/salvage.h"

#include "shim/repair/cells.h"

#include <stdlib.h>
#include <sys/param.h>

#define DEPTH_MAX 20 /* as in SQLite */
#define FIRST_ROOT 2
#define FIRST_TRUNK_OFFSET 32 /* in the file header */
#define TRUNK_LEAVES_MAX (PAGE_SUMMED_BYTES / BTREE_LINK_BYTES - 2)
#define LOCK_PAGE (1024 * MIB / DB_PAGE_BYTES + 1) /* SQLite never uses it */

struct tree_scan {
	struct salvage *salvage;
	enum table_id table;
	uint32_t roots[TABLE_COUNT];
	bool is_freelist_whole;
	bool has_unplaced_damage; /* a damaged page of which nothing says what it was */
	bool has_link_past_end;
	struct catalog orphans; /* rows of the log in pages that nothing refers to */
	struct catalog cut_off; /* one gap for each damaged page of the log, in order */
};

/* --- tables ----------------------------------------------------------------------------------- */

static void add_gap(struct tree_scan *scan, struct gap range)
{
	struct catalog *catalog = &scan->salvage->tables[scan->table];

	if (scan->table != TABLE_LOG)
		range.from = range.to = 2 * (int64_t)catalog->count + 1;
	catalog_add_gap(catalog, range.from, range.to);
}

static bool add_small_row(struct tree_scan *scan, const struct btree_cell *cell,
			  struct row_entry entry, bool is_page_intact)
{
	struct catalog *catalog = &scan->salvage->tables[scan->table];
	struct column columns[SMALL_COLUMNS];

	if (!cells_small_row(scan->salvage, cell, scan->table, is_page_intact, columns))
		return false;
	entry.number = 2 * (int64_t)catalog->count + 2;
	catalog_add(catalog, entry);
	return true;
}

/* Returns whether every row of the page has an entry. */
static bool add_log_rows(struct salvage *salvage, const struct btree_page *page, uint32_t number,
			 struct gap range, struct catalog *catalog)
{
	bool is_whole = btree_is_complete(page);
	size_t first = catalog->count;
	int64_t before = 0;

	for (uint16_t i = 0; i < page->cell_count; i++) {
		struct row_entry entry = {.source = salvage, .page = number, .cell = i};
		struct btree_cell cell;
		struct row row;

		if (!btree_cell(page, i, &cell) || cell.rowid < range.from ||
		    cell.rowid > range.to) {
			is_whole = false;
			continue;
		}
		cells_log_row(salvage, &cell, &entry, &row);
		catalog_add(catalog, entry);
		is_whole &= cell.rowid > before;
		before = cell.rowid;
	}
	for (size_t i = first; !is_whole && i < catalog->count; i++)
		if (catalog->entries[i].state == STATE_BAD_HEADER)
			catalog->entries[i].number = 0;
	return is_whole;
}

static void walk(struct tree_scan *scan, uint32_t number, struct gap range, int depth);

static void walk_log(struct tree_scan *scan, const struct btree_page *page, struct gap range,
		     int depth)
{
	struct btree_cell cell;

	for (unsigned i = 0; i < page->cell_count; i++) {
		if (!btree_cell(page, i, &cell) || cell.rowid < range.from ||
		    cell.rowid >= range.to) {
			add_gap(scan, range);
			return;
		}
		walk(scan, cell.child, (struct gap){range.from, cell.rowid}, depth + 1);
		range.from = cell.rowid + 1;
	}
	walk(scan, page->last_child, range, depth + 1);
}

/* A link in a damaged page is not followed, because it may lead to a free page.  Such a page is not
 * taken for empty either, because it may be another table's page in the wrong place. */
static void walk_small(struct tree_scan *scan, const struct btree_page *page, uint32_t number,
		       bool is_intact, int depth)
{
	bool is_whole =
		btree_is_complete(page) && (is_intact || (page->is_leaf && page->cell_count));
	const struct gap here = {0};

	for (uint16_t i = 0; i < page->cell_count; i++) {
		struct row_entry entry = {.source = scan->salvage, .page = number, .cell = i};
		struct btree_cell cell;

		if (!is_whole)
			add_gap(scan, here);
		if (!btree_cell(page, i, &cell))
			continue;
		if (is_whole && !page->is_leaf)
			walk(scan, cell.child, here, depth + 1);
		if ((page->is_leaf || page->is_index) &&
		    !add_small_row(scan, &cell, entry, is_intact))
			add_gap(scan, here);
	}
	if (!is_whole)
		add_gap(scan, here);
	else if (!page->is_leaf)
		walk(scan, page->last_child, here, depth + 1);
}

/* A card that writes a block to the wrong address leaves a page whose rows are all valid. */
static bool is_misplaced(const struct salvage *salvage, const struct btree_page *page)
{
	uint32_t home = page_sum_number(page->data);

	return home && home <= salvage->page_count;
}

static void walk(struct tree_scan *scan, uint32_t number, struct gap range, int depth)
{
	struct salvage *salvage = scan->salvage;
	bool is_index = scan->table == TABLE_SETTINGS || scan->table == TABLE_STATE;
	bool is_intact, is_usable;
	struct btree_page page;

	scan->has_link_past_end |= number > salvage->page_count;
	if (number < FIRST_ROOT || number > salvage->page_count || depth > DEPTH_MAX ||
	    salvage->marks[number] & MARK_TREE) {
		add_gap(scan, range);
		return;
	}
	salvage->is_inconsistent |= salvage->marks[number] != 0;
	is_intact = cells_read_page(salvage, number, MARK_TREE, page.data);
	is_usable = btree_parse(&page, number) && page.is_index == is_index &&
		    (is_intact || !is_misplaced(salvage, &page));
	if (scan->table != TABLE_LOG && is_usable)
		walk_small(scan, &page, number, is_intact, depth);
	else if (scan->table != TABLE_LOG)
		add_gap(scan, range);
	else if (is_usable && is_intact && !page.is_leaf)
		walk_log(scan, &page, range, depth);
	else if (!is_usable || !page.is_leaf || !(is_intact || page.cell_count) ||
		 !add_log_rows(salvage, &page, number, range, &salvage->tables[TABLE_LOG]))
		catalog_add_gap(is_intact ? &salvage->tables[TABLE_LOG] : &scan->cut_off,
				range.from, range.to);
}

/* --- the first page, and the free pages ------------------------------------------------------- */

/* Another program may have moved the roots. */
static void read_roots(struct tree_scan *scan, struct btree_page *first)
{
	enum { AT_NAME = 1, AT_ROOT = 3, COLUMNS };
	struct column columns[COLUMNS];
	struct btree_cell cell;

	if (!btree_parse(first, 1) || !first->is_leaf)
		return;
	for (unsigned i = 0; btree_cell(first, i, &cell); i++) {
		if (!cells_record(scan->salvage, &cell, columns, COLUMNS))
			continue;
		for (int table = 0; table < TABLE_COUNT; table++)
			if (bytes_equal(columns[AT_NAME].bytes,
					bytes_of_string(table_names[table])))
				scan->roots[table] = (uint32_t)columns[AT_ROOT].number;
	}
}

/* Marks the pages that a trunk page of the freelist lists.  False: it is not such a page. */
static bool mark_free(struct salvage *salvage, const uint8_t *trunk)
{
	uint32_t count = btree_link(trunk + BTREE_LINK_BYTES);
	const uint8_t *leaves = trunk + 2 * BTREE_LINK_BYTES;

	if (btree_link(trunk) > salvage->page_count || count > TRUNK_LEAVES_MAX)
		return false;
	for (size_t i = 0; i < count; i++) {
		uint32_t leaf = btree_link(leaves + i * BTREE_LINK_BYTES);

		if (leaf < FIRST_ROOT || leaf > salvage->page_count ||
		    salvage->marks[leaf] & MARK_TREE)
			return false;
	}
	for (size_t i = 0; i < count; i++)
		salvage->marks[btree_link(leaves + i * BTREE_LINK_BYTES)] |= MARK_FREE;
	return true;
}

static bool walk_freelist(struct salvage *salvage, uint32_t number)
{
	uint8_t trunk[DB_PAGE_BYTES];

	for (; number; number = btree_link(trunk))
		if (number > salvage->page_count || salvage->marks[number] ||
		    !cells_read_page(salvage, number, MARK_FREE, trunk) ||
		    !mark_free(salvage, trunk))
			return false;
	return true;
}

/* Without the start of the freelist, its trunk pages are recognized by their contents. */
static void search_freelist(struct salvage *salvage)
{
	uint8_t page[DB_PAGE_BYTES];

	for (uint32_t number = FIRST_ROOT; number <= salvage->page_count; number++)
		if (!salvage->marks[number] && cells_read_page(salvage, number, 0, page))
			mark_free(salvage, page);
}

/* --- pages that nothing refers to ------------------------------------------------------------- */

static bool has_log_rows(struct salvage *salvage, const struct btree_page *page)
{
	struct row_entry entry = {.state = STATE_BAD_HEADER};
	struct btree_cell cell;
	struct row row;

	for (unsigned i = 0; entry.state == STATE_BAD_HEADER && btree_cell(page, i, &cell); i++)
		cells_log_row(salvage, &cell, &entry, &row);
	return entry.state != STATE_BAD_HEADER;
}

static void add_orphaned_small_rows(struct tree_scan *scan, const struct btree_page *page,
				    uint32_t number)
{
	struct catalog *catalog;
	struct btree_cell cell;

	scan->table = page->is_index ? TABLE_STATE : TABLE_LEASES;
	catalog = &scan->salvage->tables[scan->table];
	for (uint16_t i = 0; catalog->gap_count && btree_cell(page, i, &cell); i++) {
		struct row_entry entry = {.source = scan->salvage, .page = number, .cell = i};

		/* The row's place in the order is unknown, so it must not bound a gap. */
		if (add_small_row(scan, &cell, entry, false) && !catalog->error)
			catalog->entries[catalog->count - 1].number += INT64_MAX / 2;
	}
}

static void find_orphans(struct tree_scan *scan)
{
	const struct gap all = {1, INT64_MAX};
	struct salvage *salvage = scan->salvage;
	struct btree_page page;

	for (uint32_t number = FIRST_ROOT; number <= salvage->page_count; number++) {
		if (salvage->marks[number] || !cells_read_page(salvage, number, 0, page.data) ||
		    !btree_parse(&page, number))
			continue;
		if (!page.is_index && page.is_leaf && has_log_rows(salvage, &page))
			scan->has_unplaced_damage |=
				!add_log_rows(salvage, &page, number, all, &scan->orphans);
		else if (scan->is_freelist_whole)
			add_orphaned_small_rows(scan, &page, number);
		salvage->used_pages++;
	}
	/* Only now are the overflow pages of the orphans known. */
	for (uint32_t number = FIRST_ROOT; number <= salvage->page_count; number++)
		if (!salvage->marks[number] && number != LOCK_PAGE &&
		    !cells_read_page(salvage, number, 0, page.data))
			scan->has_unplaced_damage = true;
	catalog_sort(&scan->orphans);
}

/* A damaged page with orphans in its range was an interior page, which holds no rows.  Nothing is
 * missing there if every other page is accounted for. */
static void adopt_orphans(struct tree_scan *scan, bool is_exact)
{
	struct catalog *log = &scan->salvage->tables[TABLE_LOG];
	const struct catalog *orphans = &scan->orphans;
	bool has_strays = false;
	size_t next = 0;

	for (size_t i = 0; i < scan->cut_off.gap_count; i++) {
		struct gap gap = scan->cut_off.gaps[i];

		while (next < orphans->count && orphans->entries[next].number < gap.from)
			next++;
		if (!is_exact || next == orphans->count || orphans->entries[next].number > gap.to)
			catalog_add_gap(log, gap.from, gap.to);
	}
	catalog_sort(log);
	for (size_t i = 0; i < orphans->count; i++) {
		int64_t number = orphans->entries[i].number;
		bool is_expected = catalog_has_gap(&scan->cut_off, number, number) ||
				   catalog_has_gap(log, number, number);
		struct row_entry entry = orphans->entries[i];

		entry.is_stray = !is_expected && is_exact && !catalog_find(log, number);
		if (is_expected || is_exact)
			catalog_add(log, entry);
		has_strays |= entry.is_stray;
	}
	scan->salvage->has_only_strays = has_strays && !log->gap_count;
	/* The disk has dropped a write, so the tree proves nothing. */
	if (has_strays)
		catalog_add_gap(log, 1, INT64_MAX);
}

/* --- interface -------------------------------------------------------------------------------- */

static void scan_all(struct tree_scan *scan)
{
	enum { PAGE_COUNT_OFFSET = 28 };
	struct salvage *salvage = scan->salvage;
	struct btree_page first;
	bool has_first = cells_read_page(salvage, 1, MARK_TREE, first.data);

	for (int table = 0; table < TABLE_COUNT; table++)
		scan->roots[table] = FIRST_ROOT + (uint32_t)table;
	if (has_first) {
		uint32_t stated_count = btree_link(first.data + PAGE_COUNT_OFFSET);

		scan->has_link_past_end = salvage->is_cut_off = stated_count > salvage->page_count;
		read_roots(scan, &first);
		scan->is_freelist_whole =
			walk_freelist(salvage, btree_link(first.data + FIRST_TRUNK_OFFSET));
	}
	for (scan->table = 0; scan->table < TABLE_COUNT; scan->table++)
		walk(scan, scan->roots[scan->table], (struct gap){1, INT64_MAX}, 0);
	salvage->is_inconsistent |= !scan->is_freelist_whole || scan->has_link_past_end;
	if (!scan->is_freelist_whole)
		search_freelist(salvage);
	find_orphans(scan);
	adopt_orphans(scan, (scan->is_freelist_whole || !has_first) && !scan->has_unplaced_damage &&
				    !scan->has_link_past_end);
}

enum err salvage_scan(struct salvage *salvage, struct image *image, enum image_view view)
{
	struct tree_scan scan = {.salvage = salvage};
	enum err e;

	*salvage = (struct salvage){.image = image,
				    .view = view,
				    .page_count = image_page_count(image, view),
				    .payload = BUFFER_INIT(CALL_ARENA_BYTES_MAX)};
	salvage->marks = calloc((size_t)salvage->page_count + 1, 1);
	if (!salvage->marks)
		return fault(ERR_NOMEM, "the list of pages");
	scan_all(&scan);
	e = scan.orphans.error ? scan.orphans.error : scan.cut_off.error;
	for (int table = 0; table < TABLE_COUNT && !e; table++) {
		catalog_sort(&salvage->tables[table]);
		e = salvage->tables[table].error;
	}
	catalog_fini(&scan.orphans);
	catalog_fini(&scan.cut_off);
	free(salvage->marks);
	salvage->marks = NULL;
	return e ? e : salvage->error;
}

void salvage_fini(struct salvage *salvage)
{
	for (int table = 0; table < TABLE_COUNT; table++)
		catalog_fini(&salvage->tables[table]);
	buffer_fini(&salvage->payload);
}

bool salvage_is_whole(const struct salvage *salvage)
{
	const struct catalog *log = &salvage->tables[TABLE_LOG];

	for (int table = 0; table < TABLE_COUNT; table++)
		if (salvage->tables[table].gap_count)
			return false;
	for (size_t i = 0; i < log->count; i++)
		if (log->entries[i].state > STATE_PLACEHOLDER)
			return false;
	return !salvage->is_inconsistent;
}
