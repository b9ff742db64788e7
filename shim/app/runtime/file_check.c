/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/file_check.h"

#include "shim/base/limits.h"
#include "shim/base/loss_note.h"
#include "shim/base/small_file.h"
#include "shim/net/cert_dir.h"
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
#define REISSUE \
	"Put the file back. If kedge issued it, and ca.key is in the same directory, you can" \
	" instead run `systemctl restart kedge`, which issues a new one."

enum {
	IS_WRITTEN = 1, /* in place, so the server needs the permission to write */
	IS_OPEN = 2,	/* the server keeps it open, so no other file may take its place */
	IS_DATABASE = 4,
	IS_LOSS_NOTE = 8,	  /* it should not exist */
	IS_OPTIONAL_TO_READ = 16, /* the server also starts if it has no permission to read it */
};

/* A file must exist if it has existed since the start, or if `implied_by` exists. */
struct file_rule {
	const char *name;
	enum checked_directory directory;
	unsigned flags;
	bool (*is_valid)(const char *directory, const char *path); /* NULL: any content is */
	const char *if_missing; /* NULL: the file is not needed */
	const char *if_corrupt; /* NULL: the same */
	const char *implied_by;
};

static bool is_pair_state(const char *directory, const char *path)
{
	char problem[PAIR_PROBLEM_BYTES];
	struct pair_state state;
	enum err e = pair_state_open(directory, &state, problem);

	(void)path;
	if (!e)
		pair_state_close(&state);
	return e != ERR_DAMAGED && e != ERR_KEY_NOT_FOUND;
}

/* A file that cannot be opened for lack of descriptors is not corrupt. */
static bool is_text(const char *directory, const char *path)
{
	char head[HEAD_BYTES];
	ssize_t size = small_file_read(path, head, sizeof(head));

	(void)directory;
	return size < 0 ? errno != EIO : size && strlen(head) == (size_t)size;
}

/* Whether the file has a PEM block whose label contains this text, or cannot be opened. */
static bool has_pem_block(const char *path, const char *label)
{
	BIO *file = BIO_new_file(path, "re");
	bool is_found = !file;
	char *name, *header;
	uint8_t *data;
	long size;

	while (!is_found && PEM_read_bio(file, &name, &header, &data, &size)) {
		is_found = strstr(name, label);
		OPENSSL_free(name);
		OPENSSL_free(header);
		OPENSSL_clear_free(data, (size_t)size);
	}
	ERR_clear_error();
	BIO_free(file);
	return is_found;
}

static bool has_key(const char *directory, const char *path)
{
	(void)directory;
	return has_pem_block(path, "PRIVATE KEY");
}

static bool has_certificate(const char *directory, const char *path)
{
	(void)directory;
	return has_pem_block(path, PEM_STRING_X509);
}

static bool has_key_and_certificate(const char *directory, const char *path)
{
	return has_key(directory, path) && has_certificate(directory, path);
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
	 .if_missing = RESTORE "Without a backup, run `kedge site replace NAME` at the hub, and "
			       "`kedge join --replace -` here."},
	{.name = "sync/ca.pem",
	 .is_valid = has_key_and_certificate,
	 .if_missing = RESTORE "Without it, every site must join again."},
	{.name = "sync/hub.pem", .is_valid = has_key_and_certificate, .if_missing = RESTART},
	{.name = "sync/sites.txt",
	 .is_valid = is_text,
	 .if_missing = RESTORE "Without it, the hub refuses its sites."},
	{.name = CERT_DIR_CA,
	 .directory = IN_CERT_DIR,
	 .is_valid = has_certificate,
	 .if_missing = RESTORE "Each client that uses TLS has a copy."},
	{.name = "ca.key",
	 .directory = IN_CERT_DIR,
	 .flags = IS_OPTIONAL_TO_READ,
	 .is_valid = has_key,
	 .if_corrupt = "Restore the file from a backup, or move it elsewhere. kedge needs it only "
		       "to issue certificates."},
	{.name = CERT_DIR_CERT,
	 .directory = IN_CERT_DIR,
	 .is_valid = has_certificate,
	 .if_missing = REISSUE},
	{.name = CERT_DIR_KEY,
	 .directory = IN_CERT_DIR,
	 .is_valid = has_key,
	 .if_missing = REISSUE},
	{.name = "client.crt",
	 .directory = IN_CERT_DIR,
	 .flags = IS_OPTIONAL_TO_READ,
	 .is_valid = has_certificate,
	 .if_missing = REISSUE},
	{.name = "client.key",
	 .directory = IN_CERT_DIR,
	 .flags = IS_OPTIONAL_TO_READ,
	 .is_valid = has_key,
	 .if_missing = REISSUE},
	{.name = "cert.pem",
	 .directory = IN_AUTO_TLS_DIR,
	 .is_valid = has_certificate,
	 .if_missing = RESTART,
	 .if_corrupt = "Remove the file. " RESTART},
	{.name = "key.pem",
	 .directory = IN_AUTO_TLS_DIR,
	 .is_valid = has_key,
	 .if_missing = RESTART,
	 .if_corrupt = "Remove the file. " RESTART},
};

