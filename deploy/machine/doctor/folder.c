/* SPDX-License-Identifier: Apache-2.0 */
/* folder.c - whether the data folder is there, whose it is, and what is in it. */
#include "deploy/machine/doctor/doctor.h"

#include "deploy/machine/system/accounts.h"
#include "shim/base/small_file.h"
#include "shim/snapshot/bolt_format.h"
#include "shim/store/db/schema.h"
#include "shim/store/internal.h"
#include "shim/store/vfs/seal.h"
#include "shim/store/wait_mark.h"

#include <dirent.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define SUBJECT "data folder"
#define HEADER_BYTES 100	   /* of an SQLite database */
#define FIRST_PAGE_BYTES_MAX 65536 /* of a first page, which has the tables' definitions */
#define OUR_TABLE "CREATE TABLE log(rev INTEGER PRIMARY KEY"

/* Whether the process is known not to have the file open. */
static bool lacks_file(long pid, const char *path)
{
	const struct dirent *entry;
	struct stat wanted, found;
	char directory[64];
	bool lacks = true;
	DIR *files;

	snprintf(directory, sizeof(directory), "/proc/%ld/fd", pid);
	files = stat(path, &wanted) ? NULL : opendir(directory);
	if (!files)
		return false;
	while (lacks && (entry = readdir(files)))
		lacks = fstatat(dirfd(files), entry->d_name, &found, 0)
				? errno == ENOENT
				: found.st_ino != wanted.st_ino;
	closedir(files);
	return lacks;
}

/* The kernel lets a lock go when its process ends, the number in the file stays. */
static pid_t running_server(const char *data_dir)
{
	char path[4200], name[32], own_name[32] = "";
	long pid;

	snprintf(path, sizeof(path), "%s/%s", data_dir, STORE_LOCK_NAME);
	pid = (long)small_file_number(path, "", 0);
	if (pid <= 0 || lacks_file(pid, path))
		return 0;
	snprintf(path, sizeof(path), "/proc/%ld/comm", pid);
	small_file_read(path, name, sizeof(name));
	small_file_read("/proc/self/comm", own_name, sizeof(own_name));
	if (name[0] && !strcmp(name, own_name) && pid != getpid())
		return (pid_t)pid; /* the program is installed under another name */
	return !strncmp(name, "kedge", 5) || !strncmp(name, "etcd", 4) ? (pid_t)pid : 0;
}

/* A young database has all but an empty first page in its WAL. */
static bool has_wal(const char *path)
{
	char wal[4300];
	struct stat status;

	snprintf(wal, sizeof(wal), "%.4200s-wal", path);
	return !stat(wal, &status) && status.st_size > 0;
}

static void say_ours(struct doctor *doctor, const char *path, bool has_mark)
{
	char *mend = findings_command("to verify all rows, run: kedge check --data-dir ",
				      doctor->config->data_dir, "");

	findings_say(doctor->findings, FINDING_OK, "database", mend,
		     "%s; the rows were not checked%s",
		     has_mark ? "the header identifies a kedge database"
			      : "the file has kedge's tables, but its application ID is missing",
		     doctor->server || seal_is_whole(path)
			     ? ""
			     : ". Another program may have written to it, so the next start "
			       "verifies the whole database");
	free(mend);
}

/* Its first page, as far as it is folded into the file; whoever opens a database changes it. */
static void look_at_database(struct doctor *doctor, const char *path)
{
	static uint8_t header[FIRST_PAGE_BYTES_MAX + 1];
	ssize_t size = small_file_read(path, header, sizeof(header));
	uint64_t schema = big_endian(header + 60, 4), application = big_endian(header + 68, 4);

	if (size < 0 && errno != ENOENT) {
		findings_say(doctor->findings, FINDING_WRONG, "database",
			     errno == EACCES
				     ? "run this command as root or as the owner of the file"
				     : "run `kedge check`, and check the disk with dmesg",
			     "cannot read %s: %s", path, strerror(errno));
	} else if (size >= HEADER_BYTES && !application && has_wal(path)) {
		return;
	} else if (size >= HEADER_BYTES && !application &&
		   memmem(header, (size_t)size, OUR_TABLE, strlen(OUR_TABLE))) {
		say_ours(doctor, path, false);
	} else if (size >= HEADER_BYTES && application != SCHEMA_APPLICATION_ID) {
		findings_say(doctor->findings, FINDING_WRONG, "database",
			     "choose another data-dir, or restore a snapshot into a new one",
			     "%s is corrupt or is not a kedge database", path);
	} else if (size >= HEADER_BYTES && schema > SCHEMA_VERSION_UNFINISHED) {
		findings_say(
			doctor->findings, FINDING_WRONG, "database",
			"reinstall the newer version, or restore a snapshot that this version "
			"created",
			"%s was written by a newer kedge (schema %u; this version supports %d)",
			path, (unsigned)schema, SCHEMA_VERSION_UNFINISHED);
	} else if (size >= 0) {
		say_ours(doctor, path, true);
	}
}

static const char *name_of(uid_t uid)
{
	const struct passwd *user = accounts_user(uid);

	return user ? user->pw_name : "an unnamed user";
}

static void look_at_owner(struct doctor *doctor, const struct stat *folder, const char *database)
{
	const char *data_dir = doctor->config->data_dir;
	struct stat file;
	char *mend = NULL;

	if (!stat(database, &file) && file.st_uid != folder->st_uid) {
		const struct passwd *owner = accounts_user(folder->st_uid);
		char chown[64];

		if (owner)
			snprintf(chown, sizeof(chown), "chown -R %s: ", owner->pw_name);
		else
			snprintf(chown, sizeof(chown), "chown -R %u ", folder->st_uid);
		mend = findings_command(chown, data_dir, "");
		findings_say(doctor->findings, FINDING_WRONG, SUBJECT, mend,
			     "%s has a different owner than its directory, so the server cannot "
			     "write to it",
			     database);
	} else if (folder->st_mode & (S_IRWXG | S_IRWXO)) {
		mend = findings_command("chmod 700 ", data_dir, "");
		findings_say(doctor->findings, FINDING_WARNING, SUBJECT, mend,
			     "%s has mode %o, so other users can access the directory that holds "
			     "all Secrets",
			     data_dir, folder->st_mode & 07777);
	} else {
		findings_say(doctor->findings, FINDING_OK, SUBJECT, NULL,
			     "%s is accessible only to %s", data_dir, name_of(folder->st_uid));
	}
	free(mend);
}

void doctor_folder(struct doctor *doctor)
{
	const char *data_dir = doctor->config->data_dir;
	struct stat folder;
	char database[4200];

	doctor->owner = geteuid();
	if (stat(data_dir, &folder)) {
		bool is_new = errno == ENOENT;
		const char *remedy = errno == EACCES
					     ? "run this command as root or as the server's user"
					     : "check the path, and check the disk with dmesg";

		findings_say(doctor->findings, is_new ? FINDING_OK : FINDING_WRONG, SUBJECT,
			     is_new ? NULL : remedy,
			     is_new ? "%s does not exist yet; the first start creates it"
				    : "cannot access %s",
			     data_dir);
		return;
	}
	if (!S_ISDIR(folder.st_mode)) {
		findings_say(doctor->findings, FINDING_WRONG, SUBJECT, "choose another data-dir",
			     "%s is not a directory", data_dir);
		return;
	}
	doctor->owner = folder.st_uid;
	doctor->server = running_server(data_dir);
	snprintf(database, sizeof(database), "%s/%s", data_dir, STORE_DB_NAME);
	look_at_owner(doctor, &folder, database);
	look_at_database(doctor, database);
}
