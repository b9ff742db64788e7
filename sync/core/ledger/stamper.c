/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/stamper.h"

#include "shim/base/list.h"
#include "shim/base/slice.h"
#include "sync/core/ledger/records.h"
#include "sync/core/rules/site_secrets.h"

#include <assert.h>
#include <stdlib.h>

#define GAP_REVISIONS_MIN 16 /* a shorter one is read as quickly as it is noted */

/* The state of a Secret without meta lacked its token, and peers have seen that state's dot.  The
 * token needs a new dot, or a merge would remove it as superseded (service_token.h). */
static bool begins_to_send_token(const struct stamper *stamper, struct bytes key)
{
	const struct scope *scope = stamper->scope;

	return rules_keep_credentials(stamper->before->view.rules) &&
	       !rules_keep_credentials(scope->view.rules) &&
	       slice_is(scope_key(scope, key).resource, "secrets");
}

bool stamper_begins(const struct stamper *stamper, struct bytes key, struct bytes meta)
{
	enum group group;

	if (meta.size || stamper->is_before_unknown)
		return !meta.size;
	return stamper->before &&
	       (!scope_has(stamper->before, key, &group) || begins_to_send_token(stamper, key));
}

/* --- changes inside an op --------------------------------------------------------------------- */

static void take_back(struct apply_undo *node)
{
	struct stamper *stamper = container_of(node, struct stamper, undo.undo);
	const struct stamper_undo *undo = &stamper->undo;

	if (stamper->identity != undo->identity)
		stamper->reserved_end = 0; /* the watermark may name the other one */
	stamper->identity = undo->identity;
	stamper->has_identity = undo->had_identity;
	stamper->doubt_from = undo->doubt_from;
	if (atomic_exchange(&stamper->scope, undo->scope) != undo->scope)
		atomic_fetch_add(&stamper->scope_changes, 1);
	stamper->before = undo->before;
	stamper->is_before_unknown = undo->was_before_unknown;
	if (undo->spare)
		*undo->spare = undo->spare_was;
}

static void begin_change(struct stamper *stamper, struct space_apply *apply, struct scope **spare)
{
	stamper->undo = (struct stamper_undo){
		.undo.fn = take_back,
		.identity = stamper->identity,
		.had_identity = stamper->has_identity,
		.doubt_from = stamper->doubt_from,
		.scope = stamper->scope,
		.before = stamper->before,
		.was_before_unknown = stamper->is_before_unknown,
		.spare = spare,
		.spare_was = spare ? *spare : NULL,
	};
	apply_on_undo(apply->store, &stamper->undo.undo);
}

void stamper_exchange_scope(struct stamper *stamper, struct space_apply *apply,
			    struct scope **scope)
{
	begin_change(stamper, apply, scope);
	*scope = atomic_exchange(&stamper->scope, *scope);
	atomic_fetch_add(&stamper->scope_changes, 1);
	if (stamper->before || stamper->is_before_unknown)
		return;
	stamper->before = *scope;
	*scope = NULL;
}

void stamper_end_before(struct stamper *stamper, struct space_apply *apply, struct scope **scope)
{
	begin_change(stamper, apply, scope);
	*scope = stamper->before;
	stamper->before = NULL;
}

enum err stamper_become(struct stamper *stamper, struct space_apply *apply,
			const struct identity *identity)
{
	struct identity *next = &stamper->identities[stamper->identity == stamper->identities];

	begin_change(stamper, apply, NULL);
	*next = *identity;
	stamper->identity = next;
	stamper->has_identity = true;
	stamper->reserved_end = 0; /* the watermark names the new one before the next row */
	return atomic_exchange(&stamper->doubt_from, 0)
		       ? space_delete_state(apply, record_named("doubt"))
		       : ERR_OK;
}

/* --- rows ------------------------------------------------------------------------------------- */

/* A new ceiling forces a commit, so it should last as long as the store defers heartbeats.  After
 * a restart, stamps continue at the stored ceiling.  This time is therefore added to the wall clock
 * instead of the last stamp, or each quick restart would move the stamps 30 s further ahead. */
#define DEFERRED_CEILING_MS 30000

enum err stamper_stamp(struct stamper *stamper, struct space_apply *apply, hlc_stamp *ret_stamp)
{
	int64_t wall_ms = ledger_wall_ms(&stamper->config);
	int64_t doubt_from = stamper->doubt_from, ceiling_ms;
	enum err e =
		doubt_from ? record_put_number(apply, record_named("doubt"), doubt_from) : ERR_OK;

	if (e)
		return e;
	while (!hlc_next(&stamper->hlc, wall_ms, ret_stamp)) {
		ceiling_ms = hlc_ceiling_wanted(&stamper->hlc, wall_ms);
		if (stamper->defers && ceiling_ms < wall_ms + DEFERRED_CEILING_MS)
			ceiling_ms = wall_ms + DEFERRED_CEILING_MS;
		e = record_put_number(apply, record_named("stamp"), ceiling_ms);
		if (e)
			return e;
		/* Should the op fail after this, the ceiling is not on the disk, and a restart
		 * may give a stamp again: that decides a tie otherwise, and nothing else. */
		hlc_ceiling_stored(&stamper->hlc, ceiling_ms);
	}
	return ERR_OK;
}

