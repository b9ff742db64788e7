/* SPDX-License-Identifier: Apache-2.0 */
/* restore.c - what is in a snapshot file, whether it is sound, and a new data directory from it.
 *
 * A restored store is a new member of a new cluster and begins at a revision that the old one never
 * reached: clients and peers that remember the old store must not take a revision or a dot of the
 * new one for one that they have seen.  All history is marked compacted, so watchers list anew. */
#include "shim/snapshot/restore.h"

#include "shim/base/plural.h"
#include "shim/snapshot/amend.h"
#include "shim/snapshot/bolt_format.h"
#include "shim/snapshot/etcd_snapshot.h"
#include "shim/store/files/adopt.h"
#include "shim/store/files/backup.h"
#include "shim/store/files/new_data.h"
#include "shim/store/files/trailer.h"
#include "shim/store/internal.h"
#include "shim/store/read/walk.h"
#include "shim/store/vfs/pages.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#define SQLITE_HEADER_BYTES 100
#define SQLITE_MAGIC "SQLite format 3"

#define MEND_SAVE "take a new snapshot with `kedge snapshot save FILE`"

struct snapshot {
	const char *path;
	struct etcd_snapshot *etcd; /* one in etcd's format; then the next six are empty */
	struct conn conn;
	int64_t file_bytes;
	int64_t data_bytes; /* without the checksum at the end */
	struct schema_numbers numbers;
	struct contents contents; /* as counted */
	struct pages_noted noted;
};

/* --- the file --------------------------------------------------------------------------------- */

/* Offsets: https://www.sqlite.org/fileformat2.html, section 1.3. */
static enum err header_check(const struct snapshot *snapshot, const uint8_t *header, char *problem)
{
	const char *path = snapshot->path;
	int64_t page_bytes = (int64_t)big_endian(header + 16, 2);

	if (memcmp(header, SQLITE_MAGIC, sizeof(SQLITE_MAGIC)) != 0)
		return problem_say(problem, ERR_STORAGE,
				   "%s is not a kedge snapshot. Choose another file, or " MEND_SAVE,
				   path);
	if (big_endian(header + 68, 4) != SCHEMA_APPLICATION_ID)
		return problem_say(problem, ERR_STORAGE,
				   "%s is another program's SQLite database, not a kedge "
				   "snapshot. Choose another file, or " MEND_SAVE,
				   path);
	if (big_endian(header + 60, 4) > SCHEMA_VERSION)
		return problem_say(problem, ERR_STORAGE,
				   "cannot read %s: a newer kedge created it (schema %u; this "
				   "version supports %d). Restore it with the newer version",
				   path, (unsigned)big_endian(header + 60, 4), SCHEMA_VERSION);
	if (header[18] != 1 || header[19] != 1)
		return problem_say(
			problem, ERR_STORAGE,
			"%s is a server's live database, not a snapshot, and is incomplete without "
			"its -wal file. Instead of copying the database, " MEND_SAVE,
			path);
	if (page_bytes * (int64_t)big_endian(header + 28, 4) != snapshot->data_bytes)
		return problem_say(problem, ERR_DAMAGED,
				   "cannot read %s: the file is truncated or has trailing data. "
				   "Copy it again, or " MEND_SAVE,
				   path);
	return ERR_OK;
}

static enum err trailer_check(const struct snapshot *snapshot, int fd, char *problem)
{
	bool fits = false;

	if (!trailer_fits(fd, snapshot->data_bytes, &fits))
		return problem_say(problem, ERR_STORAGE,
				   "cannot read %s to its end. Check the disk that it is on",
				   snapshot->path);
	if (!fits)
		return problem_say(problem, ERR_DAMAGED,
				   "cannot read %s: the file is corrupt (its SHA-256 does not "
				   "match). Copy it again, or " MEND_SAVE,
				   snapshot->path);
	return ERR_OK;
}

static enum err file_check_open(struct snapshot *snapshot, int fd, char *problem)
{
	uint8_t header[SQLITE_HEADER_BYTES];
	struct stat status;
	bool trailer;
	enum err e;

	if (fstat(fd, &status) || !S_ISREG(status.st_mode))
		return problem_say(problem, ERR_STORAGE,
				   "cannot read %s: not a regular file. Specify a snapshot file",
				   snapshot->path);
	snapshot->file_bytes = status.st_size;
	trailer = trailer_is_there(status.st_size);
	snapshot->data_bytes = status.st_size - (trailer ? SNAPSHOT_TRAILER_BYTES : 0);
	if (snapshot->data_bytes < SQLITE_HEADER_BYTES ||
	    !file_read_fully(fd, header, sizeof(header), 0))
		return problem_say(problem, ERR_STORAGE,
				   "cannot read %s: it has only %lld bytes, too few for a "
				   "snapshot. Copy it again, or " MEND_SAVE,
				   snapshot->path, (long long)status.st_size);
	e = header_check(snapshot, header, problem);
	if (!e && trailer)
		e = trailer_check(snapshot, fd, problem);
	return e;
}

