/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/repair/own_writes.h"

#include "sync/core/ledger/clock.h"
#include "sync/core/ledger/identity.h"
#include "sync/core/ledger/loss_record.h"

#include <sys/param.h>

/* --- all writes ------------------------------------------------------------------------------- */

static enum err restore_identity(struct sync_spaces *spaces, const char *prefix,
				 struct identity *identity)
{
	struct buffer buffer = BUFFER_INIT(4 * KIB);
	struct watermark watermark;
	enum err e = ERR_OK;

	sync_spaces_watermark(spaces, prefix, &buffer);
	if (watermark_decode(buffer_bytes(&buffer), &watermark)) {
		*identity = (struct identity){
			.site = watermark.self.site,
			.incarnations = {{watermark.self.site, watermark.self.incarnation, 0}},
			.count = 1};
		buffer.size = 0;
		e = identity_encode(identity, &buffer)
			    ? sync_spaces_set(spaces, prefix, record_named("identity"),
					      buffer_bytes(&buffer))
			    : fault(ERR_NOMEM, "an identity");
	}
	buffer_fini(&buffer);
	return e;
}

enum err own_writes_load(struct sync_spaces *spaces, struct stored_space *space)
{
	struct identity identity = {.count = 0};
	int64_t end = spaces->old_head;
	struct bytes value;
	enum err e;

	if (space->has_own)
		return ERR_OK;
	space->has_own = true;
	e = sync_spaces_get(spaces, space->prefix, record_named("identity"), &value);
	if (!e && !identity_decode(value, &identity) && spaces->may_lack_identities)
		e = restore_identity(spaces, space->prefix, &identity);
	if (identity.count)
		space->self = identity_self(&identity);
	for (size_t i = identity.count; !e && i > 0; i--) {
		const struct incarnation *of = &identity.incarnations[i - 1];

		if (of->begin < end)
			e = vector_add(&space->own, &(struct actor){of->site, of->number},
				       of->begin + 1, end);
		end = MIN(end, of->begin);
	}
	return e;
}

/* --- the gaps of earlier repairs -------------------------------------------------------------- */

/* This repair may have brought back a value that an earlier one had lost.  So the record gets the
 * gaps of the stored vector as present, and its doubts as lost.  The base has all writes of former
 * incarnations, except while one is ending. */
static enum err reopen_gaps(struct sync_spaces *spaces, struct stored_space *space,
			    struct loss_record *record)
{
	struct bytes healing, base = {0};
	struct vector claimed = {0}, *gaps = &record->present;
	int64_t revision;
	enum err e = own_writes_load(spaces, space);

	if (!e)
		e = sync_spaces_get(spaces, space->prefix, record_named("healing"), &healing);
	if (!e && !healing.size)
		e = sync_spaces_get(spaces, space->prefix, record_base(GROUP_CORE), &base);
	if (e || !base.size)
		return e;
	e = clock_decode_base(base, &revision, &claimed);
	if (!e)
		e = vector_merge(gaps, &space->own);
	vector_cut(gaps, &space->self, 0);
	if (!e)
		e = vector_subtract(gaps, &claimed);
	if (!e)
		e = loss_record_forget_doubts(record, &space->own, &claimed);
	vector_fini(&claimed);
	return e;
}

enum err own_writes_have_gaps(struct sync_spaces *spaces, struct stored_space *space,
			      bool *ret_have)
{
	struct loss_record record = {0};
	struct bytes pending;
	enum err e = reopen_gaps(spaces, space, &record);

	if (!e)
		e = sync_spaces_get(spaces, space->prefix, record_named(LOSS_RECORD), &pending);
	if (!e)
		*ret_have = record.present.count || record.lost.count || pending.size;
	loss_record_fini(&record);
	return e;
}

/* --- the record ------------------------------------------------------------------------------- */

static enum err add_own_within(const struct stored_space *space, struct interval range,
			       struct vector *into)
{
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < space->own.count; i++) {
		const struct vector_entry *entry = &space->own.entries[i];
		int64_t first = MAX(range.first, entry->revisions.intervals[0].first);
		int64_t last = MIN(range.last, revset_last(&entry->revisions));

		if (first <= last)
			e = vector_add(into, &entry->actor, first, last);
	}
	return e;
}