enum err stamper_reserve(struct stamper *stamper, int64_t revision)
{
	const struct ledger_config *config = &stamper->config;
	struct watermark watermark = {
		.self = identity_self(stamper->identity),
		.from = revision,
		.end = revision + WATERMARK_LEASE_REVISIONS,
		.disk_bytes = config->disk.size,
	};
	struct buffer buffer = BUFFER_INIT(WATERMARK_BYTES_MAX);
	enum err e;

	if ((revision >= stamper->reserved_from && revision < stamper->reserved_end) ||
	    stamper->doubt_from)
		return ERR_OK;
	if (config->disk.size)
		memcpy(watermark.disk, config->disk.data, config->disk.size);
	e = watermark_encode(&watermark, &buffer)
		    ? config->watermark_write(config->context, buffer_bytes(&buffer))
		    : fault(ERR_NOMEM, "the watermark");
	buffer_fini(&buffer);
	if (e)
		return e;
	stamper->reserved_from = watermark.from;
	stamper->reserved_end = watermark.end;
	return ERR_OK;
}

/* Who reads both ends of the gap while they change sees that by the end. A revision that is no
 * higher comes again: the group that had it was taken back, and this row may lie in the gap
 * before it. */
static void note_row(struct stamper *stamper, int64_t revision)
{
	int64_t before = atomic_load(&stamper->newest);

	if (revision <= before)
		atomic_store(&stamper->gap_end, 0);
	if (revision - before >= GAP_REVISIONS_MIN) {
		atomic_store(&stamper->gap_end, 0);
		atomic_store(&stamper->gap_begin, before);
		atomic_store(&stamper->gap_end, revision);
	}
	atomic_store(&stamper->newest, revision);
}

int64_t stamper_next(const struct stamper *stamper, int64_t after)
{
	int64_t begin, end;

	if (atomic_load(&stamper->newest) <= after)
		return INT64_MAX;
	end = atomic_load(&stamper->gap_end);
	begin = atomic_load(&stamper->gap_begin);
	return begin <= after && after < end && atomic_load(&stamper->gap_end) == end ? end
										      : after + 1;
}

enum err stamper_row(struct stamper *stamper, struct row_meta *row, int64_t revision,
		     struct bytes key, struct bytes value, struct arena *arena,
		     struct bytes *ret_meta)
{
	note_row(stamper, revision);
	if (bytes_equal(stamper->definition.key, key))
		definition_forget(&stamper->definition);
	stamper->tag = row_tag_next(stamper->tag, revision, key, value);
	row->tag = stamper->tag;
	return row_meta_encode(row, arena, ret_meta);
}

void stamper_note_all(struct stamper *stamper, int64_t revision)
{
	for (int group = 0; group < GROUPS; group++)
		atomic_store(&stamper->written[group], revision);
	atomic_store(&stamper->gap_end, 0);
	atomic_store(&stamper->newest, revision);
}

void stamper_succeed(struct stamper *former, struct stamper *next)
{
	if (former->hlc.ceiling_ms >= next->hlc.ceiling_ms) /* else another server wrote since */
		next->hlc = former->hlc;
	next->reserved_from = former->reserved_from;
	next->reserved_end = former->reserved_end;
	next->doubt_from = atomic_load(&former->doubt_from);
	next->has_held |= former->has_held;
	next->staged |= former->staged;
	if (atomic_load(&former->has_unread))
		atomic_store(&next->has_unread, true);
	if (former->journal_number > next->journal_number)
		next->journal_number = former->journal_number;
	atomic_store(&next->journal_bytes, atomic_load(&former->journal_bytes));
	atomic_store(&former->is_attached, false); /* last: then it may be freed */
}

/* --- life ------------------------------------------------------------------------------------ */

enum err stamper_new(const struct ledger_config *config, struct stamper **ret_stamper)
{
	struct stamper *stamper = calloc(1, sizeof(*stamper));
	struct scope *scope;
	enum err e;

	if (!stamper)
		return fault(ERR_NOMEM, "the stamper");
	stamper->config = *config;
	stamper->identity = stamper->identities;
	stamper->space = space_of(config);
	e = space_is_sound(&stamper->space) ? scope_new(config, NULL, 0, &scope) : ERR_MALFORMED;
	if (e) {
		free(stamper);
		return e;
	}
	arena_init(&stamper->arena, KEY_ARENA_BYTES);
	stamper->scope = scope;
	*ret_stamper = stamper;
	return ERR_OK;
}

void stamper_free(struct stamper *stamper)
{
	if (!stamper)
		return;
	assert(!stamper->is_attached);
	scope_free(stamper->scope);
	scope_free(stamper->before);
	definition_forget(&stamper->definition);
	arena_fini(&stamper->arena);
	free(stamper);
}
