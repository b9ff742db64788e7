/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/watermark.h"

#include "shim/base/replace_file.h"
#include "shim/store/files/file_identity.h"
#include "sync/enrol/file.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define WATERMARK_FILE_BYTES_MAX 4096

/* Held while `is_blocked` or a file changes. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static _Atomic bool is_blocked;

enum err watermark_file_init(struct watermark_file *file, const char *data_dir, const char *name)
{
	char folder[PATH_BYTES], path[PATH_BYTES];

	snprintf(path, sizeof(path), "%s/sync/witness%s%s", data_dir, name ? "." : "",
		 name ? name : "");
	*file = (struct watermark_file){.path = strdup(path),
					.folder = strdup(folder_of(data_dir, folder))};
	if (!file->path || !file->folder)
		return fault(ERR_NOMEM, "the watermark's path");
	if (mkdir(file->folder, 0700) && errno != EEXIST)
		return fault(ERR_STORAGE, "cannot create %s: %s", file->folder, strerror(errno));
	return ERR_OK;
}

void watermark_file_fini(struct watermark_file *file)
{
	free(file->path);
	free(file->folder);
	*file = (struct watermark_file){0};
}

/* --- reading ---------------------------------------------------------------------------------- */

enum err watermark_read(struct watermark_file *file, struct buffer *buffer)
{
	uint8_t data[WATERMARK_FILE_BYTES_MAX];
	int fd = open(file->path, O_RDONLY | O_CLOEXEC);
	ssize_t size;

	if (fd < 0 && errno == ENOENT)
		return ERR_OK;
	if (fd < 0)
		return fault(ERR_STORAGE, "cannot open %s: %s", file->path, strerror(errno));
	size = read(fd, data, sizeof(data));
	close(fd);
	if (size < 0)
		return fault(ERR_STORAGE, "cannot read %s: %s", file->path, strerror(errno));
	return buffer_append(buffer, bytes_of(data, (size_t)size))
		       ? ERR_OK
		       : fault(ERR_NOMEM, "a watermark");
}

/* --- writing ---------------------------------------------------------------------------------- */

static bool replace(struct watermark_file *file, struct bytes watermark)
{
	const struct file_replacement replacement = {
		.path = file->path, .suffix = ".new", .mode = 0600};

	return replace_file(&replacement, watermark) && directory_sync(file->folder);
}

enum err watermark_write(struct watermark_file *file, struct bytes watermark)
{
	bool may_write, written;
	int why;

	pthread_mutex_lock(&lock);
	may_write = !is_blocked;
	written = may_write && replace(file, watermark);
	why = errno;
	pthread_mutex_unlock(&lock);
	if (written)
		return ERR_OK;
	if (!may_write)
		return ERR_NOT_LEADER;
	if (why == ENOSPC || why == EDQUOT)
		return ERR_NO_SPACE; /* an answer: the write that needed it is refused */
	return fault(ERR_STORAGE, "cannot write %s: %s", file->path, strerror(why));
}

/* --- a pair of servers ------------------------------------------------------------------------ */

static const struct bytes yielded = BYTES_LITERAL("the other box of the pair has the site\n");

void watermark_block_writes(bool blocks)
{
	pthread_mutex_lock(&lock);
	is_blocked = blocks;
	pthread_mutex_unlock(&lock);
}

bool watermark_is_blocked(void)
{
	return is_blocked;
}

enum err watermark_yield(struct watermark_file *file)
{
	return watermark_write(file, yielded);
}

bool watermark_is_yielded(struct bytes watermark)
{
	return bytes_equal(watermark, yielded);
}

enum err watermark_forget(struct watermark_file *file)
{
	bool is_gone;

	pthread_mutex_lock(&lock);
	is_gone = (!unlink(file->path) || errno == ENOENT) && directory_sync(file->folder);
	pthread_mutex_unlock(&lock);
	return is_gone ? ERR_OK
		       : fault(ERR_STORAGE, "cannot remove %s: %s", file->path, strerror(errno));
}

/* --- the database's file ---------------------------------------------------------------------- */

enum err watermark_disk(const char *database, uint8_t ret_disk[WATERMARK_DISK_BYTES],
			size_t *ret_size)
{
	struct file_identity identity;

	static_assert(sizeof(identity) <= WATERMARK_DISK_BYTES, "a watermark holds the identity");
	if (!file_identity_of(database, &identity))
		return fault(ERR_STORAGE, "cannot stat %s: %s", database, strerror(errno));
	memcpy(ret_disk, &identity, sizeof(identity));
	*ret_size = sizeof(identity);
	return ERR_OK;
}

enum err watermark_change(const char *data_dir, const char *name,
			  enum err (*fn)(struct watermark_file *file))
{
	struct watermark_file file;
	enum err e = watermark_file_init(&file, data_dir, name);

	if (!e)
		e = fn(&file);
	watermark_file_fini(&file);
	return e;
}
