/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/doctor/cluster_facts.h"

#include "deploy/machine/system/bounded.h"
#include "shim/base/slice.h"
#include "shim/snapshot/live.h"
#include "sync/core/codec/value.h"
#include "sync/core/object/object_json.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define READ_TIMEOUT_S 15
#define BOOTSTRAP_PREFIX "/bootstrap/"
#define CONTROL_PLANE_LABEL "node-role.kubernetes.io/control-plane"

struct cluster_scan {
	const char *data_dir;
	const char *node_name;
	const struct service_user *user;
	int64_t password_event_revision;
	struct cluster_facts facts;
};

static bool begins_with(struct bytes bytes, const char *prefix)
{
	return slice_skip(&bytes, prefix);
}

/* Returns "pods/shop/web" for "/registry/pods/shop/web" and for "/k0s/pods/shop/web". */
static struct bytes without_prefix(struct bytes key)
{
	const uint8_t *slash = key.size > 1 ? memchr(key.data + 1, '/', key.size - 1) : NULL;

	return slash ? bytes_of(slash + 1, key.size - (size_t)(slash + 1 - key.data)) : key;
}

static void count_encrypted(struct cluster_facts *facts, struct bytes value)
{
	struct cluster_key key = {.objects = 1};
	struct value_kind kind;
	size_t header_size;

	/* value_kind() needs no memory for an encrypted value. */
	if (value_kind(value, NULL, &kind) || !kind.key.size)
		return;
	header_size = (size_t)(kind.key.data - value.data) + kind.key.size + 1;
	if (value.size < header_size + sizeof(key.sample))
		return;
	snprintf(key.provider, sizeof(key.provider), "%.*s", (int)kind.provider.size,
		 (const char *)kind.provider.data);
	snprintf(key.name, sizeof(key.name), "%.*s", (int)kind.key.size,
		 (const char *)kind.key.data);
	for (size_t i = 0; i < facts->key_count; i++)
		if (!strcmp(facts->keys[i].provider, key.provider) &&
		    !strcmp(facts->keys[i].name, key.name)) {
			facts->keys[i].objects++;
			return;
		}
	memcpy(key.sample, value.data + header_size, sizeof(key.sample));
	if (facts->key_count < CLUSTER_KEYS_MAX)
		facts->keys[facts->key_count++] = key;
}

/* An API server writes these objects for itself, and they do not replicate from a hub. */
static bool is_of_api_server(struct bytes object)
{
	return begins_with(object, "flowschemas/") || begins_with(object, "ranges/") ||
	       begins_with(object, "masterleases/") || begins_with(object, "leases/kube-system/");
}

const char *node_internal_address(const json_t *node)
{
	const json_t *addresses = object_json_at(node, "status.addresses");

	for (size_t i = 0; i < json_array_size(addresses); i++)
		if (object_json_is(json_array_get(addresses, i), "type", "InternalIP"))
			return object_json_text(json_array_get(addresses, i), "address");
	return "";
}

static void examine_node(struct cluster_scan *scan, struct bytes value)
{
	const struct object_json_options options = {.skip_managed_fields = true};
	struct cluster_facts *facts = &scan->facts;
	struct object_json node;

	facts->has_nodes = true;
	if (!scan->node_name || object_json_decode(value, &options, &node) != OBJECT_JSON_OK)
		return;
	if (object_json_is(node.json, "metadata.name", scan->node_name)) {
		facts->has_own_node = true;
		snprintf(facts->node_address, sizeof(facts->node_address), "%s",
			 node_internal_address(node.json));
	} else if (json_object_get(object_json_at(node.json, "metadata.labels"),
				   CONTROL_PLANE_LABEL)) {
		snprintf(facts->other_server, sizeof(facts->other_server), "%s",
			 object_json_text(node.json, "metadata.name"));
	}
	json_decref(node.json);
}

