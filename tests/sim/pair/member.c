/* SPDX-License-Identifier: Apache-2.0 */
/* member.c - one simulated member: its disk, and its process from start to end as in
 * shim/app/serve. */
#include "tests/sim/pair/boxes.h"

#include "shim/base/list.h"
#include "shim/base/problem.h"
#include "shim/pair/pair_internal.h"
#include "sync/core/ledger/divergence_write.h"
#include "tests/sim/pair/corruption.h"

#include <stdarg.h>
#include <stdlib.h>

#define ASK_AGAIN_MS 50 /* the writer's retry interval while its group is held */
#define RESTART_MS_MAX 200
#define SUPERVISOR_MS 1000
#define AWAY_MS_MAX 20000

struct member *boxes_current;

/* --- helpers ---------------------------------------------------------------------------------- */

void member_trace(const struct member *member, const char *format, ...)
{
	FILE *trace = member->world->trace;
	va_list arguments;

	if (!trace)
		return;
	fprintf(trace, "%8lld  %s: ", (long long)member->world->now_ms, member->number ? "B" : "A");
	va_start(arguments, format);
	vfprintf(trace, format, arguments);
	va_end(arguments);
	fputc('\n', trace);
}

void member_later_for(struct member *member, enum due due, int64_t wait_ms, uint64_t number)
{
	queue_put(&member->world->queue,
		  (struct sim_event){.at_ms = member->world->now_ms + wait_ms,
				     .kind = (enum event_kind)due,
				     .target = member->number,
				     .life = member->life,
				     .data = (void *)(uintptr_t)number});
}

void member_later(struct member *member, enum due due, int64_t wait_ms)
{
	member_later_for(member, due, wait_ms, 0);
}

uint64_t member_lasts(const struct member *member, uint64_t ms)
{
	return ms * 1000 / (uint64_t)member->pace + 1;
}

bool member_is_paused(const struct member *member)
{
	return member->world->now_ms < member->paused_until_ms;
}

int64_t member_hangs_for_ms(const struct member *member)
{
	const struct boxes *world = member->world;

	return world->now_ms < member->hangs_until_ms ? world->now_ms - member->hangs_from_ms : 0;
}

static int64_t clock_ns(void *context)
{
	const struct member *member = context;

	return member->world->now_ms * NS_PER_MS / 1000 * member->pace + 1;
}

struct member *member_new(struct boxes *world, uint8_t number)
{
	struct member *member = calloc(1, sizeof(*member));

	assert(member);
	member->world = world;
	member->number = number;
	member->chance = chance_of(world->plan->seed, 100 + number);
	member->pace = chance_one_in(&member->chance, 4)
			       ? chance_between(&member->chance, 500, 2000)
			       : 1000;
	member->clock = (struct clock){clock_ns, clock_ns, member};
	member->disk = sim_disk_new(chance_next(&member->chance));
	member->hears_witness = true;
	return member;
}

/* --- hooks of the pair and the store ---------------------------------------------------------- */

static void on_change(void *context)
{
	struct member *member = context;
	static const char *const words[] = {"waits", "leads alone", "leads",
					    "rests", "follows",	    "joins"};
	enum pair_role role = member->pair ? pair_role(member->pair) : PAIR_WAITING;

	if (role == member->role)
		return;
	member->role = role;
	if (role == PAIR_DEGRADED)
		boxes_count(member->world, BOXES_DEGRADED);
	if (role == PAIR_CATCHING_UP)
		member->wants = member->world->members[!member->number]->wants = false;
	if (role == PAIR_FOLLOWER) {
		boxes_count(member->world, BOXES_FOLLOWED);
		check_in_sync(member);
	}
	member_trace(member, "%s, turn %llu", words[role],
		     (unsigned long long)member->pair->core.election.facts.epoch);
}

static void on_restart(void *context, const char *why)
{
	struct member *member = context;

	member_trace(member, "begins anew: %s", why);
	if (strstr(why, "the leader's copy")) {
		boxes_count(member->world, BOXES_COPIES);
		member->installs_copy = true;
	}
	boxes_count(member->world, BOXES_RESTARTS);
	member->must_end = member->restarts = true;
}

static void on_repair(void *context)
{
	struct member *member = context;

	member->repairs = true;
	member_leave(member);
}

static void on_fault(void *context, enum err e)
{
	struct member *member = context;

	member_trace(member, "ends: %s", err_text(e));
	member->must_end = true;
	member->restarts = e == ERR_STOPPED;
}

#define UNDER_WAY_MAX 1000 /* revisions that a member may assign before it jumps */

