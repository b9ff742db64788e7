/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/lineage/history.h"

#include "api/proto/pair_lineage.pb-c.h"

bool history_encode(const struct pair_history *history, const struct election_facts *facts,
		    struct buffer *out)
{
	Kedge__Lineage__PairHistory record = KEDGE__LINEAGE__PAIR_HISTORY__INIT;
	size_t size;

	record.cluster_id = history->cluster_id;
	record.is_adopting = history->is_adopting;
	record.is_repairing = history->is_repairing;
	record.is_copied = history->is_copied;
	record.settled = history->settled;
	record.noted_from = history->noted_from;
	record.noted_users = history->noted_users;
	record.released_at = history->release.at;
	record.merged_term = history->release.merged_term;
	record.merged_head = history->release.merged_head;
	record.skip_from = history->skip.from;
	record.skip_to = history->skip.to;
	record.serial = history->serial;
	record.peer_serial = history->peer_serial;
	record.peer_had = history->peer_had;
	record.witness_epoch = history->witness_epoch;
	record.incidents = history->incidents;
	record.shared_term = history->shared_term;
	record.chosen_id = history->chosen_id;
	record.lost_from = history->lost_from;
	record.tip_head = history->tip.head;
	record.tip_settled = history->tip.settled;
	record.tip_term = history->tip.term;
	record.tip_users_revision = history->tip.users_revision;
	record.tip_is_exact = history->tip.is_exact;
	record.tip_is_unread = history->tip.is_unread;
	record.repair_action = history->repair.action;
	record.repair_common = history->repair.common;
	record.repair_tried = history->repair.tried;
	record.repair_standing = history->repair.standing;
	record.repair_is_for_next_start = history->repair.is_for_next_start;
	record.repair_is_suspended = history->repair.is_suspended;
	record.repair_can_run = history->repair.can_run;
	record.repair_can_salvage = history->repair.can_salvage;
	record.repair_is_compared = history->repair.is_compared;
	record.repair_remains_head = history->repair.remains.head;
	record.repair_remains_losses = history->repair.remains.losses;
	record.repair_own_head = history->repair.own_head;
	record.repair_can_accept = history->repair.can_accept;
	record.repair_peer_head = history->repair.peer_head;
	record.stale = facts->stale;
	record.chosen = facts->chosen;
	record.unreplicated = facts->unreplicated;
	record.peer_restored = facts->peer_restored;
	size = kedge__lineage__pair_history__get_packed_size(&record);
	if (!size)
		return true;
	if (!buffer_reserve(out, size))
		return false;
	out->size += kedge__lineage__pair_history__pack(&record, buffer_end(out));
	return true;
}

bool history_decode(struct bytes record, struct pair_history *ret_history,
		    struct election_facts *facts)
{
	Kedge__Lineage__PairHistory *in =
		kedge__lineage__pair_history__unpack(NULL, record.size, record.data);

	if (!in)
		return false;
	*ret_history = (struct pair_history){
		.cluster_id = in->cluster_id,
		.is_adopting = in->is_adopting,
		.is_repairing = in->is_repairing,
		.is_copied = in->is_copied,
		.settled = in->settled,
		.noted_from = in->noted_from,
		.noted_users = in->noted_users,
		.release = {in->released_at, in->merged_term, in->merged_head},
		.skip = {in->skip_from, in->skip_to},
		.serial = in->serial,
		.peer_serial = in->peer_serial,
		.peer_had = in->peer_had,
		.witness_epoch = in->witness_epoch,
		.incidents = in->incidents,
		.shared_term = in->shared_term,
		.chosen_id = in->chosen_id,
		.lost_from = in->lost_from,
		.tip.head = in->tip_head,
		.tip.settled = in->tip_settled,
		.tip.term = in->tip_term,
		.tip.users_revision = in->tip_users_revision,
		.tip.is_exact = in->tip_is_exact,
		.tip.is_unread = in->tip_is_unread,
		.repair.action = in->repair_action,
		.repair.common = in->repair_common,
		.repair.tried = in->repair_tried,
		.repair.standing = in->repair_standing,
		.repair.is_for_next_start = in->repair_is_for_next_start,
		.repair.is_suspended = in->repair_is_suspended,
		.repair.can_run = in->repair_can_run,
		.repair.can_salvage = in->repair_can_salvage,
		.repair.is_compared = in->repair_is_compared,
		.repair.remains.head = in->repair_remains_head,
		.repair.remains.losses = in->repair_remains_losses,
		.repair.own_head = in->repair_own_head,
		.repair.can_accept = in->repair_can_accept,
		.repair.peer_head = in->repair_peer_head,
	};
	facts->stale = in->stale;
	facts->chosen = in->chosen;
	facts->unreplicated = in->unreplicated;
	facts->peer_restored = in->peer_restored;
	kedge__lineage__pair_history__free_unpacked(in, NULL);
	return true;
}
