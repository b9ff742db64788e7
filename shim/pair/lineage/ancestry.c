/* SPDX-License-Identifier: Apache-2.0 */
/* ancestry.c - describes the database to the peer, and compares it with the peer's. */
#include "shim/pair/ancestry.h"

#include "api/reader.h"
#include "shim/base/log.h"
#include "shim/pair/pair_internal.h"

#define USERS_NAME BYTES_LITERAL("users") /* USERS_RECORD of shim/auth/users.h */
#define USERS_REVISION_FIELD 2		  /* of api/proto/users.proto */

/* --- the own database ------------------------------------------------------------------------- */

static uint64_t users_revision_in(struct bytes record)
{
	struct reader reader = reader_of(record);
	struct field field;

	while (reader_next(&reader, &field))
		if (field.number == USERS_REVISION_FIELD && field.type == FIELD_VARINT)
			return field.value;
	return 0;
}

/* Terms that cannot be read count as none.  All data is then surplus, and none is dropped. */
static void read_records(struct pair *pair, struct lineage *lineage)
{
	struct store_reader *reader = stream_reader(pair->stream);
	struct bytes record;
	struct arena arena;
	bool found = false;

	arena_init(&arena, SIZE_MAX);
	if (store_state_get(reader, TERMS_NAME, &arena, &found, &record) || !found ||
	    !terms_read(record, &lineage->terms))
		lineage->terms.count = 0;
	if (!store_state_get(reader, USERS_NAME, &arena, &found, &record) && found)
		lineage->users_revision = users_revision_in(record);
	arena_fini(&arena);
}

static int64_t settled_revision(const struct pair *pair, const struct stream_state *stream)
{
	int64_t recorded = pair->state.box.history.settled;

	return recorded > stream->common && recorded <= stream->head ? recorded : stream->common;
}

/* The store moves the head of a rolled-back database forward, but that adds no data. */
static int64_t head_of_data(const struct pair *pair, int64_t head)
{
	int64_t restored = store_restored(pair->store);

	if (head != store_moved(pair->store))
		return head;
	return restored ? restored : 1;
}

/* The head is read before the terms, so that no revision is counted to an earlier term. */
void ancestry_read(struct pair *pair, struct lineage *ret_lineage)
{
	const struct pair_history *history = &pair->state.box.history;
	const struct pair_facts *facts = &pair->state.box.facts;
	int64_t untermed_from = pair->ancestry.untermed_from;
	struct stream_state stream;

	stream_state(pair->stream, &stream);
	*ret_lineage = (struct lineage){
		.cluster_id = store_identity(pair->store).cluster_id,
		.head = head_of_data(pair, stream.head),
		.settled = head_of_data(pair, settled_revision(pair, &stream)),
		.noted_from = facts->fork ? history->noted_from : 0,
		.release = history->release,
		.is_leading = stream.writes_newest_term,
		.has_restarted = !stream.is_continuous,
		/* A restored peer proves nothing about which writes were acknowledged. */
		.is_unreplicated =
			facts->alone || facts->apart || facts->unreplicated || facts->peer_restored,
		.is_stale = facts->stale,
		.is_chosen = facts->chosen,
		.is_set_aside = facts->apart || facts->strange,
	};
	read_records(pair, ret_lineage);
	if (ret_lineage->users_revision != history->noted_users)
		ret_lineage->noted_from = 0; /* users and roles are not merged */
	if (terms_lack(&ret_lineage->terms, untermed_from))
		terms_add(&ret_lineage->terms, &(struct term){.mark = pair->rules.number,
							      .began = untermed_from,
							      .box = pair->state.box.box,
							      .is_after_restart = true});
}

/* The lineage changes only together with the word, so that both members compare the same two. */
static bool update_own(struct pair *pair)
{
	const struct rules *rules = &pair->rules;
	struct ancestry *ancestry = &pair->ancestry;
	bool is_at_rest = rules->role == PAIR_WAITS && rules->head >= 0;

	if (!rules->linked || (!is_at_rest && rules->role != PAIR_ALONE))
		return false;
	if (ancestry->own_number != rules->number)
		ancestry_read(pair, &ancestry->own);
	ancestry->own_number = rules->number;
	return true;
}

