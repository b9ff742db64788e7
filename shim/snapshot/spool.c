/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/snapshot/spool.h"

#include "shim/base/stream.h"
#include "shim/store/files/trailer.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

void spool_init(struct spool *spool, const char *dir, size_t memory_bytes_max)
{
	*spool = (struct spool){
		.dir = dir,
		.memory = BUFFER_INIT(SIZE_MAX / 2),
		.memory_bytes_max = memory_bytes_max,
		.fd = -1,
	};
}

void spool_fini(struct spool *spool)
{
	if (spool->fd >= 0)
		close(spool->fd);
	spool->fd = -1;
	buffer_fini(&spool->memory);
}

static enum err failed(const struct spool *spool, const char *doing)
{
	enum err e = errno == ENOSPC || errno == EDQUOT	  ? ERR_COPY_SPACE
		     : errno == EMFILE || errno == ENFILE ? ERR_FILES
							  : ERR_STORAGE;

	return fault(e, "cannot %s a temporary snapshot file in %s: %s", doing, spool->dir,
		     strerror(errno));
}

/* Falls back to a file that is unlinked at once, because not every file system supports
 * O_TMPFILE. */
static enum err file_open(struct spool *spool)
{
	char *path = NULL;

	spool->fd = open(spool->dir, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
	if (spool->fd >= 0)
		return ERR_OK;
	if (errno != EOPNOTSUPP && errno != EISDIR && errno != ENOENT)
		return failed(spool, "create");
	if (asprintf(&path, "%s/kedge-spool-XXXXXX", spool->dir) < 0)
		return fault(ERR_NOMEM, "no memory for the name of a file");
	spool->fd = mkostemp(path, O_CLOEXEC);
	if (spool->fd >= 0)
		unlink(path);
	free(path);
	return spool->fd >= 0 ? ERR_OK : failed(spool, "create");
}

enum err spool_settle(struct spool *spool)
{
	struct bytes left = buffer_bytes(&spool->memory);
	enum err e = ERR_OK;

	if (left.size <= spool->memory_bytes_max)
		return ERR_OK;
	if (spool->fd < 0)
		e = file_open(spool);
	if (!e && !stream_write(spool->fd, left))
		e = failed(spool, "write");
	if (!e)
		spool->filed_bytes += (int64_t)left.size;
	spool->memory.size = 0;
	return e;
}

enum err spool_read(struct spool *spool, size_t bytes_max, struct buffer *to)
{
	int64_t all = spool->filed_bytes + (int64_t)spool->memory.size;
	int64_t left = all - spool->read_bytes;
	bool is_filed = spool->read_bytes < spool->filed_bytes;
	size_t size;

	if (is_filed)
		left = spool->filed_bytes - spool->read_bytes;
	size = left < (int64_t)bytes_max ? (size_t)left : bytes_max;
	if (!buffer_reserve(to, size))
		return fault(ERR_NOMEM, "a piece of a snapshot");
	if (!is_filed)
		memcpy(buffer_end(to),
		       buffer_bytes(&spool->memory).data + (spool->read_bytes - spool->filed_bytes),
		       size);
	else if (!file_read_fully(spool->fd, buffer_end(to), size, spool->read_bytes))
		return failed(spool, "read");
	to->size += size;
	spool->read_bytes += (int64_t)size;
	return ERR_OK;
}
