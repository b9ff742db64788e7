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

struct protocols protocols_said(bool is_part)
{
	return is_part ? (struct protocols){SYNC_PROTOCOL_PART, SYNC_PROTOCOL_PART}
		       : (struct protocols){SYNC_PROTOCOL, SYNC_PROTOCOL_OLDEST};
}

/* Whoever says an oldest version knows parts: 0.1.0 does neither. */
bool protocols_meet(bool is_part, struct protocols theirs, char *why, size_t why_bytes)
{
	const struct protocols ours = {SYNC_PROTOCOL_PART, SYNC_PROTOCOL_OLDEST};

	if (!is_part || theirs.oldest)
		return protocols_common(ours, theirs, why, why_bytes) != 0;
	snprintf(why, why_bytes,
		 "the hub replicates only some namespaces of the site, but the site's kedge is too "
		 "old for that. Upgrade kedge at the site, or replicate all namespaces until then "
		 "with `kedge site set NAME --namespaces '*'`. Both keep serving their clients, "
		 "and no data is lost");
	return false;
}
