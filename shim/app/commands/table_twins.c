/* SPDX-License-Identifier: Apache-2.0 */
/* table_twins.c - commands that work on the twins of a hub's sites, as clients of the hub. */
#include "shim/app/commands/command.h"

#include "sync/fleet/service/fleet_commands.h"
#include "sync/fleet/service/fleet_init.h"
#include "sync/fleet/service/fleet_serve.h"
#include "sync/fleet/service/twin_pool.h"
#include "sync/twin/apiserver/apiserver.h"
#include "sync/twin/apiserver/twin_command.h"
#include "sync/twin/get/get.h"

#define BIND_ADDRESS_HELP \
	"Listen only on this address. Default: the host of --address if that is a loopback" \
	" address, and otherwise all interfaces."
#define KUBE_APISERVER_HELP \
	"The program to run. Default: $KEDGE_KUBE_APISERVER, then kube-apiserver-1.N for the" \
	" wanted version in $PATH, then kube-apiserver."

#define NODE_PORTS_HELP "The node ports that this API server allocates. Default: "
#define APISERVER_ARG_HELP "Pass another flag to kube-apiserver. May be repeated."

#define ISSUER_HELP \
	"Accept the ID tokens of this OpenID Connect provider. The names of its users and groups" \
	" get the prefix \"oidc:\"."
#define ISSUER_CA_HELP "The CA of the provider's certificate. Default: the CAs of the system."
#define AUDIT_PATH_HELP \
	"Record who changed what in this file, or with - on standard output. Default: audit.log" \
	" in --dir for a service, and the audit trail of the local hub for a command."
#define AUDIT_SIZE_HELP "Rotate the audit log at this size. 0 disables rotation. Default: 10."
#define AUDIT_BACKUP_HELP "The rotated audit logs to keep. Default: 9, or 1 for a twin."

#define CONTROL_SOCKET_HELP \
	"The control socket of the hub on this machine, for logs, exec and port-forward in a" \
	" twin. Default: $KEDGE_CONTROL_SOCKET, then that of the hub's configuration."

#define APISERVER_FLAGS(node_ports) \
	FLAG("--control-socket", "FILE", CONTROL_SOCKET_HELP, .kind = FLAG_PATH), \
	FLAG("--oidc-issuer-url", "URL", ISSUER_HELP), \
	FLAG("--oidc-client-id", "ID", "The client for which ID tokens must be issued."), \
	FLAG("--oidc-ca-file", "FILE", ISSUER_CA_HELP, .kind = FLAG_PATH), \
	FLAG("--oidc-username-claim", "CLAIM", "The claim that names the user. Default: email."), \
	FLAG("--oidc-groups-claim", "CLAIM", "The claim that lists the groups. Default: groups."), \
	FLAG("--audit-log-path", "FILE", AUDIT_PATH_HELP, .kind = FLAG_PATH), \
	FLAG("--audit-log-maxsize", "MIB", AUDIT_SIZE_HELP, .kind = FLAG_NUMBER, .most = 100000), \
	FLAG("--audit-log-maxbackup", "N", AUDIT_BACKUP_HELP, .kind = FLAG_NUMBER, .most = 1000), \
	FLAG("--bind-address", "IP", BIND_ADDRESS_HELP), \
	FLAG("--service-node-port-range", "FIRST-LAST", NODE_PORTS_HELP node_ports "."), \
	FLAG("--kube-apiserver", "FILE", KUBE_APISERVER_HELP, .kind = FLAG_PATH), \
	FLAG("--kube-apiserver-arg", "FLAG=VALUE", APISERVER_ARG_HELP, \
	     .repeats_max = APISERVER_ARGS_MAX)

#define KUBECTL_FLAGS \
	FLAG("--kubeconfig", "FILE", \
	     "Send the command to the fleet API server with kubectl, instead of connecting " \
	     "to the hub's store. $KUBECONFIG alone does not do that.", \
	     .kind = FLAG_PATH), \
		FLAG("--context", "NAME", "Send the command with this context of kubectl.")

