/* SPDX-License-Identifier: Apache-2.0 */
/* box.c - one box: its process from start to end as shim/serve has it, and its disk. */
#include "tests/sim/boxes/boxes.h"

#include "shim/base/list.h"
#include "shim/pair/pair_internal.h"
#include "shim/store/schema.h"
#include "sync/ledger/reunion.h"

#include <stdarg.h>
#include <stdlib.h>

#define ASK_AGAIN_MS 50 /* the writer, while others have not agreed */
#define ANEW_MS_MAX 200
#define SUPERVISOR_MS 1000
#define AWAY_MS_MAX 20000

struct box *boxes_current;

/* --- small things ----------------------------------------------------------------------------- */

void box_tell(const struct box *box, const char *format, ...)
{
	FILE *trace = box->world->trace;
	va_list arguments;

	if (!trace)
		return;
	fprintf(trace, "%8lld  %s: ", (long long)box->world->now_ms, box->number ? "B" : "A");
	va_start(arguments, format);
	vfprintf(trace, format, arguments);
	va_end(arguments);
	fputc('\n', trace);
}

void box_later_for(struct box *box, enum due due, int64_t wait_ms, uint64_t number)
{
	queue_put(&box->world->queue, (struct sim_event){.at_ms = box->world->now_ms + wait_ms,
							 .kind = (enum event_kind)due,
							 .target = box->number,
							 .life = box->life,
							 .data = (void *)(uintptr_t)number});
}

void box_later(struct box *box, enum due due, int64_t wait_ms)
{
	box_later_for(box, due, wait_ms, 0);
}

uint64_t box_lasts(const struct box *box, uint64_t ms)
{
	return ms * 1000 / (uint64_t)box->pace + 1;
}

bool box_is_paused(const struct box *box)
{
	return box->world->now_ms < box->paused_until_ms;
}

int64_t box_hangs_for_ms(const struct box *box)
{
	const struct boxes *world = box->world;

	return world->now_ms < box->hangs_until_ms ? world->now_ms - box->hangs_from_ms : 0;
}

static int64_t clock_ns(void *context)
{
	const struct box *box = context;

	return box->world->now_ms * NS_PER_MS / 1000 * box->pace + 1;
}

struct box *box_new(struct boxes *world, uint8_t number)
{
	struct box *box = calloc(1, sizeof(*box));

	assert(box);
	box->world = world;
	box->number = number;
	box->chance = chance_of(world->plan->seed, 100 + number);
	box->pace = chance_one_in(&box->chance, 4) ? chance_between(&box->chance, 500, 2000) : 1000;
	box->clock = (struct clock){clock_ns, clock_ns, box};
	box->disk = sim_disk_new(chance_next(&box->chance));
	box->hears_witness = true;
	return box;
}

/* --- what the process is told ----------------------------------------------------------------- */

static void on_change(void *context)
{
	struct box *box = context;
	static const char *const words[] = {"waits", "leads alone", "leads",
					    "rests", "follows",	    "joins"};
	enum pair_role role = box->pair ? pair_role(box->pair) : PAIR_WAITS;

	if (role == box->role)
		return;
	box->role = role;
	if (role == PAIR_ALONE)
		boxes_count(box->world, BOXES_ALONE);
	if (role == PAIR_JOINS)
		box->wants = box->world->boxes[!box->number]->wants = false;
	if (role == PAIR_FOLLOWS) {
		boxes_count(box->world, BOXES_FOLLOWED);
		check_level(box);
	}
	box_tell(box, "%s, turn %llu", words[role],
		 (unsigned long long)box->pair->rules.facts.turn);
}

static void on_begin_anew(void *context, const char *why)
{
	struct box *box = context;

	box_tell(box, "begins anew: %s", why);
	if (strstr(why, "the leader's copy"))
		boxes_count(box->world, BOXES_COPIES);
	boxes_count(box->world, BOXES_ANEW);
	box->must_end = box->begins_anew = true;
}

static void on_fault(void *context, enum err e)
{
	struct box *box = context;

	box_tell(box, "ends: %s", err_text(e));
	box->must_end = true;
	box->begins_anew = e == ERR_STOPPED;
}

#define UNDER_WAY_MAX 1000 /* revisions that a box may give out before it jumps */

