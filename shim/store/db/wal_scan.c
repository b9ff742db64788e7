/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/db/wal_scan.h"

#include "shim/base/limits.h"
#include "shim/store/db/read_error.h"
#include "shim/store/db/wal_index.h"
#include "shim/store/vfs/page_sum.h"
#include "shim/store/vfs/wal_format.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#define WAL_PAGE_BYTES_MIN 512
#define WAL_PAGE_BYTES_MAX 65536
#define DB_SIZE_OFFSET 28 /* in the first page of the database */
#define SECTOR_BYTES 512     /* the least that a disk writes at once */
#define RESTARTS_MAX 0x10000 /* first salts that are further apart are unrelated */

struct wal_walk {
	struct wal_scan *scan;
	struct wal_index index;
	uint8_t header[WAL_HEADER_BYTES];
	uint8_t salt[WAL_SALT_BYTES];
	uint8_t *frame, *next;
	int64_t pages_max;     /* the database cannot have more pages */
	struct wal_sum before; /* the checksum of the previous frame, or of the header */
	bool is_chained;       /* `before` is verified */
	bool is_broken;	       /* some earlier frame, or the header, is not verified */
	uint32_t file_pages;   /* according to the first page of the database file; 0: unknown */
	bool has_header;
	uint32_t synced; /* this many frames are proven to have been synced */
};

/* --- reading ---------------------------------------------------------------------------------- */

bool read_or_zero(int fd, uint8_t *to, size_t size, int64_t offset)
{
	bool is_whole = true;

	if (pread(fd, to, size, offset) == (ssize_t)size)
		return true;
	memset(to, 0, size);
	while (size) {
		size_t part = MIN(size, (size_t)(SECTOR_BYTES - offset % SECTOR_BYTES));
		ssize_t got = pread(fd, to, part, offset);

		is_whole &= !read_error_note(got < 0) && got == (ssize_t)part;
		to += part;
		offset += (int64_t)part;
		size -= part;
	}
	return is_whole;
}

static size_t frame_bytes(const struct wal_scan *scan)
{
	return FRAME_HEADER_BYTES + scan->layout.page_bytes;
}

static int64_t frame_offset(const struct wal_scan *scan, uint32_t index)
{
	return WAL_HEADER_BYTES + index * (int64_t)frame_bytes(scan);
}

bool wal_scan_read(const struct wal_scan *scan, uint32_t index, uint8_t *page)
{
	uint32_t bit = scan->frames[index].flipped_bit;
	bool is_whole = read_or_zero(scan->fd, page, scan->layout.page_bytes,
				     frame_offset(scan, index) + FRAME_HEADER_BYTES);

	if (bit)
		page[bit / 8 - FRAME_HEADER_BYTES] ^= (uint8_t)(1u << bit % 8);
	return is_whole;
}

/* Loads a frame and its successor.  The index is 0, or one more than in the previous call. */
static void load(struct wal_walk *walk, uint32_t index)
{
	const struct wal_scan *scan = walk->scan;

	if (index)
		memcpy(walk->frame, walk->next, frame_bytes(scan));
	else
		read_or_zero(scan->fd, walk->frame, frame_bytes(scan), frame_offset(scan, 0));
	read_or_zero(scan->fd, walk->next, frame_bytes(scan), frame_offset(scan, index + 1));
}

/* --- one frame -------------------------------------------------------------------------------- */

static struct wal_sum stored_sum(const uint8_t *frame)
{
	return wal_sum_load(frame + FRAME_SUM_OFFSET);
}

static bool continues(const struct wal_walk *walk, struct wal_sum before, const uint8_t *frame)
{
	return frame_page(frame) &&
	       wal_sum_equal(wal_sum_of_frame(walk->scan->layout, before, frame),
			     stored_sum(frame));
}

/* Both fields have eight bytes. */
static int differing_bits(const uint8_t *x, const uint8_t *y)
{
	return __builtin_popcount(load_be32(x) ^ load_be32(y)) +
	       __builtin_popcount(load_be32(x + 4) ^ load_be32(y + 4));
}

static bool is_plausible(const struct wal_walk *walk, const uint8_t *fields)
{
	uint32_t page = frame_page(fields), after = frame_pages_after(fields);

	return page && MAX(page, after) <= walk->pages_max && (!after || page <= after);
}

/* The chain starts from the salts, so a frame that continues it needs none of its own.  That does
 * not hold after a break.  A power cut can leave one frame with the new salts among obsolete
 * frames, and if its page is unchanged, it continues their chain. */
