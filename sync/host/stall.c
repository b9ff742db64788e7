/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/stall.h"

#include <string.h>

/* A resync that fails and starts again repeats its work without progress.  Only one that has lasted
 * this long counts. */
#define RESYNC_COUNTS_MS (STALL_MS / 2)
#define ATTEMPTS_EXCUSED 2 /* with more, a busy network is busy with repetitions */
#define STEP_MS_MAX 2000 /* after a longer gap this process was not running, or was in sync */

static const struct {
	const char *name;
	const char *text;
} causes[STALL_CAUSES] = {
	[STALL_NONE] = {"", ""},
	[STALL_HANDSHAKE] = {"handshake", "The sync handshake has not completed. The logs of the "
					  "hub and the site give the reason."},
	[STALL_STORE_FULL] = {"store-full",
			      "This server cannot store incoming changes: its database, disk or "
			      "etcd is full. Free space or raise --quota-backend-bytes, and "
			      "disarm the alarm of etcd. A full resync also needs space to merge."},
	[STALL_HUB_RESERVE] =
		{"hub-reserve",
		 "The hub is almost full, and refuses the changes of this site to "
		 "keep space for the others. Delete or shrink objects at the site, or stop "
		 "what rewrites them. That frees space when the hub or its etcd is next "
		 "compacted. Otherwise free disk space at the hub, defragment its etcd, or raise "
		 "--quota-backend-bytes of the hub or its etcd."},
	[STALL_STORE_DENIES] = {"permission-denied",
				"etcd denies the writes of this hub. Grant its role read and write "
				"access to the range /sites to /sitet."},
	[STALL_STORE_REFUSES] =
		{"store-refuses",
		 "The store of this server rejects incoming changes. Check the log of this server. "
		 "For a hub on etcd, check etcd's --max-request-bytes and --max-txn-ops."},
	[STALL_STORE_WAITS] = {"store-unavailable",
			       "A write to the store of this server does not complete. Check its "
			       "disk, its HA peer or its etcd."},
	[STALL_KEY_TOO_LARGE] =
		{"key-too-large",
		 "An object is too large for the peer, and later changes wait behind it. `kedge "
		 "status` names the key. Make the object smaller, or delete it."},
	[STALL_NOT_RECEIVED] =
		{"not-received",
		 "The peer has changes that do not arrive. Run `kedge status` on the peer."},
	[STALL_NOT_ACKNOWLEDGED] =
		{"not-acknowledged",
		 "The peer does not acknowledge changes. Run `kedge status` on the peer."},
	[STALL_RECONNECTING] =
		{"reconnecting",
		 "Each connection ends before it delivers a change. The log says why it ends. "
		 "Check "
		 "the network and the timeouts of proxies, and upgrade the hub and the site."},
};

enum stall_cause stall_cause_named(const char *name)
{
	for (int cause = 0; name && cause < STALL_CAUSES; cause++)
		if (!strcmp(causes[cause].name, name))
			return cause;
	return STALL_NONE;
}

const char *stall_cause_name(enum stall_cause cause)
{
	return causes[cause].name;
}

const char *stall_cause_text(enum stall_cause cause)
{
	return causes[cause].text;
}

static bool resync_advances(struct stall *stall, enum direction direction,
			    const struct direction_progress *now, int64_t step_ms)
{
	const struct direction_progress *before = &stall->before[direction];

	if (!now->resync || now->resync != before->resync) {
		stall->resync_ms[direction] = 0;
		return false;
	}
	stall->resync_ms[direction] += step_ms;
	return stall->resync_ms[direction] >= RESYNC_COUNTS_MS &&
	       now->resync_position != before->resync_position;
}

/* Returns the longest wait of its groups. */
static int64_t time_direction(struct stall *stall, enum direction direction,
			      const struct direction_progress *now, bool is_excused,
			      int64_t step_ms)
{
	struct direction_progress *before = &stall->before[direction];
	bool advances =
		resync_advances(stall, direction, now, step_ms) || now->pages > before->pages;
	bool is_new_resync = now->resync && now->resync != before->resync;
	int64_t longest_ms = 0;

	for (int group = 0; group < GROUPS; group++) {
		int64_t *waited_ms = &stall->waited_ms[direction][group];
		unsigned *attempts = &stall->attempts[direction][group];
		uint64_t *partial_bytes_max = &stall->partial_bytes_max[direction][group];

		*attempts += is_new_resync || now->attempt[group] != before->attempt[group];
		if (!now->is_pending[group] || advances ||
		    now->position[group] != before->position[group] ||
		    now->partial_bytes[group] > *partial_bytes_max) {
			*partial_bytes_max = now->partial_bytes[group];
			*waited_ms = 0;
			*attempts = 0;
		} else if (!is_excused || *attempts > ATTEMPTS_EXCUSED) {
			*waited_ms += step_ms;
		}
		if (*waited_ms > longest_ms)
			longest_ms = *waited_ms;
	}
	*before = *now;
	return longest_ms;
}

enum stall_cause stall_cause_of(const struct peer_progress *progress, bool is_inbound)
{
	if (!progress->is_ready)
		return STALL_HANDSHAKE;
	if (!is_inbound && progress->has_huge_key)
		return STALL_KEY_TOO_LARGE;
	if (!is_inbound)
		return STALL_NOT_ACKNOWLEDGED;
	if (progress->refusal == ERR_AUTH_DENIED)
		return STALL_STORE_DENIES;
	if (progress->refusal)
		return progress->refusal == ERR_NO_SPACE ? STALL_STORE_FULL : STALL_STORE_REFUSES;
	return progress->is_writing ? STALL_STORE_WAITS : STALL_NOT_RECEIVED;
}

void stall_update(struct stall *stall, const struct peer_progress *progress, bool is_network_busy,
		  int64_t now_ms)
{
	int64_t step_ms = now_ms - stall->looked_ms, in_ms, out_ms;

	if (!progress) {
		*stall = (struct stall){.looked_ms = now_ms};
		return;
	}
	if (step_ms > STEP_MS_MAX)
		step_ms = STEP_MS_MAX;
	in_ms = time_direction(stall, DIRECTION_IN, &progress->directions[DIRECTION_IN],
			       is_network_busy && !progress->refusal && !progress->is_writing,
			       step_ms);
	out_ms = time_direction(stall, DIRECTION_OUT, &progress->directions[DIRECTION_OUT],
				is_network_busy, step_ms);
	stall->looked_ms = now_ms;
	stall->ms = in_ms >= STALL_MS ? in_ms : out_ms >= STALL_MS ? out_ms : 0;
	stall->cause = stall->ms ? stall_cause_of(progress, in_ms >= STALL_MS) : STALL_NONE;
}