/* From now on, the members may assign the same revision to different writes. */
static void on_unfenced(void *context)
{
	struct member *member = context;
	struct boxes *world = member->world;

	boxes_count(world, BOXES_UNFENCED);
	if (member->pair->core.election.facts.behind)
		boxes_count(world, BOXES_BEHIND);
	world->forked = world->forked > world->known ? world->forked : world->known;
	for (int i = 0; i < 2; i++)
		if (world->members[i]->stored > world->forked)
			world->forked = world->members[i]->stored;
	world->forked += UNDER_WAY_MAX;
}

static enum err merge(void *context, struct apply *apply, const struct pair_change *change)
{
	static struct divergence_write reunion;
	struct member *member = context;
	uint32_t after;
	const struct divergence_write_change taken = {
		.key = change->key,
		.before = {.present = change->was, .value = change->before},
		.there = {.present = change->is, .value = change->after},
		.lease = change->lease,
		.is_kept = change->is_kept,
	};

	if (!reunion.rules) {
		struct rules *rules;

		assert(!rules_builtin(&rules));
		reunion.rules = rules;
	}
	reunion.here = member->number;
	boxes_count(member->world, BOXES_MERGED);
	after = change->is ? write_number_of(change->after) : 0;
	if (after && !change->is_kept &&
	    (!change->was || write_number_of(change->before) != after) && member->has[after] &&
	    !member->world->was_restored)
		boxes_fail(member->world, "P7", "write %u is taken in twice", after);
	/* Crashes now and then, so that some answers are lost. */
	if (member->world->step < member->world->plan->count && chance_one_in(&member->chance, 4))
		sim_disk_kill_after(member->disk, (uint64_t)chance_between(&member->chance, 1, 20));
	member_trace(member, "takes in %.*s: %u, was %u", (int)change->key.size,
		     (const char *)change->key.data,
		     change->is ? write_number_of(change->after) : 0,
		     change->was ? write_number_of(change->before) : 0);
	return divergence_write_merge(&reunion, apply, &taken);
}

unsigned boxes_passes_max(void)
{
	return boxes_current->life % 4 == 3 ? 8 : 0;
}

static void on_commit(void *context, const struct store_commit *commit)
{
	store_commit_publish(commit);
	check_reveal(context);
}

/* --- the writer's consent --------------------------------------------------------------------- */

static enum err before_commit(void *context, const struct store_group *group)
{
	struct member *member = context;
	enum err e = member->consent.before_commit(member->consent.context, group);

	member->asks = e == ERR_AGAIN;
	member->group_head = group->head;
	return e;
}

static enum err after_commit(void *context, enum err committed)
{
	struct member *member = context;
	enum err e;

	if (!committed && !sim_disk_is_dead(member->disk))
		member->stored = member->group_head;
	e = member->consent.after_commit(member->consent.context, committed);
	member->asks = e == ERR_AGAIN;
	return e;
}

static void after_publish(void *context, bool more_follows)
{
	struct member *member = context;

	member->consent.after_publish(member->consent.context, more_follows);
}

static void on_rows(void *context, const struct store_group *group)
{
	struct member *member = context;

	boxes_count(member->world, BOXES_EARLY);
	member->consent.on_rows(member->consent.context, group);
}

static bool may_defer(void *context)
{
	struct member *member = context;

	return member->consent.may_defer(member->consent.context);
}

static enum deferred_answer judge(struct bytes key, struct bytes value, const struct bytes *old)
{
	(void)value;
	(void)old;
	return key_index_of(key) < DEFERRED_KEYS ? DEFERRED_YES : DEFERRED_NO;
}

/* --- lifecycle -------------------------------------------------------------------------------- */

static enum err open_all(struct member *member, char problem[PAIR_PROBLEM_BYTES])
{
	const struct store_stamp no_sync = {0};
	const struct pair_hooks hooks = {.on_change = on_change,
					 .on_unfenced = on_unfenced,
					 .merge = merge,
					 .on_restart = on_restart,
					 .on_repair = on_repair,
					 .on_fault = on_fault,
					 .forward = {clients_hear, member},
					 .context = member};
	struct store_config store = {
		.data_dir = sim_disk_path(member->disk),
		.quota_bytes = -1,
		.clock = &member->clock,
		.listener = {.on_commit = on_commit, .on_fault = on_fault, .context = member},
		.consent = {before_commit, after_commit, after_publish, member, on_rows, 1,
			    may_defer},
		.light = member->world->defers ? judge : NULL,
	};
	enum err e = pair_open(store.data_dir, &hooks, &member->pair, problem);

	assert(e || member->pair);
	if (!e && member->pair->core.is_suspended) {
		member->stand_in = sim_disk_new(1);
		store.data_dir = sim_disk_path(member->stand_in);
	} else if (!e && corruption_of(member) && member->damage.stops_start) {
		return problem_say(problem, ERR_DAMAGED, "the database is corrupt");
	}
	member->consent = pair_consent(member->pair);
	store.stamp = pair_stamp(member->pair, &no_sync);
	if (!e)
		e = store_open(&store, &member->store, problem);
	if (!e)
		e = store_reader_new(member->store, &member->reader);
	if (!e)
		e = pair_link(member->pair, member->store, problem);
	if (e)
		return e;
	member->stored = store_head(member->store);
	check_start(member);
	return pair_start(member->pair,
			  member->world->has_restores ? (struct verifier *)member : NULL);
}

