/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/repair/install.h"

#include "shim/base/disk_space.h"
#include "shim/base/log.h"
#include "shim/base/loss_note.h"
#include "shim/base/small_file.h"
#include "shim/base/user_path.h"
#include "shim/snapshot/check.h"
#include "shim/store/db/wal.h"
#include "shim/store/files/backup.h"
#include "shim/store/files/datadir.h"
#include "shim/store/files/set_aside.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define LATEST STORE_DB_NAME ".repaired"
/* The text lives until the enclosing block ends. */
#define JOINED(first, second) joined((char[PATH_MAX]){0}, first, second)

static const char *const suffixes[] = {"-shm", "-wal", "", NULL};
static const char *const spare_files[] = {
	"/" LATEST "/" STORE_DB_NAME,
	"/" LATEST "/" STORE_DB_NAME "-wal",
	"/" LATEST "/" STORE_DB_NAME "-shm",
	"/" LATEST "/" INSTALL_REPORT_NAME,
	"/" INSTALL_NEW_NAME,
	"/" INSTALL_NEW_NAME FRESH_PART,
	NULL,
};

/* A path that is too long becomes empty, and so names no file. */
static const char *joined(char path[PATH_MAX], const char *first, const char *second)
{
	if (!first[0] || snprintf(path, PATH_MAX, "%s%s", first, second) >= PATH_MAX)
		path[0] = 0;
	return path;
}

static enum err cannot(const char *verb, const char *path, char *problem)
{
	return problem_say(problem, ERR_STORAGE, "cannot %s %s: %s", verb, path, strerror(errno));
}

/* --- keeping ---------------------------------------------------------------------------------- */

static enum err link_database(const char *from, const char *to, char *problem)
{
	for (const char *const *suffix = suffixes; *suffix; suffix++)
		if (link(JOINED(from, *suffix), JOINED(to, *suffix)) &&
		    (errno != ENOENT || !**suffix))
			return cannot("create", JOINED(to, *suffix), problem);
	return ERR_OK;
}

static enum err free_manual_name(const char *data_dir, const char *kept, char *problem)
{
	char older[PATH_MAX];
	enum err e;

	if (!user_path_may_exist(kept)) {
		unlink(JOINED(kept, "-wal"));
		unlink(JOINED(kept, "-shm"));
		return ERR_OK;
	}
	e = set_aside_path(data_dir, "damaged", older, problem);
	if (!e)
		e = set_aside_rename(kept, older, problem);
	if (!e)
		loss_note_rename(data_dir, strrchr(kept, '/') + 1, strrchr(older, '/') + 1);
	return e;
}

enum err install_keep(const char *data_dir, enum keeping keeping, struct bytes report,
		      char ret_kept[PATH_MAX], char problem[PROBLEM_BYTES])
{
	char directory[PATH_MAX];
	enum err e = ERR_OK;

	joined(directory, data_dir, keeping == KEEP_LATEST ? "/" LATEST : "");
	if (keeping == KEEP_LOSSY || keeping == KEEP_FORMER)
		e = set_aside_path(data_dir,
				   keeping == KEEP_LOSSY ? INSTALL_LOSSY_KIND : INSTALL_FORMER_KIND,
				   directory, problem);
	if (e)
		return e;
	joined(ret_kept, directory,
	       keeping == KEEP_MANUAL ? "/" STORE_DB_NAME ".damaged" : "/" STORE_DB_NAME);
	if (keeping == KEEP_MANUAL)
		e = free_manual_name(data_dir, ret_kept, problem);
	else if ((mkdir(directory, 0700) && errno != EEXIST) ||
		 (keeping != KEEP_FORMER &&
		  !small_file_replace(JOINED(directory, "/" INSTALL_REPORT_NAME), report, 0600)))
		e = cannot("write to", directory, problem);
	if (!e)
		e = link_database(JOINED(data_dir, "/" STORE_DB_NAME), ret_kept, problem);
	return e ? e : datadir_sync(directory, problem);
}

int64_t install_spare_bytes(const char *data_dir)
{
	struct stat status;
	int64_t bytes = 0;

	for (const char *const *name = spare_files; *name; name++)
		if (!stat(JOINED(data_dir, *name), &status) && status.st_nlink == 1)
			bytes += status.st_size;
	return bytes;
}

