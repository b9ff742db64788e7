/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/rules/gates.h"

#include "sync/core/rules/api_carrier.h"
#include "sync/core/rules/hub_limit.h"
#include "sync/core/rules/internal.h"
#include "sync/core/rules/kind.h"

const char *const gates_reconnect_words[] = {"auto", "hold-if", "hold"};
const char *const gates_secrets_words[] = {"sync", "hold", "never"};

#define CLUSTER_DELETES_DEFAULT 3
#define CLUSTER_PERMILLE_DEFAULT 250

const struct gates gates_default = {
	.hold_if = {GATES_OFF, GATES_OFF, GATES_OFF, false, {NULL, 0}},
	.breaker_deletes = BREAKER_DELETES_DEFAULT,
	.breaker_permille = BREAKER_PERMILLE_DEFAULT,
	.cluster_deletes = CLUSTER_DELETES_DEFAULT,
	.cluster_permille = CLUSTER_PERMILLE_DEFAULT,
	.holds_last_node = true,
};

const struct gates *rules_gates_at(const struct rules *rules, size_t number)
{
	if (!rules->gate_count)
		return number ? NULL : &gates_default;
	return number < rules->gate_count ? &rules->gates[number] : NULL;
}

const struct gates *rules_gates(const struct rules *rules, struct bytes site)
{
	for (size_t i = 1; site.size && i < rules->gate_count; i++)
		if (bytes_equal(rules->gates[i].site, site))
			return &rules->gates[i];
	return rules_gates_at(rules, 0);
}

static bool has_kind(const struct gates_keys *keys, struct bytes resource)
{
	if (slice_is(resource, API_CARRIER_RESOURCE))
		resource = BYTES_LITERAL(API_SERVICE_RESOURCE);
	for (size_t i = 0; i < keys->kind_count; i++)
		if (kind_is(keys->kinds[i], resource))
			return true;
	return !keys->kind_count;
}

static bool has_namespace(const struct gates_keys *keys, struct bytes namespace)
{
	for (size_t i = 0; i < keys->namespace_count; i++)
		if (namespace.size && glob_match(keys->namespaces[i], namespace))
			return true;
	return !keys->namespace_count;
}

bool gates_list_has(const struct gates_list *list, const struct rules_key *key)
{
	for (size_t i = 0; i < list->count; i++)
		if (has_kind(&list->list[i], key->resource) &&
		    has_namespace(&list->list[i], key->namespace))
			return true;
	return false;
}

bool gates_allow(const struct gates *gates, const struct rules_key *key)
{
	if (gates_list_has(&gates->may_not_write, key) ||
	    (gates->hub_manages.size && !hub_limit_find(gates->hub_manages, key)))
		return false;
	return !gates->limits_writes || gates_list_has(&gates->may_write, key);
}

static bool overlaps(const struct gates_keys *entry, const struct rules_key *keys)
{
	return keys->resource.size ? has_kind(entry, keys->resource)
				   : has_namespace(entry, keys->namespace);
}

bool gates_allow_all(const struct gates *gates, const struct rules_key *keys)
{
	if (gates->hub_manages.size)
		return false;
	for (size_t i = 0; i < gates->may_not_write.count; i++)
		if (overlaps(&gates->may_not_write.list[i], keys))
			return false;
	return !gates->limits_writes || gates_list_has(&gates->may_write, keys);
}

bool gates_read(const struct gates *gates, struct bytes api_version)
{
	for (size_t i = 0; i < gates->cannot_read_count; i++)
		if (bytes_equal(gates->cannot_read[i], api_version))
			return false;
	return true;
}
