/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/merge/object_update.h"

#include "shim/base/slice.h"
#include "sync/fleet/edit/stored_path.h"

#include <ctype.h>

#define JOB_TTL "ttlSecondsAfterFinished"
#define JOB_TTL_NUMBER 8    /* in JobSpec */
#define RULE_BYTES_MAX 256  /* a longer rule is more than one comparison */
#define SCHEMA_DEPTH_MAX 64 /* bounds the stack */
#define PATHS(...) ((const char *const[]){__VA_ARGS__, NULL})

static bool is_equal(const json_t *a, const json_t *b)
{
	return a == b || json_equal(a, b);
}

static const char *first_change(const json_t *old, const json_t *new, const char *const *paths)
{
	for (; paths && *paths; paths++)
		if (!is_equal(object_json_at(old, *paths), object_json_at(new, *paths)))
			return *paths;
	return NULL;
}

/* --- built-in kinds: each check may edit the two objects -------------------------------------- */

static void ignore(json_t *old, json_t *new, const char *parent, const char *const *names)
{
	for (; *names; names++) {
		json_object_del(object_json_at(old, parent), *names);
		json_object_del(object_json_at(new, parent), *names);
	}
}

static void ignore_in_list(json_t *old, json_t *new, const char *list, const char *name)
{
	json_t *element;
	size_t i;

	json_array_foreach(object_json_at(old, list), i, element) json_object_del(element, name);
	json_array_foreach(object_json_at(new, list), i, element) json_object_del(element, name);
}

/* The element that equals `wanted`, or whose member `key` does. */
static json_t *find_in(const json_t *list, const char *key, const json_t *wanted)
{
	json_t *element;
	size_t i;

	json_array_foreach(list, i, element)
	{
		if (json_equal(key ? json_object_get(element, key) : element, wanted))
			return element;
	}
	return NULL;
}

static bool is_subset(const json_t *part, const json_t *all, const char *key)
{
	for (size_t i = 0; i < json_array_size(part); i++)
		if (!find_in(all, key, json_array_get(part, i)))
			return false;
	return true;
}

static const char *check_data(json_t *old, json_t *new)
{
	if (!json_is_true(json_object_get(old, "immutable")))
		return NULL;
	return first_change(old, new, PATHS("immutable", "data", "binaryData"));
}

static bool replaces(const json_t *old, const json_t *new)
{
	return old && new && !json_equal(old, new);
}

/* A change of the type or of the IP family policy adds or drops these fields. */
static const char *check_service(json_t *old, json_t *new)
{
	const char *const *path = PATHS("spec.clusterIP", "spec.healthCheckNodePort");

	for (; *path; path++)
		if (replaces(object_json_at(old, *path), object_json_at(new, *path)))
			return *path;
	if (replaces(json_array_get(object_json_at(old, "spec.clusterIPs"), 1),
		     json_array_get(object_json_at(new, "spec.clusterIPs"), 1)))
		return "spec.clusterIPs";
	if (object_json_is(old, "spec.type", "LoadBalancer") &&
	    object_json_is(new, "spec.type", "LoadBalancer"))
		return first_change(old, new, PATHS("spec.loadBalancerClass"));
	return NULL;
}

static void ignore_in_containers(json_t *old, json_t *new, const char *name)
{
	ignore_in_list(old, new, "spec.containers", name);
	ignore_in_list(old, new, "spec.initContainers", name);
}

static const char *check_job(json_t *old, json_t *new)
{
	json_t *a = object_json_at(old, "spec.template"), *b = object_json_at(new, "spec.template");

	if (json_is_true(object_json_at(old, "spec.suspend")) &&
	    !object_json_integer(old, "status.active")) {
		ignore(a, b, "metadata", PATHS("labels", "annotations"));
		ignore(a, b, "spec", PATHS("nodeSelector", "tolerations", "schedulingGates"));
		ignore(a, b, "spec.affinity", PATHS("nodeAffinity"));
		if (!json_object_size(object_json_at(a, "spec.affinity")) &&
		    !json_object_size(object_json_at(b, "spec.affinity")))
			ignore(a, b, "spec", PATHS("affinity"));
		ignore_in_containers(a, b, "resources");
	}
	if (object_json_is(new, "spec.completionMode", "Indexed") &&
	    object_json_integer(new, "spec.completions") ==
		    object_json_integer(new, "spec.parallelism"))
		ignore(old, new, "spec", PATHS("completions"));
	return first_change(old, new, PATHS("spec.template", "spec.completions"));
}

static const char *check_pod(json_t *old, json_t *new)
{
	const char *deadline = "spec.activeDeadlineSeconds", *gates = "spec.schedulingGates";
	const char *tolerations = "spec.tolerations";
	int64_t from = object_json_integer(old, deadline), to = object_json_integer(new, deadline);

	if (from && (!to || to > from))
		return deadline;
	ignore_in_list(old, new, tolerations, "tolerationSeconds");
	if (!is_subset(object_json_at(old, tolerations), object_json_at(new, tolerations), NULL))
		return tolerations;
	if (!is_subset(object_json_at(new, gates), object_json_at(old, gates), NULL))
		return gates;
	ignore(old, new, "spec", PATHS("activeDeadlineSeconds", "tolerations", "schedulingGates"));
	ignore_in_containers(old, new, "image");
	return first_change(old, new, PATHS("spec"));
}

