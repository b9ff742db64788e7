/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/service/site_objects.h"

#include "shim/base/crc32c.h"
#include "shim/base/problem.h"
#include "sync/core/limits.h"
#include "sync/core/object/object_json.h"
#include "sync/etcd/keys.h"
#include "sync/kube/site_card.h"
#include "sync/twin/client/site_states.h"
#include "sync/twin/client/stored_object.h"

#include <stdio.h>

#define OBJECTS FLEET_REGISTRY "/" SITE_CARDS
#define NAME_BYTES 254 /* of any Kubernetes object, with its NUL */

struct site_update {
	const char *name;
	const char *reported; /* the Site object at the hub; NULL: there is none */
};

struct site_round {
	json_t *states;
	json_t *checksums;
};

static enum err make_definition(void *context, const struct kube_birth *birth, struct bytes old,
				struct buffer *value)
{
	(void)context;
	return site_definition_write(birth, old, value);
}

enum err site_objects_define(struct etcd_client *etcd, char problem[STORE_PROBLEM_BYTES])
{
	return stored_object_update(etcd, FLEET_REGISTRY "/" SITE_DEFINITION, make_definition, NULL,
				    problem);
}

/* --- one object ------------------------------------------------------------------------------- */

static json_t *condition_at(const json_t *status, size_t index)
{
	return json_array_get(json_object_get(status, "conditions"), index);
}

static void copy_member(json_t *to, const json_t *from, const char *name)
{
	if (json_object_get(from, name))
		json_object_set(to, name, json_object_get(from, name));
}

/* A hub forgets these times when it restarts. */
static void keep_times(json_t *status, const json_t *old)
{
	if (!json_object_get(status, "lastSyncTime"))
		copy_member(status, old, "lastSyncTime");
	for (size_t i = 0; condition_at(status, i); i++)
		if (json_equal(json_object_get(condition_at(status, i), "status"),
			       json_object_get(condition_at(old, i), "status")))
			copy_member(condition_at(status, i), condition_at(old, i),
				    "lastTransitionTime");
}

static bool is_removed(const json_t *status)
{
	return object_json_is(status, "state", card_states[CARD_REMOVED]);
}

static enum err make_site(void *context, const struct kube_birth *birth, struct bytes old,
			  struct buffer *value)
{
	const struct site_update *update = context;
	const struct site_card removed = {
		.name = update->name, .profile = "twin", .state = CARD_REMOVED};
	json_t *reported = update->reported ? json_loads(update->reported, 0, NULL) : NULL;
	json_t *object = kube_object(old, update->name, birth);
	json_t *status = json_object_get(reported, "status");
	const json_t *old_status = json_object_get(object, "status");
	enum err e = ERR_OK;

	keep_times(status, old_status);
	/* A user may create an object before its site, and delete one after its site. */
	if (!update->reported && old_status && !is_removed(old_status)) {
		e = site_card_write(&removed, birth, old, value);
	} else if (status && (old.size || !is_removed(status)) && !json_equal(status, old_status)) {
		copy_member(object, reported, "apiVersion");
		copy_member(object, reported, "kind");
		copy_member(object, reported, "spec");
		copy_member(object, reported, "status");
		e = kube_print(object, value);
	}
	json_decref(object);
	json_decref(reported);
	return e;
}

static enum err make_patched(void *patch, const struct kube_birth *birth, struct bytes old,
			     struct buffer *value)
{
	json_t *object =
		kube_object(old, json_string_value(object_json_at(patch, "metadata.name")), birth);
	enum err e = kube_print(json_object_update_recursive(object, patch) ? NULL : object, value);

	json_decref(object);
	return e;
}

enum err site_objects_label(struct etcd_client *etcd, const char *name, json_t *labels,
			    char problem[STORE_PROBLEM_BYTES])
{
	json_t *patch = json_pack("{ss ss s{ss sO}}", "apiVersion", "kedge.dev/v1alpha1", "kind",
				  "Site", "metadata", "name", name, "labels", labels);
	char key[sizeof(OBJECTS) + NAME_BYTES];
	enum err e;

	snprintf(key, sizeof(key), OBJECTS "%s", name);
	e = stored_object_update(etcd, key, make_patched, patch, problem);
	json_decref(patch);
	return e;
}

/* --- all objects ------------------------------------------------------------------------------ */

/* Leaves in `states` only the sites whose objects need a write; null stands for an unknown site. */
static enum err compare(void *context, const struct kv *kv, char *problem)
{
	struct buffer value = BUFFER_INIT(KUBE_OBJECT_BYTES_MAX);
	const struct site_round *round = context;
	json_t *states = round->states;
	char name[NAME_BYTES];
	struct site_update update = {.name = name};
	json_int_t checksum;
	bool is_current;

	(void)problem;
	snprintf(name, sizeof(name), "%.*s", (int)(kv->key.size - strlen(OBJECTS)),
		 (const char *)kv->key.data + strlen(OBJECTS));
	update.reported = json_string_value(json_object_get(states, name));
	checksum = crc32c(crc32c(0, kv->value),
			  bytes_of_string(update.reported ? update.reported : ""));
	if (checksum && json_integer_value(json_object_get(round->checksums, name)) == checksum) {
		json_object_del(states, name);
		return ERR_OK;
	}
	is_current = !make_site(&update, &(struct kube_birth){.now_ms = 0}, kv->value, &value) &&
		     !value.size;
	buffer_fini(&value);
	if (is_current) {
		json_object_set_new(round->checksums, name, json_integer(checksum));
		json_object_del(states, name);
	} else if (!update.reported) {
		json_object_set_new(states, name, json_null());
	}
	return ERR_OK;
}

static enum err write_all(struct etcd_client *etcd, json_t *states, char *problem)
{
	char key[sizeof(OBJECTS) + NAME_BYTES], why[STORE_PROBLEM_BYTES];
	enum err failure = ERR_OK;

	for (void *at = json_object_iter(states); at; at = json_object_iter_next(states, at)) {
		struct site_update update = {.name = json_object_iter_key(at),
					     .reported =
						     json_string_value(json_object_iter_value(at))};
		enum err e;

		snprintf(key, sizeof(key), OBJECTS "%s", update.name);
		e = stored_object_update(etcd, key, make_site, &update, why);
		if (e)
			failure = problem_say(problem, e, "%s", why);
		if (e == ERR_TIMEOUT)
			break; /* the store would refuse the others too */
	}
	return failure;
}

enum err site_objects_update(struct etcd_client *etcd, json_t *checksums,
			     char problem[STORE_PROBLEM_BYTES])
{
	json_t *states = json_object();
	struct site_round round = {states, checksums};
	const struct keys_taker taker = {.key = compare, .context = &round};
	enum err e = site_states_read(etcd, states, problem);

	if (!e)
		e = keys_read(etcd, OBJECTS, 0, &taker, problem);
	if (!e)
		e = write_all(etcd, states, problem);
	json_decref(states);
	return e;
}