static enum err file_check(struct snapshot *snapshot, char *problem)
{
	int fd = open(snapshot->path, O_RDONLY | O_CLOEXEC);
	enum err e;

	if (fd < 0)
		return problem_say(problem, ERR_STORAGE,
				   "cannot open %s: %s. Check its path, owner and permissions",
				   snapshot->path, strerror(errno));
	e = file_check_open(snapshot, fd, problem);
	close(fd);
	return e;
}

/* --- the database in it ----------------------------------------------------------------------- */

static enum err database_open(struct snapshot *snapshot)
{
	struct conn *conn = &snapshot->conn;
	int code;

	conn_configure_library();
	code = sqlite3_open_v2(snapshot->path, &conn->db,
			       SQLITE_OPEN_READONLY | SQLITE_OPEN_NOMUTEX, PAGES_VFS);

	if (code == SQLITE_OK && adopt_would(snapshot->path))
		code = pages_note(conn->db, &snapshot->noted);
	if (code != SQLITE_OK)
		return conn_error(conn, code, "opening a snapshot");
	sqlite3_extended_result_codes(conn->db, 1);
	return conn_exec(conn,
			 "PRAGMA query_only=ON; PRAGMA mmap_size=0; PRAGMA trusted_schema=OFF;"
			 "PRAGMA cell_size_check=ON;");
}

/* The walk of a snapshot: checked only, or copied to a target as well. */
struct copy {
	struct contents contents;
	struct conn *target; /* may be NULL */
};

static enum err copy_row(void *context, struct conn *conn, sqlite3_stmt *stmt,
			 const struct row *row)
{
	struct copy *copy = context;
	struct row full;
	enum err e = conn_row_read(conn, stmt, true, &full);

	(void)row;
	return e ? e : contents_row(&copy->contents, &full, copy->target);
}

static enum err copy_all(struct snapshot *snapshot, struct conn *target,
			 struct contents *ret_contents)
{
	struct copy copy = {.target = target};
	enum err e = contents_small(&copy.contents, &snapshot->conn, target);

	if (!e)
		e = walk_rows(&snapshot->conn, INT64_MAX, copy_row, &copy);
	if (!e)
		*ret_contents = copy.contents;
	return e;
}

static enum err contents_check(struct snapshot *snapshot, char *problem)
{
	int64_t rows = -1;
	int64_t hash = -1;
	enum err e = conn_setting_get(&snapshot->conn, SETTING_SNAPSHOT_ROWS, -1, &rows);

	if (!e)
		e = conn_setting_get(&snapshot->conn, SETTING_SNAPSHOT_HASH, -1, &hash);
	if (e)
		return e;
	if (rows < 0 || hash < 0)
		return problem_say(problem, ERR_STORAGE,
				   "%s is a kedge database, not a snapshot. Instead of copying "
				   "the database, " MEND_SAVE,
				   snapshot->path);
	e = schema_numbers_read(&snapshot->conn, &snapshot->numbers);
	if (!e)
		e = copy_all(snapshot, NULL, &snapshot->contents);
	if (e)
		return e;
	/* The head is not in the hash; a store that began below its rows would not open. */
	if (row_main(snapshot->contents.newest_row) > snapshot->numbers.head)
		return problem_say(problem, ERR_DAMAGED,
				   "cannot read %s: the file is corrupt (it has rows newer than "
				   "its revision %lld). Copy it again, or " MEND_SAVE,
				   snapshot->path, (long long)snapshot->numbers.head);
	if (snapshot->contents.rows == rows && contents_hash(&snapshot->contents) == hash)
		return ERR_OK;
	return problem_say(problem, ERR_DAMAGED,
			   "cannot read %s: the file is corrupt (its contents do not match its "
			   "checksum; found %lld of %lld rows). Copy it again, or " MEND_SAVE,
			   snapshot->path, (long long)snapshot->contents.rows, (long long)rows);
}

/* For what was a fault and had no words yet. */
static enum err explain(char *problem, enum err e, const char *path)
{
	if (!e || problem[0])
		return e;
	if (e == ERR_DAMAGED)
		return problem_say(problem, e,
				   "cannot read %s: the file is corrupt (see the log for "
				   "details). Copy it again, or " MEND_SAVE,
				   path);
	if (e == ERR_NO_SPACE)
		return problem_say(problem, ERR_STORAGE,
				   "cannot write to %s: the disk is full. Free some space", path);
	return problem_say(problem, e, "%s: %s", path, err_text(e));
}

/* Opens and verifies every byte that matters. */
static enum err snapshot_open(struct snapshot *snapshot, const char *path, char *problem)
{
	enum err e;

	*snapshot = (struct snapshot){.path = path};
	problem[0] = '\0';
	if (etcd_snapshot_is_one(path))
		return explain(problem, etcd_snapshot_open(path, &snapshot->etcd, problem), path);
	e = file_check(snapshot, problem);
	if (!e)
		e = database_open(snapshot);
	if (!e)
		e = contents_check(snapshot, problem);
	if (e)
		conn_close(&snapshot->conn);
	return explain(problem, e, path);
}