void ancestry_describe(struct pair *pair, struct word_message *message)
{
	message->serial = pair->state.box.history.serial + 1;
	message->has_lineage = update_own(pair);
	if (message->has_lineage)
		message->lineage = pair->ancestry.own;
}

void ancestry_note_peer(struct pair *pair)
{
	const struct pair_facts *facts = &pair->state.box.facts;
	struct stream_state stream;

	/* Such a member is in sync, or was in sync until it lost its peer or stopped. */
	if (!facts->level || facts->alone || facts->strange || facts->peer_restored ||
	    pair->rules.facts.peer_restored)
		return;
	stream_state(pair->stream, &stream);
	pair->state.box.history.peer_had = head_of_data(pair, stream.common);
}

bool ancestry_note_merge(struct pair *pair, uint64_t term_mark, int64_t revision)
{
	struct pair_history *history = &pair->state.box.history;

	if (pair->rules.kin.own_needs_file) /* also if the new position is found later */
		history->noted_from = history->release.at = 0;
	history->release.merged_term = term_mark;
	history->release.merged_head = revision;
	return pair_write_facts(pair);
}

void ancestry_record(struct pair *pair)
{
	struct pair_history *history = &pair->state.box.history;
	const struct pair_facts *facts = &pair->rules.facts, *before = &pair->state.box.facts;
	struct stream_state stream;

	stream_state(pair->stream, &stream);
	history->settled = settled_revision(pair, &stream);
	if (facts->fork && facts->fork != before->fork) {
		struct lineage now = {0};

		read_records(pair, &now);
		history->noted_from = head_of_data(pair, history->settled);
		history->noted_users = now.users_revision;
	}
	ancestry_note_peer(pair);
	if (pair->rules.role == PAIR_LEADS || pair->rules.role == PAIR_FOLLOWS)
		history->release = (struct lineage_release){0};
}

/* --- the peer --------------------------------------------------------------------------------- */

/* A word without a serial comes from release 0.3.0: an image from before the upgrade. */
static bool peer_went_back(struct pair *pair, const struct word_message *message)
{
	const struct pair_history *history = &pair->state.box.history;
	const struct pair_facts *facts = &pair->rules.facts;
	const struct lineage *peer = &message->lineage;

	if (message->serial < history->peer_serial)
		return true;
	if (!message->has_lineage || peer->is_chosen || !history->peer_had)
		return false;
	if (peer->head < history->peer_had)
		return true;
	return !facts->stale && !facts->chosen && update_own(pair) &&
	       lineage_common(&pair->ancestry.own, peer) < history->peer_had;
}

void ancestry_hear(struct pair *pair, const struct word_message *message)
{
	struct pair_history *history = &pair->state.box.history;
	struct ancestry *ancestry = &pair->ancestry;
	bool went_back;

	/* A leader alone decides about a peer that waits, and uses its current head for that. */
	if (pair->rules.role == PAIR_ALONE && !message->word.alone)
		ancestry->own_number = 0;
	ancestry->peer_number = message->has_lineage ? message->word.number : 0;
	if (message->has_lineage)
		ancestry->peer = message->lineage;
	went_back = peer_went_back(pair, message);
	history->peer_serial = message->serial;
	if (!went_back)
		return;
	history->peer_had = 0;
	rules_peer_restored(&pair->rules);
}

/* A peer of release 0.3.0 sends no lineage.  If it was restored, all data here may be surplus. */
static struct kinship compare_with_old_release(struct pair *pair)
{
	const struct lineage *own = &pair->ancestry.own;

	if (!pair->rules.facts.peer_restored || !update_own(pair) || own->release.at >= own->head)
		return (struct kinship){0};
	return (struct kinship){.own = SURPLUS_DATA};
}

void ancestry_compare(struct pair *pair)
{
	const struct ancestry *ancestry = &pair->ancestry;
	const struct pair_word *other = &pair->rules.other;
	struct kinship kin = {0};

	if (other->number && !other->has_lineage)
		kin = compare_with_old_release(pair);
	else if (other->number && other->number == ancestry->peer_number && update_own(pair))
		kin = lineage_compare(&ancestry->own, &ancestry->peer);
	kin.own_must_jump = kin.is_known && ancestry->own.head < pair->rules.facts.floor;
	rules_compared(&pair->rules, &kin);
}
