/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/repair/image.h"

#include "shim/store/db/wal_scan.h"
#include "shim/store/files/trailer.h"
#include "shim/store/vfs/page_sum.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

struct image_version {
	uint32_t page;
	uint32_t frame; /* an index into wal.frames */
};

struct image {
	int fd;
	uint32_t file_pages;
	bool trusts_foreign_pages;
	struct wal_scan wal;
	struct image_version *versions; /* the committed frames, sorted by page and then by frame */
	size_t version_count;
	uint32_t frames[IMAGE_FILE + 1]; /* how many frames each view includes */
	struct image_facts facts;
};

static int compare_versions(const void *left, const void *right)
{
	const struct image_version *x = left, *y = right;

	if (x->page != y->page)
		return x->page < y->page ? -1 : 1;
	return (x->frame > y->frame) - (x->frame < y->frame);
}

/* Returns the position of the first version that does not sort before the given one. */
static size_t seek(const struct image *image, uint32_t page, uint32_t frame)
{
	struct image_version wanted = {page, frame};
	size_t low = 0, high = image->version_count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (compare_versions(&image->versions[middle], &wanted) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static enum err list_versions(struct image *image)
{
	image->versions = calloc((size_t)image->wal.committed + 1, sizeof(*image->versions));
	if (!image->versions)
		return fault(ERR_NOMEM, "the pages of a WAL");
	for (uint32_t i = 0; i < image->wal.committed; i++) {
		const struct wal_frame *frame = &image->wal.frames[i];

		image->facts.corrected_frames += frame->state == WAL_FRAME_CORRECTED;
		if (frame->state != WAL_FRAME_UNKNOWN)
			image->versions[image->version_count++] =
				(struct image_version){frame->page, i};
	}
	qsort(image->versions, image->version_count, sizeof(*image->versions), compare_versions);
	return ERR_OK;
}

/* Returns the number of frames up to the last commit whose state needs no damaged frame. */
static uint32_t find_last_whole_commit(const struct image *image)
{
	uint32_t whole = 0, replaced_at = 0;

	for (uint32_t i = 0; i < image->wal.committed; i++) {
		const struct wal_frame *frame = &image->wal.frames[i];

		if (frame->state < WAL_FRAME_DAMAGED)
			break;
		if (frame->state == WAL_FRAME_DAMAGED) {
			size_t next = seek(image, frame->page, i + 1);

			if (next == image->version_count ||
			    image->versions[next].page != frame->page)
				break;
			replaced_at = MAX(replaced_at, image->versions[next].frame);
		}
		if (frame->pages_after && i >= replaced_at)
			whole = i + 1;
	}
	return whole;
}

static void choose_views(struct image *image)
{
	const struct wal_scan *wal = &image->wal;
	struct image_facts *facts = &image->facts;

	if (!wal_scan_is_damaged(wal) || !wal->is_checkpointed) {
		image->frames[IMAGE_NEWEST] = wal->is_behind_file ? 0 : wal->committed;
		image->frames[IMAGE_BEFORE_HOLE] = find_last_whole_commit(image);
		facts->has_hole =
			wal->is_behind_file || image->frames[IMAGE_BEFORE_HOLE] < wal->committed;
		facts->has_lost_tail = wal->has_lost_tail;
	}
	/* A recovered header, or a damaged frame that is not needed, counts as a correction. */
	if (wal_scan_is_damaged(wal) && !facts->has_hole && !facts->has_lost_tail)
		facts->corrected_frames = MAX(facts->corrected_frames, 1);
}

static enum err open_wal(struct image *image, const char *db_path)
{
	const struct wal_scan *wal = &image->wal;
	char *path = NULL;
	enum err e;

	if (asprintf(&path, "%s-wal", db_path) < 0)
		return fault(ERR_NOMEM, "a path");
	e = wal_scan_open(&image->wal, path, db_path);
	if (!e && wal->layout.page_bytes != DB_PAGE_BYTES)
		e = fault(ERR_DAMAGED, "%s has pages of %zu bytes", path, wal->layout.page_bytes);
	free(path);
	if (!e)
		e = list_versions(image);
	if (!e)
		choose_views(image);
	return e;
}

static enum err open_file(struct image *image, const char *db_path)
{
	struct stat status;

	image->fd = open(db_path, O_RDONLY | O_CLOEXEC);
	if (image->fd < 0 || fstat(image->fd, &status))
		return fault(ERR_STORAGE, "%s: %s", db_path, strerror(errno));
	if (status.st_size % DB_PAGE_BYTES == SNAPSHOT_TRAILER_BYTES)
		status.st_size -= SNAPSHOT_TRAILER_BYTES;
	image->file_pages = (uint32_t)MIN(howmany(status.st_size, DB_PAGE_BYTES), INT32_MAX);
	return ERR_OK;
}

enum err image_open(const char *db_path, struct image **ret_image)
{
	struct image *image = calloc(1, sizeof(*image));
	enum err e;

	if (!image)
		return fault(ERR_NOMEM, "a database image");
	image->wal.fd = -1;
	e = open_file(image, db_path);
	if (!e)
		e = open_wal(image, db_path);
	if (e)
		image_close(image);
	else
		*ret_image = image;
	return e;
}

void image_close(struct image *image)
{
	if (!image)
		return;
	if (image->fd >= 0)
		close(image->fd);
	wal_scan_close(&image->wal);
	free(image->versions);
	free(image);
}

void image_trust_foreign_pages(struct image *image)
{
	image->trusts_foreign_pages = true;
}

struct image_facts image_facts(const struct image *image)
{
	return image->facts;
}

uint32_t image_page_count(const struct image *image, enum image_view view)
{
	uint32_t frames = image->frames[view];

	assert(frames <= image->wal.committed);
	return frames ? MIN(image->wal.frames[frames - 1].pages_after, INT32_MAX)
		      : image->file_pages;
}

static enum page_quality read_frame(const struct image *image, uint32_t index, uint8_t *page)
{
	enum wal_frame_state state = image->wal.frames[index].state;

	if (!wal_scan_read(&image->wal, index, page) || state < WAL_FRAME_CORRECTED)
		return QUALITY_DAMAGED;
	return state == WAL_FRAME_INTACT ? QUALITY_INTACT : QUALITY_CORRECTED;
}

enum page_quality image_read(struct image *image, enum image_view view, uint32_t number,
			     uint8_t page[DB_PAGE_BYTES])
{
	size_t after = seek(image, number, image->frames[view]);

	memset(page, 0, DB_PAGE_BYTES);
	if (!number || number > image_page_count(image, view))
		return QUALITY_DAMAGED;
	if (after && image->versions[after - 1].page == number)
		return read_frame(image, image->versions[after - 1].frame, page);
	if (!read_or_zero(image->fd, page, DB_PAGE_BYTES, (int64_t)(number - 1) * DB_PAGE_BYTES))
		return QUALITY_DAMAGED;
	if (page_sum_fits(page, number))
		return QUALITY_INTACT;
	if (page_sum_correct(page, number))
		return QUALITY_CORRECTED;
	return image->trusts_foreign_pages ? QUALITY_INTACT : QUALITY_DAMAGED;
}
