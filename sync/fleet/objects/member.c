/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/objects/member.h"

#include "sync/core/merge/choice.h"
#include "sync/core/reconcile/digest.h"
#include "sync/core/rules/api_carrier.h"
#include "sync/fleet/objects/api_service.h"
#include "sync/fleet/objects/object_kind.h"
#include "sync/fleet/objects/object_rules.h"
#include "sync/fleet/objects/site_access.h"
#include "sync/fleet/plan/site_fields.h"
#include "sync/kube/upgrade_definition.h"

#include <stdio.h>

static bool counts_for_name(const struct column_id *id)
{
	if (stored_column_in(id, "metadata", "uid"))
		return true;
	return !column_is_account(id) && !stored_column_in(id, "status", NULL) &&
	       !slice_is(id->entry, TEMPLATE_GENERATION);
}

uint64_t member_hash(struct workspace *work, struct bytes key, const struct stored_object *object)
{
	struct bytes *parts = workspace_array(work, 2 * object->object.count + 1, sizeof(*parts));
	uint8_t digest[sizeof(uint64_t)];
	uint64_t hash = 0;
	size_t count = 0;

	if (!parts)
		return 0;
	parts[count++] = key;
	for (size_t i = 0; i < object->object.count; i++) {
		const struct column *column = &object->object.columns[i];

		if (!counts_for_name(&column->id))
			continue;
		/* In JSON, a label and an annotation can have the same bytes. */
		parts[count++] =
			workspace_format(work, "\n%.*s.%.*s %zu:", BYTES_ARGS(column->id.field),
					 BYTES_ARGS(column->id.sub), column->bytes.size);
		parts[count++] = column->bytes;
	}
	digest_of(parts, count, sizeof(digest), digest);
	for (size_t i = 0; i < sizeof(digest); i++)
		hash = hash << 8 | digest[i];
	return hash;
}

uint64_t member_hash_of_value(struct workspace *work, struct bytes key, struct bytes value)
{
	struct stored_object object;

	stored_open(work, value, &object);
	return member_hash(work, key, &object);
}

static bool has_finalizer(const struct stored_object *object, const char *name)
{
	for (size_t i = 0; i < object->object.count; i++) {
		const struct column_id *id = &object->object.columns[i].id;

		if (stored_column_in(id, "metadata", "finalizers") && slice_is(id->entry, name))
			return true;
	}
	return false;
}

static bool is_never_delivered(struct bytes key, const struct stored_object *object)
{
	if ((key_starts_with(key, "kedge.dev/") && !key_starts_with(key, UPGRADE_KEYS)) ||
	    key_starts_with(key, "events/") || slice_is(key, PLACEMENT_DEFINITION) ||
	    slice_is(key, UPGRADE_DEFINITION))
		return true;
	/* Flux marks the objects that it reconciles here.  Its other objects are for the sites. */
	return has_finalizer(object, "finalizers.fluxcd.io");
}

/* Whether an apiserver or kedge has created the object.  An apiserver's field manager is named
 * after its executable, so the manager only covers the objects that are not listed here. */
static bool is_built_in(struct workspace *work, struct bytes key,
			const struct stored_object *object)
{
	static const char *const keys[] = {
		"apiextensions.k8s.io/customresourcedefinitions/sites.kedge.dev",
		"configmaps/kube-system/extension-apiserver-authentication",
		"configmaps/kube-system/kube-apiserver-legacy-service-account-token-tracking",
		"endpointslices/default/kubernetes",
		"namespaces/default",
		"namespaces/kube-node-lease",
		"namespaces/kube-public",
		"namespaces/kube-system",
		"servicecidrs/kubernetes",
		"services/endpoints/default/kubernetes",
		"services/specs/default/kubernetes",
	};

	for (size_t i = 0; i < sizeof(keys) / sizeof(*keys); i++)
		if (slice_is(key, keys[i]))
			return true;
	return key_starts_with(key, "ipaddresses/") || key_starts_with(key, "peerserverleases/") ||
	       key_starts_with(key, "priorityclasses/system-") ||
	       stored_entry(work, object, "labels", "kubernetes.io/bootstrapping").size ||
	       stored_entry(work, object, "labels", "kube-aggregator.kubernetes.io/automanaged")
		       .size ||
	       stored_entry(work, object, "annotations", "apf.kubernetes.io/autoupdate-spec")
		       .size ||
	       helm_object_has_manager(object, "kube-apiserver");
}

static void classify_origin(struct workspace *work, struct bytes key,
			    const struct stored_object *object, struct fleet_member *member)
{
	struct bytes label = stored_entry(work, object, "labels", PLACEMENT_LABEL);
	bool is_of_chart = member->helm.role == HELM_RESOURCE || member->helm.role == HELM_HOOK;

	member->has_label = label.size > 0;
	member->is_candidate = !slice_is(label, "none") &&
			       (label.size || is_of_chart || !is_built_in(work, key, object));
	member->is_of_flux =
		strstr((const char *)WORKSPACE_JOIN(work, key).data, ".toolkit.fluxcd.io") ||
		slice_is(object_key_namespace(key), "flux-system") ||
		slice_is(stored_entry(work, object, "labels", "app.kubernetes.io/part-of"), "flux");
}

