/* SPDX-License-Identifier: Apache-2.0 */
/* pipeline.c - sends the parts of a group to etcd concurrently, because each sequential transaction
 * would take several milliseconds.  Each part is consistent by itself
 * (sync/core/engine/window/parts.h).
 *
 * First the head is replaced by one with the number of the whole group, so that no revision is
 * reused if this hub stops halfway.  Then the parts are sent.  Each part compares that head without
 * changing it, and creates its own clock step, by which a resent part is recognized.  The remainder
 * of the group replaces the head again.
 *
 * These writes cannot be rolled back.  If an apiserver wrote one of the keys first, etcd has the
 * other parts, and the store cannot commit them without the failed part.  The hub then reloads the
 * site. */
#include "sync/mirror/commit.h"

#include "shim/store/sync.h"
#include "sync/core/ledger/records.h"

#include <assert.h>
#include <stdlib.h>

#define PIPELINE_MAX 128 /* concurrent transactions; a window has no more parts */

/* --- parts ------------------------------------------------------------------------------------ */

/* Returns whether the record is a clock step, and up to which revision. */
static bool is_step(const struct mirror *mirror, const struct group_state *state,
		    int64_t *ret_revision)
{
	size_t prefix = strlen(mirror->records);
	struct bytes tail = bytes_of(state->name.data + prefix, state->name.size - prefix);

	if (state->is_deleted || !record_step_revision(tail, ret_revision))
		return false;
	for (int group = 0; group < GROUPS; group++) {
		struct record_name name = record_step((enum group)group, *ret_revision);

		if (bytes_equal(tail, record_bytes(&name)))
			return true;
	}
	return false;
}

struct record_writer {
	struct bytes name;
	size_t part;
};

static int compare_owned(const void *a, const void *b)
{
	return bytes_compare(((const struct record_writer *)a)->name,
			     ((const struct record_writer *)b)->name);
}

/* If several parts write one record, the last write must win, so those parts must keep their
 * order. */
static enum err find_shared(const struct store_group *group, struct group_part *parts, size_t count,
			    struct arena *arena)
{
	struct record_writer *all = arena_calloc(arena, group->state_count + 1, sizeof(*all));
	size_t filled = 0;

	if (!all)
		return fault(ERR_NOMEM, "%zu records", group->state_count);
	for (size_t i = 0; i < count; i++)
		for (size_t j = parts[i].state; j < parts[i].state_end; j++)
			all[filled++] = (struct record_writer){group->states[j].name, i};
	qsort(all, filled, sizeof(*all), compare_owned);
	for (size_t i = 1; i < filled; i++)
		if (all[i].part != all[i - 1].part && bytes_equal(all[i].name, all[i - 1].name))
			parts[all[i].part].is_sequential = parts[all[i - 1].part].is_sequential =
				true;
	return ERR_OK;
}

/* Whether the part replaces an object.  Watchers must see the old object's delete first. */
static bool has_successor(const struct store_group *group, const struct group_part *part)
{
	struct log_row row, later;

	for (size_t i = part->row; i < part->row_end; i++) {
		group->row(group, i, &row);
		for (size_t j = i + 1; row.tombstone && !row.invisible && j < part->row_end; j++) {
			group->row(group, j, &later);
			if (!later.invisible && !later.tombstone && bytes_equal(row.key, later.key))
				return true;
		}
	}
	return false;
}

/* Marks the parts that must be committed in sequence. */
static enum err find_sequential(const struct store_group *group, struct group_part *parts,
				size_t count, struct arena *arena)
{
	for (size_t i = 0; i < count; i++)
		parts[i].is_sequential = i + 1 == count || has_successor(group, &parts[i]);
	return find_shared(group, parts, count, arena);
}

static size_t rows_until(const struct store_group *group, size_t from, int64_t revision)
{
	struct log_row row;

	for (; from < group->row_count; from++) {
		group->row(group, from, &row);
		if (row.revision > revision)
			break;
	}
	return from;
}

enum err pipeline_split(const struct mirror *mirror, const struct store_group *group,
			struct arena *arena, struct group_part **ret_parts, size_t *ret_count)
{
	struct group_part *parts = arena_calloc(arena, group->state_count + 1, sizeof(*parts));
	int64_t reached = group->before, revision;
	size_t count = 0;

