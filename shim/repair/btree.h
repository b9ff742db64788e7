/* SPDX-License-Identifier: Apache-2.0 */
/* btree.h - decodes the b-tree pages, cells and records of an SQLite file from untrusted bytes.
 *
 * The format is that of https://www.sqlite.org/fileformat2.html, sections 1.6 and 2.1.  SQLite's
 * own recovery extension is not in the distributions' libraries, and does not say what is missing.
 *
 * The functions have no state.  Results point into their input. */
#ifndef SHIM_REPAIR_BTREE_H
#define SHIM_REPAIR_BTREE_H

#include "shim/store/db/row_crc.h"
#include "shim/store/vfs/page_sum.h"

#define BTREE_LINK_BYTES 4 /* a page number */

struct btree_page {
	uint8_t data[DB_PAGE_BYTES];
	bool is_leaf;
	bool is_index; /* of a table WITHOUT ROWID, whose interior pages also hold records */
	size_t header, pointers; /* offsets */
	unsigned cell_count;
	uint32_t last_child;
};

struct btree_cell {
	uint32_t child;
	int64_t rowid;
	size_t payload_bytes;
	struct bytes local; /* the part of the payload in this page */
	uint32_t overflow;  /* the page with the next part */
	size_t offset, size;
};

uint32_t btree_link(const uint8_t *from);
/* Fills in the fields after `data`.  False: it is not a b-tree page. */
bool btree_parse(struct btree_page *page, uint32_t number);
bool btree_cell(const struct btree_page *page, unsigned index, struct btree_cell *ret_cell);
/* Whether the cells and the free space account for every byte, so that no cell is missing. */
bool btree_is_complete(const struct btree_page *page);
/* Columns that the record lacks are NULL, and further ones are ignored. */
bool btree_record(struct bytes payload, struct column *columns, size_t count);

#endif
