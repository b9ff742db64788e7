/* SPDX-License-Identifier: Apache-2.0 */
/* restored.h - what a hub needs from an operator after a restore.
 *
 * Threads: the daemon's loop. */
#ifndef SYNC_HUB_RESTORED_H
#define SYNC_HUB_RESTORED_H

#include "sync/enrol/name.h"

#define UNKNOWN_SITES_MAX 8 /* that are named at a time */

struct problems;
struct sync_hub;

struct restored_hub {
	bool is_released;	 /* No Placement is on hold, so the hub no longer looks. */
	int64_t held_placements; /* at the last look */
	struct unknown_site {
		char name[ENROL_NAME_BYTES_MAX + 1];
		int64_t until_ms; /* 0: the entry is free */
	} unknown[UNKNOWN_SITES_MAX];
};

/* Notes that the hub has refused a certificate of its own CA. */
void restored_note_refusal(struct sync_hub *hub, const char *name);
void restored_tick(struct sync_hub *hub);
void restored_add_problems(const struct sync_hub *hub, struct problems *problems);

#endif
