/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/message/protocol.h"

#include "shim/base/version.h"

#include <inttypes.h>
#include <stdio.h>

uint32_t protocols_common(struct protocols ours, struct protocols theirs, char *why,
			  size_t why_bytes)
{
	uint32_t their_oldest = theirs.oldest ? theirs.oldest : theirs.newest;
	uint32_t newest = ours.newest < theirs.newest ? ours.newest : theirs.newest;

	if (newest >= ours.oldest && newest >= their_oldest)
		return newest;
	snprintf(why, why_bytes,
		 "kedge " KEDGE_VERSION " supports sync protocol versions %" PRIu32 " to %" PRIu32
		 ", but its peer supports %" PRIu32 " to %" PRIu32
		 ". Upgrade the %s, one release at a time. Both keep serving their clients, and no "
		 "data is lost",
		 ours.oldest, ours.newest, their_oldest, theirs.newest,
		 ours.newest < their_oldest ? "server that runs kedge " KEDGE_VERSION
					    : "peer of the server that runs kedge " KEDGE_VERSION);
	return 0;
}
