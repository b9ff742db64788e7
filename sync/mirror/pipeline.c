/* SPDX-License-Identifier: Apache-2.0 */
/* flight.c - a group of many parts, each of which is true by itself (sync/engine/parts.h), is on
 * its way to the etcd all at once, where one after the other would take some milliseconds each.
 *
 * First the head is replaced by one with the number of the whole group, so that no revision is used
 * twice should this hub end in between.  Then the parts fly: each compares that head and leaves it;
 * each puts its step of the clock, which was not there, so that one that is sent again is known.
 * The rest of the group replaces the head once more.
 *
 * Nothing of it can be taken back.  Where an apiserver wrote a key first the others are there, and
 * the store cannot have them without it: then the site is read anew. */
#include "sync/mirror/commit.h"

#include "shim/store/sync.h"
#include "sync/ledger/records.h"

#include <stdlib.h>

#define FLIGHT_MAX 128 /* at a time; a window has no more */

/* --- parts ------------------------------------------------------------------------------------ */

/* Of a record: whether it is a step of the clock, and up to which revision. */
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

struct owned {
	struct bytes name;
	size_t part;
};

static int compare_owned(const void *a, const void *b)
{
	return bytes_compare(((const struct owned *)a)->name, ((const struct owned *)b)->name);
}

/* Of a record that several parts write the last one counts, so they must keep their order. */
static enum err find_shared(const struct store_group *group, struct part *parts, size_t count,
			    struct arena *arena)
{
	struct owned *all = arena_calloc(arena, group->state_count + 1, sizeof(*all));
	size_t filled = 0;

	if (!all)
		return fault(ERR_NOMEM, "%zu records", group->state_count);
	for (size_t i = 0; i < count; i++)
		for (size_t j = parts[i].state; j < parts[i].state_end; j++)
			all[filled++] = (struct owned){group->states[j].name, i};
	qsort(all, filled, sizeof(*all), compare_owned);
	for (size_t i = 1; i < filled; i++)
		if (all[i].part != all[i - 1].part && bytes_equal(all[i].name, all[i - 1].name))
			parts[all[i].part].is_alone = parts[all[i - 1].part].is_alone = true;
	return ERR_OK;
}

/* Watchers must see the old object of a name go, before another one comes in its place. */
static bool has_successor(const struct store_group *group, const struct part *part)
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

/* Which have their turn in the chain. */
static enum err find_alone(const struct store_group *group, struct part *parts, size_t count,
			   struct arena *arena)
{
	for (size_t i = 0; i < count; i++)
		parts[i].is_alone = i + 1 == count || has_successor(group, &parts[i]);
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

enum err flight_cut(const struct mirror *mirror, const struct store_group *group,
		    struct arena *arena, struct part **ret_parts, size_t *ret_count)
{
	struct part *parts = arena_calloc(arena, group->state_count + 1, sizeof(*parts));
	int64_t reached = group->before, revision;
	size_t count = 0;

	if (!parts)
		return fault(ERR_NOMEM, "parts of a group");
	for (size_t i = 0; i < group->state_count; i++) {
		if (!is_step(mirror, &group->states[i], &revision) || revision <= group->before)
			continue;
		/* One without rows of its own belongs to the one before it. */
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
	return count > 1 ? find_alone(group, parts, count, arena) : ERR_OK;
}

/* --- the flight ------------------------------------------------------------------------------- */

struct flight {
	struct mirror *mirror;
	struct commit commits[FLIGHT_MAX];
	struct etcd_txn txns[FLIGHT_MAX];
	size_t count;
	char head[PLACE_HEAD_BYTES + 1];
	enum err e; /* the worst of them */
};

#define HEAD 0
#define STEP 1

static enum err add_conditions(struct flight *flight, struct commit *commit)
{
	struct bytes step = commit->group->states[commit->part.state_end - 1].name;
	enum err e = content_record_name(commit, step, &step);

