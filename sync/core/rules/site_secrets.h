/* SPDX-License-Identifier: Apache-2.0 */
/* site_secrets.h - the rules for a site's own credentials and for the bootstrap data of k3s.
 *
 * These rules depend on the server that loads the rule file, and on the release with which a site
 * joined.  Like gates, they are not part of rules_hash(), so a hub has the same hash as its old and
 * its new sites.
 *
 * Threads: any, but rules_set_role() only before the rules are shared. */
#ifndef SYNC_CORE_RULES_SITE_SECRETS_H
#define SYNC_CORE_RULES_SITE_SECRETS_H

#include "sync/core/rules/rules.h"

/* k3s stores its CAs and encryption keys below this prefix, encrypted with its token. */
#define K3S_BOOTSTRAP_PREFIX "/bootstrap/"
/* The Secret in kube-system with the token for pod access.  No rule makes it replicate. */
#define POD_ACCESS_SECRET "kedge-pod-access"

enum rules_role {
	RULES_ROLE_NONE, /* No server uses the rules. */
	RULES_ROLE_HUB,
	RULES_ROLE_EARLY_SITE, /* The site joined with release 0.3.0 or earlier. */
	RULES_ROLE_SITE,
};

/* Selects the defaults of the settings `credentials` and `k3s-bootstrap`. */
void rules_set_role(struct rules *rules, enum rules_role role);
bool rules_are_of_site(const struct rules *rules);
bool rules_are_of_hub(const struct rules *rules);

bool rules_keep_credentials(const struct rules *rules);
bool rules_replicate_bootstrap(const struct rules *rules);
bool rules_replicate_secrets(const struct rules *rules);

/* Whether the key's rule applies only to sites whose default is `credentials: sync`. */
bool rules_depend_on_credentials_default(const struct rules *rules, struct bytes key);

/* Whether `credentials: keep` covers the Secret of this name in kube-system. */
bool site_secrets_is_credential(struct bytes name);

/* For a rule that rules_find() returned. */
bool rule_is_credential(const struct rule *rule);
bool rule_is_bootstrap(const struct rule *rule);

/* Like rules_hash(), but also covers a site's settings and misspelled rules with `flow: never`.
 * Without such rules, the hashes are equal at a hub, and at a site that behaves like 0.3.0. */
enum err rules_local_hash(const struct rules *rules, uint8_t ret_hash[RULES_HASH_BYTES]);

#endif
