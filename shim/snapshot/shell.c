/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/snapshot/shell.h"

#include "shim/store/client_wait.h"
#include "shim/store/db/examine.h"
#include "shim/store/db/schema.h"
#include "shim/store/db/wal.h"
#include "shim/store/files/adopt.h"
#include "shim/store/files/datadir.h"
#include "shim/store/load.h"

#include <stdlib.h>
#include <unistd.h>

static enum err load(struct shell *shell, char *problem)
{
	struct store *store = &shell->store;
	struct schema_numbers numbers;
	enum err e;

	pthread_rwlock_init(&store->index_lock, NULL);
	pthread_mutex_init(&store->lease_lock, NULL);
	shell->is_open = true;
	e = index_new(&store->index);
	if (!e)
		e = lessor_new(&store->lessor);
	if (!e)
		e = conn_do(&shell->conn, STMT_READ_BEGIN);
	if (!e)
		e = schema_numbers_read(&shell->conn, &numbers);
	if (!e)
		e = wait_mark_read(&shell->conn, &store->wait);
	if (!e)
		e = load_all(store, &shell->conn, problem);
	if (e)
		return e;
	store->head = row_main(store->newest_row) > numbers.head ? row_main(store->newest_row)
								 : numbers.head;
	store->restored = numbers.restored;
	return ERR_OK;
}

/* What another program wrote has no checksums until the server starts, and was found to be true. */
static enum err open_foreign(struct shell *shell, char *problem)
{
	enum err e;

	shell->foreign = calloc(1, sizeof(*shell->foreign));
	e = shell->foreign ? check_open(shell->foreign, shell->store.db_path, false)
			   : fault(ERR_NOMEM, "the examination of the database");
	if (shell->foreign)
		shell->conn = shell->foreign->conn;
	if (!e)
		e = load(shell, problem);
	if (e)
		shell_close(shell);
	return e;
}

enum err shell_open_unfinished(struct shell *shell, const char *data_dir,
			       char problem[STORE_PROBLEM_BYTES])
{
	bool fresh = false;
	enum err e;

	*shell = (struct shell){.store.config.clock = &clock_system};
	shell->store.db_path = datadir_path(data_dir, STORE_DB_NAME);
	if (!shell->store.db_path)
		return problem_say(problem, fault(ERR_NOMEM, "path"), "out of memory");
	if (adopt_would(shell->store.db_path))
		return open_foreign(shell, problem);
	e = schema_probe(shell->store.db_path, &fresh, problem);
	if (!e && fresh)
		e = problem_say(problem, ERR_KEY_NOT_FOUND,
				"%s does not exist or is empty. Pass the --data-dir that `kedge "
				"serve` uses",
				shell->store.db_path);
	if (!e)
		e = conn_open(&shell->conn, shell->store.db_path, CONN_READ, false);
	if (!e)
		e = load(shell, problem);
	if (e)
		shell_close(shell);
	return e;
}

/* Opening the database would destroy a WAL that belongs to another file.  Without a server, it
 * would also discard every commit after a damaged frame. */
static enum err check_wal(const char *data_dir, char *problem)
{
	char *path = datadir_path(data_dir, STORE_DB_NAME);
	enum err e = path ? wal_check_owner(path, problem) : ERR_OK;

	if (!e && path && !access(path, R_OK | W_OK) && !wal_is_in_use(path) &&
	    wal_check(path, problem) == ERR_DAMAGED)
		e = ERR_DAMAGED;
	free(path);
	return e;
}

enum err shell_open(struct shell *shell, const char *data_dir, char problem[STORE_PROBLEM_BYTES])
{
	unsigned causes;
	enum err e;

	*shell = (struct shell){0};
	e = check_wal(data_dir, problem);
	if (e)
		return e;
	e = shell_open_unfinished(shell, data_dir, problem);
	causes = e ? 0 : shell->store.wait.causes;
	if (!causes)
		return e;
	shell_close(shell);
	if (causes & 1u << CLIENT_WAIT_RECOVERY)
		return problem_say(problem, ERR_TIMEOUT,
				   "cannot read %s: the site has lost data, and has not recovered "
				   "it from its hub yet. To save what is left, stop the server and "
				   "copy the data directory",
				   data_dir);
	return problem_say(problem, ERR_TIMEOUT,
			   "cannot read %s: a large merge is only partly written. Start the server"
			   " if it is stopped, and try again when `kedge status` no longer reports"
			   " that clients wait",
			   data_dir);
}

void shell_close(struct shell *shell)
{
	struct store *store = &shell->store;

	conn_close(&shell->conn);
	if (shell->is_open) {
		index_free(store->index);
		lessor_free(store->lessor);
		pthread_mutex_destroy(&store->lease_lock);
		pthread_rwlock_destroy(&store->index_lock);
	}
	free(store->db_path);
	free(shell->foreign);
	*shell = (struct shell){.is_open = false};
}
