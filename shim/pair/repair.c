/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/repair.h"

#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/pair/core.h"
#include "shim/snapshot/check.h"
#include "shim/store/files/datadir.h"
#include "shim/store/files/set_aside.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#define CHECK_MS 1000

/* Whether the peer took part in every write that this member has acknowledged. */
static bool has_no_only_copy(const struct election_facts *facts)
{
	return facts->epoch && !facts->degraded && !facts->diverged && !facts->unreplicated &&
	       !facts->chosen && !facts->foreign_from && !facts->peer_restored;
}

/* The member runs on the empty database that has replaced the corrupt one. */
static bool awaits_copy(const struct pair_core *core)
{
	struct store_stats stats;

	if (!core->state.member.history.is_repairing)
		return false;
	store_stats(core->store, &stats);
	return !stats.key_count;
}

/* --- what to do next -------------------------------------------------------------------------- */

static bool has_room_for_copy(const struct pair_core *core)
{
	struct store_stats stats;
	struct statvfs disk;

	store_stats(core->store, &stats);
	return statvfs(core->data_dir, &disk) || !disk.f_blocks ||
	       (int64_t)(disk.f_bavail * disk.f_frsize) >
		       stats.in_use_bytes + (int64_t)DISK_RESERVE_BYTES;
}

static bool may_peer_lack_writes(const struct pair_core *core)
{
	return core->election.other.behind || core->election.facts.peer_restored ||
	       core->election.saw_restored_peer || core->peer_incidents & INCIDENT_WRITES_MISSING;
}

/* The member has handed over, and nothing but its peer's data would remain after a catch-up. */
static bool has_handed_over(const struct election *election)
{
	return election->role == PAIR_WAITING && election->other.role == PAIR_DEGRADED &&
	       election->other.heard == election->number && !election->facts.in_sync &&
	       has_no_only_copy(&election->facts) && election->comparison.is_known &&
	       election->comparison.own <= SURPLUS_UNACKNOWLEDGED;
}

static enum repair_step find_step(const struct pair_repair *repair)
{
	const struct pair_core *core = repair->core;
	enum pair_role role = core->election.role;

	if (repair->own != INTEGRITY_DAMAGED && !core->state.member.history.is_repairing)
		return REPAIR_NONE;
	if (!core->election.other.number)
		return REPAIR_NOT_IN_SYNC;
	if (repair->own != INTEGRITY_DAMAGED) /* the copy has arrived, and the member catches up */
		return REPAIR_UNDER_WAY;
	if (repair->peer == INTEGRITY_DAMAGED)
		return REPAIR_PEER_DAMAGED;
	if (repair->peer == INTEGRITY_UNKNOWN && !repair->accepts_loss)
		return REPAIR_PEER_TOO_OLD;
	if (core->state.member.history.is_repairing)
		return may_peer_lack_writes(core) && !repair->accepts_loss ? REPAIR_PEER_BEHIND
									   : REPAIR_UNDER_WAY;
	if (!has_no_only_copy(&core->election.facts) || role == PAIR_CATCHING_UP ||
	    may_peer_lack_writes(core) || (role == PAIR_WAITING && !core->must_withdraw))
		return REPAIR_NOT_IN_SYNC;
	if (set_aside_usage(core->data_dir, REPAIR_KIND).count >= REPAIRS_MAX)
		return REPAIR_LIMIT_REACHED;
	return has_room_for_copy(core) ? REPAIR_UNDER_WAY : REPAIR_NO_SPACE;
}

/* --- acting ----------------------------------------------------------------------------------- */

static void announce_integrity(struct pair_repair *repair)
{
	struct verifier_state state = verifier_state(repair->verifier);
	enum member_integrity own = INTEGRITY_UNVERIFIED;

	if (repair->peer != INTEGRITY_DAMAGED)
		repair->request = 0;
	else if (!repair->request)
		repair->request = verifier_request(repair->verifier);
	if (state.is_confirmed || awaits_copy(repair->core))
		own = INTEGRITY_DAMAGED;
	else if (repair->request && state.passed >= repair->request && !state.is_damaged)
		own = INTEGRITY_VERIFIED;
	repair->core->election.must_announce |= own != repair->own;
	repair->own = own;
}

static void act(struct pair_repair *repair, enum repair_step step)
{
	struct pair_core *core = repair->core;
	bool is_verified = repair->peer == INTEGRITY_VERIFIED;

	if (core->state.member.history.is_repairing) {
		core->must_withdraw =
			awaits_copy(core) && (step != REPAIR_UNDER_WAY ||
					      !(is_verified || repair->peer == INTEGRITY_UNKNOWN));
		return;
	}
	if (!core->must_withdraw && is_verified && step == REPAIR_UNDER_WAY)
		log_warn(
			"pair: the database is corrupt, and the peer's is intact; this member hands"
			" over and takes a copy");
	core->must_withdraw = is_verified && step == REPAIR_UNDER_WAY;
	if (core->must_withdraw && has_handed_over(&core->election))
		core_restart_for_repair(core);
	/* Without a repair, clients are still better served by the intact member. */
	else if (is_verified && (step == REPAIR_NO_SPACE || step == REPAIR_LIMIT_REACHED) &&
		 core->election.role == PAIR_LEADER && !core->election.intent)
		election_set_intent(&core->election, INTENT_SWITCHOVER);
}

