/* SPDX-License-Identifier: Apache-2.0 */
/* restore_verb.c - `kedge snapshot restore`, into a new directory or in place. */
#include "shim/app/cli/verb.h"

#include "shim/app/cli/activity.h"
#include "shim/app/cli/location.h"
#include "shim/app/cli/ownership.h"
#include "shim/app/repair/in_place_restore.h"
#include "shim/app/runtime/origin.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "shim/base/user_path.h"
#include "shim/snapshot/amend.h"
#include "shim/snapshot/input_file.h"
#include "shim/snapshot/restore.h"
#include "shim/store/files/data_files.h"
#include "sync/fleet/layout.h"
#include "sync/fleet/restore_hold.h"

#include <stdio.h>
#include <string.h>

#define NOTES_MAX 6

static const char erases[] =
	"A rollback erases the writes made after the snapshot, on the peers too, including "
	"those that are unrelated to the mistake. A rollback of a hub does so at every "
	"site in the snapshot. To get single objects back instead, see "
	"the manual's how-to/recover-a-deleted-object.md.";
static const char restart_by_hand[] =
	"At a site, restart kube-controller-manager or stop k3s before you start "
	"kedge. Otherwise it can delete the objects that come back from the hub. "
	"Before a rollback of a hub, do this at its sites.";
static const char restarts[] =
	"If the snapshot has a cluster, the next start takes 20 seconds, in which the installed "
	"service restarts kube-controller-manager or k3s on this machine. Restart any that runs "
	"elsewhere without leader election yourself.";
static const char restart_at_sites[] =
	"Before you start the hub, restart kube-controller-manager or k3s at its sites.";
static const char start_order[] =
	"Start this member first, and then the other one. That member saves its database to a "
	"file, and takes the restored one.";

static const char fleet_is_held[] =
	"Fleet delivery is on hold, because the snapshot may have releases that you have withdrawn "
	"since. When the hub runs and its sites have reconnected, run `kedge fleet recover`.";

struct restore_notes {
	const char *list[NOTES_MAX];
	size_t count;
	char identity[2 * PROBLEM_BYTES];
};

static void collect_notes(const struct in_place_restore *restore, bool is_in_place,
			  struct restore_notes *notes)
{
	const struct data_roles roles = data_roles_of(restore->data_dir);
	const enum missing_identity missing =
		restore->is_dry_run ? MISSING_NONE : origin_find_missing(restore->data_dir, NULL);

	notes->list[notes->count++] = is_in_place ? restarts : restart_by_hand;
	if (is_in_place && roles.is_hub && restore->how.rolls_back)
		notes->list[notes->count++] = restart_at_sites;
	if (is_in_place && roles.is_member)
		notes->list[notes->count++] = start_order;
	if (restore->how.amendment->count)
		notes->list[notes->count++] = fleet_is_held;
	if (!missing)
		return;
	snprintf(notes->identity, sizeof(notes->identity),
		 "%s %s A copy that you only read needs no identity.",
		 missing_identity_texts[missing].cause, missing_identity_texts[missing].remedy);
	notes->list[notes->count++] = notes->identity;
}

static int put_restored(const struct invocation *call, const struct in_place_restore *restore,
			const char *remark, const struct restore_notes *notes)
{
	struct out out;

	out_init(&out);
	out_truth(&out, "dry-run", restore->is_dry_run);
	out_bytes(&out, "file", bytes_of_string(restore->snapshot));
	out_bytes(&out, "data-dir", bytes_of_string(restore->data_dir));
	if (restore->kept[0])
		out_bytes(&out, "kept", bytes_of_string(restore->kept));
	out_begin_list(&out, "notes");
	if (remark[0])
		out_bytes(&out, NULL, bytes_of_string(remark));
	for (size_t i = 0; i < notes->count; i++)
		out_bytes(&out, NULL, bytes_of_string(notes->list[i]));
	if (restore->how.rolls_back)
		out_bytes(&out, NULL, bytes_of_string(erases));
	out_end(&out);
	return verb_print(call, &out);
}

