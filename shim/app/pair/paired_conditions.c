/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/pair/paired_conditions.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "shim/app/pair/disk_condition.h"
#include "shim/app/pair/repair_conditions.h"
#include "shim/app/pair/setting_conditions.h"

#define NOT_SERVING "This member is not serving: "
#define DEGRADED "The pair is degraded, and new writes are on one disk only: "
#define IF_IT_LASTS "No action is needed. If this lasts, read the logs of both members."
#define THEN_ACKNOWLEDGE " Then run `kedge pair acknowledge`."
#define NOT_IF_REPLACED " Never promote a machine that has been replaced."
#define RECOVER_PEER                                                                               \
	"Start the other member, or repair the network between the members. Promoting this member" \
	" can lose acknowledged writes, so do that only if the other member's data is lost for"    \
	" good: check with `kedge pair promote --force --dry-run` first."
#define READ_KEPT_FILE                                                                             \
	"To read the file, run `kedge snapshot restore FILE --data-dir NEW_DIR` and start a"       \
	" separate server on that directory."

const struct condition_kind condition_kinds[CONDITION_COUNT] = {
	[CONDITION_STARTING] = {"starting", PROBLEM_NOTICE},
	[CONDITION_SWITCHOVER] = {"switchover", PROBLEM_NOTICE},
	[CONDITION_CATCHING_UP] = {"catching-up", PROBLEM_PAIR_ALONE},
	[CONDITION_DEFRAGMENTING] = {"defragmenting", PROBLEM_PAIR_WAITS},
	[CONDITION_NO_SPACE] = {"no-space", PROBLEM_PAIR_WAITS},
	[CONDITION_CANNOT_SAVE] = {"cannot-save", PROBLEM_PAIR_WAITS},
	[CONDITION_DISK_STALLED] = {"disk-stalled", PROBLEM_CANNOT_COMMIT},
	[CONDITION_COPY_FAILED] = {"copy-failed", PROBLEM_PAIR_FAULT},
	[CONDITION_NO_DATA] = {"no-data", PROBLEM_PAIR_WAITS},
	[CONDITION_STALE] = {"stale", PROBLEM_PAIR_WAITS},
	[CONDITION_UNMERGED] = {"unmerged", PROBLEM_PAIR_WAITS},
	[CONDITION_ELECTING] = {"electing", PROBLEM_PAIR_WAITS},
	[CONDITION_BEHIND] = {"behind", PROBLEM_PAIR_WAITS},
	[CONDITION_NO_QUORUM] = {"no-quorum", PROBLEM_PAIR_WAITS},
	[CONDITION_DEGRADED] = {"degraded", PROBLEM_PAIR_ALONE},
	[CONDITION_LEADING_WITHOUT_QUORUM] = {"leading-without-quorum", PROBLEM_PAIR_UNSURE},
	[CONDITION_SPLIT_BRAIN] = {"split-brain", PROBLEM_PAIR_SPLIT_BRAIN},
	[CONDITION_FAULT] = {"fault", PROBLEM_PAIR_FAULT},
	[CONDITION_WITNESS_UNAVAILABLE] = {"witness-unavailable", PROBLEM_PAIR_WITNESS_SILENT},
	[CONDITION_WITNESS_AHEAD] = {"witness-ahead", PROBLEM_PAIR_FAILOVER_BLOCKED},
	[CONDITION_SETTING_MISMATCH] = {"setting-mismatch", PROBLEM_PAIR_SETTING_MISMATCH},
	[CONDITION_ADDRESS_MISSING] = {"address-missing", PROBLEM_PAIR_SETTING_MISMATCH},
	[CONDITION_IDENTITY_ERROR] = {"identity-error", PROBLEM_STATE_FILE_INVALID},
	[CONDITION_REPAIRING] = {"repairing", PROBLEM_DATA_DAMAGED},
	[CONDITION_PEER_CORRUPT] = {"peer-corrupt", PROBLEM_PAIR_FAILOVER_BLOCKED},
	[CONDITION_UNRECOGNIZED] = {"unrecognized", PROBLEM_PAIR_FAULT},
	[CONDITION_DIVERGED] = {"diverged", PROBLEM_PAIR_DIVERGED},
	[CONDITION_ROLLED_BACK] = {"rolled-back", PROBLEM_PAIR_INCIDENT},
	[CONDITION_WRITES_MISSING] = {"writes-missing", PROBLEM_PAIR_INCIDENT},
	[CONDITION_RESTORED] = {"restored", PROBLEM_PAIR_INCIDENT},
	[CONDITION_CLONE] = {"clone", PROBLEM_PAIR_INCIDENT},
	[CONDITION_VOTE_USED] = {"vote-used", PROBLEM_PAIR_INCIDENT},
	[CONDITION_WITNESS_RESTORED] = {"witness-restored", PROBLEM_PAIR_INCIDENT},
	[CONDITION_DIVERGED_FILE] = {"diverged-file", PROBLEM_NOTICE},
	[CONDITION_UNCONFIRMED_FILE] = {"unconfirmed-file", PROBLEM_NOTICE},
	[CONDITION_CORRUPT_FILE] = {"corrupt-file", PROBLEM_NOTICE},
};