static const char *check_definition(json_t *old, json_t *new)
{
	const char *stored = "status.storedVersions";

	if (is_subset(object_json_at(old, stored), object_json_at(new, "spec.versions"), "name"))
		return NULL;
	return stored;
}

/* This follows the functions Validate*Update() in Kubernetes' pkg/apis/GROUP/validation.  Claims
 * and volumes have no row, because delivery never updates them. */
static const struct update_rule {
	const char *prefix;
	const char *const *immutable;
	const char *(*check)(json_t *old, json_t *new);
} update_rules[] = {
	{KEYS_OF_DEFINITIONS,
	 PATHS("spec.scope", "spec.names.kind", "spec.group", "spec.names.plural"),
	 check_definition},
	{"clusterrolebindings/", PATHS("roleRef"), NULL},
	{"clustertrustbundles/", PATHS("spec.signerName"), NULL},
	{"configmaps/", NULL, check_data},
	{"controllerrevisions/", PATHS("data"), NULL},
	{"csidrivers/", PATHS("spec.attachRequired", "spec.volumeLifecycleModes"), NULL},
	{"csistoragecapacities/", PATHS("nodeTopology", "storageClassName"), NULL},
	{"daemonsets/", PATHS("spec.selector"), NULL},
	{"deployments/", PATHS("spec.selector"), NULL},
	{"endpointslices/", PATHS("addressType"), NULL},
	{"ingressclasses/", PATHS("spec.controller"), NULL},
	{"jobs/",
	 PATHS("spec.selector", "spec.completionMode", "spec.podFailurePolicy",
	       "spec.backoffLimitPerIndex", "spec.managedBy", "spec.successPolicy"),
	 check_job},
	{"pods/", NULL, check_pod},
	{"priorityclasses/", PATHS("value", "preemptionPolicy"), NULL},
	{"replicasets/", PATHS("spec.selector"), NULL},
	{"resourceclaimtemplates/", PATHS("spec"), NULL},
	{"resourcequotas/", PATHS("spec.scopes"), NULL},
	{"resourceslices/", PATHS("spec.driver", "spec.nodeName", "spec.pool.name"), NULL},
	{"rolebindings/", PATHS("roleRef"), NULL},
	{"runtimeclasses/", PATHS("handler"), NULL},
	{"secrets/", PATHS("type"), check_data},
	{"services/specs/", NULL, check_service},
	{"statefulsets/",
	 PATHS("spec.selector", "spec.serviceName", "spec.volumeClaimTemplates",
	       "spec.podManagementPolicy"),
	 NULL},
	{"storageclasses/",
	 PATHS("provisioner", "parameters", "reclaimPolicy", "volumeBindingMode"), NULL},
	{"volumeattachments/", PATHS("spec"), NULL},
	{"volumeattributesclasses/", PATHS("driverName", "parameters"), NULL},
};

/* --- custom resources ------------------------------------------------------------------------- */

struct schema_place {
	const json_t *schema;
	json_t *old;
	json_t *new;
	int depth;
};

/* Understands `self == oldSelf` and `self.a.b == oldSelf.a.b`, in either order. */
static bool breaks_rule(const char *rule, const json_t *old, const json_t *new)
{
	char text[RULE_BYTES_MAX] = "";
	struct bytes left, right;
	const char *path;

	for (size_t size = 0; *rule && size < sizeof(text) - 1; rule++)
		if (!isspace((unsigned char)*rule))
			text[size++] = *rule;
	left = slice_until(bytes_of_string(text), '=');
	right = bytes_of_string(text + left.size);
	if (slice_skip(&left, "self")
		    ? !slice_skip(&right, "==oldSelf")
		    : !slice_skip(&left, "oldSelf") || !slice_skip(&right, "==self"))
		return false;
	if (*rule || !bytes_equal(left, right))
		return false;
	path = (const char *)right.data;
	return !*path || first_change(old, new, PATHS(path + 1));
}

static json_t *element_like(const json_t *list, const json_t *keys, const json_t *like)
{
	json_t *element;
	size_t i;

	json_array_foreach(list, i, element)
	{
		size_t same = 0;
		const char *key;

		while ((key = json_string_value(json_array_get(keys, same))) &&
		       is_equal(json_object_get(element, key), json_object_get(like, key)))
			same++;
		if (same == json_array_size(keys))
			return element;
	}
	return NULL;
}

/* The path of the field from this place, with a dot before each name.  As in Kubernetes, a rule
 * applies only if both values exist, and only the elements of a map list correspond. */
