/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/doctor/shop_judge.h"

#include "deploy/machine/doctor/verdict.h"
#include "sync/core/object/object_json.h"

#include <string.h>

/* Findings with the same alert and subject share their grace period.  An outage of the API is thus
 * reported in time even if its cause changes. */
#define API "kubernetes"
#define VIRTUAL_IP "virtual IP"
#define AS_ROOT "run `sudo kedge doctor`"
#define REVISION_SLACK 20 /* a follower can be one commit behind its leader */
#define FLANNEL "flannel.alpha.coreos.com/"
#define TAINT "node.kubernetes.io/"
#define SEE_NODES "see `kubectl describe nodes`, and the journal of k3s or the kubelet"
#define UNCORDON "after the maintenance, run `kubectl uncordon NODE`"
#define RETURN_TO_KEDGE "to return k3s to kedge, follow the runbook KedgeKubernetesUsesOtherStore"

static bool is_set(const char *text)
{
	return text && text[0];
}

/* --- Kubernetes ------------------------------------------------------------------------------- */

enum evidence revisions_judge(int64_t before, int64_t listed, int64_t after)
{
	if (before <= 0 || listed <= 0 || after <= 0)
		return EVIDENCE_UNKNOWN;
	return listed >= before - REVISION_SLACK && listed - REVISION_SLACK <= after ? EVIDENCE_YES
										     : EVIDENCE_NO;
}

static void judge_restart(const struct kubernetes_facts *facts, struct findings *findings)
{
	if (facts->lacks_endpoint && facts->has_own_database && facts->uses_store != EVIDENCE_YES)
		findings_report(
			findings,
			VERDICT(KUBERNETES_USES_OTHER_STORE, API, GRACE_RESTART_S, RETURN_TO_KEDGE),
			"%s has no datastore-endpoint and uses a database of its own, as after a "
			"reinstallation",
			facts->service);
	else if (facts->uses_store == EVIDENCE_NO)
		findings_report(findings,
				VERDICT(KUBERNETES_USES_OTHER_STORE, API, GRACE_CHANGE_S,
					"point the API server at this kedge, and restart it"),
				"the API server does not use this kedge: its resource versions are "
				"not kedge's revisions");
	else if (facts->guard.course == K3S_MUST_NOT_START)
		findings_report(findings,
				VERDICT(KUBERNETES_CANNOT_RESTART, "datastore-endpoint",
					GRACE_CHANGE_S, facts->guard.remedy),
				"kedge keeps k3s from starting, because %s", facts->guard.cause);
	else if (facts->lacks_endpoint && facts->guard.course != K3S_MAY_REJOIN)
		findings_report(
			findings,
			VERDICT(KUBERNETES_CANNOT_RESTART, "datastore-endpoint", GRACE_CHANGE_S,
				"restore the setting, for example by repeating `kedge setup k3s`"),
			"%s has no datastore-endpoint, so its next start would not use kedge",
			facts->service);
	if (facts->is_disabled)
		findings_report(findings,
				VERDICT(KUBERNETES_CANNOT_RESTART, SUBJECT_BOOT, GRACE_CHANGE_S,
					"run `systemctl unmask k3s` and `systemctl enable k3s`"),
				"k3s.service is not enabled, so it would not start after a reboot");
	if (is_set(facts->syntax_error))
		findings_report(findings,
				VERDICT(KUBERNETES_CANNOT_RESTART, "settings", GRACE_CHANGE_S,
					"correct that file"),
				"%s is not valid YAML, so %s cannot start", facts->syntax_error,
				facts->service);
	if (is_set(facts->empty_file))
		findings_report(findings,
				VERDICT(KUBERNETES_CANNOT_RESTART, "key files", GRACE_CHANGE_S,
					"delete the empty files in that directory, and restart the "
					"service, which creates them again"),
				"%s is empty, which can keep %s from starting", facts->empty_file,
				facts->service);
}

