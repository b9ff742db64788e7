/* SPDX-License-Identifier: Apache-2.0 */
/* An update could not change an immutable field, so the dry run is always a creation.  An apiserver
 * runs validation and admission before it notices that the name is taken. */
#include "sync/fleet/service/dry_run.h"

#include "shim/base/log.h"
#include "sync/fleet/objects/lost_fields.h"
#include "sync/twin/apiserver/apiserver_request.h"

#define RESPONSE_BYTES_MAX (4 * 1024 * 1024) /* an error can quote the object's values twice */
#define UNUSED_NAME "kedge-dry-run" /* The response has the object only if its name is free. */

/* Removes what an apiserver assigns, because it would reject those fields in a new object. */
static void remove_assigned(struct bytes key, json_t *object)
{
	json_t *spec = json_object_get(object, "spec"), *ports = json_object_get(spec, "ports");
	json_t *labels = object_json_at(spec, "template.metadata.labels");

	json_object_del(json_object_get(object, "metadata"), "uid");
	json_object_del(json_object_get(object, "metadata"), "resourceVersion");
	if (key_starts_with(key, "jobs/") &&
	    !json_is_true(json_object_get(spec, "manualSelector"))) {
		json_object_del(spec, "selector");
		json_object_del(labels, "controller-uid");
		json_object_del(labels, "batch.kubernetes.io/controller-uid");
	}
	if (!key_starts_with(key, "services/specs/") || object_json_is(spec, "clusterIP", "None"))
		return;
	json_object_del(spec, "clusterIP");
	json_object_del(spec, "clusterIPs");
	json_object_del(spec, "healthCheckNodePort");
	for (size_t i = 0; i < json_array_size(ports); i++)
		json_object_del(json_array_get(ports, i), "nodePort");
}

static const char *resource_of(struct workspace *work, struct bytes key)
{
	static const char *const irregular[][2] = {
		{"controllers/", "replicationcontrollers"},
		{"ingress/", "ingresses"},
		{"minions/", "nodes"},
		{"services/endpoints/", "endpoints"},
	};
	const char *text = (const char *)WORKSPACE_JOIN(work, key).data;
	size_t size = strcspn(text, "/");

	for (size_t i = 0; i < sizeof(irregular) / sizeof(*irregular); i++)
		if (key_starts_with(key, irregular[i][0]))
			return irregular[i][1];
	if (text[size] && memchr(text, '.', size))
		text += size + 1; /* the group of a custom resource */
	return (const char *)WORKSPACE_JOIN(work, bytes_of(text, strcspn(text, "/"))).data;
}

/* Returns the HTTP status or 0, and replaces *answer with the object, or the Status of a
 * failure. */
static int post(const struct apiserver *server, struct bytes key, const json_t *object,
		json_t **answer)
{
	const char *version = object_json_text(object, "apiVersion");
	const char *namespace = object_json_text(object, "metadata.namespace");
	struct buffer response = BUFFER_INIT(RESPONSE_BYTES_MAX);
	struct bytes target, body;
	struct workspace work;
	int status = 0;

	workspace_init(&work);
	target = workspace_format(&work, "/%s/%s%s%s/%s?dryRun=All&fieldValidation=Ignore",
				  strchr(version, '/') ? "apis" : "api", version,
				  *namespace ? "/namespaces/" : "", namespace,
				  resource_of(&work, key));
	body = stored_json_print(&work, object);
	if (!work.failed)
		status = apiserver_request(
			&server->port, &server->files,
			&(struct apiserver_call){"POST", (const char *)target.data, body},
			&response);
	json_decref(*answer);
	*answer = status ? stored_json_parse(https_response_body(&response)) : NULL;
	buffer_fini(&response);
	workspace_fini(&work);
	return status;
}

static bool lacks_namespace(const json_t *error)
{
	const json_t *cause = json_array_get(object_json_at(error, "details.causes"), 0);

	return object_json_is(cause, "reason", "NamespaceTerminating") ||
	       (object_json_is(error, "reason", "NotFound") &&
		object_json_is(error, "details.kind", "namespaces"));
}

static int create(const struct apiserver *server, struct bytes key, json_t *object, json_t **answer)
{
	int status;

	remove_assigned(key, object);
	status = post(server, key, object, answer);
	if (!lacks_namespace(*answer))
		return status;
	json_string_set(object_json_at(object, "metadata.namespace"), "default");
	return post(server, key, object, answer);
}

/* --- a site's values -------------------------------------------------------------------------- */

static struct dry_run_result result_of(int status, const json_t *error)
{
	struct dry_run_result result = {.validity = FLEET_INVALID, .is_server_down = !status};
	const char *why = object_json_text(error, "message");

