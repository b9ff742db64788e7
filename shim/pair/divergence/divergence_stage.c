/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/divergence/divergence_stage.h"

#include "api/reader.h"
#include "shim/base/log.h"
#include "shim/pair/divergence/change_record.h"
#include "shim/pair/divergence/journal_copy.h"
#include "shim/pair/divergence/lease_merge.h"
#include "shim/pair/mistakes.h"
#include "shim/store/apply_lease.h"
#include "shim/store/client_wait.h"
#include "shim/store/merge_span.h"
#include "shim/store/wait_mark.h"

#include <sys/param.h>

#define ALL "pair/merge"
#define STAGED ALL "/staged"
#define DONE ALL "/done"
#define KEPT "-kept" /* Release 0.7.0 does not reveal these records, and would serve them. */
#define STAGED_BYTES_FIELD 15 /* of PairMergeBatch */
#define CLEAN_RECORDS 1000
#define CHANGE_EXTRA_BYTES 256 /* what a row and its event need besides the key and the value */
#define UNREADABLE "cannot decode a staged change of the other member"
#ifndef DIVERGENCE_REVEAL_BYTES
#define DIVERGENCE_REVEAL_BYTES (16 * MIB) /* in one commit */
#endif

/* --- records ---------------------------------------------------------------------------------- */

/* The caller frees the result of this function and the next.  It is NULL without a record. */
static enum err get_header(struct apply *apply, Kedge__Stream__PairMergeBatch **ret_header)
{
	struct bytes value;
	bool found = false;
	enum err e = apply_get_state(apply, STAGED_MERGE_RECORD, &found, &value);

	*ret_header = found ? kedge__stream__pair_merge_batch__unpack(NULL, value.size, value.data)
			    : NULL;
	return found && !*ret_header ? fault(ERR_DAMAGED, UNREADABLE) : e;
}

static enum err get_change(struct apply *apply, struct bytes name,
			   Kedge__Stream__PairChange **ret_change)
{
	struct bytes value;
	bool found = false;
	enum err e = apply_get_state(apply, name, &found, &value);

	*ret_change =
		found ? kedge__stream__pair_change__unpack(NULL, value.size, value.data) : NULL;
	return found && !*ret_change ? fault(ERR_DAMAGED, UNREADABLE) : e;
}

static struct bytes done_name_of(const Kedge__Stream__PairChange *change,
				 uint8_t room[DIVERGENCE_NAME_BYTES])
{
	return change_record_name(change->is_kept ? DONE KEPT "/" : DONE "/", bytes_in(change->key),
				  room);
}

static int64_t size_of(const Kedge__Stream__PairChange *change)
{
	return (int64_t)(change->key.len + change->after.len + CHANGE_EXTRA_BYTES);
}

enum err divergence_stage_bytes(struct store_reader *reader, int64_t *ret_bytes)
{
	struct bytes value;
	struct arena arena;
	bool found;
	enum err e;

	arena_init(&arena, 2 * STATE_VALUE_BYTES_MAX);
	e = store_state_get(reader, STAGED_MERGE_RECORD, &arena, &found, &value);
	if (!e)
		*ret_bytes =
			found ? (int64_t)reader_find(value, STAGED_BYTES_FIELD, FIELD_VARINT).value
			      : 0;
	arena_fini(&arena);
	return e;
}

/* The header goes last, so no record of a key exists without it. */
enum err divergence_stage_clean(struct apply *apply, bool *ret_has_more)
{
	Kedge__Stream__PairMergeBatch *header = NULL;
	int64_t deleted = 0;
	enum err e = apply_delete_states(apply, BYTES_LITERAL(ALL "/"), BYTES_LITERAL(ALL "0"),
					 CLEAN_RECORDS, &deleted);

	*ret_has_more = deleted == CLEAN_RECORDS;
	if (!e && !*ret_has_more)
		e = get_header(apply, &header);
	if (!header)
		return e;
	if (header->staged_bytes)
		log_warn(
			"pair: removed an incomplete copy of the other member's split-brain writes;"
			" they are only in that member's former database",
			LOG_INT("bytes", header->staged_bytes));
	kedge__stream__pair_merge_batch__free_unpacked(header, NULL);
	return apply_delete_state(apply, STAGED_MERGE_RECORD);
}

/* --- staging ---------------------------------------------------------------------------------- */