static void report_outage(const struct kubernetes_facts *facts, struct findings *findings)
{
	char remedy[256];
	const struct finding *down = VERDICT(KUBERNETES_DOWN, API, GRACE_BOOT_S, remedy);
	const char *state = NULL;

	snprintf(remedy, sizeof(remedy),
		 "fix the cause that `journalctl -u %s` shows, then run `systemctl restart %s`",
		 facts->service, facts->service);
	if (facts->unit == UNIT_RESTARTING || facts->has_restarted)
		state = "keeps exiting";
	else if (facts->unit == UNIT_STOPPED || facts->unit == UNIT_FAILED)
		state = "is stopped";
	else if (facts->unit == UNIT_STARTING)
		state = "does not finish starting";
	if (!facts->store_serves)
		findings_report(findings,
				VERDICT(KUBERNETES_DOWN, API, GRACE_BOOT_S,
					"fix the problem of kedge first"),
				"the Kubernetes API of this machine is down, because kedge does "
				"not serve it");
	else if (state)
		findings_report(findings, down,
				"the Kubernetes API of this machine is down, because %s %s",
				facts->service, state);
	else
		findings_report(findings, down,
				"the Kubernetes API of this machine is not ready: %s",
				facts->api_error);
}

static void report_not_installed(const struct kubernetes_facts *facts, struct findings *findings)
{
	struct finding kind = *VERDICT(KUBERNETES_DOWN, API, GRACE_SETUP_S, "install and start it");

	/* The uninstaller of k3s removes the endpoint, which a machine in its set-up has. */
	if (facts->lacks_endpoint)
		kind = *VERDICT(KUBERNETES_DOWN, API, GRACE_BOOT_S,
				facts->guard.course == K3S_HAS_ENDPOINT ? RETURN_TO_KEDGE
									: "install k3s again");
	else
		kind.level = FINDING_WARNING;
	if (facts->store_has_cluster)
		findings_report(findings, &kind,
				"kedge stores a cluster, but %s is not installed on this machine "
				"or has never started",
				facts->service);
	else
		findings_say(findings, FINDING_NOTE, API, "install and start it",
			     "%s has not started on this machine yet", facts->service);
}

void kubernetes_judge(const struct kubernetes_facts *facts, struct findings *findings)
{
	bool was_started = facts->unit != UNIT_UNKNOWN && facts->unit != UNIT_MISSING &&
			   facts->unit != UNIT_STOPPED;

	if (facts->has_credentials == EVIDENCE_UNKNOWN) {
		findings_say(findings, FINDING_UNKNOWN, API, AS_ROOT,
			     "the API server was not checked, because its client certificate "
			     "cannot be read");
		return;
	}
	judge_restart(facts, findings);
	if (facts->has_credentials == EVIDENCE_NO && !was_started)
		report_not_installed(facts, findings);
	else if (is_set(facts->api_error) || facts->has_restarted)
		report_outage(facts, findings);
	else if (facts->uses_store == EVIDENCE_YES)
		findings_say(findings, FINDING_OK, API, NULL,
			     "the API server is ready, and uses this kedge");
	else if (facts->uses_store == EVIDENCE_UNKNOWN)
		findings_say(findings, FINDING_UNKNOWN, API, NULL,
			     "the API server is ready, but its revision could not be compared with "
			     "kedge's");
}

/* --- the virtual IP --------------------------------------------------------------------------- */

