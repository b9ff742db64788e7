/* SPDX-License-Identifier: Apache-2.0 */
/* protocol.h - which versions of what sites say to each other this program speaks.
 *
 * A release speaks SYNC_PROTOCOL, the newest, down to SYNC_PROTOCOL_OLDEST, which is that of the
 * release before it.  Two sites speak the newest that both know.
 *
 * A site that takes a part of the keys speaks SYNC_PROTOCOL_PART alone: to one that does not know
 * it, what the other has not would be deleted.  All others do not name it, because release 0.1.0
 * refuses every number but its own.  Pure. */
#ifndef SYNC_CORE_MESSAGE_PROTOCOL_H
#define SYNC_CORE_MESSAGE_PROTOCOL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SYNC_PROTOCOL 1 /* grows when an older site would misunderstand */
#define SYNC_PROTOCOL_OLDEST 1
#define SYNC_PROTOCOL_PART 2

struct protocols {
	uint32_t newest;
	uint32_t oldest; /* 0: a site that speaks one alone */
};

/* What both speak; 0: nothing, and `why` tells the people at both ends whom to update. */
uint32_t protocols_common(struct protocols ours, struct protocols theirs, char *why,
			  size_t why_bytes);

/* What a site says in its hello. */
struct protocols protocols_said(bool is_part);
/* Whether a site can go on with a peer that said `theirs`; if not, `why` is for both ends. */
bool protocols_meet(bool is_part, struct protocols theirs, char *why, size_t why_bytes);

#endif