	if (status == 201 || object_json_is(error, "reason", "AlreadyExists")) {
		result.validity = FLEET_VALID;
	} else if (status == 400 || status == 403 || status == 413 || status == 422) {
		message_set(result.message, "is not valid with the site's values: %s", why);
	} else if (status == 404 || status == 405) {
		message_set(result.message,
			    "cannot be validated with the site's values, because the fleet API "
			    "server does not serve its kind and version. Apply its definition");
	} else {
		result.validity = FLEET_VALIDITY_UNKNOWN;
		message_set(result.message, "has not been validated by the fleet API server: %s",
			    *why ? why : "there is no usable response");
	}
	return result;
}

struct dry_run_result dry_run_create(const struct apiserver *server, struct bytes key,
				     struct bytes value)
{
	struct dry_run_result result = {.validity = FLEET_INVALID,
					.message = "is not readable with the site's values"};
	json_t *object = stored_json(value), *error = NULL;
	int status;

	if (!object)
		return result;
	status = create(server, key, object, &error);
	result = result_of(status, error);
	json_decref(error);
	json_decref(object);
	return result;
}

/* --- a site's version ------------------------------------------------------------------------- */

/* Newer versions write these defaults, which stand for the behavior of the older versions. */
static void remove_newer_defaults(json_t *object)
{
	static const struct {
		const char *kind, *parent, *name, *json;
	} defaults[] = {
		{"StatefulSet", "spec.updateStrategy.rollingUpdate", "maxUnavailable", "1"},
		{"CSIDriver", "spec", "preventPodSchedulingIfMissing", "false"},
	};

	for (size_t i = 0; i < sizeof(defaults) / sizeof(*defaults); i++) {
		json_t *value = json_loads(defaults[i].json, JSON_DECODE_ANY, NULL);
		json_t *parent = object_json_at(object, defaults[i].parent);

		if (object_json_is(object, "kind", defaults[i].kind) &&
		    json_equal(json_object_get(parent, defaults[i].name), value))
			json_object_del(parent, defaults[i].name);
		json_decref(value);
	}
}

static void give_unused_name(json_t *object)
{
	json_t *labels = object_json_at(object, "spec.template.metadata.labels");

	json_string_set(object_json_at(object, "metadata.name"), UNUSED_NAME);
	if (object_json_is(object, "kind", "Job") &&
	    !json_is_true(object_json_at(object, "spec.manualSelector"))) {
		json_object_del(labels, "job-name");
		json_object_del(labels, "batch.kubernetes.io/job-name");
	}
}

static void find_rejected_field(const json_t *error, char message[FLEET_MESSAGE_BYTES])
{
	const json_t *causes = object_json_at(error, "details.causes");

	for (size_t i = 0; i < json_array_size(causes) && !message[0]; i++) {
		const char *field = object_json_text(json_array_get(causes, i), "field");

		if (!strncmp(field, "spec.", strlen("spec.")))
			message_set(message, "rejects the field %s (%s)", field,
				    object_json_text(json_array_get(causes, i), "message"));
	}
}

static void find_disabled_field(json_t *object, const json_t *created,
				char message[FLEET_MESSAGE_BYTES])
{
	struct workspace work;
	struct bytes field;

	workspace_init(&work);
	field = lost_field_in_response(&work, object, created);
	if (field.size)
		message_set(message, "disables the field %.*s", BYTES_ARGS(field));
	workspace_fini(&work);
}

struct dry_run_result dry_run_compare(const struct apiserver *server, struct bytes key,
				      struct bytes value)
{
	struct dry_run_result result = {.validity = FLEET_VALID};
	json_t *object = stored_json(value), *answer = NULL;
	const char *version = object_json_text(object, "apiVersion");
	int status;

	if (!object)
		return result;
	remove_newer_defaults(object);
	give_unused_name(object);
	status = create(server, key, object, &answer);
	if (!status || status == 429 || status >= 500 || (status == 201 && !answer)) {
		result = result_of(status == 201 ? 0 : status, answer);
		log_warn("fleet: a delivery waits for a dry run", LOG_BYTES("key", key),
			 LOG_STRING("why", result.message));
	} else {
		if (status == 201)
			find_disabled_field(object, answer, result.message);
		if (status == 422)
			find_rejected_field(answer, result.message);
		/* A kind that has just become stable is stored in a version that is not served. */
		if (status == 404 && !strstr(version, "alpha") && !strstr(version, "beta"))
			message_set(result.message, "does not serve its kind in the apiVersion %s",
				    version);
		result.validity = result.message[0] ? FLEET_INVALID : FLEET_VALID;
	}
	json_decref(answer);
	json_decref(object);
	return result;
}
