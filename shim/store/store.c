/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/store.h"

#include "shim/base/log.h"
#include "shim/store/cache_sizes.h"
#include "shim/store/db/rival.h"
#include "shim/store/db/schema.h"
#include "shim/store/db/wal.h"
#include "shim/store/deferred_loss.h"
#include "shim/store/files/adopt.h"
#include "shim/store/files/datadir.h"
#include "shim/store/files/deleted_db.h"
#include "shim/store/files/set_back.h"
#include "shim/store/files/successor.h"
#include "shim/store/files/users_copy.h"
#include "shim/store/load.h"
#include "shim/store/scratch.h"
#include "shim/store/vfs/pages.h"
#include "shim/store/vfs/private_index.h"
#include "shim/store/write/writer.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* --- open ------------------------------------------------------------------------------------ */

/* The database holds secrets.  SQLite gives its other files the mode of this one. */
static enum err make_private(const char *db_path, char *problem)
{
	int fd = open(db_path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

	if (fd < 0)
		return problem_say(
			problem, ERR_STORAGE,
			"cannot create %s: %s. Check the owner and permissions of the directory",
			db_path, strerror(errno));
	close(fd);
	return ERR_OK;
}

/* Why a database that is there cannot be used now. */
static enum err explain(const char *db_path, enum err e, char *problem)
{
	char who[64];

	if (e == ERR_NO_SPACE)
		return problem_say(problem, e, "cannot write %s: the disk is full. Free some space",
				   db_path);
	if (e == ERR_READ_ONLY)
		return problem_say(
			problem, e,
			"cannot write %s: its file system is read-only. Check dmesg for the cause",
			db_path);
	if (e != ERR_LOCKED)
		return problem_say(problem, e,
				   "cannot open %s: %s. Check the log and the disk, or restore "
				   "a snapshot with --replace",
				   db_path, err_text(e));
	rival_words(db_path, RIVAL_WRITES, who, sizeof(who));
	return problem_say(problem, e,
			   "cannot open %s: it is locked by %s (for example with an sqlite3 "
			   "transaction or VACUUM). Stop that process, or wait for it to finish",
			   db_path, who);
}

static enum err sync_directory(const struct store *store, char *problem)
{
	return store->is_scratch ? ERR_OK : datadir_sync(store->data_dir, problem);
}

static enum err open_database(struct store *store, struct conn *conn,
			      struct schema_numbers *numbers, char *problem)
{
	struct store_identity identity;
	bool fresh = false;
	enum err e = ERR_OK;

	if (!wal_has_repair_notice(store->db_path)) /* The notice can belong to root. */
		e = datadir_check_writable(store->db_path, problem);
	if (!e && successor_recover(store->db_path))
		e = explain(store->db_path, ERR_STORAGE, problem);
	if (!e)
		e = wal_check(store->db_path, problem);
	if (!e && !private_index_is_on())
		e = wal_rewrite(store->db_path, problem);
	if (!e && !private_index_is_on())
		e = adopt(store->db_path, problem);
	if (!e)
		e = schema_probe(store->db_path, &fresh, problem);
	if (!e && fresh && store->config.refuses_new)
		return problem_say(problem, ERR_STORAGE, "%s", store->config.refuses_new);
	if (!e && fresh)
		e = make_private(store->db_path, problem);
	/* Before there is anything in it: a database that is not fresh has a durable name. */
	if (!e && fresh)
		e = sync_directory(store, problem);
	if (e)
		return e;
	e = conn_open(conn, store->db_path, CONN_WRITE, store->config.no_fsync);
	if (!e && fresh)
		e = schema_identity_new(&identity);
	if (!e && fresh)
		e = schema_create(conn, &identity);
	if (!e)
		e = schema_start(conn, numbers);
	/* The WAL is a new file now; SQLite does not look whether its sync of the folder failed. */
	if (!e)
		return sync_directory(store, problem);
	return explain(store->db_path, e, problem);
}

/* A member that no longer has the option defers nothing, but must still end its reservation. */
static enum err open_deferred(struct store *store, struct conn *conn)
{
	int64_t reserved = 0;
	enum err e;

	if (!store->config.light && !atomic_load(&store->lost_until))
		return ERR_OK;
	e = conn_setting_get(conn, SETTING_LIGHT, 0, &reserved);
	return e ? e : deferred_new(store_head(store), reserved, &store->light);
}

static enum err open_rest(struct store *store, struct conn *conn, char *problem)
{
	struct schema_numbers numbers = {0};
	enum err e = open_database(store, conn, &numbers, problem);

