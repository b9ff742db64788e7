/* SPDX-License-Identifier: Apache-2.0 */
/* keeper_internal.h - what the files of the volume keeper share. */
#ifndef SYNC_UNDO_KEEPER_INTERNAL_H
#define SYNC_UNDO_KEEPER_INTERNAL_H

#include "shim/base/ticker.h"
#include "sync/core/ledger/kept_volume.h"
#include "sync/fleet/workspace.h"
#include "sync/undo/volume_keeper.h"

struct volume_pressure {   /* All times are monotonic. */
	size_t freed_here; /* volumes on a full disk of this machine that wait for their deletion */
	int64_t freed_here_ms;	/* when that number last changed */
	int64_t quiet_until_ms; /* The reports of Kubernetes do not count before this time. */
	struct disk_probe *probe;
	json_t *waiting; /* since when each claim has been unbound, by its UID; or NULL */
};

struct volume_keeper {
	struct volume_keeper_config config;
	struct ticker ticker;
	struct store *store;
	pthread_mutex_t lock; /* guards the next three */
	bool is_running;
	json_t *refused; /* the keys of the volumes whose release was refused, as member names */
	json_t *listed;
	_Atomic uint64_t wish, peer_wish;

	/* These belong to the thread.  The times are monotonic. */
	int64_t turned_ms;
	int64_t unsaved_ms; /* of running time that the records do not count yet */
	int64_t scan_due_ms;
	int64_t scanned_head;
	bool was_leading;
	bool has_work; /* The last scan found something that may change without a write. */
	struct volume_pressure pressure;
};

/* A volume as of one round. */
struct volume_view {
	struct bytes key, registry, value;
	int64_t revision; /* 0: only its record is left */
	struct lifecycle volume;
	struct volume_record record;
	bool has_record;       /* for any binding */
	bool is_refused;       /* A check has refused its release. */
	const char *why_freed; /* before its expiry; or NULL */
};

struct keeper_round {
	struct volume_keeper *keeper;
	struct store_reader *reader;
	struct workspace work;
	int64_t revision;
	int64_t now_ms, wall_ms;
	bool saves_time; /* The records take over the keeper's unsaved_ms. */
	struct volume_view *views;
	size_t count, capacity;
};

/* --- volume_keeper.c --- */

/* Reads the value of REGISTRY/PATH into the workspace; empty if there is none. */
struct bytes keeper_read(struct keeper_round *round, struct bytes registry, struct bytes path);
/* Visits the live keys with a prefix that ends with a slash, or all keys if it is empty.  The rows
 * have no values.  An error sets round->work.failed. */
typedef void keeper_visit_fn(struct keeper_round *round, struct bytes key, void *context);
void keeper_scan(struct keeper_round *round, struct bytes prefix, keeper_visit_fn *fn,
		 void *context);

/* --- volume_plan.c --- */

struct volume_plan {
	struct bytes value; /* to write; or empty */
	struct volume_record record;
	const char *event; /* for the log; or NULL */
};

struct volume_plan volume_plan(struct keeper_round *round, const struct volume_view *view);

/* --- volume_pressure.c --- */

/* Sets why_freed in the views of the volumes that must make space. */
void volume_pressure_judge(struct keeper_round *round, bool leads);
void volume_pressure_fini(struct volume_pressure *pressure);

#endif
