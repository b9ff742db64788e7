/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/trial/trial_requests.h"

#include "shim/base/slice.h"
#include "sync/core/object/document.h"
#include "sync/core/object/object_json.h"

#include <assert.h>
#include <inttypes.h>

#define DRY_RUN "?dryRun=All&fieldManager=kedge"

struct request_builder {
	struct arena *arena;
	struct trial_requests *requests;
	struct api_address address;
};

static bool find_address(struct request_builder *builder, const struct trial_change *change)
{
	*builder->requests = (struct trial_requests){0};
	return api_address_of(&change->key,
			      bytes_of_string(object_json_text(change->wanted, "apiVersion")),
			      builder->arena, &builder->address);
}

static bool add(struct request_builder *builder, const char *method, struct bytes path,
		const char *suffix, const json_t *body)
{
	struct api_request *request = &builder->requests->list[builder->requests->count++];

	assert(builder->requests->count <= TRIAL_REQUESTS_MAX);
	*request = (struct api_request){method, .content_type = "application/json"};
	return slice_join(builder->arena, (struct bytes[]){path, bytes_of_string(suffix)}, 2,
			  &request->path) &&
	       document_print(body, 0, builder->arena, &request->body);
}

/* --- creations -------------------------------------------------------------------------------- */

static bool has_node_port(const json_t *service, int64_t number)
{
	const json_t *ports = object_json_at(service, "spec.ports");

	for (size_t i = 0; i < json_array_size(ports); i++)
		if (object_json_integer(json_array_get(ports, i), "nodePort") == number)
			return true;
	return object_json_integer(service, "spec.healthCheckNodePort") == number;
}

/* The Service that is replaced still occupies its node ports. */
static void drop_taken_ports(const struct trial_change *change)
{
	json_t *spec = json_object_get(change->wanted, "spec"), *port;
	size_t i;

	json_array_foreach(json_object_get(spec, "ports"), i, port)
	{
		if (has_node_port(change->live, object_json_integer(port, "nodePort")))
			json_object_del(port, "nodePort");
	}
	if (has_node_port(change->live, object_json_integer(spec, "healthCheckNodePort")))
		json_object_del(spec, "healthCheckNodePort");
}

/* The twin's API server has derived these fields from the UID, which the dry run replaces. */
static void drop_generated_selector(json_t *job)
{
	json_t *labels = object_json_at(job, "spec.template.metadata.labels");

	if (json_is_true(object_json_at(job, "spec.manualSelector")))
		return;
	json_object_del(json_object_get(job, "spec"), "selector");
	json_object_del(labels, "controller-uid");
	json_object_del(labels, "batch.kubernetes.io/controller-uid");
}

/* The answer AlreadyExists does not show what admission has made of a Pod, so a second request
 * tries it under a generated name. */
static bool add_creation(struct request_builder *builder, const struct trial_change *change)
{
	json_t *metadata = json_object_get(change->wanted, "metadata");

	builder->requests->name_is_taken = change->replaces;
	if (change->replaces && slice_is(change->key.resource, "services/specs"))
		drop_taken_ports(change);
	if (slice_is(change->key.resource, "jobs"))
		drop_generated_selector(change->wanted);
	if (trial_change_is_of_pod(change)) /* No Pod can be created with them. */
		json_object_del(json_object_get(change->wanted, "spec"), "ephemeralContainers");
	if (!add(builder, "POST", builder->address.collection, DRY_RUN, change->wanted))
		return false;
	if (!change->replaces || !trial_change_is_of_pod(change))
		return true;
	return !json_object_set(metadata, "generateName", json_object_get(metadata, "name")) &&
	       !json_object_del(metadata, "name") &&
	       add(builder, "POST", builder->address.collection, DRY_RUN, change->wanted);
}

/* --- updates ---------------------------------------------------------------------------------- */

/* Gives `to` the member of `from`, and notes whether that has changed it. */
static bool restore(json_t *to, const json_t *from, const char *name, bool *has_changed)
{
	json_t *value = json_object_get(from, name);

	if (trial_same_member(to, from, name))
		return true;
	*has_changed = true;
	return !(value ? json_object_set(to, name, value) : json_object_del(to, name));
}

static bool restore_sizes(json_t *spec, const json_t *live, bool *has_changed)
{
	static const char *const lists[] = {"containers", "initContainers"};
	bool ok = restore(spec, live, "resources", has_changed);

	for (size_t i = 0; i < sizeof(lists) / sizeof(*lists); i++) {
		const json_t *old = json_object_get(live, lists[i]);
		json_t *container;
		size_t j;

		json_array_foreach(json_object_get(spec, lists[i]), j, container)
		{
			ok = ok &&
			     restore(container, json_array_get(old, j), "resources", has_changed) &&
			     restore(container, json_array_get(old, j), "resizePolicy",
				     has_changed);
		}
	}
	return ok;
}

/* Each request has the spec that the API server would store for it, so that its answer differs only
 * if admission has changed the Pod. */
