/* SPDX-License-Identifier: Apache-2.0 */
/* heal.c - a new incarnation, for a site whose history may have been rolled back or copied.
 *
 * 1. One op: the identity gets a next incarnation that begins at the last revision that everybody
 *    remembers alike; what the old one wrote up to there is noted in the vector as an other's.
 * 2. The head jumps beyond all that anybody has seen, and what was before counts as compacted: so
 *    informers that saw a newer revision list again.
 * 3. Rows above the common revision are told anew as the new incarnation's: first the keys are
 *    gathered, then written in jobs of some keys each.
 * Until the last of them windows go to nobody.  A crash in between goes on at 1. or 3.: the record
 * of the identity says so.
 *
 * The watermark file is of the old incarnation until 1. is durable: what it says may be the reason
 * for the new one, and a full disk may refuse it.  What clients write meanwhile is the old one's,
 * and in doubt (stamper.h). */
#include "sync/core/engine/incarnation/horizon.h"
#include "sync/core/engine/incarnation/memory.h"
#include "sync/core/engine/incarnation/own_end.h"
#include "sync/core/engine/incarnation/tag_search.h"
#include "sync/core/engine/pass.h"
#include "sync/core/engine/resync/readmit.h"
#include "sync/core/engine/resync/rollback.h"

const char heal_is_copy[] = "another running server has this site's identity";

struct begin_job {
	struct job job;
	struct identity identity;
	struct healing heal;
	struct clock_step steps[GROUPS];
	struct peer_record *records; /* in the job's arena */
	size_t record_count;
	bool is_first;
	bool is_clone;
	int64_t peer_seen;	   /* 0: no peer has reported the rollback */
	int64_t jump_to;	   /* 0: not at all */
	int64_t head;		   /* when the rollback was found */
	struct tag_search *search; /* may still raise heal.common; or NULL */
	struct site reporter;	   /* the peer whose points are searched for */
};

/* --- 2. the jump ------------------------------------------------------------------------------ */

static void jump(struct engine *engine, int64_t revision);

static void jump_done(struct job *base, enum err e)
{
	struct engine *engine = base->engine;

	/* Another engine of this store, or clients of another space, got there first. */
	if (e == ERR_COMPACTED)
		jump(engine, store_settled(engine->store) + INCARNATION_JUMP);
	else if (e)
		engine_die(engine, e);
	else
		heal_go_on(engine);
}

static void jump(struct engine *engine, int64_t revision)
{
	static const struct job_steps steps = {.done = jump_done};
	struct job *job = job_new(engine, &steps, sizeof(*job));

	if (!job)
		return;
	job->op.kind = OP_JUMP;
	job->op.in.jump.revision = revision;
	job_add(job);
}

/* --- 1. the incarnation ----------------------------------------------------------------------- */

/* A new incarnation compares states with each peer.  The peer may know of writes that this server
 * has forgotten without having a row for them, because a server's own dots set no barrier at its
 * peer (needs_barrier()). */
static void revise(const struct begin_job *job, struct peer_record *record)
{
	if (!job->is_first)
		memset(record->cursors, 0, sizeof(record->cursors));
}

/* The agreed horizon becomes durable with the incarnation. */
static bool finish_search(struct begin_job *job)
{
	if (!tag_search_continue(job->search, &job->heal.common))
		return false;
	tag_search_close(job->search);
	job->search = NULL;
	horizon_agree(job->job.engine, &job->reporter, job->heal.common);
	return true;
}

static enum err prepare_begin(struct job *base)
{
	struct begin_job *job = container_of(base, struct begin_job, job);
	const struct engine *engine = base->engine;

	base->needs_slice = job->search && !finish_search(job);
	if (base->needs_slice)
		return ERR_OK;
	job->records = arena_calloc(&base->arena, engine->record_count + 1, sizeof(*job->records));
	if (!job->records)
		return fault(ERR_NOMEM, "the records of %zu peers", engine->record_count);
	for (; job->record_count < engine->record_count; job->record_count++) {
		job->records[job->record_count] = engine->records[job->record_count];
		revise(job, &job->records[job->record_count]);
	}
	return ERR_OK;
}

static void revise_all(const struct begin_job *job)
{
	struct engine *engine = job->job.engine;

	for (size_t i = 0; i < engine->record_count; i++)
		revise(job, &engine->records[i]);
	if (job->is_first)
		return;
	list_for_each (node, &engine->peers) {
		struct engine_peer *peer = container_of(node, struct engine_peer, node);

		for (int group = 0; group < GROUPS; group++) {
			peer->pulls[group].on = peer->pulls[group].is_periodic = false;
			peer->pulls[group].wanted = true;
			peer->status.cursor[group] = 0;
		}
	}
}

/* Clients may have written more than the engine could read when it began. */
static enum err end_former(struct begin_job *job, const struct space_apply *apply)
{
	const struct node_clock *clock = &job->job.engine->clock;
	int64_t last = space_revision(apply) - 1;
	enum err e = ERR_OK;