static void snapshot_close(struct snapshot *snapshot)
{
	etcd_snapshot_close(snapshot->etcd);
	conn_close(&snapshot->conn);
}

static struct snapshot_status status_of(const struct snapshot *snapshot)
{
	if (snapshot->etcd)
		return etcd_snapshot_status(snapshot->etcd);
	return (struct snapshot_status){
		.hash = contents_hash(&snapshot->contents),
		.revision = snapshot->numbers.head,
		.total_keys = snapshot->contents.rows,
		.total_bytes = snapshot->file_bytes,
	};
}

enum err store_snapshot_status(const char *path, struct snapshot_status *ret_status,
			       char problem[STORE_PROBLEM_BYTES])
{
	struct snapshot snapshot;
	enum err e = snapshot_open(&snapshot, path, problem);

	if (e)
		return e;
	*ret_status = status_of(&snapshot);
	snapshot_close(&snapshot);
	return ERR_OK;
}

/* --- the new data directory ------------------------------------------------------------------- */

static enum err copy_into(struct snapshot *snapshot, struct conn *target, bool with_history,
			  char *problem)
{
	struct contents contents;
	enum err e;

	if (snapshot->etcd)
		return etcd_snapshot_copy(snapshot->etcd, target, with_history, problem);
	e = copy_all(snapshot, target, &contents);
	if (!e && contents_hash(&contents) != contents_hash(&snapshot->contents))
		e = fault(ERR_DAMAGED, "the snapshot changed while it was being restored");
	return e;
}

/* Where the new store begins, and which history it has. */
struct beginning {
	int64_t source; /* the snapshot's revision */
	int64_t head;
	int64_t compacted;
};

/* kedge's own format has no history: all of it counts as compacted. */
static enum err beginning_find(const struct snapshot *snapshot, const struct restore_how *how,
			       struct beginning *beginning, char *problem)
{
	enum err e = ERR_OK;

	if (how->rolls_back && snapshot->etcd && etcd_snapshot_forgets(snapshot->etcd))
		return problem_say(problem, ERR_STORAGE,
				   "cannot roll back other sites to %s: etcd has written to it "
				   "since kedge created it, so its sync metadata is lost. Restore "
				   "it without --policy rollback",
				   snapshot->path);
	beginning->source = beginning->head = status_of(snapshot).revision;
	if (!how->keeps_history)
		e = new_data_head(MAX(beginning->source, how->above_revision), how->bump_revision,
				  &beginning->head, problem);
	beginning->compacted = how->keeps_history && snapshot->etcd
				       ? etcd_snapshot_compacted(snapshot->etcd)
				       : beginning->head;
	return e;
}

/* Alarms stay behind: they were raised by a member that this one is not. */
static enum err restore_into(struct snapshot *snapshot, const char *data_dir,
			     const struct restore_how *how, char *problem)
{
	struct beginning beginning = {0};
	struct new_data data;
	enum err e = beginning_find(snapshot, how, &beginning, problem);

	if (!e)
		e = new_data_open(&data, data_dir, problem);
	if (e)
		return e;
	e = copy_into(snapshot, &data.file.conn, how->keeps_history, problem);
	if (!e && how->amendment)
		e = amend_rows(&data.file.conn, how->amendment, &beginning.head);
	if (!e)
		e = conn_setting_set(&data.file.conn, SETTING_RESTORED, beginning.source);
	if (!e && how->rolls_back)
		e = conn_setting_set(&data.file.conn, SETTING_ROLLBACK, 1);
	if (!e)
		e = new_data_finish(&data, beginning.head, beginning.compacted);
	new_data_fini(&data);
	return e;
}

enum err store_snapshot_restore(const char *path, const char *data_dir,
				const struct restore_how *how, char problem[STORE_PROBLEM_BYTES])
{
	struct snapshot snapshot;
	enum err e = snapshot_open(&snapshot, path, problem);

	if (e)
		return e;
	e = restore_into(&snapshot, data_dir, how, problem);
	if (!e && snapshot.etcd)
		etcd_snapshot_remark(snapshot.etcd, problem);
	snapshot_close(&snapshot);
	return explain(problem, e, data_dir);
}

enum err snapshot_try_restore(const char *path, const char *data_dir, const struct restore_how *how,
			      char problem[STORE_PROBLEM_BYTES])
{
	struct beginning beginning = {0};
	struct snapshot snapshot;
	struct new_data data;
	enum err e = snapshot_open(&snapshot, path, problem);

	if (e)
		return e;
	e = beginning_find(&snapshot, how, &beginning, problem);
	if (!e)
		e = new_data_open(&data, data_dir, problem);
	if (!e) {
		new_data_fini(&data); /* An unfinished data directory leaves nothing behind. */
		snprintf(problem, STORE_PROBLEM_BYTES, "The snapshot has %s at revision %lld.",
			 COUNTED(status_of(&snapshot).total_keys, "key"),
			 (long long)beginning.source);
	}
	snapshot_close(&snapshot);
	return explain(problem, e, data_dir);
}
