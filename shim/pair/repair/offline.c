/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/repair/offline.h"

#include "shim/base/log.h"
#include "shim/base/user_path.h"
#include "shim/pair/lineage/ancestry.h"
#include "shim/pair/membership/unused_store.h"
#include "shim/pair/repair/decision.h"
#include "shim/pair/repair/files.h"
#include "shim/pair/replication/snapshot_install.h"
#include "shim/repair/install.h"
#include "shim/snapshot/check.h"
#include "shim/store/files/datadir.h"
#include "shim/store/files/seen.h"

#include <assert.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

/* After these, the records of the database may be older than its newest write. */
#define LOSSES_OF_COMMITS (LOSS_TAIL | LOSS_OUTDATED)

struct member_repair {
	const char *data_dir;
	struct repair_handoff handoff;
	struct pair_state state;
	bool is_own_file;	/* the member's rights belong to this database file */
	unsigned accepted;	/* by an automatic repair */
	struct history_tip tip; /* as the corrupt database shows it */
	bool is_lossless;	/* the rebuild has failed although it found nothing wrong */
	const struct rebuild_options *given; /* for a repair that accepts a loss */
	uint64_t chosen_id; /* the new cluster ID, if the member is to lead despite a loss */
};

static enum err open_member(struct member_repair *repair, char *problem)
{
	uint8_t disk[PAIR_DISK_BYTES];
	enum err e = pair_state_open(repair->data_dir, &repair->state, problem);

	pair_state_disk(repair->data_dir, disk);
	repair->is_own_file = !e && !memcmp(disk, repair->state.member.disk, sizeof(disk));
	return e;
}

static int64_t known_head(const struct member_repair *repair)
{
	if (repair->handoff.index)
		return repair->handoff.head;
	return repair->is_own_file ? repair->state.member.left_at : 0;
}

/* The member keeps its rights with the new file, and remembers which values that file lacks. */
static void note_rebuild(struct member_repair *repair, const struct rebuild_outcome *outcome)
{
	int64_t *lost_from = &repair->state.member.history.lost_from;

	if (repair->is_own_file)
		pair_state_disk(repair->data_dir, repair->state.member.disk);
	if (outcome->lost_values)
		*lost_from = MIN(*lost_from ? *lost_from : INT64_MAX, outcome->lost_from);
}

static struct rebuild_donor peer_donor(const struct member_repair *repair, char path[PATH_MAX])
{
	snprintf(path, PATH_MAX, "%s/" REPAIR_DONOR, repair->data_dir);
	return (struct rebuild_donor){.path = path,
				      .common_revision = repair->state.member.history.repair.common,
				      .is_peer = true};
}

/* --- what the corrupt database shows of its history ------------------------------------------- */

static sqlite3_stmt *bind_record(struct conn *conn, enum stmt id, struct bytes name)
{
	sqlite3_stmt *stmt = conn_stmt(conn, id);

	if (stmt)
		sqlite3_bind_blob(stmt, 1, name.data, (int)name.size, SQLITE_STATIC);
	return stmt;
}

/* Returns whether the record is known.  The value is valid until the next call. */
static bool read_record(const struct rebuild *rebuild, struct conn *conn, struct bytes name,
			struct bytes *ret_value)
{
	sqlite3_stmt *stmt = bind_record(conn, STMT_STATE_GET, name);
	bool found = false;

	if (!stmt || conn_step(conn, stmt, &found))
		return false;
	ret_value->data = found ? sqlite3_column_blob(stmt, 0) : NULL;
	ret_value->size = found ? (size_t)sqlite3_column_bytes(stmt, 0) : 0;
	return found || !rebuild_may_lack(rebuild, name);
}

