/* SPDX-License-Identifier: Apache-2.0 */
/* small_copy.h - writes the settings, leases, alarms and state records of a repaired database.
 *
 * Threads: the connection's.  Errors: as in conn.h. */
#ifndef SHIM_REPAIR_SMALL_COPY_H
#define SHIM_REPAIR_SMALL_COPY_H

#include "shim/repair/rebuild.h"
#include "shim/repair/remains.h"

/* Call it after the log was written.  Unless next_head is 0, the store continues at that revision,
 * with the IDs that the target has already. */
enum err small_copy(const struct remains *own, unsigned losses, int64_t next_head,
		    struct conn *target);
/* See rebuild_may_lack(). */
bool small_copy_may_lack(const struct remains *own, struct bytes prefix);

#endif
