/* SPDX-License-Identifier: Apache-2.0 */
/* snapshot_series.h - the snapshots in a directory in the order of their saves, and which of them
 * are the last from before a loss or damage.
 *
 * The clock may be wrong, so the file .kedge-order lists the snapshots, the oldest first.  A line
 * has the form "NAME DAMAGE PROTECTED", and the last line is a checksum of the others.  Release
 * 0.5.0 writes and reads only the names.
 *
 * A snapshot becomes protected if the next one has another cluster ID, as after a lost database or
 * a restore, or if the data directory had new traces of damage when the next one was saved.
 *
 * Ownership: snapshot_series_load() .. snapshot_series_fini().  Threads: the main thread. */
#ifndef SHIM_APP_COMMANDS_SNAPSHOT_SERIES_H
#define SHIM_APP_COMMANDS_SNAPSHOT_SERIES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SNAPSHOTS_KEPT_MAX 1000
#define SNAPSHOTS_PROTECTED_MAX 3 /* in addition to those that --keep counts */
#define SNAPSHOT_NAME_BYTES 32

struct series_entry {
	char name[SNAPSHOT_NAME_BYTES];
	int64_t bytes;
	uint64_t cluster_id; /* 0: it cannot be read */
	uint32_t damage;     /* a checksum of the traces of damage; 0: there were none */
	bool is_protected;
	size_t place; /* in the order file */
	bool is_listed;
};

struct snapshot_series {
	const char *directory;
	struct series_entry *list; /* the oldest first */
	size_t count;
	bool is_order_unreadable; /* any snapshot may have been protected */
};

/* A missing directory is empty.  False: errno has the cause. */
bool snapshot_series_load(struct snapshot_series *series, const char *directory);
void snapshot_series_fini(struct snapshot_series *series);

/* Appends the snapshot that was just saved from `data_dir`.  Call it at most once. */
void snapshot_series_add(struct snapshot_series *series, const char *name, const char *data_dir,
			 uint64_t cluster_id);
void snapshot_series_remove(struct snapshot_series *series, size_t index);
/* Verifies the snapshots from `last` backwards, and returns the first intact one, or `last`. */
size_t snapshot_series_last_intact(const struct snapshot_series *series, size_t last);
/* Limits the protected snapshots among the oldest `count` to SNAPSHOTS_PROTECTED_MAX. */
void snapshot_series_limit_protected(struct snapshot_series *series, size_t count);
/* If the file cannot be written, the next run orders the unlisted snapshots by their names. */
void snapshot_series_write(const struct snapshot_series *series);

#endif
