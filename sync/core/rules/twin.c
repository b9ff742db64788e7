/* SPDX-License-Identifier: Apache-2.0 */
/* twin.c - the table of the profile twin: the site is a whole cluster with all controllers, the
 * cloud has the same objects once more, served by an apiserver without controllers.
 *
 * So everything travels both ways but what an apiserver keeps for itself: both apiservers run on
 * what seems to be one cluster, and each writes its own.  Where both sides wrote, who created the
 * object has authority; what is observed (status,
 * bindings) is the site's, for there the controllers are. */
#include "sync/core/rules/internal.h"

const struct built_in_row rules_twin_rows[] = {
	{.pattern = "*",
	 .flow = FLOW_BOTH,
	 .identity = WINNER_SITE,
	 .winners = "status=site *=creator",
	 .why = "Users edit objects in the cloud and at the site. Controllers, which write the "
		"status, run only at the site. Objects that both apiservers create at startup keep "
		"the site's UID."},

	/* What each apiserver keeps for itself. */
	{.pattern = "masterleases", .why = "These are the addresses of the local apiservers."},
	{.pattern = "peerserverleases", .why = "These are the addresses of the local apiservers."},
	{.pattern = "leases",
	 .why = "The cloud and the site each need their own leader election and apiserver "
		"identity."},
	{.pattern = "leases/kube-node-lease",
	 .flow = FLOW_UP,
	 .home = HOME_NODE,
	 .identity = WINNER_SITE,
	 .winners = "*=site",
	 .coalesce_s = 10,
	 .why = "The kubelets write these Node heartbeats, and the cloud only observes them."},
	{.pattern = "leasecandidates",
	 .why = "The cloud and the site each need their own leader election."},
	{.pattern = "ranges",
	 .why = "The local apiserver allocates addresses and ports from these bitmaps. Merging "
		"them could allocate an address twice."},
	{.pattern = "ipaddresses",
	 .why = "Each apiserver recreates these objects for the Services that it sees."},
	{.pattern = "servicecidrs", .why = "Each apiserver creates its own at startup."},
	{.pattern = "services/specs/default/kubernetes",
	 .why = "This object points to the local apiserver."},
	{.pattern = "services/endpoints/default/kubernetes",
	 .why = "This object points to the local apiserver."},
	{.pattern = "endpointslices/default/kubernetes",
	 .why = "This object points to the local apiserver."},
	{.pattern = "apiregistration.k8s.io/apiservices",
	 .why = "Each apiserver registers its own APIServices and tracks their availability."},
	{.pattern = "flowschemas", .why = "Each apiserver creates and maintains its own."},
	{.pattern = "prioritylevelconfigurations",
	 .why = "Each apiserver creates and maintains its own."},
	{.pattern = "storageversions", .why = "These objects describe the local datastore."},
	{.pattern = "storageversionmigrations",
	 .why = "A migration rewrites the local datastore only."},
	{.pattern = "certificatesigningrequests",
	 .why = "Requests are approved and signed at the site."},
	{.pattern = "podcertificaterequests", .why = "Requests are signed at the site."},
	{.pattern = "configmaps/kube-system/extension-apiserver-authentication",
	 .why = "These are the certificate authorities of the local apiserver."},
	{.pattern = "configmaps/kube-system/kube-apiserver-legacy-service-account-token-tracking",
	 .why = "Each apiserver records when it started tracking legacy tokens."},
	{.pattern = "configmaps/*/kube-root-ca.crt",
	 .why = "The site's controllers publish the certificate authority of the apiserver that "
		"Pods connect to."},
	{.pattern = "configmaps/kube-public/cluster-info",
	 .why = "This object holds the address and certificate authority of the local apiserver."},

	/* What kedge itself writes for the clients of one side. */
	{.pattern = "kedge.dev/sites", .why = "The hub writes Site objects for the cloud only."},
	{.pattern = "apiextensions.k8s.io/customresourcedefinitions/sites.kedge.dev",
	 .why = "The hub writes this definition together with its Site objects."},
	{.pattern = "events/*/kedge-conflict.*",
	 .why = "The hub and the site each report conflicts to their own clients."},

	/* What the site knows better. */
	{.pattern = "events",
	 .flow = FLOW_UP,
	 .group = GROUP_EVENTS,
	 .identity = WINNER_SITE,
	 .winners = "*=site",
	 .why = "Events are numerous and short-lived, and each has one writer. They are replicated "
		"separately and may be dropped."},
	{.pattern = "namespaces",
	 .flow = FLOW_BOTH,
	 .identity = WINNER_SITE,
	 .winners = "status=site *=creator",
	 .guarded = true,
	 .why = "Deleting a namespace deletes everything in it."},
	{.pattern = "apiextensions.k8s.io/customresourcedefinitions",
	 .flow = FLOW_BOTH,
	 .identity = WINNER_SITE,
	 .winners = "status=site *=creator",
	 .guarded = true,
	 .why = "Deleting a definition deletes all its custom resources. Each apiserver keeps its "
		"own conditions, and stored versions are merged."},
	{.pattern = "minions",
	 .flow = FLOW_BOTH,
	 .existence = EXISTENCE_UPDATE_WINS,
	 .may_delete_win = true,
	 .home = HOME_NODE,
	 .identity = WINNER_SITE,
	 .winners = "status=site *=creator",
	 .why = "Taints are merged individually. If a Node that is Ready was deleted while the "
		"site "
		"was disconnected, the deletion needs approval."},
	{.pattern = "pods",
	 .flow = FLOW_BOTH,
	 .home = HOME_POD,
	 .identity = WINNER_SITE,
	 .winners = "spec=site status=site *=creator",
	 .why = "The scheduler and the kubelets run at the site, so a binding is never undone."},
	{.pattern = "persistentvolumes",
	 .flow = FLOW_BOTH,
	 .identity = WINNER_SITE,
	 .winners = "*=site",
	 .atomic = true,
	 .why = "A binding involves two objects, so fields of concurrent writes are never merged."},
	{.pattern = "persistentvolumeclaims",
	 .flow = FLOW_BOTH,
	 .identity = WINNER_SITE,
	 .winners = "*=site",
	 .atomic = true,
	 .writes_fields = true,
	 .why = "The site binds claims, so its spec and status win."},
	{.pattern = "volumeattachments",
	 .flow = FLOW_BOTH,
	 .identity = WINNER_SITE,
	 .winners = "*=site",
	 .atomic = true,
	 .why = "An attachment involves two objects, so fields of concurrent writes are never "
		"merged."},
	{.pattern = "resourceclaims",
	 .flow = FLOW_BOTH,
	 .identity = WINNER_SITE,
	 .winners = "*=site",
	 .atomic = true,
	 .why = "An allocation involves two objects, so fields of concurrent writes are never "
		"merged."},
};

const size_t rules_twin_count = sizeof(rules_twin_rows) / sizeof(*rules_twin_rows);
