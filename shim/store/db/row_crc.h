/* SPDX-License-Identifier: Apache-2.0 */
/* row_crc.h - the checksum in each row of the small tables: settings, leases, alarms, state.
 *
 * Pages have checksums of their own; this one is for a database that another program wrote to,
 * whose pages have none (adopt.h).  It is the CRC-32C over the table's name and the row's columns,
 * made by a function in SQL, row_crc(table, column, ...), which every connection of this process
 * has.  A row without one was written by a kedge that knew none, or by hand.  The rows of the log
 * have more (row_format.h).
 *
 * Threads: registered once, by conn_configure_library(). */
#ifndef SHIM_STORE_DB_ROW_CRC_H
#define SHIM_STORE_DB_ROW_CRC_H

#include "shim/base/bytes.h"

struct column {
	int type; /* SQLITE_INTEGER, SQLITE_BLOB and so on */
	int64_t number;
	struct bytes bytes;
};

void row_crc_register(void);
/* Adds one argument of row_crc() to a checksum, which begins at 0. */
uint32_t row_crc_add(uint32_t crc, const struct column *column);

#endif