/* The Secret with the password's hash may be encrypted, so this relies on the verdict of k3s. */
static void examine_event(struct cluster_scan *scan, const struct kv *kv)
{
	struct object_json event;
	struct bytes reason;

	if (kv->mod_revision < scan->password_event_revision ||
	    object_json_decode(kv->value, NULL, &event) != OBJECT_JSON_OK)
		return;
	reason = bytes_of_string(object_json_text(event.json, "reason"));
	if (slice_skip(&reason, "NodePasswordValidation") &&
	    object_json_is(event.json, "involvedObject.name", scan->node_name)) {
		scan->password_event_revision = kv->mod_revision;
		scan->facts.has_wrong_password = begins_with(reason, "Failed");
	}
	json_decref(event.json);
}

static enum err examine_key(void *context, const struct kv *kv, char *problem)
{
	struct bytes object = without_prefix(kv->key);
	struct cluster_scan *scan = context;
	struct cluster_facts *facts = &scan->facts;

	(void)problem;
	if (begins_with(kv->key, "/sites/"))
		return ERR_OK;
	/* An empty value is the lock of a k3s server that has not stored its keys yet. */
	if (begins_with(kv->key, BOOTSTRAP_PREFIX) && object.size == K3S_TOKEN_HASH_DIGITS &&
	    kv->value.size)
		memcpy(facts->k3s_token_hash, object.data, object.size);
	if (begins_with(object, "minions/"))
		examine_node(scan, kv->value);
	if (scan->node_name && begins_with(object, "events/default/"))
		examine_event(scan, kv);
	facts->has_api_server |= is_of_api_server(object) && kv->mod_revision > facts->restored;
	if (begins_with(kv->value, "k8s:enc:"))
		count_encrypted(facts, kv->value);
	/* The API server's storage compression writes this magic number. */
	facts->compressed_objects += kv->value.size > 4 && !memcmp(kv->value.data, "\0k8s", 4);
	return ERR_OK;
}

static int examine_store(void *context, int out_fd)
{
	struct cluster_scan *scan = context;
	char problem[STORE_PROBLEM_BYTES] = "";
	struct cluster_facts *facts = &scan->facts;
	struct live *live = NULL;
	enum err e;

	if (scan->user && !service_user_become(scan->user))
		return 1;
	memset(facts, 0, sizeof(*facts));
	e = live_open(scan->data_dir, &live, problem);
	if (!e) {
		facts->restored = live_restored(live);
		e = live_keys(live, examine_key, scan, problem);
	}
	live_close(live);
	return e || write(out_fd, facts, sizeof(*facts)) != (ssize_t)sizeof(*facts);
}

/* The child has fewer privileges than the caller, so its counts and strings are bounded again. */
static void copy_facts(struct bytes bytes, struct cluster_facts *facts)
{
	memcpy(facts, bytes.data, sizeof(*facts));
	if (facts->key_count > CLUSTER_KEYS_MAX)
		facts->key_count = 0;
	for (struct cluster_key *key = facts->keys; key < facts->keys + facts->key_count; key++) {
		key->provider[sizeof(key->provider) - 1] = 0;
		key->name[sizeof(key->name) - 1] = 0;
	}
	facts->k3s_token_hash[K3S_TOKEN_HASH_DIGITS] = 0;
	facts->node_address[sizeof(facts->node_address) - 1] = 0;
	facts->other_server[sizeof(facts->other_server) - 1] = 0;
}

bool cluster_facts_read(const char *data_dir, const char *node_name,
			const struct service_user *user, struct cluster_facts *ret_facts)
{
	struct cluster_scan scan = {.data_dir = data_dir, .node_name = node_name, .user = user};
	struct buffer bytes = BUFFER_INIT(sizeof(*ret_facts));
	bool ok = !bounded_run(READ_TIMEOUT_S, examine_store, &scan, &bytes) &&
		  bytes.size == sizeof(*ret_facts);

	if (ok)
		copy_facts(buffer_bytes(&bytes), ret_facts);
	buffer_fini(&bytes);
	return ok;
}
