/* SPDX-License-Identifier: Apache-2.0 */
/* columns.h - the columns of a table of Kubernetes objects, and the text of their cells.
 *
 * Ownership: zeroed memory is an empty list; release it with columns_fini().  Pure.
 * Errors: false beyond a limit, for an invalid path, or if there is no memory. */
#ifndef SYNC_TWIN_QUERY_COLUMNS_H
#define SYNC_TWIN_QUERY_COLUMNS_H

#include "shim/base/buffer.h"
#include "sync/twin/query/object_health.h"

#include <jansson.h>

#define COLUMNS_MAX 64
#define COLUMN_TITLE_BYTES 64
#define COLUMN_AGE_BYTES 24

enum cell_style {
	CELL_TEXT,     /* all values with commas between, or <none> */
	CELL_NUMBER,   /* 0 if absent */
	CELL_FRACTION, /* the number at the path, a slash, and the number at the second path */
	CELL_COUNT,    /* how many values both paths find */
	CELL_AGE,      /* of the time at the path, or else at the second path */
	CELL_LABELS,   /* a map as a=b,c=d */
	CELL_POD_READY,
	CELL_POD_STATUS,
	CELL_POD_RESTARTS,
	CELL_JOB_STATUS,
	CELL_NODE_STATUS,
	CELL_NODE_ROLES,
	CELL_SERVICE_PORTS,
	CELL_HEALTH,
};

struct column_spec {
	const char *title;
	enum cell_style style;
	const char *path; /* NULL for the styles from CELL_POD_READY on */
	const char *second_path;
};

struct table_column {
	char title[COLUMN_TITLE_BYTES];
	enum cell_style style;
	struct json_path *paths[2];
	const struct object_health *health; /* for CELL_HEALTH */
};

struct table_columns {
	struct table_column list[COLUMNS_MAX];
	size_t count;
};

bool columns_add(struct table_columns *columns, const struct column_spec *spec);
/* Adds the column HEALTH, which shows `*health`.  The caller updates that for each row. */
bool columns_add_health(struct table_columns *columns, const struct object_health *health);
/* Adds the columns that follow NAME, for a resource such as "pods" or "sites.kedge.dev". */
bool columns_add_built_in(struct table_columns *columns, struct bytes plural, bool is_wide);
/* The same from the storage version of a CustomResourceDefinition in v1.  A column with an invalid
 * path is left out. */
bool columns_add_defined(struct table_columns *columns, const json_t *definition, bool is_wide);
/* Adds TITLE:PATH,TITLE:PATH.  On failure, returns the rest of the text from the faulty column on.
 */
bool columns_add_custom(struct table_columns *columns, const char *text, const char **ret_rest);
void columns_fini(struct table_columns *columns);

/* Appends the text of a cell, unescaped. */
bool columns_write_cell(const struct table_column *column, const json_t *object, int64_t now_s,
			struct buffer *buffer);

/* Formats a duration as kubectl does in the column AGE, and returns `ret_text`. */
const char *columns_format_age(int64_t seconds, char ret_text[COLUMN_AGE_BYTES]);

#endif
