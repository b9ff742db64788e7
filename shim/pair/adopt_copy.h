/* SPDX-License-Identifier: Apache-2.0 */
/* adopt_copy.h - a full copy of the other box's store takes the place of this one's.
 *
 * While it arrives it is kedge.db.copy.part, whole and synced kedge.db.copy; until then the old
 * database serves. */
#ifndef SHIM_PAIR_ADOPT_COPY_H
#define SHIM_PAIR_ADOPT_COPY_H

#include "shim/store/store.h"

#define COPY_NAME STORE_DB_NAME ".copy"

bool adopt_copy_is_due(const char *data_dir); /* a complete copy is waiting */
/* Before store_open(), in a folder that no server uses; does nothing where there is no copy.  A
 * crash in between does no harm: the next start goes on. */
enum err adopt_copy(const char *data_dir, char problem[STORE_PROBLEM_BYTES]);

#endif