	if (job->is_first)
		return ERR_OK;
	job->heal.end = last;
	if (job->heal.common > last)
		job->heal.common = last;
	identity_set_begin(&job->identity, job->heal.common);
	for (int group = 0; !e && group < GROUPS && job->heal.common > clock->begin; group++)
		e = vector_add(&job->steps[group].delta, &clock->self, clock->begin + 1,
			       job->heal.common);
	return e;
}

static enum err run_begin(struct job *base, struct space_apply *apply)
{
	struct begin_job *job = container_of(base, struct begin_job, job);
	struct stamper *stamper = base->engine->stamper;
	enum err e = end_former(job, apply);

	for (int group = 0; !e && group < GROUPS; group++) {
		job->steps[group].last = space_revision(apply) - 1;
		job->steps[group].first = job->steps[group].last + 1;
		e = clock_put_step(apply, group, &job->steps[group]);
	}
	if (!e)
		e = identity_put(apply, &job->identity, job->is_first ? NULL : &job->heal);
	if (!e && job->peer_seen)
		e = record_put_number(apply, record_named("healing-seen"), job->peer_seen);
	for (size_t i = 0; !e && i < job->record_count; i++)
		e = peer_record_put(apply, &job->records[i]);
	if (!e && (job->is_first || job->is_clone))
		e = rollback_put_done(base->engine, apply);
	if (!e)
		e = readmit_put_missing(base->engine, apply);
	if (!e)
		e = stamper_become(stamper, apply, &job->identity);
	if (!e && job->is_first) {
		stamper_note_all(stamper, space_revision(apply) - 1);
		e = stamper_reserve(stamper, space_revision(apply));
	}
	return e ? e
		 : stampers_attach(base->engine->config.stampers, stamper, space_revision(apply));
}

static void begin_done(struct job *base, enum err e)
{
	struct begin_job *job = container_of(base, struct begin_job, job);
	struct engine *engine = base->engine;

	for (int group = 0; !e && group < GROUPS; group++)
		e = clock_step(&engine->clock, group, &job->steps[group]);
	if (e) {
		engine_die(engine, e);
		return;
	}
	engine->clock.self = identity_self(&job->identity);
	engine->clock.begin = identity_begin(&job->identity);
	engine->nonce = engine_random(engine);
	engine->heal = job->heal;
	if (job->is_clone)
		rollback_cancel(engine);
	if (job->is_first) {
		heal_ready(engine);
		return;
	}
	engine_notice(engine, NOTICE_INCARNATION, NULL, bytes_of(NULL, 0), "begun");
	revise_all(job);
	jump(engine, job->jump_to);
}

static void begin_fini(struct job *base)
{
	struct begin_job *job = container_of(base, struct begin_job, job);

	for (int group = 0; group < GROUPS; group++)
		vector_fini(&job->steps[group].delta);
	tag_search_close(job->search);
}

static const struct job_steps begin_steps = {
	.prepare = prepare_begin, .run = run_begin, .done = begin_done, .fini = begin_fini};

static void draw_site(const struct engine *engine, struct site *site)
{
	for (size_t i = 0; i < SITE_BYTES; i += sizeof(uint64_t)) {
		uint64_t part = engine_random(engine);

		memcpy(site->bytes + i, &part, sizeof(part));
	}
}

static void begin_first(struct engine *engine)
{
	struct begin_job *job = job_new(engine, &begin_steps, sizeof(*job));

	if (!job)
		return;
	job->is_first = true;
	draw_site(engine, &job->identity.site);
	identity_begin_next(&job->identity, 0, 0, engine_random(engine));
	job_add(&job->job);
}

/* Rows are told anew that `old` or a later incarnation wrote above the common revision.  What a
 * copy's incarnation wrote is its own, whichever of the two it is: a copy begins one before it
 * writes. */
static struct begin_job *begin_new(struct engine *engine, const struct actor *old, int64_t common,
				   int64_t seen, const char *why)
{
	struct begin_job *job = job_new(engine, &begin_steps, sizeof(*job));
	int64_t head = store_settled(engine->store);
	struct site site;

	if (!job)
		return NULL;
	engine_notice(engine, NOTICE_INCARNATION, NULL, bytes_of(NULL, 0), why);
	list_for_each (node, &engine->peers)
		container_of(node, struct engine_peer, node)->is_ready = false;
	job->is_clone = why == heal_is_copy;
	job->head = head;
	job->identity = *engine->stamper->identity;
	draw_site(engine, &site);
	if (job->is_clone)
		identity_begin_site(&job->identity, &site, common, engine_random(engine));
	else
		identity_begin_next(&job->identity, common, engine->heard_incarnation,
				    engine_random(engine));
	job->heal = (struct healing){.old = *old, .common = common};
	job->peer_seen = engine->phase == PHASE_HEALING ? seen : 0;
	job->jump_to = (seen > head ? seen : head) + INCARNATION_JUMP;
	return job;
}

