/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/control/control_admission.h"

#include "shim/base/slice.h"
#include "sync/fleet/edit/wire_edit.h"
#include "sync/fleet/objects/object_kind.h"
#include "sync/fleet/objects/pod_defaults.h"

#define DEFINITION_KEYS "apiextensions.k8s.io/customresourcedefinitions/"
#define LISTED_MAX 2000 /* classes or claims of one site that are read */

enum { INGRESS_CLASS = 4 };

/* The last read of one purpose.  Changes are sorted by key, so most of them can reuse it. */
struct admission_read {
	struct bytes key;
	struct range_result result;
};

struct site_admission {
	struct fleet_controller *controller;
	struct workspace *work;
	const struct fleet_revision *target;
	const struct site_delivery *delivery;
	struct admission_read object, list;
	struct bytes defined; /* the definition and version that passed last */
};

/* A key that ends with a slash is a prefix.  The result is empty if the read fails. */
static struct range_result read_site(struct site_admission *admission, struct bytes key)
{
	bool is_list = key.size && key.data[key.size - 1] == '/';
	struct admission_read *last = is_list ? &admission->list : &admission->object;
	struct workspace *work = admission->work;
	struct range_op range = {.key = site_twin_key(work, admission->delivery->site, key)};
	const struct range_result *result;

	if (bytes_equal(last->key, key))
		return last->result;
	if (is_list)
		range = control_prefix(work, range.key);
	range.limit = LISTED_MAX;
	result = control_read(admission->controller, work, &range, 1);
	*last = (struct admission_read){key, result ? *result : (struct range_result){0}};
	return last->result;
}

/* The object as the site has it after the delivery; empty if there is none. */
static struct bytes find_object(struct site_admission *admission, struct bytes key)
{
	const struct revision_object *delivered = revision_find(admission->target, key);
	struct range_result found;

	if (delivered)
		return delivered->value;
	found = read_site(admission, key);
	return found.kv_count ? found.kvs[0].value : BYTES_LITERAL("");
}

/* --- definitions ------------------------------------------------------------------------------ */

static bool is_visible_in_twin(const struct site_admission *admission, struct bytes key)
{
	const struct rules *rules = admission->delivery->rules;
	enum rules_flow flow =
		rules_find(rules, WORKSPACE_JOIN(admission->work, rules_registry(rules), key))
			->flow;

	return flow == FLOW_UP || flow == FLOW_BOTH;
}

/* An encrypted definition passes. */
static bool defines(struct bytes definition, struct bytes version)
{
	json_t *json = stored_json(definition);
	const json_t *versions = object_json_at(json, "spec.versions");
	bool has = definition.size && !versions;

	for (size_t i = 0; i < json_array_size(versions); i++)
		has |= slice_is(version, object_json_text(json_array_get(versions, i), "name"));
	has &= !object_json_at(json, "metadata.deletionTimestamp");
	json_decref(json);
	return has;
}

static bool check_definition(struct site_admission *admission, const struct site_change *change,
			     char *message)
{
	struct workspace *work = admission->work;
	struct bytes rest = change->key, group = slice_cut(&rest, '/');
	struct bytes plural = slice_cut(&rest, '/'), key, version, wanted;
	json_t *json;

	if (slice_until(group, '.').size == group.size || slice_is(group, "apiextensions.k8s.io") ||
	    slice_is(group, "apiregistration.k8s.io"))
		return true;
	json = stored_json(change->after);
	version = workspace_format(work, "%s", object_json_text(json, "apiVersion"));
	json_decref(json);
	slice_cut(&version, '/');
	key = workspace_format(work, DEFINITION_KEYS "%.*s.%.*s", BYTES_ARGS(plural),
			       BYTES_ARGS(group));
	wanted = WORKSPACE_JOIN(work, key, BYTES_LITERAL("/"), version);
	if (bytes_equal(wanted, admission->defined) || !is_visible_in_twin(admission, key) ||
	    defines(find_object(admission, key), version)) {
		admission->defined = wanted;
		return true;
	}
	if (!admission->controller->has_failed)
		message_set(message,
			    "%.*s needs version %.*s of the CustomResourceDefinition %.*s.%.*s, "
			    "which the site lacks. Install the definition at the site, or label it "
			    "at the fleet with " PLACEMENT_LABEL "=%s",
			    BYTES_ARGS(change->key), BYTES_ARGS(version), BYTES_ARGS(plural),
			    BYTES_ARGS(group), admission->delivery->placement);
	return false;
}