/* From here on a revision may mean two things. */
static void on_unsure(void *context)
{
	struct box *box = context;
	struct boxes *world = box->world;

	boxes_count(world, BOXES_UNSURE);
	if (box->pair->rules.facts.behind)
		boxes_count(world, BOXES_BEHIND);
	world->forked = world->forked > world->known ? world->forked : world->known;
	for (int i = 0; i < 2; i++)
		if (world->boxes[i]->stored > world->forked)
			world->forked = world->boxes[i]->stored;
	world->forked += UNDER_WAY_MAX;
}

static enum err merge(void *context, struct apply *apply, const struct pair_change *change)
{
	static struct reunion reunion;
	struct box *box = context;
	uint32_t after;
	const struct reunion_change taken = {
		.key = change->key,
		.before = {.present = change->was, .value = change->before},
		.there = {.present = change->is, .value = change->after},
		.lease = change->lease,
	};

	if (!reunion.rules) {
		struct rules *rules;

		assert(!rules_builtin(PROFILE_TWIN, &rules));
		reunion.rules = rules;
	}
	reunion.here = box->number;
	boxes_count(box->world, BOXES_MERGED);
	after = change->is ? box_number_of(change->after) : 0;
	if (after && (!change->was || box_number_of(change->before) != after) && box->has[after] &&
	    !box->world->was_restored)
		boxes_fail(box->world, "P7", "write %u is taken in twice", after);
	/* So that some answers are lost. */
	if (box->world->step < box->world->plan->count && chance_one_in(&box->chance, 4))
		sim_disk_kill_after(box->disk, (uint64_t)chance_between(&box->chance, 1, 20));
	box_tell(box, "takes in %.*s: %u, was %u", (int)change->key.size,
		 (const char *)change->key.data, change->is ? box_number_of(change->after) : 0,
		 change->was ? box_number_of(change->before) : 0);
	return reunion_take(&reunion, apply, &taken);
}

static void on_commit(void *context, const struct store_commit *commit)
{
	(void)context;
	store_commit_publish(commit);
}

/* --- what its writer is told ------------------------------------------------------------------ */

static enum err before_commit(void *context, const struct store_group *group)
{
	struct box *box = context;
	enum err e = box->consent.before_commit(box->consent.context, group);

	box->asks = e == ERR_AGAIN;
	box->group_head = group->head;
	return e;
}

static enum err after_commit(void *context, enum err committed)
{
	struct box *box = context;
	enum err e;

	if (!committed && !sim_disk_is_dead(box->disk))
		box->stored = box->group_head;
	e = box->consent.after_commit(box->consent.context, committed);
	box->asks = e == ERR_AGAIN;
	return e;
}

static void after_publish(void *context, bool more_follows)
{
	struct box *box = context;

	box->consent.after_publish(box->consent.context, more_follows);
}

static void on_rows(void *context, const struct store_group *group)
{
	struct box *box = context;

	boxes_count(box->world, BOXES_EARLY);
	box->consent.on_rows(box->consent.context, group);
}

/* --- life ------------------------------------------------------------------------------------- */

static enum err open_all(struct box *box, char problem[PAIR_PROBLEM_BYTES])
{
	const struct store_stamp no_sync = {0};
	const struct pair_hooks hooks = {.on_change = on_change,
					 .on_unsure = on_unsure,
					 .merge = merge,
					 .on_begin_anew = on_begin_anew,
					 .on_fault = on_fault,
					 .forward = {clients_hear, box},
					 .context = box};
	struct store_config store = {
		.data_dir = sim_disk_path(box->disk),
		.quota_bytes = -1,
		.clock = &box->clock,
		.listener = {.on_commit = on_commit, .on_fault = on_fault, .context = box},
		.consent = {before_commit, after_commit, after_publish, box, on_rows, 1},
	};
	enum err e = pair_open(store.data_dir, &hooks, &box->pair, problem);

	assert(e || box->pair);
	box->consent = pair_consent(box->pair);
	store.stamp = pair_stamp(box->pair, &no_sync);
	if (!e)
		e = store_open(&store, &box->store, problem);
	if (!e)
		e = store_reader_new(box->store, &box->reader);
	if (!e)
		e = pair_link(box->pair, box->store, problem);
	if (e)
		return e;
	box->stored = store_head(box->store);
	check_start(box);
	return pair_start(box->pair);
}

