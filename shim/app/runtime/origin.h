/* SPDX-License-Identifier: Apache-2.0 */
/* origin.h - whether a database comes from a hub, a site or a pair, and from which one.
 *
 * A snapshot has the records of sync and of a pair, but not the identity files that belong to them.
 * A server that starts without those files works, but no longer replicates.
 *
 * Threads: any; all functions may block on the disk.  Errors: a database that cannot be read has no
 * origin. */
#ifndef SHIM_APP_RUNTIME_ORIGIN_H
#define SHIM_APP_RUNTIME_ORIGIN_H

#include "shim/base/problem.h"
#include "shim/store/store.h"

enum missing_identity { MISSING_NONE, MISSING_HUB, MISSING_SITE, MISSING_PAIR };

struct missing_identity_text {
	const char *cause;
	const char *remedy;
};

extern const struct missing_identity_text missing_identity_texts[]; /* by enum missing_identity */

/* Finds the identity that the database needs and its directory lacks.  `store` is NULL unless this
 * process has the database open. */
enum missing_identity origin_find_missing(const char *data_dir, struct store *store);
/* Whether the directory has a list of sites with at least one entry. */
bool origin_has_sites(const char *data_dir);

/* Without the records of sync, each object of a database counts as a new write. */
#define ORIGIN_LACKS_SYNC \
	"is from before this server's first sync, so it would bring back deleted objects and " \
	"undo later edits, also at the peer"

struct origin_comparison {
	bool is_foreign; /* the other database has no record of this site or hub */
	bool lacks_sync; /* this server's own keys have replicated, and it has no record of that */
};

/* Compares a data directory with the database in `other_dir`.  Both results are false unless the
 * directory belongs to a site or hub. */
struct origin_comparison origin_compare(const char *data_dir, const char *other_dir);
/* Whether the rows that a repair takes from a snapshot would count as new writes of this site. */
bool origin_is_too_old_for_repair(const char *data_dir, const char *snapshot);
/* Refuses a database from before the join that was put into the directory of a site by hand.  Call
 * it before sync writes to the store.  A member of a pair calls it only before it would lead,
 * because it may take its peer's copy instead. */
enum err origin_check_store(const char *data_dir, struct store *store, char problem[PROBLEM_BYTES]);

#endif
