/* SPDX-License-Identifier: Apache-2.0 */
/* wal_scan.h - finds the committed frames of a WAL without SQLite, also after damaged frames.
 *
 * SQLite stops at the first frame that fails its checksum, because a power cut leaves such a frame
 * in the transaction that it interrupts.  This module verifies each frame by the checksum that its
 * predecessor stores, and looks for proof that a bad frame had been synced:
 *
 *  - A frame continues a later commit.  A transaction begins only after the last one was synced.
 *  - The header of the WAL index (the -shm file) counts the frame.  It is written after the sync.
 *  - The database file has grown beyond the last commit.  A checkpoint copies only synced commits.
 *
 * Frames with the right salts prove nothing by themselves, even if they end in a commit frame.
 * Transactions that were interrupted or rolled back (wal_undo.h) leave such frames behind.
 *
 * Ownership: wal_scan_open(), then wal_scan_close() whatever it returned.  Nothing is written.
 * Threads: one.  The process must not have the database open in SQLite, which would lose its locks.
 * Limits: 16 bytes of memory for each frame. */
#ifndef SHIM_STORE_DB_WAL_SCAN_H
#define SHIM_STORE_DB_WAL_SCAN_H

#include "shim/base/err.h"
#include "shim/store/db/wal_sum.h"

enum wal_frame_state {
	WAL_FRAME_UNKNOWN, /* destroyed, never written, or from before the WAL last restarted */
	WAL_FRAME_SUSPECT, /* damaged, possibly in its page number */
	WAL_FRAME_DAMAGED, /* damaged, but its page number is certain */
	WAL_FRAME_CORRECTED,
	WAL_FRAME_INTACT,
};

struct wal_frame {
	uint32_t page;
	uint32_t pages_after; /* the size of the database if this is a commit frame, or 0 */
	uint32_t flipped_bit; /* in the page, but counted from the start of the frame; 0: none */
	uint8_t state;	      /* enum wal_frame_state */
	bool may_be_torn;     /* a power cut can also explain what was corrected */
};

/* The positions are numbers of frames from the start of the file. */
struct wal_scan {
	int fd; /* -1: there is no WAL */
	struct wal_layout layout;
	struct wal_frame *frames;
	uint32_t count;
	uint32_t valid;	      /* before the first frame that SQLite rejects */
	uint32_t recovered;   /* up to the last commit that SQLite recovers */
	uint32_t committed;   /* up to the last commit that is known */
	bool has_lost_tail;   /* there were commits after that one */
	bool is_behind_file;  /* a checkpoint has copied some of those to the database file */
	bool is_checkpointed; /* the database file has every commit */
	bool has_bad_sector;  /* SQLite cannot use the file, even if no commit needs the sector */
	bool is_cut;	      /* the file ends within a frame */
};

/* db_path is NULL for another program's WAL.  Then no other file is opened. */
enum err wal_scan_open(struct wal_scan *scan, const char *wal_path, const char *db_path);
void wal_scan_close(struct wal_scan *scan);

/* Whether SQLite's recovery would drop a commit. */
static inline bool wal_scan_is_damaged(const struct wal_scan *scan)
{
	return scan->has_bad_sector || scan->has_lost_tail || scan->committed > scan->recovered;
}

/* Reads and corrects the page of frames[index].  Returns false if a part is unreadable. */
bool wal_scan_read(const struct wal_scan *scan, uint32_t index, uint8_t *page);

/* Reads from any file, with zeros for each sector that is missing or gives an I/O error.  Returns
 * whether everything was read. */
bool read_or_zero(int fd, uint8_t *to, size_t size, int64_t offset);

#endif