/* Stops in the order that pair.h prescribes. */
static void end_process(struct member *member)
{
	boxes_current = member;
	member->is_over = true;
	if (member->world->has_restores && member->reader)
		check_superseded(member);
	if (member->is_leaving)
		boxes_thread_join(member->leaver, NULL);
	/* A server stops its pair before its store, so no queued request may change the role. */
	if (member->pair)
		member->pair->deciding = true;
	if (member->store)
		store_stop(member->store);
	clients_forget(member);
	pair_stop(member->pair);
	store_reader_free(member->reader);
	pair_close(member->pair);
	store_close(member->store);
	assert(!member->threads && !member->transport && !member->loop && !member->caller);
	sim_disk_free(member->stand_in);
	member->stand_in = NULL;
	member->pair = NULL;
	member->store = NULL;
	member->reader = NULL;
	member->is_running = member->is_leaving = member->has_left = false;
	member->life++;
	member->role = PAIR_WAITING;
}

static void start_later(struct member *member, int64_t wait_ms)
{
	member_later(member, DUE_START, wait_ms);
}

static void lose_memory(struct member *member, bool power)
{
	enum sim_crash how = SIM_CRASH_KEEPS;

	boxes_count(member->world, BOXES_CRASHES);
	if (power)
		how = sim_disk_crash(member->disk);
	else
		sim_disk_crash_as(member->disk, how);
	if (how != SIM_CRASH_KEEPS)
		boxes_count(member->world, BOXES_UNSYNCED_LOST);
	member->has_no_power = false;
	if (!member->stays_down)
		start_later(member, chance_between(&member->chance, 20, AWAY_MS_MAX));
}

void member_crash(struct member *member, bool power)
{
	if (!member->is_running)
		return;
	member_trace(member, "%s", power ? "loses power" : "is killed");
	member->has_no_power = power;
	if (!sim_disk_is_dead(member->disk))
		sim_disk_kill_after(member->disk, 1);
	end_process(member);
	lose_memory(member, power);
}

void member_start(struct member *member)
{
	char problem[PAIR_PROBLEM_BYTES] = "";
	bool is_corrupt;
	enum err e;

	if (member->is_running || member->stays_down)
		return;
	boxes_current = member;
	member->is_over = member->must_end = member->restarts = false;
	member->turn_due = member->asks = member->repairs = false;
	member->observed = 0;
	member->owes_incident = false;
	if (member->world->has_restores) /* the database may have been replaced */
		memset(member->has, 0, sizeof(member->has));
	member->is_running = true;
	e = open_all(member, problem);
	member_trace(member, "starts: %s, head %lld", e ? problem : "well",
		     member->store ? (long long)store_head(member->store) : 0);
	if (!e)
		return;
	end_process(member);
	is_corrupt = e == ERR_DAMAGED && corruption_of(member);
	if (is_corrupt)
		corruption_repair(member, false);
	if (sim_disk_is_dead(member->disk))
		lose_memory(member, chance_one_in(&member->chance, 2));
	else if (member->is_full || is_corrupt)
		start_later(member, SUPERVISOR_MS);
	else
		boxes_fail(member->world, "start", "%s does not start: %s %s",
			   member->number ? "B" : "A", err_name(e), problem);
}

static void *leave(void *context)
{
	struct member *member = context;

	pair_leave(member->pair);
	member->has_left = true;
	return NULL;
}

void member_leave(struct member *member)
{
	if (!member->is_running || member->is_leaving || member->must_end)
		return;
	boxes_current = member;
	member_trace(member, "is to stop");
	member->is_leaving = true;
	boxes_thread_create(&member->leaver, NULL, leave, member);
	member_later(member, DUE_LOOK, 0);
}

void member_free(struct member *member)
{
	member->stays_down = true;
	if (member->is_running)
		end_process(member);
	sim_disk_free(member->disk);
	free(member);
}

/* --- operator requests ------------------------------------------------------------------------ */

static void on_wished(struct pair_request *asked, const char *refusal)
{
	struct member *member = boxes_current;
	struct boxes *world = member->world;

	if (!refusal && asked->intent == INTENT_PROMOTE) {
		boxes_count(world, BOXES_GO_ONS);
		member->must_not_lead = false;
	}
	if (!refusal && asked->intent == INTENT_SWITCHOVER)
		boxes_count(world, BOXES_SWITCHES);
	member_trace(member, "is asked to %s: %s",
		     asked->token		       ? "invite a new box"
		     : asked->intent == INTENT_PROMOTE ? "go on"
						       : "switch",
		     refusal ? refusal : "yes");
	free(asked);
}

