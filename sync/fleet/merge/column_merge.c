/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/merge/column_merge.h"

#include "sync/core/merge/choice.h"
#include "sync/fleet/mistakes.h"
#include "sync/fleet/objects/object_rules.h"
#include "sync/inspect/decode.h"

#define FIELD_NAME_BYTES_MAX 1024

enum column_role {
	ROLE_CONTENT,  /* spec, data and the like */
	ROLE_METADATA, /* labels, annotations and finalizers */
	ROLE_SITE,     /* status, UID, generation and times */
	ROLE_MANAGER,  /* says who wrote the content */
	ROLE_FORM,     /* the encoding, and the order of fields */
};

static enum column_role role_of(const struct column_id *id)
{
	if (stored_column_in(id, "status", NULL) || stored_is_status_manager(id) ||
	    slice_is(id->entry, TEMPLATE_GENERATION))
		return ROLE_SITE;
	if (id->part == PART_TYPE || id->part == PART_ORDER || id->part == PART_EMPTY)
		return ROLE_FORM;
	if (!stored_column_in(id, "metadata", NULL))
		return ROLE_CONTENT;
	if (!column_is_account(id))
		return ROLE_METADATA;
	return id->part == PART_ENTRY ? ROLE_MANAGER : ROLE_SITE;
}

static bool is_same(const struct column *a, const struct column *b)
{
	return a && b ? bytes_equal(a->bytes, b->bytes) : a == b;
}

/* --- comparing -------------------------------------------------------------------------------- */

static bool is_token_entry(const struct stored_object *object, const struct column_id *id)
{
	const struct bytes token = BYTES_LITERAL("kubernetes.io/service-account-token");
	const struct column *type;

	if (!slice_is(id->field, "data") ||
	    !(slice_is(id->entry, "token") || slice_is(id->entry, "ca.crt") ||
	      slice_is(id->entry, "namespace")))
		return false;
	type = stored_column(object, "type", NULL);
	return type && memmem(type->bytes.data, type->bytes.size, token.data, token.size);
}

/* Whether the column only records which tool has written a Namespace.  That is no reason to update
 * an existing Namespace, which a site that limits its hub would hold. */
static bool is_namespace_bookkeeping(const struct stored_object *object, const struct column_id *id)
{
	static const char *const prefixes[] = {
		"kubectl.kubernetes.io/",
		"app.kubernetes.io/managed-by",
		"meta.helm.sh/",
		"helm.sh/",
		"kustomize.toolkit.fluxcd.io/",
		"helm.toolkit.fluxcd.io/",
		"argocd.argoproj.io/tracking-id",
		PLACEMENT_LABEL,
	};

	if (!slice_is(object->type.kind, "Namespace") || !slice_is(object->type.api_version, "v1"))
		return false;
	for (size_t i = 0; i < sizeof(prefixes) / sizeof(*prefixes); i++)
		if (key_starts_with(id->entry, prefixes[i]))
			return true;
	return stored_column_in(id, "metadata", "managedFields");
}

/* Whether the object leaves the column to a controller at the site.  Controllers fill in the rules
 * of an aggregated ClusterRole, the taints that mirror a Node's state, and the missing entries of a
 * service account's token Secret. */
static bool is_filled_in(const struct stored_object *object, const struct column_id *id)
{
	if (slice_is(id->field, "rules"))
		return stored_column(object, "aggregationRule", NULL) != NULL;
	if (stored_column_in(id, "spec", "taints"))
		return key_starts_with(id->entry, "node.kubernetes.io/");
	return is_token_entry(object, id) && !stored_column_by_id(object, id);
}

bool columns_are_placeholder(const struct stored_object *object)
{
	return (slice_is(object->type.kind, "Secret") ||
		slice_is(object->type.kind, "ConfigMap")) &&
	       !stored_column(object, "data", NULL) && !stored_column(object, "binaryData", NULL);
}

static bool content_is_in(const struct stored_object *a, const struct stored_object *b)
{
	for (size_t i = 0; i < a->object.count; i++) {
		const struct column *column = &a->object.columns[i];

		if (role_of(&column->id) == ROLE_CONTENT && !is_filled_in(b, &column->id) &&
		    !is_same(column, stored_column_by_id(b, &column->id)))
			return false;
	}
	return true;
}

bool columns_have_same_content(const struct stored_object *a, const struct stored_object *b)
{
	return a->object.count && b->object.count && content_is_in(a, b) && content_is_in(b, a);
}

static bool is_manager(const struct column_id *id)
{
	return role_of(id) == ROLE_MANAGER && slice_is(id->sub, "managedFields");
}

