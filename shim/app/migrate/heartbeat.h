/* SPDX-License-Identifier: Apache-2.0 */
/* heartbeat.h - whether a control plane still writes to a store whose keys are copied.
 *
 * One that works renews its leases each 2 s.  The copy of a small cluster is over sooner, and would
 * take an apiserver that was forgotten for one that is stopped: so it looks for that long.
 * Threads: one. */
#ifndef SHIM_APP_MIGRATE_HEARTBEAT_H
#define SHIM_APP_MIGRATE_HEARTBEAT_H

#include "shim/snapshot/live.h"

struct heartbeat {
	int64_t begun_ns;
	bool is_expected;
};

void heartbeat_begin(struct heartbeat *heartbeat); /* when the moment of the copy is decided */
void heartbeat_key(struct heartbeat *heartbeat, struct bytes key); /* for each key */
/* Whether it is worth to look (again), after a short while. */
bool heartbeat_wait(const struct heartbeat *heartbeat);
/* Whether the server of a data folder wrote since it was opened, or does now. */
enum err heartbeat_look(const struct heartbeat *heartbeat, const struct live *live,
			bool *ret_written, char problem[STORE_PROBLEM_BYTES]);

#endif
