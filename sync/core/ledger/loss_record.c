/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/loss_record.h"

#include "sync/core/group.h"

#include <assert.h>

void loss_record_fini(struct loss_record *record)
{
	vector_fini(&record->lost);
	vector_fini(&record->present);
	vector_fini(&record->doubted);
	*record = (struct loss_record){0};
}

bool loss_record_encode(const struct loss_record *record, struct buffer *buffer)
{
	return wire_put_number(buffer, record->groups) &&
	       wire_put_number(buffer, record->needs_peer) &&
	       wire_put_number(buffer, (uint64_t)record->acked) &&
	       vector_encode(&record->lost, buffer) && vector_encode(&record->present, buffer) &&
	       vector_encode(&record->doubted, buffer);
}

enum err loss_record_decode(struct bytes value, struct loss_record *ret_record)
{
	struct wire wire = wire_of(value);
	struct loss_record record = {0};
	uint64_t groups = 0, needs_peer = 0;

	if (value.size &&
	    (!wire_take_number(&wire, (1U << GROUPS) - 1, &groups) ||
	     !wire_take_number(&wire, 1, &needs_peer) || !revision_take(&wire, &record.acked) ||
	     vector_decode(&wire, &record.lost) || vector_decode(&wire, &record.present) ||
	     vector_decode(&wire, &record.doubted))) {
		loss_record_fini(&record);
		return fault(ERR_DAMAGED, "cannot decode the record of lost writes");
	}
	record.groups = (unsigned)groups;
	record.needs_peer = needs_peer;
	*ret_record = record;
	return ERR_OK;
}

/* Site IDs are random, so no site has the complement of another's. */
static struct actor doubt_actor(struct actor actor)
{
	for (size_t i = 0; i < SITE_BYTES; i++)
		actor.site.bytes[i] = (uint8_t)~actor.site.bytes[i];
	return actor;
}

/* One interval for each actor is enough, because doubting too much only lists more values. */
enum err loss_record_mark_doubted(const struct vector *doubted, const struct site *site,
				  struct vector *vector)
{
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < doubted->count; i++) {
		const struct revset *revisions = &doubted->entries[i].revisions;
		const struct actor actor = doubt_actor(doubted->entries[i].actor);

		assert(revisions->count); /* A vector has no empty entries. */
		if (!site || !memcmp(&doubted->entries[i].actor.site, site, SITE_BYTES))
			e = vector_add(vector, &actor, revisions->intervals[0].first,
				       revset_last(revisions));
	}
	return e;
}

/* A peer that is recovering too answers with an empty vector, although it may have surviving copies
 * of what it had acknowledged.  Those dots must stay, or their deletion here would be undone. */
static enum err find_lost(const struct loss_record *record, const struct vector *theirs,
			  struct vector *ret_lost)
{
	struct vector kept = {0};
	enum err e = vector_copy(&record->lost, ret_lost);

	if (e || !record->needs_peer || theirs->count)
		return e;
	e = vector_copy(&record->lost, &kept);
	for (size_t i = 0; i < record->lost.count; i++)
		vector_cut(&kept, &record->lost.entries[i].actor, record->acked);
	if (!e)
		e = vector_subtract(ret_lost, &kept);
	vector_fini(&kept);
	return e;
}

enum err loss_record_apply(const struct loss_record *record, const struct vector *theirs,
			   struct vector *vector)
{
	struct vector lost = {0}, doubted = {0};
	enum err e = find_lost(record, theirs, &lost);

	if (!e)
		e = vector_merge(vector, &record->present);
	if (!e)
		e = vector_subtract(vector, &lost);
	if (!e)
		e = vector_merge(vector, theirs);
	if (!e)
		e = vector_copy(&record->doubted, &doubted);
	if (!e)
		e = vector_subtract(&doubted, &lost);
	if (!e)
		e = vector_subtract(&doubted, theirs);
	if (!e)
		e = loss_record_mark_doubted(&doubted, NULL, vector);
	vector_fini(&lost);
	vector_fini(&doubted);
	return e;
}

enum err loss_record_forget_doubts(struct loss_record *record, const struct vector *own,
				   const struct vector *vector)
{
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < own->count; i++) {
		const struct actor actor = doubt_actor(own->entries[i].actor);
		int64_t last = vector_last(vector, &actor);

		if (last)
			e = vector_add(&record->lost, &actor, 1, last);
	}
	return e;
}

bool loss_record_is_doubted(const struct vector *vector, const struct dot *dot)
{
	return vector_has(vector, &(struct dot){doubt_actor(dot->actor), dot->revision});
}
