/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/merge/object_merge.h"

#include "sync/fleet/edit/stored_path.h"
#include "sync/fleet/merge/column_merge.h"
#include "sync/fleet/merge/filled_fields.h"
#include "sync/fleet/merge/object_update.h"
#include "sync/fleet/mistakes.h"

#include <assert.h>

#define GRACE_SECONDS_MAX INT32_MAX /* keeps the time of a deletion in range */

static const struct merge_outcome keep = {.action = MERGE_KEEP};
static const struct merge_outcome keep_local = {.action = MERGE_KEEP, .keeps_local = true};

/* Opens an object of a revision with the twin's UID, and returns its UID in the fleet. */
static struct bytes open_as(struct workspace *work, struct bytes value, struct bytes uid,
			    struct stored_object *ret_object)
{
	struct bytes fleet_uid;

	*ret_object = (struct stored_object){0};
	if (!value.size)
		return value;
	stored_open(work, value, ret_object);
	fleet_uid = ret_object->object.uid;
	if (uid.size)
		stored_open(work, stored_replace_uid(work, value, fleet_uid, uid), ret_object);
	return fleet_uid;
}

static void reopen(struct workspace *work, struct stored_object *object, struct bytes value)
{
	if (!bytes_equal(value, object->value))
		stored_open(work, value, object);
}

/* Removes the differences that are no local change.  Returns whether the twin lacks a Job's TTL. */
static bool align(struct workspace *work, struct stored_object *delivered,
		  struct stored_object *twin)
{
	size_t size = delivered->value.size;

	reopen(work, twin, filled_fields_hide(work, delivered, twin));
	if (slice_is(delivered->type.kind, "Job"))
		reopen(work, delivered, object_job_match_ttl(work, delivered->value, twin->value));
	return delivered->value.size != size;
}

static struct merge_outcome block(struct bytes reason)
{
	return (struct merge_outcome){.action = MERGE_BLOCK, .reason = (const char *)reason.data};
}

static bool has_trait(const struct merge_sides *sides, enum object_trait trait)
{
	return object_kind_has(sides->request->key, trait);
}

static bool is_modified(const struct merge_sides *sides)
{
	if (!sides->request->before.size)
		return true;
	return !has_trait(sides, KIND_SITE_EDITS_SPEC) &&
	       columns_are_modified(&sides->before, &sides->twin, NULL);
}

/* The new revision's object as a whole.  It gets a new UID if `uid` is empty. */
static struct merge_outcome put_whole(const struct merge_sides *sides, struct bytes uid,
				      int64_t generation)
{
	const struct merge_request *request = sides->request;
	struct workspace *work = sides->work;
	struct stored_object object;
	struct stored_edit edit;

	if (!uid.size)
		uid = stored_new_uid(work, WORKSPACE_JOIN(work, request->uid_seed, request->key));
	stored_open(work, request->after, &object);
	edit = stored_edit_copy(work, &object);
	stored_edit_set_created(&edit, request->now_ms);
	if (stored_generation(&object))
		stored_edit_set_generation(&edit, generation);
	return (struct merge_outcome){
		.action = MERGE_PUT,
		.value =
			stored_replace_uid(work, stored_edit_finish(&edit), object.object.uid, uid),
	};
}

static struct merge_outcome create(const struct merge_sides *sides)
{
	return put_whole(sides, BYTES_LITERAL(""), 1);
}

/* A Pod that runs on a node stays until its kubelet has stopped the containers. */
static int64_t grace_seconds(const struct merge_sides *sides)
{
	json_t *pod = key_starts_with(sides->request->key, "pods/") && sides->twin.object.count
			      ? stored_json(sides->twin.value)
			      : NULL;
	int64_t seconds = object_json_integer(pod, "spec.terminationGracePeriodSeconds");

	if (seconds < 0 || !*object_json_text(pod, "spec.nodeName") ||
	    object_json_is(pod, "status.phase", "Succeeded") ||
	    object_json_is(pod, "status.phase", "Failed"))
		seconds = 0;
	json_decref(pod);
	return seconds < GRACE_SECONDS_MAX ? seconds : GRACE_SECONDS_MAX;
}

