/* SPDX-License-Identifier: Apache-2.0 */
/* seen.h - what clients have seen of the store, in a small file beside its database.
 *
 * A database that lost its WAL, or an older copy put in its place, is sound in itself: only what
 * stands outside of it can tell.  The file names the cluster and a revision.  It is written after
 * the commit that it speaks of was synced, so a database that lost nothing is never below it,
 * whatever a kill or a power cut leaves of either.
 *
 * It is never synced, and on a quiet store written some 200 times a day: after the first commit
 * that follows a fold of the WAL, which is what a lost WAL takes away; else every ten minutes; and
 * with each commit while the kernel has the page in its cache anyway.  A store that is closed
 * leaves its newest revision.
 *
 * Ownership: seen_open() .. seen_close(); close accepts one whose fd is -1.
 * Threads: the writer's once it runs, before and after that the owner's.
 * Errors: none but a line in the log.  Without the file nothing is remembered. */
#ifndef SHIM_STORE_FILES_SEEN_H
#define SHIM_STORE_FILES_SEEN_H

#include <stdbool.h>
#include <stdint.h>

#define SEEN_NAME "kedge.seen"

struct seen {
	int fd; /* -1: none */
	uint64_t cluster_id;
	int64_t revision; /* 0: nothing is remembered */
	int64_t newest;	  /* that there was, written or not */
	const char *loss; /* what the start found missing (set_back.h); NULL: nothing */
	uint64_t folds;
	int64_t cached_until_ns;
	int64_t due_ns;
};

/* Reads the file without creating it, for a store that is not open.  The result has no file. */
struct seen seen_read(const char *data_dir);
/* Records that the database was set aside on purpose, by writing the cluster ID 0.  The next store
 * still continues above the revision, but its start is no loss. */
void seen_release(const char *data_dir);
bool seen_is_released(const struct seen *seen);
void seen_open(struct seen *seen, const char *data_dir);
/* Writes it, if it says something else. */
void seen_set(struct seen *seen, uint64_t cluster_id, int64_t revision);
/* After a commit, which may have given out none; `folds` counts those of the WAL that ended. */
void seen_commit(struct seen *seen, int64_t revision, uint64_t folds, int64_t now_ns);
void seen_close(struct seen *seen);

#endif
