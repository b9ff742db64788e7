/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/db/fold.h"

#include "shim/base/foreground.h"
#include "shim/base/pulse.h"
#include "shim/store/vfs/pages.h"

static void fold_once(struct fold *fold)
{
	int in_wal = 0, folded = 0;
	int code = sqlite3_wal_checkpoint_v2(fold->conn.db, NULL, SQLITE_CHECKPOINT_PASSIVE,
					     &in_wal, &folded);
	enum err e = ERR_OK;

	if (code != SQLITE_OK && code != SQLITE_BUSY && code != SQLITE_LOCKED)
		e = conn_error(&fold->conn, code, "checkpointing the WAL");
	pthread_mutex_lock(&fold->lock);
	fold->folded = code == SQLITE_OK ? folded : 0;
	if (e)
		fold->failed = e;
	fold->busy = false;
	pthread_cond_broadcast(&fold->changed);
	pthread_mutex_unlock(&fold->lock);
}

static bool wait_for_wish(struct fold *fold)
{
	bool wished;

	pthread_mutex_lock(&fold->lock);
	while (!fold->busy && !fold->closed)
		pthread_cond_wait(&fold->changed, &fold->lock);
	wished = fold->busy;
	pthread_mutex_unlock(&fold->lock);
	return wished;
}

static void *fold_main(void *context)
{
	struct fold *fold = context;

	pthread_setname_np(pthread_self(), "kedge-fold");
	foreground_end(); /* nobody waits for it */
	pulse_attach(fold->pulse);
	while (wait_for_wish(fold))
		fold_once(fold);
	return NULL;
}

enum err fold_start(struct fold *fold, const char *path, bool no_fsync)
{
	enum err e = conn_open(&fold->conn, path, CONN_READ, no_fsync);

	if (!e)
		e = conn_exec(&fold->conn,
			      no_fsync ? "PRAGMA synchronous=OFF" : "PRAGMA synchronous=FULL");
	if (!e) /* a read: a connection that never looked at the WAL has nothing to fold */
		e = conn_exec(&fold->conn, "PRAGMA user_version");
	if (!e && !no_fsync)
		pages_sync_portions(fold->conn.db, FOLD_SYNC_PAGES);
	if (e) {
		conn_close(&fold->conn);
		return e;
	}
	pthread_mutex_init(&fold->lock, NULL);
	pthread_cond_init(&fold->changed, NULL);
	if (pthread_create(&fold->thread, NULL, fold_main, fold)) {
		pthread_mutex_destroy(&fold->lock);
		pthread_cond_destroy(&fold->changed);
		conn_close(&fold->conn);
		return fault(ERR_NOMEM, "the WAL checkpoint thread");
	}
	fold->started = true;
	return ERR_OK;
}

void fold_stop(struct fold *fold)
{
	if (!fold->started)
		return;
	pthread_mutex_lock(&fold->lock);
	fold->closed = true;
	pthread_cond_broadcast(&fold->changed);
	pthread_mutex_unlock(&fold->lock);
	pthread_join(fold->thread, NULL);
	pthread_mutex_destroy(&fold->lock);
	pthread_cond_destroy(&fold->changed);
	conn_close(&fold->conn);
	*fold = (struct fold){.pulse = fold->pulse};
}

void fold_begin(struct fold *fold)
{
	pthread_mutex_lock(&fold->lock);
	fold->busy = true;
	pthread_cond_broadcast(&fold->changed);
	pthread_mutex_unlock(&fold->lock);
}

bool fold_is_over(struct fold *fold, int64_t *ret_folded, enum err *ret_failed)
{
	bool over;

	pthread_mutex_lock(&fold->lock);
	over = !fold->busy;
	if (over) {
		*ret_folded = fold->folded;
		*ret_failed = fold->failed;
		fold->failed = ERR_OK;
	}
	pthread_mutex_unlock(&fold->lock);
	return over;
}

void fold_wait(struct fold *fold)
{
	pthread_mutex_lock(&fold->lock);
	while (fold->busy)
		pthread_cond_wait(&fold->changed, &fold->lock);
	pthread_mutex_unlock(&fold->lock);
}