static bool may_be_current(const struct wal_walk *walk, const uint8_t *frame)
{
	return !walk->is_broken || differing_bits(frame + FRAME_SALT_OFFSET, walk->salt) <= 1;
}

/* Whether the successor or the WAL index shows that this is the frame's true checksum. */
static bool is_confirmed(const struct wal_walk *walk, uint32_t index, struct wal_sum sum)
{
	return (may_be_current(walk, walk->next) && continues(walk, sum, walk->next)) ||
	       (walk->index.frames == index + 1 && wal_sum_equal(walk->index.sum, sum));
}

static bool begins_sector(const struct wal_scan *scan, uint32_t index, int field_offset)
{
	return (frame_offset(scan, index) + field_offset) % SECTOR_BYTES == 0;
}

/* Whether the frame has only zeros in the sector of this byte, as if that was never written. */
static bool is_in_blank_sector(const struct wal_walk *walk, uint32_t index, int64_t byte)
{
	int64_t start = byte - (frame_offset(walk->scan, index) + byte) % SECTOR_BYTES;
	int64_t end = MIN(start + SECTOR_BYTES, (int64_t)frame_bytes(walk->scan));

	for (int64_t at = MAX(start, 0); at < end; at++)
		if (walk->frame[at])
			return false;
	return true;
}

static struct wal_frame frame_of(const uint8_t *fields, enum wal_frame_state state,
				 bool may_be_torn)
{
	return (struct wal_frame){.page = frame_page(fields),
				  .pages_after = frame_pages_after(fields),
				  .state = (uint8_t)state,
				  .may_be_torn = may_be_torn};
}

/* Explains a wrong checksum in a frame with the right salts.  `sum` is the stored checksum, and is
 * replaced if the flipped bit is there. */
static struct wal_frame diagnose(const struct wal_walk *walk, uint32_t index,
				 struct wal_sum computed, struct wal_sum *sum)
{
	struct wal_diagnosis found =
		wal_sum_diagnose(walk->scan->layout, walk->before, walk->frame);
	int sum_bits =
		__builtin_popcount(sum->a ^ computed.a) + __builtin_popcount(sum->b ^ computed.b);
	bool is_sum_right = is_confirmed(walk, index, *sum);
	bool has_fields = is_plausible(walk, walk->frame);
	bool has_other_fields = is_plausible(walk, found.fields);
	bool in_fields = has_other_fields && differing_bits(found.fields, walk->frame) == 1;
	bool in_sum = has_fields && !is_sum_right && sum_bits == 1;
	int in_page = has_fields ? found.flips : 0;
	struct wal_frame frame = frame_of(walk->frame, WAL_FRAME_CORRECTED, false);

	if (in_page + in_fields + in_sum != 1) {
		bool is_certain = is_sum_right && walk->is_chained && !has_other_fields;

		frame.state = is_certain ? WAL_FRAME_DAMAGED : WAL_FRAME_SUSPECT;
		return has_fields ? frame : (struct wal_frame){0};
	}
	if (in_fields)
		return frame_of(found.fields, WAL_FRAME_CORRECTED,
				begins_sector(walk->scan, index, FRAME_SALT_OFFSET));
	if (in_sum) {
		*sum = computed;
		return frame;
	}
	frame.flipped_bit = found.bit;
	frame.may_be_torn = is_in_blank_sector(walk, index, found.bit / 8);
	return frame;
}

/* `sum` is the stored checksum, and is replaced if that is what is damaged. */
static struct wal_frame classify(const struct wal_walk *walk, uint32_t index, struct wal_sum *sum)
{
	const uint8_t *frame = walk->frame;
	int wrong_bits = differing_bits(frame + FRAME_SALT_OFFSET, walk->salt);
	struct wal_sum computed;

	if (!may_be_current(walk, frame))
		return (struct wal_frame){0};
	computed = wal_sum_of_frame(walk->scan->layout, walk->before, frame);
	if (frame_page(frame) && wal_sum_equal(computed, *sum))
		return frame_of(frame, wrong_bits ? WAL_FRAME_CORRECTED : WAL_FRAME_INTACT,
				wrong_bits > 1);
	if (frame_page(frame) && is_confirmed(walk, index, computed)) {
		wrong_bits += __builtin_popcount(sum->a ^ computed.a) +
			      __builtin_popcount(sum->b ^ computed.b);
		*sum = computed;
		return frame_of(frame, WAL_FRAME_CORRECTED, wrong_bits > 1);
	}
	return wrong_bits ? (struct wal_frame){0} : diagnose(walk, index, computed, sum);
}

/* --- all frames ------------------------------------------------------------------------------- */

/* After a power cut, a frame header that spans two sectors can be a mix of two headers.  Then only
 * the checksum shows whether the frame is a commit. */
