/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/rules/site_secrets.h"

#include "sync/core/rules/gates.h"
#include "sync/core/rules/internal.h"

#define TEXT(literal) {(const uint8_t *)(literal), sizeof(literal) - 1}

/* Names of Secrets in kube-system.  k0s creates only bootstrap tokens. */
static const char *const credential_names[] = {
	"bootstrap-token-*",   "kubeadm-certs", "k3s-serving",
	"*.node-password.k3s", "rke2-serving",	"*.node-password.rke2",
};

static const struct rule_column site_wins[] = {{.winner = WINNER_SITE}};

static const struct rule credential_rule = {
	.pattern = TEXT("credentials"),
	.flow = FLOW_NEVER,
	.columns = site_wins,
	.column_count = 1,
	.why = TEXT("Only the site needs this credential (`credentials: keep` under `gates:`)."),
};

static const struct rule pod_access_rule = {
	.pattern = TEXT("pod-access"),
	.flow = FLOW_NEVER,
	.columns = site_wins,
	.column_count = 1,
	.why = TEXT("The token for pod access never leaves the site."),
};

static const struct rule bootstrap_rule = {
	.pattern = TEXT("k3s-bootstrap"),
	.flow = FLOW_UP,
	.identity = WINNER_SITE,
	.columns = site_wins,
	.column_count = 1,
	.why = TEXT("The hub keeps a backup of the certificate authorities and encryption keys of "
		    "k3s, for a machine that replaces the site."),
};

void rules_set_role(struct rules *rules, enum rules_role role)
{
	rules->role = role;
	/* A hub may use the same file as its sites. */
	for (size_t i = 0; role == RULES_ROLE_HUB && i < rules->gate_count; i++)
		rules->gates[i].hub_manages = bytes_of(NULL, 0);
}

bool rules_are_of_site(const struct rules *rules)
{
	return rules->role == RULES_ROLE_EARLY_SITE || rules->role == RULES_ROLE_SITE;
}

bool rules_are_of_hub(const struct rules *rules)
{
	return rules->role == RULES_ROLE_HUB;
}

static bool is_on(const struct rules *rules, enum site_setting setting)
{
	if (rules->role == RULES_ROLE_HUB)
		return false;
	return setting == SITE_SETTING_DEFAULT ? rules->role == RULES_ROLE_SITE
					       : setting == SITE_SETTING_ON;
}

bool rules_keep_credentials(const struct rules *rules)
{
	return is_on(rules, rules->keeps_credentials);
}

bool rules_replicate_secrets(const struct rules *rules)
{
	for (size_t i = 0; i < rules->row_count; i++)
		if (slice_is(rules->rows[i].pattern, "secrets"))
			return rules->rows[i].flow != FLOW_NEVER;
	return true;
}

bool rules_replicate_bootstrap(const struct rules *rules)
{
	return (rules->role == RULES_ROLE_HUB || is_on(rules, rules->backs_up_bootstrap)) &&
	       rules_replicate_secrets(rules);
}

bool rule_is_credential(const struct rule *rule)
{
	return rule == &credential_rule || rule == &pod_access_rule;
}

bool rule_is_bootstrap(const struct rule *rule)
{
	return rule == &bootstrap_rule;
}

bool site_secrets_is_credential(struct bytes name)
{
	for (size_t i = 0; i < sizeof(credential_names) / sizeof(*credential_names); i++)
		if (glob_match(bytes_of_string(credential_names[i]), name))
			return true;
	return false;
}

bool rules_depend_on_credentials_default(const struct rules *rules, struct bytes key)
{
	const struct rule *row = rules_find(rules, key);
	struct rules_key parts = rules_key_of(rules, key);

	return rules->keeps_credentials == SITE_SETTING_DEFAULT && row->flow != FLOW_NEVER &&
	       row->component_count != 3 && slice_is(parts.resource, "secrets") &&
	       slice_is(parts.namespace, "kube-system") && site_secrets_is_credential(parts.name);
}

const struct rule *site_secrets_refine(const struct rules *rules, const struct rule *row,
				       const struct bytes *components, size_t count)
{
	if (count != 3 || row->flow == FLOW_NEVER || !slice_is(components[0], "secrets") ||
	    !slice_is(components[1], "kube-system"))
		return row;
	if (slice_is(components[2], POD_ACCESS_SECRET))
		return &pod_access_rule;
	/* A rule of the file that selects Secrets by name takes precedence. */
	if (row->component_count == 3 || !rules_keep_credentials(rules))
		return row;
	return site_secrets_is_credential(components[2]) ? &credential_rule : row;
}

const struct rule *site_secrets_find_bootstrap(const struct rules *rules, struct bytes key)
{
	if (!slice_skip(&key, K3S_BOOTSTRAP_PREFIX) || !key.size || memchr(key.data, '/', key.size))
		return NULL;
	return rules_replicate_bootstrap(rules) ? &bootstrap_rule : NULL;
}

enum err rules_local_hash(const struct rules *rules, uint8_t ret_hash[RULES_HASH_BYTES])
{
	enum err e = rules_table_hash(rules, ret_hash);

	if (e || rules->role == RULES_ROLE_HUB)
		return e;
	ret_hash[0] ^= rules_keep_credentials(rules);
	ret_hash[1] ^= rules_replicate_bootstrap(rules);
	return ERR_OK;
}