struct condition_listing {
	const struct pair_view *view;
	const struct pair_status *status;
	pair_condition_fn *fn;
	void *context;
	char link_error[TRANSPORT_PROBLEM_BYTES + 32]; /* a sentence to append, or "" */
};

__attribute__((format(printf, 4, 5))) static void add(const struct condition_listing *list,
						      enum condition_id id, const char *remedy,
						      const char *format, ...)
{
	bool needs_leader = id >= CONDITION_NO_DATA && id <= CONDITION_NO_QUORUM;
	char cause[CONDITION_TEXT_BYTES], advice[CONDITION_TEXT_BYTES];
	va_list args;

	va_start(args, format);
	vsnprintf(cause, sizeof(cause), format, args);
	va_end(args);
	snprintf(advice, sizeof(advice), "%s%s%s", remedy,
		 needs_leader && !list->status->other.number && list->status->facts.epoch
			 ? NOT_IF_REPLACED
			 : "",
		 needs_leader ? list->view->promotion_advice : "");
	list->fn(list->context, &(struct pair_condition){id, cause, advice});
}

/* --- a member that is not serving ------------------------------------------------------------- */

static bool witness_knows_it_is_behind(const struct pair_status *status)
{
	return status->is_behind &&
	       (status->facts.refused || status->witness_epoch > status->facts.epoch);
}

static void add_waiting_connected(const struct condition_listing *list)
{
	const struct election_facts *facts = &list->status->facts;
	const struct peer_state *peer = &list->status->other;
	bool peer_cannot_lead = peer->role == PAIR_WAITING && (peer->stale || !peer->epoch);
	const struct lineage_comparison *comparison = &list->status->comparison;
	bool nobody_leads = peer->role == PAIR_WAITING && !peer->in_sync && !facts->in_sync;

	if (facts->stale && peer_cannot_lead)
		add(list, CONDITION_STALE,
		    "Compare the revisions in `kedge pair status` on both members. On the member"
		    " with the better data, run `kedge pair promote --force`.",
		    NOT_SERVING "its database was lost or rolled back, and the other member does"
				" not have the latest data either.");
	else if (nobody_leads && facts->stale && comparison->own == SURPLUS_DATA &&
		 comparison->other != SURPLUS_DATA)
		add(list, CONDITION_STALE,
		    "Unless you have a newer backup, run `kedge pair promote --force` on this "
		    "member.",
		    NOT_SERVING
		    "its database was rolled back, but is newer than the other member's.");
	else if (nobody_leads && peer->stale && comparison->other == SURPLUS_DATA &&
		 comparison->own != SURPLUS_DATA)
		add(list, CONDITION_BEHIND, "Run `kedge pair status` on the other member.",
		    NOT_SERVING "it is behind. The other member has newer data, but was rolled back"
				" and does not lead until it is promoted.");
	else if (!facts->epoch && peer_cannot_lead)
		add(list, CONDITION_NO_DATA, "Run `kedge pair status` on the other member.",
		    NOT_SERVING "it has never received the data of the pair, and the other member"
				" cannot lead.");
	else if (facts->diverged)
		add(list, CONDITION_UNMERGED, IF_IT_LASTS,
		    NOT_SERVING "it has writes that the leader lacks. They are being merged or"
				" saved to a file before this member rejoins.");
	else
		add(list, CONDITION_ELECTING, IF_IT_LASTS,
		    NOT_SERVING "the members are connected and are deciding which one leads.");
}