static void ask_pair(struct member *member, enum pair_intent intent, struct buffer *token)
{
	struct pair_request *asked;

	if (!member->is_running || member->must_end || member->is_leaving)
		return;
	asked = calloc(1, sizeof(*asked));
	assert(asked);
	boxes_current = member;
	asked->intent = intent;
	asked->token = token;
	asked->done = on_wished;
	pair_submit(member->pair, asked);
}

void member_wish(struct member *member, enum pair_intent intent)
{
	ask_pair(member, intent, NULL);
}

void member_invite(struct member *member, struct buffer *token)
{
	ask_pair(member, INTENT_NONE, token);
}

enum err boxes_snapshot_save(const char *data_dir, const char *path,
			     char problem[STORE_PROBLEM_BYTES])
{
	struct member *member = boxes_current;
	bool is_diverged = member->pair->demotion.kind == KEPT_DIVERGED;

	(void)data_dir;
	if (member->is_full)
		return problem_say(problem, ERR_STORAGE, "no space");
	member_trace(member, "keeps its log in %s", path);
	boxes_count(member->world, is_diverged ? BOXES_DIVERGED : BOXES_UNCONFIRMED);
	member->owes_incident |= is_diverged;
	check_kept_diverged(member);
	return ERR_OK;
}

enum err boxes_store_log(struct store_reader *reader, const struct log_op *op, log_visit_fn *fn,
			 void *context, int64_t *ret_to)
{
	struct member *member = boxes_current;
	struct chance chance =
		chance_of(member->world->plan->seed, 200 + 2 * member->life + member->number);

	if (!member->pair->core.is_jumping || !chance_one_in(&chance, 4))
		return store_log(reader, op, fn, context, ret_to);
	member_trace(member, "cannot read its log");
	member->world->has_lost = true;
	return ERR_DAMAGED;
}

/* --- events ----------------------------------------------------------------------------------- */

static void plan_turn(struct member *member, int64_t wait_ms)
{
	int64_t hangs_ms = member->hangs_until_ms - member->world->now_ms;

	if (member->turn_due)
		return;
	member->turn_due = true;
	wait_ms += member->slow_ms + chance_between(&member->chance, 0, 1);
	member_later(member, DUE_TURN, wait_ms > hangs_ms ? wait_ms : hangs_ms);
}

static void run_writer(struct member *member)
{
	member->turn_due = false;
	store_turn(member->store);
	if (member->asks)
		plan_turn(member, ASK_AGAIN_MS);
}

static void do_one(struct member *member, enum due due, uint64_t number)
{
	switch (due) {
	case DUE_TASKS:
		loop_do_tasks(member->loop);
		break;
	case DUE_TIMER:
		loop_do_timer(member->loop);
		break;
	case DUE_JOB:
		loop_do_job(member->loop);
		break;
	case DUE_TURN:
		run_writer(member);
		break;
	case DUE_WITNESS:
		witness_handle_answer(member->caller, number);
		break;
	case DUE_PARCEL:
		link_deliver(member);
		break;
	case DUE_BROKEN:
		link_handle_break(member->transport, number);
		break;
	case DUE_LOOK:
	case DUE_CLIENTS:
	case DUE_START:
	case DUE_QUESTION:
		break;
	}
}

static void end_if_due(struct member *member)
{
	if (sim_disk_is_dead(member->disk)) {
		boxes_count(member->world, BOXES_AT_WORK);
		member_crash(member, chance_one_in(&member->chance, 2));
	} else if (member->must_end || (member->repairs && member->has_left)) {
		bool restarts = member->restarts || member->repairs;

		end_process(member);
		if (member->repairs)
			corruption_repair(member, true);
		if (sim_disk_is_dead(member->disk))
			lose_memory(member, chance_one_in(&member->chance, 2));
		else
			start_later(member,
				    restarts ? chance_between(&member->chance, 1, RESTART_MS_MAX)
					     : SUPERVISOR_MS);
	} else if (member->has_left) {
		member_trace(member, "has left");
		boxes_count(member->world, BOXES_STOPS);
		end_process(member);
		start_later(member, chance_between(&member->chance, 20, AWAY_MS_MAX));
	}
}

void member_happen(struct member *member, enum due due, uint64_t number)
{
	boxes_current = member;
	do_one(member, due, number);
	if (!sim_disk_is_dead(member->disk)) {
		threads_go_on(member);
		check_member(member);
		clients_go_on(member);
	}
	end_if_due(member);
	if (member->is_running && due != DUE_TURN)
		plan_turn(member, 0);
}
