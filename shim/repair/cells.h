/* SPDX-License-Identifier: Apache-2.0 */
/* cells.h - the reading of pages and rows for salvage.c. */
#ifndef SHIM_REPAIR_CELLS_H
#define SHIM_REPAIR_CELLS_H

#include "shim/repair/salvage.h"

enum page_mark { MARK_TREE = 1, MARK_OVERFLOW = 2, MARK_FREE = 4 };

/* Returns false if the page is damaged.  During a scan, a mark other than 0 counts it as used. */
bool cells_read_page(struct salvage *salvage, uint32_t number, unsigned mark, uint8_t *page);
/* Reads the payload and decodes it.  Unreadable overflow pages count as zeros. */
bool cells_record(struct salvage *salvage, const struct btree_cell *cell, struct column *columns,
		  size_t count);
/* Sets the number, the state and the checksums of the entry. */
void cells_log_row(struct salvage *salvage, const struct btree_cell *cell, struct row_entry *entry,
		   struct row *row);
/* Older releases wrote rows without a checksum, which count only if `is_page_intact`. */
bool cells_small_row(struct salvage *salvage, const struct btree_cell *cell, enum table_id table,
		     bool is_page_intact, struct column columns[SMALL_COLUMNS]);

#endif
