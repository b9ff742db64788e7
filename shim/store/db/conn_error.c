/* SPDX-License-Identifier: Apache-2.0 */
/* conn_error.c - translates SQLite's result codes into kedge's errors. */
#include "shim/store/db/conn.h"

#include "shim/store/db/read_error.h"

#include <errno.h>
#include <string.h>

/* Of a write that failed in a COMMIT SQLite tells no more than that; its files know why. */
static int write_errno(sqlite3 *db)
{
	sqlite3_file *wal = NULL;
	int in_wal = 0, in_database = 0;

	sqlite3_file_control(db, "main", SQLITE_FCNTL_JOURNAL_POINTER, &wal);
	if (wal && wal->pMethods)
		wal->pMethods->xFileControl(wal, SQLITE_FCNTL_LAST_ERRNO, &in_wal);
	sqlite3_file_control(db, "main", SQLITE_FCNTL_LAST_ERRNO, &in_database);
	/* A broken disk counts, whatever the other file had before. */
	return in_wal == EIO || !in_database ? in_wal : in_database;
}

/* Why the system refused a call that did nothing then; 0: not known, as after a failed sync. */
static int refused_errno(const struct conn *conn, int code)
{
	if (!conn->db)
		return 0;
	if (code == SQLITE_IOERR_WRITE)
		return write_errno(conn->db);
	return (code & 0xff) == SQLITE_CANTOPEN ? sqlite3_system_errno(conn->db) : 0;
}

/* That is more than SQLite's code tells: a quota or a mount is no broken disk. */
static enum err system_error(struct conn *conn, int code, const char *doing)
{
	int number = refused_errno(conn, code);

	conn->is_over_quota = number == EDQUOT;
	switch (number) {
	case ENOSPC:
	case EDQUOT:
		return ERR_NO_SPACE;
	case EROFS:
		return ERR_READ_ONLY;
	case EMFILE:
	case ENFILE:
		return fault(ERR_FILES,
			     "%s: %s. Raise LimitNOFILE= in the systemd unit, or ulimit -n", doing,
			     strerror(number));
	default:
		return fault(ERR_STORAGE, "SQLite error %d (%s): %s%s%s", code, doing,
			     conn->db ? sqlite3_errmsg(conn->db) : sqlite3_errstr(code),
			     number ? ": " : "", number ? strerror(number) : "");
	}
}

enum err conn_error(struct conn *conn, int code, const char *doing)
{
	if (code == SQLITE_IOERR_DATA) /* the page is named in the log */
		return ERR_DAMAGED;
	if (read_error_note(code == SQLITE_IOERR_CORRUPTFS))
		return fault(ERR_DAMAGED, "the disk cannot read a part of the database (%s)",
			     doing);
	switch (code & 0xff) {
	case SQLITE_FULL:
		conn->is_over_quota = false;
		return ERR_NO_SPACE;
	case SQLITE_BUSY:
		return ERR_LOCKED;
	case SQLITE_INTERRUPT: /* see check_report.should_stop */
		return ERR_STOPPED;
	case SQLITE_NOMEM:
		return fault(ERR_NOMEM, "SQLite ran out of memory (%s)", doing);
	case SQLITE_CORRUPT:
	case SQLITE_NOTADB:
		return fault(ERR_DAMAGED, "the database is corrupt (%s): %s", doing,
			     conn->db ? sqlite3_errmsg(conn->db) : sqlite3_errstr(code));
	default:
		return system_error(conn, code, doing);
	}
}