static const char *find_broken_rule(struct workspace *work, const struct schema_place *at)
{
	const json_t *keys = json_object_get(at->schema, "x-kubernetes-list-map-keys");
	struct schema_place inner = {.depth = at->depth + 1};
	const char *name, *path = NULL;
	json_t *rule;
	size_t i;

	if (!at->schema || at->depth > SCHEMA_DEPTH_MAX || !replaces(at->old, at->new))
		return NULL;
	json_array_foreach(json_object_get(at->schema, "x-kubernetes-validations"), i, rule)
	{
		if (breaks_rule(object_json_text(rule, "rule"), at->old, at->new))
			return "";
	}
	json_object_foreach(at->new, name, inner.new)
	{
		inner.old = json_object_get(at->old, name);
		inner.schema = json_object_get(json_object_get(at->schema, "properties"), name);
		if (!inner.schema)
			inner.schema = json_object_get(at->schema, "additionalProperties");
		path = find_broken_rule(work, &inner);
		if (path)
			return (const char *)workspace_format(work, ".%s%s", name, path).data;
	}
	inner.schema = json_object_get(at->schema, "items");
	for (i = 0; keys && !path && i < json_array_size(at->new); i++) {
		inner.new = json_array_get(at->new, i);
		inner.old = element_like(at->old, keys, inner.new);
		path = find_broken_rule(work, &inner);
	}
	return path;
}

static const char *check_custom(struct workspace *work, json_t *old, json_t *new,
				struct bytes stored_definition)
{
	const char *slash = strchr(object_json_text(new, "apiVersion"), '/'), *path;
	json_t *definition = stored_json(stored_definition), *version;
	struct schema_place root = {.old = old, .new = new};
	size_t i;

	json_array_foreach(object_json_at(definition, "spec.versions"), i, version)
	{
		if (slash && object_json_is(version, "name", slash + 1))
			root.schema = object_json_at(version, "schema.openAPIV3Schema");
	}
	for (const char *const *name = PATHS("metadata", "status"); *name; name++) {
		json_object_del(old, *name);
		json_object_del(new, *name);
	}
	path = find_broken_rule(work, &root);
	json_decref(definition);
	if (!path)
		return NULL;
	return *path ? path + 1 : "spec";
}

const char *object_update_refusal(struct workspace *work, struct bytes key, struct bytes old,
				  struct bytes new, struct bytes definition)
{
	const struct update_rule *rule = NULL;
	struct stored_object successor;
	const char *field = NULL;
	struct bytes uid;
	json_t *a, *b;

	for (size_t i = 0; i < sizeof(update_rules) / sizeof(*update_rules); i++)
		if (key_starts_with(key, update_rules[i].prefix))
			rule = &update_rules[i];
	if ((!rule && !definition.size) || !old.size || !new.size)
		return NULL;
	stored_open(work, new, &successor);
	a = stored_json(old);
	uid = bytes_of_string(object_json_text(a, "metadata.uid"));
	b = stored_json(stored_replace_uid(work, new, successor.object.uid, uid));
	if (a && b && rule) {
		field = first_change(a, b, rule->immutable);
		if (!field && rule->check)
			field = rule->check(a, b);
	} else if (a && b && !bytes_equal(uid, successor.object.uid)) {
		field = check_custom(work, a, b, definition);
	}
	json_decref(a);
	json_decref(b);
	return field;
}

/* --- updates of single fields ----------------------------------------------------------------- */

struct bytes object_job_set_ttl(struct workspace *work, struct bytes job, int64_t seconds)
{
	const char *path = "spec." JOB_TTL;
	struct bytes field, template;

	if (seconds < 0)
		return stored_path_set(work, job, path, BYTES_LITERAL(""));
	if (!key_starts_with(job, "{"))
		return stored_path_set(work, job, path,
				       workspace_number(work, JOB_TTL_NUMBER, seconds));
	field = workspace_format(work, "\"" JOB_TTL "\":%lld", (long long)seconds);
	template = stored_path_get(work, job, "spec.template");
	if (!template.size || stored_path_get(work, job, path).size)
		return stored_path_set(work, job, path, field);
	/* An apiserver puts the field here, and specs are compared by their bytes. */
	return stored_path_set(work, job, "spec.template",
			       WORKSPACE_JOIN(work, template, BYTES_LITERAL(","), field));
}

struct bytes object_job_match_ttl(struct workspace *work, struct bytes job, struct bytes twin)
{
	if (stored_path_get(work, twin, "spec." JOB_TTL).size)
		return job;
	return object_job_set_ttl(work, job, -1);
}

static struct bytes choose_change(const struct bytes fields[PATH_SIDES], const void *context)
{
	(void)context;
	return fields[bytes_equal(fields[PATH_BASE], fields[PATH_SOURCE]) ? PATH_TARGET
									  : PATH_SOURCE];
}

struct bytes object_pod_update(struct workspace *work, struct bytes old, struct bytes new,
			       struct bytes twin)
{
	const char *const *path =
		PATHS("spec.containers.*.image", "spec.initContainers.*.image",
		      "spec.activeDeadlineSeconds", "spec.tolerations", "spec.schedulingGates");

	for (; *path; path++)
		twin = stored_path_rewrite(
			work, &(struct path_rewrite){*path, {twin, old, new}, choose_change, NULL});
	return twin;
}
