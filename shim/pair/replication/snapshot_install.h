/* SPDX-License-Identifier: Apache-2.0 */
/* snapshot_install.h - replaces this member's database with a full copy of the leader's.
 *
 * The copy is named kedge.db.copy.part while it arrives, and kedge.db.copy when it is complete and
 * synced.  The old database stays in use until the copy is installed. */
#ifndef SHIM_PAIR_REPLICATION_SNAPSHOT_INSTALL_H
#define SHIM_PAIR_REPLICATION_SNAPSHOT_INSTALL_H

#include "shim/store/store.h"

#define COPY_NAME STORE_DB_NAME ".copy"

bool snapshot_install_is_due(const char *data_dir);	/* a complete copy is waiting */
bool snapshot_install_may_be_due(const char *data_dir); /* also true after a disk error */
/* Call it before store_open(), while no server uses the directory.  It does nothing if there is no
 * copy.  After a crash, the next start completes the installation.  With keeps_former, the old
 * database is renamed to kedge.db.left-N instead of being deleted. */
enum err snapshot_install(const char *data_dir, bool keeps_former,
			  char problem[STORE_PROBLEM_BYTES]);

#endif
