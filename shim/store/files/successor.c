/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/files/successor.h"

#include "shim/base/log.h"
#include "shim/base/pulse.h"
#include "shim/base/replace_file.h"
#include "shim/base/user_path.h"
#include "shim/store/files/file_identity.h"
#include "shim/store/vfs/seal.h"
#include "shim/store/vfs/wal_format.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#define ATTRIBUTE_BYTES_MAX 4096 /* of all names, and of each value; ext4 has the same limit */
#define ACL_ATTRIBUTE "system.posix_acl_access"
/* https://www.sqlite.org/fileformat2.html, section 1.3 */
#define HEADER_WRITE_VERSION 18
#define HEADER_READ_VERSION 19
#define HEADER_PAGE_COUNT 28
#define VERSION_WAL 2

static enum err failed(const char *doing, const char *path)
{
	if (errno == ENOSPC || errno == EDQUOT)
		return ERR_NO_SPACE;
	if (errno == EROFS)
		return ERR_READ_ONLY;
	return fault(ERR_STORAGE, "cannot %s %s: %s", doing, path, strerror(errno));
}

static bool find_paths(struct successor *successor, const char *db_path)
{
	*successor = (struct successor){.db_path = db_path, .fd = -1, .replaced_fd = -1};
	if (!realpath(db_path, successor->target))
		return false;
	snprintf(successor->path, sizeof(successor->path), "%s" SUCCESSOR_SUFFIX,
		 successor->target);
	return true;
}

/* Some versions of SQLite keep a journal while they write the file. */
static void remove_files(const struct successor *successor)
{
	char journal[sizeof(successor->path) + sizeof("-journal")];

	snprintf(journal, sizeof(journal), "%s-journal", successor->path);
	if (user_path_exists(journal))
		unlink(journal);
	if (user_path_exists(successor->path))
		unlink(successor->path);
}

/* --- creating --------------------------------------------------------------------------------- */

/* The extended attributes include the access control list and the security label. */
static bool copy_attributes(const char *from, int fd)
{
	char names[ATTRIBUTE_BYTES_MAX], value[ATTRIBUTE_BYTES_MAX], present[ATTRIBUTE_BYTES_MAX];
	ssize_t names_size = listxattr(from, names, sizeof(names));

	if (names_size < 0)
		return errno == ENOTSUP;
	(void)fremovexattr(fd, ACL_ATTRIBUTE); /* The directory may have a default list. */
	for (const char *name = names; name < names + names_size; name += strlen(name) + 1) {
		ssize_t size = getxattr(from, name, value, sizeof(value));

		if (size < 0)
			return false;
		if (fgetxattr(fd, name, present, sizeof(present)) == size &&
		    !memcmp(present, value, (size_t)size))
			continue; /* Setting a label needs a permission, even if it is the same. */
		if (fsetxattr(fd, name, value, (size_t)size, 0))
			return false;
	}
	return true;
}

/* A service may be forbidden to call chown(), so the call is made only if it is needed. */
static bool copy_owner(const struct statx *from, int fd)
{
	struct stat status;

	return !fstat(fd, &status) &&
	       ((status.st_uid == from->stx_uid && status.st_gid == from->stx_gid) ||
		!fchown(fd, from->stx_uid, from->stx_gid));
}