	if (!parts)
		return fault(ERR_NOMEM, "parts of a group");
	for (size_t i = 0; i < group->state_count; i++) {
		if (!is_step(mirror, &group->states[i], &revision) || revision <= group->before)
			continue;
		/* A step without rows of its own belongs to the previous part. */
		count += revision > reached;
		reached = revision;
		parts[count - 1].state_end = i + 1;
		parts[count - 1].row_end = rows_until(group, 0, revision);
	}
	count += !count;
	parts[count - 1].row_end = group->row_count;
	parts[count - 1].state_end = group->state_count;
	for (size_t i = 1; i < count; i++) {
		parts[i].row = parts[i - 1].row_end;
		parts[i].state = parts[i - 1].state_end;
	}
	*ret_parts = parts;
	*ret_count = count;
	return count > 1 ? find_sequential(group, parts, count, arena) : ERR_OK;
}

/* --- concurrent transactions ------------------------------------------------------------------ */

struct txn_pipeline {
	struct mirror *mirror;
	struct mirror_commit commits[PIPELINE_MAX];
	struct etcd_txn txns[PIPELINE_MAX];
	size_t count;
	char head[LAYOUT_HEAD_BYTES + 1];
	enum err e; /* the worst result so far */
};

#define HEAD 0
#define STEP 1

static enum err add_conditions(struct txn_pipeline *pipeline, struct mirror_commit *commit)
{
	struct bytes step = commit->group->states[commit->part.state_end - 1].name;
	enum err e = content_record_name(commit, step, &step);

	commit->conditions[commit->condition_count++] =
		commit_head_holds(pipeline->mirror, pipeline->head);
	content_condition(commit, step, 0);
	return e;
}

static enum err add_part(struct txn_pipeline *pipeline, const struct store_group *group,
			 const struct group_part *part)
{
	struct mirror_commit *commit = &pipeline->commits[pipeline->count];
	enum err e;

	assert(pipeline->count < PIPELINE_MAX && !part->is_sequential);
	assert(part->state < part->state_end); /* It ends with its clock step. */
	*commit = (struct mirror_commit){.mirror = pipeline->mirror, .group = group, .part = *part};
	arena_init(&commit->arena, CALL_ARENA_BYTES_MAX);
	e = content_gather(commit);
	if (!e)
		e = overflow_send(commit);
	if (!e)
		e = content_begin(commit);
	if (!e)
		e = add_conditions(pipeline, commit);
	if (!e)
		e = content_add(commit);
	pipeline->txns[pipeline->count++] = (struct etcd_txn){
		commit->conditions, commit->condition_count, commit->puts,
		commit->put_count,  commit->deletes,	     commit->delete_count};
	return e;
}

/* A part that etcd does not answer, or refuses until an operator acts, is sent again. */
static enum err refused(struct mirror *mirror, enum status status)
{
	enum err e = commit_refused(mirror, status);

	return e == ERR_NO_SPACE || e == ERR_AUTH_DENIED ? ERR_AGAIN : e;
}

static void on_answer(void *context, size_t index, enum status status,
		      const struct etcd_txn_answer *answer)
{
	struct txn_pipeline *pipeline = context;
	struct mirror *mirror = pipeline->mirror;
	enum err e = ERR_OK;

	if (status != STATUS_OK)
		e = refused(mirror, status);
	else if (answer->is_done)
		e = content_note(&pipeline->commits[index], answer->revision);
	else if (answer->found[STEP].mod_revision) /* an earlier attempt had succeeded */
		e = content_note(&pipeline->commits[index], answer->found[STEP].mod_revision);
	else if (!bytes_equal(answer->found[HEAD].value, bytes_of_string(pipeline->head)))
		e = mirror_lose(mirror, TAKEN_OVER);
	else
		e = ERR_OVERTAKEN;
	if (e && (!pipeline->e || pipeline->e == ERR_AGAIN))
		pipeline->e = e;
}

static enum err send_batch(struct txn_pipeline *pipeline, const struct store_group *group,
			   const struct group_part *parts, size_t count)
{
	struct mirror *mirror = pipeline->mirror;
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < count; i++)
		if (!parts[i].is_sequential)
			e = add_part(pipeline, group, &parts[i]);
	for (size_t i = 0; !e && i < pipeline->count; i++)
		commit_check(mirror, &pipeline->txns[i]);
	if (!e)
		etcd_txns(mirror->client, pipeline->txns, pipeline->count,
			  (struct etcd_txns_handler){on_answer, pipeline}, mirror->problem);
	for (size_t i = 0; i < pipeline->count; i++)
		arena_fini(&pipeline->commits[i].arena);
	return e ? e : pipeline->e;
}

