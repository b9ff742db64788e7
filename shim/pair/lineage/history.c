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
	};
	facts->stale = in->stale;
	facts->chosen = in->chosen;
	facts->unreplicated = in->unreplicated;
	facts->peer_restored = in->peer_restored;
	kedge__lineage__pair_history__free_unpacked(in, NULL);
	return true;
}
