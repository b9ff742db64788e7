/* SPDX-License-Identifier: Apache-2.0 */
/* small_tables.h - adds and verifies the row checksums (row_crc.h) of the tables settings, leases,
 * alarms and state.
 *
 * Threads: the connection's.  Errors: as in conn.h. */
#ifndef SHIM_STORE_DB_SMALL_TABLES_H
#define SHIM_STORE_DB_SMALL_TABLES_H

#include "shim/store/db/conn.h"

/* Adds the checksum column to a database of an older release, and fills it.  Table `state` can be
 * large, so each of its rows gets a checksum only when the row next changes. */
enum err small_tables_upgrade(struct conn *conn);

/* Calls fn for each row with a checksum mismatch. */
typedef void row_crc_fn(void *context, const char *table, const char *row);
enum err small_tables_check(struct conn *conn, row_crc_fn *fn, void *context);

#endif