static enum err stage_change(struct apply *apply, const struct received_batch *received,
			     Kedge__Stream__PairChange change, int64_t *staged_bytes)
{
	uint8_t rooms[2][DIVERGENCE_NAME_BYTES];
	struct bytes name = change_record_name(change.is_kept ? STAGED KEPT "/" : STAGED "/",
					       bytes_in(change.key), rooms[0]);
	struct bytes done_name = done_name_of(&change, rooms[1]);
	Kedge__Stream__PairChange *staged, *done = NULL;
	struct arena arena;
	enum err e = get_change(apply, name, &staged);

	arena_init(&arena, STATE_VALUE_BYTES_MAX);
	if (!e && !staged && !has_mistake(TOLD_TWICE))
		e = get_change(apply, done_name, &done);
	if (staged) {
		change.was = staged->was;
		change.before = staged->before;
		change.before_meta = staged->before_meta;
		change.before_lease = staged->before_lease;
		*staged_bytes -= size_of(staged);
	} else if (done) {
		common_base_follow(done, &change);
		e = apply_delete_state(apply, done_name);
	} else if (!e && !change.is_kept) {
		e = common_base_find(received, apply, &arena, &change);
	}
	change.late = NULL;
	change.is_final = received->batch->is_final || received->batch->head;
	*staged_bytes += size_of(&change);
	if (!e)
		e = change_record_put(apply, name, &change.base);
	kedge__stream__pair_change__free_unpacked(staged ? staged : done, NULL);
	arena_fini(&arena);
	return e;
}

/* The sender gives up its database only if this member's history still has the revision at which it
 * confirmed a batch.  Without a new revision, a restore to before the batch would go unnoticed. */
static enum err take_revision(struct apply *apply)
{
	return apply_delete(apply, BYTES_LITERAL("\0" ALL), bytes_of(NULL, 0), false);
}

/* New leases are granted at once, because the sender reports them as common from now on. */
static enum err stage_batch(struct apply *apply, struct received_batch *received,
			    Kedge__Stream__PairMergeBatch *header)
{
	const Kedge__Stream__PairMergeBatch *batch = received->batch;
	struct ended_leases none = {0};
	enum err e = lease_merge_end(apply, &none, lease_merge_begin(apply, header, &none));

	if (!e)
		e = common_base_init(received, apply);
	for (size_t i = 0; i < batch->n_changes && !e; i++)
		e = stage_change(apply, received, *batch->changes[i], &header->staged_bytes);
	for (size_t i = 0; i < batch->n_kept && !e; i++)
		e = stage_change(apply, received, *batch->kept[i], &header->staged_bytes);
	common_base_fini(received);
	if (!e)
		e = journal_copy_write(apply, batch);
	if (!e && header->staged_bytes)
		e = change_record_put(apply, STAGED_MERGE_RECORD, &header->base);
	return e || !batch->n_changes ? e : take_revision(apply);
}

/* A follower refuses a row without a key, and the head is the base of this member's jump. */
static bool is_valid(const Kedge__Stream__PairMergeBatch *batch)
{
	for (size_t i = 0; i < batch->n_changes; i++)
		if (!batch->changes[i]->key.len)
			return false;
	for (size_t i = 0; i < batch->n_kept; i++)
		if (!batch->kept[i]->key.len || !batch->kept[i]->is_kept)
			return false;
	return batch->head <= REV_MAIN_MAX;
}

enum err divergence_stage_add(struct apply *apply, struct received_batch *received,
			      bool *ret_has_more)
{
	Kedge__Stream__PairMergeBatch header = KEDGE__STREAM__PAIR_MERGE_BATCH__INIT, *old;
	bool has_more_records;
	enum err e = is_valid(received->batch) ? get_header(apply, &old) : ERR_MALFORMED;

	if (e)
		return e;
	header.fork = received->batch->fork;
	header.sync_writes = received->batch->sync_writes;
	header.leases = received->batch->leases;
	header.n_leases = received->batch->n_leases;
	header.staged_bytes = old ? old->staged_bytes : 0;
	*ret_has_more = old && old->fork != header.fork;
	kedge__stream__pair_merge_batch__free_unpacked(old, NULL);
	return *ret_has_more ? divergence_stage_clean(apply, &has_more_records)
			     : stage_batch(apply, received, &header);
}

/* --- revealing -------------------------------------------------------------------------------- */

struct reveal_commit {
	struct apply *apply;
	struct pair_core *core;
	Kedge__Stream__PairMergeBatch *header;
	size_t bytes;
	bool is_full;
	enum err e;
};

