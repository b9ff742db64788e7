/* SPDX-License-Identifier: Apache-2.0 */
/* backup.h - what writing and restoring a snapshot share: a database file that appears whole or not
 * at all, and what a snapshot holds beside the log.
 *
 * A snapshot is a database of schema.h with these differences: the log has only the rows that are
 * needed to read at its head (so its compaction revision is its head), and two settings tell how
 * many rows there must be and what checksum all contents have together.
 * Threads: one at a time.  Errors: faults, logged; the caller adds words for people. */
#ifndef SHIM_STORE_FILES_BACKUP_H
#define SHIM_STORE_FILES_BACKUP_H

#include "shim/index/index.h"
#include "shim/store/db/schema.h"
#include "shim/store/files/trailer.h"

#define SETTING_SNAPSHOT_ROWS "snapshot_rows"
#define SETTING_SNAPSHOT_HASH "snapshot_hash"

#define FRESH_PART ".part"

/* A database in the making, under a temporary name beside its own. */
struct fresh_file {
	struct conn conn; /* in a transaction between open and finish */
	char *path;
	char *part_path;
};

enum err fresh_open(struct fresh_file *fresh, const char *path,
		    const struct store_identity *identity);
/* Commits, switches the file to WAL mode, syncs it, gives it its name, and syncs the directory. */
enum err fresh_finish(struct fresh_file *fresh);
/* Leaves nothing behind of a file that was not finished; releases memory in any case. */
void fresh_fini(struct fresh_file *fresh);

/* The same in two steps, for a file that is written in another way.  An empty one: made here and
 * not by SQLite, for the mode, as it holds every secret of a cluster. */
enum err part_create(const char *part_path);
/* Syncs it, gives it its name, syncs the folder. */
enum err part_finish(const char *part_path, const char *path);

/* What runs over all contents, so that rows that are missing are noticed, too. */
struct contents {
	int64_t rows;
	int64_t newest_row;
	uint32_t rows_hash;
	uint32_t small_hash; /* leases and the state of sync */
};

uint32_t contents_hash(const struct contents *contents);
/* Adds a row to the contents and, where there is a target, to that. */
enum err contents_row(struct contents *contents, const struct row *row, struct conn *target);
/* The same for all leases and all state of the source. */
enum err contents_small(struct contents *contents, struct conn *source, struct conn *target);

/* Alarm bits as rows. */
enum err backup_alarms(struct conn *target, unsigned alarms);

/* Whether a row is needed to read at the revision at which this is known of its key: what lives
 * there, and the newest row of the key for what sync knows of it. */
static inline bool backup_needs(const struct index_pair *pair, const struct row *row)
{
	if (row->rev == pair->newest.row)
		return pair_is_live(pair) || row->meta.size;
	return pair_is_live(pair) && row->rev == pair->visible.row;
}

/* In a read transaction: the head of that moment, which may be a little newer than the published
 * one. Leases and sync's state have no revisions; read in the same transaction they are those of
 * it. */
enum err backup_moment(struct conn *source, int64_t published, struct schema_numbers *ret_numbers,
		       int64_t *ret_head);

/* Writes all that `source` sees in its open read transaction, whose keys are in the index, into an
 * empty file that is there.  Syncs nothing.
 * During a client wait, it writes the keys from before the merge.  State records have no history,
 * so that file has only the users, and nothing that sync knew. */
enum err backup_write(struct index *index, struct conn *source, const char *path);

enum err folder_sync(const char *path); /* of the folder itself */

#endif
