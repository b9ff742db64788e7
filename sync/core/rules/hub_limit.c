/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/rules/hub_limit.h"

#include "api/reader.h"
#include "sync/core/codec/object.h"
#include "sync/core/object/object_json.h"
#include "sync/core/rules/internal.h"

#include <stdio.h>

#define NAMESPACE_BYTES_MAX 63
#define SPLIT_BYTES_MAX (16 * 1024 * 1024) /* for the columns of two objects */
#define CUSTOM "custom"
#define UNKNOWN "unknown"

/* Resources match exactly, because a custom resource can have the plural of a built-in one. */
static const struct hub_limit_kind applications[] = {
	{"deployments", "apps/v1", "Deployment", true},
	{"statefulsets", "apps/v1", "StatefulSet", true},
	{"daemonsets", "apps/v1", "DaemonSet", true},
	{"jobs", "batch/v1", "Job", true},
	{"cronjobs", "batch/v1", "CronJob", true},
	{"services/specs", "v1", "Service", false},
	{"ingress", "networking.k8s.io/v1", "Ingress", false},
	{"configmaps", "v1", "ConfigMap", false},
	{"secrets", "v1", "Secret", false},
	{"serviceaccounts", "v1", "ServiceAccount", false},
	{"persistentvolumeclaims", "v1", "PersistentVolumeClaim", false},
	{"horizontalpodautoscalers", "autoscaling/v*", "HorizontalPodAutoscaler", false},
	{"poddisruptionbudgets", "policy/v1", "PodDisruptionBudget", false},
	{"networkpolicies", "networking.k8s.io/v1", "NetworkPolicy", false},
	{0},
};

/* Receipts, and the image holders of a Placement that has no namespace. */
static const struct hub_limit_kind deliveries[] = {
	{"replicasets", "apps/v1", "ReplicaSet", true},
	{"daemonsets", "apps/v1", "DaemonSet", true},
	{0},
};

/* These have no effect on a machine that has not consented to upgrades. */
static const struct hub_limit_kind upgrades[] = {
	{"kedge.dev/upgrades", "kedge.dev/v*", "Upgrade", false},
	{"configmaps", "v1", "ConfigMap", false},
	{0},
};

static const char *check_name(struct bytes name)
{
	if (!may_be_namespace(name) || !glob_is_plain(name) || name.size > NAMESPACE_BYTES_MAX ||
	    name.data[0] == '-' || name.data[name.size - 1] == '-')
		return "needs names of namespaces, in lower case and without wildcards or spaces";
	if (rules_lists_namespace(BYTES_LITERAL("kube-*,kedge-system,kedge-upgrade"), name))
		return "cannot list kube-system, or another namespace of Kubernetes or kedge";
	if (rules_lists_namespace(BYTES_LITERAL(HUB_LIMIT_NONE "," CUSTOM "," UNKNOWN), name))
		return "cannot list a namespace named " HUB_LIMIT_NONE ", " CUSTOM " or " UNKNOWN;
	return NULL;
}

const char *hub_limit_check_list(struct bytes list)
{
	if (!list.size || list.data[list.size - 1] == ',')
		return "has an empty name";
	for (size_t count = 1; list.size; count++) {
		const bool is_long = list.size >= HUB_LIMIT_BYTES;
		const struct bytes name = slice_cut(&list, ',');

		if (is_long || count > HUB_LIMIT_NAMESPACES_MAX)
			return "can have at most 32 namespaces and 1023 characters";
		if (check_name(name))
			return check_name(name);
		for (struct bytes rest = list; rest.size;)
			if (bytes_equal(slice_cut(&rest, ','), name))
				return "lists a namespace twice";
	}
	return NULL;
}

const struct hub_limit_kind *hub_limit_find(struct bytes list, const struct rules_key *key)
{
	const struct hub_limit_kind *kind = applications;

	if (slice_is(key->namespace, "kedge-system"))
		kind = deliveries;
	else if (slice_is(key->namespace, "kedge-upgrade"))
		kind = upgrades;
	else if (!rules_lists_namespace(list, key->namespace))
		return NULL;
	while (kind->resource && !slice_is(key->resource, kind->resource))
		kind++;
	return kind->resource ? kind : NULL;
}

/* Unlike object_json_text(), this does not end at a NUL. */
static struct bytes text_at(const json_t *object, const char *path)
{
	const json_t *text = object_json_at(object, path);

	return bytes_of(json_string_value(text), json_string_length(text));
}

/* The object is field 2 of its envelope, and its spec is field 2 of the object. */
static size_t count_specs(struct bytes value)
{
	struct reader envelope =
		reader_of(bytes_of(value.data + sizeof("k8s"), value.size - sizeof("k8s")));
	struct field outer, inner;
	size_t count = 0;

	while (reader_next(&envelope, &outer))
		for (struct reader object = reader_of(outer.bytes);
		     outer.number == 2 && reader_next(&object, &inner);)
			count += inner.number == 2;
	return count;
}

/* Go combines members of the same name, so a second one could hide a field from kedge.  Its decoder
 * of CBOR refuses them. */
static bool is_unambiguous(struct bytes value)
{
	struct object object;
	struct arena arena;
	json_t *json;

	arena_init(&arena, SPLIT_BYTES_MAX);
	if (object_split(value, &arena, &object))
		object.format = OBJECT_OPAQUE;
	arena_fini(&arena);
	if (object.format != OBJECT_JSON)
		return object.format == OBJECT_CBOR ||
		       (object.format == OBJECT_PROTO && count_specs(value) <= 1);
	json = json_loadb((const char *)value.data, value.size, JSON_REJECT_DUPLICATES, NULL);
	if (!json)
		return false;
	json_decref(json);
	return true;
}

