/* SPDX-License-Identifier: Apache-2.0 */
/* shop_judge.h - decides from facts whether Kubernetes works on this machine, and could fail over.
 *
 * All functions are pure.  A text is NULL or empty if there is none. */
#ifndef DEPLOY_MACHINE_DOCTOR_SHOP_JUDGE_H
#define DEPLOY_MACHINE_DOCTOR_SHOP_JUDGE_H

#include "deploy/machine/system/k3s_guard.h"
#include "deploy/machine/system/systemctl.h"
#include "shim/app/config/findings.h"

/* The subject of a finding that prevents a start at boot, but not a restart. */
#define SUBJECT_BOOT "boot"

enum evidence { EVIDENCE_UNKNOWN, EVIDENCE_NO, EVIDENCE_YES };

/* About a control plane that is meant to use this kedge. */
struct kubernetes_facts {
	const char *service; /* such as "k3s" */
	enum unit_state unit;
	bool is_disabled;
	bool has_restarted;	       /* by itself, since the previous run */
	enum evidence has_credentials; /* which it creates at its first start */
	bool lacks_endpoint;
	struct k3s_verdict guard; /* if it lacks the endpoint, and kedge guards its start */
	bool has_own_database;
	const char *empty_file;	  /* a certificate or a key */
	const char *syntax_error; /* its file and line */
	bool store_has_cluster;
	bool store_serves;
	const char *api_error;
	enum evidence uses_store;
};

void kubernetes_judge(const struct kubernetes_facts *facts, struct findings *findings);

/* Whether a list with the resource version `listed` comes from a store that had the revisions
 * `before` and `after` around the request.  0 stands for a number that is not known. */
enum evidence revisions_judge(int64_t before, int64_t listed, int64_t after);

struct virtual_ip_facts {
	const char *address;
	const char *interface; /* none: keepalived's configuration lacks the address */
	enum unit_state keepalived;
	bool is_disabled;
	bool has_link;
	bool has_own_address; /* on that interface, in the network of the virtual IP */
	bool is_held_here;
	enum evidence is_held_elsewhere;
	uint8_t holder[6];     /* the MAC address of that other device */
	const char *api_error; /* at the virtual IP */
};

void virtual_ip_judge(const struct virtual_ip_facts *facts, struct findings *findings);

struct node_facts {
	const json_t *node;  /* of this machine; NULL if it is not registered */
	const json_t *nodes; /* an array of all */
	bool has_partner;    /* the machine belongs to a pair, or the cluster has another Node */
	const char *virtual_ip;
	bool tunnel_is_foreign; /* this machine lacks the address in flannel's public-ip */
};

void node_judge(const struct node_facts *facts, struct findings *findings);
bool node_is_ready(const json_t *node);
/* Counts the Nodes that are ready, and neither cordoned nor tainted for a condition. */
size_t nodes_count_for_pods(const json_t *nodes);
/* One of the annotations that flannel gives a Node, such as "public-ip", or "". */
const char *node_flannel_text(const json_t *node, const char *name);

#endif