/* As pair.h has it. */
static void end_process(struct box *box)
{
	boxes_current = box;
	box->is_over = true;
	if (box->world->has_restores && box->reader)
		check_superseded(box);
	if (box->is_leaving)
		boxes_thread_join(box->leaver, NULL);
	if (box->store)
		store_stop(box->store);
	clients_forget(box);
	pair_stop(box->pair);
	store_reader_free(box->reader);
	pair_close(box->pair);
	store_close(box->store);
	assert(!box->threads && !box->line && !box->loop && !box->caller);
	box->pair = NULL;
	box->store = NULL;
	box->reader = NULL;
	box->is_running = box->is_leaving = box->has_left = false;
	box->life++;
	box->role = PAIR_WAITS;
}

static void start_later(struct box *box, int64_t wait_ms)
{
	box_later(box, DUE_START, wait_ms);
}

static void lose_memory(struct box *box, bool power)
{
	enum sim_crash how = SIM_CRASH_KEEPS;

	boxes_count(box->world, BOXES_CRASHES);
	if (power)
		how = sim_disk_crash(box->disk);
	else
		sim_disk_crash_as(box->disk, how);
	if (how != SIM_CRASH_KEEPS)
		boxes_count(box->world, BOXES_UNSYNCED_LOST);
	box->has_no_power = false;
	if (!box->stays_down)
		start_later(box, chance_between(&box->chance, 20, AWAY_MS_MAX));
}

void box_crash(struct box *box, bool power)
{
	if (!box->is_running)
		return;
	box_tell(box, "%s", power ? "loses power" : "is killed");
	box->has_no_power = power;
	if (!sim_disk_is_dead(box->disk))
		sim_disk_kill_after(box->disk, 1);
	end_process(box);
	lose_memory(box, power);
}

void box_start(struct box *box)
{
	char problem[PAIR_PROBLEM_BYTES] = "";
	enum err e;

	if (box->is_running || box->stays_down)
		return;
	boxes_current = box;
	box->is_over = box->must_end = box->begins_anew = false;
	box->turn_due = box->asks = false;
	box->observed = 0;
	box->owes_incident = false;
	if (box->world->has_restores) /* the database may be another one */
		memset(box->has, 0, sizeof(box->has));
	box->is_running = true;
	e = open_all(box, problem);
	box_tell(box, "starts: %s, head %lld", e ? problem : "well",
		 box->store ? (long long)store_head(box->store) : 0);
	if (!e)
		return;
	end_process(box);
	if (sim_disk_is_dead(box->disk))
		lose_memory(box, chance_one_in(&box->chance, 2));
	else if (box->is_full)
		start_later(box, SUPERVISOR_MS);
	else
		boxes_fail(box->world, "start", "%s does not start: %s %s", box->number ? "B" : "A",
			   err_name(e), problem);
}

static void *leave(void *context)
{
	struct box *box = context;

	pair_leave(box->pair);
	box->has_left = true;
	return NULL;
}

void box_leave(struct box *box)
{
	if (!box->is_running || box->is_leaving || box->must_end)
		return;
	boxes_current = box;
	box_tell(box, "is to stop");
	box->is_leaving = true;
	boxes_thread_create(&box->leaver, NULL, leave, box);
	box_later(box, DUE_LOOK, 0);
}

void box_free(struct box *box)
{
	box->stays_down = true;
	if (box->is_running)
		end_process(box);
	sim_disk_free(box->disk);
	free(box);
}

/* --- a person --------------------------------------------------------------------------------- */

static void on_wished(struct pair_asked *asked, const char *why_not)
{
	struct box *box = boxes_current;
	struct boxes *world = box->world;

	if (!why_not && asked->wish == WISH_GO_ON) {
		boxes_count(world, BOXES_GO_ONS);
		box->must_not_lead = false;
	}
	if (!why_not && asked->wish == WISH_SWITCH)
		boxes_count(world, BOXES_SWITCHES);
	box_tell(box, "is asked to %s: %s",
		 asked->token		     ? "invite a new box"
		 : asked->wish == WISH_GO_ON ? "go on"
					     : "switch",
		 why_not ? why_not : "yes");
	free(asked);
}

