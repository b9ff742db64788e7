/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/lineage/lineage.h"

#include "api/proto/pair_lineage.pb-c.h"
#include "shim/pair/mistakes.h"

#define EMPTY_HEAD 1 /* the revision of a store that was never written to */

/* --- comparing -------------------------------------------------------------------------------- */

int64_t lineage_common(const struct lineage *a, const struct lineage *b)
{
	return terms_common(&a->terms, a->head, &b->terms, b->head);
}

/* Whether the peer's history still contains everything that it has merged from this member. */
static bool has_merge(const struct lineage *peer, const struct lineage_release *release)
{
	const struct terms *terms = &peer->terms;

	if (!release->merged_term || has_mistake(TRUST_MERGE))
		return true;
	for (size_t i = 0; i < terms->count; i++) {
		if (terms->list[i].mark != release->merged_term)
			continue;
		if (i + 1 == terms->count && peer->is_leading)
			return true;
		return terms_end(terms, i, peer->head) >= release->merged_head;
	}
	return false;
}

static bool is_released(const struct lineage *own, const struct lineage *peer, int64_t revision)
{
	return own->release.at >= revision && has_merge(peer, &own->release);
}

/* A leader acknowledges a group only when its follower has stored it.  If the peer was in sync
 * and took over without a restart, a group that the peer lacks was therefore never acknowledged.
 * After a restart, the peer may just as well have been restored to the moment before the group. */
static enum surplus classify_tail(const struct lineage *peer, size_t shared)
{
	bool has_restarted = peer->has_restarted;

	if (shared + 1 < peer->terms.count)
		has_restarted = peer->terms.list[shared + 1].is_after_restart;
	return has_restarted && !has_mistake(TRUST_TAIL) ? SURPLUS_UNCONFIRMED
							 : SURPLUS_UNACKNOWLEDGED;
}

static enum surplus surplus_of(const struct lineage *own, const struct lineage *peer)
{
	int64_t common = lineage_common(own, peer);
	uint64_t users_ahead = 0;
	size_t own_shared, peer_shared;
	enum surplus tail;

	if (own->users_revision > peer->users_revision)
		users_ahead = own->users_revision - peer->users_revision;
	if (is_released(own, peer, own->head))
		return SURPLUS_NONE;
	if (!terms_shared(&own->terms, &peer->terms, &own_shared, &peer_shared))
		return own->head > EMPTY_HEAD || users_ahead ? SURPLUS_DATA : SURPLUS_NONE;
	if (own->head <= common && !users_ahead)
		return SURPLUS_NONE;
	if (own->is_unreplicated || own->settled > common ||
	    terms_end(&own->terms, own_shared, own->head) < own->head)
		return SURPLUS_DATA;
	tail = classify_tail(peer, peer_shared);
	return tail == SURPLUS_UNCONFIRMED && users_ahead > 1 ? SURPLUS_DATA : tail;
}

/* A merge carries only the changes since the split.  The peer must have everything before, and
 * must still have the changes that it merged earlier. */
static bool needs_file(const struct lineage *own, const struct lineage *peer, enum surplus surplus)
{
	if (surplus != SURPLUS_DATA)
		return false;
	if (!own->noted_from || !has_merge(peer, &own->release))
		return true;
	return own->noted_from > EMPTY_HEAD && lineage_common(own, peer) < own->noted_from &&
	       !is_released(own, peer, own->noted_from);
}

/* A surplus may be dropped without a file only if no client can have seen it. */
static void check_surplus(const struct lineage *own, const struct lineage *peer,
			  enum surplus surplus)
{
	if (surplus == SURPLUS_UNACKNOWLEDGED || surplus == SURPLUS_UNCONFIRMED)
		pair_assert(!own->is_unreplicated && own->settled <= lineage_common(own, peer));
}

struct lineage_comparison lineage_compare(const struct lineage *own, const struct lineage *peer)
{
	struct lineage_comparison comparison = {.is_known = true};
	bool is_other_cluster = own->cluster_id != peer->cluster_id;

	if (has_mistake(TRUST_EPOCHS) || has_mistake(DISCARD))
		return comparison;
	comparison.own = surplus_of(own, peer);
	comparison.other = surplus_of(peer, own);
	check_surplus(own, peer, comparison.own);
	check_surplus(peer, own, comparison.other);
	comparison.own_needs_file = needs_file(own, peer, comparison.own);
	comparison.other_needs_file = needs_file(peer, own, comparison.other);
	comparison.own_claims =
		comparison.own == SURPLUS_DATA && !own->is_stale && !own->is_set_aside;
	comparison.other_claims =
		comparison.other == SURPLUS_DATA && !peer->is_stale && !peer->is_set_aside;
	comparison.are_related = lineage_common(own, peer) >= 0;
	comparison.own_is_larger = own->head > peer->head;
	/* Once the peer has taken the restored database, the restore is part of both histories. */
	comparison.own_is_chosen = own->is_chosen && is_other_cluster;
	comparison.other_is_chosen = peer->is_chosen && is_other_cluster;
	return comparison;
}

/* --- the message ------------------------------------------------------------------------------ */

bool lineage_encode(const struct lineage *lineage, struct buffer *out)
{
	Kedge__Lineage__PairLineage message = KEDGE__LINEAGE__PAIR_LINEAGE__INIT;
	struct buffer terms = BUFFER_INIT(TERMS_BYTES_MAX);
	bool ok = terms_write(&lineage->terms, &terms);

	message.terms.data = (uint8_t *)(uintptr_t)buffer_bytes(&terms).data;
	message.terms.len = terms.size;
	message.cluster_id = lineage->cluster_id;
	message.head = lineage->head;
	message.settled = lineage->settled;
	message.noted_from = lineage->noted_from;
	message.users_revision = lineage->users_revision;
	message.released_at = lineage->release.at;
	message.merged_term = lineage->release.merged_term;
	message.merged_head = lineage->release.merged_head;
	message.is_leading = lineage->is_leading;
	message.has_restarted = lineage->has_restarted;
	message.is_unreplicated = lineage->is_unreplicated;
	message.is_stale = lineage->is_stale;
	message.is_chosen = lineage->is_chosen;
	message.is_set_aside = lineage->is_set_aside;
	ok = ok && buffer_reserve(out, kedge__lineage__pair_lineage__get_packed_size(&message));
	if (ok)
		out->size += kedge__lineage__pair_lineage__pack(&message, buffer_end(out));
	buffer_fini(&terms);
	return ok;
}

bool lineage_decode(struct bytes message, struct lineage *ret_lineage)
{
	Kedge__Lineage__PairLineage *in =
		kedge__lineage__pair_lineage__unpack(NULL, message.size, message.data);
	bool ok;

	if (!in)
		return false;
	*ret_lineage = (struct lineage){
		.cluster_id = in->cluster_id,
		.head = in->head,
		.settled = in->settled,
		.noted_from = in->noted_from,
		.users_revision = in->users_revision,
		.release = {in->released_at, in->merged_term, in->merged_head},
		.is_leading = in->is_leading,
		.has_restarted = in->has_restarted,
		.is_unreplicated = in->is_unreplicated,
		.is_stale = in->is_stale,
		.is_chosen = in->is_chosen,
		.is_set_aside = in->is_set_aside,
	};
	ok = terms_read(bytes_of(in->terms.data, in->terms.len), &ret_lineage->terms);
	kedge__lineage__pair_lineage__free_unpacked(in, NULL);
	return ok;
}