static struct history_tip read_tip(const struct rebuild *rebuild, struct conn *conn,
				   const struct rebuild_outcome *outcome)
{
	struct history_tip tip = {.head = outcome->head, .settled = outcome->head - 1};
	struct bytes record;
	struct terms terms;
	int64_t marked = 0;

	if (!conn_setting_get(conn, SETTING_GROUP_HEAD, 0, &marked) && marked == tip.head)
		conn_setting_get(conn, SETTING_GROUP_BEFORE, tip.settled, &tip.settled);
	if (!(outcome->losses & LOSSES_OF_COMMITS) &&
	    read_record(rebuild, conn, TERMS_NAME, &record) && terms_read(record, &terms))
		tip.term = terms_mark_at(&terms, tip.head);
	sqlite3_reset(conn->stmt[STMT_STATE_GET]);
	if (read_record(rebuild, conn, ANCESTRY_USERS_NAME, &record)) {
		tip.users_revision = ancestry_users_revision(record);
		tip.is_exact = !(outcome->losses & (LOSSES_OF_COMMITS | LOSS_ROWS));
	}
	sqlite3_reset(conn->stmt[STMT_STATE_GET]);
	return tip;
}

/* The rebuild accepts every loss, so that one pass both reads the history and tries the repair. */
static enum err examine(void *context, const struct rebuild *rebuild, struct conn *target,
			const struct rebuild_outcome *outcome, char problem[PROBLEM_BYTES])
{
	struct member_repair *repair = context;

	repair->tip = read_tip(rebuild, target, outcome);
	if (outcome->losses & ~repair->accepted)
		return problem_say(problem, ERR_DAMAGED, "some corrupt data has no intact copy");
	return ERR_OK;
}

/* The newest revision that clients were told about, according to files outside the database. */
static int64_t known_settled(const struct member_repair *repair)
{
	const struct pair_history *history = &repair->state.member.history;
	int64_t settled = history->settled;
	struct seen seen;

	seen_open(&seen, repair->data_dir);
	/* A start also records a last group of unknown outcome there. */
	if (seen.cluster_id == history->cluster_id && seen.revision > repair->tip.head)
		settled = MAX(settled, seen.revision);
	seen_close(&seen);
	return settled;
}

/* What the member recorded at a clean shutdown is better evidence than a corrupt file. */
static void note_tip(struct member_repair *repair)
{
	struct pair_history *history = &repair->state.member.history;
	struct history_tip tip = repair->tip;
	int64_t settled = known_settled(repair), known = MAX(known_head(repair), settled);

	if (known_head(repair) && history->tip.is_exact && tip.head <= known)
		return;
	/* An attempt that has read nothing must not discard what an earlier one has read. */
	if (!tip.head && repair->is_own_file && history->tip.head >= MAX(known, 1))
		return;
	if (tip.head < known)
		tip = (struct history_tip){.head = known, .users_revision = tip.users_revision};
	tip.is_unread = !repair->tip.head && !known_head(repair);
	tip.settled = MAX(tip.settled, settled);
	history->tip = tip;
}

/* --- repairs that accept a loss --------------------------------------------------------------- */

static bool has_best_copy(const struct member_record *member)
{
	enum repair_standing standing = member->history.repair.standing;

	return standing == STANDING_BEST_COPY ||
	       (member->facts.degraded && standing != STANDING_PEER_LEADS);
}

/* After a loss, a member that does not lead needs a full copy from its peer. */
static enum err check_peer_can_copy(const struct member_record *member, char *problem)
{
	if (member->history.repair.standing != STANDING_PEER_CORRUPT)
		return ERR_OK;
	return problem_say(
		problem, ERR_DAMAGED,
		"the other member may have newer writes, and its database is corrupt too, so this "
		"member could not serve after the repair. Nothing was changed. Start this member, "
		"and follow the advice of `kedge pair status`");
}

/* The terms would claim rows that are lost.  Without them, the peer saves its own database to a
 * file before it takes this one. */