static int print_restored(const struct in_place_restore *restore, const char *remark,
			  const struct restore_notes *notes)
{
	if (restore->how.rolls_back)
		plain_line(stdout, "WARNING: %s", erases);
	if (restore->is_dry_run)
		plain_line(stdout, "Dry run: %s can be restored into %s. %s%sNothing was changed.",
			   restore->snapshot, restore->data_dir, remark, remark[0] ? " " : "");
	else
		plain_line(stdout, "Restored %s into %s", restore->snapshot, restore->data_dir);
	if (restore->kept[0])
		plain_line(stdout, "The old database is in %s", restore->kept);
	if (remark[0] && !restore->is_dry_run)
		plain_line(stdout, "NOTE: %s", remark);
	for (size_t i = 0; i < notes->count; i++)
		plain_line(stdout, "NOTE: %s", notes->list[i]);
	if (!restore->is_dry_run)
		verb_print_start(restore->data_dir);
	return EXIT_OK;
}

static enum err restore_file(struct in_place_restore *restore, bool is_in_place, char *problem)
{
	struct ownership ownership;
	enum err e;

	if (!is_in_place)
		return (restore->is_dry_run ? snapshot_try_restore : store_snapshot_restore)(
			restore->snapshot, restore->data_dir, &restore->how, problem);
	ownership_note(&ownership, restore->data_dir);
	e = in_place_restore_run(restore, problem);
	return ownership_restore(&ownership) || e ? e : ERR_STORAGE;
}

/* Returns what is wrong, or NULL. */
static const char *check_usage(const struct invocation *call)
{
	const bool replaces = invocation_has(call, "--replace");

	if (!replaces && !invocation_has(call, "--data-dir"))
		return "--data-dir is required to create a new data directory. To replace the "
		       "database of this machine's server, add --replace.";
	if (!replaces && invocation_has(call, "--peer-is-stopped"))
		return "--peer-is-stopped needs --replace.";
	if (!invocation_has(call, "--keep-history"))
		return NULL;
	if (replaces)
		return "--keep-history would reuse revisions that this server's clients have seen, "
		       "so it cannot be combined with --replace.";
	return invocation_number(call, "--bump-revision")
		       ? "--keep-history keeps the revision, and --bump-revision raises it. "
			 "Specify only one of them."
		       : NULL;
}

static int restore_and_report(const struct invocation *call, struct in_place_restore *restore,
			      bool is_in_place)
{
	char problem[STORE_PROBLEM_BYTES] = "";
	struct restore_notes notes = {0};
	struct input_file input;
	enum err e;

	activity_start("Restoring the snapshot");
	e = input_file_open(&input, call->argument, problem);
	restore->snapshot = input.path;
	if (!e)
		e = restore_file(restore, is_in_place, problem);
	activity_stop();
	input_file_reword(&input, problem);
	input_file_close(&input);
	if (e)
		return verb_cannot(problem[0] ? problem : err_text(e), "restore the snapshot");
	restore->snapshot = input.name;
	collect_notes(restore, is_in_place, &notes);
	return call->format == OUTPUT_TEXT ? print_restored(restore, problem, &notes)
					   : put_restored(call, restore, problem, &notes);
}

int snapshot_restore_run(const struct invocation *call)
{
	const char *policy = invocation_text(call, "--policy"), *mistake = check_usage(call);
	struct restore_amendment hold = {.prefix = FLEET_ROLLOUTS, .change = restore_hold_rollout};
	struct location location = {0};
	struct in_place_restore restore = {
		.data_dir = location.data_dir,
		.how = {.bump_revision = invocation_number(call, "--bump-revision"),
			.rolls_back = policy && !strcmp(policy, "rollback"),
			.keeps_history = invocation_has(call, "--keep-history"),
			.amendment = &hold},
		.is_peer_stopped = invocation_has(call, "--peer-is-stopped"),
		.is_dry_run = invocation_has(call, "--dry-run"),
	};
	int status;

	if (mistake)
		return verb_usage_error(call, "%s", mistake);
	status = location_find_target(call, &location);
	if (status)
		return status;
	/* Only the installed service may have lost its whole directory; any other is mistyped. */
	return restore_and_report(
		call, &restore,
		invocation_has(call, "--replace") &&
			(!location.is_service || user_path_may_exist(location.data_dir)));
}
