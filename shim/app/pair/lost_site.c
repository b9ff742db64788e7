/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/pair/lost_site.h"

#include "shim/app/runtime/stop_signals.h"
#include "shim/base/log.h"
#include "shim/pair/membership/unused_store.h"
#include "shim/pair/repair/files.h"
#include "shim/store/files/data_files.h"

bool lost_site_is_empty(const struct program *program, const struct pair_status *status)
{
	const char *data_dir = program->config.data_dir;

	return program->sync && status->role == PAIR_WAITING && status->facts.stale &&
	       !status->is_suspended && data_roles_of(data_dir).is_site &&
	       unused_store_is_empty_while_open(data_dir);
}

void lost_site_recover(struct program *program)
{
	atomic_store(&program->recovers, true);
	if (atomic_exchange(&program->restarts, true))
		return;
	log_warn("restarting kedge to recover the lost database from the hub");
	stop_signals_end_run();
}

/* A corrupt database, even one that was set aside, may have writes that the hub lacks. */
static bool is_nothing_left(const struct pair_status *status)
{
	return status->other.number && status->other.role == PAIR_WAITING && status->other.stale &&
	       status->comparison.is_known && status->comparison.other == SURPLUS_NONE &&
	       !status->repair && !status->is_peer_damaged;
}

void lost_site_tick(struct program *program)
{
	struct pair_status status;

	if (!program->sync || pair_member_index(program->pair))
		return;
	pair_get_status(program->pair, &status);
	if (is_nothing_left(&status) && lost_site_is_empty(program, &status) &&
	    repair_files_have_room(program->config.data_dir, 0))
		lost_site_recover(program);
}