static void add_no_quorum(const struct condition_listing *list)
{
	const struct pair_status *status = list->status;

	if (status->witness[0])
		add(list, CONDITION_NO_QUORUM,
		    "Start the other member or the witness. If you are sure that the other member"
		    " is off, run `kedge pair promote`.",
		    NOT_SERVING "the other member is disconnected, and the witness has not granted"
				" its vote.%s",
		    list->link_error);
	else
		add(list, CONDITION_NO_QUORUM,
		    "Start the other member. If you are sure that it is off, run `kedge pair"
		    " promote`.",
		    NOT_SERVING
		    "the other member is disconnected, and the pair has no witness. %s%s",
		    status->member ? "Only the first member takes over automatically."
				   : "This member waits briefly before it takes over.",
		    list->link_error);
}

static void add_waiting_disconnected(const struct condition_listing *list)
{
	const struct pair_status *status = list->status;

	if (!status->facts.epoch)
		add(list, CONDITION_NO_DATA,
		    status->problem[0]
			    ? status->problem
			    : "Start the other member, or restart it if it has been running since"
			      " before `kedge pair create`. Check that its address is reachable.",
		    NOT_SERVING "it does not have the data of the pair, and the other member is"
				" disconnected.%s",
		    list->link_error);
	else if (status->facts.stale)
		add(list, CONDITION_STALE, RECOVER_PEER,
		    NOT_SERVING "its database was lost or rolled back, and the other member is"
				" disconnected.%s",
		    list->link_error);
	else if (status->facts.diverged)
		add(list, CONDITION_UNMERGED, RECOVER_PEER,
		    NOT_SERVING "the histories of the members have diverged, and the leader"
				" disconnected before they were merged.%s",
		    list->link_error);
	else if (witness_knows_it_is_behind(status))
		add(list, CONDITION_BEHIND, RECOVER_PEER,
		    NOT_SERVING "it is behind. The witness knows that the other member, which is"
				" disconnected, continued as leader without this member.%s",
		    list->link_error);
	else if (status->is_behind)
		add(list, CONDITION_BEHIND, RECOVER_PEER,
		    NOT_SERVING "it is behind. The other member, which is disconnected, may have"
				" acknowledged writes that this member lacks.%s",
		    list->link_error);
	else
		add_no_quorum(list);
}

static void add_waiting(const struct condition_listing *list)
{
	const struct pair_status *status = list->status;
	bool is_connected = status->other.number;

	if (status->facts.degraded)
		add(list, CONDITION_STARTING, "No action is needed. The check takes a few seconds.",
		    "This member has just started, and checks that no newer leader exists.");
	else if (status->cannot_save)
		add(list, CONDITION_CANNOT_SAVE,
		    "Free space in the data directory, or fix the error. The member retries at"
		    " growing intervals, or at once if you restart it.",
		    NOT_SERVING "%s.", status->problem);
	else if (!list->view->has_space && (is_connected || !status->facts.in_sync))
		add(list, CONDITION_NO_SPACE,
		    "Free space on the disk. The member then rejoins automatically.",
		    NOT_SERVING "its disk is almost full.");
	else if (list->view->is_defragmenting && is_connected)
		add(list, CONDITION_DEFRAGMENTING,
		    "No action is needed. The member rejoins when it has finished.",
		    NOT_SERVING "it is defragmenting its database.");
	else if (is_connected)
		add_waiting_connected(list);
	else
		add_waiting_disconnected(list);
}

/* --- a leader without a follower -------------------------------------------------------------- */