/* Deleting the key of an object with finalizers would bypass them. */
static struct merge_outcome delete_object(const struct merge_sides *sides)
{
	const struct stored_object *twin = &sides->whole_twin;
	const struct column *finalizer = stored_column(twin, "metadata", "finalizers");
	int64_t generation = stored_generation(twin), grace = grace_seconds(sides);
	bool orphans = sides->request->orphans;
	struct stored_edit edit;

	assert(sides->request->twin.size && !has_trait(sides, KIND_NEVER_DELETED));
	if (!finalizer && !orphans && !grace)
		return (struct merge_outcome){.action = MERGE_DELETE};
	if (orphans && (!twin->object.count || (finalizer && finalizer->id.part != PART_ENTRY)))
		return block(
			BYTES_LITERAL("must keep its dependents, but the hub cannot edit its "
				      "finalizers. Delete it at the site with --cascade=orphan"));
	edit = stored_edit_copy(sides->work, twin);
	stored_edit_set_deleted(&edit, sides->request->now_ms, grace);
	if (orphans)
		stored_edit_set_orphaning(&edit);
	if (generation)
		stored_edit_set_generation(&edit, generation + 1);
	return (struct merge_outcome){.action = MERGE_PUT, .value = stored_edit_finish(&edit)};
}

static struct merge_outcome prune(const struct merge_sides *sides)
{
	struct merge_outcome outcome;
	bool is_local;

	if (!sides->request->twin.size || has_trait(sides, KIND_NEVER_DELETED) ||
	    stored_is_terminating(&sides->twin))
		return keep;
	is_local = is_modified(sides);
	if (is_local && columns_prefer_site(sides, NULL))
		return keep_local;
	outcome = delete_object(sides);
	outcome.replaces_local = is_local;
	return outcome;
}

/* Sync presents a value with a new UID to the site's watchers as a deletion and a creation. */
static struct merge_outcome recreate(const struct merge_sides *sides)
{
	const struct merge_request *request = sides->request;
	struct merge_outcome outcome = delete_object(sides);

	/* Invariant 10: an approval, a reset or spec.existing covers the loss of data. */
	fleet_assert(!object_may_own_data(request->key) || request->may_recreate ||
		     request->is_reset || (request->replaces_existing && !request->before.size));
	if (outcome.action == MERGE_DELETE)
		outcome = create(sides);
	else
		outcome.must_wait = outcome.action == MERGE_PUT;
	outcome.replaces_local = is_modified(sides);
	return outcome;
}

static struct merge_outcome merge_values(const struct merge_sides *sides, bool is_reset)
{
	struct merge_outcome outcome;
	bool is_local;

	if (sides->twin.type.field_layout == sides->after.type.field_layout)
		return columns_merge(sides, is_reset);
	is_local = is_modified(sides);
	if (is_local && !is_reset && columns_prefer_site(sides, NULL))
		return keep_local;
	if (sides->twin.type.format == sides->after.type.format)
		return columns_merge(sides, is_reset);
	outcome = put_whole(sides, sides->twin.object.uid, stored_generation(&sides->twin) + 1);
	outcome.replaces_local = is_local;
	return outcome;
}

/* Both revisions get the site's spec, so that the Pod stays on its node. */
static struct merge_outcome update_pod(const struct merge_sides *sides)
{
	struct workspace *work = sides->work;
	struct merge_sides own = *sides;
	struct bytes old = sides->before.value, new = sides->after.value, twin = sides->twin.value;
	struct bytes updated = object_pod_update(work, old, new, twin);

	reopen(work, &own.before,
	       stored_path_set(work, old, "spec", stored_path_get(work, twin, "spec")));
	reopen(work, &own.after,
	       stored_path_set(work, new, "spec", stored_path_get(work, updated, "spec")));
	return own.after.object.count ? merge_values(&own, false) : keep;
}

static bool has_same_encoding(const struct merge_sides *sides)
{
	return sides->twin.type.format == sides->after.type.format &&
	       sides->twin.type.format == sides->before.type.format;
}

static struct merge_outcome update(const struct merge_sides *sides, bool is_reset)
{
	struct merge_outcome outcome;

