/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/db/checkpoint.h"

#include "shim/base/clock.h"
#include "shim/base/log.h"
#include "shim/store/vfs/pages.h"

#define WAIT_FROM 4	   /* readers are waited for from this part of the bound on */
#define RESTART_WAIT_MS 50 /* for readers in the middle of a slice; ours take a few ms */
#define REST_SHARE 32	   /* of fold_pages: so little the writer folds itself */
#define FALLS_BEHIND 1	   /* times fold_pages more than was due: then writes wait, too */

static void begin_anew(struct checkpoint *checkpoint)
{
	checkpoint->pages = 0;
	checkpoint->folded = 0;
	checkpoint->next_pages = 0;
	checkpoint->has_begun_anew = true;
}

/* After a failed sync nobody knows which pages are on the disk, and SQLite takes those of earlier
 * folds for safe: it would drop the WAL, the only place that has them.  From here on the WAL stays
 * as it is, also when the store is closed; the next start folds all of it. */
static void give_up(struct checkpoint *checkpoint)
{
	checkpoint->has_given_up = true;
	sqlite3_db_config(checkpoint->conn->db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
}

static void note_failure(struct checkpoint *checkpoint, enum err e)
{
	checkpoint->failed = e;
	if (!err_is_passing(e)) /* it may have been a sync */
		give_up(checkpoint);
}

/* If a write of the WAL index has failed, this also turns off all later checkpoints. */
static bool may_fold(struct checkpoint *checkpoint)
{
	enum err e = wal_index_watch_check(&checkpoint->conn->index_watch);

	if (e)
		note_failure(checkpoint, e);
	return !checkpoint->has_given_up;
}

/* Mode: PASSIVE waits for nobody; RESTART and TRUNCATE for readers, so that the next commit begins
 * anew.  Returns whether it will. */
static bool fold(struct checkpoint *checkpoint, int mode)
{
	struct conn *conn = checkpoint->conn;
	int in_wal = 0, folded = 0, code;

	if (!conn->db || !may_fold(checkpoint))
		return false;
	code = sqlite3_wal_checkpoint_v2(conn->db, NULL, mode, &in_wal, &folded);
	checkpoint->folds++;
	if (code == SQLITE_BUSY || code == SQLITE_LOCKED)
		return false;
	if (code != SQLITE_OK) {
		note_failure(checkpoint, conn_error(conn, code, "checkpointing the WAL"));
		return false;
	}
	checkpoint->folded = folded;
	if (mode == SQLITE_CHECKPOINT_PASSIVE || in_wal != folded)
		return false;
	begin_anew(checkpoint);
	checkpoint->pages_max = WAL_PAGES_MAX;
	return true;
}

static int on_commit(void *context, sqlite3 *db, const char *name, int pages)
{
	struct checkpoint *checkpoint = context;

	(void)db;
	(void)name;
	if (pages < checkpoint->pages)
		begin_anew(checkpoint);
	checkpoint->pages = pages;
	checkpoint->has_grown = true;
	return SQLITE_OK;
}

void checkpoint_init(struct checkpoint *checkpoint, struct conn *conn)
{
	*checkpoint = (struct checkpoint){
		.conn = conn,
		.fold_pages = WAL_FOLD_PAGES,
		.pages_max = WAL_PAGES_MAX,
	};
	checkpoint_attach(checkpoint);
}

void checkpoint_attach(struct checkpoint *checkpoint)
{
	sqlite3_wal_hook(checkpoint->conn->db, on_commit, checkpoint);
	sqlite3_busy_timeout(checkpoint->conn->db, WRITER_PATIENCE_MS);
}

enum err checkpoint_start(struct checkpoint *checkpoint, const char *db_path, bool no_fsync)
{
	struct wal_index_watch *watch = &checkpoint->conn->index_watch;
	enum err e = watch->is_open ? ERR_OK : wal_index_watch_open(watch, db_path);

	return e ? e : fold_start(&checkpoint->beside, db_path, no_fsync);
}

static void try_later(struct checkpoint *checkpoint)
{
	checkpoint->next_pages = checkpoint->pages + checkpoint->fold_pages / REST_SHARE;
}

/* Takes what the fold beside came to; whether none goes on. */
static bool is_alone(struct checkpoint *checkpoint)
{
	int64_t folded;
	enum err failed;

	if (!checkpoint->is_folding)
		return true;
	if (!fold_is_over(&checkpoint->beside, &folded, &failed))
		return false;
	checkpoint->is_folding = false;
	checkpoint->folds++;
	checkpoint->is_over_quota = failed && checkpoint->beside.conn.is_over_quota;
	if (failed)
		note_failure(checkpoint, failed);
	if (checkpoint->has_begun_anew)
		return true;
	if (folded <= checkpoint->folded)
		try_later(checkpoint); /* somebody reads from the WAL */
	checkpoint->folded = folded;
	return true;
}

void checkpoint_wait(struct checkpoint *checkpoint)
{
	if (checkpoint->is_folding)
		fold_wait(&checkpoint->beside);
	is_alone(checkpoint);
}

void checkpoint_stop(struct checkpoint *checkpoint)
{
	checkpoint_wait(checkpoint);
	fold_stop(&checkpoint->beside);
	(void)may_fold(checkpoint); /* SQLite would checkpoint when the connection is closed. */
}

static bool truncate_wal(struct checkpoint *checkpoint, int wait_ms)
{
	bool is_empty;

	checkpoint_wait(checkpoint);
	sqlite3_busy_timeout(checkpoint->conn->db, wait_ms);
	is_empty = fold(checkpoint, SQLITE_CHECKPOINT_TRUNCATE);
	sqlite3_busy_timeout(checkpoint->conn->db, WRITER_PATIENCE_MS);
	return is_empty;
}

bool checkpoint_empty_wal(struct checkpoint *checkpoint)
{
	return truncate_wal(checkpoint, 0);
}

enum err checkpoint_clear_wal(struct checkpoint *checkpoint)
{
	struct conn *conn = checkpoint->conn;
	int code;

	if (!truncate_wal(checkpoint, RESTART_WAIT_MS))
		return checkpoint->failed ? checkpoint->failed : ERR_AGAIN;
	code = pages_sync_wal(conn->db);
	if (code == SQLITE_OK)
		return ERR_OK;
	note_failure(checkpoint, conn_error(conn, code, "syncing the empty WAL"));
	return checkpoint->failed;
}

void checkpoint_hurry(struct checkpoint *checkpoint, bool hurry)
{
	checkpoint->hurries = hurry;
}

static void fold_beside(struct checkpoint *checkpoint, int64_t rest)
{
	checkpoint->is_folding = true;
	checkpoint->has_begun_anew = false;
	checkpoint->begun_with = rest;
	fold_begin(&checkpoint->beside);
}

/* The WAL begins anew with the next commit, if nobody reads from it. */
static void fold_rest(struct checkpoint *checkpoint)
{
	checkpoint_wait(checkpoint);
	fold(checkpoint, SQLITE_CHECKPOINT_PASSIVE);
	try_later(checkpoint);
}

/* Another fold beside is of use while each leaves less than half of what the one before did. */
static void fold_due(struct checkpoint *checkpoint, int64_t due_pages)
{
	bool is_late = checkpoint->pages >= due_pages + FALLS_BEHIND * checkpoint->fold_pages;
	int64_t rest;

	if (!is_alone(checkpoint) && !is_late)
		return;
	if (!may_fold(checkpoint))
		return;
	rest = checkpoint->pages - checkpoint->folded;
	if (is_late || !checkpoint->beside.started || rest <= checkpoint->fold_pages / REST_SHARE ||
	    (checkpoint->folded && rest > checkpoint->begun_with / 2))
		fold_rest(checkpoint);
	else
		fold_beside(checkpoint, rest);
}

enum err checkpoint_turn(struct checkpoint *checkpoint)
{
	const int64_t due_pages = checkpoint->next_pages > checkpoint->fold_pages
					  ? checkpoint->next_pages
					  : checkpoint->fold_pages;
	enum err e;

	if (checkpoint->hurries && checkpoint->pages > checkpoint->folded)
		fold_rest(checkpoint);
	else if (checkpoint->pages >= due_pages)
		fold_due(checkpoint, due_pages);
	e = checkpoint->failed;
	checkpoint->failed = ERR_OK;
	return e;
}

bool checkpoint_is_full(struct checkpoint *checkpoint)
{
	bool was_full = checkpoint->pages >= checkpoint->pages_max;
	int64_t now_ns;

	if (checkpoint->pages < checkpoint->pages_max / WAIT_FROM)
		return false;
	now_ns = clock_now_ns(&clock_system);
	if (now_ns < checkpoint->retry_ns)
		return was_full;
	checkpoint->retry_ns = now_ns + NS_PER_SECOND;
	checkpoint_wait(checkpoint);
	sqlite3_busy_timeout(checkpoint->conn->db, RESTART_WAIT_MS);
	/* Each attempt on a full disk writes most of the pages again. */
	if (!fold(checkpoint, SQLITE_CHECKPOINT_RESTART) && checkpoint->failed == ERR_NO_SPACE)
		checkpoint->retry_ns = now_ns + 30 * NS_PER_SECOND;
	sqlite3_busy_timeout(checkpoint->conn->db, WRITER_PATIENCE_MS);
	return checkpoint->pages >= checkpoint->pages_max;
}

bool checkpoint_has_grown(struct checkpoint *checkpoint)
{
	bool has_grown = checkpoint->has_grown;

	checkpoint->has_grown = false;
	return has_grown;
}

/* A WAL that holds the whole database, because somebody reads from it, is no reason to refuse. */
static void allow_more(struct checkpoint *checkpoint)
{
	fold(checkpoint, SQLITE_CHECKPOINT_RESTART);
	if (checkpoint->pages)
		checkpoint->pages_max = checkpoint->pages + WAL_PAGES_MAX;
}

enum err checkpoint_vacuum(struct checkpoint *checkpoint, const char *data_dir)
{
	struct conn *conn = checkpoint->conn;
	char *sql = sqlite3_mprintf("PRAGMA temp_store=FILE; PRAGMA temp_store_directory=%Q;"
				    "PRAGMA cache_spill=ON;",
				    data_dir);
	enum err e, restore;

	if (!sql)
		return fault(ERR_NOMEM, "a statement");
	checkpoint_wait(checkpoint);
	/* VACUUM keeps the copy in a temporary file beside the data, and what it writes in the WAL,
	 * not in memory. */
	e = may_fold(checkpoint) ? conn_exec(conn, sql) : ERR_STORAGE;
	sqlite3_free(sql);
	if (!e)
		e = conn_exec(conn, "VACUUM");
	restore = conn_exec(conn, "PRAGMA temp_store=MEMORY; PRAGMA cache_spill=OFF;");
	if (!e)
		e = restore;
	/* Also after a failure, because the pages that are in the WAL take space from others. */
	restore = checkpoint_clear_wal(checkpoint);
	allow_more(checkpoint);
	return e ? e : restore;
}
