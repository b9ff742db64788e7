/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/snapshot/page_scan.h"

#include "shim/store/vfs/page_sum.h"

#include <errno.h>
#include <fcntl.h>
#include <stdalign.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define BLOCK_BYTES 4096 /* the alignment of direct I/O */
#define CHUNK_BYTES (64 * KIB)
#define REREADS 3 /* a read that races with a checkpoint may be torn */
#define REREAD_PAUSE_US 20000

enum page_reading { READ_RIGHT, READ_WRONG, READ_IMPOSSIBLE };

enum err page_scan_open(const char *db_path, struct page_scan *ret_scan)
{
	int fd = open(db_path, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return fault(ERR_STORAGE, "cannot open %s: %s", db_path, strerror(errno));
	*ret_scan = (struct page_scan){.cached_fd = fd,
				       .direct_fd = open(db_path, O_RDONLY | O_CLOEXEC | O_DIRECT)};
	return ERR_OK;
}

void page_scan_close(struct page_scan *scan)
{
	close(scan->cached_fd);
	if (scan->direct_fd >= 0)
		close(scan->direct_fd);
}

/* READ_IMPOSSIBLE: the file has shrunk, or does not support this way of reading. */
static enum page_reading read_page(int fd, int64_t offset)
{
	alignas(BLOCK_BYTES) uint8_t block[BLOCK_BYTES];
	int64_t skipped = offset % BLOCK_BYTES;
	ssize_t size = pread(fd, block, sizeof(block), offset - skipped);

	if (size < skipped + DB_PAGE_BYTES)
		return size < 0 && errno == EIO ? READ_WRONG : READ_IMPOSSIBLE;
	return page_sum_fits(block + skipped, offset / DB_PAGE_BYTES + 1) ? READ_RIGHT : READ_WRONG;
}

static void judge_page(const struct page_scan *scan, int64_t offset,
		       struct page_scan_result *result)
{
	int64_t number = offset / DB_PAGE_BYTES + 1;

	for (int i = 0; i < REREADS; i++) {
		enum page_reading direct = read_page(scan->direct_fd, offset);
		enum page_reading cached = read_page(scan->cached_fd, offset);

		if (cached == READ_WRONG)
			result->suspect_page = number;
		if (cached != READ_RIGHT || direct != READ_WRONG)
			return;
		usleep(REREAD_PAUSE_US);
	}
	result->decayed_page = number;
}

static void scan_chunk(struct page_scan *scan, uint8_t *chunk, int64_t end,
		       struct page_scan_result *result)
{
	ssize_t size = pread(scan->direct_fd, chunk, CHUNK_BYTES, scan->offset);

	if (size < 0 && errno != EIO)
		size = pread(scan->cached_fd, chunk, CHUNK_BYTES, scan->offset);
	for (int64_t at = 0; at < (int64_t)CHUNK_BYTES && scan->offset + at < end;
	     at += DB_PAGE_BYTES) {
		int64_t offset = scan->offset + at;

		if (!result->decayed_page &&
		    (at + DB_PAGE_BYTES > size ||
		     !page_sum_fits(chunk + at, offset / DB_PAGE_BYTES + 1)))
			judge_page(scan, offset, result);
	}
	scan->offset += CHUNK_BYTES;
}

struct page_scan_result page_scan_step(struct page_scan *scan)
{
	uint8_t *chunk = aligned_alloc(BLOCK_BYTES, CHUNK_BYTES);
	int64_t until = scan->offset + (int64_t)PAGE_SCAN_STEP_BYTES;
	struct page_scan_result result = {0};
	struct stat status;

	if (chunk && !fstat(scan->cached_fd, &status)) {
		while (scan->offset < until && scan->offset < status.st_size)
			scan_chunk(scan, chunk, status.st_size, &result);
		result.is_at_end = scan->offset >= status.st_size;
	}
	if (result.is_at_end)
		scan->offset = 0;
	free(chunk);
	return result;
}