/* These writes are certainly lost, and are not acknowledged.  Without a recovery they are the only
 * candidates, because no resync gives the peer's dots back before clients can delete their keys. */
static enum err add_unreadable(struct stored_space *space, struct vector *candidates)
{
	struct revision_list *unreadable = &space->evidence.unreadable;
	enum err e = ERR_OK;

	revision_list_sort(unreadable);
	for (size_t i = unreadable->count > WRITE_GAPS_MAX ? unreadable->count - WRITE_GAPS_MAX : 0;
	     !e && i < unreadable->count; i++) {
		struct interval run = unreadable->runs[i];

		run.first = MAX(run.first, space->acked + 1);
		e = add_own_within(space, run, candidates);
	}
	return e;
}

/* Adds the writes in the range, except those whose effects a client may have removed.  If all rows
 * from before the last compaction are lost, the deletions among them count as lost too. */
static enum err add_unremoved(const struct sync_spaces *spaces, struct stored_space *space,
			      struct interval range, struct vector *candidates)
{
	struct revision_list *removed = &space->evidence.removed;
	struct vector own = {0};
	enum err e = ERR_OK;

	if (spaces->rows.count && spaces->rows.runs[0].first <= spaces->old_swept)
		e = revision_list_add_run(removed, (struct interval){1, spaces->old_swept});
	revision_list_sort(removed);
	if (!e)
		e = add_own_within(space, range, &own);
	if (!e)
		e = write_evidence_find_lost(&spaces->rows, removed, &own, candidates);
	vector_fini(&own);
	return e;
}

/* An earlier repair's record is still there if the server has not applied it yet. */
static enum err add_pending(struct sync_spaces *spaces, const struct stored_space *space,
			    bool needs_peer, struct vector *candidates)
{
	struct loss_record pending = {0};
	struct bytes value;
	enum err e = sync_spaces_get(spaces, space->prefix, record_named(LOSS_RECORD), &value);

	if (!e)
		e = loss_record_decode(value, &pending);
	if (!e && (needs_peer || !pending.needs_peer))
		e = vector_merge(candidates, &pending.lost);
	loss_record_fini(&pending);
	return e;
}

static enum err describe_loss(struct sync_spaces *spaces, struct stored_space *space,
			      int64_t lost_from, struct loss_record *record)
{
	struct interval unacked = {space->acked + 1, REV_MAIN_MAX};
	struct vector candidates = {0};
	enum err e = reopen_gaps(spaces, space, record);

	if (record->needs_peer && lost_from)
		unacked.first = MIN(unacked.first, lost_from);
	if (!e)
		e = vector_merge(&candidates, &record->present);
	if (!e)
		e = add_pending(spaces, space, record->needs_peer, &candidates);
	if (!e)
		e = add_unreadable(space, &candidates);
	if (!e && record->needs_peer)
		e = add_unremoved(spaces, space, unacked, &candidates);
	if (!e && record->needs_peer)
		e = vector_merge(&record->doubted, &space->recovery.own);
	else if (!e && space->evidence.unreadable.count)
		e = add_own_within(space, unacked, &record->doubted);
	revision_list_sort(&space->evidence.dots);
	if (!e)
		e = write_evidence_find_lost(&spaces->rows, &space->evidence.dots, &candidates,
					     &record->lost);
	vector_fini(&candidates);
	return e;
}

enum err own_writes_put_loss(struct sync_spaces *spaces, struct stored_space *space,
			     int64_t lost_from)
{
	struct buffer value = BUFFER_INIT(LOSS_RECORD_BYTES_MAX);
	unsigned recovering = space->recovery.groups;
	struct loss_record record = {.groups = recovering ? recovering : (1U << GROUPS) - 1,
				     .needs_peer = recovering,
				     .acked = space->acked};
	enum err e = describe_loss(spaces, space, lost_from, &record);

	if (!e && (record.lost.count || record.present.count || record.doubted.count) &&
	    !loss_record_encode(&record, &value))
		e = fault(ERR_NOMEM, "the record of lost writes");
	if (!e)
		e = sync_spaces_set(spaces, space->prefix, record_named(LOSS_RECORD),
				    buffer_bytes(&value));
	buffer_fini(&value);
	loss_record_fini(&record);
	return e;
}
