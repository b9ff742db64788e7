/* SPDX-License-Identifier: Apache-2.0 */
/* shared.c - the table of the profile shared: one key space across cloud and sites, in which each
 * object has a home.
 *
 * The cloud says what is wanted, the home what is there.  Controllers run on both sides, so what
 * they derive stays at home and is shown to the cloud, and what each site has for itself (leaders,
 * allocators, authorities) does not travel at all. */
#include "sync/core/rules/internal.h"

#define APISERVER .why = "These are the addresses of the local apiservers."
#define OWN_ADDRESSES .why = "The local apiserver allocates and repairs these addresses."
#define OWN_SELF .why = "This object points to the local apiserver."
#define PRIORITY .why = "Each apiserver creates and maintains its own."
#define STORE .why = "These objects describe the local datastore."
#define SETUP                                                                                      \
	.why = "This object holds one cluster's setup, with its endpoints and certificate "        \
	       "authorities."
#define NODES .why = "These certificates and node credentials belong to one cluster."
#define SIGNED                                                                                     \
	.why = "Requests are approved and signed locally. Set `flow: up` if the signer runs in "   \
	       "the cloud."
#define WEBHOOK                                                                                    \
	.identity = WINNER_CLOUD, .winners = "*=cloud", .atomic = true,                            \
	.why = "An unreachable webhook that fails closed would block a disconnected site. Set "    \
	       "`flow: down` if sites can always reach your webhooks."
#define POLICY                                                                                     \
	.identity = WINNER_CLOUD, .winners = "*=cloud", .atomic = true,                            \
	.why = "A policy that denies what a site needs would block that site while it is "         \
	       "disconnected. Set `flow: down` if your policies cannot do that."
#define PRIVILEGES                                                                                 \
	.flow = FLOW_DOWN, .identity = WINNER_CLOUD, .winners = "*=cloud", .atomic = true,         \
	.why = "Permissions from concurrent writes are never merged."
#define CONFIGURATION                                                                              \
	.flow = FLOW_DOWN, .identity = WINNER_CLOUD, .winners = "*=cloud", .atomic = true,         \
	.why = "The cloud manages this configuration."
#define INTENT                                                                                     \
	.flow = FLOW_BOTH, .identity = WINNER_CLOUD, .winners = "spec=cloud status=home *=cloud",  \
	.why = "The cloud sets the spec, and the home site reports the status."
#define WORKLOAD                                                                                   \
	.flow = FLOW_BOTH, .identity = WINNER_CLOUD,                                               \
	.winners = "spec=owner spec.replicas=home status=home "                                    \
		   "metadata.annotations[deployment.kubernetes.io/revision]=home *=owner",         \
	.why = "The namespace's home site wins if one is set, otherwise the cloud. The home "      \
	       "site always wins for the status and the replica count, because the autoscaler "    \
	       "runs there."
#define DERIVED                                                                                    \
	.flow = FLOW_UP, .identity = WINNER_HOME, .winners = "*=home", .atomic = true,             \
	.why = "Controllers at the home site create these objects. The cloud only observes them."
#define ADDRESSES                                                                                  \
	.flow = FLOW_UP, .identity = WINNER_HOME, .winners = "*=home", .atomic = true,             \
	.why = "These addresses belong to one site."
#define DRIVER                                                                                     \
	.flow = FLOW_UP, .identity = WINNER_HOME, .winners = "*=home",                             \
	.why = "A driver at the site registers these objects."
#define HANDSHAKE                                                                                  \
	.flow = FLOW_BOTH, .identity = WINNER_HOME, .winners = "*=home", .atomic = true,           \
	.why = "A binding involves two objects, so fields of concurrent writes are never merged."