static void judge_standby(const struct virtual_ip_facts *facts, struct findings *findings)
{
	const char *cause = NULL,
		   *remedy = "check the cable and the DHCP server. If the network has changed for "
			     "good, run `kedge setup k3s --virtual-ip IP` on each machine";

	if (!is_set(facts->interface)) {
		cause = "the configuration of keepalived lacks that address";
		remedy = "move /etc/keepalived/keepalived.conf away, and repeat `kedge setup k3s`";
	} else if (!facts->has_link) {
		cause = "the interface in keepalived.conf is missing or down";
	} else if (!facts->has_own_address) {
		cause = "the interface in keepalived.conf has no address in that network";
	} else if (facts->keepalived == UNIT_UNKNOWN) {
		findings_say(findings, FINDING_UNKNOWN, VIRTUAL_IP, NULL,
			     "systemd does not report whether keepalived is running");
	} else if (facts->keepalived != UNIT_RUNNING || facts->is_disabled) {
		cause = facts->keepalived == UNIT_RUNNING
				? "keepalived would not start after a reboot"
				: "keepalived is not running";
		remedy = "run `systemctl enable --now keepalived`, and see `journalctl -u "
			 "keepalived`";
	}
	if (cause)
		findings_report(
			findings,
			VERDICT(FAILOVER_BROKEN, VIRTUAL_IP,
				facts->keepalived == UNIT_STARTING ? GRACE_BOOT_S : GRACE_CHANGE_S,
				remedy),
			"this machine could not take over the virtual IP %s, because %s",
			facts->address, cause);
}

void virtual_ip_judge(const struct virtual_ip_facts *facts, struct findings *findings)
{
	int grace_s = facts->keepalived == UNIT_STARTING ? GRACE_BOOT_S : GRACE_CHANGE_S;

	judge_standby(facts, findings);
	if (facts->is_held_elsewhere == EVIDENCE_UNKNOWN)
		findings_say(findings, FINDING_UNKNOWN, VIRTUAL_IP,
			     facts->has_link ? AS_ROOT : NULL,
			     "no ARP request could be sent to find out which machines hold %s",
			     facts->address);
	else if (facts->is_held_here && facts->is_held_elsewhere == EVIDENCE_YES)
		findings_report(findings,
				VERDICT(VIRTUAL_IP_BROKEN, VIRTUAL_IP, grace_s,
					"allow VRRP (IP protocol 112, to 224.0.0.18) in the "
					"firewalls of both machines and in the switch, and make "
					"sure that no other device has this address"),
				"both this machine and another one hold the virtual IP %s",
				facts->address);
	else if (!facts->is_held_here && facts->is_held_elsewhere == EVIDENCE_NO)
		findings_report(findings,
				VERDICT(VIRTUAL_IP_BROKEN, VIRTUAL_IP, grace_s,
					"run `systemctl restart keepalived` on both machines. If "
					"another device uses their VRRP ID, run `kedge setup k3s "
					"--vrrp-id NUMBER` on both"),
				"no machine holds the virtual IP %s", facts->address);
	else
		findings_say(findings, FINDING_OK, VIRTUAL_IP, NULL, "%s holds %s",
			     facts->is_held_here ? "only this machine" : "another machine",
			     facts->address);
	if (is_set(facts->api_error))
		findings_report(findings,
				VERDICT(KUBERNETES_DOWN, API, GRACE_BOOT_S,
					"check k3s, keepalived and the firewall on the machine "
					"that holds the address"),
				"the Kubernetes API fails at the virtual "
				"IP %s: %s",
				facts->address, facts->api_error);
}

/* --- the Node --------------------------------------------------------------------------------- */

const char *node_flannel_text(const json_t *node, const char *name)
{
	const char *value;
	char key[64];

	snprintf(key, sizeof(key), FLANNEL "%s", name);
	value = json_string_value(
		json_object_get(object_json_at(node, "metadata.annotations"), key));
	return value ? value : "";
}

bool node_is_ready(const json_t *node)
{
	return object_json_is(object_json_condition(node, "Ready"), "status", "True");
}

static bool is_cordoned(const json_t *node)
{
	return json_is_true(object_json_at(node, "spec.unschedulable"));
}

struct node_obstacle {
	const char *taint, *cause, *remedy;
};

