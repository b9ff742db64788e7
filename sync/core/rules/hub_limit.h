/* SPDX-License-Identifier: Apache-2.0 */
/* hub_limit.h - what the gate `hub-manages` allows: applications in a list of namespaces.
 *
 * No allowed kind is a Pod, so the site's controllers create all Pods, and Pod Security admission
 * judges them.  A list is a text with commas between the names.  Pure; any thread. */
#ifndef SYNC_CORE_RULES_HUB_LIMIT_H
#define SYNC_CORE_RULES_HUB_LIMIT_H

#include "sync/core/rules/gates.h"

#define HUB_LIMIT_NAMESPACES_MAX 32 /* `kedge setup` manages a file for each. */
#define HUB_LIMIT_BYTES 1024	    /* of a list and its NUL, which a set-up token must carry */
#define HUB_LIMIT_NONE "everything"
#define POD_SECURITY_LABEL "pod-security.kubernetes.io/enforce"

struct hub_limit_kind {
	const char *resource;	 /* as in a key */
	const char *api_version; /* may have a star */
	const char *kind;
	bool runs_pods;
};

/* Returns NULL if the list is valid, or else a phrase that follows the name of the setting. */
const char *hub_limit_check_list(struct bytes list);
/* Returns NULL if the hub may not write the key. */
const struct hub_limit_kind *hub_limit_find(struct bytes list, const struct rules_key *key);
/* Returns NULL if the hub may store the value under that key, or else the cause.  `served` is the
 * value that the site has now, or is empty. */
const char *hub_limit_check_value(const struct hub_limit_kind *kind, const struct rules_key *key,
				  struct bytes value, struct bytes served);
/* Whether the change is one of a Role or RoleBinding in a listed namespace that grants nothing. */
bool hub_limit_keeps_rights(struct bytes list, const struct rules_key *key, struct bytes value,
			    struct bytes served);
/* Whether a stored Namespace enforces the Pod Security level baseline or restricted. */
bool hub_limit_is_enforced(struct bytes namespace_value);

/* What a site reports to its hub: the list, "custom" for other write restrictions, or
 * HUB_LIMIT_NONE. */
struct bytes hub_limit_summary(const struct gates *gates);

/* A hub keeps several for each site, so a long list is cut. */
struct hub_limit_report {
	char text[128]; /* "": the site has sent no report since the hub started */
};

/* A summary that is empty or malformed becomes "unknown". */
struct hub_limit_report hub_limit_report_parse(struct bytes summary);

#endif
