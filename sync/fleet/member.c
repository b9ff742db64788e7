/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/member.h"

#include "sync/fleet/object_kind.h"
#include "sync/fleet/object_rules.h"
#include "sync/merge/choice.h"
#include "sync/reconcile/digest.h"

#include <stdio.h>

static bool counts_for_name(const struct column_id *id)
{
	if (stored_column_in(id, "metadata", "uid"))
		return true;
	return !column_is_account(id) && !stored_column_in(id, "status", NULL) &&
	       !text_equals(id->entry, TEMPLATE_GENERATION);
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

static bool has_finalizer(const struct stored_object *object, const char *name)
{
	for (size_t i = 0; i < object->object.count; i++) {
		const struct column_id *id = &object->object.columns[i].id;

		if (stored_column_in(id, "metadata", "finalizers") && text_equals(id->entry, name))
			return true;
	}
	return false;
}

static bool is_never_delivered(struct workspace *work, struct bytes key,
			       const struct stored_object *object)
{
	if (key_starts_with(key, "kedge.dev/") || key_starts_with(key, "events/") ||
	    text_equals(key, PLACEMENT_DEFINITION))
		return true;
	/* Flux marks the objects that it reconciles here.  Its other objects are for the sites. */
	if (has_finalizer(object, "finalizers.fluxcd.io"))
		return true;
	/* Helm keeps its releases in Secrets, or optionally in ConfigMaps. */
	return (key_starts_with(key, "secrets/") || key_starts_with(key, "configmaps/")) &&
	       text_equals(stored_entry(work, object, "labels", "owner"), "helm");
}

static struct bytes find_placement(struct workspace *work, struct bytes key,
				   const struct stored_object *object)
{
	struct bytes name = stored_entry(work, object, "labels", PLACEMENT_LABEL);

	if (!name.size)
		name = object_key_namespace(key);
	if (!name.size)
		name = stored_entry(work, object, "annotations", "meta.helm.sh/release-namespace");
	return text_equals(name, "none") ? BYTES_LITERAL("") : name;
}

static const char *find_refusal(struct workspace *work, struct bytes key,
				const struct stored_object *object)
{
	struct bytes namespace = object_key_namespace(key);

	if (!object->object.count)
		return "is encrypted, or is stored in an encoding other than protobuf and JSON";
	if (stored_column(object, "metadata", "ownerReferences"))
		return "has ownerReferences, so the sites' garbage collectors would delete it";
	if (text_equals(namespace, RECEIPT_NAMESPACE))
		return "is in the namespace " RECEIPT_NAMESPACE ", which is reserved for receipts";
	if (bytes_equal(key, workspace_format(work, "configmaps/%.*s/site", BYTES_ARGS(namespace))))
		return "has the name of the ConfigMap that holds each site's values";
	return NULL;
}

static bool has_custom_finalizer(const struct stored_object *object)
{
	for (size_t i = 0; i < object->object.count; i++) {
		const struct column_id *id = &object->object.columns[i].id;

		if (id->part == PART_ENTRY && stored_column_in(id, "metadata", "finalizers") &&
		    !key_starts_with(id->entry, "kubernetes.io/") &&
		    !text_equals(id->entry, "orphan") &&
		    !text_equals(id->entry, "foregroundDeletion"))
			return true;
	}
	return false;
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
	if (is_never_delivered(work, key, &object))
		return;
	is_sent = object_rules_send_down(work, &question);
	/* A missing namespace is more than a warning: the member prevents the release. */
	is_member = is_sent || is_in_excluded_namespace(work, rules, key);
	snprintf(is_member ? ret_member->placement : ret_member->excluded_from, FLEET_NAME_BYTES,
		 "%s", (const char *)WORKSPACE_JOIN(work, find_placement(work, key, &object)).data);
	if (!is_member)
		return;
	ret_member->hash = member_hash(work, key, &object);
	ret_member->refusal =
		is_sent ? find_refusal(work, key, &object)
			: "is in a namespace that the sync rules do not send to sites";
}