static bool is_commit(const struct wal_scan *scan, uint32_t index)
{
	return scan->frames[index].pages_after &&
	       (scan->frames[index].state >= WAL_FRAME_CORRECTED ||
		!(begins_sector(scan, index, FRAME_SALT_OFFSET) ||
		  begins_sector(scan, index, FRAME_SUM_OFFSET)));
}

static void classify_all(struct wal_walk *walk)
{
	struct wal_scan *scan = walk->scan;

	for (uint32_t i = 0; i < scan->count; i++) {
		struct wal_sum sum;

		load(walk, i);
		walk->is_broken |= !walk->is_chained;
		sum = stored_sum(walk->frame);
		scan->frames[i] = classify(walk, i, &sum);
		walk->before = sum;
		walk->is_chained = scan->frames[i].state >= WAL_FRAME_CORRECTED;
		if (i && walk->is_chained && is_commit(scan, i - 1))
			walk->synced = MAX(walk->synced, i);
	}
}

/* A transaction without proof of its sync counts only if all its frames are right. */
static void find_commits(const struct wal_walk *walk)
{
	struct wal_scan *scan = walk->scan;

	for (uint32_t i = 0; i < scan->count; i++) {
		const struct wal_frame *frame = &scan->frames[i];

		if (i >= walk->synced && (frame->state < WAL_FRAME_CORRECTED || frame->may_be_torn))
			break;
		if (walk->has_header && scan->valid == i && frame->state == WAL_FRAME_INTACT)
			scan->valid++;
		if (is_commit(scan, i))
			scan->committed = i + 1;
		if (scan->committed <= scan->valid)
			scan->recovered = scan->committed;
	}
}

/* Only VACUUM shrinks the database.  It writes every page except the one with SQLite's locks. */
static bool has_file_outgrown_wal(const struct wal_walk *walk)
{
	uint32_t start = 0, pages = 0;

	for (uint32_t i = 0; i < walk->scan->committed; i++) {
		if (!is_commit(walk->scan, i))
			continue;
		pages = walk->scan->frames[i].pages_after;
		if (i + 1 - start >= pages - 1)
			return false;
		start = i + 1;
	}
	return pages && walk->file_pages > pages;
}

static void find_lost_tail(const struct wal_walk *walk)
{
	struct wal_scan *scan = walk->scan;
	uint32_t checkpointed = walk->index.checkpointed;

	scan->is_checkpointed = walk->has_header && checkpointed &&
				checkpointed >= MAX(walk->synced, scan->committed);
	scan->is_behind_file = checkpointed > scan->committed || has_file_outgrown_wal(walk);
	/* The header is synced before the first frame is written, so no power cut explains frames
	 * without a header. */
	scan->has_lost_tail |= walk->synced > scan->committed || scan->is_behind_file ||
			       (!walk->has_header && !scan->committed);
}

/* --- the header ------------------------------------------------------------------------------- */

static bool is_page_size(uint32_t bytes)
{
	return bytes >= WAL_PAGE_BYTES_MIN && bytes <= WAL_PAGE_BYTES_MAX && !(bytes & (bytes - 1));
}

static void read_header(struct wal_walk *walk)
{
	struct wal_layout layout;

	read_or_zero(walk->scan->fd, walk->header, WAL_HEADER_BYTES, 0);
	layout = (struct wal_layout){load_be32(walk->header + 8), load_be32(walk->header) & 1};
	walk->before = wal_sum_load(walk->header + WAL_SUM_OFFSET);
	walk->has_header = is_page_size((uint32_t)layout.page_bytes) &&
			   wal_sum_equal(wal_sum_of_header(layout, walk->header), walk->before);
	walk->is_chained = walk->has_header;
	memcpy(walk->salt, walk->header + WAL_SALT_OFFSET, WAL_SALT_BYTES);
	if (walk->has_header)
		walk->scan->layout = layout;
}

/* A power cut never leaves half a header, because the header is within one sector. */
static bool resembles_header(const uint8_t *header)
{
	int right = ((load_be32(header) & ~1u) == WAL_MAGIC) +
		    (load_be32(header + 4) == WAL_VERSION) + is_page_size(load_be32(header + 8));

	return right >= 2;
}

/* Takes the salts from the first frame that can be verified: the newest frames come first. */
static bool find_salt(struct wal_walk *walk)
{
	for (uint32_t i = 0; i < walk->scan->count; i++) {
		load(walk, i);
		if (!i && wal_sum_recover_header(walk->scan->layout, walk->frame, &walk->before)) {
			memcpy(walk->salt, walk->frame + FRAME_SALT_OFFSET, WAL_SALT_BYTES);
			walk->is_chained = true;
			return true;
		}
		if (continues(walk, stored_sum(walk->frame), walk->next)) {
			memcpy(walk->salt, walk->next + FRAME_SALT_OFFSET, WAL_SALT_BYTES);
			return true;
		}
	}
	return false;
}