/* --- defaults --------------------------------------------------------------------------------- */

/* Of several defaults, Kubernetes takes the lowest PriorityClass and the newest IngressClass. */
static bool is_better_default(const json_t *class, const json_t *best)
{
	const char *mark =
		json_string_value(json_object_get(object_json_at(class, "metadata.annotations"),
						  "ingressclass.kubernetes.io/is-default-class"));

	if (json_is_true(object_json_at(class, "globalDefault")))
		return !best ||
		       object_json_integer(class, "value") < object_json_integer(best, "value");
	return mark && !strcmp(mark, "true") &&
	       (!best || strcmp(object_json_text(class, "metadata.creationTimestamp"),
				object_json_text(best, "metadata.creationTimestamp")) > 0);
}

static json_t *keep_better(json_t *best, struct bytes value)
{
	json_t *class = stored_json(value);
	bool is_better = is_better_default(class, best);

	json_decref(is_better ? best : class);
	return is_better ? class : best;
}

/* The caller releases the result, which is NULL if no class is the default. */
static json_t *find_default(struct site_admission *admission, const char *prefix)
{
	const struct fleet_revision *target = admission->target;
	struct range_result classes = read_site(admission, bytes_of_string(prefix));
	struct bytes twin =
		site_twin_key(admission->work, admission->delivery->site, BYTES_LITERAL(""));
	json_t *best = NULL;

	for (size_t i = 0; i < classes.kv_count; i++) {
		struct bytes key = classes.kvs[i].key;

		if (slice_skip(&key, (const char *)twin.data) && !revision_find(target, key))
			best = keep_better(best, classes.kvs[i].value);
	}
	for (size_t i = 0; i < target->count; i++)
		if (key_starts_with(target->objects[i].key, prefix))
			best = keep_better(best, target->objects[i].value);
	return best;
}

static struct bytes class_of(struct bytes ingress)
{
	return stored_proto_field(wire_edit_part(ingress, WIRE_SPEC), INGRESS_CLASS);
}

static bool names_class(struct workspace *work, struct bytes ingress)
{
	struct stored_object object;

	return class_of(ingress).size ||
	       (ingress.size && stored_open(work, ingress, &object) &&
		stored_entry(work, &object, "annotations", "kubernetes.io/ingress.class").size);
}

static struct bytes with_class(struct workspace *work, struct bytes ingress, struct bytes class)
{
	if (!class.size || names_class(work, ingress))
		return ingress;
	return wire_edit_with_part(work, ingress, WIRE_SPEC,
				   wire_edit_replace(work, wire_edit_part(ingress, WIRE_SPEC),
						     INGRESS_CLASS,
						     workspace_field(work, INGRESS_CLASS, class)));
}

/* As in Kubernetes, an existing Ingress keeps its class, or none, when the default changes. */
static void admit_ingress(struct site_admission *admission, struct site_change *change)
{
	struct workspace *work = admission->work;
	struct bytes class = class_of(change->twin.value);
	bool keeps = change->twin.mod_revision && !names_class(work, change->before) &&
		     admission->delivery->receipt.request != REQUEST_RESET;
	json_t *found = NULL;

	change->before = with_class(work, change->before, class);
	if (!keeps && change->after.size && !names_class(work, change->after)) {
		found = find_default(admission, "ingressclasses/");
		class = bytes_of_string(object_json_text(found, "metadata.name"));
	}
	change->after = with_class(work, change->after, class);
	json_decref(found);
}