static bool add_pod_update(struct request_builder *builder, const struct trial_change *change)
{
	const struct bytes path = builder->address.object;
	json_t *spec = json_object_get(change->wanted, "spec");
	const json_t *live = json_object_get(change->live, "spec");
	json_t *debugged = json_deep_copy(change->live), *resized = json_deep_copy(change->live);
	json_t *metadata = json_object_get(change->wanted, "metadata");
	bool is_debugged = false, is_resized = false;
	bool ok = !json_object_set(debugged, "metadata", metadata) &&
		  !json_object_set(resized, "metadata", metadata) &&
		  restore(json_object_get(debugged, "spec"), spec, "ephemeralContainers",
			  &is_debugged) &&
		  restore_sizes(json_object_get(resized, "spec"), spec, &is_resized) &&
		  restore(spec, live, "ephemeralContainers", &is_debugged) &&
		  restore_sizes(spec, live, &is_resized) &&
		  add(builder, "PUT", path, DRY_RUN, change->wanted) &&
		  (!is_debugged ||
		   add(builder, "PUT", path, "/ephemeralcontainers" DRY_RUN, debugged)) &&
		  (!is_resized || add(builder, "PUT", path, "/resize" DRY_RUN, resized));

	json_decref(debugged);
	json_decref(resized);
	return ok;
}

static bool has_pod_specs(const struct trial_change *change)
{
	static const char *const lists[] = {"spec.containers", "spec.initContainers"};

	for (size_t i = 0; i < sizeof(lists) / sizeof(*lists); i++)
		if (json_array_size(object_json_at(change->live, lists[i])) !=
		    json_array_size(object_json_at(change->wanted, lists[i])))
			return false;
	return trial_change_is_of_pod(change) &&
	       json_is_object(json_object_get(change->live, "spec")) &&
	       json_is_object(json_object_get(change->wanted, "spec"));
}

/* --- both ------------------------------------------------------------------------------------- */

static bool add_dry_runs(struct trial_change *change, int64_t revision, struct arena *arena,
			 struct trial_requests *ret_requests)
{
	static const char *const set_by_server[] = {"uid", "resourceVersion", "deletionTimestamp",
						    "deletionGracePeriodSeconds"};
	struct request_builder builder = {.arena = arena, .requests = ret_requests};
	json_t *metadata = json_object_get(change->wanted, "metadata");

	if (!find_address(&builder, change))
		return false;
	if (!builder.address.object.size)
		return true;
	for (size_t i = 0; i < sizeof(set_by_server) / sizeof(*set_by_server); i++)
		json_object_del(metadata, set_by_server[i]);
	ret_requests->keeps_spec = trial_change_is_of_pod(change);
	if (!change->is_update)
		return add_creation(&builder, change);
	if (json_object_set_new(metadata, "resourceVersion", json_sprintf("%" PRId64, revision)))
		return false;
	return has_pod_specs(change)
		       ? add_pod_update(&builder, change)
		       : add(&builder, "PUT", builder.address.object, DRY_RUN, change->wanted);
}

/* For one release, an API server stores a new stable kind in its beta version, which it need not
 * serve.  The two have the same fields. */
bool trial_requests_dry_run(struct trial_change *change, int64_t revision, struct arena *arena,
			    struct trial_requests *ret_requests)
{
	const char *stored = object_json_text(change->wanted, "apiVersion");
	const char *version = strrchr(stored, '/');
	const char *stage = version ? strpbrk(version, "ab") : NULL;
	struct trial_requests stable;

	if (!add_dry_runs(change, revision, arena, ret_requests))
		return false;
	if (!stage || !api_resource_of(&change->key).kind)
		return true;
	if (json_object_set_new(change->wanted, "apiVersion",
				json_stringn(stored, (size_t)(stage - stored))) ||
	    !add_dry_runs(change, revision, arena, &stable))
		return false;
	ret_requests->fallback = stable.list[0];
	return true;
}

bool trial_requests_evict(const struct trial_change *change, struct arena *arena,
			  struct trial_requests *ret_requests)
{
	struct request_builder builder = {.arena = arena, .requests = ret_requests};
	const json_t *pod = change->wanted;
	json_t *eviction = json_pack(
		"{ss ss s{ss ss} s{sI s{ss}}}", "apiVersion", "policy/v1", "kind", "Eviction",
		"metadata", "namespace", object_json_text(pod, "metadata.namespace"), "name",
		object_json_text(pod, "metadata.name"), "deleteOptions", "gracePeriodSeconds",
		(json_int_t)object_json_integer(pod, "metadata.deletionGracePeriodSeconds"),
		"preconditions", "uid", object_json_text(pod, "metadata.uid"));
	bool ok = eviction && find_address(&builder, change) &&
		  (!builder.address.object.size ||
		   add(&builder, "POST", builder.address.object, "/eviction", eviction));

	json_decref(eviction);
	return ok;
}
