/* SPDX-License-Identifier: Apache-2.0 */
/* table_data.c - commands that back up, check, repair and migrate data. */
#include "shim/app/commands/command.h"

#include "shim/app/cli/verb.h"
#include "shim/app/commands/snapshot_keep.h"
#include "sync/etcd/client.h"

#define INPUT_FORMS                                                                                \
	"The file may be compressed with gzip, zip or zstd, a pipe, or - for standard input."      \
	" Compressed files and pipes need space for an uncompressed copy in $TMPDIR (default:"     \
	" /var/tmp)."

#define BUMP_REVISION                                                                              \
	FLAG("--bump-revision", "N",                                                               \
	     "Raise the revision by N, so that clients relist. Default: 1000000000.",              \
	     .kind = FLAG_NUMBER, .most = INT64_MAX)

#define ETCD_ACCESS                                                                                \
	FLAG("--endpoints", "URLS", "The etcd endpoints, comma-separated, as for etcdctl.",        \
	     .repeats_max = ETCD_ENDPOINTS_MAX),                                                   \
		FLAG("--cacert", "FILE", "Verify etcd's certificate with this CA bundle."),        \
		FLAG("--cert", "FILE", "The client certificate for etcd."),                        \
		FLAG("--key", "FILE", "The private key of the client certificate."),               \
		FLAG("--user", "NAME[:PASSWORD]", "Authenticate to etcd as this user."),           \
		FLAG("--password", "PASSWORD", "The password, if --user does not include it."),    \
		FLAG("--prefix", "PREFIX", "Copy only the keys that begin with PREFIX.")