	if (!e)
		e = load_all(store, conn, problem);
	if (e)
		return e;
	place_note(&store->place, store->db_path);
	if (!store->is_scratch)
		seen_open(&store->seen, store->data_dir);
	e = load_check_rollback(store, conn, &numbers);
	if (!e)
		e = deferred_loss_find(store, conn, &numbers);
	/* The users come first, because no start detects the loss again after set_back_mend(). */
	if (!e && !store->config.consent.before_commit &&
	    set_back_has_loss(&store->seen, row_main(store->newest_row), &numbers))
		e = users_copy_restore(store->data_dir, conn, &(bool){false});
	if (e)
		return explain(store->db_path, e, problem);
	e = set_back_mend(conn, &store->seen, row_main(store->newest_row), &numbers, problem);
	if (e)
		return e;
	store->identity = numbers.identity;
	store->restored = numbers.restored;
	store->rolls_back = numbers.rolls_back;
	store->moved = numbers.moved;
	/* The scan went through every page once; the writer needs the last ones only. */
	sqlite3_db_release_memory(conn->db);
	pages_rest(conn->db);
	if (!store->is_scratch) /* its cost grows with the heap of the whole process */
		malloc_trim(0);
	atomic_store(&store->pins.compacted, numbers.compacted);
	atomic_store(&store->pins.swept,
		     numbers.swept > numbers.sweeping ? numbers.swept : numbers.sweeping);
	atomic_store(&store->alarms, numbers.alarms);
	conn->values = store->values;
	e = load_head(store, conn, &numbers);
	if (!e)
		e = open_deferred(store, conn);
	if (!e)
		e = writer_new(store, conn, numbers.swept, &store->writer);
	if (!e && store->is_scratch)
		e = scratch_writer_init(store->writer);
	if (!e)
		e = usage_measure(&store->writer->usage);
	return e ? problem_say(problem, e, "cannot open the database: %s. See the log for details",
			       err_text(e))
		 : ERR_OK;
}

static void init_locks(struct store *store)
{
	pthread_rwlockattr_t attributes;

	/* Readers come in slices all the time; the writer must not wait for a gap between them. */
	pthread_rwlockattr_init(&attributes);
	pthread_rwlockattr_setkind_np(&attributes, PTHREAD_RWLOCK_PREFER_WRITER_NONRECURSIVE_NP);
	pthread_rwlock_init(&store->index_lock, &attributes);
	pthread_rwlockattr_destroy(&attributes);
	pthread_mutex_init(&store->lease_lock, NULL);
	pins_init(&store->pins, NEVER_COMPACTED);
	inbox_init(&store->inbox, WRITER_INBOX_OPS_MAX);
}

static enum err fill_paths(struct store *store, const struct store_config *config)
{
	store->data_dir = strdup(config->data_dir);
	store->db_path = datadir_path(config->data_dir, STORE_DB_NAME);
	if (!store->data_dir || !store->db_path)
		return fault(ERR_NOMEM, "paths");
	store->config.data_dir = store->data_dir;
	return ERR_OK;
}

enum open_mode { OPEN_NORMAL, OPEN_SCRATCH, OPEN_WITHOUT_SPACE };

static enum err open_store(const struct store_config *config, enum open_mode mode,
			   struct store **ret_store, char *problem)
{
	const bool is_scratch = mode == OPEN_SCRATCH;
	struct store *store = calloc(1, sizeof(*store));
	struct conn conn = {0};
	enum err e;

	assert(config->data_dir && config->clock);
	if (!store)
		return problem_say(problem, fault(ERR_NOMEM, "the store"), "out of memory");
	store->config = *config;
	store->is_scratch = is_scratch;
	store->quota_bytes = config->quota_bytes ? config->quota_bytes : QUOTA_BYTES_DEFAULT;
	store->lock_fd = -1;
	store->seen.fd = -1;
	store->guard_written = 1;
	atomic_init(&store->guard_published, 1);
	init_locks(store);
	problem_say(problem, ERR_OK,
		    "cannot open the database: out of memory"); /* unless something else is */
	e = conn_library_problem() ? problem_say(problem, ERR_STORAGE, "%s", conn_library_problem())
				   : fill_paths(store, config);
	if (!e)
		e = value_cache_new(is_scratch ? 0 : cache_sizes_for(config).value_bytes,
				    &store->values);
	if (!e)
		e = index_new(&store->index);
	if (!e)
		e = lessor_new(&store->lessor);
	if (!e && !is_scratch)
		e = datadir_lock(store->data_dir, &store->lock_fd, problem);
	if (!e && private_index_is_allowed(config->data_dir))
		private_index_begin(store->data_dir, STORE_DB_NAME, mode == OPEN_WITHOUT_SPACE);
	if (!e)
		e = open_rest(store, &conn, problem);
	if (e) {
		conn_close(&conn);
		store_close(store);
		return e;
	}
	*ret_store = store;
	return ERR_OK;
}

enum err store_open(const struct store_config *config, struct store **ret_store,
		    char problem[STORE_PROBLEM_BYTES])
{
	enum err e = open_store(config, OPEN_NORMAL, ret_store, problem);
	char ignored[STORE_PROBLEM_BYTES] = "";

	/* The second attempt adopts no foreign pages, so its errors do not prove damage. */
	if (e != ERR_NO_SPACE || !private_index_is_allowed(config->data_dir) ||
	    open_store(config, OPEN_WITHOUT_SPACE, ret_store, ignored))
		return e;
	log_warn("the disk is full, so kedge serves only reads. It restarts when there is space",
		 LOG_STRING("error", problem));
	problem[0] = 0;
	obstacle_note(*ret_store, ERR_NO_SPACE, false);
	return ERR_OK;
}

enum err store_open_scratch(const struct store_config *config, struct store **ret_store,
			    char problem[STORE_PROBLEM_BYTES])
{
	return open_store(config, OPEN_SCRATCH, ret_store, problem);
}

/* --- start, stop, close ---------------------------------------------------------------------- */

enum err store_start(struct store *store)
{
	/* A member of a pair that has lost its database may still need the users in the copy. */
	bool is_lost =
		store->config.consent.before_commit && store_moved(store) && !store->newest_row;

