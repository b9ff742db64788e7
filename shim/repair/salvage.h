/* SPDX-License-Identifier: Apache-2.0 */
/* salvage.h - finds everything that is intact in one view of a database, and the places where
 * something may be missing.
 *
 * It walks each table from its root.  The pages below a damaged interior page are found as those
 * that nothing refers to.  Free pages and the free space in a page are never searched, because they
 * hold rows of deleted keys.
 *
 * Ownership: salvage_scan(), then salvage_fini() whatever the result.  The struct must not move.
 * Threads: one.  Errors: only faults; damage is a result. */
#ifndef SHIM_REPAIR_SALVAGE_H
#define SHIM_REPAIR_SALVAGE_H

#include "shim/base/buffer.h"
#include "shim/repair/btree.h"
#include "shim/repair/catalog.h"
#include "shim/repair/image.h"
#include "shim/store/db/row_format.h"

/* In the order of their root pages in a new database. */
enum table_id { TABLE_LOG, TABLE_SETTINGS, TABLE_LEASES, TABLE_ALARMS, TABLE_STATE, TABLE_COUNT };

#define SMALL_COLUMNS 3 /* the most that a table other than the log has, with the checksum */

struct salvage {
	struct image *image;
	enum image_view view;
	/* Outside the log, entries are numbered 2, 4, 6 and so on, in the order of the table, and
	 * gaps have the odd numbers between them. */
	struct catalog tables[TABLE_COUNT];
	int64_t damaged_pages, corrected_pages; /* of those in use */
	int64_t used_pages;
	bool is_inconsistent; /* pages that look intact contradict each other */
	bool is_cut_off;      /* the file has fewer pages than its header states */
	bool has_only_strays; /* stray rows (catalog.h) are the only reason for the log's gap */

	uint32_t page_count;
	uint8_t *marks; /* enum page_mark, by page number; only during the scan */
	struct buffer payload;
	bool is_payload_suspect; /* a part of it is from a damaged page */
	struct btree_page cached;
	uint32_t cached_number;
	enum err error;
};

extern const char *const table_names[TABLE_COUNT];

enum err salvage_scan(struct salvage *salvage, struct image *image, enum image_view view);
void salvage_fini(struct salvage *salvage);
/* Whether nothing is missing.  Placeholders and corrected bits do not count. */
bool salvage_is_whole(const struct salvage *salvage);

/* These read an entry again and verify it.  The result lives until the next read of its source. */
enum err salvage_row(const struct row_entry *entry, struct row *ret_row);
enum err salvage_small_row(const struct row_entry *entry, enum table_id table,
			   struct column ret_columns[SMALL_COLUMNS]);
int64_t salvage_setting(const struct salvage *salvage, const char *name, int64_t missing);

#endif
