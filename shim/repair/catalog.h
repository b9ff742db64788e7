/* SPDX-License-Identifier: Apache-2.0 */
/* catalog.h - a list of the rows of a log that were found, and of the places where rows may be
 * missing.  An entry takes 32 bytes, and refers to its row in a file.
 *
 * Ownership: zeroed memory is an empty catalog; catalog_fini() releases it.
 * Errors: after a lack of memory, `error` is set and the catalog is incomplete. */
#ifndef SHIM_REPAIR_CATALOG_H
#define SHIM_REPAIR_CATALOG_H

#include "shim/base/err.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct salvage;

enum row_state {
	STATE_INTACT,
	STATE_PLACEHOLDER, /* an earlier repair has found the value lost */
	STATE_BAD_VALUE,
	STATE_BAD_HEADER, /* nothing is certain, not even the number */
};

struct row_entry {
	int64_t number;
	struct salvage *source; /* NULL: `page` is an index into row_plan.recalled */
	uint32_t header_crc;	/* without the bits from ROW_BEFORE_SHIFT up */
	uint32_t value_crc;	/* as it is stored */
	uint32_t page;
	uint16_t cell;
	uint8_t state; /* enum row_state */
	bool has_meta : 1;
	bool is_uncertain : 1; /* from a donor that cannot know whether the row was still there */
	bool is_swept : 1;     /* intact data proves that a compaction may remove the row */
	bool is_stray : 1; /* its page is neither free, nor in the tree, nor below a damaged page */
};

/* Row numbers, both inclusive.  A gap may also contain rows that were found. */
struct gap {
	int64_t from, to;
};

struct catalog {
	struct row_entry *entries;
	size_t count, capacity;
	size_t sorted; /* the entries that catalog_find() searches */
	struct gap *gaps;
	size_t gap_count, gap_capacity;
	enum err error;
};

void catalog_fini(struct catalog *catalog);
void catalog_add(struct catalog *catalog, struct row_entry entry);
/* An empty range is ignored. */
void catalog_add_gap(struct catalog *catalog, int64_t from, int64_t to);
/* Replaces the gaps with those of `other`, and releases `other`. */
void catalog_take_gaps(struct catalog *catalog, struct catalog *other);
/* Sorts both lists, keeps the best entry for each number, and joins gaps that overlap.  Entries
 * with the number 0 are removed. */
void catalog_sort(struct catalog *catalog);
/* Asserts that the rows ascend, and that the gaps ascend and are disjoint. */
void catalog_assert_sorted(const struct catalog *catalog);

/* These need a sorted catalog. */
struct row_entry *catalog_find(const struct catalog *catalog, int64_t number);
bool catalog_has_gap(const struct catalog *catalog, int64_t from, int64_t to);
int64_t catalog_newest(const struct catalog *catalog); /* with an intact header; 0: none */

#endif