	if (store->guard.record && !is_lost)
		users_copy_check(store->data_dir, store->writer->batch.conn);
	return writer_start(store->writer);
}

enum err store_turn(struct store *store)
{
	writer_turn(store->writer);
	return atomic_load(&store->stopped) ? ERR_STOPPED : ERR_OK;
}

void store_hurry(struct store *store)
{
	inbox_close(&store->inbox);
}

void store_stop(struct store *store)
{
	store_hurry(store);
	writer_join(store->writer);
}

void store_close(struct store *store)
{
	struct deleted_db deleted = {-1, -1};

	if (!store)
		return;
	if (store->writer)
		seen_set(&store->seen, store->identity.cluster_id, store_settled(store));
	if (store->writer && !store->is_scratch)
		deleted = deleted_db_open(&store->place, store->db_path);
	seen_close(&store->seen);
	writer_free(store->writer); /* the last connection: folds the WAL into the database */
	deleted_db_save(&deleted, store->data_dir);
	if (store->lock_fd >= 0 && private_index_is_allowed(store->data_dir))
		private_index_end();
	index_free(store->index);
	value_cache_free(store->values);
	deferred_free(store->light);
	lessor_free(store->lessor);
	inbox_fini(&store->inbox);
	pins_fini(&store->pins);
	pthread_mutex_destroy(&store->lease_lock);
	pthread_rwlock_destroy(&store->index_lock);
	datadir_unlock(store->lock_fd);
	free(store->data_dir);
	free(store->db_path);
	free(store);
}

/* --- writes ---------------------------------------------------------------------------------- */

enum err store_submit_chain(struct store *store, struct inbox_chain *ops)
{
	const size_t count = ops->count;
	enum err e;

	if (atomic_load_explicit(&store->stopped, memory_order_relaxed))
		return ERR_STOPPED;
	for (struct inbox_node *node = ops->first; node; node = node->next) {
		struct op *op = container_of(node, struct op, node);

		assert(op->on_done);
		op->err = ERR_OK;
	}
	/* The writer empties its inbox at once: what it has taken counts, too. */
	if (atomic_fetch_add_explicit(&store->counters.pending_ops, count, memory_order_relaxed) +
		    count >
	    WRITER_INBOX_OPS_MAX)
		e = ERR_BUSY;
	else
		e = inbox_put_chain(&store->inbox, ops, NULL);
	if (e)
		atomic_fetch_sub_explicit(&store->counters.pending_ops, count,
					  memory_order_relaxed);
	return e;
}

enum err store_submit(struct store *store, struct op *op)
{
	struct inbox_chain one = {0};

	inbox_chain_add(&one, &op->node);
	return store_submit_chain(store, &one);
}

static void wake_owner(struct op *op)
{
	sem_post(op->owner);
}

enum err store_run(struct store *store, struct op *op)
{
	sem_t done;
	enum err e;

	sem_init(&done, 0, 0);
	op->owner = &done;
	op->on_done = wake_owner;
	e = store_submit(store, op);
	if (!e) {
		while (sem_wait(&done)) /* a signal came */
			;
		e = op->err;
	}
	op->owner = NULL;
	sem_destroy(&done);
	return e;
}

enum err store_settle(struct store *store)
{
	return store->config.light ? store_run(store, &(struct op){.kind = OP_SETTLE}) : ERR_OK;
}

/* --- properties ------------------------------------------------------------------------------ */

void store_set_guard(struct store *store, const struct store_guard *guard)
{
	store->guard = *guard;
}

uint64_t store_guard_version(const struct store *store)
{
	return atomic_load(&store->guard_published);
}

int64_t store_restored(const struct store *store)
{
	return store->restored;
}

bool store_rolls_back(const struct store *store)
{
	return store->rolls_back;
}

int64_t store_moved(const struct store *store)
{
	return store->moved;
}