struct bytes member_placement(struct workspace *work, struct bytes key,
			      const struct stored_object *object)
{
	struct bytes name = stored_entry(work, object, "labels", PLACEMENT_LABEL);

	if (!name.size)
		name = object_key_namespace(key);
	if (!name.size)
		name = stored_entry(work, object, "annotations", "meta.helm.sh/release-namespace");
	return slice_is(name, "none") ? BYTES_LITERAL("") : name;
}

static const char *find_refusal(struct workspace *work, struct bytes key,
				const struct stored_object *object)
{
	struct bytes namespace = object_key_namespace(key);

	if (!object->object.count)
		return "is encrypted, or is stored in an encoding other than protobuf and JSON";
	if (stored_column(object, "metadata", "ownerReferences"))
		return "has ownerReferences, so the sites' garbage collectors would delete it";
	if (slice_is(namespace, RECEIPT_NAMESPACE))
		return "is in the namespace " RECEIPT_NAMESPACE ", which is reserved for receipts";
	if (bytes_equal(key, workspace_format(work, "configmaps/%.*s/site", BYTES_ARGS(namespace))))
		return "has the name of the ConfigMap that holds each site's values";
	if (key_starts_with(key, UPGRADE_KEYS) && !slice_is(key, UPGRADE_KEY))
		return "would be ignored, because sites read only the Upgrade " UPGRADE_NAME
		       " in the namespace " UPGRADE_NAMESPACE;
	return site_fields_refusal(work, object);
}

static bool has_custom_finalizer(const struct stored_object *object)
{
	for (size_t i = 0; i < object->object.count; i++) {
		const struct column_id *id = &object->object.columns[i].id;

		if (id->part == PART_ENTRY && stored_column_in(id, "metadata", "finalizers") &&
		    !key_starts_with(id->entry, "kubernetes.io/") &&
		    !slice_is(id->entry, "orphan") && !slice_is(id->entry, "foregroundDeletion"))
			return true;
	}
	return false;
}

static bool binds_people(struct workspace *work, struct bytes key,
			 const struct stored_object *object)
{
	return !slice_is(stored_entry(work, object, "annotations", SITE_ACCESS_ANNOTATION),
			 "true") &&
	       site_access_limit(work, key, object->value, BYTES_LITERAL("")).data !=
		       object->value.data;
}

static bool is_in_excluded_namespace(struct workspace *work, const struct rules *rules,
				     struct bytes key)
{
	struct bytes name = object_key_namespace(key);
	const struct stored_object none = {0};
	const struct object_question question = {
		rules, "", workspace_format(work, "namespaces/%.*s", BYTES_ARGS(name)), &none};

	return name.size && !object_rules_send_down(work, &question);
}

void revision_classify(struct workspace *work, const struct rules *rules, struct bytes key,
		       struct bytes value, struct fleet_member *ret_member)
{
	struct stored_object object;
	const struct object_question question = {rules, "", key, &object};
	bool is_sent, is_member;

	stored_open(work, value, &object);
	*ret_member = (struct fleet_member){
		.generation = stored_generation(&object),
		.is_terminating = stored_is_terminating(&object),
		.is_orphaning = stored_is_terminating(&object) && has_finalizer(&object, "orphan"),
		.has_custom_finalizer = has_custom_finalizer(&object),
	};
	if (is_never_delivered(key, &object) ||
	    stored_entry(work, &object, "labels", BUILT_IN_LABEL).size)
		return;
	helm_object_read(work, key, &object, &ret_member->helm);
	if (ret_member->helm.role == HELM_RECORD)
		return;
	classify_origin(work, key, &object, ret_member);
	is_sent = object_rules_send_down(work, &question);
	/* A missing namespace is more than a warning: the member prevents the release. */
	is_member = is_sent || is_in_excluded_namespace(work, rules, key);
	ret_member->omission = is_member ? OMISSION_NONE : OMISSION_RULES;
	if (key_starts_with(key, API_SERVICE_KEYS)) {
		if (api_service_is_deliverable(key, value))
			ret_member->is_unmarked_api_service = !slice_is(
				stored_entry(work, &object, "annotations", API_CARRIER_ANNOTATION),
				"true");
		else
			ret_member->omission = OMISSION_API_SERVICE;
		is_member = !ret_member->omission;
	}
	snprintf(is_member ? ret_member->placement : ret_member->excluded_from, FLEET_NAME_BYTES,
		 "%s",
		 (const char *)WORKSPACE_JOIN(work, member_placement(work, key, &object)).data);
	if (!is_member)
		return;
	ret_member->binds_people = binds_people(work, key, &object);
	ret_member->hash = member_hash(work, key, &object);
	ret_member->refusal =
		is_sent ? find_refusal(work, key, &object)
			: "is in a namespace that the sync rules do not send to sites";
}
