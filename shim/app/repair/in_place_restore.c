/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/repair/in_place_restore.h"

#include "shim/app/cli/stopped_server.h"
#include "shim/app/runtime/origin.h"
#include "shim/base/loss_note.h"
#include "shim/base/small_file.h"
#include "shim/base/user_path.h"
#include "shim/pair/replication/snapshot_install.h"
#include "shim/repair/install.h"
#include "shim/repair/rebuild.h"
#include "shim/snapshot/save.h"
#include "shim/store/files/datadir.h"
#include "shim/store/files/saved_db.h"
#include "shim/store/files/seen.h"
#include "shim/store/files/set_aside.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define WORK_NAME STORE_DB_NAME ".part-restore"
#define OTHER_USES \
	"Nothing was changed. To read it, restore it into a new directory. To use it at a site " \
	"anyway, first run `kedge leave`"

static enum err cannot(const char *verb, const char *path, char *problem)
{
	return problem_say(problem, ERR_STORAGE, "cannot %s %.300s: %s", verb, path,
			   strerror(errno));
}

static void remove_directory(const char *path)
{
	DIR *directory = user_path_is_free_or(path, S_IFDIR) ? opendir(path) : NULL;
	const struct dirent *entry;

	if (!directory)
		return;
	while ((entry = readdir(directory)))
		unlinkat(dirfd(directory), entry->d_name, 0);
	closedir(directory);
	rmdir(path);
}

/* --- the new database ------------------------------------------------------------------------- */

static enum err check_origin(const struct in_place_restore *restore, const char *work,
			     uint64_t cluster_id, char *problem)
{
	const struct origin_comparison origin = origin_compare(restore->data_dir, work);

	/* A snapshot from before the first sync has only the cluster ID in common. */
	if (origin.is_foreign && (!cluster_id || cluster_id != save_cluster_id(restore->snapshot)))
		return problem_say(
			problem, ERR_MALFORMED,
			"%.150s seems to be a snapshot of another server, whose objects would "
			"replicate to this one's peers. " OTHER_USES,
			restore->snapshot);
	if (origin.lacks_sync)
		return problem_say(problem, ERR_MALFORMED,
				   "%.150s " ORIGIN_LACKS_SYNC ". " OTHER_USES, restore->snapshot);
	return ERR_OK;
}

/* The revision starts above all that clients have seen, also after an earlier restore. */
static enum err build(const struct in_place_restore *restore, const char *work, char *problem)
{
	const struct seen seen = seen_read(restore->data_dir);
	struct restore_how how = restore->how;
	enum err e;

	how.above_revision = seen.revision;
	remove_directory(work);
	e = store_snapshot_restore(restore->snapshot, work, &how, problem);
	return e ? e : check_origin(restore, work, seen.cluster_id, problem);
}

/* --- the old database ------------------------------------------------------------------------- */

/* An interrupted run may have linked the database, which a server may have changed since. */
static void remove_unfinished_copy(const char *data_dir)
{
	char name[NAME_MAX], *directory;
	struct stat live, kept;

	snprintf(name, sizeof(name), STORE_DB_NAME "." INSTALL_FORMER_KIND "-%d",
		 set_aside_usage(data_dir, INSTALL_FORMER_KIND).newest);
	directory = PATH_IN(data_dir, name);
	if (!lstat(PATH_IN(data_dir, STORE_DB_NAME), &live) &&
	    !lstat(PATH_IN(directory, STORE_DB_NAME), &kept) && live.st_ino == kept.st_ino &&
	    live.st_dev == kept.st_dev)
		remove_directory(directory);
}

static enum err keep_old(struct in_place_restore *restore, char *problem)
{
	const char *data_dir = restore->data_dir, *database = PATH_IN(data_dir, STORE_DB_NAME);
	const bool has_database = user_path_may_exist(database);
	char kept[PATH_MAX];
	enum err e;

	if (!has_database && !user_path_may_exist(PATH_IN(data_dir, STORE_DB_NAME "-wal")))
		return ERR_OK;
	if (!has_database && !small_file_replace(database, BYTES_LITERAL(REBUILD_STUB), 0600))
		return cannot("create", database, problem);
	remove_unfinished_copy(data_dir);
	e = install_keep(data_dir, KEEP_FORMER, BYTES_LITERAL(""), kept, problem);
	if (!e)
		user_path_directory(kept, restore->kept);
	return e;
}

