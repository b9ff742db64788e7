/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/serve/paired.h"

#include "shim/base/exit.h"
#include "shim/base/log.h"
#include "shim/base/small_file.h"
#include "shim/pair/pair.h"
#include "shim/serve/forward.h"
#include "shim/serve/hub_witness.h"
#include "shim/serve/reunited.h"
#include "shim/serve/shared.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ARGUMENTS_BYTES_MAX (2 * 1024 * 1024) /* Linux's own bound */

/* --- who answers clients ---------------------------------------------------------------------- */

static enum lead who(void *context)
{
	const struct program *program = context;
	const struct pair *pair = program->pair;

	switch (pair ? pair_role(pair) : PAIR_WAITS) {
	case PAIR_ALONE:
		return LEAD_ALONE;
	case PAIR_LEADS:
		return LEAD_HERE;
	case PAIR_FOLLOWS:
		return LEAD_THERE;
	case PAIR_WAITS:
	case PAIR_RESTS:
	case PAIR_JOINS:
		break;
	}
	return pair && pair_is_sure(pair) ? LEAD_NOBODY : LEAD_UNSURE;
}

static void on_change(void *context)
{
	struct program *program = context;

	forward_look(program->forward);
}

struct lead_port paired_port(struct program *program)
{
	return program->forward ? forward_port(program->forward) : (struct lead_port){0};
}

bool paired_may_pause(void *context)
{
	struct program *program = context;

	return !program->pair || pair_may_pause(program->pair);
}

bool paired_is_unsure(const struct program *program)
{
	struct pair_status status = {0};

	if (program->pair)
		pair_peek(program->pair, &status);
	return status.facts.unsure;
}

void paired_meet_clients(struct program *program)
{
	const struct forward_place place = {
		.loop = program->loop,
		.store = program->store,
		.line = program->pair ? pair_line(program->pair) : NULL,
		.server = &program->port,
	};

	if (!program->pair)
		return;
	forward_open(program->forward, &place);
	shared_open(program->shared, place.line);
}

/* --- when it ends ----------------------------------------------------------------------------- */

/* Once: a second signal would wait, and end the program that begins anew. */
static void on_begin_anew(void *context, const char *why)
{
	struct program *program = context;

	if (atomic_exchange(&program->begins_anew, true))
		return;
	log_info("kedge begins anew", LOG_STRING("why", why));
	kill(getpid(), SIGTERM);
}

/* --- sync ------------------------------------------------------------------------------------- */

/* For a hub, which gives the link to the higher number of two boxes.  Where both lead that is the
 * one whose history goes on: who has a yes, else the first box.  One without a yes comes after who
 * led before it, and gets the link when the hub has given that one up. */
static uint64_t hub_turn(const struct program *program, uint64_t turn, bool unsure)
{
	return 4 * (turn - unsure) + 2 * !unsure + !pair_box(program->pair);
}

static uint64_t turn_of(uint64_t hub_turn)
{
	return hub_turn / 4 + !(hub_turn & 2);
}

static bool on_role(void *context, enum pair_role role, uint64_t turn, bool unsure)
{
	static const enum sync_part parts[] = {
		[PAIR_WAITS] = SYNC_WAITS,     [PAIR_ALONE] = SYNC_LEADS,
		[PAIR_LEADS] = SYNC_LEADS,     [PAIR_RESTS] = SYNC_WAITS,
		[PAIR_FOLLOWS] = SYNC_FOLLOWS, [PAIR_JOINS] = SYNC_FOLLOWS,
	};
	struct program *program = context;

	shared_role(program->shared, role);
	if (!program->sync)
		return false;
	if (!sync_daemon_take_part(program->sync, parts[role], hub_turn(program, turn, unsure)))
		on_begin_anew(program, "the other box is the hub now");
	return parts[role] == SYNC_LEADS;
}

static void on_unsure(void *context)
{
	struct program *program = context;

	if (program->sync)
		sync_daemon_doubt(program->sync);
}

static void on_sync_ready(void *context, uint64_t turn)
{
	struct program *program = context;

	pair_ready(program->pair, turn_of(turn));
}

static void on_tick(void *context)
{
	struct program *program = context;

	if (!shared_tick(program->shared) || atomic_exchange(&program->hands_over, true))
		return;
	on_begin_anew(program, "sync has another identity here");
}

static void on_fault(void *context, enum err e)
{
	struct program *program = context;

	atomic_store(&program->fault, (int)e);
	if (!atomic_load(&program->begins_anew))
		kill(getpid(), SIGTERM);
}

bool paired_takes(struct program *program, enum err e)
{
	if (!program->pair || e != ERR_STOPPED)
		return false;
	on_begin_anew(program, "the other box went on without the newest write of this one");
	return true;
}

