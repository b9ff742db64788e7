/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/db/sql.h"

const char *const stmt_sql[STMT_COUNT] = {
#define STMT_TEXT(name, sql) [STMT_##name] = sql,
	STORE_SQL(STMT_TEXT)
#undef STMT_TEXT
};

#define TEXT_OF(number) #number
#define TEXT(number) TEXT_OF(number)

/* Table `log` has one row for each version of a key.  Its `rev` is revision << 23 | sub-revision.
 *	flags	1 tombstone, 2 invisible, 4 merged; from 256 up: see ROW_BEFORE_SHIFT
 *	crc	CRC-32C of everything except the bytes of the value
 *	meta	sync's metadata for this version; empty while sync is disabled
 *	value	the value, then 4 bytes of CRC-32C of the row number and the value.  It is the last
 *		column, so that startup skips its overflow pages.
 * Table `settings` has the identity, term, head, compaction and sweep (sql.h).  Table `leases` has
 * the granted TTLs.  Table `state` has sync's small durable records (cursors, clocks, superseded
 * versions), which snapshots include.  In the four small tables, `crc` covers the whole row. */
const char schema_sql[] =
	"CREATE TABLE log(rev INTEGER PRIMARY KEY, key BLOB NOT NULL, create_rev INTEGER NOT NULL,"
	" version INTEGER NOT NULL, lease INTEGER NOT NULL, flags INTEGER NOT NULL,"
	" crc INTEGER NOT NULL, meta BLOB, value BLOB);"
	"CREATE TABLE settings(name TEXT PRIMARY KEY, value INTEGER NOT NULL, crc INTEGER)"
	" WITHOUT ROWID;"
	"CREATE TABLE leases(id INTEGER PRIMARY KEY, ttl INTEGER NOT NULL, crc INTEGER);"
	"CREATE TABLE alarms(alarm INTEGER PRIMARY KEY, crc INTEGER);"
	"CREATE TABLE state(name BLOB PRIMARY KEY, value BLOB NOT NULL, crc INTEGER)"
	" WITHOUT ROWID;"
	"PRAGMA application_id=" TEXT(SCHEMA_APPLICATION_ID) ";"
							     "PRAGMA user_version=" TEXT(
								     SCHEMA_VERSION) ";";