/* --- a member of a pair ----------------------------------------------------------------------- */

/* The next start would otherwise continue a repair of the old database, or install a copy of the
 * leader's database over the restored one. */
static enum err cancel_recovery(const char *data_dir, struct pair_state *state, char *problem)
{
	struct pair_history *history = &state->member.history;
	char kept[PATH_MAX];
	enum err e;

	history->is_adopting = history->is_repairing = false;
	history->repair = (struct repair_notes){0};
	e = pair_state_write(state, problem);
	if (e || !snapshot_install_may_be_due(data_dir))
		return e;
	e = set_aside_path(data_dir, "left", kept, problem);
	return e ? e : set_aside_rename(PATH_IN(data_dir, COPY_NAME), kept, problem);
}

static enum err open_member(const struct in_place_restore *restore, struct pair_state *state,
			    bool *ret_is_member, char *problem)
{
	enum err e = pair_state_open(restore->data_dir, state, problem);

	*ret_is_member = !e;
	if (e)
		return e == ERR_KEY_NOT_FOUND ? ERR_OK : e;
	if (!state->member.facts.epoch || state->member.is_refused)
		return problem_say(problem, ERR_MALFORMED,
				   "this member has never been in sync with its pair, so it would "
				   "not lead. Restore the snapshot on the other member");
	return stopped_server_check_peer(&state->member, restore->is_peer_stopped, problem);
}

/* --- the replacement -------------------------------------------------------------------------- */

static enum err install(struct in_place_restore *restore, const char *work, char *problem)
{
	const char *data_dir = restore->data_dir;
	enum err e =
		install_was_interrupted(data_dir) ? install_replace(data_dir, problem) : ERR_OK;

	if (!e)
		e = saved_db_put_back(data_dir, problem);
	if (!e && rename(PATH_IN(work, STORE_DB_NAME), PATH_IN(data_dir, INSTALL_NEW_NAME)))
		e = cannot("move the database out of", work, problem);
	if (!e)
		e = keep_old(restore, problem);
	if (!e)
		e = install_replace(data_dir, problem);
	if (!e)
		loss_note_forget_database(data_dir);
	return e;
}

static enum err replace(struct in_place_restore *restore, const char *work, char *problem)
{
	char remark[PROBLEM_BYTES] = "";
	struct pair_state state;
	bool is_member = false;
	int lock_fd = -1;
	enum err e = stopped_server_lock(restore->data_dir, &lock_fd, problem);

	if (!e)
		e = open_member(restore, &state, &is_member, problem);
	if (!e)
		e = build(restore, work, problem);
	if (!e)
		memcpy(remark, problem, sizeof(remark));
	if (!e && is_member)
		e = cancel_recovery(restore->data_dir, &state, problem);
	if (!e)
		e = install(restore, work, problem);
	if (!e)
		memcpy(problem, remark, sizeof(remark));
	if (is_member)
		pair_state_close(&state);
	datadir_unlock(lock_fd);
	return e;
}

/* A dry run does not take the server's lock, so the directory itself is the lock of restores. */
enum err in_place_restore_run(struct in_place_restore *restore, char problem[PROBLEM_BYTES])
{
	const char *work = PATH_IN(restore->data_dir, WORK_NAME);
	int fd = open(restore->data_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	enum err e;

	if (fd < 0)
		return cannot("open", restore->data_dir, problem);
	if (flock(fd, LOCK_EX | LOCK_NB)) {
		e = problem_say(problem, ERR_LOCKED,
				"another restore is running. Wait until it has ended");
	} else if (user_path_exists(PATH_IN(restore->data_dir, "mirrors"))) {
		e = problem_say(problem, ERR_MALFORMED,
				"this hub stores its sites in etcd, so restore that etcd instead. "
				"If the hub no longer uses it, delete %.300s/mirrors",
				restore->data_dir);
	} else {
		e = (restore->is_dry_run ? build(restore, work, problem)
					 : replace(restore, work, problem));
		remove_directory(work);
	}
	close(fd);
	return e;
}
