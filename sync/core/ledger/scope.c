/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/scope.h"

#include <stdlib.h>

struct space space_of(const struct ledger_config *config)
{
	bool is_elsewhere = config->space.size && !config->is_hub;

	return (struct space){.keys = config->space,
			      .records = config->records,
			      .inside = is_elsewhere ? SPACE_REGISTRY : bytes_of(NULL, 0)};
}

enum err scope_new(const struct ledger_config *config, const struct site *clouds,
		   size_t cloud_count, struct scope **ret_scope)
{
	struct scope *scope = calloc(1, sizeof(*scope));

	if (scope)
		scope->sites = calloc(cloud_count + 1, sizeof(*scope->sites));
	if (!scope || !scope->sites) {
		scope_free(scope);
		return fault(ERR_NOMEM, "the scope of %zu hubs", cloud_count);
	}
	for (size_t i = 0; i < cloud_count; i++)
		scope->sites[i] = (struct rules_site){.site = clouds[i], .cloud = true};
	scope->site_count = cloud_count;
	scope->space = space_of(config);
	scope->readable = config->readable;
	scope->readable.is_moved |= scope->space.inside.size > 0;
	scope->view = (struct rules_view){.rules = config->rules,
					  .sites = scope->sites,
					  .site_count = cloud_count,
					  .twin = config->twin};
	if (config->namespaces.size)
		memcpy(scope->namespaces, config->namespaces.data, config->namespaces.size);
	*ret_scope = scope;
	return ERR_OK;
}

enum err scope_copy(const struct scope *scope, struct scope **ret_copy)
{
	struct rules_site *sites = calloc(scope->site_count + 1, sizeof(*sites));
	struct scope *copy = sites ? malloc(sizeof(*copy)) : NULL;

	if (!copy) {
		free(sites);
		return fault(ERR_NOMEM, "the scope of %zu hubs", scope->site_count);
	}
	*copy = *scope;
	copy->view.sites = copy->sites =
		memcpy(sites, scope->sites, scope->site_count * sizeof(*sites));
	*ret_copy = copy;
	return ERR_OK;
}

void scope_free(struct scope *scope)
{
	if (scope)
		free(scope->sites);
	free(scope);
}

bool scope_covers(const struct scope *scope, struct bytes key)
{
	return space_names(&scope->space, key) &&
	       rules_covers(scope->view.rules, bytes_of_string(scope->namespaces), key);
}

bool scope_has(const struct scope *scope, struct bytes key, enum group *ret_group)
{
	const struct rule *rule = rules_find(scope->view.rules, key);

	*ret_group = rule->group;
	return !rules_keeps(scope->view.rules, key, rule) && scope_covers(scope, key);
}

const struct rule *scope_rule(const struct scope *scope, struct bytes key)
{
	const struct rule *rule = rules_find(scope->view.rules, key);

	return !rules_keeps(scope->view.rules, key, rule) && scope_covers(scope, key) ? rule : NULL;
}

bool scope_tells(const struct scope *scope, struct bytes key, struct bytes meta,
		 enum group *ret_group)
{
	return scope_has(scope, key, ret_group) || (meta.size && scope_covers(scope, key));
}

struct rules_key scope_key(const struct scope *scope, struct bytes key)
{
	struct rules_subject subject;

	rules_subject_of(&scope->view, key, &subject);
	return subject.key;
}

bool scope_comes(const struct scope *scope, struct bytes key, const struct state *state,
		 bool from_hub, bool to_hub)
{
	struct rules_subject subject;

	rules_subject_of(&scope->view, key, &subject);
	switch (rules_flow(&subject, state)) {
	case FLOW_NEVER:
		return false;
	case FLOW_UP:
		return to_hub || !from_hub;
	case FLOW_DOWN:
		return from_hub || !to_hub;
	case FLOW_BOTH:
		break;
	}
	return true;
}

void scope_rule_policy(const struct scope *scope, struct bytes key, const struct rule *rule,
		       struct key_policy *ret_policy)
{
	rules_subject_by(&scope->view, key, rule, &ret_policy->subject);
	rules_policy(&ret_policy->subject, &ret_policy->policy);
}

void scope_policy(const struct scope *scope, struct bytes key, struct key_policy *ret_policy)
{
	scope_rule_policy(scope, key, rules_find(scope->view.rules, key), ret_policy);
}