static void add_alone(const struct condition_listing *list)
{
	const struct peer_state *peer = &list->status->other;
	const char *replace = pair_replacement_advice(list->status);
	char reconnect[CONDITION_TEXT_BYTES], merge[CONDITION_TEXT_BYTES];

	snprintf(reconnect, sizeof(reconnect), "%s %s",
		 list->status->transport.is_peer_stalled
			 ? "Check that member's disk with `dmesg`."
			 : "Start the other member, or repair the network between the members.",
		 replace);
	snprintf(merge, sizeof(merge), "Reconnect the members, so that their writes are merged. %s",
		 replace);
	if (peer->number && peer->degraded && peer->role == PAIR_DEGRADED)
		add(list, CONDITION_SPLIT_BRAIN,
		    "The merge is automatic. If it does not end, read the logs of both members.",
		    "Split brain: both members lead. They have reconnected and are merging.");
	else if (!peer->number)
		add(list, CONDITION_DEGRADED, reconnect,
		    DEGRADED "the other member is disconnected.%s", list->link_error);
	else if (!list->view->has_space)
		add(list, CONDITION_DEGRADED,
		    "Free space on the disk, and run `kedge pair status` on the other member.",
		    DEGRADED "the other member is not in sync. This member's disk is almost full.");
	else if (peer->role == PAIR_WAITING || list->status->stream.is_declined)
		add(list, CONDITION_DEGRADED,
		    "Run `kedge pair status` on the other member to see why it waits.",
		    DEGRADED "the other member is connected, but is not replicating.");
	else
		add(list, CONDITION_DEGRADED, IF_IT_LASTS,
		    DEGRADED "the other member is catching up.");
	if (list->status->facts.unfenced && !peer->number)
		add(list, CONDITION_LEADING_WITHOUT_QUORUM, merge,
		    "This member leads without quorum. If the other member is also leading, the"
		    " pair has a split brain. Until the members merge, the database grows by a"
		    " record for each key that is written.");
}

static void add_role(const struct condition_listing *list)
{
	if (pair_disk_condition(list->view, list->fn, list->context) &&
	    list->status->role != PAIR_DEGRADED)
		return;
	switch (list->status->role) {
	case PAIR_WAITING:
		/* Otherwise the repair explains the role. */
		if (!list->status->is_replacing && !list->status->is_suspended)
			add_waiting(list);
		break;
	case PAIR_DEGRADED:
		add_alone(list);
		break;
	case PAIR_CATCHING_UP:
		add(list, CONDITION_CATCHING_UP, IF_IT_LASTS,
		    NOT_SERVING "it is catching up with the leader, and cannot take over yet.");
		break;
	case PAIR_HANDING_OVER:
		add(list, CONDITION_SWITCHOVER, IF_IT_LASTS,
		    "A switchover is in progress: this member is handing over the leadership.");
		break;
	case PAIR_LEADER:
	case PAIR_FOLLOWER:
		break;
	}
}

/* --- members that do not recognize each other ------------------------------------------------- */

#define UNRECOGNIZED \
	"The members do not recognize each other's keys: one was replaced, or restored from an" \
	" image that is older than a replacement. This member has revision %" PRId64 \
	" and epoch %" PRIu64 ". "

/* Neither member can see the other's data, so only the witness has evidence of which is newer. */
static void add_unrecognized(const struct condition_listing *list)
{
	const struct pair_status *status = list->status;

	if (status->other.number || !status->transport.is_unrecognized)
		return;
	if (status->witness_epoch > status->facts.epoch && status->role == PAIR_WAITING)
		add(list, CONDITION_UNRECOGNIZED,
		    "Stop this server and run `kedge pair leave` here, which keeps its database as"
		    " kedge.db.left-N. Then join again with a token from `kedge pair replace` on"
		    " the other member.",
		    UNRECOGNIZED "The witness knows epoch %" PRIu64 ", so the other member has led"
				 " since.",
		    status->stream.head, status->facts.epoch, status->witness_epoch);
	else
		add(list, CONDITION_UNRECOGNIZED,
		    "Run `kedge pair status` on the other machine too, and compare both sides."
		    " Keep the member whose data you need. Remove the other one from the pair, and"
		    " let it join again; kedge keeps its database in a file.",
		    UNRECOGNIZED "It has no evidence that its data is the older copy.",
		    status->stream.head, status->facts.epoch);
}

/* --- the witness ------------------------------------------------------------------------------ */

#define AWAIT_REGISTRATION \
	"The leader registers the pair by itself. If this lasts for more than a minute, check" \
	" that both members run, and that they reach each other and the witness."
