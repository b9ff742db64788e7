/* SPDX-License-Identifier: Apache-2.0 */
/* protocol.h - which versions of what sites say to each other this program speaks.
 *
 * A release speaks SYNC_PROTOCOL, the newest, down to SYNC_PROTOCOL_OLDEST.  Two peers speak the
 * newest that both know.  Releases up to 0.7.0 announce version 2 if a list of namespaces limits
 * them, and otherwise version 1.  The messages of both versions are the same.  Pure. */
#ifndef SYNC_CORE_MESSAGE_PROTOCOL_H
#define SYNC_CORE_MESSAGE_PROTOCOL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SYNC_PROTOCOL 2 /* Raise it when an older peer would misunderstand a message. */
#define SYNC_PROTOCOL_OLDEST 1

struct protocols {
	uint32_t newest;
	uint32_t oldest; /* 0: a site that speaks one alone */
};

/* What both speak; 0: nothing, and `why` tells the people at both ends whom to update. */
uint32_t protocols_common(struct protocols ours, struct protocols theirs, char *why,
			  size_t why_bytes);

#endif