const struct command twin_commands[] = {
	{
		.name = "get",
		.argument = "TYPE [NAME...]",
		.summary = "List Kubernetes objects of all sites",
		.details = "Reads the twins at one revision of the hub's store, without an API "
			   "server. TYPE is a resource as kubectl names it, or a list with commas. "
			   "TYPE/NAME also works, and the type sites lists the sites.\n"
			   "The column LINK shows the state of each site and, unless the site is "
			   "in sync, the age of its data. If an object cannot be decoded, or the "
			   "twins lack some of the requested data, the command says so and exits "
			   "with status 1.",
		.examples = "kedge get pods -A --not-ready\n"
			    "kedge get deployments -n shop --sites region=north -o json\n"
			    "kedge get pods -A --field-selector "
			    "'spec.containers[*].image=shop/web:1.4'",
		.flags = FLAGS(
			FLAG("--namespace", "NAME", "Read this namespace. Default: default.",
			     .aliases = "-n"),
			SWITCH("--all-namespaces", "Read all namespaces.", .aliases = "-A"),
			FLAG("--selector", "SELECTOR",
			     "Select objects by their labels, as in app=web,tier!=cache.",
			     .aliases = "-l"),
			FLAG("--field-selector", "SELECTOR",
			     "Select objects by any fields, as in status.phase!=Running."),
			SWITCH("--not-ready",
			       "Select objects that are progressing or have failed."),
			FLAG("--sites", "SITES",
			     "Read only these sites: names with commas between, or a selector for "
			     "the labels of their Site objects. Default: all sites.",
			     .aliases = "--site"),
			FLAG("--output", "FORMAT",
			     "The output format: table, wide, json, yaml, name, "
			     "custom-columns=COLUMNS or jsonpath=TEMPLATE. Default: table.",
			     .aliases = "-o"),
			SWITCH("--no-headers", "Print a table without its header and summary."),
			SWITCH("--show-labels", "Add the labels to a table."),
			SWITCH("--show-managed-fields", "Keep metadata.managedFields."),
			SWITCH("--show-secrets", "Show the values of Secrets."),
			SWITCH("--allow-partial",
			       "Succeed even if the twins lack some of the requested data."),
			SWITCH("--ignore-not-found",
			       "Succeed even if no site has an object of the given name.")),
		.traits = CONNECTS_TO_HUB | LIKE_KUBECTL,
		.run = get_run,
	},
	{
		.name = "twin",
		.argument = "SITE",
		.summary = "Run kubectl or a shell against the twin of a site",
		.details = "Starts kube-apiserver on the twin, runs the command that follows --, "
			   "and stops the API server again. Without a command, it runs $SHELL. The "
			   "command gets the variables KUBECONFIG and KEDGE_SITE, and its exit "
			   "status becomes that of kedge.\n"
			   "Changes replicate to the site, and wait in the twin while the site is "
			   "disconnected. The API server emulates the Kubernetes version of the "
			   "site's nodes, so kube-apiserver must have that version or one of the "
			   "next three.",
		.examples =
			"kedge twin berlin -- kubectl get pods -A\n"
			"# Keep an API server running for GitOps:\n"
			"kedge twin berlin --serve --dir ./berlin --address hub.example.com:6444",
		.flags = FLAGS(
			SWITCH("--serve", "Run no command, and keep the API server running until a "
					  "signal arrives. Needs --dir and --address."),
			FLAG("--dir", "DIR",
			     "Keep the certificates and the kubeconfig admin.conf in this "
			     "directory. Default: a temporary directory.",
			     .kind = FLAG_PATH),
			FLAG("--address", "HOST:PORT",
			     "Where clients reach the API server. Default: a free port of "
			     "127.0.0.1."),
			FLAG("--emulated-version", "1.N",
			     "The site's Kubernetes version. Default: that of its newest node."),
			FLAG("--encryption-provider-config", "FILE",
			     "The site's configuration for encryption at rest.", .kind = FLAG_PATH),
			FLAG("--service-cluster-ip-range", "CIDR",
			     "The cluster IPs that this API server allocates. Default: the range "
			     "used last time, or else the first 128 addresses of the site's "
			     "range."),
			APISERVER_FLAGS(TWIN_NODE_PORTS)),
		.traits = CONNECTS_TO_HUB | RUNS_PROGRAM,
		.run = twin_command_run,
	},
	{.name = "fleet", .summary = "Deliver applications to many sites (alpha)"},
	{
		.name = "fleet serve",
		.summary = "Run the fleet's API server, and deliver its Placements to the sites",
		.details = "Runs kube-apiserver on the prefix /sites.fleet/ of the hub's store "
			   "until a signal arrives. It has a Site object for each site, which you "
			   "can label and annotate. The kubeconfig is admin.conf in --dir.",
		.examples = "kedge fleet serve --dir ./fleet --address fleet.example.com:6443 \\\n"
			    "    --service-cluster-ip-range 10.96.0.128/25",
		.flags = FLAGS(
			FLAG("--dir", "DIR",
			     "The directory for the certificates and the kubeconfig.",
			     .kind = FLAG_PATH, .is_required = true),
			FLAG("--address", "HOST:PORT", "Where clients reach the API server.",
			     .is_required = true),
			FLAG("--service-cluster-ip-range", "CIDR",
			     "The cluster IPs of delivered Services. Use the second 128 "
			     "addresses of the sites' range: 10.96.0.128/25 for kubeadm and "
			     "k0s, or 10.43.0.128/25 for k3s.",
			     .is_required = true),
			FLAG("--emulated-version", "1.N",
			     "The Kubernetes version to run as. Default: that of the oldest "
			     "node of any site when the command starts."),
			FLAG("--sync-rules", "FILE",
			     "The hub's rule file, if it has one. The rules decide what is "
			     "delivered, and whether a local change wins.",
			     .kind = FLAG_PATH),
			FLAG("--roles", "on|off",
			     "Provide the roles view, edit, admin, kedge:viewer, kedge:deployer, "
			     "kedge:approver and kedge:site-user. The hub stores this setting. "
			     "Default: on for a new fleet, and otherwise unchanged."),
			FLAG("--quiet-period", "DURATION",
			     "How long the objects of a Placement must be unchanged before "
			     "they become a revision. Default: 10s.",
			     .kind = FLAG_DURATION),
			FLAG("--listen-metrics-urls", "URLS",
			     "Serve the /metrics of rollouts on these http URLs."),
			FLAG("--twins", "N",
			     "Serve the twins of all sites at this address too, with at most this "
			     "many API servers at a time. The fleet's administrators then "
			     "administer every twin. Default: 0.",
			     .kind = FLAG_NUMBER, .most = TWIN_PLACES_MAX),
			APISERVER_FLAGS(FLEET_NODE_PORTS)),
		.traits = CONNECTS_TO_HUB,
		.run = fleet_serve_run,
	},
	{
		.name = "fleet kubeconfig",
		.argument = "SITE",
		.summary = "Print a kubeconfig for a site's twin, based on yours for the fleet",
		.details = "The kubeconfig has your credentials, and one context that is named "
			   "after the site and leads only to its twin. The command needs kubectl, "
			   "and contacts no server. The hub must run `kedge fleet serve` with "
			   "--twins.",
		.examples = "kedge fleet kubeconfig berlin > berlin.conf\n"
			    "kubectl --kubeconfig berlin.conf get pods -A",
		.flags = FLAGS(FLAG("--kubeconfig", "FILE",
				    "The fleet's kubeconfig. Default: that of kubectl.",
				    .kind = FLAG_PATH),
			       FLAG("--context", "NAME",
				    "The fleet's context. Default: the current one.")),
		.run = fleet_kubeconfig_run,
	},
	{
		.name = "fleet status",
		.argument = "[PLACEMENT]",
		.summary = "Show the progress of rollouts, or the state of one site",
		.details = "Without an argument, lists all Placements. With --wait, the exit "
			   "status is 0 when the present objects have passed all stages, and 1 "
			   "when the rollout has halted or is refused, or when the time is over.",
		.examples = "kedge fleet status shop --wait\n"
			    "kedge fleet status shop --site berlin\n"
			    "# Recover local changes that a rollout replaced:\n"
			    "kedge fleet status shop --site berlin --replaced > replaced.json",
		.flags = FLAGS(FLAG("--site", "NAME",
				    "Show which objects of this site are modified or not ready."),
			       SWITCH("--wait", "Wait until the rollout is complete or, with "
						"--site, until the site is ready."),
			       FLAG("--timeout", "DURATION",
				    "Stop waiting after this time. Default: no limit.",
				    .kind = FLAG_DURATION),
			       SWITCH("--replaced",
				      "With --site, print the saved copies of objects whose local "
				      "changes were replaced, as a List for kubectl."),
			       KUBECTL_FLAGS),
		.traits = CONNECTS_TO_HUB | REPORTS,
		.run = fleet_status_run,
	},
	{
		.name = "fleet approve",
		.argument = "PLACEMENT",
		.summary = "Approve the stage or the removals that a rollout is waiting for",
		.details = "One approval applies to one stage, or to the removals of one revision.",
		.examples = "kedge fleet approve shop",
		.flags = FLAGS(FLAG("--revision", "NAME",
				    "Fail unless this is the revision that is waiting."),
			       SWITCH("--now", "Instead, let this revision ignore the hours of "
					       "maintenance windows. Frozen sites stay frozen."),
			       SWITCH("--skip-away",
				      "Instead, let the stage that needs sites pass "
				      "without those that are away, for this revision."),
			       KUBECTL_FLAGS),
		.traits = CONNECTS_TO_HUB | REPORTS,
		.run = fleet_approve_run,
	},
	{
		.name = "fleet reset",
		.argument = "PLACEMENT",
		.summary = "Discard the local changes to a Placement's objects at one site",
		.details = "The objects are reset when the site answers. A copy of each modified "
			   "object is saved; see kedge fleet status --replaced.",
		.examples = "kedge fleet reset shop --site berlin",
		.flags = FLAGS(FLAG("--site", "NAME", "The site.", .is_required = true),
			       SWITCH("--skip-hooks", "Do not run the Helm hooks that the site has "
						      "missed or failed."),
			       KUBECTL_FLAGS),
		.traits = CONNECTS_TO_HUB | REPORTS,
		.run = fleet_reset_run,
	},
	{
		.name = "fleet recover",
		.argument = "[PLACEMENT]",
		.summary = "Resume delivery to sites that are ahead of a restored hub",
		.details = "Shows what the present objects would change at the sites whose release "
			   "the hub has lost. Nothing changes without --yes. Repeat the lost "
			   "changes first, or these sites are downgraded. Without an argument, the "
			   "command covers all Placements.",
		.examples = "kedge fleet recover\n"
			    "kedge fleet recover --yes",
		.flags = FLAGS(SWITCH("--hold",
				      "Deliver no release of the backup until --yes. This is "
				      "automatic after kedge snapshot restore, and after a "
				      "restore of the hubs' etcd."),
			       SWITCH("--yes", "Deliver the present objects to these sites, and to "
					       "those that return later."),
			       SWITCH("--skip-hooks", "Do not run the Helm hooks that have been "
						      "released since the backup at these sites.")),
		.traits = CONNECTS_TO_HUB | REPORTS,
		.run = fleet_recover_run,
	},
	{
		.name = "fleet remove",
		.argument = "PLACEMENT",
		.summary = "Delete a Placement's objects at a site that it no longer selects",
		.details =
			"The objects are deleted when the site answers. Namespaces, "
			"CustomResourceDefinitions, claims, volumes and the ConfigMap site stay.",
		.examples = "kedge fleet remove shop --site berlin",
		.flags = FLAGS(FLAG("--site", "NAME", "The site.", .is_required = true)),
		.traits = CONNECTS_TO_HUB | REPORTS,
		.run = fleet_remove_run,
	},
	{
		.name = "fleet init",
		.summary = "Create the certificates and the kubeconfig of the fleet's API server",
		.details = "`kedge fleet serve` creates them itself. Use this command to prepare "
			   "them on another machine, for example for a Kubernetes Secret.",
		.examples = "kedge fleet init --dir ./fleet --address fleet.example.com:6443",
		.flags = FLAGS(FLAG("--dir", "DIR", "The directory to create or complete.",
				    .kind = FLAG_PATH, .is_required = true),
			       FLAG("--address", "HOST:PORT", "Where clients reach the API server.",
				    .is_required = true)),
		.run = fleet_init_run,
	},
	{0},
};