static struct bytes admit_pod(struct site_admission *admission, struct bytes key, struct bytes pod)
{
	struct workspace *work = admission->work;
	struct bytes namespace = object_key_namespace(key), value;
	json_t *json = stored_json(pod), *account, *class;
	const char *name = object_json_text(json, "spec.serviceAccountName");

	if (!json)
		return pod;
	name = name[0] ? name : "default";
	value = find_object(admission, workspace_format(work, "serviceaccounts/%.*s/%s",
							BYTES_ARGS(namespace), name));
	account = stored_json(value);
	/* The token of a missing ServiceAccount would keep the Pod from starting. */
	if (account || (!value.size && !strcmp(name, "default")))
		pod = pod_defaults_account(work, pod, account);
	class = find_default(admission, "priorityclasses/");
	pod = pod_defaults_priority(work, pod, class);
	json_decref(class);
	json_decref(account);
	json_decref(json);
	return pod;
}

/* --- claims ----------------------------------------------------------------------------------- */

static bool may_be_owned_by(struct bytes claim, struct bytes uid)
{
	const json_t *owners;
	bool is_owned;
	json_t *json;

	if (!claim.size || !memmem(claim.data, claim.size, uid.data, uid.size))
		return key_starts_with(claim, "k8s:enc:");
	json = stored_json(claim);
	owners = object_json_at(json, "metadata.ownerReferences");
	is_owned = !json;
	for (size_t i = 0; i < json_array_size(owners); i++)
		is_owned |= slice_is(uid, object_json_text(json_array_get(owners, i), "uid"));
	json_decref(json);
	return is_owned;
}

static bool may_own_claim(struct site_admission *admission, const struct site_change *change)
{
	struct bytes namespace = object_key_namespace(change->key);
	struct range_result claims;
	struct stored_object twin;

	if (!stored_open(admission->work, change->twin.value, &twin) || !twin.object.uid.size)
		return false;
	claims = read_site(admission,
			   workspace_format(admission->work, "persistentvolumeclaims/%.*s%s",
					    BYTES_ARGS(namespace), namespace.size ? "/" : ""));
	for (size_t i = 0; i < claims.kv_count; i++)
		if (may_be_owned_by(claims.kvs[i].value, twin.object.uid))
			return true;
	return claims.more;
}

/* An object with a new UID may be deleted in order to create it again. */
static bool may_delete_unapproved(const struct site_change *change)
{
	return change->twin.mod_revision &&
	       (key_starts_with(change->key, "jobs/") ||
		((!change->after.size ||
		  (change->old && change->new->facts.identity != change->old->facts.identity)) &&
		 !object_kind_has(change->key, KIND_WORKLOAD)));
}

bool control_admit(struct fleet_controller *controller, struct workspace *work,
		   const struct fleet_revision *target, struct site_delivery *delivery,
		   char message[FLEET_MESSAGE_BYTES])
{
	struct site_admission admission = {
		.controller = controller, .work = work, .target = target, .delivery = delivery};
	size_t from = delivery->receipt.applying[0] ? (size_t)delivery->receipt.progress : 0;

	for (size_t i = from; i < delivery->read_end && !work->failed; i++) {
		struct site_change *change = &delivery->changes.list[i];

		if (change->kind != CHANGE_OBJECT || change->is_foreign)
			continue;
		if (change->after.size && !check_definition(&admission, change, message))
			return false;
		if (key_starts_with(change->key, "ingress/"))
			admit_ingress(&admission, change);
		if (key_starts_with(change->key, "pods/") && change->after.size) {
			change->before = admit_pod(&admission, change->key, change->before);
			change->after = admit_pod(&admission, change->key, change->after);
		}
		if (!change->orphans && may_delete_unapproved(change))
			change->orphans = may_own_claim(&admission, change);
	}
	return !controller->has_failed && !work->failed;
}
