/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/file_check.h"

#include "shim/base/limits.h"
#include "shim/base/loss_note.h"
#include "shim/base/small_file.h"
#include "shim/net/cert_dir.h"
#include "shim/pair/state.h"
#include "shim/store/files/data_files.h"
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
#define REISSUE \
	"Put the file back. If kedge issued it, and ca.key is in the same directory, you can" \
	" instead run `systemctl restart kedge`, which issues a new one."

static const struct data_file data_directory = {
	".", .flags = FILE_WRITTEN, .if_missing = "Put the data directory back in place."};

static const struct data_file certificate_files[] = {
	{CERT_DIR_CA, .flags = FILE_HAS_CERT,
	 .if_missing = RESTORE "Each client that uses TLS has a copy."},
	{"ca.key", .flags = FILE_OPTIONAL | FILE_HAS_KEY,
	 .if_corrupt = "Restore the file from a backup, or move it elsewhere. kedge needs it only "
		       "to issue certificates."},
	{CERT_DIR_CERT, .flags = FILE_HAS_CERT, .if_missing = REISSUE},
	{CERT_DIR_KEY, .flags = FILE_HAS_KEY, .if_missing = REISSUE},
	{"client.crt", .flags = FILE_OPTIONAL | FILE_HAS_CERT, .if_missing = REISSUE},
	{"client.key", .flags = FILE_OPTIONAL | FILE_HAS_KEY, .if_missing = REISSUE},
	{0},
};

static bool is_pair_state(const char *directory)
{
	char problem[PAIR_PROBLEM_BYTES];
	struct pair_state state;
	enum err e = pair_state_open(directory, &state, problem);

	if (!e)
		pair_state_close(&state);
	return e != ERR_DAMAGED && e != ERR_KEY_NOT_FOUND;
}

/* A file that cannot be opened for lack of descriptors is not corrupt. */
static bool is_text(const char *path)
{
	char head[HEAD_BYTES];
	ssize_t size = small_file_read(path, head, sizeof(head));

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

static bool is_valid(const char *directory, const char *path, const struct data_file *rule)
{
	if (!strcmp(rule->name, PAIR_DIRECTORY "/state"))
		return is_pair_state(directory);
	return (!(rule->flags & FILE_HAS_TEXT) || is_text(path)) &&
	       (!(rule->flags & FILE_HAS_KEY) || has_pem_block(path, "PRIVATE KEY")) &&
	       (!(rule->flags & FILE_HAS_CERT) || has_pem_block(path, PEM_STRING_X509));
}

/* Only a site that has run has the file sync/run. */
static bool is_implied(const char *directory, const struct data_file *rule)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/sync/run", directory);
	return !strcmp(rule->name, "sync/site.pem") && !access(path, F_OK);
}

static struct file_fault fault_of(const struct data_file *rule, const char *state,
				  const char *remedy)
{
	return (struct file_fault){rule->name, state, remedy, IN_DATA_DIR};
}

/* The file that a defragmentation has written counts as the one that it replaces. */
static void follow_defragmentation(const char *path, ino_t inode, struct checked_file *file)
{
	struct file_identity identity;

	if (file_identity_of(path, &identity) &&
	    (inode == file->inode || !memcmp(&identity, &file->identity, sizeof(identity)))) {
		file->inode = inode;
		file->identity = identity;
	}
}

/* The result has no state if the file is in order.  A file that has existed must not disappear. */
static struct file_fault examine(const char *directory, const struct data_file *rule,
				 struct checked_file *file)
{
	int mode = rule->flags & FILE_WRITTEN ? R_OK | W_OK : R_OK;
	char path[PATH_MAX];
	struct stat status;

	snprintf(path, sizeof(path), "%s/%s", directory, rule->name);
	if (stat(path, &status)) {
		bool is_needed =
			rule->if_missing && (file->was_seen || is_implied(directory, rule));

		return fault_of(rule, is_needed ? "is missing" : NULL, rule->if_missing);
	}
	if (!strcmp(rule->name, LOSS_NOTE_NAME))
		return fault_of(rule, "records that data was missing at a start",
				"Read that file, and restore the missing data from a "
				"backup if you have one. Then delete " LOSS_NOTE_NAME ".");
	if (!file->was_seen)
		*file = (struct checked_file){
			.was_seen = true, .device = status.st_dev, .inode = status.st_ino};
	if (!strcmp(rule->name, STORE_DB_NAME))
		follow_defragmentation(path, status.st_ino, file);
	if (rule->flags & FILE_OPEN &&
	    (status.st_dev != file->device || status.st_ino != file->inode))
		return fault_of(rule, "is not the file that the server has open", rule->if_missing);
	/* A read-only file system is one problem, and is reported as such. */
	if (!(rule->flags & FILE_OPTIONAL) && faccessat(AT_FDCWD, path, mode, AT_EACCESS) &&
	    errno != EROFS)
		return fault_of(rule, mode & W_OK ? "is not writable" : "is not readable",
				"Correct its owner, mode and attributes.");
	/* Reading a pipe could block forever. */
	if (S_ISREG(status.st_mode) && !is_valid(directory, path, rule))
		return fault_of(rule, "is empty or corrupt",
				rule->if_corrupt ? rule->if_corrupt : rule->if_missing);
	return (struct file_fault){0};
}

static void check_file(struct file_check *check, enum checked_directory directory,
		       const struct data_file *rule, struct file_faults *faults)
{
	struct checked_file *file;
	struct file_fault found;

	if (!check->directories[directory])
		return;
	assert(check->next < CHECKED_FILES);
	file = &check->files[check->next++];
	found = examine(check->directories[directory], rule, file);
	found.directory = directory;
	if (found.state && (file->was_faulty || !strcmp(rule->name, LOSS_NOTE_NAME)))
		faults->list[faults->count++] = found;
	if (found.state && rule->flags & FILE_OPEN && rule->flags & FILE_IN_USE)
		faults->is_database_in_place = false;
	file->was_faulty = found.state;
}

struct file_faults file_check_run(struct file_check *check)
{
	struct file_faults faults = {.is_database_in_place = true};
	const struct data_file *rule;

	check->next = 0;
	check_file(check, IN_DATA_DIR, &data_directory, &faults);
	for (rule = data_files; rule->name; rule++)
		if (rule->flags & FILE_WATCHED)
			check_file(check, rule->flags & FILE_TLS ? IN_AUTO_TLS_DIR : IN_DATA_DIR,
				   rule, &faults);
	for (rule = certificate_files; rule->name; rule++)
		check_file(check, IN_CERT_DIR, rule, &faults);
	return faults;
}
