/* SPDX-License-Identifier: Apache-2.0 */
/* start_check.c - a member's right to lead belongs to one database.  At every start, the member
 * checks that it still has that database, and gives up the right if it does not. */
#include "shim/base/log.h"
#include "shim/pair/core.h"
#include "shim/pair/mistakes.h"
#include "shim/pair/replication/snapshot_install.h"
#include "shim/store/replica.h"

#include <string.h>

enum err ancestry_before_adoption(struct pair_core *core, char problem[PAIR_PROBLEM_BYTES])
{
	struct pair_history *history = &core->state.member.history;

	if (history->is_adopting || !snapshot_install_may_be_due(core->data_dir))
		return ERR_OK;
	if (!snapshot_install_is_due(core->data_dir))
		return problem_say(problem, ERR_STORAGE,
				   "cannot access %.300s/" COPY_NAME ". Check the disk",
				   core->data_dir);
	history->is_adopting = true;
	return pair_state_write(&core->state, problem);
}

/* --- identifying the database ----------------------------------------------------------------- */

/* Whether a leader has begun a term since the given revision. */
static bool was_led_after(const struct lineage *lineage, int64_t revision)
{
	const struct terms *terms = &lineage->terms;

	return terms->count && terms->list[terms->count - 1].began > revision;
}

static bool has_met_peer(const struct member_record *member)
{
	static const uint8_t nobody[PAIR_ID_BYTES];

	return memcmp(member->other_id, nobody, sizeof(nobody)) != 0;
}

/* `kedge snapshot restore` or `kedge repair` made the database, and no leader has used it yet. */
static bool is_fresh_restore(const struct pair_core *core, const struct lineage *lineage)
{
	int64_t restored = store_restored(core->store);

	if (core->state.member.history.chosen_id == lineage->cluster_id)
		return true;
	return restored && !store_moved(core->store) && !was_led_after(lineage, restored + 1);
}

/* Release 0.3.0 recorded no cluster id, so the database itself must show that it was replaced. */
static bool was_replaced(const struct pair_core *core, const struct lineage *lineage, int64_t head)
{
	const struct member_record *member = &core->state.member;
	int64_t moved = store_moved(core->store);

	if (!member->facts.epoch || member->history.is_adopting)
		return false;
	if (member->history.cluster_id)
		return member->history.cluster_id != lineage->cluster_id ||
		       head < member->history.settled;
	return has_met_peer(member) &&
	       (!lineage->terms.count || (moved && !was_led_after(lineage, moved)) ||
		(is_fresh_restore(core, lineage) && head > store_restored(core->store)));
}

/* --- correcting the facts --------------------------------------------------------------------- */

/* The operator chose this data, so the member leads as it does after a forced promotion. */
static void lead_with_restore(struct member_record *member)
{
	log_warn("pair: the database was restored or repaired; this member leads, and its peer"
		 " saves its own database to a file before it takes this one");
	member->facts = (struct election_facts){
		.epoch = member->facts.epoch + 1,
		.in_sync = true,
		.degraded = true,
		.unfenced = true,
		.behind = true,
		.chosen = true,
	};
}

/* If the pair has lost values, an older database may have their only copy.  Its writes from then on
 * count as foreign, so they are listed and saved before the database is replaced. */
static void give_up_lead(struct member_record *member, int64_t head)
{
	int64_t lost_from = member->history.lost_from;

	member->facts = (struct election_facts){
		.epoch = member->facts.epoch,
		.unreplicated = member->facts.unreplicated || member->facts.degraded ||
				member->facts.diverged,
		.foreign_from = lost_from <= head ? lost_from : 0,
		.stale = true,
	};
	if (member->history.is_repairing)
		return;
	log_error("pair: the database of this member is missing, or older than the one it had; the"
		  " member does not lead, and takes a copy from its peer");
	member->history.incidents |= INCIDENT_ROLLED_BACK;
}