static_assert(sizeof(rules) / sizeof(*rules) == CHECKED_FILES, "one entry for each rule");

static bool is_implied(const char *directory, const struct file_rule *rule)
{
	char path[PATH_MAX];

	return rule->implied_by &&
	       snprintf(path, sizeof(path), "%s/%s", directory, rule->implied_by) <
		       (int)sizeof(path) &&
	       !access(path, F_OK);
}

static struct file_fault fault_of(const struct file_rule *rule, const char *state,
				  const char *remedy)
{
	return (struct file_fault){rule->name, state, remedy, rule->directory};
}

/* The result has no state if the file is in order. */
static struct file_fault examine(const char *directory, const struct file_rule *rule,
				 struct checked_file *file)
{
	int mode = rule->flags & IS_WRITTEN ? R_OK | W_OK : R_OK;
	char path[PATH_MAX];
	struct stat status;

	snprintf(path, sizeof(path), "%s/%s", directory, rule->name);
	if (stat(path, &status)) {
		bool is_needed =
			rule->if_missing && (file->was_seen || is_implied(directory, rule));

		return fault_of(rule, is_needed ? "is missing" : NULL, rule->if_missing);
	}
	if (rule->flags & IS_LOSS_NOTE)
		return fault_of(rule, "records that data was missing at a start",
				"Read that file, and restore the missing data from a "
				"backup if you have one. Then delete " LOSS_NOTE_NAME ".");
	if (!file->was_seen)
		*file = (struct checked_file){
			.was_seen = true, .device = status.st_dev, .inode = status.st_ino};
	if (rule->flags & IS_OPEN &&
	    (status.st_dev != file->device || status.st_ino != file->inode))
		return fault_of(rule, "is not the file that the server has open", rule->if_missing);
	/* A read-only file system is one problem, and is reported as such. */
	if (!(rule->flags & IS_OPTIONAL_TO_READ) && faccessat(AT_FDCWD, path, mode, AT_EACCESS) &&
	    errno != EROFS)
		return fault_of(rule, mode & W_OK ? "is not writable" : "is not readable",
				"Correct its owner, mode and attributes.");
	/* Reading a pipe could block forever. */
	if (rule->is_valid && S_ISREG(status.st_mode) && !rule->is_valid(directory, path))
		return fault_of(rule, "is empty or corrupt",
				rule->if_corrupt ? rule->if_corrupt : rule->if_missing);
	return (struct file_fault){0};
}

struct file_faults file_check_run(struct file_check *check)
{
	struct file_faults faults = {.is_database_in_place = true};

	for (size_t i = 0; i < CHECKED_FILES; i++) {
		const char *directory = check->directories[rules[i].directory];
		struct file_fault found;

		if (!directory)
			continue;
		found = examine(directory, &rules[i], &check->files[i]);
		if (found.state && (check->files[i].was_faulty || rules[i].flags & IS_LOSS_NOTE))
			faults.list[faults.count++] = found;
		if (found.state && rules[i].flags & IS_DATABASE)
			faults.is_database_in_place = false;
		check->files[i].was_faulty = found.state;
	}
	return faults;
}
