/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/control/control_admission.h"

#include "shim/base/slice.h"
#include "sync/fleet/control/control_lookup.h"
#include "sync/fleet/edit/wire_edit.h"
#include "sync/fleet/objects/object_kind.h"
#include "sync/fleet/objects/pod_defaults.h"

enum { INGRESS_CLASS = 4, CLAIM_CLASS = 5 };

/* --- defaults --------------------------------------------------------------------------------- */

/* Of several defaults, Kubernetes takes the lowest PriorityClass and the newest other class. */
static bool is_better_default(const json_t *class, const json_t *best)
{
	const char *mark = json_string_value(
		json_object_get(object_json_at(class, "metadata.annotations"),
				object_json_is(class, "kind", "StorageClass")
					? "storageclass.kubernetes.io/is-default-class"
					: "ingressclass.kubernetes.io/is-default-class"));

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

static json_t *keep_delivered(json_t *best, const struct fleet_revision *target, const char *prefix)
{
	for (size_t i = 0; i < target->count; i++)
		if (key_starts_with(target->objects[i].key, prefix))
			best = keep_better(best, target->objects[i].value);
	return best;
}

/* The caller releases the result, which is NULL if no class is the default. */
static json_t *find_default(struct site_lookup *lookup, const char *prefix)
{
	const struct fleet_revision *target = lookup->delivery->destination;
	struct range_result classes = lookup_read(lookup, bytes_of_string(prefix));
	struct bytes twin = site_twin_key(lookup->work, lookup->delivery->site, BYTES_LITERAL(""));
	json_t *best = NULL;

	for (size_t i = 0; i < classes.kv_count; i++) {
		struct bytes key = classes.kvs[i].key;

		if (slice_skip(&key, (const char *)twin.data) && !revision_find(target, key))
			best = keep_better(best, classes.kvs[i].value);
	}
	return keep_delivered(best, target, prefix);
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
static void admit_ingress(struct site_lookup *lookup, struct site_change *change)
{
	struct workspace *work = lookup->work;
	struct bytes class = class_of(change->twin.value);
	bool keeps = change->twin.mod_revision && !names_class(work, change->before) &&
		     lookup->delivery->receipt.request != REQUEST_RESET;
	json_t *found = NULL;

	change->before = with_class(work, change->before, class);
	if (!keeps && change->after.size && !names_class(work, change->after)) {
		found = find_default(lookup, "ingressclasses/");
		class = bytes_of_string(object_json_text(found, "metadata.name"));
	}
	change->after = with_class(work, change->after, class);
	json_decref(found);
}

/* Claims are written before classes, so the site would choose before it has a delivered default. */
static struct bytes admit_claim(struct site_lookup *lookup, struct bytes claim)
{
	json_t *class = keep_delivered(NULL, lookup->delivery->destination, "storageclasses/");
	json_t *json = class ? stored_json(claim) : NULL;

	if (json && !object_json_at(json, "spec.storageClassName") &&
	    !json_object_get(object_json_at(json, "metadata.annotations"),
			     "volume.beta.kubernetes.io/storage-class"))
		claim = wire_edit_with_part(
			lookup->work, claim, WIRE_SPEC,
			wire_edit_set_text(lookup->work, wire_edit_part(claim, WIRE_SPEC),
					   CLAIM_CLASS, object_json_text(class, "metadata.name")));
	json_decref(json);
	json_decref(class);
	return claim;
}

/* The caller releases the result.  NULL: the Pod stays as it is. */
static json_t *find_priority(struct site_lookup *lookup, const json_t *pod)
{
	const char *name = object_json_text(pod, "spec.priorityClassName");
	bool has_priority = object_json_at(pod, "spec.priority");
	json_t *class;

	if (name[0])
		return has_priority
			       ? NULL
			       : stored_json(lookup_object(
					 lookup, workspace_format(lookup->work,
								  "priorityclasses/%s", name)));
	class = find_default(lookup, "priorityclasses/");
	return class || has_priority
		       ? class
		       : json_pack("{ss}", "preemptionPolicy", "PreemptLowerPriority");
}

static struct bytes admit_pod(struct site_lookup *lookup, struct bytes key, struct bytes pod)
{
	struct workspace *work = lookup->work;
	struct bytes namespace = object_key_namespace(key), value;
	json_t *json = stored_json(pod), *account, *class;
	const char *name = object_json_text(json, "spec.serviceAccountName");

	if (!json)
		return pod;
	name = name[0] ? name : "default";
	value = lookup_object(lookup, workspace_format(work, "serviceaccounts/%.*s/%s",
						       BYTES_ARGS(namespace), name));
	account = stored_json(value);
	/* The token of a missing ServiceAccount would keep the Pod from starting. */
	if (account || (!value.size && !strcmp(name, "default")))
		pod = pod_defaults_account(work, pod, account);
	class = find_priority(lookup, json);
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

static bool may_own_claim(struct site_lookup *lookup, const struct site_change *change)
{
	struct bytes namespace = object_key_namespace(change->key);
	struct range_result claims;
	struct stored_object twin;

	if (!stored_open(lookup->work, change->twin.value, &twin) || !twin.object.uid.size)
		return false;
	claims = lookup_read(lookup,
			     workspace_format(lookup->work, "persistentvolumeclaims/%.*s%s",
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
		   const struct fleet_revision *target, struct site_delivery *delivery)
{
	struct site_lookup lookup = {
		.controller = controller, .work = work, .target = target, .delivery = delivery};
	size_t from = delivery->receipt.applying[0] ? (size_t)delivery->receipt.progress : 0;

	for (size_t i = from; i < delivery->read_end && !work->failed; i++) {
		struct site_change *change = &delivery->changes.list[i];

		if (change->kind != CHANGE_OBJECT || change->is_foreign)
			continue;
		if (key_starts_with(change->key, "persistentvolumeclaims/") &&
		    !change->twin.mod_revision)
			change->after = admit_claim(&lookup, change->after);
		if (key_starts_with(change->key, "ingress/"))
			admit_ingress(&lookup, change);
		if (key_starts_with(change->key, "pods/") && change->after.size) {
			change->before = admit_pod(&lookup, change->key, change->before);
			change->after = admit_pod(&lookup, change->key, change->after);
		}
		if (!change->orphans && may_delete_unapproved(change))
			change->orphans = may_own_claim(&lookup, change);
	}
	return !controller->has_failed && !work->failed;
}