static enum err finish_with_loss(void *context, const struct rebuild *rebuild, struct conn *target,
				 const struct rebuild_outcome *outcome, char problem[PROBLEM_BYTES])
{
	struct member_repair *repair = context;
	const struct rebuild_options *given = repair->given;
	enum err e = given->finish
			     ? given->finish(given->context, rebuild, target, outcome, problem)
			     : ERR_OK;
	sqlite3_stmt *stmt;
	int64_t id = 0;

	if (e || !(outcome->losses & ~(unsigned)LOSSES_IN_PLACE))
		return e;
	if (!has_best_copy(&repair->state.member))
		return check_peer_can_copy(&repair->state.member, problem);
	stmt = bind_record(target, STMT_STATE_DELETE, TERMS_NAME);
	e = stmt ? conn_run(target, stmt) : ERR_STORAGE;
	if (!e)
		e = conn_setting_get(target, SETTING_CLUSTER_ID, 0, &id);
	repair->chosen_id = (uint64_t)id;
	if (e || given->is_dry_run)
		return e;
	/* A crash may follow the installation.  Until then, no database has this new ID. */
	repair->state.member.history.chosen_id = repair->chosen_id;
	return pair_state_write(&repair->state, problem);
}

static enum err rebuild_with_loss(struct member_repair *repair, struct check_report *report,
				  struct rebuild_outcome *ret_outcome, char *problem)
{
	struct pair_history *history = &repair->state.member.history;
	struct rebuild_options own = *repair->given;
	struct rebuild_donor donors[2];
	char path[PATH_MAX];
	enum err e;

	assert(own.donor_count <= 1);
	if (own.donor_count)
		donors[0] = own.donors[0];
	donors[own.donor_count] = peer_donor(repair, path);
	own.donor_count += user_path_may_exist(path);
	own.donors = donors;
	own.known_head = known_head(repair);
	own.peer_head = history->repair.peer_head;
	own.finish = finish_with_loss;
	own.context = repair;
	e = rebuild_database(&own, report, ret_outcome, problem);
	if (e || !ret_outcome->kept[0])
		return e;
	note_rebuild(repair, ret_outcome);
	history->repair = (struct repair_notes){.standing = history->repair.standing};
	if (ret_outcome->losses & ~(unsigned)LOSSES_IN_PLACE) {
		history->chosen_id = repair->chosen_id;
		repair->state.member.left_at = 0;
	}
	return pair_state_write(&repair->state, problem);
}

enum err repair_rebuild(const struct rebuild_options *options, struct check_report *report,
			struct rebuild_outcome *ret_outcome, char problem[PROBLEM_BYTES])
{
	struct member_repair repair = {.data_dir = options->data_dir, .given = options};
	char why[PROBLEM_BYTES] = "";
	enum err e = open_member(&repair, why);

	/* Without the state, the repair would ignore the donor and the newest known revision. */
	if ((e == ERR_STORAGE || e == ERR_NOMEM) && !options->is_dry_run)
		return problem_say(problem, e, "%.400s. Nothing was changed",
				   why[0] ? why : "out of memory");
	if (e)
		return rebuild_database(options, report, ret_outcome, problem);
	e = rebuild_with_loss(&repair, report, ret_outcome, problem);
	pair_state_close(&repair.state);
	return e;
}

/* --- automatic repairs ------------------------------------------------------------------------ */

static enum err try_rebuild(struct member_repair *repair, enum repair_action action,
			    struct rebuild_outcome *outcome, char *problem)
{
	char path[PATH_MAX], ignored[PROBLEM_BYTES] = "";
	const struct rebuild_donor donor = peer_donor(repair, path);
	struct rebuild_options options = {
		.data_dir = repair->data_dir,
		.donors = &donor,
		.donor_count = action == ACTION_USE_DONOR,
		.known_head = known_head(repair),
		.index = repair->handoff.index,
		.is_confirmed = action == ACTION_REBUILD && repair->handoff.is_requested,
		.accepted = ~0u,
		.is_automatic = true,
		.finish = examine,
		.context = repair,
	};
	enum err e;

