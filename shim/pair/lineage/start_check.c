/* SPDX-License-Identifier: Apache-2.0 */
/* start_check.c - a member's right to lead belongs to one database.  At every start, the member
 * checks that it still has that database, and gives up the right if it does not. */
#include "shim/base/log.h"
#include "shim/pair/adopt_copy.h"
#include "shim/pair/mistakes.h"
#include "shim/pair/pair_internal.h"

#include <string.h>

enum err ancestry_before_adoption(struct pair *pair, char problem[PAIR_PROBLEM_BYTES])
{
	struct pair_history *history = &pair->state.box.history;

	if (history->is_adopting || !adopt_copy_is_due(pair->data_dir))
		return ERR_OK;
	history->is_adopting = true;
	return pair_state_write(&pair->state, problem);
}

/* --- which database it is --------------------------------------------------------------------- */

/* Whether a leader has begun a term since the given revision. */
static bool was_led_after(const struct lineage *lineage, int64_t revision)
{
	const struct terms *terms = &lineage->terms;

	return terms->count && terms->list[terms->count - 1].began > revision;
}

static bool has_met_peer(const struct pair_box *box)
{
	static const uint8_t nobody[PAIR_ID_BYTES];

	return memcmp(box->other_id, nobody, sizeof(nobody)) != 0;
}

/* `kedge snapshot restore` made the database, and no leader has used it yet. */
static bool is_fresh_restore(const struct pair *pair, const struct lineage *lineage)
{
	int64_t restored = store_restored(pair->store);

	return restored && !store_moved(pair->store) && !was_led_after(lineage, restored + 1);
}

/* Release 0.3.0 recorded no cluster id, so the database itself must show that it was replaced. */
static bool was_replaced(const struct pair *pair, const struct lineage *lineage, int64_t head)
{
	const struct pair_box *box = &pair->state.box;
	int64_t moved = store_moved(pair->store);

	if (!box->facts.turn || box->history.is_adopting)
		return false;
	if (box->history.cluster_id)
		return box->history.cluster_id != lineage->cluster_id ||
		       head < box->history.settled;
	return has_met_peer(box) &&
	       (!lineage->terms.count || (moved && !was_led_after(lineage, moved)) ||
		(is_fresh_restore(pair, lineage) && head > store_restored(pair->store)));
}

/* --- what follows from it --------------------------------------------------------------------- */

/* The operator chose this data, so the member leads as it does after a forced promotion. */
static void lead_with_restore(struct pair_box *box)
{
	log_warn("pair: the database was restored from a snapshot; this member leads, and its peer"
		 " saves its own database to a file before it takes the restored one");
	box->facts = (struct pair_facts){
		.turn = box->facts.turn + 1,
		.level = true,
		.alone = true,
		.unsure = true,
		.behind = true,
		.chosen = true,
	};
}

static void give_up_lead(struct pair_box *box)
{
	log_error("pair: the database of this member is missing, or older than the one it had; the"
		  " member does not lead, and takes a copy from its peer");
	box->facts = (struct pair_facts){
		.turn = box->facts.turn,
		.unreplicated = box->facts.unreplicated || box->facts.alone || box->facts.apart,
		.stale = true,
	};
	box->history.incidents |= INCIDENT_ROLLED_BACK;
}

/* A copied file may be an old one, so the member leads only after it has compared with its peer. */
static void doubt_copied_file(struct pair_box *box)
{
	if (!box->facts.level || box->facts.alone)
		return;
	log_warn("pair: the database file was copied or moved; this member does not lead until it"
		 " has compared its history with its peer's");
	box->facts.level = false;
}

/* A release that knows no pairs may have served clients from this directory in the meantime.  The
 * peer does not have those writes, so they are kept in a file before they are replaced. */
static void note_foreign_writes(struct pair_box *box, int64_t head)
{
	struct pair_facts *facts = &box->facts;

	if (!box->left_at || head <= box->left_at || !facts->turn)
		return;
	log_warn("pair: another program has written to the database since this member stopped");
	if (!facts->strange || facts->alone)
		facts->strange = box->left_at + 1;
	if (!facts->level && !facts->alone && !facts->apart) {
		facts->apart = true;
		facts->fork = 0;
	}
}

static void check_facts(struct pair *pair, const struct lineage *lineage, int64_t head)
{
	static const uint8_t no_disk[PAIR_DISK_BYTES];
	struct pair_box *box = &pair->state.box;
	struct pair_history *history = &box->history;
	bool is_replaced = was_replaced(pair, lineage, head) && !errs(EMPTY_LEADS);
	uint8_t disk[PAIR_DISK_BYTES];

	pair_state_disk(pair->data_dir, disk);
	if (is_replaced || history->is_adopting) {
		history->release = (struct lineage_release){0};
		history->settled = 0;
		box->facts.strange = 0;
		box->facts.peer_restored = false;
	}
	if (is_replaced && is_fresh_restore(pair, lineage) && !box->is_refused)
		lead_with_restore(box);
	else if (is_replaced)
		give_up_lead(box);
	else if (memcmp(disk, box->disk, sizeof(disk)) != 0)
		doubt_copied_file(box);
	else
		note_foreign_writes(box, head);
	/* `kedge pair join` accepts existing data only if the operator gives it up. */
	if (!box->facts.turn && !history->cluster_id &&
	    !memcmp(box->disk, no_disk, sizeof(no_disk)))
		history->release = (struct lineage_release){.at = head};
	memcpy(box->disk, disk, sizeof(disk));
}

enum err ancestry_check_database(struct pair *pair, char problem[PAIR_PROBLEM_BYTES])
{
	struct pair_box *box = &pair->state.box;
	int64_t restored = store_restored(pair->store);
	struct stream_state stream;
	struct lineage lineage;

	stream_state(pair->stream, &stream);
	ancestry_read(pair, &lineage);
	check_facts(pair, &lineage, stream.head);
	pair->ancestry.untermed_from = box->facts.strange;
	/* A restore moved the head forward.  The skipped revisions belong to no term. */
	if (restored && stream.head > restored && !was_led_after(&lineage, restored + 1))
		pair->ancestry.untermed_from = restored + 1;
	stream_has_strange(pair->stream, pair->ancestry.untermed_from);
	ancestry_note_peer(pair);
	box->history.cluster_id = lineage.cluster_id;
	box->history.is_adopting = false;
	box->left_at = 0;
	pair->must_listen = box->facts.alone && has_met_peer(box);
	return pair_state_write(&pair->state, problem);
}
