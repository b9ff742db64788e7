/* SPDX-License-Identifier: Apache-2.0 */
/* table_pair.c - commands for a high-availability pair and its witness. */
#include "shim/app/commands/command.h"

#include "shim/app/cli/verb.h"

#define WITNESS_TOKEN_FILE \
	FLAG("--witness-token-file", "FILE", \
	     "Read the witness's registration token from FILE, or from standard input for -.", \
	     .kind = FLAG_PATH)

const struct command pair_commands[] = {
	{
		.name = "pair",
		.summary = "Create and operate a pair of members with automatic failover",
		.details = "A pair has two members: a leader, and a follower that replicates every"
			   " write synchronously. The commands create, join and leave change the"
			   " data directory and take effect at the next start of the server. The"
			   " other commands talk to the running server.",
	},
	{
		.name = "pair create",
		.summary = "Make this server the first member of a new pair",
		.details =
			"Prints a token for `kedge pair join` on the second member. Without a"
			" witness, the second member cannot take over automatically. Restart the"
			" server afterwards. The token contains the second member's private key, so"
			" keep it secret.",
		.examples = "kedge pair create --address 10.0.0.1:2392 --witness 10.0.0.3:2393",
		.flags = FLAGS(
			FLAG("--address", "IP:PORT[,IP:PORT]",
			     "Where the other member reaches this one. A second address on a"
			     " separate network makes the replication link redundant.",
			     .is_required = true),
			FLAG("--witness", "HOST:PORT|hub",
			     "The address of a `kedge witness` on a third machine, or \"hub\" for"
			     " the hub that this site has joined."),
			WITNESS_TOKEN_FILE,
			FLAG("--policy", "safe|available",
			     "What a member does if it reaches neither the other member nor the "
			     "witness. With safe (the default), it stops serving. With available, "
			     "it keeps serving, and a split brain is merged when the members "
			     "reconnect.")),
		.traits = USES_DATA_DIR | REPORTS,
		.run = pair_create_run,
	},
	{
		.name = "pair join",
		.argument = "TOKEN|-",
		.summary = "Make this server the second member of a pair",
		.details =
			"At its next start, the server copies all data from the first member. Pass"
			" - to read the token from standard input, because other users of the"
			" machine can see arguments.",
		.examples = "kedge pair join - --address 10.0.0.2:2392",
		.flags = FLAGS(
			FLAG("--address", "IP:PORT[,IP:PORT]",
			     "Where the other member reaches this one."),
			SWITCH("--overwrite",
			       "Join even though the data directory has data. The"
			       " first member's data replaces it, and the old database is kept as"
			       " kedge.db.left-N."),
			DRY_RUN),
		.traits = USES_DATA_DIR | REPORTS,
		.run = pair_join_run,
	},
	{
		.name = "pair status",
		.summary = "Show the role of each member and the state of the witness",
		.examples = "kedge pair status",
		.traits = ASKS_SERVER | REPORTS,
		.run = ask_server,
	},
	{
		.name = "pair switchover",
		.aliases = "pair switch",
		.summary = "Hand leadership to the follower",
		.details = "Use a switchover before planned maintenance of the leader. Both members"
			   " must be connected and in sync. No write is lost.",
		.examples = "kedge pair switchover",
		.flags = FLAGS(DRY_RUN),
		.traits = ASKS_SERVER | REPORTS,
		.request = "pair switch",
		.run = ask_server,
	},
	{
		.name = "pair promote",
		.summary = "Make this member the leader while the other one is down",
		.details = "Use this command when a member is not serving and automatic failover is"
			   " not possible. Make sure that the other member is stopped first, or "
			   "you risk a split brain.\n"
			   "At a hub, --site requests a forced promotion of that site's waiting "
			   "member. The site must allow this with the option sync-hub-promotion.",
		.examples = "kedge pair promote --dry-run\n"
			    "kedge pair promote\n"
			    "kedge pair promote --site berlin --peer-is-off",
		.flags = FLAGS(
			SWITCH("--force",
			       "Promote even if this member is known to be behind."
			       " Writes that only the other member has will be missing."),
			FLAG("--site", "NAME",
			     "At a hub, promote the waiting member of this site."),
			SWITCH("--peer-is-off", "With --site, confirm that the other machine is "
						"off, and accept an unknown loss of writes."),
			FLAG("--valid", "DURATION",
			     "With --site, how long the request is valid, up to 1h. Default: 15m.",
			     .kind = FLAG_DURATION),
			SWITCH("--cancel",
			       "With --site, withdraw a request that has not been delivered."),
			DRY_RUN),
		.traits = ASKS_SERVER | REPORTS,
		.run = pair_promote_run,
	},
	{
		.name = "pair go-on",
		.summary = "Run `kedge pair promote --force` under its older name",
		.examples = "kedge pair go-on --dry-run",
		.flags = FLAGS(DRY_RUN),
		.traits = ASKS_SERVER | REPORTS,
		.run = ask_server,
	},
	{
		.name = "pair acknowledge",
		.summary = "Clear the alert about kept databases, restores and clones",
		.details =
			"A member raises an alert after it has kept a database file that may hold"
			" the only copy of some writes, or has detected a restore or a clone. Run"
			" this command after you have reviewed the event. No file is deleted.",
		.examples = "kedge pair acknowledge",
		.traits = ASKS_SERVER | REPORTS,
		.run = ask_server,
	},
	{
		.name = "pair replace",
		.summary = "Print a token for a machine that replaces the lost member",
		.details =
			"Run this command on the remaining member, then `kedge pair join` on the"
			" new machine. The old member can no longer connect, so the command first"
			" checks that this member's database is intact.",
		.examples = "kedge pair replace",
		.flags = FLAGS(FLAG("--address", "IP:PORT[,IP:PORT]",
				    "Where the new member reaches this one. Required if this member"
				    " joined without an address."),
			       FLAG("--policy", "safe|available", "Change the policy too.",
				    .kind = FLAG_CHOICE),
			       DRY_RUN),
		.traits = ASKS_SERVER | REPORTS,
		.run = pair_replace_run,
	},
	{
		.name = "pair set",
		.summary = "Change the witness, the policy or addresses while the pair runs",
		.details = "To change the witness or the policy, both members must be connected "
			   "and in sync. Nothing changes unless both reach the new witness and the "
			   "other member reaches every new address. After you reinstall a witness, "
			   "run the command with its unchanged address.\n"
			   "A member that is disconnected accepts new addresses for itself, the "
			   "other member and the present witness.",
		.examples = "kedge pair set --witness 10.0.0.8:2393 --witness-token-file token\n"
			    "kedge pair set --policy available\n"
			    "kedge pair set --address 10.0.1.1:2392 --peer-address 10.0.1.2:2392",
		.flags = FLAGS(
			FLAG("--witness", "HOST:PORT|hub|none", "Use this witness from now on."),
			WITNESS_TOKEN_FILE,
			FLAG("--address", "IP:PORT[,IP:PORT]",
			     "Where the other member reaches this one. Replaces the list."),
			FLAG("--peer-address", "IP:PORT[,IP:PORT]",
			     "Where to look for the other member while it is disconnected."),
			FLAG("--policy", "safe|available",
			     "Use this policy from now on. See `kedge help pair create`.",
			     .kind = FLAG_CHOICE)),
		.traits = ASKS_SERVER | REPORTS,
		.run = pair_set_run,
	},
	{
		.name = "pair leave",
		.summary = "Remove this member from its pair",
		.details = "Stop the server first. A leader that was running alone keeps its data."
			   " On the other member, the database is renamed and the server starts"
			   " empty.",
		.examples = "kedge pair leave",
		.flags = FLAGS(DRY_RUN),
		.traits = USES_DATA_DIR | REPORTS,
		.run = pair_leave_run,
	},
	{
		.name = "witness",
		.summary = "Run a witness, which provides the quorum vote for pairs",
		.details =
			"When the members of a pair lose contact, the witness votes for one of"
			" them, which prevents a split brain. Run it on a third machine that both"
			" members reach, such as a router or a NAS. It needs 16 KiB of disk"
			" for each pair.\n"
			"Keep the data directory. A witness that has lost it does not vote until"
			" the pair has registered again.",
		.examples = "kedge witness --listen 0.0.0.0:2393 --data-dir /var/lib/kedge-witness",
		.flags = FLAGS(FLAG("--listen", "HOST:PORT",
				    "The address to listen on. Default: 0.0.0.0:2393."),
			       FLAG("--data-dir", "DIR",
				    "The directory for the votes. Default: ./kedge-witness.",
				    .kind = FLAG_PATH),
			       FLAG("--token-file", "FILE",
				    "Require the token in FILE to register a pair. FILE is created"
				    " with a random token if it does not exist.",
				    .kind = FLAG_PATH),
			       FLAG("--listen-metrics-urls", "URLS",
				    "Serve /health and /metrics on these http URLs.")),
		.run = witness_run,
	},
	{0},
};