	if (action == ACTION_USE_DONOR || action == ACTION_SALVAGE)
		repair->accepted = LOSSES_IN_PLACE;
	/* Clients wait for this member, and a later attempt would lack the index. */
	else if (repair->handoff.index && repair->state.member.facts.degraded)
		repair->accepted = LOSS_VALUES;
	e = rebuild_database(&options, &(struct check_report){0}, outcome, problem);
	if (e != ERR_DAMAGED || repair->tip.head)
		return e;
	/* The limit of repairs does not apply to reading the history. */
	options.is_automatic = false;
	options.is_dry_run = true;
	rebuild_database(&options, &(struct check_report){0}, outcome, ignored);
	return e;
}

static void note_remains(struct member_repair *repair, enum repair_action action,
			 const struct rebuild_outcome *outcome)
{
	const struct rebuild_options *recovery = repair->handoff.recovery;
	struct repair_notes *notes = &repair->state.member.history.repair;

	notes->remains = (struct repair_remains){repair->tip.head, outcome->losses};
	if (action != ACTION_USE_DONOR)
		notes->own_head = repair->tip.head;
	notes->can_accept = recovery && notes->remains.head && notes->own_head &&
			    outcome->losses & ~(unsigned)LOSSES_IN_PLACE &&
			    !(outcome->losses & ~recovery->accepted);
}

static void rebuild_or_suspend(struct member_repair *repair, enum repair_action action)
{
	struct repair_notes *notes = &repair->state.member.history.repair;
	char problem[PROBLEM_BYTES] = "";
	struct rebuild_outcome outcome = {0};
	enum err e;

	notes->tried |= (action == ACTION_SALVAGE ? TRIED_SALVAGE : 0) |
			(action == ACTION_SUSPEND ? TRIED_SUSPEND : 0);
	if (repair_files_have_room(repair->data_dir, 0)) {
		notes->tried |= TRIED_REBUILD;
		e = try_rebuild(repair, action, &outcome, problem);
	} else {
		e = problem_say(problem, ERR_NO_SPACE,
				"the disk has no space for a second database");
	}
	if (!e) {
		log_warn("pair: rebuilt the corrupt database", LOG_STRING("kept", outcome.kept),
			 LOG_INT("lost-values", outcome.lost_values));
		note_rebuild(repair, &outcome);
		notes->tried = outcome.lost_values ? notes->tried & ~(unsigned)TRIED_REBUILD : 0;
		return;
	}
	repair->is_lossless = e == ERR_DAMAGED && !outcome.losses && !outcome.corrected_pages;
	note_tip(repair);
	note_remains(repair, action, &outcome);
	notes->can_salvage = notes->can_run ||
			     (outcome.losses && !(outcome.losses & ~(unsigned)LOSSES_IN_PLACE));
	notes->is_suspended = action != ACTION_SALVAGE || !notes->can_run;
	log_warn("pair: cannot rebuild the corrupt database yet. Run `kedge pair status` for the"
		 " next step, whatever other lines about this database advise",
		 LOG_STRING("why", problem));
}

/* The peer is stale, and its copy is no better. */
static void accept_or_suspend(struct member_repair *repair)
{
	struct repair_notes *notes = &repair->state.member.history.repair;
	char problem[PROBLEM_BYTES] = "";
	struct rebuild_outcome outcome;

	notes->tried |= TRIED_ACCEPT;
	notes->standing = STANDING_BEST_COPY;
	repair->given = repair->handoff.recovery;
	notes->is_suspended =
		rebuild_with_loss(repair, &(struct check_report){0}, &outcome, problem);
	if (notes->is_suspended)
		log_error("pair: cannot continue with the remaining data automatically. Run `kedge"
			  " pair status` for the next step",
			  LOG_STRING("why", problem));
	else
		log_warn("pair: neither member has all data, so the pair continues with this"
			 " member's copy; see `kedge status`",
			 LOG_STRING("kept", outcome.kept));
}

static enum err set_aside(struct member_repair *repair, char *problem)
{
	struct pair_history *history = &repair->state.member.history;
	int lock_fd = -1;
	enum err e = datadir_lock(repair->data_dir, &lock_fd, problem);

	history->is_repairing = true;
	history->repair = (struct repair_notes){.is_compared = true};
	if (!e)
		e = pair_state_write(&repair->state, problem);
	if (!e)
		e = repair_files_set_aside(repair->data_dir, problem);
	datadir_unlock(lock_fd);
	return e;
}

