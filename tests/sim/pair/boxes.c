/* SPDX-License-Identifier: Apache-2.0 */
/* boxes.c - one run: simulated time, the initial pair, and the steps of the plan. */
#include "tests/sim/pair/boxes.h"

#include "shim/pair/membership/membership.h"
#include "shim/pair/pair_internal.h"
#include "tests/sim/pair/restores.h"
#include "tests/sim/quiet.h"

#include <stdarg.h>
#include <stdlib.h>

enum pair_mistake pair_mistake = PAIR_MISTAKES; /* none */

void boxes_fail(struct boxes *world, const char *invariant, const char *format, ...)
{
	struct result *result = world->result;
	va_list arguments;

	result->failed = true;
	result->step = world->step;
	snprintf(result->invariant, sizeof result->invariant, "%s", invariant);
	va_start(arguments, format);
	vsnprintf(result->text, sizeof result->text, format, arguments);
	va_end(arguments);
	if (world->trace)
		fprintf(world->trace, "%8lld  %s: %s\n", (long long)world->now_ms,
			result->invariant, result->text);
	longjmp(world->failed, 1);
}

/* --- time ------------------------------------------------------------------------------------- */

void boxes_later(struct boxes *world, enum due due, int64_t wait_ms, unsigned member,
		 uint64_t number)
{
	queue_put(&world->queue, (struct sim_event){.at_ms = world->now_ms + wait_ms,
						    .kind = (enum event_kind)due,
						    .target = member,
						    .data = (void *)(uintptr_t)number});
}

void boxes_later_with(struct boxes *world, enum due due, int64_t wait_ms, void *data)
{
	boxes_later(world, due, wait_ms, 0, (uint64_t)(uintptr_t)data);
}

/* The events of a process end with that process.  A paused process gets its events later. */
static void happen(struct boxes *world, struct sim_event *event)
{
	enum due due = (enum due)event->kind;
	struct member *member = world->members[event->target];
	bool is_of_process = due < DUE_PARCEL;

	if (due == DUE_QUESTION) {
		witness_handle_request(world, event->data);
	} else if (due == DUE_START) {
		if (event->life == member->life)
			member_start(member);
	} else if (!member->is_running || (is_of_process && event->life != member->life)) {
		if (due == DUE_PARCEL)
			link_deliver(member);
	} else if (member_is_paused(member)) {
		event->at_ms = member->paused_until_ms;
		queue_put(&world->queue, *event);
	} else {
		boxes_count(world, BOXES_EVENTS);
		member_happen(member, due, (uint64_t)(uintptr_t)event->data);
	}
}

void boxes_pass(struct boxes *world, int64_t ms)
{
	int64_t until_ms = world->now_ms + ms;
	const struct sim_event *first;

	while ((first = queue_first(&world->queue)) && first->at_ms <= until_ms) {
		struct sim_event event = queue_take(&world->queue);

		if (event.at_ms > world->now_ms)
			world->now_ms = event.at_ms;
		happen(world, &event);
	}
	world->now_ms = until_ms;
}

/* --- setup ------------------------------------------------------------------------------------ */

static void must(struct boxes *world, enum err e, const char *problem)
{
	if (e)
		boxes_fail(world, "host", "%s: %s", err_name(e), problem);
}

/* `kedge pair create` and `kedge pair join`. */
static void make_pair(struct boxes *world)
{
	struct buffer token = BUFFER_INIT(INVITATION_BYTES_MAX);
	char problem[PAIR_PROBLEM_BYTES] = "";
	struct pair_plan plan = {
		.data_dir = sim_disk_path(world->members[0]->disk),
		.addresses = "10.0.0.1:2392",
		.witness = world->has_witness ? "10.0.0.9:2393" : NULL,
		.policy = world->is_available ? "available" : NULL,
	};

	boxes_current = world->members[0];
	must(world, pair_create(&plan, &token, problem), problem);
	boxes_current = world->members[1];
	plan = (struct pair_plan){.data_dir = sim_disk_path(world->members[1]->disk),
				  .addresses = "10.0.0.2:2392"};
	must(world, pair_join(&plan, buffer_bytes(&token), problem), problem);
	buffer_fini(&token);
}

static struct boxes *world_new(struct plan *plan, struct result *result, FILE *trace)
{
	struct boxes *world = calloc(1, sizeof(*world));

	assert(world);
	world->plan = plan;
	world->result = result;
	world->trace = trace;
	world->chance = chance_of(plan->seed, 3);
	world->breaks = chance_of(plan->seed, 5);
	world->passes[0] = world->passes[1] = true;
	world->slow_ms = 2;
	quiet_trace = trace;
	world->has_witness = plan->sites == 3 || plan->sites == 5;
	world->is_available = plan->sites > 3;
	world->defers = plan->seed % 10 == 0;
	world->has_restores = boxes_has_restores(plan);
	for (unsigned i = 0; i < PAIR_MISTAKES; i++)
		if (plan->mistakes & 1u << i)
			pair_mistake = (enum pair_mistake)i;
	return world;
}

static void open_world(struct boxes *world)
{
	sim_disk_begin(world->plan->seed);
	world->witness_disk = sim_disk_new(world->plan->seed);
	witness_start(world, false);
	for (uint8_t i = 0; i < 2; i++)
		world->members[i] = member_new(world, i);
	make_pair(world);
	member_start(world->members[0]);
	member_start(world->members[1]);
	if (!boxes_until_pair(world))
		boxes_fail(world, "P6", "the boxes do not become a pair");
	if (world->has_restores)
		restores_begin(world);
}

static void close_world(struct boxes *world)
{
	for (int i = 0; i < 2; i++)
		member_free(world->members[i]);
	while (world->queue.count) {
		struct sim_event event = queue_take(&world->queue);

		if ((enum due)event.kind == DUE_QUESTION)
			free(event.data);
	}
	queue_fini(&world->queue);
	for (int i = 0; i < 2; i++)
		for (int kind = 0; kind <= TRANSPORT_CHANNELS; kind++)
			for (struct letter *letter = world->pipes[i][kind].first, *next; letter;
			     letter = next) {
				next = letter->next;
				free(letter);
			}
	restores_end(world);
	votes_free(world->votes);
	sim_disk_free(world->witness_disk);
	free(world->rows);
	free(world->acked);
	free(world->leases);
	free(world);
}

/* --- a run ------------------------------------------------------------------------------------ */

bool boxes_run(struct plan *plan, struct result *result, FILE *trace)
{
	struct boxes *world = world_new(plan, result, trace);

	if (setjmp(world->failed))
		return false; /* the exit of the process frees the run */
	open_world(world);
	for (world->step = 0; world->step < plan->count; world->step++) {
		const struct step *step = &plan->steps[world->step];

		world->chance = chance_of(step->chance, 1);
		if (plan->left_out[world->step])
			continue;
		boxes_count(world, BOXES_STEPS);
		boxes_step(world, step);
		boxes_pass(world, step->pause_ms);
	}
	world->chance = chance_of(plan->seed, 4);
	boxes_settle(world);
	close_world(world);
	return true;
}
