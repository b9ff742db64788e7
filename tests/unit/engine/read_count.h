/* SPDX-License-Identifier: Apache-2.0 */
/* read_count.h - counts what an engine reads from its database. */
#ifndef TESTS_UNIT_ENGINE_READ_COUNT_H
#define TESTS_UNIT_ENGINE_READ_COUNT_H

#include "shim/store/internal.h"
#include "sync/core/engine/internal.h"
#include "tests/unit/engine/engine_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static unsigned rows_read;

static inline int count_row(unsigned event, void *context, void *statement, void *unused)
{
	(void)event;
	(void)context;
	(void)statement;
	(void)unused;
	rows_read++;
	return 0;
}

/* Counts the rows that the reader gets from SQLite, with no cache in between. */
static inline void count_reads_of(struct store_reader *reader)
{
	struct conn *conn = &reader->conn;

	conn->values = NULL;
	assert_int_equal(sqlite3_trace_v2(conn->db, SQLITE_TRACE_ROW, count_row, NULL), SQLITE_OK);
	rows_read = 0;
}

static inline void count_reads(struct rig_site *server)
{
	count_reads_of(server->engine->reader.store);
}

#endif