/* A copied file may be an old one, so the member leads only after it has compared with its peer. */
static void doubt_copied_file(struct member_record *member)
{
	member->history.is_copied = !member->facts.degraded && !member->history.is_adopting;
	if (!member->facts.in_sync || member->facts.degraded)
		return;
	log_warn("pair: the database file was copied or moved; this member does not lead until it"
		 " has compared its history with its peer's");
	member->facts.in_sync = false;
}

/* A release that knows no pairs may have served clients from this directory in the meantime.  The
 * peer does not have those writes, so they are kept in a file before they are replaced. */
static void note_foreign_writes(struct member_record *member, int64_t head)
{
	struct election_facts *facts = &member->facts;

	if (!member->left_at || head <= member->left_at || !facts->epoch)
		return;
	log_warn("pair: another program has written to the database since this member stopped");
	if (!facts->foreign_from || facts->degraded)
		facts->foreign_from = member->left_at + 1;
	if (!facts->in_sync && !facts->degraded && !facts->diverged) {
		facts->diverged = true;
		facts->fork = 0;
	}
}

static void check_facts(struct pair_core *core, const struct lineage *lineage, int64_t head)
{
	static const uint8_t no_disk[PAIR_DISK_BYTES];
	struct member_record *member = &core->state.member;
	struct pair_history *history = &member->history;
	bool is_replaced = was_replaced(core, lineage, head) && !has_mistake(EMPTY_LEADS);
	uint8_t disk[PAIR_DISK_BYTES];

	pair_state_disk(core->data_dir, disk);
	if (is_replaced || history->is_adopting) {
		history->release = (struct lineage_release){0};
		history->skip = (struct history_skip){0};
		history->settled = 0;
		member->facts.foreign_from = 0;
		member->facts.peer_restored = false;
	}
	if (is_replaced && is_fresh_restore(core, lineage) && !member->is_refused)
		lead_with_restore(member);
	else if (is_replaced)
		give_up_lead(member, lineage->head);
	else if (memcmp(disk, member->disk, sizeof(disk)) != 0)
		doubt_copied_file(member);
	else
		note_foreign_writes(member, head);
	/* `kedge pair join` accepts existing data only if the operator gives it up. */
	if (!member->facts.epoch && !history->cluster_id &&
	    !memcmp(member->disk, no_disk, sizeof(no_disk)))
		history->release = (struct lineage_release){.at = head};
	memcpy(member->disk, disk, sizeof(disk));
}

enum err ancestry_check_database(struct pair_core *core, char problem[PAIR_PROBLEM_BYTES])
{
	struct member_record *member = &core->state.member;
	int64_t restored = store_restored(core->store);
	int64_t lost_until = store_lost_until(core->store);
	struct replication_status stream;
	struct lineage lineage;

	replication_status(core->stream, &stream);
	ancestry_read(core, &lineage);
	if (core->ancestry.read_error == ERR_DAMAGED)
		return problem_say(problem, ERR_DAMAGED, "the history of the pair is corrupt");
	check_facts(core, &lineage, stream.head);
	if (lost_until > stream.head)
		member->history.skip = (struct history_skip){stream.head, lost_until};
	core->ancestry.untermed_from = member->facts.foreign_from;
	/* A restore moved the head forward.  The skipped revisions belong to no term. */
	if (restored && stream.head > restored && !was_led_after(&lineage, restored + 1) &&
	    (!member->facts.foreign_from || restored < member->facts.foreign_from))
		core->ancestry.untermed_from = restored + 1;
	replication_set_foreign_from(core->stream, core->ancestry.untermed_from);
	ancestry_note_peer(core);
	member->history.cluster_id = lineage.cluster_id;
	member->history.is_adopting = false;
	member->history.chosen_id = 0;
	member->history.tip = (struct history_tip){0};
	member->left_at = 0;
	core->must_listen = member->facts.degraded && has_met_peer(member);
	return pair_state_write(&core->state, problem);
}
