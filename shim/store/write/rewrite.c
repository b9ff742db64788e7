/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/write/rewrite.h"

#include "shim/base/log.h"
#include "shim/store/db/room.h"
#include "shim/store/files/successor.h"
#include "shim/store/vfs/pages.h"
#include "shim/store/write/writer.h"

#include <assert.h>

#define GATE_TIMEOUT_MS 50 /* new reads wait this long at most; a slice of a read takes a few ms */
#define INSTALL_TRIES 10   /* before a finished copy is discarded */
#define INSTALL_PAUSE_MS 100

/* --- other users ------------------------------------------------------------------------------ */

static void admit_users(struct writer *writer)
{
	const struct store *store = writer->store;

	conn_gate_open(&writer->readers);
	/* Without the thread, the writer does the checkpoints itself. */
	if (writer->started && writer->conn.db && place_holds(&store->place, store->db_path))
		(void)checkpoint_start(&writer->checkpoint, store->db_path, store->config.no_fsync);
}

/* After NO_USERS, the writer has the only connection until admit_users(). */
static enum rewrite_users exclude_users(struct writer *writer)
{
	enum rewrite_users users;

	if (!conn_gate_close(&writer->readers, GATE_TIMEOUT_MS))
		return REWRITE_READERS;
	checkpoint_stop(&writer->checkpoint);
	if (pages_exclude_others(writer->conn.db))
		return REWRITE_NO_USERS;
	users = pages_has_readers(writer->conn.db) ? REWRITE_READERS : REWRITE_IDLE_USERS;
	admit_users(writer);
	return users;
}

static void end_exclusion(struct writer *writer)
{
	pages_admit_others(writer->conn.db);
	admit_users(writer);
}

enum rewrite_users rewrite_find_users(struct writer *writer)
{
	enum rewrite_users users;

	checkpoint_wait(&writer->checkpoint); /* Readers must not wait for the disk at the gate. */
	users = exclude_users(writer);
	if (users == REWRITE_NO_USERS)
		end_exclusion(writer);
	return users;
}

/* --- a new file ------------------------------------------------------------------------------- */

/* Returns AGAIN if the WAL is not empty, or if the database keeps having other users. */
static enum err prepare_install(struct writer *writer)
{
	for (int i = 0; i < INSTALL_TRIES; i++) {
		enum err e = checkpoint_clear_wal(&writer->checkpoint);

		if (e && e != ERR_AGAIN)
			return e;
		/* If the file has moved during the copy, the readers could not reopen it. */
		if (place_check(&writer->store->place, writer->store->db_path))
			return ERR_STORAGE;
		if (!e && exclude_users(writer) == REWRITE_NO_USERS)
			return ERR_OK;
		sqlite3_sleep(INSTALL_PAUSE_MS);
	}
	return ERR_AGAIN;
}

/* Moves the writer to the installed file, and lets the readers follow. */
static enum err switch_files(struct writer *writer, struct successor *successor)
{
	struct store *store = writer->store;
	enum err e;

	/* The WAL belongs to the old file, and only the writer has that file open. */
	assert(!writer->checkpoint.pages);
	assert(writer->readers.is_closed && !writer->checkpoint.beside.started);
	/* Otherwise some versions of SQLite delete the WAL, which the new file uses too. */
	sqlite3_db_config(writer->conn.db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
	conn_suspend(&writer->conn);
	successor_unlock(successor);
	e = conn_reopen(&writer->conn, store->db_path, CONN_WRITE, store->config.no_fsync);
	if (!e) {
		checkpoint_attach(&writer->checkpoint);
		if (writer->started)
			e = wal_index_watch_open(&writer->conn.index_watch, store->db_path);
	}
	admit_users(writer);
	if (!e)
		e = successor_finish(successor);
	if (!e)
		return ERR_OK;
	obstacle_stop(store, FAILED_WRITE, e);
	return ERR_STOPPED;
}

static enum err write_and_install(struct writer *writer, struct successor *successor)
{
	enum err e = room_for_copies(writer->store, 1);

	if (!e) /* first, because it frees space and shows whether the WAL can be trusted */
		e = checkpoint_clear_wal(&writer->checkpoint);
	if (!e || e == ERR_AGAIN)
		e = successor_write(successor, &writer->conn);
	if (!e)
		e = prepare_install(writer);
	if (e)
		return e;
	if (!successor_install(successor, &writer->store->place))
		return switch_files(writer, successor);
	end_exclusion(writer);
	return ERR_AGAIN;
}

enum err rewrite_to_new_file(struct writer *writer)
{
	struct successor successor;
	enum err e = ERR_AGAIN;

	if (successor_open(&successor, writer->store->db_path))
		e = write_and_install(writer, &successor);
	successor_close(&successor);
	return e;
}

/* --- in place --------------------------------------------------------------------------------- */

enum err rewrite_in_place(struct writer *writer)
{
	enum err e = room_for_copies(writer->store, 2); /* a temporary file, and the WAL */

	if (e)
		return e;
	log_info("defragmenting in place, which is slower: another program has the database open, "
		 "or a new file cannot replace it");
	return checkpoint_vacuum(&writer->checkpoint, writer->store->data_dir);
}
