/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/program/file_check.h"

#include "shim/base/limits.h"
#include "shim/base/loss_note.h"
#include "shim/base/small_file.h"
#include "shim/pair/state.h"
#include "shim/store/store.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define HEAD_BYTES (16 * KIB) /* that are read of a text file */
#define RESTORE "Restore the file from a backup before kedge restarts. "
#define RESTART "Run `systemctl restart kedge`, which writes the file again."

enum {
	IS_WRITTEN = 1, /* in place, so the server needs the permission to write */
	IS_OPEN = 2,	/* the server keeps it open, so no other file may take its place */
	IS_DATABASE = 4,
	IS_LOSS_NOTE = 8, /* it should not exist */
};

/* A file must exist if it has existed since the start, or if `implied_by` exists. */
struct file_rule {
	const char *name;
	unsigned flags;
	bool (*is_valid)(const char *data_dir, const char *path); /* NULL: any content is */
	const char *if_missing; /* NULL: the next start creates the file */
	const char *if_corrupt; /* NULL: the same */
	const char *implied_by;
};

static bool is_pair_state(const char *data_dir, const char *path)
{
	char problem[PAIR_PROBLEM_BYTES];
	struct pair_state state;
	enum err e = pair_state_open(data_dir, &state, problem);

	(void)path;
	if (!e)
		pair_state_close(&state);
	return e != ERR_DAMAGED && e != ERR_KEY_NOT_FOUND;
}

/* A file that cannot be opened for lack of descriptors is not corrupt. */
static bool is_text(const char *data_dir, const char *path)
{
	char head[HEAD_BYTES];
	ssize_t size = small_file_read(path, head, sizeof(head));

	(void)data_dir;
	return size < 0 ? errno != EIO : size && strlen(head) == (size_t)size;
}

static bool has_key_and_certificate(const char *data_dir, const char *path)
{
	BIO *file = BIO_new_file(path, "re");
	bool has_key = !file, has_certificate = !file;
	char *name, *header;
	uint8_t *data;
	long size;

	while (file && PEM_read_bio(file, &name, &header, &data, &size)) {
		has_key |= strstr(name, "PRIVATE KEY") != NULL;
		has_certificate |= !strcmp(name, PEM_STRING_X509);
		OPENSSL_free(name);
		OPENSSL_free(header);
		OPENSSL_clear_free(data, (size_t)size);
	}
	ERR_clear_error();
	BIO_free(file);
	(void)data_dir;
	return has_key && has_certificate;
}

static const struct file_rule rules[] = {
	{.name = ".", .flags = IS_WRITTEN, .if_missing = "Put the data directory back in place."},
	{.name = STORE_DB_NAME,
	 .flags = IS_WRITTEN | IS_OPEN | IS_DATABASE,
	 .if_missing =
		 "Do not stop the server yet: it may have the only copy open. Put the file back,"
		 " or save the data with `kedge import --endpoints URL --data-dir NEW_DIR`."},
	{.name = STORE_DB_NAME "-wal",
	 .flags = IS_WRITTEN | IS_OPEN | IS_DATABASE,
	 .if_missing = RESTART},
	{.name = STORE_DB_NAME "-shm",
	 .flags = IS_WRITTEN | IS_OPEN | IS_DATABASE,
	 .if_missing = RESTART},
	{.name = STORE_LOCK_NAME, .flags = IS_WRITTEN},
	{.name = LOSS_NOTE_NAME, .flags = IS_LOSS_NOTE},
	{.name = PAIR_DIRECTORY "/state",
	 .flags = IS_WRITTEN | IS_OPEN,
	 .is_valid = is_pair_state,
	 .if_missing = "Stop this server and run `kedge pair leave`, which renames its database to "
		       "kedge.db.left-N. Then join again with a token from `kedge pair replace` on "
		       "the other member.",
	 .if_corrupt = "Run `systemctl restart kedge` soon. A clean stop writes the file again, "
		       "but after a crash this member would have to join again."},
	{.name = "sync",
	 .flags = IS_WRITTEN,
	 .if_missing = "Restore the directory from a backup before kedge restarts."},
	{.name = "sync/enrol.lock", .flags = IS_WRITTEN},
	{.name = "sync/site.pem",
	 .is_valid = has_key_and_certificate,
	 .implied_by = "sync/run",
	 .if_missing = RESTORE
	 "Without a backup, run `kedge site replace` at the hub, and `kedge join --replace` here."},
	{.name = "sync/ca.pem",
	 .is_valid = has_key_and_certificate,
	 .if_missing = RESTORE "Without it, every site must join again."},
	{.name = "sync/hub.pem",
	 .is_valid = has_key_and_certificate,
	 .if_missing = RESTART,
	 .if_corrupt = "Remove the file. " RESTART},
	{.name = "sync/sites.txt",
	 .is_valid = is_text,
	 .if_missing = RESTORE "Without it, the hub refuses its sites."},
};

static_assert(sizeof(rules) / sizeof(*rules) == CHECKED_FILES, "one entry for each rule");

static bool is_implied(const char *data_dir, const struct file_rule *rule)
{
	char path[PATH_MAX];

	return rule->implied_by &&
	       snprintf(path, sizeof(path), "%s/%s", data_dir, rule->implied_by) <
		       (int)sizeof(path) &&
	       !access(path, F_OK);
}

/* The result has no state if the file is in order. */
static struct file_fault examine(const char *data_dir, const struct file_rule *rule,
				 struct checked_file *file)
{
	int mode = rule->flags & IS_WRITTEN ? R_OK | W_OK : R_OK;
	char path[PATH_MAX];
	struct stat status;

	snprintf(path, sizeof(path), "%s/%s", data_dir, rule->name);
	if (stat(path, &status)) {
		bool is_needed = rule->if_missing && (file->was_seen || is_implied(data_dir, rule));

		return (struct file_fault){rule->name, is_needed ? "is missing" : NULL,
					   rule->if_missing};
	}
	if (rule->flags & IS_LOSS_NOTE)
		return (struct file_fault){rule->name, "records that data was missing at a start",
					   "Read that file, and restore the missing data from a "
					   "backup if you have one. Then delete " LOSS_NOTE_NAME
					   "."};
	if (!file->was_seen)
		*file = (struct checked_file){
			.was_seen = true, .device = status.st_dev, .inode = status.st_ino};
	if (rule->flags & IS_OPEN &&
	    (status.st_dev != file->device || status.st_ino != file->inode))
		return (struct file_fault){rule->name, "is not the file that the server has open",
					   rule->if_missing};
	/* A read-only file system is one problem, and is reported as such. */
	if (faccessat(AT_FDCWD, path, mode, AT_EACCESS) && errno != EROFS)
		return (struct file_fault){rule->name,
					   mode & W_OK ? "is not writable" : "is not readable",
					   "Correct its owner, mode and attributes."};
	if (rule->is_valid && !rule->is_valid(data_dir, path))
		return (struct file_fault){rule->name, "is empty or corrupt",
					   rule->if_corrupt ? rule->if_corrupt : rule->if_missing};
	return (struct file_fault){0};
}

struct file_faults file_check_run(struct file_check *check)
{
	struct file_faults faults = {.is_database_in_place = true};

	for (size_t i = 0; i < CHECKED_FILES; i++) {
		struct file_fault found = examine(check->data_dir, &rules[i], &check->files[i]);

		if (found.state && check->files[i].was_faulty)
			faults.list[faults.count++] = found;
		if (found.state && rules[i].flags & IS_DATABASE)
			faults.is_database_in_place = false;
		check->files[i].was_faulty = found.state;
	}
	return faults;
}
