/* SPDX-License-Identifier: Apache-2.0 */
/* table_setup.c - commands that configure a whole machine. */
#include "shim/app/commands/command.h"

#include "deploy/machine/setup/setup.h"
#include "deploy/machine/system/program_path.h"
#include "deploy/machine/upgrade/upgrade.h"
#include "deploy/machine/upkeep/upkeep.h"
#include "sync/enrol/machine_name.h"

#define SITE_FLAGS \
	FLAG("--virtual-ip", "IP", \
	     "Form a pair whose Kubernetes API has this address. Choose a free " \
	     "IPv4 address in the network of both machines."), \
	FLAG("--vrrp-id", "NUMBER", \
	     "The VRRP ID of the virtual IP, from 1 to 255. Default: the last " \
	     "number of that address.", \
	     .kind = FLAG_NUMBER, .least = 1, .most = UINT8_MAX), \
	FLAG("--witness", "HOST:PORT|hub|none", \
	     "The witness of the pair. Default: the hub, if there is one."), \
	FLAG("--witness-token-file", "FILE", \
	     "Read the witness's registration token from FILE.", .kind = FLAG_PATH), \
	FLAG("--address", "IP:PORT[,IP:PORT]", \
	     "Where the other machine reaches this one. Default: port 2392 of this " \
	     "machine's address in the network of the virtual IP."), \
	FLAG("--peer-address", "IP:PORT[,IP:PORT]", \
	     "The other machine's new address, if the two do not find each other " \
	     "through the virtual IP."), \
	FLAG("--policy", "safe|available", \
	     "Whether a machine that reaches neither the other one nor the witness " \
	     "stops (safe, the default), or serves and risks a split brain " \
	     "(available).", \
	     .kind = FLAG_CHOICE), \
	SWITCH("--flash", \
	       "Reduce the wear of flash storage: defer Events and heartbeats."), \
	SWITCH("--metered", "Reduce the idle traffic to the hub."), \
	SWITCH("--approve-from-hub", "Let operators at the hub approve the " \
				     "deletions that the site holds."), \
	SWITCH("--promote-from-hub", "Let operators at the hub promote a machine " \
				     "of the pair if the other does not return."), \
	FLAG("--pod-access", "off|logs|all", \
	     "Allow kubectl logs through the hub, or also exec, attach, cp, " \
	     "port-forward and kubectl debug. Default: off.", \
	     .kind = FLAG_CHOICE), \
	FLAG("--pod-access-namespaces", "LIST", \
	     "The namespaces that --pod-access opens, or * for all."), \
	SWITCH("--reset-options", "Turn off those of the previous five options " \
				  "that you do not repeat."), \
	FLAG("--hub-manages", "LIST|everything", \
	     "Limit the hub to unprivileged applications in these namespaces. " \
	     "Default: everything, which includes root on the machines."), \
	SWITCH("--trust-twin", "With --hub-manages, let a machine that replaces a " \
			       "site take all objects from the twin once."), \
	SWITCH("--replace-member", \
	       "On the remaining machine of a pair, print a token for a machine " \
	       "that replaces the lost one."), \
	FLAG("--name", "NAME", \
	     "With a token for many sites, join under this name."), \
	FLAG("--name-from", NAME_SOURCE_CHOICES, \
	     "With a token for many sites, take the name from this property of the " \
	     "machine.", \
	     .kind = FLAG_CHOICE), \
	FLAG("--timeout", "DURATION", \
	     "Fail if the hub or the other machine is not replicating for this " \
	     "long. Default: 2m.", \
	     .kind = FLAG_DURATION)