void install_remove_spare(const char *data_dir)
{
	for (const char *const *name = spare_files; *name; name++)
		unlink(JOINED(data_dir, *name));
	rmdir(JOINED(data_dir, "/" LATEST));
}

bool install_free_reserve(const char *data_dir)
{
	struct disk_space disk = disk_space_of(data_dir);
	struct check_report report = {0};
	char problem[PROBLEM_BYTES];
	enum err e;

	if (disk.free_bytes >= disk.operating_bytes)
		return false;
	e = store_check(data_dir, &report, problem);
	/* A placeholder is an earlier loss, whose value the kept database lacks too. */
	if (e && (e != ERR_DAMAGED || !report.findings || report.findings > report.placeholders))
		return false;
	install_remove_spare(data_dir);
	log_info("deleted " LATEST ", because the repaired database is intact and the disk is "
		 "almost full");
	return true;
}

static int is_lossy(const struct dirent *entry)
{
	int end = 0;

	return sscanf(entry->d_name, STORE_DB_NAME "." INSTALL_LOSSY_KIND "-%*[0-9]%n", &end) ==
		       0 &&
	       end && !entry->d_name[end];
}

/* Files that an operator has added stay, and so does a database behind a symbolic link. */
static void remove_lossy(const char *directory)
{
	int fd = open(directory, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

	if (fd < 0)
		return;
	if (!unlinkat(fd, STORE_DB_NAME, 0))
		log_warn("deleted the oldest of the corrupt databases that repairs have kept. "
			 "Replace the disk",
			 LOG_STRING("directory", directory));
	unlinkat(fd, STORE_DB_NAME "-wal", 0);
	unlinkat(fd, STORE_DB_NAME "-shm", 0);
	unlinkat(fd, STORE_LOCK_NAME, 0);
	unlinkat(fd, INSTALL_REPORT_NAME, 0);
	close(fd);
	rmdir(directory);
}

void install_remove_oldest(const char *data_dir)
{
	struct dirent **entries = NULL;
	int count = scandir(data_dir, &entries, is_lossy, versionsort);

	for (int i = 0; i < count; i++) {
		if (i < count - INSTALL_LOSSY_MAX)
			remove_lossy(JOINED(JOINED(data_dir, "/"), entries[i]->d_name));
		free(entries[i]);
	}
	free(entries);
}

/* --- replacing -------------------------------------------------------------------------------- */

static enum err put_notice(const char *data_dir, const char *database, char *problem)
{
	const char *link_path = JOINED(data_dir, "/" WAL_REPAIR_NOTICE ".link");
	enum err e;

	unlink(link_path);
	if ((mkdir(JOINED(data_dir, "/" WAL_REPAIR_NOTICE), 0700) && errno != EEXIST) ||
	    symlink(WAL_REPAIR_NOTICE, link_path))
		return cannot("create", link_path, problem);
	/* A link without its target would look like a missing database. */
	e = datadir_sync(data_dir, problem);
	if (!e && rename(link_path, database))
		e = cannot("replace", database, problem);
	return e ? e : datadir_sync(data_dir, problem);
}

enum err install_replace(const char *data_dir, char problem[PROBLEM_BYTES])
{
	const char *database = JOINED(data_dir, "/" STORE_DB_NAME);
	enum err e = put_notice(data_dir, database, problem);

	for (const char *const *suffix = suffixes; **suffix && !e; suffix++)
		if (unlink(JOINED(database, *suffix)) && errno != ENOENT)
			e = cannot("remove", JOINED(database, *suffix), problem);
	if (!e)
		e = datadir_sync(data_dir, problem);
	if (!e && rename(JOINED(data_dir, "/" INSTALL_NEW_NAME), database))
		e = cannot("replace", database, problem);
	if (!e)
		e = datadir_sync(data_dir, problem);
	if (!e)
		rmdir(JOINED(data_dir, "/" WAL_REPAIR_NOTICE));
	return e;
}

bool install_was_interrupted(const char *data_dir)
{
	return user_path_may_exist(JOINED(data_dir, "/" INSTALL_NEW_NAME)) &&
	       wal_has_repair_notice(JOINED(data_dir, "/" STORE_DB_NAME));
}