	assert(!has_trait(sides, KIND_NEVER_UPDATED));
	if (has_trait(sides, KIND_SITE_EDITS_SPEC) && has_same_encoding(sides))
		return update_pod(sides);
	outcome = merge_values(sides, is_reset);
	if (outcome.action == MERGE_PUT)
		outcome.value = filled_fields_restore(sides->work, outcome.value, sides->twin.value,
						      &sides->whole_twin);
	return outcome;
}

static const char *refusal(const struct merge_sides *sides, struct bytes old, struct bytes new)
{
	return object_update_refusal(sides->work, sides->request->key, old, new,
				     sides->request->definition);
}

/* The field for which the site's apiserver would refuse the merged value, or NULL. */
static const char *refusal_at_site(const struct merge_sides *sides, struct bytes merged)
{
	struct workspace *work = sides->work;

	/* If nobody has edited the object, it differs only by the defaults of another version. */
	if (has_same_encoding(sides) && !has_trait(sides, KIND_NEVER_DELETED) &&
	    !is_modified(sides))
		return NULL;
	/* No apiserver has checked this update, which another UID expresses. */
	return refusal(sides, sides->whole_twin.value,
		       stored_replace_uid(work, merged, sides->twin.object.uid,
					  stored_new_uid(work, sides->twin.object.uid)));
}

static struct merge_outcome block_definition(const struct merge_sides *sides, const char *field)
{
	if (!strcmp(field, "status.storedVersions"))
		return block(BYTES_LITERAL(
			"drops a version that the site still stores. Keep the version, or migrate "
			"the site's objects and remove it from status.storedVersions there"));
	return block(
		workspace_format(sides->work,
				 "changes the immutable field %s. Revert the change, or delete "
				 "the definition and its objects at the site",
				 field));
}

/* Updates the object in place, unless the site's own state of it rules that out. */
static struct merge_outcome update_or_replace(const struct merge_sides *sides, bool is_reset)
{
	const struct merge_request *request = sides->request;
	struct merge_outcome outcome = update(sides, is_reset);
	bool may_replace = request->is_reset ||
			   (request->replaces_existing && !request->before.size) ||
			   !object_may_own_data(request->key);
	const char *field;

	if (outcome.action != MERGE_PUT)
		return outcome;
	/* The UID of such a value is unknown, so each write creates the object again. */
	if (!sides->twin.object.count && !may_replace && !request->may_recreate)
		return block(BYTES_LITERAL("is encrypted or unreadable at the site. To delete it "
					   "with its data and create it again, run kedge fleet "
					   "reset PLACEMENT --site NAME"));
	field = refusal_at_site(sides, outcome.value);
	if (!field)
		return outcome;
	if (has_trait(sides, KIND_NEVER_DELETED))
		return block_definition(sides, field);
	if (!is_reset && columns_prefer_site(sides, NULL))
		return keep_local;
	if (may_replace)
		return recreate(sides);
	return block(workspace_format(
		sides->work,
		"has another %s at the site, which is immutable. To delete it "
		"with its data and create it again, run kedge fleet reset PLACEMENT --site NAME",
		field));
}

/* The site has an object that the applied revision does not have. */
static struct merge_outcome take_over(const struct merge_sides *sides)
{
	const struct merge_request *request = sides->request;

	/* The base has the Jobs that the site must not run again. */
	if (request->is_recovery && key_starts_with(request->key, "jobs/"))
		return recreate(sides);
	if (request->is_recovery && !has_trait(sides, KIND_RUNS_ONCE))
		return update_or_replace(sides, true);
	if (key_starts_with(request->key, "namespaces/") ||
	    columns_have_same_content(&sides->after, &sides->twin))
		return update(sides, request->is_reset);
	if (!request->replaces_existing && !request->is_reset)
		return block(BYTES_LITERAL(
			"already exists at the site with other content. Delete it there, "
			"set spec.existing to Replace in the Placement, or replace it at this site "
			"with kedge fleet reset PLACEMENT --site NAME"));
	return has_trait(sides, KIND_RUNS_ONCE) ? recreate(sides) : update_or_replace(sides, true);
}