void repair_update(struct pair_repair *repair, enum member_integrity peer)
{
	struct pair_core *core = repair->core;
	enum repair_step step;

	if (!repair->verifier || core->is_fatal || core->is_stopping)
		return;
	repair->peer = peer;
	/* The member is in sync or was promoted, or a crash left its database in place. */
	if (core->state.member.history.is_repairing && !core->election.facts.stale) {
		core->state.member.history.is_repairing = false;
		if (!core_write_facts(core))
			return;
	}
	announce_integrity(repair);
	step = find_step(repair);
	act(repair, step);
	pthread_mutex_lock(&core->lock);
	core->status.repair = step;
	core->status.is_replacing = core->state.member.history.is_repairing;
	core->status.is_peer_damaged = peer == INTEGRITY_DAMAGED;
	pthread_mutex_unlock(&core->lock);
}

bool repair_must_stop(struct pair_repair *repair)
{
	struct pair_core *core = repair->core;
	enum err e = core->ancestry.read_error;

	if ((e != ERR_DAMAGED && e != ERR_STORAGE) || !repair->verifier ||
	    !has_no_only_copy(&core->state.member.facts))
		return false;
	if (core->is_fatal)
		return true;
	if (repair->own == INTEGRITY_DAMAGED && !awaits_copy(core)) {
		core_restart_for_repair(core);
	} else {
		core->is_fatal = true;
		core->hooks.on_fault(core->hooks.context, e);
	}
	return true;
}

static void on_time(struct loop_timer *timer)
{
	struct pair_repair *repair = container_of(timer, struct pair_repair, timer);

	repair_update(repair, repair->peer);
	if (repair->core->election.must_announce)
		core_decide(repair->core);
}

void repair_start(struct pair_repair *repair, struct verifier *verifier)
{
	if (!verifier)
		return;
	repair->verifier = verifier;
	repair->timer.fn = on_time;
	repair_update(repair, INTEGRITY_UNKNOWN);
	loop_timer_start(repair->core->loop, &repair->timer, CHECK_MS, CHECK_MS);
}

void repair_stop(struct pair_repair *repair)
{
	loop_timer_stop(&repair->timer);
}

/* --- setting the database aside --------------------------------------------------------------- */

static enum err check_allowed(const char *data_dir, const struct member_record *member,
			      bool is_confirmed, char *problem)
{
	struct check_report report = {0};

	if (!has_no_only_copy(&member->facts) || member->is_refused)
		return problem_say(problem, ERR_DAMAGED,
				   "it may have the only copy of acknowledged writes");
	if (set_aside_usage(data_dir, REPAIR_KIND).count >= REPAIRS_MAX)
		return problem_say(
			problem, ERR_DAMAGED,
			"it has done so %d times. Replace the disk, or move the directories"
			" " STORE_DB_NAME "." REPAIR_KIND "-N elsewhere",
			REPAIRS_MAX);
	if (!is_confirmed && store_check(data_dir, &report, problem) != ERR_DAMAGED)
		return problem_say(problem, ERR_DAMAGED, "no checksum of the database is wrong");
	return ERR_OK;
}

/* The directory can be given to any command as its --data-dir. */
static enum err move_database(const char *data_dir, struct pair_state *state, char *problem)
{
	char directory[PATH_MAX], path[PATH_MAX + sizeof(STORE_DB_NAME)];
	enum err e = set_aside_path(data_dir, REPAIR_KIND, directory, problem);

	if (!e && mkdir(directory, 0700))
		e = problem_say(problem, ERR_STORAGE, "cannot create %s: %s", directory,
				strerror(errno));
	if (e)
		return e;
	snprintf(path, sizeof(path), "%s/" STORE_DB_NAME, directory);
	state->member.history.is_repairing = true;
	e = pair_state_write(state, problem);
	if (!e)
		e = set_aside_database(data_dir, path, problem);
	if (!e)
		e = datadir_sync(directory, problem);
	if (!e)
		log_warn("pair: moved the corrupt database aside; this member takes a copy from "
			 "its peer. No action is needed, whatever other lines about this database "
			 "advise",
			 LOG_STRING("directory", directory));
	return e;
}

bool repair_set_aside(const char *data_dir, bool is_confirmed)
{
	char problem[PROBLEM_BYTES] = "";
	struct pair_state state;
	int lock_fd = -1;
	enum err e;

	if (pair_state_open(data_dir, &state, problem))
		return false;
	e = datadir_lock(data_dir, &lock_fd, problem);
	if (!e)
		e = check_allowed(data_dir, &state.member, is_confirmed, problem);
	if (!e)
		e = move_database(data_dir, &state, problem);
	if (e)
		log_error("pair: this member does not replace its database automatically",
			  LOG_STRING("why", problem));
	datadir_unlock(lock_fd);
	pair_state_close(&state);
	return !e;
}
