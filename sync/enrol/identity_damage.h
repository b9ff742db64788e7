/* SPDX-License-Identifier: Apache-2.0 */
/* identity_damage.h - finds damage to the files that have DAMAGE_STOPS_SYNC in data_files.h.
 *
 * Threads: any; both functions may block on the disk. */
#ifndef SYNC_ENROL_IDENTITY_DAMAGE_H
#define SYNC_ENROL_IDENTITY_DAMAGE_H

#include "shim/base/bytes.h"
#include "shim/base/err.h"
#include "sync/enrol/name.h"

/* Returns the static name of the first file in DATA_DIR/sync that is corrupt, unreadable or lost,
 * and describes the damage and its remedy.  Returns NULL if there is none.  It writes nothing. */
const char *identity_damage_find(const char *data_dir, char problem[ENROL_PROBLEM_BYTES]);
/* Stores the copy that the other member of a pair has sent in its bundle (identity_bundle.h).  The
 * damaged file may have newer entries, so it is renamed to NAME.replaced-N.  Returns false if the
 * bundle has no different copy, or if the copy cannot be stored.  A leader passes the bundle
 * that both members last had, so that a list which may be outdated is reported; else NULL. */
bool identity_damage_repair(const char *data_dir, const char *name, struct bytes bundle,
			    const struct bytes *agreed);

#endif