static bool managers_are_in(const struct stored_object *a, const struct stored_object *b)
{
	for (size_t i = 0; i < a->object.count; i++) {
		const struct column *column = &a->object.columns[i], *other;
		struct column_id id = column->id;

		if (!is_manager(&id))
			continue;
		id.layout = b->type.metadata_layout;
		other = stored_column_by_id(b, &id);
		if (!other || (a->type.format == b->type.format && !is_same(column, other)))
			return false;
	}
	return true;
}

/* Bytes do not show whether a spec was edited, because an apiserver of another version encodes it
 * again with each status update.  Every edit changes managedFields, if the object has any. */
static bool was_edited(const struct stored_object *delivered, const struct stored_object *twin)
{
	return !stored_column(delivered, "metadata", "managedFields") ||
	       !managers_are_in(delivered, twin) || !managers_are_in(twin, delivered);
}

/* Every apiserver encodes an entry of a map, or a field such as spec.replicas, in the same way.
 * Such a column can outlast its manager, which sync drops when the rest of the spec loses a
 * conflict. */
static bool has_stable_bytes(const struct column_id *id)
{
	return id->part == PART_ENTRY || (slice_is(id->field, "spec") && id->sub.size);
}

/* Whether the twin's column is a local change of the delivered one.  Added metadata is not,
 * because controllers add labels, annotations and finalizers. */
static bool is_local_change(const struct stored_object *delivered, const struct stored_object *twin,
			    const struct column_id *id, bool is_edited)
{
	const struct column *ours = stored_column_by_id(delivered, id);
	enum column_role role = role_of(id);

	if ((role != ROLE_CONTENT && !(role == ROLE_METADATA && ours)) ||
	    is_namespace_bookkeeping(delivered, id))
		return false;
	return (is_edited || has_stable_bytes(id)) && !is_filled_in(delivered, id) &&
	       !is_same(ours, stored_column_by_id(twin, id));
}

static void append_name(json_t *fields, const struct column_id *id)
{
	struct buffer name = BUFFER_INIT(FIELD_NAME_BYTES_MAX);

	if (fields && decode_put_name(id, &name))
		json_array_append_new(
			fields, json_stringn((const char *)buffer_bytes(&name).data, name.size));
	buffer_fini(&name);
}

bool columns_are_modified(const struct stored_object *delivered, const struct stored_object *twin,
			  json_t *ret_fields)
{
	bool is_edited = was_edited(delivered, twin), is_modified = false;

	if (!twin->object.count || delivered->type.field_layout != twin->type.field_layout)
		return is_edited;
	for (size_t i = 0; i < delivered->object.count + twin->object.count; i++) {
		bool is_ours = i < delivered->object.count;
		const struct column_id *id =
			is_ours ? &delivered->object.columns[i].id
				: &twin->object.columns[i - delivered->object.count].id;

		if ((!is_ours && stored_column_by_id(delivered, id)) ||
		    !is_local_change(delivered, twin, id, is_edited))
			continue;
		is_modified = true;
		append_name(ret_fields, id);
	}
	return is_modified;
}

bool columns_prefer_site(const struct merge_sides *sides, const struct column_id *id)
{
	const struct column_id spec = {.field = BYTES_LITERAL("spec"), .part = PART_WHOLE};
	const struct merge_request *request = sides->request;
	struct workspace *work = sides->work;
	struct bytes old =
		stored_entry(work, &sides->before, "annotations", RULES_OWNER_ANNOTATION);
	struct bytes new = stored_entry(work, &sides->after, "annotations", RULES_OWNER_ANNOTATION);
	/* The twin's annotation decides, unless the revision sets another one. */
	const struct object_question question = {request->rules, request->site, request->key,
						 new.size && !bytes_equal(old, new) ? &sides->after
										    : &sides->twin};

	return !request->is_reset && object_rules_prefer_site(work, &question, id ? id : &spec);
}

/* --- merging ---------------------------------------------------------------------------------- */

struct column_merging {
	const struct merge_sides *sides;
	bool is_reset;
	bool is_edited;
	bool has_local_change; /* the result still has one, or a field that was filled in */
	bool is_placeholder;
	bool changes_content;
	struct stored_edit edit;
	struct merge_outcome outcome;
};

static bool is_data(const struct column_id *id)
{
	return slice_is(id->field, "data") || slice_is(id->field, "binaryData");
}

/* A Deployment's annotations count, because its controller copies them to the ReplicaSet. */
static bool raises_generation(const struct merge_sides *sides, const struct column_id *id)
{
	return role_of(id) == ROLE_CONTENT ||
	       (key_starts_with(sides->request->key, "deployments/") &&
		stored_column_in(id, "metadata", "annotations"));
}