/* The field for which the two revisions demand a new object at this site, or NULL. */
static const char *demanding_field(const struct merge_sides *sides)
{
	const struct merge_request *request = sides->request;
	const char *field;

	if (sides->has_new_uid && has_trait(sides, KIND_RUNS_ONCE))
		return "metadata.uid";
	if (columns_have_same_content(&sides->before, &sides->after))
		return NULL;
	field = refusal(sides, request->before, request->after);
	if (!field || !sides->twin.object.count)
		return field;
	/* Someone at the site may have made the change already. */
	return refusal(sides, request->twin, request->after);
}

static struct merge_outcome change(const struct merge_sides *sides)
{
	const struct merge_request *request = sides->request;
	const char *field = demanding_field(sides);

	if (!field)
		return update_or_replace(sides, request->is_reset);
	if (is_modified(sides) && columns_prefer_site(sides, NULL))
		return keep_local;
	if (has_trait(sides, KIND_NEVER_DELETED))
		return block_definition(sides, field);
	if (request->may_recreate || !object_may_own_data(request->key))
		return recreate(sides);
	return block(workspace_format(sides->work,
				      "must be created again to change %s, but no approval covers "
				      "that. Revert the change, or save the object's data and "
				      "delete the object at the site. It is then missing until "
				      "the delivery creates it again",
				      field));
}

static void open_sides(struct merge_sides *sides)
{
	const struct merge_request *request = sides->request;
	struct workspace *work = sides->work;
	struct bytes old_uid, new_uid;

	if (request->twin.size)
		stored_open(work, request->twin, &sides->twin);
	sides->whole_twin = sides->twin;
	old_uid = open_as(work, request->before, sides->twin.object.uid, &sides->before);
	new_uid = open_as(work, request->after, sides->twin.object.uid, &sides->after);
	sides->has_new_uid = !bytes_equal(old_uid, new_uid);
	if (align(work, request->before.size ? &sides->before : &sides->after, &sides->twin))
		reopen(work, &sides->after, object_job_set_ttl(work, sides->after.value, -1));
}

struct merge_outcome object_merge(struct workspace *work, const struct merge_request *request)
{
	struct merge_sides sides = {.work = work, .request = request};

	open_sides(&sides);
	if (!request->after.size)
		return prune(&sides);
	if (!request->twin.size)
		return request->before.size && !has_trait(&sides, KIND_NEVER_UPDATED) &&
				       !has_trait(&sides, KIND_RUNS_ONCE) &&
				       columns_prefer_site(&sides, NULL) && !demanding_field(&sides)
			       ? keep_local
			       : create(&sides);
	if (stored_is_terminating(&sides.twin))
		return (struct merge_outcome){.action = MERGE_KEEP, .must_wait = true};
	if (has_trait(&sides, KIND_NEVER_UPDATED))
		return keep;
	return request->before.size ? change(&sides) : take_over(&sides);
}

bool object_has_content(struct workspace *work, struct bytes delivered, struct bytes twin)
{
	struct stored_object ours, theirs;

	if (!stored_open(work, twin, &theirs))
		return false;
	open_as(work, delivered, theirs.object.uid, &ours);
	align(work, &ours, &theirs);
	return columns_have_same_content(&ours, &theirs);
}

bool object_is_modified(struct workspace *work, struct bytes key, struct bytes delivered,
			struct bytes twin, json_t *ret_fields)
{
	struct stored_object ours, theirs;

	if (!twin.size)
		return !object_kind_has(key, KIND_RUNS_ONCE); /* a finished Job may be cleaned up */
	if (object_kind_has(key, KIND_NEVER_UPDATED) || object_kind_has(key, KIND_SITE_EDITS_SPEC))
		return false;
	if (!stored_open(work, twin, &theirs))
		return true;
	open_as(work, delivered, theirs.object.uid, &ours);
	/* A merge still sees these entries, so that it saves them before it deletes them. */
	if (columns_are_placeholder(&ours)) {
		twin = stored_path_set(work, twin, "data", BYTES_LITERAL(""));
		reopen(work, &theirs, stored_path_set(work, twin, "binaryData", BYTES_LITERAL("")));
	}
	align(work, &ours, &theirs);
	return columns_are_modified(&ours, &theirs, ret_fields);
}