const struct built_in_row rules_shared_rows[] = {

	/* What nobody knows, and custom resources. */
	{.pattern = "*",
	 .flow = FLOW_BOTH,
	 .identity = WINNER_CLOUD,
	 .atomic = true,
	 .why = "The resource is unknown and its fields may depend on each other, so concurrent "
		"writes are never merged."},
	{.pattern = "*.*",
	 .flow = FLOW_BOTH,
	 .identity = WINNER_CLOUD,
	 .winners = "spec=cloud status=home *=cloud",
	 .why = "By convention, the spec of a custom resource is the desired state and the status "
		"is the observed state."},

	/* What each site has for itself. */
	{.pattern = "masterleases", APISERVER},
	{.pattern = "peerserverleases", APISERVER},
	{.pattern = "leases",
	 .why = "Each site needs its own leader election. A Lease from another site would stop the "
		"local controllers."},
	{.pattern = "leases/kube-node-lease",
	 .flow = FLOW_UP,
	 .home = HOME_NODE,
	 .identity = WINNER_HOME,
	 .winners = "*=home",
	 .coalesce_s = 10,
	 .why = "Without these heartbeats, the cloud marks the Nodes NotReady."},
	{.pattern = "leasecandidates", .why = "Each site needs its own leader election."},
	{.pattern = "ranges",
	 .why = "The local apiserver allocates addresses and ports from these bitmaps. Merging "
		"them could allocate an address twice."},
	{.pattern = "ipaddresses", OWN_ADDRESSES},
	{.pattern = "servicecidrs", OWN_ADDRESSES},
	{.pattern = "services/specs/default/kubernetes", OWN_SELF},
	{.pattern = "services/endpoints/default/kubernetes", OWN_SELF},
	{.pattern = "endpointslices/default/kubernetes", OWN_SELF},
	{.pattern = "apiregistration.k8s.io/apiservices",
	 .why = "Each apiserver registers its own APIServices and tracks their availability."},
	{.pattern = "flowschemas", PRIORITY},
	{.pattern = "prioritylevelconfigurations", PRIORITY},
	{.pattern = "storageversions", STORE},
	{.pattern = "storageversionmigrations", STORE},
	{.pattern = "configmaps/kube-system/extension-apiserver-authentication",
	 .why = "These are the certificate authorities of the local apiserver."},
	{.pattern = "configmaps/kube-system/kube-apiserver-legacy-service-account-token-tracking",
	 .why = "Each apiserver records when it started tracking legacy tokens."},
	{.pattern = "configmaps/*/kube-root-ca.crt",
	 .why = "This certificate authority belongs to one cluster."},
	{.pattern = "configmaps/kube-public/cluster-info",
	 .why = "This address and certificate authority belong to one cluster."},
	{.pattern = "configmaps/kube-system/kubeadm-config", SETUP},
	{.pattern = "configmaps/kube-system/kubelet-config*", SETUP},
	{.pattern = "configmaps/kube-system/kube-proxy", SETUP},
	{.pattern = "configmaps/kube-system/k3s-*", SETUP},
	{.pattern = "secrets/kube-system/bootstrap-token-*",
	 .why = "A bootstrap token admits nodes to one cluster."},
	{.pattern = "secrets/kube-system/k3s-*", NODES},
	{.pattern = "secrets/kube-system/*.node-password.k3s", NODES},
	{.pattern = "certificatesigningrequests", SIGNED},
	{.pattern = "podcertificaterequests", SIGNED},
	{.pattern = "resourcepoolstatusrequests",
	 .why = "The local controllers answer each request once."},
	{.pattern = "clustertrustbundles",
	 .why = "The signers of one cluster publish these bundles."},
	{.pattern = "validatingwebhookconfigurations", WEBHOOK},
	{.pattern = "mutatingwebhookconfigurations", WEBHOOK},
	{.pattern = "validatingadmissionpolicies", POLICY},
	{.pattern = "validatingadmissionpolicybindings", POLICY},
	{.pattern = "mutatingadmissionpolicies", POLICY},
	{.pattern = "mutatingadmissionpolicybindings", POLICY},

	/* What the cloud says. */
	{.pattern = "namespaces",
	 .flow = FLOW_BOTH,
	 .identity = WINNER_CLOUD,
	 .winners = "status=home *=cloud",
	 .guarded = true,
	 .why = "Deleting a namespace deletes everything in it. The Terminating phase is never "
		"undone, and finalizers are merged individually."},
	{.pattern = "configmaps",
	 .flow = FLOW_DOWN,
	 .identity = WINNER_CLOUD,
	 .winners = "*=cloud",
	 .why = "Entries are merged individually. Set `flow: both` for namespaces that are edited "
		"at the site."},
	{.pattern = "secrets",
	 .flow = FLOW_DOWN,
	 .identity = WINNER_CLOUD,
	 .winners = "*=cloud",
	 .except_types = "kubernetes.io/service-account-token bootstrap.kubernetes.io/token",
	 .why = "Entries are merged individually. Service account tokens and bootstrap tokens are "
		"valid in one cluster only."},
	{.pattern = "serviceaccounts",
	 .flow = FLOW_DOWN,
	 .identity = WINNER_CLOUD,
	 .winners = "*=cloud",
	 .why = "Tokens are bound to the UID of the ServiceAccount."},
	{.pattern = "roles", PRIVILEGES},
	{.pattern = "clusterroles", PRIVILEGES},
	{.pattern = "rolebindings", PRIVILEGES},
	{.pattern = "clusterrolebindings", PRIVILEGES},
	{.pattern = "apiextensions.k8s.io/customresourcedefinitions",
	 .flow = FLOW_DOWN,
	 .identity = WINNER_CLOUD,
	 .winners = "spec=cloud status=site *=cloud",
	 .guarded = true,
	 .why = "Deleting a definition deletes all its custom resources. The site wins for "
		"conditions, and stored versions are merged."},
	{.pattern = "storageclasses", CONFIGURATION},
	{.pattern = "csidrivers", CONFIGURATION},
	{.pattern = "ingressclasses", CONFIGURATION},
	{.pattern = "priorityclasses", CONFIGURATION},
	{.pattern = "runtimeclasses", CONFIGURATION},
	{.pattern = "deviceclasses", CONFIGURATION},
	{.pattern = "volumeattributesclasses", CONFIGURATION},
	{.pattern = "limitranges", CONFIGURATION},
	{.pattern = "networkpolicies", CONFIGURATION},
	{.pattern = "resourceclaimtemplates", CONFIGURATION},
	{.pattern = "podtemplates", CONFIGURATION},
	{.pattern = "resourcequotas",
	 .flow = FLOW_DOWN,
	 .identity = WINNER_CLOUD,
	 .winners = "spec=cloud status=site *=cloud",
	 .why = "Each apiserver counts usage separately, so each site shows its own."},

	/* Intent from the cloud, observed at the home. */
	{.pattern = "ingress", INTENT},
	{.pattern = "poddisruptionbudgets", INTENT},
	{.pattern = "horizontalpodautoscalers", INTENT},
	{.pattern = "devicetaintrules", INTENT},
	{.pattern = "evictionrequests", INTENT},
	{.pattern = "deployments", WORKLOAD},
	{.pattern = "statefulsets", WORKLOAD},
	{.pattern = "daemonsets", WORKLOAD},
	{.pattern = "jobs", WORKLOAD},
	{.pattern = "cronjobs", WORKLOAD},
	{.pattern = "services/specs",
	 .flow = FLOW_BOTH,
	 .identity = WINNER_CLOUD,
	 .winners = "spec=cloud status=home *=cloud",
	 .why = "Allocated addresses and ports come from the cluster that created the Service, and "
		"do not change."},

	/* What the home knows. */
	{.pattern = "replicasets", DERIVED},
	{.pattern = "controllers", DERIVED},
	{.pattern = "controllerrevisions", DERIVED},
	{.pattern = "podgroups", DERIVED},
	{.pattern = "compositepodgroups", DERIVED},
	{.pattern = "evictions", DERIVED},
	{.pattern = "workloads",
	 .flow = FLOW_BOTH,
	 .identity = WINNER_HOME,
	 .winners = "*=owner",
	 .atomic = true,
	 .why = "A Workload groups Pods for scheduling. A user writes it, or a controller at the "
		"home site derives it from a Job."},
	{.pattern = "pods",
	 .flow = FLOW_BOTH,
	 .home = HOME_POD,
	 .identity = WINNER_HOME,
	 .winners = "metadata.labels=lww metadata.annotations=lww *=home",
	 .why = "The kubelet's reports and the home site's binding win. Deletions from the cloud "
		"are replicated, except for evictions made while the site was disconnected."},
	{.pattern = "services/endpoints", ADDRESSES},
	{.pattern = "endpointslices", ADDRESSES},
	{.pattern = "minions",
	 .flow = FLOW_BOTH,
	 .existence = EXISTENCE_UPDATE_WINS,
	 .home = HOME_NODE,
	 .identity = WINNER_HOME,
	 .winners = "spec.taints=cloud spec.unschedulable=cloud *=home",
	 .why = "The kubelet registers and updates its Node, so a Node that still reports is kept. "
		"The cloud may cordon and taint it."},
	{.pattern = "csinodes",
	 .flow = FLOW_UP,
	 .home = HOME_NODE,
	 .identity = WINNER_HOME,
	 .winners = "*=home",
	 .why = "The kubelet registers these objects."},
	{.pattern = "csistoragecapacities", DRIVER},
	{.pattern = "resourceslices", DRIVER},
	{.pattern = "persistentvolumes", HANDSHAKE},
	{.pattern = "persistentvolumeclaims", HANDSHAKE},
	{.pattern = "volumeattachments", HANDSHAKE},
	{.pattern = "resourceclaims", HANDSHAKE},
	{.pattern = "events",
	 .flow = FLOW_UP,
	 .group = GROUP_EVENTS,
	 .identity = WINNER_SITE,
	 .winners = "*=site",
	 .why = "Events are numerous and short-lived, and each has one writer. They are replicated "
		"separately and may be dropped."},

	/* What kedge itself writes for the clients of one side. */
	{.pattern = "kedge.dev/sites", .why = "The hub writes Site objects for the cloud only."},
	{.pattern = "apiextensions.k8s.io/customresourcedefinitions/sites.kedge.dev",
	 .why = "The hub writes this definition together with its Site objects."},
	{.pattern = "events/*/kedge-conflict.*",
	 .why = "The hub and the site each report conflicts to their own clients."},
};

const size_t rules_shared_count = sizeof(rules_shared_rows) / sizeof(*rules_shared_rows);