	commit->conditions[commit->condition_count++] =
		commit_head_holds(flight->mirror, flight->head);
	content_condition(commit, step, 0);
	return e;
}

static enum err board(struct flight *flight, const struct store_group *group,
		      const struct part *part)
{
	struct commit *commit = &flight->commits[flight->count];
	enum err e;

	*commit = (struct commit){.mirror = flight->mirror, .group = group, .part = *part};
	arena_init(&commit->arena, CALL_ARENA_BYTES_MAX);
	e = content_gather(commit);
	if (!e)
		e = ahead_send(commit);
	if (!e)
		e = content_begin(commit);
	if (!e)
		e = add_conditions(flight, commit);
	if (!e)
		e = content_add(commit);
	flight->txns[flight->count++] = (struct etcd_txn){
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
	struct flight *flight = context;
	struct mirror *mirror = flight->mirror;
	enum err e = ERR_OK;

	if (status != STATUS_OK)
		e = refused(mirror, status);
	else if (answer->is_done)
		e = content_note(&flight->commits[index], answer->revision);
	else if (answer->found[STEP].mod_revision) /* it had arrived */
		e = content_note(&flight->commits[index], answer->found[STEP].mod_revision);
	else if (!bytes_equal(answer->found[HEAD].value, bytes_of_string(flight->head)))
		e = mirror_lose(mirror, TAKEN_OVER);
	else
		e = ERR_OVERTAKEN;
	if (e && (!flight->e || flight->e == ERR_AGAIN))
		flight->e = e;
}

static enum err fly(struct flight *flight, const struct store_group *group,
		    const struct part *parts, size_t count)
{
	struct mirror *mirror = flight->mirror;
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < count; i++)
		if (!parts[i].is_alone)
			e = board(flight, group, &parts[i]);
	if (!e)
		etcd_txns(mirror->client, flight->txns, flight->count, on_answer, flight,
			  mirror->problem);
	for (size_t i = 0; i < flight->count; i++)
		arena_fini(&flight->commits[i].arena);
	return e ? e : flight->e;
}

static enum err fly_all(struct mirror *mirror, const struct store_group *group,
			const struct part *parts, size_t count)
{
	struct flight *flight = malloc(sizeof(*flight));
	enum err e = flight ? ERR_OK : fault(ERR_NOMEM, "the parts of a group");

	for (size_t i = 0; !e && i < count; i += FLIGHT_MAX) {
		size_t left = count - i;

		flight->mirror = mirror;
		flight->count = 0;
		flight->e = ERR_OK;
		e = fly(flight, group, parts + i, left < FLIGHT_MAX ? left : FLIGHT_MAX);
	}
	free(flight);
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

/* A part that etcd refuses in mid-flight makes the hub reload the site, which then sends the same
 * window again.  So a group with a large part is refused before anything is written, and the engine
 * fetches its keys one by one. */
static enum err check_size(const struct mirror *mirror, const struct store_group *group,
			   const struct part *part)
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

/* What is done already stays done when the question comes again. */
static enum err go_on(struct mirror *mirror, const struct store_group *group,
		      const struct part *parts, size_t count)
{
	const struct part nothing = {.row = 0};
	struct progress *progress = &mirror->progress;
	enum err e = ERR_OK;

	for (size_t i = 0; !e && !progress->is_reserved && i < count; i++)
		e = check_size(mirror, group, &parts[i]);
	if (!e && !progress->is_reserved)
		e = commit_part(mirror, group, &nothing);
	if (e)
		return e;
	progress->is_reserved = true;
	if (!progress->has_flown)
		e = fly_all(mirror, group, parts, count);
	if (e)
		return e;
	mirror->is_asked = progress->has_flown && mirror->is_asked;
	progress->has_flown = true;
	for (size_t i = 0; !e && i < count; i++) {
		if (i < progress->passed || !parts[i].is_alone)
			continue;
		e = commit_part(mirror, group, &parts[i]);
		progress->passed = e ? progress->passed : i + 1;
	}
	return e;
}

enum err flight_run(struct mirror *mirror, const struct store_group *group,
		    const struct part *parts, size_t count)
{
	enum err e = go_on(mirror, group, parts, count);
	bool is_begun = mirror->progress.is_reserved;

	if (e == ERR_AGAIN) {
		mirror->is_asked = true;
		return e;
	}
	mirror->progress = (struct progress){.passed = 0};
	if (!e || !is_begun || mirror->is_lost)
		return e;
	return mirror_lose(mirror,
			   e == ERR_OVERTAKEN
				   ? "an apiserver changed an object while the hub was writing a "
				     "batch that contains it. The hub reloads the site"
				   : err_text(e));
}
