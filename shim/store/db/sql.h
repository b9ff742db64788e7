/* SPDX-License-Identifier: Apache-2.0 */
/* sql.h - every statement that runs more than once, one row each.
 *
 * A statement is prepared by conn_stmt() when it is first needed and reset on every way out,
 * because an open one pins the WAL. */
#ifndef SHIM_STORE_DB_SQL_H
#define SHIM_STORE_DB_SQL_H

/* With an end and without are two statements: at an end that only may be one SQLite does not stop,
 * it reads all the rest of the table. */
#define STATE_RANGE(columns, end)                                                                  \
	"SELECT " columns " FROM state WHERE name >= ?1" end " ORDER BY name LIMIT ?2"

/* FAIL: else SQLite keeps a journal to take back half a statement; all of the transaction goes. */
#define ROW_INSERT_SQL                                                                             \
	"INSERT OR FAIL INTO log(rev, key, create_rev, version, lease, flags, crc, meta, value)"   \
	" VALUES"
#define ROW_SQL "(?, ?, ?, ?, ?, ?, ?, ?, ?)"
#define FOUR_SQL(sql) sql "," sql "," sql "," sql
#define ROWS_AT_ONCE 16

#define STORE_SQL(X)                                                                               \
	X(BEGIN, "BEGIN IMMEDIATE")                                                                \
	X(COMMIT, "COMMIT")                                                                        \
	X(ROLLBACK, "ROLLBACK")                                                                    \
	X(READ_BEGIN, "BEGIN")                                                                     \
	X(OP_BEGIN, "SAVEPOINT op")                                                                \
	X(OP_UNDO, "ROLLBACK TO op")                                                               \
	X(OP_KEEP, "RELEASE op")                                                                   \
	X(ROW_INSERT, ROW_INSERT_SQL ROW_SQL)                                                      \
	X(ROWS_INSERT, ROW_INSERT_SQL FOUR_SQL(FOUR_SQL(ROW_SQL)))                                 \
	X(ROW_NEWEST, "SELECT max(rev) FROM log WHERE rev >= ?1 AND rev <= ?2")                    \
	X(ROW_DELETE, "DELETE FROM log WHERE rev = ?1")                                            \
	X(ROWS_UNDO, "DELETE FROM log WHERE rev > ?1")                                             \
	X(VALUE_AT, "SELECT value FROM log WHERE rev = ?1")                                        \
	X(ROW_AT,                                                                                  \
	  "SELECT rev, key, create_rev, version, lease, flags, crc, meta, length(value), value"    \
	  " FROM log WHERE rev = ?1")                                                              \
	X(ROW_SCAN,                                                                                \
	  "SELECT rev, key, create_rev, version, lease, flags, crc, meta, length(value), value"    \
	  " FROM log WHERE rev >= ?1 AND rev <= ?2 ORDER BY rev")                                  \
	X(HEADER_SCAN,                                                                             \
	  "SELECT rev, key, create_rev, version, lease, flags, crc, meta, length(value)"           \
	  " FROM log WHERE rev >= ?1 AND rev <= ?2 ORDER BY rev")                                  \
	X(KEY_SCAN, "SELECT rev, key FROM log WHERE rev >= ?1 AND rev <= ?2 ORDER BY rev")         \
	X(WANTED_AT,                                                                               \
	  "SELECT rev, key, create_rev, version, lease, flags, crc, meta, length(value), value"    \
	  " FROM log WHERE rev = ?1")                                                              \
	X(HEADER_AT,                                                                               \
	  "SELECT rev, key, create_rev, version, lease, flags, crc, meta, length(value)"           \
	  " FROM log WHERE rev = ?1")                                                              \
	X(SETTING_GET, "SELECT value FROM settings WHERE name = ?1")                               \
	X(SETTING_SET, "INSERT OR REPLACE INTO settings(name, value, crc)"                         \
		       " VALUES(?1, ?2, row_crc('settings', ?1, ?2))")                             \
	X(LEASE_SCAN, "SELECT id, ttl FROM leases ORDER BY id")                                    \
	X(LEASE_SET, "INSERT OR REPLACE INTO leases(id, ttl, crc)"                                 \
		     " VALUES(?1, ?2, row_crc('leases', ?1, ?2))")                                 \
	X(LEASE_DELETE, "DELETE FROM leases WHERE id = ?1")                                        \
	X(ALARM_SCAN, "SELECT alarm FROM alarms ORDER BY alarm")                                   \
	X(ALARM_SET, "INSERT OR IGNORE INTO alarms(alarm, crc) VALUES(?1, row_crc('alarms', ?1))") \
	X(ALARM_DELETE, "DELETE FROM alarms WHERE alarm = ?1")                                     \
	X(STATE_SCAN, "SELECT name, value FROM state ORDER BY name")                               \
	X(STATE_SET, "INSERT OR REPLACE INTO state(name, value, crc)"                              \
		     " VALUES(?1, ?2, row_crc('state', ?1, ?2))")                                  \
	X(STATE_GET, "SELECT value FROM state WHERE name = ?1")                                    \
	X(STATE_SLICE, STATE_RANGE("name, value", " AND name < ?3"))                               \
	X(STATE_TAIL, STATE_RANGE("name, value", ""))                                              \
	X(STATE_DELETE, "DELETE FROM state WHERE name = ?1")                                       \
	X(STATE_DELETE_SLICE,                                                                      \
	  "DELETE FROM state WHERE name IN (" STATE_RANGE("name", " AND name < ?3") ")")           \
	X(STATE_DELETE_TAIL, "DELETE FROM state WHERE name IN (" STATE_RANGE("name", "") ")")      \
	X(PAGE_COUNT, "PRAGMA page_count")                                                         \
	X(FREE_COUNT, "PRAGMA freelist_count")

enum stmt {
#define STMT_ENUM(name, sql) STMT_##name,
	STORE_SQL(STMT_ENUM)
#undef STMT_ENUM
		STMT_COUNT
};

extern const char *const stmt_sql[STMT_COUNT];

#define SCHEMA_APPLICATION_ID 0x6b656467 /* "kedg", PRAGMA application_id */
#define SCHEMA_VERSION 1		 /* PRAGMA user_version */

/* The statements that create the tables. */
extern const char schema_sql[];

/* What settings hold, by name. */
#define SETTING_CLUSTER_ID "cluster_id"
#define SETTING_MEMBER_ID "member_id"
#define SETTING_TERM "term"
#define SETTING_HEAD "head_revision"	     /* the head is never below it */
#define SETTING_COMPACTED "compact_revision" /* absent: never compacted */
#define SETTING_SWEPT "swept_revision"	     /* rows not needed at it are gone */
#define SETTING_RESTORED "restored_revision" /* the head before a restore moved it forward */
#define SETTING_ROLLBACK "rollback"	     /* 1: ... and is to undo what came after (store.h) */
#define SETTING_MOVED "moved_revision"	     /* to which a start moved the head (set_back.h) */
#define SETTING_LIGHT "light_revision"	     /* up to here clients may have seen what is gone */
#define SETTING_SWEEPING "sweep_revision"    /* ... may be gone; rows above it are there */
/* Of a pair: the head without and with the newest group that had several revisions (replica.h). */
#define SETTING_GROUP_BEFORE "group_before"
#define SETTING_GROUP_HEAD "group_head"

#endif