static enum err send_parts(struct mirror *mirror, const struct store_group *group,
			   const struct group_part *parts, size_t count)
{
	struct txn_pipeline *pipeline = malloc(sizeof(*pipeline));
	enum err e = pipeline ? ERR_OK : fault(ERR_NOMEM, "the parts of a group");

	/* The head already covers the group, so that no revision is reused after a crash. */
	assert(mirror->progress.is_reserved && mirror->head.number >= group->head);
	for (size_t i = 0; !e && i < count; i += PIPELINE_MAX) {
		size_t left = count - i;

		pipeline->mirror = mirror;
		pipeline->count = 0;
		pipeline->e = ERR_OK;
		e = send_batch(pipeline, group, parts + i,
			       left < PIPELINE_MAX ? left : PIPELINE_MAX);
	}
	free(pipeline);
	return e;
}

/* --- the group -------------------------------------------------------------------------------- */

/* An upper bound, without keys.  The record of a row repeats the value that clients see. */
static enum err row_bytes(const struct mirror *mirror, const struct store_group *group,
			  size_t index, size_t *ret_bytes)
{
	struct apply_row shown = {.live = false};
	struct log_row row;
	struct arena arena;
	enum err e = ERR_OK;

	group->row(group, index, &row);
	arena_init(&arena, CALL_ARENA_BYTES_MAX);
	if (row.invisible)
		e = store_key_at(mirror->reader, row.key, group->before, &arena, &shown);
	arena_fini(&arena);
	if (!e)
		*ret_bytes = 2 * row.value.size + row.meta.size + shown.kv.value.size;
	return e;
}

/* If etcd refuses a part of a pipelined group, the hub reloads the site, which then sends the same
 * window again.  So a group with a large part is refused before anything is written, and the engine
 * fetches its keys one by one. */
static enum err check_size(const struct mirror *mirror, const struct store_group *group,
			   const struct group_part *part)
{
	size_t bytes = 0, ops = OWN_OPS + 2 * (part->row_end - part->row);

	for (size_t i = part->state; i < part->state_end; i++) {
		bytes += group->states[i].value.size;
		ops += !group->states[i].is_deleted;
	}
	for (size_t i = part->row; i < part->row_end; i++) {
		size_t more = 0;
		enum err e = row_bytes(mirror, group, i, &more);

		if (e)
			return e;
		bytes += more;
	}
	return bytes > PIECE_BYTES_MAX || ops > TXN_OPS_MAX ? ERR_REQUEST_TOO_LARGE : ERR_OK;
}

/* A retry skips the steps that are already done. */
static enum err continue_group(struct mirror *mirror, const struct store_group *group,
			       const struct group_part *parts, size_t count)
{
	const struct group_part nothing = {.row = 0};
	struct pipeline_progress *progress = &mirror->progress;
	enum err e = ERR_OK;

	assert(count > 1 && parts[count - 1].is_sequential);
	assert(!progress->passed || progress->are_parts_sent);
	for (size_t i = 0; !e && !progress->is_reserved && i < count; i++)
		e = check_size(mirror, group, &parts[i]);
	if (!e && !progress->is_reserved)
		e = commit_part(mirror, group, &nothing);
	if (e)
		return e;
	progress->is_reserved = true;
	if (!progress->are_parts_sent)
		e = send_parts(mirror, group, parts, count);
	if (e)
		return e;
	mirror->is_in_doubt = progress->are_parts_sent && mirror->is_in_doubt;
	progress->are_parts_sent = true;
	for (size_t i = 0; !e && i < count; i++) {
		if (i < progress->passed || !parts[i].is_sequential)
			continue;
		e = commit_part(mirror, group, &parts[i]);
		progress->passed = e ? progress->passed : i + 1;
	}
	return e;
}

enum err pipeline_run(struct mirror *mirror, const struct store_group *group,
		      const struct group_part *parts, size_t count)
{
	enum err e = continue_group(mirror, group, parts, count);
	bool is_begun = mirror->progress.is_reserved;

	if (e == ERR_AGAIN) {
		mirror->is_in_doubt = true;
		return e;
	}
	mirror->progress = (struct pipeline_progress){.passed = 0};
	if (!e || !is_begun || mirror->is_lost)
		return e;
	return mirror_lose(mirror,
			   e == ERR_OVERTAKEN
				   ? "an apiserver changed an object while the hub was writing a "
				     "batch that contains it. The hub reloads the site"
				   : err_text(e));
}