const struct command setup_commands[] = {
	{
		.name = "setup",
		.summary = "Install kedge as a server, hub, witness or datastore of a cluster",
		.details = "Run these commands as root. Without a package, they first install or "
			   "upgrade this program, its user, its units and its configuration. They "
			   "write drop-in files, never overwrite a file that you wrote or edited, "
			   "and restart the services whose settings have changed. They restart k3s "
			   "only if it uses an address that the machine no longer has. "
			   "After an error or an interruption, repeat the command.",
	},
	{
		.name = "setup hub",
		.summary = "Make this machine a hub, and start its fleet API server",
		.details = "The fleet API server needs kube-apiserver in "
			   "/usr/bin, " PROGRAM_DIRECTORIES ".",
		.examples = "kedge setup hub --address hub.example.com:2390",
		.flags = FLAGS(
			FLAG("--address", "HOST:PORT",
			     "Where sites reach this hub. The hub listens on that port, unless you "
			     "have set sync-listen.",
			     .is_required = true),
			FLAG("--fleet-address", "HOST:PORT",
			     "The address of the fleet API server. Default: 127.0.0.1:6443."),
			FLAG("--service-range", "CIDR",
			     "The cluster IPs for delivered Services. The default, 10.43.0.128/25, "
			     "fits k3s. For kubeadm and k0s, use 10.96.0.128/25."),
			DRY_RUN),
		.traits = REPORTS,
		.run = setup_hub_run,
	},
	{
		.name = "setup k3s",
		.argument = "[TOKEN|-]",
		.summary = "Join a hub, form a pair, and configure k3s and keepalived",
		.details = "Run this command before k3s starts for the first time. It does not "
			   "install k3s. With the token of `kedge site add`, the machine joins "
			   "that hub. Pass - to read the token from standard input.\n"
			   "With --virtual-ip, the machine becomes the first of a pair, and the "
			   "command prints a token. On the second machine, pass only that token, "
			   "which includes the options.\n"
			   "A later run keeps the options of earlier runs, so you can add a hub, a "
			   "second machine or an option at any time. If the addresses of a pair "
			   "have changed, repeat the command on each machine with the new "
			   "--virtual-ip and --witness.",
		.examples = "# A single machine without a hub\n"
			    "kedge setup k3s\n"
			    "# The first machine of a pair, with the token from the hub\n"
			    "kedge setup k3s - --virtual-ip 10.0.0.10 --hub-manages shop\n"
			    "# The second machine, with the token from the first\n"
			    "kedge setup k3s -",
		.flags = FLAGS(
			SITE_FLAGS,
			FLAG("--upgrades", "URL|off",
			     "Let the hub upgrade kedge to versions from this signed apt "
			     "repository. Default: off."),
			FLAG("--upgrade-key", "FILE",
			     "Trust only the OpenPGP public keys in FILE for that repository.",
			     .kind = FLAG_PATH),
			FLAG("--k3s-token-file", "FILE",
			     "Use the k3s token in FILE. A machine that replaces a site needs the "
			     "token of the old one.",
			     .kind = FLAG_PATH),
			DRY_RUN),
		.traits = REPORTS,
		.run = setup_k3s_run,
	},
	{
		.name = "setup kubeadm",
		.argument = "[TOKEN|-]",
		.summary = "Join a hub, form a pair, and write the configuration for kubeadm",
		.details = "Run this command before `kubeadm init` or `kubeadm join`. It writes "
			   "/etc/kedge/kubeadm.yaml, and does not run kubeadm. Tokens, pairs and "
			   "later runs work as with `kedge setup k3s`. The token of a pair also "
			   "gives both machines the same CA for kedge's client port.\n"
			   "Upgrades from the hub are not available with kubeadm.",
		.examples = "# A single machine without a hub\n"
			    "kedge setup kubeadm\n"
			    "# The first machine of a pair, with the token from the hub\n"
			    "kedge setup kubeadm - --virtual-ip 10.0.0.10\n"
			    "# The second machine, with the token from the first\n"
			    "kedge setup kubeadm -",
		/* The command accepts the flags of k3s only to say why they do not apply. */
		.flags = FLAGS(SITE_FLAGS, FLAG("--upgrades", "URL", NULL),
			       FLAG("--upgrade-key", "FILE", NULL),
			       FLAG("--k3s-token-file", "FILE", NULL), DRY_RUN),
		.traits = REPORTS,
		.run = setup_kubeadm_run,
	},
	{
		.name = "setup server",
		.summary = "Install or upgrade this program, and start the server",
		.details =
			"The command keeps the configuration, so it also upgrades a hub or a "
			"site. It enables nightly snapshots and the checks of the machine, unless "
			"their timers are masked. It fails if a service does not start again. If "
			"another program uses port 2379, the command only installs kedge.",
		.examples = "kedge setup server",
		.flags = FLAGS(DRY_RUN),
		.traits = REPORTS,
		.run = setup_server_run,
	},
	{
		.name = "setup witness",
		.summary = "Install or upgrade this program, and start a witness",
		.examples = "kedge setup witness",
		.flags = FLAGS(DRY_RUN),
		.traits = REPORTS,
		.run = setup_witness_run,
	},
	{
		.name = "setup remove",
		.summary = "Remove the program and the units that a set-up has installed",
		.details = "The data and the configuration stay. The services stop, unless a "
			   "package of kedge has been installed, which then takes them over.",
		.examples = "kedge setup remove --dry-run",
		.flags = FLAGS(DRY_RUN),
		.traits = REPORTS,
		.run = setup_remove_run,
	},
	{
		.name = "setup show",
		.argument = "[NAME]",
		.summary = "Print a built-in unit or default file, or list their names",
		.examples = "kedge setup show kedge.yaml",
		.traits = REPORTS,
		.run = setup_show_run,
	},
	{
		.name = "k3s",
		.summary = "Keep the k3s server of this machine working",
		.details = "After `kedge setup k3s`, systemd runs these commands as root.",
	},
	{
		.name = "k3s prepare",
		.summary = "Restore the datastore settings and the token before k3s starts",
		.details = "The exit status 78 keeps k3s from starting, for example with an empty "
			   "cluster after a reinstallation.",
		.examples = "# Find out why k3s does not start\n"
			    "kedge k3s prepare",
		.run = k3s_prepare_run,
	},
	{
		.name = "k3s save",
		.summary = "Keep the token and the settings with which k3s has started",
		.examples = "kedge k3s save",
		.run = k3s_save_run,
	},
	{
		.name = "k3s renew",
		.summary = "Restart k3s if its certificates are due and a restart is safe",
		.details = "kedge-renew-k3s.timer runs this command. If it withholds a restart, "
			   "the regular checks report the cause.",
		.examples = "kedge k3s renew",
		.run = k3s_renew_run,
	},
	{
		.name = "k3s network",
		.summary = "Let k3s work without a default route",
		.details = "k3s.service runs this command before each start. It adds a route for "
			   "the cluster IPs. If there is no default route, it also gives k3s an "
			   "address and an interface, unless its settings have them.",
		.examples = "kedge k3s network --repair",
		.flags = FLAGS(SWITCH("--repair",
				      "Instead, restart k3s if the machine's address has changed, "
				      "or if the Pod tunnel ends at the virtual IP. "
				      "kedge-check.timer does this.")),
		.run = k3s_network_run,
	},
	{
		.name = "upgrade",
		.summary = "Install the version of kedge that the hub requests",
		.details = "A machine allows this with `kedge setup k3s --upgrades URL`. Run these "
			   "commands as root.",
	},
	{
		.name = "upgrade check",
		.summary = "Check the address and the key of the repository",
		.details = "The command downloads only the index. It also fails if the repository "
			   "lacks the installed version, which a revert needs.",
		.examples = "kedge upgrade check",
		.traits = REPORTS,
		.run = upgrade_check_run,
	},
	{
		.name = "upgrade status",
		.summary = "Show how far the upgrade of this machine has come",
		.examples = "kedge upgrade status",
		.traits = REPORTS,
		.run = upgrade_status_run,
	},
	{
		.name = "upgrade run",
		.summary = "Begin the requested upgrade if it is safe",
		.details = "kedge-upgrade.timer runs this command every minute, with the flags in "
			   "UPGRADE_FLAGS of /etc/kedge/upgrade.env. After the download, the "
			   "upgrade continues in the background.",
		.examples = "kedge upgrade run",
		.flags =
			FLAGS(FLAG("--settle", "DURATION",
				   "Keep the new version when its checks have passed for this "
				   "long. Default: 2m.",
				   .kind = FLAG_DURATION),
			      FLAG("--deadline", "DURATION",
				   "Return to the old version if a check still fails this long "
				   "after the installation. Default: 10m.",
				   .kind = FLAG_DURATION),
			      SWITCH("--supervise", "Run the steps after the download. "
						    "kedge-upgrade-supervisor.service does this.")),
		.traits = REPORTS,
		.run = upgrade_run,
	},
	{0},
};
