/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/serve/paired.h"

#include "shim/base/exit.h"
#include "shim/base/log.h"
#include "shim/base/small_file.h"
#include "shim/pair/pair.h"
#include "shim/serve/forward.h"
#include "shim/serve/hub_witness.h"
#include "shim/serve/pair_member.h"
#include "shim/serve/paired_report.h"
#include "shim/serve/reunited.h"
#include "shim/serve/shared.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/prctl.h>
#include <unistd.h>

#define ARGUMENTS_BYTES_MAX (2 * 1024 * 1024) /* Linux's own bound */
#define SELF "/proc/self/exe"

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

	pair_member_set_lead(program->member, who(program));
	forward_look(program->forward);
}

bool paired_leader(const struct program *program, struct leader_metrics *ret_leader)
{
	if (program->pair)
		*ret_leader = pair_member_leader(program->member);
	return program->pair;
}

void paired_reload(struct program *program)
{
	if (!program->pair)
		return;
	reunited_reload(program);
	pair_settings_set_rules(&program->member->settings, reunited_rules_hash(program->reunited));
}

size_t paired_mismatches(const struct program *program,
			 struct setting_mismatch ret_mismatches[PAIR_SETTINGS_MAX])
{
	return program->pair ? pair_settings_mismatches(&program->member->settings, ret_mismatches)
			     : 0;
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

	if (!program->pair) {
		program->rpc.identity.term += pair_term_after_leaving(program->config.data_dir);
		return;
	}
	pair_member_open(program->member, &program->config, pair_number(program->pair),
			 store_identity(program->store).term);
	pair_settings_set_rules(&program->member->settings, reunited_rules_hash(program->reunited));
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
	log_info("restarting kedge", LOG_STRING("why", why));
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

	pair_term_set_epoch(&program->member->term, turn);
	shared_role(program->shared, role);
	if (!program->sync)
		return false;
	if (!sync_daemon_take_part(program->sync, parts[role], hub_turn(program, turn, unsure)))
		on_begin_anew(program, "the other member has taken over as the hub");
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

	pair_term_save(&program->member->term);
	forward_look(program->forward);
	if (!shared_tick(program->shared) || atomic_exchange(&program->hands_over, true))
		return;
	on_begin_anew(program, "the sync identity has changed");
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
	on_begin_anew(program, "the other member took over without this member's latest write");
	return true;
}

bool paired_open(struct program *program)
{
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
		e = pair_member_new(&program->member);
	if (!e)
		e = forward_new(&(struct forward_config){who, program, program->member},
				&program->forward);
	if (!e)
		e = reunited_new(&program->config, &program->reunited, program->problem);
	if (!e)
		e = shared_new(program->config.data_dir, &program->shared);
	if (!e) {
		hooks.forward = forward_receiver(program->forward);
		hooks.papers = shared_receiver(program->shared);
		e = pair_open(program->config.data_dir, &hooks, &program->pair, program->problem);
	}
	if (!e && program->pair)
		program->report_pair = paired_report_summary;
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
	const struct program *program = context;

	buffer_append_format(out, ", pair: %s", paired_role_name(pair_role(program->pair)));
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
	return put_gauge(out, "leads", "Whether this member is the leader of its pair.",
			 status.role == PAIR_LEADS || status.role == PAIR_ALONE) &&
	       put_gauge(out, "level",
			 "Whether this member is caught up with all acknowledged writes.",
			 status.facts.level) &&
	       put_gauge(out, "alone",
			 "Whether this member acknowledges writes without a follower (degraded).",
			 status.facts.alone) &&
	       put_gauge(out, "unsure",
			 "Whether this member leads without quorum, so a split brain is possible.",
			 status.facts.unsure) &&
	       put_gauge(out, "waits",
			 "Whether this member is not serving because it waits for a leader.",
			 status.role == PAIR_WAITS) &&
	       put_gauge(out, "witness_answers",
			 "Whether the witness answered the last request; 1 without a witness.",
			 hears_witness(&status)) &&
	       put_gauge(out, "turn",
			 "The pair's epoch, which grows at each failover and switchover.",
			 (double)status.facts.turn) &&
	       buffer_append_format(
		       out,
		       "# HELP kedge_pair_settle_seconds Time that commits waited for the "
		       "follower.\n"
		       "# TYPE kedge_pair_settle_seconds summary\n"
		       "kedge_pair_settle_seconds_sum %g\nkedge_pair_settle_seconds_count %llu\n",
		       status.stream.settle_seconds, (unsigned long long)status.stream.settled) &&
	       paired_report_metrics(program, &status, out) &&
	       pair_settings_write_metrics(&program->member->settings, out);
}

/* --- anew ------------------------------------------------------------------------------------- */

/* As the kernel has them: a NUL after each. */
static char **read_list(const char *path)
{
	struct buffer all = BUFFER_INIT(ARGUMENTS_BYTES_MAX + 1);
	char **list = NULL, *text;
	size_t count = 0;

	if (!small_file_take(open(path, O_RDONLY | O_CLOEXEC), &all) &&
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

/* The kernel names a process after the last component of the path that was executed. */
void paired_restore_name(void)
{
	const char *path = (const char *)getauxval(AT_EXECFN);

	if (path && !strcmp(path, SELF))
		prctl(PR_SET_NAME, program_invocation_short_name);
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
		execve(SELF, args, variables);
	log_error("cannot restart kedge automatically. Start it again",
		  LOG_STRING("error", strerror(errno)));
	return EXIT_FAULT; /* its lists end with it */
}
