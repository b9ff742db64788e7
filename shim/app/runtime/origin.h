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
/* Whether the data directory belongs to a site or hub, and the database in `other_dir` has no
 * record of it. */
bool origin_is_foreign(const char *data_dir, const char *other_dir);

#endif
