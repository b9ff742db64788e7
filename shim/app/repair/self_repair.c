/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/repair/self_repair.h"

#include "shim/app/pair/paired.h"
#include "shim/app/repair/sync_recovery.h"
#include "shim/app/runtime/program.h"
#include "shim/app/runtime/stop_signals.h"
#include "shim/base/exit.h"
#include "shim/base/log.h"
#include "shim/pair/repair/offline.h"
#include "shim/repair/rebuild.h"
#include "shim/repair/repair_log.h"
#include "shim/snapshot/check.h"
#include "shim/store/db/read_error.h"
#include "shim/store/db/room.h"
#include "shim/store/files/data_files.h"
#include "shim/store/load.h"

/* A value that the disk has zeroed looks like a placeholder, so those get one attempt too. */
void self_repair_consider(void *context, char obstacle[PROBLEM_BYTES])
{
	struct program *program = context;
	const char *data_dir = program->config.data_dir;
	struct verifier_state state = verifier_state(program->verifier);
	struct store_stats stats;

	if (room_wants_restart(program->store) && !atomic_exchange(&program->restarts, true)) {
		log_info("restarting kedge", LOG_STRING("why", "the disk has space again"));
		stop_signals_end_run();
		return;
	}
	if (program->pair || !state.is_confirmed ||
	    (!state.is_repairable && repair_log_count(data_dir, REPAIR_REPORTED_DAYS)))
		return;
	store_stats(program->store, &stats);
	if (rebuild_check_possible(data_dir, stats.in_use_bytes, obstacle))
		return;
	atomic_store(&program->repairs, true);
	if (atomic_exchange(&program->restarts, true))
		return;
	log_warn("restarting kedge to repair the database");
	stop_signals_end_run();
}

void self_repair_remember(struct program *program)
{
	if (!program->store_started ||
	    (!atomic_load(&program->repairs) && atomic_load(&program->fault) != ERR_DAMAGED))
		return;
	program->last_head = store_settled(program->store);
	program->last_index = load_take_index(program->store);
}

static const char *outcome_text(const struct rebuild_outcome *outcome)
{
	if (outcome->was_missing)
		return "the database file was missing or empty, so kedge has created a new one "
		       "from what "
		       "was left; see `kedge status`";
	return outcome->losses ? "repaired the database, but some data is lost; see `kedge status`"
			       : "repaired the database without loss. Replace the disk soon";
}

static void log_outcome(const struct check_report *report, const struct rebuild_outcome *outcome)
{
	log_warn(outcome_text(outcome), LOG_INT("corrected-pages", outcome->corrected_pages),
		 LOG_INT("rows-from-snapshots", report->rows_repaired),
		 LOG_INT("dropped-old-versions", outcome->dropped_rows),
		 LOG_INT("lost-values", outcome->lost_values), LOG_STRING("kept", outcome->kept));
}

static int repair_alone(struct program *program, int status)
{
	struct rebuild_options options = {.data_dir = program->config.data_dir,
					  .known_head = program->last_head,
					  .index = program->last_index,
					  .accepted = LOSSES_SERVED,
					  .is_automatic = true,
					  .is_confirmed = atomic_load(&program->repairs)};
	struct check_report report = {0};
	struct rebuild_outcome outcome;
	char problem[PROBLEM_BYTES];
	enum err e;

	sync_recovery_prepare(&options);
	e = rebuild_database(&options, &report, &outcome, problem);
	if (!e) {
		log_outcome(&report, &outcome);
		atomic_store(&program->restarts, true);
		return EXIT_OK;
	}
	log_error("cannot repair the database automatically", LOG_STRING("why", problem));
	/* A server that could run serves its intact data again.  The attempt counts, so that the
	 * limit ends the restarts. */
	atomic_store(&program->restarts,
		     status == EXIT_OK && !repair_log_add(options.data_dir, problem));
	/* The service manager tries again after a disk error, but not after EXIT_DAMAGED. */
	return e == ERR_DAMAGED ? EXIT_DAMAGED : EXIT_FAULT;
}

static int repair_member(struct program *program, int status)
{
	struct rebuild_options options = {.data_dir = program->config.data_dir,
					  .accepted = LOSSES_SERVED,
					  .is_automatic = true,
					  .is_confirmed = true};

	sync_recovery_prepare_best_copy(&options);
	return paired_repair(program, status, &options);
}

/* The losses are accepted after sync_recovery_prepare(), so that clients wait. */
static int recover_pair(struct program *program)
{
	struct rebuild_options options = {.data_dir = program->config.data_dir};
	char problem[PROBLEM_BYTES] = "";

	sync_recovery_prepare(&options);
	options.accepted = ~0u;
	if (!repair_lead_after_loss(&options, problem))
		return EXIT_OK;
	log_error("cannot prepare the recovery from the hub", LOG_STRING("why", problem));
	atomic_store(&program->restarts, false);
	return EXIT_FAULT;
}

static bool is_readable_again(const struct program *program)
{
	char problem[STORE_PROBLEM_BYTES];

	return read_error_has_occurred() &&
	       !store_check(program->config.data_dir, &(struct check_report){0}, problem);
}

int self_repair_run(struct program *program, int status)
{
	if (status == EXIT_OK && atomic_load(&program->recovers))
		status = recover_pair(program);
	else if (data_roles_of(program->config.data_dir).is_member)
		status = repair_member(program, status);
	else if ((status == EXIT_DAMAGED && !program->has_bad_sync_file) ||
		 atomic_load(&program->repairs))
		status = repair_alone(program, status);
	if (status == EXIT_DAMAGED && is_readable_again(program)) {
		log_warn("the disk returned a read error, but the database is intact. kedge only "
			 "needs a restart");
		status = EXIT_FAULT;
	}
	index_free(program->last_index);
	return status;
}
