/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/peer/progress.h"

#include "sync/core/engine/peer/peer_lag.h"
#include "sync/core/engine/resync/answer.h"
#include "sync/core/engine/resync/asking.h"

static void read_inbound(const struct engine_peer *peer, struct direction_progress *in)
{
	const struct engine *engine = peer->engine;
	const struct peer_record *record = peer_record_of(engine, &peer->actor.site);

	for (int group = 0; group < GROUPS; group++) {
		const struct pull *pull = &peer->pulls[group];

		in->is_pending[group] = pull->pending || pull->wanted ||
					transfer_is_receiving(peer, group) ||
					!engine_has(engine, group, &peer->pushes[group].has);
		in->position[group] = record ? record->cursors[group] : 0;
		in->partial_bytes[group] = peer->transfers.in[group].received.size;
	}
	in->pages = peer->connection.pages_merged + peer->job_slices;
	if (!engine->asking) /* an engine runs one resync at a time; other peers wait for it */
		return;
	in->partial_bytes[engine->asking->group] += peer->transfers.in[LANE_PAGES].received.size;
	in->resync = engine->asking->session;
	in->resync_position = (uint64_t)engine->asking->moved_ms;
}

static uint64_t bytes_acked(const struct engine_peer *peer, unsigned lane)
{
	const struct transfer_out *out = &peer->transfers.out[lane];

	return out->unacked ? out->acked : 0;
}

static void read_outbound(const struct engine_peer *peer, struct direction_progress *out)
{
	for (int group = 0; group < GROUPS; group++) {
		const struct push *push = &peer->pushes[group];

		out->is_pending[group] = engine_peer_is_behind(peer, group);
		out->position[group] = push->acked;
		out->attempt[group] = push->stream;
		out->partial_bytes[group] = bytes_acked(peer, group);
	}
	out->pages = peer->connection.pages_stored + peer->job_slices;
	if (!peer->answering)
		return;
	out->partial_bytes[peer->open.group] += bytes_acked(peer, LANE_PAGES);
	out->resync = peer->answering->first_session;
	/* Health reports count too, so a peer that is busy with a long reveal is not stalled.  A
	 * site whose reveal makes no progress reports that itself. */
	out->resync_position = peer->status.bytes_sent + peer->answering->slices;
}

void engine_peer_progress(const struct engine_peer *peer, struct peer_progress *ret_progress)
{
	*ret_progress = (struct peer_progress){
		.is_ready = peer->is_ready,
		.is_writing = peer->engine->running != NULL,
		.has_huge_key = peer->status.too_large[0] != 0,
		.refusal = peer->status.refusal,
	};
	read_inbound(peer, &ret_progress->directions[DIRECTION_IN]);
	read_outbound(peer, &ret_progress->directions[DIRECTION_OUT]);
}