bool successor_open(struct successor *successor, const char *db_path)
{
	struct statx old;

	if (!find_paths(successor, db_path) ||
	    statx(AT_FDCWD, successor->target, 0, STATX_BASIC_STATS, &old) || old.stx_nlink != 1 ||
	    old.stx_attributes & STATX_ATTR_MOUNT_ROOT)
		return false;
	remove_files(successor);
	successor->fd = open(successor->path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	return successor->fd >= 0 && copy_owner(&old, successor->fd) &&
	       copy_attributes(successor->target, successor->fd) &&
	       !fchmod(successor->fd, old.stx_mode & ALLPERMS);
}

/* --- writing ---------------------------------------------------------------------------------- */

/* VACUUM INTO writes a database with a rollback journal.  Converting it when it is opened would
 * need a write, for which the disk may then have no space. */
static enum err set_wal_mode(const struct successor *successor)
{
	uint8_t page[DB_PAGE_BYTES];

	errno = EIO; /* for a short read */
	if (pread(successor->fd, page, sizeof(page), 0) != sizeof(page))
		return failed("read", successor->path);
	if (!page_sum_fits(page, 1) ||
	    lseek(successor->fd, 0, SEEK_END) !=
		    (off_t)load_be32(page + HEADER_PAGE_COUNT) * DB_PAGE_BYTES)
		return fault(ERR_STORAGE, "%s was not written completely", successor->path);
	page[HEADER_WRITE_VERSION] = page[HEADER_READ_VERSION] = VERSION_WAL;
	page_sum_set(page, 1);
	errno = ENOSPC; /* for a short write */
	if (pwrite(successor->fd, page, sizeof(page), 0) != sizeof(page))
		return failed("write", successor->path);
	return ERR_OK;
}

enum err successor_write(struct successor *successor, struct conn *conn)
{
	enum err e = conn_copy_into(conn, successor->path);
	int result;

	if (!e)
		e = set_wal_mode(successor);
	if (e)
		return e;
	seal_set(successor->path);
	pulse_sync_begin();
	result = fsync(successor->fd);
	pulse_sync_end();
	if (result)
		return failed("sync", successor->path);
	if (!file_identity_pass_on(successor->db_path, successor->path))
		return failed("write " FILE_IDENTITY_NAME " for", successor->db_path);
	return ERR_OK;
}

/* --- installing ------------------------------------------------------------------------------- */

/* The lock belongs to the descriptor, so it also holds back the connections of this process. */
enum err successor_install(struct successor *successor, struct place *place)
{
	struct flock lock = {.l_type = F_WRLCK};

	if (fcntl(successor->fd, F_OFD_SETLK, &lock))
		return failed("lock", successor->path);
	successor->replaced_fd = open(successor->target, O_PATH | O_CLOEXEC);
	if (!place_replace(place, successor->target, successor->path))
		return failed("replace", successor->target);
	return ERR_OK;
}

void successor_unlock(struct successor *successor)
{
	close(successor->fd);
	successor->fd = -1;
}

void successor_close(struct successor *successor)
{
	if (successor->replaced_fd >= 0)
		close(successor->replaced_fd);
	if (successor->fd < 0)
		return;
	close(successor->fd);
	remove_files(successor);
}

static enum err sync_name(const struct successor *successor)
{
	char buffer[PATH_MAX];
	const char *directory = user_path_directory(successor->target, buffer);

	if (directory_sync(directory))
		return ERR_OK;
	return fault(ERR_STORAGE, "cannot sync %s: %s", directory, strerror(errno));
}

/* An open descriptor, such as that of the verifier, would keep the old file's space and values.
 * The first page, with the schema, stays because SQLite deletes the WAL of an empty file. */
static void empty_replaced_file(int fd)
{
	char path[32];
	struct stat status;

	snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	if (!fstat(fd, &status) && !status.st_nlink && truncate(path, DB_PAGE_BYTES))
		log_warn("cannot truncate the replaced database file; its space is freed when the "
			 "last process closes it",
			 LOG_STRING("error", strerror(errno)));
}

enum err successor_finish(const struct successor *successor)
{
	enum err e = sync_name(successor);

	assert(successor->fd < 0); /* It is installed and unlocked. */
	if (!e)
		empty_replaced_file(successor->replaced_fd);
	return e;
}

enum err successor_recover(const char *db_path)
{
	struct successor successor;

	/* If the database is missing, the successor may be the only copy of its data. */
	if (!find_paths(&successor, db_path))
		return ERR_OK;
	remove_files(&successor);
	file_identity_clean_up(db_path);
	return file_identity_was_passed_on(db_path) ? sync_name(&successor) : ERR_OK;
}