/* Returns NULL if the engine is already healing, or has ended. */
static struct begin_job *enter_healing(struct engine *engine, int64_t common, int64_t seen,
				       const char *why)
{
	if (!engine_is_ready(engine))
		return NULL;
	/* It found equal what gets other names, and would take over a vector with the old. */
	ask_end(engine);
	engine_enter(engine, PHASE_HEALING);
	return begin_new(engine, &engine->clock.self, common, seen, why);
}

void heal_begin(struct engine *engine, int64_t common, int64_t seen, const char *why)
{
	struct begin_job *job = enter_healing(engine, common, seen, why);

	if (job)
		job_add(&job->job);
}

void heal_begin_lost(struct engine_peer *peer, const struct hello *hello,
		     const struct memory *memory)
{
	struct engine *engine = peer->engine;
	struct begin_job *job;

	horizon_agree(engine, &peer->actor.site, memory->common);
	job = enter_healing(engine, memory->common, memory->seen,
			    "a peer has writes of this server that are missing from its database");
	if (!job)
		return;
	job->reporter = peer->actor.site;
	if (memory->needs_search)
		job->search = tag_search_open(engine, hello, memory->common);
	job_add(&job->job);
}

/* --- the start -------------------------------------------------------------------------------- */

/* The present incarnation was durable, and the server ended before the watermark named it. */
static bool is_of_former(const struct engine *engine, const struct actor *self)
{
	struct actor old[INCARNATIONS_KEPT_MAX];
	size_t count = 0;

	if (engine->heal.old.incarnation)
		count = identity_since(engine->stamper->identity, &engine->heal.old, old);
	while (count && actor_compare(&old[count - 1], self) != 0)
		count--;
	return count > 0;
}

static const char *suspicion(const struct engine *engine, const struct watermark *watermark,
			     bool is_there)
{
	struct actor self = engine->clock.self;
	struct bytes disk = bytes_of(watermark->disk, watermark->disk_bytes);
	bool is_of_self = !actor_compare(&watermark->self, &self);

	if (!is_there)
		return "the watermark file (sync/witness) is missing or unreadable";
	if (!is_of_self && !is_of_former(engine, &watermark->self))
		return "the watermark belongs to another incarnation";
	if (!bytes_equal(disk, engine->config.ledger.disk))
		return "the database was copied, or moved to another disk";
	if (!is_of_self)
		return NULL; /* it speaks of what was before, and is the reason for this one */
	if (store_settled(engine->store) + 1 < watermark->from)
		return "the database is older than the watermark";
	/* Its head is far above the watermark then: the store moved it, and notices more. */
	if (watermark->from <= store_moved(engine->store))
		return "the database is older than the revision that clients have seen";
	return NULL;
}

/* One that was not whole yet leaves its rows to the next. */
static void begin_again(struct engine *engine, int64_t seen, int64_t doubt_from, const char *why)
{
	struct actor old = engine->heal.old.incarnation ? engine->heal.old : engine->clock.self;
	struct begin_job *job;
	int64_t common;
	enum err e = own_end_find(engine, &common);

	if (e) {
		engine_die(engine, e);
		return;
	}
	if (engine->heal.old.incarnation && engine->heal.common < common)
		common = engine->heal.common;
	if (doubt_from && doubt_from <= common)
		common = doubt_from - 1;
	engine->stamper->doubt_from = common + 1;
	job = begin_new(engine, &old, common, seen, why);
	if (job)
		job_add(&job->job);
}

/* A follower's watermark says that the other member has continued this history.  That is not true
 * of a database that a restore has put in its place: the vector would claim the writes that the
 * snapshot lacks, and peers would take those for deleted. */
static bool continues_peer(const struct engine *engine)
{
	int64_t restored = store_restored(engine->store);

	return engine->config.is_handed_over && (!restored || own_end_recorded(engine) > restored);
}

void heal_start(struct engine *engine)
{
	struct stamper *stamper = engine->stamper;
	struct watermark watermark = {.from = 0};
	bool is_there = watermark_decode(engine->config.watermark, &watermark);
	const char *why;
	int64_t seen =
		is_there ? watermark.end : store_settled(engine->store) + WATERMARK_LEASE_REVISIONS;
	int64_t doubt_from = stamper->doubt_from; /* of the engine before this one */
	enum err e = record_get_number(&engine->reader, record_named("doubt"), &doubt_from);

	if (e) {
		engine_die(engine, e);
		return;
	}
	if (!stamper->has_identity) {
		begin_first(engine);
		return;
	}
	why = continues_peer(engine) ? NULL : suspicion(engine, &watermark, is_there);
	if (!why && doubt_from)
		why = "clients wrote while the disk was too full to record a new incarnation";
	if (engine->heal.old.incarnation && !why) {
		jump(engine, store_settled(engine->store) + INCARNATION_JUMP);
		return;
	}
	if (why && !mistake(&engine->config.ledger, MISTAKE_NO_BUMP)) {
		begin_again(engine, seen, doubt_from, why);
		return;
	}
	if (!stamper->is_attached) { /* else the writer may have reserved more by now */
		stamper->reserved_from = watermark.from;
		stamper->reserved_end = watermark.end;
	}
	heal_ready(engine);
}