static void ask_pair(struct box *box, enum pair_wish wish, struct buffer *token)
{
	struct pair_asked *asked;

	if (!box->is_running || box->must_end || box->is_leaving)
		return;
	asked = calloc(1, sizeof(*asked));
	assert(asked);
	boxes_current = box;
	asked->wish = wish;
	asked->token = token;
	asked->done = on_wished;
	pair_ask(box->pair, asked);
}

void box_wish(struct box *box, enum pair_wish wish)
{
	ask_pair(box, wish, NULL);
}

void box_invite(struct box *box, struct buffer *token)
{
	ask_pair(box, WISH_NOTHING, token);
}

enum err boxes_snapshot_save(const char *data_dir, const char *path,
			     char problem[STORE_PROBLEM_BYTES])
{
	struct box *box = boxes_current;
	bool is_diverged = box->pair->save_kind == KEPT_DIVERGED;

	(void)data_dir;
	if (box->is_full)
		return schema_problem(problem, ERR_STORAGE, "no space");
	box_tell(box, "keeps its log in %s", path);
	boxes_count(box->world, is_diverged ? BOXES_APART : BOXES_UNCONFIRMED);
	box->owes_incident |= is_diverged;
	check_kept_apart(box);
	return ERR_OK;
}

enum err boxes_store_log(struct store_reader *reader, const struct log_op *op, log_visit_fn *fn,
			 void *context, int64_t *ret_to)
{
	struct box *box = boxes_current;
	struct chance chance = chance_of(box->world->plan->seed, 200 + 2 * box->life + box->number);

	if (!box->pair->is_jumping || !chance_one_in(&chance, 4))
		return store_log(reader, op, fn, context, ret_to);
	box_tell(box, "cannot read its log");
	box->world->has_lost = true;
	return ERR_DAMAGED;
}

/* --- events ----------------------------------------------------------------------------------- */

static void plan_turn(struct box *box, int64_t wait_ms)
{
	int64_t hangs_ms = box->hangs_until_ms - box->world->now_ms;

	if (box->turn_due)
		return;
	box->turn_due = true;
	wait_ms += box->slow_ms + chance_between(&box->chance, 0, 1);
	box_later(box, DUE_TURN, wait_ms > hangs_ms ? wait_ms : hangs_ms);
}

static void turn(struct box *box)
{
	box->turn_due = false;
	store_turn(box->store);
	if (box->asks)
		plan_turn(box, ASK_AGAIN_MS);
}

static void do_one(struct box *box, enum due due, uint64_t number)
{
	switch (due) {
	case DUE_TASKS:
		loop_do_tasks(box->loop);
		break;
	case DUE_TIMER:
		loop_do_timer(box->loop);
		break;
	case DUE_JOB:
		loop_do_job(box->loop);
		break;
	case DUE_TURN:
		turn(box);
		break;
	case DUE_WITNESS:
		witness_heed_answer(box->caller, number);
		break;
	case DUE_PARCEL:
		line_heed_parcel(box);
		break;
	case DUE_BROKEN:
		line_heed_break(box->line, number);
		break;
	case DUE_LOOK:
	case DUE_CLIENTS:
	case DUE_START:
	case DUE_QUESTION:
		break;
	}
}

static void end_if_due(struct box *box)
{
	if (sim_disk_is_dead(box->disk)) {
		boxes_count(box->world, BOXES_AT_WORK);
		box_crash(box, chance_one_in(&box->chance, 2));
	} else if (box->must_end) {
		bool anew = box->begins_anew;

		end_process(box);
		if (sim_disk_is_dead(box->disk))
			lose_memory(box, chance_one_in(&box->chance, 2));
		else
			start_later(box, anew ? chance_between(&box->chance, 1, ANEW_MS_MAX)
					      : SUPERVISOR_MS);
	} else if (box->has_left) {
		box_tell(box, "has left");
		boxes_count(box->world, BOXES_STOPS);
		end_process(box);
		start_later(box, chance_between(&box->chance, 20, AWAY_MS_MAX));
	}
}

void box_happen(struct box *box, enum due due, uint64_t number)
{
	boxes_current = box;
	do_one(box, due, number);
	if (!sim_disk_is_dead(box->disk)) {
		threads_go_on(box);
		check_box(box);
		clients_go_on(box);
	}
	end_if_due(box);
	if (box->is_running && due != DUE_TURN)
		plan_turn(box, 0);
}