/* Each restart of the WAL adds one to the first salt.  An index that is behind was not written out
 * before a power cut.  If it is ahead, the WAL is an older copy, or its start is destroyed and the
 * frames that were found are obsolete. */
static void apply_index(struct wal_walk *walk)
{
	uint32_t ahead = load_be32(walk->index.salt) - load_be32(walk->salt);

	if (walk->index.frames && ahead && ahead < RESTARTS_MAX) {
		walk->scan->has_lost_tail = true;
		if (!walk->is_chained)
			memcpy(walk->salt, walk->index.salt, WAL_SALT_BYTES);
	}
	if (differing_bits(walk->salt, walk->index.salt))
		walk->index = (struct wal_index){0};
	walk->synced = walk->index.frames;
}

/* --- the file --------------------------------------------------------------------------------- */

/* For a WAL without any frame.  SQLite removes the index before it removes the WAL, and
 * wal_gather.c syncs the index before the WAL is truncated. */
static bool are_frames_expected(const struct wal_walk *walk)
{
	return walk->file_pages && walk->index.frames > walk->index.checkpointed;
}

static enum err walk_file(struct wal_walk *walk, int64_t bytes)
{
	struct wal_scan *scan = walk->scan;

	read_header(walk);
	scan->count =
		(uint32_t)MIN((bytes - WAL_HEADER_BYTES) / (int64_t)frame_bytes(scan), INT32_MAX);
	scan->is_cut = walk->has_header && frame_offset(scan, scan->count) < bytes;
	scan->frames = calloc((size_t)scan->count + 1, sizeof(*scan->frames));
	walk->frame = scan->frames ? malloc(2 * frame_bytes(scan)) : NULL;
	if (!walk->frame)
		return fault(ERR_NOMEM, "the frames of a WAL");
	walk->next = walk->frame + frame_bytes(scan);
	walk->pages_max += scan->count;
	if (walk->has_header || find_salt(walk)) {
		apply_index(walk);
		classify_all(walk);
		find_commits(walk);
		find_lost_tail(walk);
	} else {
		scan->has_lost_tail = resembles_header(walk->header) || are_frames_expected(walk);
	}
	free(walk->frame);
	return ERR_OK;
}

static void read_database(struct wal_walk *walk, const char *db_path)
{
	int fd = open(db_path, O_RDONLY | O_CLOEXEC);
	uint8_t page[DB_PAGE_BYTES];
	struct stat status;

	walk->index = wal_index_read(db_path);
	if (fd < 0)
		return;
	if (!fstat(fd, &status))
		walk->pages_max = status.st_size / DB_PAGE_BYTES + 1;
	if (read_or_zero(fd, page, sizeof(page), 0) && page_sum_fits(page, 1))
		walk->file_pages = load_be32(page + DB_SIZE_OFFSET);
	close(fd);
}

static bool has_bad_sector(int fd)
{
	uint8_t piece[16 * KIB];
	off_t offset = 0;
	ssize_t size;

	while ((size = pread(fd, piece, sizeof(piece), offset)) > 0)
		offset += size;
	return read_error_note(size < 0 && errno == EIO);
}

enum err wal_scan_open(struct wal_scan *scan, const char *wal_path, const char *db_path)
{
	struct wal_walk walk = {.scan = scan, .pages_max = UINT32_MAX};
	struct stat status = {0};

	if (db_path)
		read_database(&walk, db_path);
	*scan = (struct wal_scan){
		.fd = open(wal_path, O_RDONLY | O_CLOEXEC),
		.layout = {DB_PAGE_BYTES, __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__},
	};
	if (scan->fd < 0 ? errno != ENOENT : fstat(scan->fd, &status) != 0)
		return fault(ERR_STORAGE, "%s: %s", wal_path, strerror(errno));
	scan->has_bad_sector = scan->fd >= 0 && has_bad_sector(scan->fd);
	if (status.st_size >= WAL_HEADER_BYTES)
		return walk_file(&walk, status.st_size);
	scan->has_lost_tail = are_frames_expected(&walk);
	return ERR_OK;
}

void wal_scan_close(struct wal_scan *scan)
{
	if (scan->fd >= 0)
		close(scan->fd);
	free(scan->frames);
	*scan = (struct wal_scan){.fd = -1};
}
