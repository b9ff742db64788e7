/* SPDX-License-Identifier: Apache-2.0 */
/* rebuild.h - builds a valid database from everything that is intact in a damaged one.
 *
 * This is the one mechanism behind `kedge repair` and the self-repair of a server or a pair.
 *
 *  1. Single flipped bits are corrected, and every row with a valid checksum is kept.
 *  2. Donors (snapshots, or a peer's database) supply rows of a history that is proven identical.
 *  3. A damaged row that a later row has replaced is dropped, and that history counts as compacted.
 *  4. Whatever is still missing is a loss.  The database is replaced only if the caller accepts it.
 *
 * The damaged files are kept (install.h).  After a crash, the next call completes the replacement.
 *
 * Threads: one, while no server uses the directory.
 * Errors: in `problem`.  DAMAGED: a loss is not accepted, or there were too many repairs. */
#ifndef SHIM_REPAIR_REBUILD_H
#define SHIM_REPAIR_REBUILD_H

#include "shim/base/problem.h"
#include "shim/store/db/examine.h"

#include <limits.h>

enum rebuild_loss {
	/* The current values of known keys.  Each row stays with its header and sync metadata, as a
	 * placeholder whose value cannot be read (row_is_placeholder()). */
	LOSS_VALUES = 1 << 0,
	LOSS_LEASES = 1 << 1, /* their TTLs; each lease that has keys is granted again */
	LOSS_SETTINGS = 1 << 2,
	LOSS_TAIL = 1 << 3,	/* the newest commits; the rest is a consistent older state */
	LOSS_ROWS = 1 << 4,	/* rows of unknown keys: any key may be missing, older or back */
	LOSS_RECORDS = 1 << 5,	/* state records; see rebuild_may_lack() */
	LOSS_OUTDATED = 1 << 6, /* state records and leases may be of another time than the rows */
	LOSS_GIVEN_UP = 1 << 7, /* all rows of the keys in rebuild_options.given_up */
};

/* After any other loss, the store continues as after a rollback (set_back.h): with new IDs,
 * at a revision that no client has seen, and with its history compacted. */
#define LOSSES_IN_PLACE (LOSS_VALUES | LOSS_LEASES)
/* A server that is not in a pair accepts these losses automatically. */
#define LOSSES_SERVED (LOSSES_IN_PLACE | LOSS_SETTINGS | LOSS_TAIL | LOSS_OUTDATED)

struct rebuild_donor {
	/* A snapshot in either format, or a database that is not in use.  It may be damaged too. */
	const char *path;
	/* The caller has proof that the histories are identical up to this revision.  With 0, the
	 * rows that both have must prove it. */
	int64_t common_revision;
	bool is_required; /* the repair fails if the file cannot be read */
	bool is_peer;	  /* it is of the same cluster, even if it has lost its settings */
};

/* Stands in for a database file that is gone.  With an empty file, SQLite would delete the WAL. */
#define REBUILD_STUB "This file was missing or empty.\n"

struct rebuild_outcome {
	unsigned losses;     /* enum rebuild_loss */
	int64_t head;	     /* the newest revision that the damaged database shows */
	int64_t swept;	     /* a compaction may have removed rows up to this revision */
	int64_t lost_from;   /* the first revision that may have lost a row; 0: there is none */
	int64_t lost_values; /* the number of placeholders */
	int64_t corrected_pages, dropped_rows;
	bool was_missing;    /* The database file was missing or empty. */
	char kept[PATH_MAX]; /* the damaged database; empty if none was kept */
};

struct index;
struct rebuild;

struct rebuild_options {
	const char *data_dir;
	const struct rebuild_donor *donors; /* tried before the snapshots on this machine */
	size_t donor_count;
	int64_t known_head;	   /* the exact head of the damaged database; 0: unknown */
	const struct index *index; /* of the server that has just stopped at known_head, or NULL */
	int64_t peer_head;	   /* new revisions begin above this one too */
	unsigned accepted;	   /* enum rebuild_loss */
	const char *const *given_up; /* keys with lost values, up to a NULL; may be NULL */
	bool gives_up_all;
	bool is_dry_run;
	/* The repair counts against the limits of repair_log.h, and is reported by the server.  It
	 * fails with DAMAGED if it would change nothing, unless is_confirmed is set. */
	bool is_automatic;
	/* The verifier has found damage, which the kernel's cache may hide from the repair. */
	bool is_confirmed;
	/* Whether the rows of a snapshot could harm a peer of sync.  May be NULL. */
	bool (*is_too_old)(const char *data_dir, const char *snapshot);
	/* Called with the finished database in an open transaction, if the losses are accepted,
	 * also in a dry run.  It may read and change anything.  An error ends the repair. */
	enum err (*finish)(void *context, const struct rebuild *rebuild, struct conn *target,
			   const struct rebuild_outcome *outcome, char problem[PROBLEM_BYTES]);
	void *context;
	/* Called when all new files exist, just before the replacement.  False ends the repair. */
	bool (*hand_over)(const void *owner);
	const void *owner;
};

/* The outcome is also set if a loss is not accepted.  Accepted losses are added to the loss note
 * (loss_note.h), except for placeholders, which the server reports while they exist. */
enum err rebuild_database(const struct rebuild_options *options, struct check_report *report,
			  struct rebuild_outcome *ret_outcome, char problem[PROBLEM_BYTES]);

/* Whether an automatic repair of a database with this much data could begin now.  A running server
 * asks before it stops for one. */
enum err rebuild_check_possible(const char *data_dir, int64_t used_bytes,
				char problem[PROBLEM_BYTES]);

/* For `finish`: whether a state record whose name begins with `prefix` may have been lost. */
bool rebuild_may_lack(const struct rebuild *rebuild, struct bytes prefix);

#endif
