/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/pair/paired.h"

#include "shim/app/pair/divergence_merge.h"
#include "shim/app/pair/hub_promotion.h"
#include "shim/app/pair/hub_witness.h"
#include "shim/app/pair/identity_sync.h"
#include "shim/app/pair/lost_site.h"
#include "shim/app/pair/paired_report.h"
#include "shim/app/pair/settings_load.h"
#include "shim/app/pair/sync_position.h"
#include "shim/app/runtime/origin.h"
#include "shim/app/runtime/stop_signals.h"
#include "shim/base/exit.h"
#include "shim/base/log.h"
#include "shim/base/plain.h"
#include "shim/pair/forward/forward.h"
#include "shim/pair/forward/pair_member.h"
#include "shim/pair/pair.h"
#include "shim/pair/repair/offline.h"
#include "shim/store/files/data_files.h"
#include "sync/enrol/bundle_base.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* --- which member serves clients -------------------------------------------------------------- */

static enum lead who(void *context)
{
	const struct program *program = context;
	const struct ha_pair *pair = program->pair;

	switch (pair ? pair_role(pair) : PAIR_WAITING) {
	case PAIR_DEGRADED:
		return LEAD_ALONE;
	case PAIR_LEADER:
		return LEAD_HERE;
	case PAIR_FOLLOWER:
		return LEAD_THERE;
	case PAIR_WAITING:
	case PAIR_HANDING_OVER:
	case PAIR_CATCHING_UP:
		break;
	}
	return pair && pair_is_readable(pair) ? LEAD_NOBODY : LEAD_UNSURE;
}

