/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/plan/site_checks.h"

#include "sync/fleet/objects/automatic_addresses.h"
#include "sync/fleet/objects/object_kind.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#define ADDRESS_BYTES 80
#define NAMESPACE_KEY_BYTES 512 /* a registry's prefix, the resource and a name */

int site_minor_version(const struct range_result *nodes)
{
	long newest = 0;

	for (size_t i = 0; i < nodes->kv_count; i++) {
		json_t *node = stored_json(nodes->kvs[i].value);
		const char *version = object_json_text(node, "status.nodeInfo.kubeletVersion");
		long minor = strncmp(version, "v1.", 3) ? 0 : strtol(version + 3, NULL, 10);

		newest = minor > newest && minor <= INT_MAX ? minor : newest;
		json_decref(node);
	}
	return (int)newest;
}

bool site_check_version(int site_minor, int fleet_minor, char ret_message[FLEET_MESSAGE_BYTES])
{
	if (!site_minor || site_minor >= fleet_minor)
		return true;
	message_set(
		ret_message,
		"The site's nodes run Kubernetes 1.%d, which is older than the fleet apiserver's "
		"1.%d. Upgrade the site, or restart kedge fleet serve with --emulated-version "
		"1.%d",
		site_minor, fleet_minor, site_minor);
	return false;
}

static bool is_replicated(const struct rules *rules, const char *namespaces, struct bytes name)
{
	char key[NAMESPACE_KEY_BYTES];

	snprintf(key, sizeof(key), "%.*snamespaces/%.*s", BYTES_ARGS(rules_registry(rules)),
		 BYTES_ARGS(name));
	return rules_covers(rules, bytes_of_string(namespaces), bytes_of_string(key));
}

bool site_check_namespaces(const struct rules *rules, const char *namespaces,
			   const struct fleet_revision *revision, const char *site,
			   char ret_message[FLEET_MESSAGE_BYTES])
{
	struct bytes name = BYTES_LITERAL(RECEIPT_NAMESPACE);
	bool passes = is_replicated(rules, namespaces, name);

	for (size_t i = 0; passes && i < revision->count; i++) {
		struct bytes next = object_key_namespace(revision->objects[i].key);

		if (!next.size || bytes_equal(next, name))
			continue;
		name = next;
		passes = is_replicated(rules, namespaces, name);
	}
	if (!passes)
		message_set(
			ret_message,
			"The hub does not replicate the namespace %.*s to the site. Add it to the "
			"site's list with kedge site set %s --namespaces LIST. The list in effect "
			"is %s",
			BYTES_ARGS(name), site, namespaces);
	return passes;
}

bool site_check_encryption(const struct range_result *secrets, bool has_held_at_hub,
			   const char *site, char ret_message[FLEET_MESSAGE_BYTES])
{
	if (!secrets->kv_count && has_held_at_hub) {
		message_set(
			ret_message,
			"The site may encrypt Secrets with aesgcm or KMS: its twin has no Secrets, "
			"and the hub holds changes from it. See kedge pending list --site %s. If "
			"the site can read unencrypted Secrets, run: kubectl annotate site "
			"%s " UNENCRYPTED_ANNOTATION "=allow",
			site, site);
		return false;
	}
	for (size_t i = 0; i < secrets->kv_count; i++) {
		if (!key_starts_with(secrets->kvs[i].value, "k8s:enc:"))
			continue;
		message_set(
			ret_message,
			"The site encrypts Secrets at rest, but delivered Secrets are not "
			"encrypted. If you accept that, and the site's encryption configuration "
			"lists the provider identity, run: kubectl annotate site "
			"%s " UNENCRYPTED_ANNOTATION "=allow",
			site);
		return false;
	}
	return true;
}

static void add_port(json_t *addresses, json_int_t port, json_t *key)
{
	char name[ADDRESS_BYTES];

	snprintf(name, sizeof(name), "node port %lld", (long long)port);
	if (port)
		json_object_set(addresses, name, key);
}

/* Maps each of the Service's addresses to its key. */
static void add_addresses(json_t *addresses, struct bytes key, struct bytes value)
{
	json_t *service = stored_json(value), *element;
	json_t *owner = json_stringn((const char *)key.data, key.size);
	char name[ADDRESS_BYTES];
	size_t i;

	json_array_foreach(object_json_at(service, "spec.clusterIPs"), i, element)
	{
		const char *address = json_string_value(element);

		if (!address || !strcmp(address, "None"))
			continue;
		snprintf(name, sizeof(name), "cluster IP %s", address);
		json_object_set(addresses, name, owner);
	}
	json_array_foreach(object_json_at(service, "spec.ports"), i, element)
		add_port(addresses, object_json_integer(element, "nodePort"), owner);
	add_port(addresses, object_json_integer(service, "spec.healthCheckNodePort"), owner);
	json_decref(owner);
	json_decref(service);
}

/* After a restore of the hub, a site may keep other addresses than the revision has. */
static struct bytes service_at_site(struct workspace *work, const struct range_result *services,
				    const struct fleet_revision *base,
				    const struct revision_object *new)
{
	const struct revision_object *old = revision_find(base, new->key);

	for (size_t i = 0; i < services->kv_count; i++)
		if (bytes_equal(services->kvs[i].key, new->key))
			return automatic_addresses_keep(work, new->value, (old ? old : new)->value,
							services->kvs[i].value);
	return new->value;
}

/* Adds the Service's addresses to those in use.  false: one of them is taken. */
static bool take_addresses(json_t *used, struct bytes key, struct bytes service, char *message)
{
	json_t *wanted = json_object(), *owner;
	const char *address;
	bool is_free = true;

	add_addresses(wanted, key, service);
	json_object_foreach(wanted, address, owner)
	{
		if (!is_free || !json_object_get(used, address))
			continue;
		message_set(message,
			    "%s needs the %s, which %s already uses at the site. Specify another "
			    "address in one of the two Services",
			    json_string_value(owner), address,
			    json_string_value(json_object_get(used, address)));
		is_free = false;
	}
	json_object_update_new(used, wanted);
	return is_free;
}

bool site_check_addresses(const struct range_result *services, const struct fleet_revision *base,
			  const struct fleet_revision *target,
			  char ret_message[FLEET_MESSAGE_BYTES])
{
	json_t *used = json_object();
	struct workspace work;
	bool is_free = true;

	for (size_t i = 0; i < services->kv_count; i++) {
		const struct kv *kv = &services->kvs[i];

		if (!revision_find(base, kv->key) && !revision_find(target, kv->key))
			add_addresses(used, kv->key, kv->value);
	}
	workspace_init(&work);
	for (size_t i = 0; is_free && i < target->count; i++) {
		const struct revision_object *new = &target->objects[i];

		if (key_starts_with(new->key, SERVICE_KEYS))
			is_free = take_addresses(used, new->key,
						 service_at_site(&work, services, base, new),
						 ret_message);
	}
	workspace_fini(&work);
	json_decref(used);
	return is_free;
}