static enum err run_action(struct member_repair *repair, char *problem)
{
	bool is_requested = repair->handoff.is_requested;
	struct repair_notes *notes = &repair->state.member.history.repair;
	enum repair_action action = is_requested ? notes->action : ACTION_REBUILD;

	if (action == ACTION_SET_ASIDE)
		return set_aside(repair, problem);
	if (!is_requested)
		*notes = (struct repair_notes){.is_compared = notes->is_compared};
	if (action == ACTION_ACCEPT)
		accept_or_suspend(repair);
	else
		rebuild_or_suspend(repair, action);
	if (!is_requested && notes->is_suspended && repair->is_lossless &&
	    !store_check(repair->data_dir, &(struct check_report){0}, problem))
		return problem_say(problem, ERR_DAMAGED, "no checksum of the database is wrong");
	/* The next start would fail in the same way. */
	if (!is_requested && notes->is_suspended &&
	    !repair_is_suspension_due(repair->data_dir, notes))
		return problem_say(problem, ERR_DAMAGED, "the damage is not in the database");
	notes->action = ACTION_NONE;
	notes->is_for_next_start = true;
	return pair_state_write(&repair->state, problem);
}

bool repair_between_runs(const char *data_dir, const struct repair_handoff *handoff)
{
	struct member_repair repair = {.data_dir = data_dir, .handoff = *handoff};
	char problem[PROBLEM_BYTES] = "";
	enum err e;

	if (open_member(&repair, problem))
		return false;
	e = run_action(&repair, problem);
	if (e)
		log_error("pair: this member cannot repair its database automatically",
			  LOG_STRING("why", problem));
	repair_files_clean(data_dir);
	if (!repair.state.member.history.repair.is_suspended) /* `kedge repair` may need it */
		donor_file_remove(data_dir);
	pair_state_close(&repair.state);
	return !e;
}

bool repair_is_suspension_due(const char *data_dir, const struct repair_notes *notes)
{
	char path[PATH_MAX], wal[PATH_MAX];

	snprintf(path, sizeof(path), "%s/" STORE_DB_NAME, data_dir);
	snprintf(wal, sizeof(wal), "%s/" STORE_DB_NAME "-wal", data_dir);
	return notes->is_suspended && (user_path_may_exist(path) || user_path_may_exist(wal));
}

bool repair_starts_suspended(const char *data_dir)
{
	char problem[PROBLEM_BYTES] = "";
	struct pair_state state;
	bool is_suspended;

	if (pair_state_open(data_dir, &state, problem))
		return false;
	is_suspended = repair_is_suspension_due(data_dir, &state.member.history.repair);
	pair_state_close(&state);
	return is_suspended;
}

/* --- a member that has lost everything -------------------------------------------------------- */

enum err repair_lead_after_loss(const struct rebuild_options *options, char problem[PROBLEM_BYTES])
{
	const char *data_dir = options->data_dir;
	struct rebuild_outcome outcome = {0};
	struct pair_state state;
	bool is_empty;
	int lock_fd = -1;
	enum err e = pair_state_open(data_dir, &state, problem);

	if (e)
		return e;
	e = datadir_lock(data_dir, &lock_fd, problem);
	is_empty = !e && !snapshot_install_may_be_due(data_dir) &&
		   !unused_store_may_have_data(data_dir);
	if (is_empty) {
		unused_store_remove(data_dir);
		state.member.history.repair.standing = STANDING_BEST_COPY;
		e = pair_state_write(&state, problem);
	}
	datadir_unlock(lock_fd);
	pair_state_close(&state);
	if (e || !is_empty)
		return e;
	e = repair_rebuild(options, &(struct check_report){0}, &outcome, problem);
	/* The next start tries again only if it finds neither a stub nor a rebuilt database. */
	if (e && e != ERR_LOCKED && !install_was_interrupted(data_dir))
		unused_store_remove(data_dir);
	return e;
}
