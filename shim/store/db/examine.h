/* SPDX-License-Identifier: Apache-2.0 */
/* examine.h - looking for damage: a connection that reads damaged pages, too, and notes them. */
#ifndef SHIM_STORE_DB_EXAMINE_H
#define SHIM_STORE_DB_EXAMINE_H

#include "shim/store/db/conn.h"
#include "shim/store/db/schema.h"
#include "shim/store/vfs/pages.h"

#include <stdio.h>

struct check_report {
	FILE *out;	  /* a line for each finding; NULL: none */
	int64_t findings; /* pages, rows, structures */
	int64_t rows;	  /* looked at */
	int64_t rows_damaged;
	int64_t rows_repaired;
	int64_t placeholders; /* the damaged rows that are current placeholders */
	/* Called often.  A result other than 0 ends the check and voids its findings.  May be
	 * NULL. */
	int (*should_stop)(void *context);
	void *context;
};

struct examined {
	struct conn conn;
	struct pages_noted noted;
	struct check_report *report;
	int64_t structure_findings;
};

void check_found(struct check_report *report, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
enum err check_open(struct examined *examined, const char *db_path, bool writable);
/* SQLite's own look at how pages and tables hang together. */
enum err check_structure(struct examined *examined);
/* Whether the structure is damaged although every checksum is right, as after a dropped write. */
bool check_finds_stale_page(const char *db_path);

/* What stands beside the log: numbers, leases. */
void check_small(struct examined *examined, struct schema_numbers *ret_numbers);

/* Each row with its value; `sound` tells whether its checksums are right.  A placeholder
 * (row_format.h) is sound, and has a size but no data. */
typedef enum err check_row_fn(void *context, const struct row *row, bool sound);
enum err check_rows(struct examined *examined, check_row_fn *fn, void *context);

#endif