static const struct column *choose_value(struct column_merging *merging, const struct column_id *id)
{
	const struct merge_sides *sides = merging->sides;
	const struct column *old = stored_column_by_id(&sides->before, id);
	const struct column *new = stored_column_by_id(&sides->after, id);
	const struct column *twin = stored_column_by_id(&sides->twin, id);
	bool is_local = is_local_change(&sides->before, &sides->twin, id, merging->is_edited);

	if (is_same(twin, new) || is_filled_in(&sides->after, id))
		return twin;
	if (!old && !new &&
	    (role_of(id) == ROLE_METADATA || (merging->is_placeholder && is_data(id))))
		return twin;
	if (is_same(old, new) && !merging->is_reset && !fleet_mistake(OVERWRITE)) {
		merging->has_local_change |= is_local;
		return twin;
	}
	/* The site and the revision have added the same label or annotation with two values. */
	is_local |= !old && twin && role_of(id) == ROLE_METADATA;
	if (is_local && !merging->is_reset && columns_prefer_site(sides, id)) {
		merging->outcome.keeps_local = merging->has_local_change = true;
		return twin;
	}
	merging->outcome.replaces_local |= is_local;
	merging->changes_content |= raises_generation(sides, id);
	return new;
}

static const struct column *choose(struct column_merging *merging, const struct column_id *id)
{
	const struct merge_sides *sides = merging->sides;
	const struct column *new = stored_column_by_id(&sides->after, id);
	const struct column *twin = stored_column_by_id(&sides->twin, id);
	const struct column *chosen;

	if (is_namespace_bookkeeping(&sides->after, id))
		return twin;
	switch (role_of(id)) {
	case ROLE_SITE:
		return !twin && slice_is(id->sub, "storedVersions") ? new : twin;
	case ROLE_FORM:
		return new ? new : twin;
	case ROLE_MANAGER:
		/* The site's managers stay as long as they are the evidence of a local change. */
		if (merging->has_local_change &&
		    !is_same(twin, stored_column_by_id(&sides->before, id)))
			return twin;
		return new;
	case ROLE_CONTENT:
	case ROLE_METADATA:
		break;
	}
	chosen = choose_value(merging, id);
	/* Invariant 6: a field that the revision does not change keeps the site's value. */
	fleet_assert(chosen == twin || merging->is_reset ||
		     !is_same(stored_column_by_id(&sides->before, id), new));
	return chosen;
}

static void merge_pass(struct column_merging *merging, bool managers)
{
	const struct stored_object *after = &merging->sides->after, *twin = &merging->sides->twin;

	for (size_t i = 0; i < after->object.count + twin->object.count; i++) {
		bool is_new = i < after->object.count;
		const struct column_id *id =
			is_new ? &after->object.columns[i].id
			       : &twin->object.columns[i - after->object.count].id;

		if ((role_of(id) == ROLE_MANAGER) == managers &&
		    (is_new || !stored_column_by_id(after, id)))
			stored_edit_add(&merging->edit, choose(merging, id));
	}
}

static bool changes_template(const struct merge_sides *sides)
{
	json_t *ours = stored_json(sides->after.value), *theirs = stored_json(sides->twin.value);
	bool changes = !json_equal(object_json_at(ours, "spec.template"),
				   object_json_at(theirs, "spec.template"));

	json_decref(ours);
	json_decref(theirs);
	return changes;
}

/* The counters continue from the twin's, because the site's controllers have seen those. */
static void raise_generations(const struct merge_sides *sides, struct stored_edit *edit)
{
	long long templates =
		stored_annotation_number(edit->work, &sides->twin, TEMPLATE_GENERATION);

	if (stored_generation(&sides->after))
		stored_edit_set_generation(edit, stored_generation(&sides->twin) + 1);
	if (templates && edit->type.format == OBJECT_PROTO && changes_template(sides))
		stored_edit_annotate(edit, TEMPLATE_GENERATION,
				     workspace_format(edit->work, "%lld", templates + 1));
}

struct merge_outcome columns_merge(const struct merge_sides *sides, bool is_reset)
{
	struct column_merging merging = {
		.sides = sides,
		/* Columns of two API versions cannot be mixed. */
		.is_reset =
			is_reset || sides->after.type.field_layout != sides->twin.type.field_layout,
		.is_edited = was_edited(&sides->before, &sides->twin),
		.has_local_change = !bytes_equal(sides->twin.value, sides->whole_twin.value),
		.is_placeholder =
			columns_are_placeholder(&sides->after) &&
			(!sides->before.object.count || columns_are_placeholder(&sides->before)),
		.edit = stored_edit_empty(sides->work, &sides->after),
	};

	merge_pass(&merging, false);
	merge_pass(&merging, true);
	if (merging.changes_content)
		raise_generations(sides, &merging.edit);
	merging.outcome.value = stored_edit_finish(&merging.edit);
	if (!bytes_equal(merging.outcome.value, sides->twin.value))
		merging.outcome.action = MERGE_PUT;
	return merging.outcome;
}