const struct command data_commands[] = {
	{.name = "snapshot", .summary = "Save, restore or inspect a snapshot"},
	{
		.name = "snapshot save",
		.argument = "FILE",
		.summary = "Save and verify a snapshot",
		.details = "The server may be running. An existing FILE is replaced only if it is"
			   " empty or a snapshot. A symbolic link is followed. FILE may be a pipe,"
			   " or - for standard output; messages then go to standard error.\n"
			   "To save a snapshot from another machine, use `etcdctl snapshot save`.",
		.examples = "kedge snapshot save backup.db\n"
			    "# Keep the seven newest snapshots in a directory:\n"
			    "kedge snapshot save /var/backups/kedge --keep 7",
		.flags = FLAGS(FLAG("--keep", "N",
				    "Treat FILE as a directory: save to a new file in it, named by"
				    " the time, then delete all but the newest N such files."
				    " The last snapshot from before a loss, repair or restore is"
				    " kept too. Fewer are kept if the disk is short of space.",
				    .kind = FLAG_NUMBER, .least = 1, .most = SNAPSHOTS_KEPT_MAX),
			       SWITCH("--automatic",
				      "With --keep, behave as kedge's own schedules do: leave room"
				      " for a further snapshot on any disk, and use the N of the"
				      " last run without this flag if it is larger."),
			       SWITCH("--hub-files",
				      "With --keep, at a hub, also save a tar archive of its keys,"
				      " its list of sites and its settings next to the snapshot."),
			       SWITCH("--dry-run", "With --keep, list the snapshots that would be"
						   " deleted. Nothing is saved or deleted.")),
		.traits = USES_DATA_DIR | REPORTS,
		.run = snapshot_save_run,
	},
	{
		.name = "snapshot restore",
		.argument = "FILE",
		.summary = "Restore a snapshot, in place or into a new data directory",
		.details =
			"With --replace, the snapshot replaces the database of a stopped server,"
			" which stays the same site, hub or member of a pair. The old database is"
			" kept in kedge.db.former-N. A snapshot of another site is refused, and"
			" so is one from before the site joined its hub.\n"
			"Without --replace, the command creates a new data directory.\n"
			"The restored store gets a higher revision, so that"
			" clients notice the restore.\n" INPUT_FORMS,
		.examples = "kedge snapshot restore backup.db --replace\n"
			    "kedge snapshot restore backup.db --data-dir ./restored",
		.flags = FLAGS(
			SWITCH("--replace", "Replace the database of the server on this machine."),
			PEER_IS_STOPPED,
			FLAG("--data-dir", "DIR",
			     "The data directory to create, which must be empty or not exist. With"
			     " --replace, the server's directory, by default that of the installed "
			     "service.",
			     .kind = FLAG_PATH),
			FLAG("--policy", "resync|rollback",
			     "For a hub or site. With resync (the default, also called heal), the"
			     " store gets the writes made after the snapshot back from its peers."
			     " With rollback, those writes are undone on the peers too.",
			     .kind = FLAG_CHOICE, .old_values = "heal"),
			BUMP_REVISION,
			SWITCH("--keep-history", "Keep the revision and history of the snapshot."),
			SWITCH("--dry-run", "Verify the snapshot and the target directory, and "
					    "change nothing.")),
		.traits = REPORTS,
		.run = snapshot_restore_run,
	},
	{
		.name = "snapshot status",
		.argument = "FILE",
		.summary = "Verify a snapshot and show its revision and size",
		.details = INPUT_FORMS,
		.examples = "kedge snapshot status backup.db --output json",
		.flags = FLAGS(FLAG("--data-dir", "DIR", NULL)),
		.traits = REPORTS,
		.run = snapshot_status_run,
	},
	{
		.name = "check",
		.summary = "Check a data directory for corruption",
		.details = "Reads and verifies all data. The server may be running. The exit status"
			   " is 4 if the data is corrupt. To check a snapshot file, use `kedge"
			   " snapshot status`.",
		.examples = "kedge check",
		.traits = USES_DATA_DIR | REPORTS,
		.run = check_run,
	},
	{
		.name = "repair",
		.summary = "Rebuild a corrupt database from its intact rows and from snapshots",
		.details = "A server does this by itself. Use the command to supply a snapshot from"
			   " another machine, or to accept a loss. Stop the server first. The old"
			   " database is kept as kedge.db.damaged. The exit status is 4 if damage "
			   "remains.",
		.examples = "kedge repair --from backup.db\n"
			    "kedge repair --give-up /registry/configmaps/shop/prices",
		.flags = FLAGS(FLAG("--from", "SNAPSHOT",
				    "A snapshot to read, besides those that were"
				    " saved on this machine. " INPUT_FORMS,
				    .kind = FLAG_PATH),
			       FLAG("--give-up", "KEY", "Remove this key if its value is lost.",
				    .repeats_max = GIVEN_UP_MAX),
			       SWITCH("--accept-loss",
				      "Remove all keys whose values are lost, and serve"
				      " the intact data even if unknown keys may be missing."),
			       SWITCH("--dry-run", "Build the repaired database as a test, then"
						   " discard it and keep the current one.")),
		.traits = USES_DATA_DIR | REPORTS,
		.run = repair_run,
	},
	{
		.name = "import",
		.argument = "[FILE]",
		.summary = "Create a data directory from etcd, an etcd snapshot or kine",
		.details =
			"The source is either a running etcd (--endpoints) or FILE. Stop the API"
			" servers first: writes made after the import begins are not copied.\n"
			"FILE is a snapshot from `etcdctl snapshot save`, the member/snap/db of a"
			" stopped etcd, or the SQLite file of kine. For k3s that is"
			" /var/lib/rancher/k3s/server/db/state.db, with its -wal file beside"
			" it. " INPUT_FORMS "\n"
			"Keys keep their values, revisions, versions and leases. History is not"
			" copied. At the end, all keys are compared with the source.",
		.examples = "kedge import --endpoints http://127.0.0.1:2379 --data-dir ./data\n"
			    "kedge import etcd-snapshot.db",
		.flags = FLAGS(FLAG("--data-dir", "DIR",
				    "The data directory, which must have no keys and no identity. "
				    "Default: that of the installed service.",
				    .kind = FLAG_PATH),
			       ETCD_ACCESS, BUMP_REVISION,
			       SWITCH("--sites", "Create a single hub, with all its sites, from the"
						 " etcd of stopped hubs that used --sync-etcd."),
			       FLAG("--sync-ca", "FILE", "With --sites, the ca.pem of those hubs.",
				    .kind = FLAG_PATH)),
		.traits = REPORTS,
		.run = import_command_run,
	},
	{
		.name = "export",
		.argument = "[FILE]",
		.summary = "Copy the data to etcd or to a kine database",
		.details =
			"The target is either a running etcd (--endpoints) or FILE. Stop the API"
			" servers first. At the end, all keys are compared with the source.\n"
			"In etcd, keys keep their values and leases but get new revisions, so "
			"restart"
			" all clients that watch them.\n"
			"FILE becomes an SQLite database for kine, in which objects keep their"
			" revisions. For k3s that is /var/lib/rancher/k3s/server/db/state.db. FILE"
			" must not exist. A symbolic link is followed.",
		.examples = "kedge export --endpoints http://127.0.0.1:2379\n"
			    "kedge export state.db",
		.flags = FLAGS(
			ETCD_ACCESS, BUMP_REVISION,
			SWITCH("--overwrite",
			       "Allow an etcd that already has keys. Keys with the same"
			       " name are replaced. The keys of the etcd are first saved in the"
			       " data directory, as kedge.db.etcd-N."),
			SWITCH("--dry-run", "Count the keys that would be written to etcd and those"
					    " that would be replaced, and write nothing."),
			SWITCH("--sites", "Move the sites of a stopped hub to etcd, for hubs that"
					  " use --sync-etcd.")),
		.traits = USES_DATA_DIR | REPORTS,
		.run = export_command_run,
	},
	{0},
};