static void on_change(void *context)
{
	struct program *program = context;

	pair_member_set_lead(program->member, who(program));
	forward_refresh(program->forward);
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
	divergence_merge_reload(program);
	pair_settings_reload(&program->member->settings, &program->config);
	pair_settings_set_rules(&program->member->settings,
				divergence_merge_rules_hash(program->merge));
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

bool paired_is_unfenced(const struct program *program)
{
	struct pair_status status = {0};

	if (program->pair)
		pair_get_status(program->pair, &status);
	return status.facts.unfenced;
}

void paired_attach_port(struct program *program)
{
	const struct forward_endpoints place = {
		.loop = program->loop,
		.store = program->store,
		.transport = program->pair ? pair_transport(program->pair) : NULL,
		.server = &program->port,
	};

	if (!program->pair) {
		program->rpc.identity.term += pair_term_after_leaving(program->config.data_dir);
		return;
	}
	pair_state_mark(program->config.data_dir);
	pair_settings_load(&program->member->settings, &program->config);
	pair_member_open(program->member, program->config.data_dir, pair_number(program->pair),
			 store_identity(program->store).term);
	pair_settings_set_rules(&program->member->settings,
				divergence_merge_rules_hash(program->merge));
	forward_open(program->forward, &place);
	identity_sync_open(program->identity, place.transport);
}

/* --- stopping --------------------------------------------------------------------------------- */

static void on_restart(void *context, const char *why)
{
	struct program *program = context;

	if (atomic_exchange(&program->restarts, true))
		return;
	atomic_store(&program->restarts_for_disk, why == pair_restart_for_disk);
	log_info("restarting kedge", LOG_STRING("why", why));
	stop_signals_end_run();
}

static void on_repair(void *context)
{
	struct program *program = context;

	atomic_store(&program->repairs, true);
	atomic_store(&program->hands_over, true);
	on_restart(program, "repairing the corrupt database");
}

int paired_repair(struct program *program, int status, const struct rebuild_options *recovery)
{
	bool is_wanted = atomic_load(&program->repairs);
	const struct repair_handoff handoff = {
		.is_requested = is_wanted,
		.index = program->stand_in[0] ? NULL : program->last_index,
		.head = program->last_head,
		.recovery = recovery,
	};

	if (program->stand_in[0] && program->store_started && !is_wanted)
		repair_files_clean(program->config.data_dir);
	/* If a suspended member finds corruption, it is not in the database. */
	if (!is_wanted && (status != EXIT_DAMAGED || program->stand_in[0]))
		return status;
	atomic_store(&program->restarts, repair_between_runs(program->config.data_dir, &handoff));
	return atomic_load(&program->restarts) ? EXIT_OK : EXIT_DAMAGED;
}

/* --- sync ------------------------------------------------------------------------------------- */

/* A hub gives the site's link to the member with the higher number.  If both members lead, that is
 * the one whose history survives: the member with a vote, or else the first member.  A member
 * without a vote ranks below the previous leader, and gets the link only after the hub has given up
 * on that leader. */
static uint64_t hub_epoch(const struct program *program, uint64_t epoch, bool unfenced)
{
	return 4 * (epoch - unfenced) + 2 * !unfenced + !pair_member_index(program->pair);
}

static uint64_t epoch_of(uint64_t hub_epoch)
{
	return hub_epoch / 4 + !(hub_epoch & 2);
}

static bool on_role(void *context, enum pair_role role, uint64_t epoch, bool unfenced)
{
	static const enum sync_part parts[] = {
		[PAIR_WAITING] = SYNC_WAITS,	[PAIR_DEGRADED] = SYNC_LEADS,
		[PAIR_LEADER] = SYNC_LEADS,	[PAIR_HANDING_OVER] = SYNC_WAITS,
		[PAIR_FOLLOWER] = SYNC_FOLLOWS, [PAIR_CATCHING_UP] = SYNC_FOLLOWS,
	};
	struct program *program = context;

	pair_term_set_epoch(&program->member->term, epoch);
	identity_sync_role(program->identity, role);
	if (!program->sync)
		return false;
	if (!sync_daemon_take_part(program->sync, parts[role], hub_epoch(program, epoch, unfenced)))
		on_restart(program, parts[role] == SYNC_FOLLOWS
					    ? "the other member has taken over as the hub"
					    : "the other member may have acted as the hub");
	return parts[role] == SYNC_LEADS;
}

/* With a watermark, both members would assign the same dots.  The promotion is stored when this
 * function returns, so after a failure the process ends here as it would in a crash. */
static void on_unfenced(void *context)
{
	struct program *program = context;
	char problem[PROBLEM_BYTES] = "";

	if (!program->sync ||
	    (!origin_check_store(program->config.data_dir, program->store, problem) &&
	     !sync_daemon_doubt(program->sync)))
		return;
	/* The log's thread would not have time to write this. */
	plain_line(stderr, "kedge: cannot take over from the other member: %s",
		   problem[0] ? problem : fault_last());
	_exit(EXIT_FAILED);
}

static enum err before_replace(void *context, char problem[PAIR_PROBLEM_BYTES])
{
	struct program *program = context;

	return identity_sync_exclude_peer(program->identity, problem);
}

static void on_sync_ready(void *context, uint64_t epoch)
{
	struct program *program = context;

	pair_ready(program->pair, epoch_of(epoch));
}

static bool has_follower(void *context)
{
	struct program *program = context;

	return pair_role(program->pair) == PAIR_LEADER;
}

static void on_tick(void *context)
{
	struct program *program = context;
	const struct problem_list problems =
		problem_list_for_wire(self_check_problems(&program->self_check));

	if (pair_role(program->pair) != PAIR_DEGRADED)
		program->degraded_ns = 0;
	else if (!program->degraded_ns)
		program->degraded_ns = clock_now_ns(&clock_system);
	pair_set_problems(program->pair, &problems);
	volume_keeper_set_peer_wish(program->keeper,
				    transport_exchange_volume(pair_transport(program->pair),
							      volume_keeper_wish(program->keeper)));
	pair_term_save(&program->member->term);
	forward_refresh(program->forward);
	lost_site_tick(program);
	hub_promotion_tick(program);
	if (!identity_sync_tick(program->identity) || atomic_exchange(&program->hands_over, true))
		return;
	on_restart(program, "the sync identity has changed");
}

static int64_t stalled_ms(void *context)
{
	struct program *program = context;

	return stall_watch_check(&program->stall_watch);
}

static void on_fault(void *context, enum err e)
{
	struct program *program = context;

	atomic_store(&program->fault, (int)e);
	stop_signals_end_run();
}

bool paired_handle_fault(struct program *program, enum err e)
{
	if (!program->pair || e != ERR_STOPPED)
		return false;
	on_restart(program, "the other member took over without this member's latest write");
	return true;
}

static uint64_t count_connections(void *context)
{
	const struct program *program = context;

	return program->sync ? sync_daemon_connections(program->sync) : 0;
}

void paired_choose_store(struct program *program)
{
	if (repair_starts_suspended(program->config.data_dir))
		snprintf(program->stand_in, sizeof(program->stand_in), "%s/" REPAIR_STAND_IN,
			 program->config.data_dir);
}

bool paired_open(struct program *program)
{
	const struct data_roles roles = data_roles_of(program->config.data_dir);
	struct pair_hooks hooks = {
		.on_change = on_change,
		.on_role = on_role,
		.on_unfenced = on_unfenced,
		.before_replace = before_replace,
		.on_restart = on_restart,
		.on_repair = on_repair,
		.on_fault = on_fault,
		.on_tick = on_tick,
		.stalled_ms = stalled_ms,
		.merge = divergence_merge_merge,
		.sync_writes_read = sync_writes_read,
		.sync_position_read = sync_position_read,
		.sync_position_is_reached = program->sync ? sync_position_is_reached : NULL,
		.sync_acknowledged_read =
			roles.is_site && !roles.is_hub ? sync_acknowledged_read : NULL,
		.ask_hub = hub_witness_ask,
		.hub_connections = count_connections,
		.is_metered = program->config.sync_metered,
		.context = program,
	};
	enum err e = hub_witness_new(program);

	if (!e && !pair_is_configured(program->config.data_dir)) {
		/* A server that has left its pair must not keep copies of private keys. */
		(void)bundle_base_save(program->config.data_dir, bytes_of(NULL, 0),
				       (char[ENROL_PROBLEM_BYTES]){""});
		return true;
	}
	pair_settings_virtual_ip(&program->config, hooks.virtual_ip);
	if (!e)
		e = pair_member_new(&program->member);
	if (!e)
		e = forward_new(&(struct forward_config){who, program, program->member},
				&program->forward);
	if (!e)
		e = divergence_merge_new(&program->config, &program->merge, program->problem);
	if (!e)
		e = identity_sync_new(program->config.data_dir, &program->identity);
	if (!e)
		e = hub_promotion_new(program->config.data_dir, &program->promotion);
	if (!e) {
		hooks.forward = forward_receiver(program->forward);
		hooks.identity = identity_sync_receiver(program->identity);
		e = pair_open(program->config.data_dir, &hooks, &program->pair, program->problem);
	}
	if (!e && program->pair) {
		program->report_pair = paired_report_summary;
		program->add_pair_problems = paired_report_problems;
	}
	if (!e && program->pair && program->sync) {
		const struct sync_pair pair = {pair_number(program->pair), on_sync_ready, program,
					       has_follower};

		sync_daemon_pair(program->sync, &pair);
	}
	if (e && !program->problem[0])
		snprintf(program->problem, sizeof(program->problem), "%s", err_text(e));
	return !e;
}

/* A restored member leads without a promotion, so on_unfenced() does not check its database. */
enum err paired_link(struct program *program)
{
	enum err e = pair_link(program->pair, program->store, program->problem);
	struct pair_status status;

	if (e || !program->pair)
		return e;
	pair_get_status(program->pair, &status);
	return status.facts.chosen ? origin_check_store(program->config.data_dir, program->store,
							program->problem)
				   : ERR_OK;
}

/* --- status and metrics ----------------------------------------------------------------------- */

/* While a member receives a full copy, its writer waits for the leader too. */
static bool is_held(void *context)
{
	const struct program *program = context;
	enum pair_role role = pair_role(program->pair);

	if (stall_watch_ms(&program->stall_watch) >= program->watchdog.request_timeout_ms)
		return false;
	return role == PAIR_WAITING || role == PAIR_HANDING_OVER || role == PAIR_CATCHING_UP;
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
	stall_watch_start(&program->stall_watch, program->loop, program->store);
}

static bool put_gauge(struct buffer *out, const char *name, const char *help, double value)
{
	return buffer_append_format(out,
				    "# HELP kedge_pair_%s %s\n# TYPE kedge_pair_%s gauge\n"
				    "kedge_pair_%s %g\n",
				    name, help, name, name, value);
}

static bool is_witness_reachable(const struct pair_status *status)
{
	return !status->witness[0] || (status->witness_ms && !status->witness_problem[0]);
}

bool paired_write_metrics(const struct program *program, struct buffer *out)
{
	struct pair_status status;

	if (!program->pair)
		return true;
	pair_get_status(program->pair, &status);
	return put_gauge(out, "leads", "Whether this member is the leader of its pair.",
			 status.role == PAIR_LEADER || status.role == PAIR_DEGRADED) &&
	       put_gauge(out, "level",
			 "Whether this member is caught up with all acknowledged writes.",
			 status.facts.in_sync) &&
	       put_gauge(out, "alone",
			 "Whether this member acknowledges writes without a follower (degraded).",
			 status.facts.degraded) &&
	       put_gauge(out, "unsure",
			 "Whether this member leads without quorum, so a split brain is possible.",
			 status.facts.unfenced) &&
	       put_gauge(out, "waits",
			 "Whether this member is not serving because it waits for a leader.",
			 status.role == PAIR_WAITING) &&
	       put_gauge(out, "witness_answers",
			 "Whether the witness answered the last request; 1 without a witness.",
			 is_witness_reachable(&status)) &&
	       put_gauge(out, "turn",
			 "The pair's epoch, which grows at each failover and switchover.",
			 (double)status.facts.epoch) &&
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