static enum err merge_change(const struct reveal_commit *commit, Kedge__Stream__PairChange *change)
{
	const struct pair_hooks *hooks = &commit->core->hooks;
	Kedge__Stream__PairMergeBatch batch = *commit->header;
	struct pair_change taken = {
		.key = bytes_in(change->key),
		.was = change->was,
		.before = bytes_in(change->before),
		.is = change->is,
		.after = bytes_in(change->after),
		.lease = change->lease,
		.before_meta = bytes_in(change->before_meta),
		.after_meta = bytes_in(change->after_meta),
		.sync_writes = bytes_in(batch.sync_writes),
		.is_kept = change->is_kept,
	};
	struct ended_leases ended = {0};
	bool is_ignored = false;
	enum err e = ERR_OK;

	batch.changes = &change;
	batch.n_changes = 1;
	if (change->lease && !apply_has_lease(commit->apply, change->lease))
		e = lease_merge_begin(commit->apply, &batch, &ended);
	if (!e && !change->is_kept)
		e = lease_merge_judge(commit->apply, &batch, change, &taken, &is_ignored);
	if (!e && !is_ignored)
		e = hooks->merge(hooks->context, commit->apply, &taken);
	if (!e && change->is_kept) /* The journal's entries of a key need their own revision. */
		e = take_revision(commit->apply);
	e = lease_merge_end(commit->apply, &ended, e);
	return e ? e : apply_next_revision(commit->apply);
}

/* The local value counts too, because the writer keeps what it reads until the op ends. */
static enum err reveal_change(struct reveal_commit *commit, struct bytes name,
			      Kedge__Stream__PairChange *change)
{
	uint8_t room[DIVERGENCE_NAME_BYTES];
	struct apply_row here;
	enum err e = apply_get_or_lost(commit->apply, bytes_in(change->key), &here);

	if (e)
		return e;
	commit->bytes += MAX((size_t)size_of(change), here.kv.value.size + here.meta.size);
	e = merge_change(commit, change);
	if (!e && change->is_final)
		e = change_record_put(commit->apply, done_name_of(change, room), &change->base);
	return e ? e : apply_delete_state(commit->apply, name);
}

static bool visit_staged(void *context, struct bytes name, struct bytes value)
{
	struct reveal_commit *commit = context;
	Kedge__Stream__PairChange *change;

	commit->is_full = commit->bytes >= DIVERGENCE_REVEAL_BYTES;
	if (commit->is_full)
		return false;
	change = kedge__stream__pair_change__unpack(NULL, value.size, value.data);
	commit->e = change ? reveal_change(commit, name, change) : fault(ERR_DAMAGED, UNREADABLE);
	kedge__stream__pair_change__free_unpacked(change, NULL);
	return !commit->e;
}

/* The reader sees the previous commit, which is the last one that changed the staged records. */
static enum err reveal_some(struct reveal_commit *commit)
{
	struct store_reader *reader = NULL;
	enum err e = store_reader_new(commit->core->store, &reader);

	if (!e)
		e = store_state_scan(reader, BYTES_LITERAL(STAGED KEPT), BYTES_LITERAL(STAGED "0"),
				     visit_staged, commit);
	store_reader_free(reader);
	if (!e)
		e = commit->e;
	if (e || commit->is_full)
		return e;
	commit->header->staged_bytes = 0;
	e = change_record_put(commit->apply, STAGED_MERGE_RECORD, &commit->header->base);
	if (!e)
		e = apply_delete_state(commit->apply, LAST_BATCH_NAME);
	return e ? e : merge_span_record(commit->apply);
}

/* A wait that begins and ends in the same commit is never published. */
enum err divergence_stage_reveal(struct apply *apply, struct pair_core *core, bool *ret_has_more)
{
	struct reveal_commit commit = {.apply = apply, .core = core};
	enum err e = get_header(apply, &commit.header);

	if (commit.header) {
		e = client_wait_begin(apply, CLIENT_WAIT_SPLIT_BRAIN);
		if (!e)
			e = reveal_some(&commit);
	}
	kedge__stream__pair_merge_batch__free_unpacked(commit.header, NULL);
	*ret_has_more = commit.is_full;
	if (e || (commit.is_full && !has_mistake(REVEAL_PIECES)))
		return e;
	return client_wait_end(apply, CLIENT_WAIT_SPLIT_BRAIN);
}
