/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/incarnation/proofs.h"

#include <stdlib.h>

#define PROOFS_BYTES_MAX ((size_t)PROOFS_MAX * (10 + CHAIN_BYTES))

struct proof_list {
	struct chain_point *points;
	size_t count;
};

bool proofs_next(struct wire *proofs, struct chain_point *ret_proof)
{
	struct chain_point proof = {0};
	struct bytes tag;

	if (!wire_left(proofs) || !revision_take(proofs, &proof.revision) ||
	    !wire_take_fixed(proofs, CHAIN_BYTES, &tag))
		return false;
	memcpy(&proof.hash, tag.data, CHAIN_BYTES);
	*ret_proof = proof;
	return true;
}

static int compare_revisions(const void *left, const void *right)
{
	const struct chain_point *a = left, *b = right;

	return (a->revision > b->revision) - (a->revision < b->revision);
}

/* Removes every second proof, beginning with the oldest, until the list fits. */
static void thin_out(struct proof_list *list)
{
	while (list->count > PROOFS_MAX) {
		size_t excess = list->count - PROOFS_MAX, kept = 0;

		for (size_t i = 0; i < list->count; i++)
			if (i % 2 || i / 2 >= excess)
				list->points[kept++] = list->points[i];
		list->count = kept;
	}
}

static enum err encode(struct proof_list *list, struct arena *arena, struct bytes *ret_proofs)
{
	struct buffer buffer = BUFFER_INIT(PROOFS_BYTES_MAX);
	bool fits = true;

	qsort(list->points, list->count, sizeof(*list->points), compare_revisions);
	thin_out(list);
	for (size_t i = 0; fits && i < list->count; i++)
		if (!i || list->points[i].revision != list->points[i - 1].revision)
			fits = wire_put_number(&buffer, (uint64_t)list->points[i].revision) &&
			       buffer_append(&buffer, bytes_of(&list->points[i].hash, CHAIN_BYTES));
	fits = fits && arena_copy(arena, buffer_bytes(&buffer), ret_proofs);
	buffer_fini(&buffer);
	return fits ? ERR_OK : fault(ERR_NOMEM, "%zu proofs", list->count);
}

/* --- the sender ------------------------------------------------------------------------------- */

/* The heartbeats of a link that often breaks would displace all other proofs.  A row up to the
 * base of the clock may have been renamed, and must not vouch for its former dot. */
static bool needs_proof(const struct cutting *cutting, const struct touched_key *touched)
{
	return touched->first_write > cutting->engine->clock.groups[GROUP_CORE].base_revision &&
	       touched->first_write <= cutting->peer->backlog_end &&
	       !rules_find(cutting->engine->stamper->scope->view.rules, touched->key)->coalesce_s;
}

enum err proofs_attach(struct cutting *cutting)
{
	const struct touched_keys *keys = &cutting->touched;
	struct proof_list list = {0};

	if (cutting->group != GROUP_CORE || cutting->from >= cutting->peer->backlog_end)
		return ERR_OK;
	list.points = arena_calloc(&cutting->arena, 2 * keys->count + 1, sizeof(*list.points));
	if (!list.points)
		return fault(ERR_NOMEM, "the proofs of %zu keys", keys->count);
	for (size_t i = 0; i < keys->count; i++) {
		const struct touched_key *key = keys->keys[i];

		if (!needs_proof(cutting, key))
			continue;
		list.points[list.count++] = (struct chain_point){key->revision, key->tag, 0};
		if (key->first_write != key->revision)
			list.points[list.count++] =
				(struct chain_point){key->first_write, key->first_tag, 0};
	}
	return list.count ? encode(&list, &cutting->arena, &cutting->window.proofs) : ERR_OK;
}

/* --- the receiver ----------------------------------------------------------------------------- */

struct proofs_job {
	struct job job;
	struct site sender;
	struct bytes proofs;
};

static void decode(struct bytes proofs, struct proof_list *list)
{
	struct wire wire = wire_of(proofs);

	for (size_t i = 0; i < PROOFS_MAX && proofs_next(&wire, &list->points[list->count]); i++)
		list->count++;
}

static enum err run_store(struct job *base, struct space_apply *apply)
{
	const struct proofs_job *job = container_of(base, struct proofs_job, job);
	struct proof_list list = {
		.points = arena_calloc(&base->arena, (size_t)2 * PROOFS_MAX, sizeof(*list.points))};
	struct bytes stored;
	bool found;
	enum err e;

	if (!list.points)
		return fault(ERR_NOMEM, "the proofs of a peer");
	e = space_get_state(apply, record_proofs(&job->sender), &found, &stored);
	if (e)
		return e;
	if (found)
		decode(stored, &list);
	decode(job->proofs, &list);
	e = encode(&list, &base->arena, &stored);
	return e ? e : space_set_state(apply, record_proofs(&job->sender), stored);
}

void proofs_store(struct engine *engine, const struct site *sender, struct bytes proofs)
{
	static const struct job_steps steps = {.run = run_store};
	struct proofs_job *job;

	if (!proofs.size || proofs.size > PROOFS_BYTES_MAX)
		return;
	job = job_new(engine, &steps, sizeof(*job));
	if (!job)
		return;
	job->sender = *sender;
	if (arena_copy(&job->job.arena, proofs, &job->proofs))
		job_add(&job->job);
	else
		job_fail(&job->job, fault(ERR_NOMEM, "the proofs of a window"));
}

enum err proofs_load(struct engine_peer *peer, struct arena *arena, struct bytes *ret_proofs)
{
	struct bytes stored = {0};
	struct chain_point proof;
	struct wire wire;
	enum err e = ERR_OK;

	e = record_get(&peer->engine->reader, record_proofs(&peer->actor.site), arena, &stored);
	if (e)
		return e;
	*ret_proofs = stored;
	wire = wire_of(stored);
	while (proofs_next(&wire, &proof) && proof.revision < peer->proofs_from)
		*ret_proofs =
			bytes_of(stored.data + stored.size - wire_left(&wire), wire_left(&wire));
	return ERR_OK;
}