/* Kubernetes binds a volume to the claim that has the UID in its claimRef, in any namespace.
 * That is safe only as long as an API server chooses the UIDs. */
static bool chooses_volume(const json_t *claim, struct bytes served)
{
	const struct bytes volume = text_at(claim, "spec.volumeName");
	struct object_json old;
	bool is_same;

	if (!volume.size)
		return false;
	if (!served.size || object_json_decode(served, NULL, &old))
		return true;
	is_same = bytes_equal(volume, text_at(old.json, "spec.volumeName")) &&
		  bytes_equal(text_at(claim, "metadata.uid"), text_at(old.json, "metadata.uid"));
	json_decref(old.json);
	return !is_same;
}

/* The kubelet and provisioners of volumes make paths from UIDs. */
static bool has_path_in_uid(const json_t *object)
{
	const struct bytes uid = text_at(object, "metadata.uid");

	return uid.size && memchr(uid.data, '/', uid.size);
}

/* An API server does not compare an object with its key, and controllers act on the object. */
const char *hub_limit_check_value(const struct hub_limit_kind *kind, const struct rules_key *key,
				  struct bytes value, struct bytes served)
{
	struct object_json object;
	const enum object_json_result result = object_json_decode(value, NULL, &object);
	const char *cause = NULL;
	struct bytes type;

	if (result)
		return object_json_problem(result);
	type = text_at(object.json, "type");
	if (!glob_match(bytes_of_string(kind->api_version), text_at(object.json, "apiVersion")) ||
	    !slice_is(text_at(object.json, "kind"), kind->kind) ||
	    !bytes_equal(text_at(object.json, "metadata.namespace"), key->namespace) ||
	    !bytes_equal(text_at(object.json, "metadata.name"), key->name))
		cause = "the object's kind, namespace or name does not match its key";
	/* Go skips a JSON null, and would use an earlier member of the same name. */
	else if (slice_is(key->resource, "secrets") &&
		 (!type.size || slice_is(type, "kubernetes.io/service-account-token")))
		cause = "the Secret has no type, or requests a permanent token of a ServiceAccount";
	else if (has_path_in_uid(object.json))
		cause = "the object's UID is not one that an API server assigns";
	else if (slice_is(key->resource, "persistentvolumeclaims") &&
		 (chooses_volume(object.json, served) || !is_unambiguous(value)))
		cause = "the claim may name a volume that the site has not chosen for it";
	json_decref(object.json);
	return cause;
}

static bool is_description(const struct column_id *id)
{
	return slice_is(id->field, "metadata") &&
	       (id->part == PART_ORDER || slice_is(id->sub, "labels") ||
		slice_is(id->sub, "annotations") || slice_is(id->sub, "managedFields"));
}

static bool has_all_of(const struct object *object, const struct object *other)
{
	for (size_t i = 0; i < other->count; i++)
		if (!is_description(&other->columns[i].id) &&
		    !object_has(object, &other->columns[i].id, other->columns[i].bytes))
			return false;
	return true;
}

/* The columns are compared as bytes, so that a field which kedge does not know counts too. */
bool hub_limit_keeps_rights(struct bytes list, const struct rules_key *key, struct bytes value,
			    struct bytes served)
{
	struct object old, new;
	struct arena arena;
	bool keeps;

	if ((!slice_is(key->resource, "roles") && !slice_is(key->resource, "rolebindings")) ||
	    !rules_lists_namespace(list, key->namespace) || !served.size)
		return false;
	arena_init(&arena, SPLIT_BYTES_MAX);
	keeps = !object_split(served, &arena, &old) && !object_split(value, &arena, &new) &&
		has_all_of(&old, &new) && has_all_of(&new, &old);
	arena_fini(&arena);
	return keeps;
}

bool hub_limit_is_enforced(struct bytes namespace_value)
{
	struct object_json object;
	const char *level;
	bool is_enforced;

	if (object_json_decode(namespace_value, NULL, &object))
		return false;
	level = json_string_value(json_object_get(object_json_at(object.json, "metadata.labels"),
						  POD_SECURITY_LABEL));
	is_enforced = level && (!strcmp(level, "baseline") || !strcmp(level, "restricted"));
	json_decref(object.json);
	return is_enforced;
}

struct bytes hub_limit_summary(const struct gates *gates)
{
	if (gates->hub_manages.size)
		return gates->hub_manages;
	return bytes_of_string(gates->limits_writes || gates->may_not_write.count ? CUSTOM
										  : HUB_LIMIT_NONE);
}

struct hub_limit_report hub_limit_report_parse(struct bytes summary)
{
	struct hub_limit_report report;
	const size_t size = sizeof(report.text);

	if ((size_t)snprintf(report.text, size, "%.*s", (int)summary.size,
			     summary.size ? (const char *)summary.data : "") >= size)
		memcpy(report.text + size - sizeof("..."), "...", sizeof("..."));
	if (!report.text[0] ||
	    report.text[strspn(report.text, "abcdefghijklmnopqrstuvwxyz0123456789-,.")])
		return (struct hub_limit_report){UNKNOWN};
	return report;
}