bool paired_open(struct program *program)
{
	const struct forward_config forward = {who, program};
	struct pair_hooks hooks = {
		.on_change = on_change,
		.on_role = on_role,
		.on_unsure = on_unsure,
		.on_begin_anew = on_begin_anew,
		.on_fault = on_fault,
		.on_tick = on_tick,
		.merge = reunited_merge,
		.ask_hub = hub_witness_ask,
		.context = program,
	};
	enum err e = hub_witness_new(program);

	if (!e && !pair_is_here(program->config.data_dir))
		return true;
	if (!e)
		e = forward_new(&forward, &program->forward);
	if (!e)
		e = shared_new(program->config.data_dir, &program->shared);
	if (!e) {
		hooks.forward = forward_receiver(program->forward);
		hooks.papers = shared_receiver(program->shared);
		e = pair_open(program->config.data_dir, &hooks, &program->pair, program->problem);
	}
	if (!e && program->pair && program->sync) {
		const struct sync_pair pair = {pair_number(program->pair), on_sync_ready, program};

		sync_daemon_pair(program->sync, &pair);
	}
	if (e && !program->problem[0])
		snprintf(program->problem, sizeof(program->problem), "%s", err_text(e));
	return !e;
}

/* --- figures ---------------------------------------------------------------------------------- */

static bool is_held(void *context)
{
	const struct program *program = context;
	enum pair_role role = pair_role(program->pair);

	return role == PAIR_WAITS || role == PAIR_RESTS;
}

/* For `systemctl status`. */
static void describe(void *context, struct buffer *out)
{
	static const char *const words[] = {
		[PAIR_WAITS] = "waits for the other box",
		[PAIR_ALONE] = "leads the pair alone",
		[PAIR_LEADS] = "leads the pair",
		[PAIR_RESTS] = "hands over to the other box",
		[PAIR_FOLLOWS] = "follows the other box",
		[PAIR_JOINS] = "catches up with the other box",
	};
	const struct program *program = context;

	buffer_append_format(out, ", %s", words[pair_role(program->pair)]);
}

void paired_watch(struct program *program)
{
	program->watchdog.is_held = is_held;
	program->watchdog.describe = describe;
}

static bool put_gauge(struct buffer *out, const char *name, const char *help, double value)
{
	return buffer_append_format(out,
				    "# HELP kedge_pair_%s %s\n# TYPE kedge_pair_%s gauge\n"
				    "kedge_pair_%s %g\n",
				    name, help, name, name, value);
}

static bool hears_witness(const struct pair_status *status)
{
	return !status->witness[0] || (status->witness_ms && !status->witness_problem[0]);
}

bool paired_write_metrics(const struct program *program, struct buffer *out)
{
	struct pair_status status;

	if (!program->pair)
		return true;
	pair_peek(program->pair, &status);
	return put_gauge(out, "leads", "Whether this box of the pair leads.",
			 status.role == PAIR_LEADS || status.role == PAIR_ALONE) &&
	       put_gauge(out, "level", "Whether this box has all that was acknowledged.",
			 status.facts.level) &&
	       put_gauge(out, "alone", "Whether this box acknowledges by itself.",
			 status.facts.alone) &&
	       put_gauge(out, "unsure", "Whether it does so without a yes.", status.facts.unsure) &&
	       put_gauge(out, "waits", "Whether this box answers no clients.",
			 status.role == PAIR_WAITS) &&
	       put_gauge(out, "witness_answers",
			 "Whether the witness answered last; 1 where none is named.",
			 hears_witness(&status)) &&
	       put_gauge(out, "turn", "How often one of the two went on alone.",
			 (double)status.facts.turn) &&
	       buffer_append_format(
		       out,
		       "# HELP kedge_pair_settle_seconds What writes waited for the other box.\n"
		       "# TYPE kedge_pair_settle_seconds summary\n"
		       "kedge_pair_settle_seconds_sum %g\nkedge_pair_settle_seconds_count %llu\n",
		       status.stream.settle_seconds, (unsigned long long)status.stream.settled);
}

/* --- anew ------------------------------------------------------------------------------------- */

/* As the kernel has them: a NUL after each. */
static char **read_list(const char *path)
{
	struct buffer all = BUFFER_INIT(ARGUMENTS_BYTES_MAX + 1);
	char **list = NULL, *text;
	size_t count = 0;

	if (!small_file_take(open(path, O_RDONLY | O_CLOEXEC), &all) && all.size &&
	    buffer_append(&all, bytes_of("", 1)))
		list = calloc(all.size, sizeof(*list));
	if (!list) {
		buffer_fini(&all);
		return NULL;
	}
	text = (char *)all.data + BUFFER_HEADROOM;
	for (size_t at = 0; at < all.size - 1; at += strlen(text + at) + 1)
		list[count++] = text + at;
	return list;
}

/* A socket unit's sockets come from systemd alone, which starts the service again. */
static bool has_sockets_of_others(char *const *variables)
{
	for (; *variables; variables++)
		if (!strncmp(*variables, "LISTEN_FDS=", 11))
			return true;
	return false;
}

int paired_begin_anew(const struct program *program, int status)
{
	char **args, **variables;

	if (!atomic_load(&program->begins_anew))
		return status;
	args = read_list("/proc/self/cmdline");
	variables = read_list("/proc/self/environ"); /* with what systemd_init() took out */
	if (variables && has_sockets_of_others(variables))
		return EXIT_FAULT;
	if (args && variables)
		execve("/proc/self/exe", args, variables);
	log_error("this box cannot start itself anew: start it again",
		  LOG_STRING("error", strerror(errno)));
	return EXIT_FAULT; /* its lists end with it */
}
