/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/vfs/wal_progress.h"

#include <string.h>
#include <sys/param.h>

#define WAL_PAGE_SIZE_OFFSET 8

struct wal_write {
	const uint8_t *bytes;
	int64_t offset, end;
};

/* Returns 0 if the page size is unknown.  The first transaction of a WAL writes the file header,
 * and each later one finds the size in the index. */
static int64_t frame_bytes(const struct wal_progress *progress)
{
	int64_t page_bytes = load_be32(progress->written_page_bytes);

	if (!page_bytes)
		page_bytes = progress->indexed_page_bytes;
	return page_bytes ? FRAME_HEADER_BYTES + page_bytes : 0;
}

void wal_progress_begin(struct wal_progress *progress, const volatile uint32_t *index)
{
	const union index_format format = {.word = index ? index[INDEX_FORMAT] : 0};

	*progress = (struct wal_progress){
		.indexed_page_bytes = format.page_bytes == 1 ? 65536 : format.page_bytes};
}

int64_t wal_progress_frame_start(const struct wal_progress *progress, int64_t offset)
{
	const int64_t size = frame_bytes(progress);

	return size && offset >= WAL_HEADER_BYTES ? offset - (offset - WAL_HEADER_BYTES) % size : 0;
}

/* `to` mirrors `size` bytes of the file from `offset` on. */
static void copy_overlap(uint8_t *to, int64_t size, int64_t offset, const struct wal_write *write)
{
	const int64_t first = MAX(offset, write->offset), end = MIN(offset + size, write->end);

	if (first < end)
		memcpy(to + (first - offset), write->bytes + (first - write->offset),
		       (size_t)(end - first));
}

/* Returns whether the header is that of the commit frame. */
static bool note_header(struct wal_progress *progress, int64_t frame, const struct wal_write *write)
{
	struct frame_header *header = &progress->latest;

	if (frame == progress->commit.offset)
		*header = progress->commit;
	else if (frame != header->offset)
		*header = (struct frame_header){.offset = frame};
	copy_overlap(header->bytes, FRAME_HEADER_BYTES, frame, write);
	if (!frame_pages_after(header->bytes))
		return false;
	progress->commit = *header;
	return true;
}

bool wal_progress_note(struct wal_progress *progress, const void *from, int size, int64_t offset)
{
	const struct wal_write write = {from, offset, offset + size};
	bool is_commit = false;
	int64_t frame;

	progress->end = MAX(progress->end, write.end);
	copy_overlap(progress->written_page_bytes, sizeof(progress->written_page_bytes),
		     WAL_PAGE_SIZE_OFFSET, &write);
	frame = wal_progress_frame_start(progress, MAX(offset, WAL_HEADER_BYTES));
	for (; frame && frame < write.end; frame += frame_bytes(progress))
		if (offset < frame + FRAME_HEADER_BYTES)
			is_commit |= note_header(progress, frame, &write);
	return is_commit;
}

/* Every commit includes the header of its commit frame and the last byte of that frame. */
bool wal_progress_may_be_complete(const struct wal_progress *progress)
{
	const int64_t size = frame_bytes(progress);

	if (!size) /* The frames cannot be located, so each write may be the last one. */
		return progress->end > WAL_HEADER_BYTES;
	return progress->commit.offset && progress->end >= progress->commit.offset + size;
}