/* A cordon has a taint too, but it is the operator's choice and stops no Pod. */
static const struct node_obstacle *obstacle_of(const json_t *node)
{
	static const struct node_obstacle not_ready = {NULL, "is not ready", SEE_NODES};
	static const struct node_obstacle tainted[] = {
		{TAINT "disk-pressure", "has the taint disk-pressure",
		 "free more than 15% of the disk's space and inodes. The "
		 "kubelet then needs five minutes"},
		{TAINT "memory-pressure", "has the taint memory-pressure",
		 "find out what uses the memory of this machine"},
		{TAINT "pid-pressure", "has the taint pid-pressure",
		 "find out what starts so many processes on this machine"},
		{TAINT "out-of-service", "still has the taint out-of-service",
		 "run `kubectl taint node NODE " TAINT "out-of-service-`"},
		{TAINT "network-unavailable", "has the taint network-unavailable", SEE_NODES},
		{TAINT "not-ready", "has the taint not-ready", SEE_NODES},
		{TAINT "unreachable", "has the taint unreachable", SEE_NODES},
		{"node.cloudprovider.kubernetes.io/uninitialized", "has the taint uninitialized",
		 SEE_NODES},
	};
	const json_t *taints = object_json_at(node, "spec.taints");

	for (size_t i = 0; i < sizeof(tainted) / sizeof(*tainted); i++)
		for (size_t k = 0; node_is_ready(node) && k < json_array_size(taints); k++)
			if (object_json_is(json_array_get(taints, k), "key", tainted[i].taint))
				return &tainted[i];
	return node_is_ready(node) ? NULL : &not_ready;
}

size_t nodes_count_for_pods(const json_t *nodes)
{
	size_t count = 0;

	for (size_t i = 0; i < json_array_size(nodes); i++)
		count += !obstacle_of(json_array_get(nodes, i)) &&
			 !is_cordoned(json_array_get(nodes, i));
	return count;
}

/* The warning stays beside the critical finding, whose grace period may begin later. */
static void judge_pods(const struct node_facts *facts, struct findings *findings)
{
	const struct node_obstacle *obstacle = obstacle_of(facts->node);

	if (obstacle && !nodes_count_for_pods(facts->nodes))
		findings_report(
			findings, VERDICT(PODS_CANNOT_RUN, "node", GRACE_BOOT_S, obstacle->remedy),
			"no Node accepts Pods, and the Node of this machine %s", obstacle->cause);
	if (facts->has_partner && (obstacle || is_cordoned(facts->node)))
		findings_report(findings,
				VERDICT(FAILOVER_BROKEN, "node", GRACE_BOOT_S,
					obstacle ? obstacle->remedy : UNCORDON),
				"Pods could not move to this machine, because its Node %s",
				obstacle ? obstacle->cause : "is cordoned");
	else if (!obstacle && is_cordoned(facts->node))
		findings_say(findings, FINDING_NOTE, "node", UNCORDON,
			     "the Node of this machine is cordoned, so it gets no new Pods");
	else if (!obstacle)
		findings_say(findings, FINDING_OK, "node", NULL,
			     "the Node of this machine is ready for Pods");
}

void node_judge(const struct node_facts *facts, struct findings *findings)
{
	const char *virtual_ip = facts->virtual_ip;
	const json_t *node = facts->node;
	/* Behind NAT, a tunnel ends at an external address on purpose. */
	bool is_external = node_flannel_text(node, "public-ip-overwrite")[0];

	judge_pods(facts, findings);
	if (is_set(virtual_ip) && !strcmp(node_flannel_text(node, "public-ip"), virtual_ip))
		findings_report(
			findings,
			VERDICT(FAILOVER_BROKEN, "pod network", GRACE_CHANGE_S,
				"repeat `kedge setup k3s`, and run `systemctl restart k3s`"),
			"the Pod tunnel of this machine ends at the virtual IP %s, so Pod traffic "
			"between the machines fails when that address moves",
			virtual_ip);
	else if (facts->has_partner && facts->tunnel_is_foreign && !is_external)
		findings_report(findings,
				VERDICT(FAILOVER_BROKEN, "pod network", GRACE_CHANGE_S,
					"run `systemctl restart k3s`"),
				"the Pod tunnel of this machine ends at an address that the "
				"machine does not have");
}
