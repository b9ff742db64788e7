/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/db/wal.h"

#include "shim/base/limits.h"
#include "shim/store/db/schema.h"
#include "shim/store/vfs/wal_format.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define REWRITE_BYTES 65536

/* https://www.sqlite.org/fileformat2.html, section 4.1. */
#define WAL_MAGIC 0x377f0682u /* the lowest bit: checksums are over big-endian words */
#define WAL_VERSION 3007000u
#define WAL_PAGE_BYTES_MIN 512
#define WAL_PAGE_BYTES_MAX 65536
#define SECTOR_BYTES 512 /* the least that a disk writes as one */
/* In a frame's header; before them page number and size after commit. */
#define SALT_OFFSET 8
#define SUM_OFFSET 16

struct sum {
	uint32_t a, b;
};

/* What the walk through the frames knows. */
struct walk {
	const char *path;
	int fd;
	size_t page_bytes;
	bool is_big_endian;
	uint8_t salt[8];
	struct sum chain;      /* over all frames so far, while all were good */
	struct sum stored;     /* of the frame before, as it says itself */
	bool after_commit;     /* it says that it ends a transaction */
	int64_t damaged_frame; /* the first one, from 1; 0: none yet */
	int64_t commit_frame;  /* the last good one that is a commit; 0: none */
	uint32_t commit_pages; /* as many as the database has after it, as it says */
};

static uint32_t load_word(const uint8_t *from, bool is_big_endian)
{
	uint32_t word = load_be32(from);

	return is_big_endian ? word : __builtin_bswap32(word);
}

static struct sum sum_add(struct sum sum, const uint8_t *data, size_t bytes, bool is_big_endian)
{
	for (size_t i = 0; i < bytes; i += 8) {
		sum.a += load_word(data + i, is_big_endian) + sum.b;
		sum.b += load_word(data + i + 4, is_big_endian) + sum.a;
	}
	return sum;
}

static struct sum sum_stored(const uint8_t *from)
{
	return (struct sum){load_be32(from), load_be32(from + 4)};
}

static bool sum_equal(struct sum x, struct sum y)
{
	return x.a == y.a && x.b == y.b;
}

static struct sum frame_sum(const struct walk *walk, struct sum before, const uint8_t *frame)
{
	before = sum_add(before, frame, 8, walk->is_big_endian);
	return sum_add(before, frame + FRAME_HEADER_BYTES, walk->page_bytes, walk->is_big_endian);
}

static enum err is_damaged(const struct walk *walk, char *problem)
{
	return problem_say(problem,
			   fault(ERR_DAMAGED,
				 "frame %lld of %s is corrupt, and committed frames follow it",
				 (long long)walk->damaged_frame, walk->path),
			   "cannot recover %s: frame %lld is corrupt, so later commits are "
			   "lost. `kedge snapshot save FILE` can still read the earlier commits. "
			   "Restore that snapshot, or a newer one, into a new --data-dir",
			   walk->path, (long long)walk->damaged_frame);
}

static off_t frame_offset(const struct walk *walk, int64_t number)
{
	return WAL_HEADER_BYTES + (number - 1) * (off_t)(FRAME_HEADER_BYTES + walk->page_bytes);
}

/* After a power cut a header that lies across two sectors may have its salts from this round and
 * what is before them from an earlier one; or all but its checksum from a commit, and that and what
 * follows from a transaction that an earlier cut ended.  Then only the checksum tells whether the
 * frame is a commit: a bit that flipped in such a frame, two of 64, goes unnoticed if it is the
 * last commit but one. */
static bool may_be_torn(const struct walk *walk, int64_t number)
{
	return (frame_offset(walk, number) + SALT_OFFSET) % SECTOR_BYTES == 0 ||
	       (frame_offset(walk, number) + SUM_OFFSET) % SECTOR_BYTES == 0;
}

/* False where the WAL has no (more) frames of its own: those of earlier rounds have other salts. */
static bool look_at(struct walk *walk, int64_t number, const uint8_t *frame)
{
	struct sum stored = sum_stored(frame + SUM_OFFSET);
	bool is_own = !memcmp(frame + SALT_OFFSET, walk->salt, sizeof(walk->salt));
	bool follows = is_own && sum_equal(frame_sum(walk, walk->stored, frame), stored);
	bool says_commit = is_own && frame_page(frame) && frame_pages_after(frame);

	if (walk->damaged_frame && walk->after_commit && follows)
		return true;
	if (!walk->damaged_frame) {
		walk->chain = frame_sum(walk, walk->chain, frame);
		if (!is_own || !frame_page(frame) || !sum_equal(walk->chain, stored)) {
			walk->damaged_frame = number;
		} else if (says_commit) {
			walk->commit_frame = number;
			walk->commit_pages = frame_pages_after(frame);
		}
	}
	walk->stored = stored;
	walk->after_commit = says_commit && (follows || !may_be_torn(walk, number));
	return false;
}

/* Each page that a transaction adds has a frame (but the one at 1 GiB, where SQLite has its locks).
 * SQLite takes the size for granted, and one of 2^32-1 ends the process. */
static enum err check_size(const struct walk *walk, const char *db_path, char *problem)
{
	struct stat status = {0};
	int64_t pages;