#define REPAIR_WITNESS \
	"Start the witness, or repair its disk or the network to it. If it has a new address, or" \
	" to use another witness, run `kedge pair set --witness HOST:PORT`."

static void add_witness(const struct condition_listing *list)
{
	const struct pair_status *status = list->status;

	if (!status->witness[0])
		return;
	if (status->witness_problem[0])
		add(list, CONDITION_WITNESS_UNAVAILABLE,
		    status->awaits_registration ? AWAIT_REGISTRATION : REPAIR_WITNESS,
		    "The witness is unavailable, so automatic failover may be impossible: %s.",
		    status->witness_problem);
	else if (status->role == PAIR_LEADER && status->witness_epoch > status->facts.epoch)
		add(list, CONDITION_WITNESS_AHEAD,
		    "Shut down any copy of a member. Upgrade both members to the same release, or"
		    " run `kedge pair switchover` to start a new epoch.",
		    "The witness would refuse a failover: it knows epoch %" PRIu64
		    ", and the pair is at epoch %" PRIu64 ".",
		    status->witness_epoch, status->facts.epoch);
}

/* --- incidents and kept files ----------------------------------------------------------------- */

enum { OWN = 1, PEER = 2 };

static const struct incident_text {
	enum pair_incident incident;
	unsigned reporters; /* the text applies if one of these members has the incident */
	enum condition_id id;
	const char *cause;
	const char *remedy;
} incident_texts[] = {
	{INCIDENT_DATA_KEPT, PEER, CONDITION_DIVERGED,
	 "The histories of the members diverged. Acknowledged writes that the pair does not serve"
	 " were saved to a file on the other member.",
	 "Run `kedge pair status` on the other member to find the file, and recover the writes"
	 " that you need." THEN_ACKNOWLEDGE},
	{INCIDENT_ROLLED_BACK, OWN, CONDITION_ROLLED_BACK,
	 "This member's database was lost, or rolled back to an older state.",
	 "Find out why, and check that the data is complete." THEN_ACKNOWLEDGE},
	{INCIDENT_ROLLED_BACK, PEER, CONDITION_ROLLED_BACK,
	 "The other member's database was lost, or rolled back to an older state.",
	 "Find out why, and check that the data is complete." THEN_ACKNOWLEDGE},
	{INCIDENT_WRITES_MISSING, OWN | PEER, CONDITION_WRITES_MISSING,
	 "Acknowledged writes may be lost. The member that led last lost data, and the pair"
	 " continued with a database that is not known to have every write.",
	 "Check the data that was written while the pair was degraded." THEN_ACKNOWLEDGE},
	{INCIDENT_PEER_RESTORED, OWN, CONDITION_RESTORED,
	 "The other member was restored from an older image, or replaced by a clone.",
	 "Check that this was intended, and that only one copy of it runs." THEN_ACKNOWLEDGE},
	{INCIDENT_PEER_RESTORED, PEER, CONDITION_RESTORED,
	 "This member was restored from an older image, or replaced by a clone.",
	 "Check that this was intended, and that only one copy of it runs." THEN_ACKNOWLEDGE},
	{INCIDENT_CLONE, OWN | PEER, CONDITION_CLONE,
	 "Two machines connected as the same member: a disk was cloned, or a join token was used"
	 " twice.",
	 "Shut down the extra machine." THEN_ACKNOWLEDGE},
	{INCIDENT_VOTE_USED, OWN | PEER, CONDITION_VOTE_USED,
	 "The witness knew an epoch that neither member held: a clone got its vote, or both members"
	 " were restored. Failover works again.",
	 "Shut down any clone, and check whether clients wrote to it." THEN_ACKNOWLEDGE},
	{INCIDENT_WITNESS_RESTORED, OWN | PEER, CONDITION_WITNESS_RESTORED,
	 "The witness was rolled back to an older state, so it could have voted for a member that"
	 " was behind.",
	 "Check that both members are in sync." THEN_ACKNOWLEDGE},
};

static void add_incidents(const struct condition_listing *list)
{
	for (size_t i = 0; i < sizeof(incident_texts) / sizeof(*incident_texts); i++) {
		const struct incident_text *text = &incident_texts[i];

		if ((text->reporters & OWN && list->status->incidents & text->incident) ||
		    (text->reporters & PEER && list->status->peer_incidents & text->incident))
			add(list, text->id, text->remedy, "%s", text->cause);
	}
}

static void name_files(const struct pair_view *view, enum kept_kind kind, char *text, size_t bytes)
{
	size_t count = view->kept[kind].count;

	if (!count)
		snprintf(text, bytes, "a file that is no longer in the data directory");
	else if (count == 1)
		snprintf(text, bytes, "`%s`", view->kept[kind].last_path);
	else
		snprintf(text, bytes, "`%s` and %zu more (see `kedge pair status`)",
			 view->kept[kind].last_path, count - 1);
}

static void add_kept_files(const struct condition_listing *list)
{
	char files[KEPT_PATH_BYTES + 80];

	name_files(list->view, KEPT_DIVERGED, files, sizeof(files));
	if (list->status->incidents & INCIDENT_DATA_KEPT)
		add(list, CONDITION_DIVERGED,
		    "Restore the writes that you need from `kedge conflicts list`, or copy them "
		    "from"
		    " the file. " READ_KEPT_FILE THEN_ACKNOWLEDGE,
		    "The histories of the members diverged. Acknowledged writes that the pair does"
		    " not serve were saved to %s.",
		    files);
	else if (list->view->kept[KEPT_DIVERGED].count)
		add(list, CONDITION_DIVERGED_FILE,
		    "Move or delete the file when you no longer need it.",
		    "Writes from an earlier divergence are kept in %s.", files);
	name_files(list->view, KEPT_UNCONFIRMED, files, sizeof(files));
	if (list->view->kept[KEPT_UNCONFIRMED].count)
		add(list, CONDITION_UNCONFIRMED_FILE,
		    "This is normal after both members lost power. If a member was restored from an"
		    " image instead, the file may have an acknowledged write. Move it elsewhere"
		    " when you need the space.",
		    "A last write that was %sprobably never acknowledged is kept in %s.%s",
		    list->status->defers ? "deferred or " : "", files,
		    list->status->defers ? " Deferred writes that were only in memory are lost."
					 : "");
}

/* --- interface -------------------------------------------------------------------------------- */

void pair_conditions(const struct pair_view *view, pair_condition_fn *fn, void *context)
{
	const struct pair_status *status = &view->status;
	struct condition_listing list = {view, status, fn, context, ""};

	if (status->transport.is_peer_stalled)
		snprintf(list.link_error, sizeof(list.link_error),
			 " The other member last reported that its disk does not respond.");
	else if (status->transport.problem[0])
		snprintf(list.link_error, sizeof(list.link_error), " Last connection error: %s.",
			 status->transport.problem);
	add_role(&list);
	pair_repair_conditions(view, fn, context);
	add_unrecognized(&list);
	if (status->problem[0] && !status->cannot_save)
		add(&list, CONDITION_FAULT,
		    "Follow the advice in this message. `journalctl -u kedge` has the details.",
		    "The pair has a fault: %s.", status->problem);
	add_witness(&list);
	pair_setting_conditions(view, fn, context);
	if (view->identity_error[0])
		add(&list, CONDITION_IDENTITY_ERROR,
		    "Fix that error before a switchover. kedge tries again while the members are"
		    " connected.",
		    "%s", view->identity_error);
	add_incidents(&list);
	add_kept_files(&list);
}

void pair_promotion_risk(const struct pair_status *status, char ret_text[CONDITION_TEXT_BYTES])
{
	const char *evidence =
		status->facts.stale ? "This member's database was lost or rolled back."
		: witness_knows_it_is_behind(status)
			? "The witness knows that the other member led without this member."
		: status->is_behind ? "The other member may have led without this member."
				    : "This member is not known to be behind, but it cannot rule"
				      " out that the other member led without it.";

	snprintf(ret_text, CONDITION_TEXT_BYTES,
		 "%s This member has revision %" PRId64 ". Any acknowledged write that only the"
		 " other member has is not served after a promotion. Such writes are merged or"
		 " saved to a file if that member returns with its disk, and are lost otherwise. If"
		 " the other member is still serving, the pair has a split brain until the members"
		 " reconnect." NOT_IF_REPLACED,
		 evidence, status->stream.head);
}