	(void)stat(db_path, &status); /* a missing one has no pages */
	pages = status.st_size / DB_PAGE_BYTES + walk->commit_frame + 1;
	if (walk->commit_pages <= pages)
		return ERR_OK;
	return problem_say(
		problem,
		fault(ERR_DAMAGED,
		      "frame %lld of %s expects %u database pages, but only %lld exist",
		      (long long)walk->commit_frame, walk->path, walk->commit_pages,
		      (long long)pages),
		"cannot open %s: it is too short for %s. If you replaced the database with a copy, "
		"move the old -wal file away and start again. Otherwise, restore a snapshot into a "
		"new --data-dir",
		db_path, walk->path);
}

static enum wal_sight walk_frames(struct walk *walk)
{
	uint8_t frame[FRAME_HEADER_BYTES + WAL_PAGE_BYTES_MAX];
	ssize_t frame_bytes = FRAME_HEADER_BYTES + (ssize_t)walk->page_bytes;
	int64_t number = 1;
	ssize_t got;

	while ((got = pread(walk->fd, frame, (size_t)frame_bytes, frame_offset(walk, number))) ==
	       frame_bytes) {
		if (look_at(walk, number, frame))
			return WAL_DAMAGED;
		number++;
	}
	return got > 0 ? WAL_CUT : WAL_SOUND;
}

static bool is_page_size(uint32_t bytes)
{
	return bytes >= WAL_PAGE_BYTES_MIN && bytes <= WAL_PAGE_BYTES_MAX && !(bytes & (bytes - 1));
}

static enum wal_sight walk_all(struct walk *walk)
{
	uint8_t header[WAL_HEADER_BYTES];
	struct sum sum = {0};
	uint32_t magic, page_bytes;
	int right;

	if (pread(walk->fd, header, sizeof(header), 0) != (ssize_t)sizeof(header))
		return WAL_SOUND; /* nothing was synced yet */
	magic = load_be32(header);
	page_bytes = load_be32(header + 8);
	walk->is_big_endian = magic & 1;
	sum = sum_add(sum, header, WAL_HEADER_BYTES - 8, walk->is_big_endian);
	if (sum_equal(sum, sum_stored(header + 24)) && is_page_size(page_bytes)) {
		walk->page_bytes = page_bytes;
		memcpy(walk->salt, header + 16, sizeof(walk->salt));
		walk->chain = walk->stored = sum;
		return walk_frames(walk);
	}
	/* Half a header is never seen, for it is within one sector. */
	right = ((magic & ~1u) == WAL_MAGIC) + (load_be32(header + 4) == WAL_VERSION) +
		is_page_size(page_bytes);
	return right >= 2 ? WAL_DAMAGED : WAL_SOUND;
}

static enum wal_sight walk_path(struct walk *walk, const char *path)
{
	enum wal_sight sight = WAL_SOUND; /* where there is none */

	*walk = (struct walk){.path = path, .fd = open(path, O_RDONLY | O_CLOEXEC)};
	if (walk->fd < 0)
		return sight;
	sight = walk_all(walk);
	close(walk->fd);
	return sight;
}

enum wal_sight wal_look(const char *wal_path)
{
	struct walk walk;

	return walk_path(&walk, wal_path);
}

enum err wal_check(const char *db_path, char problem[STORE_PROBLEM_BYTES])
{
	struct walk walk;
	char *path = NULL;
	enum err e;

	if (asprintf(&path, "%s-wal", db_path) < 0)
		return fault(ERR_NOMEM, "a path");
	if (walk_path(&walk, path) == WAL_DAMAGED)
		e = is_damaged(&walk, problem);
	else
		e = check_size(&walk, db_path, problem);
	free(path);
	return e;
}

/* --- rewriting -------------------------------------------------------------------------------- */

/* Every byte as it is.  Returns an errno. */
static int rewrite(int fd)
{
	uint8_t *piece = malloc(REWRITE_BYTES);
	off_t offset = 0;
	ssize_t got = -1;

	if (!piece)
		return ENOMEM;
	while ((got = pread(fd, piece, REWRITE_BYTES, offset)) > 0) {
		errno = 0;
		if (pwrite(fd, piece, (size_t)got, offset) != got) {
			free(piece);
			return errno ? errno : ENOSPC;
		}
		offset += got;
	}
	free(piece);
	return got < 0 || fsync(fd) ? errno : 0;
}

enum err wal_rewrite(const char *db_path, char problem[STORE_PROBLEM_BYTES])
{
	char *path = NULL;
	int fd, failed;

	if (asprintf(&path, "%s-wal", db_path) < 0)
		return fault(ERR_NOMEM, "a path");
	fd = open(path, O_RDWR | O_CLOEXEC);
	failed = fd < 0 ? errno : rewrite(fd);
	if (fd >= 0)
		close(fd);
	if (failed && failed != ENOENT)
		problem_say(problem, fault(ERR_STORAGE, "%s: %s", path, strerror(failed)),
			    "cannot open %s for reading and writing: %s. Check the disk, and "
			    "the owner and permissions of the file",
			    path, strerror(failed));
	free(path);
	return failed && failed != ENOENT ? ERR_STORAGE : ERR_OK;
}
