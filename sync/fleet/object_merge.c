/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/object_merge.h"

#include "sync/fleet/column_merge.h"
#include "sync/fleet/object_kind.h"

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

/* Deleting the key of an object with finalizers would bypass them. */
static struct merge_outcome delete_object(const struct merge_sides *sides)
{
	int64_t generation = stored_generation(&sides->twin);
	struct stored_edit edit;

	if (!stored_column(&sides->twin, "metadata", "finalizers"))
		return (struct merge_outcome){.action = MERGE_DELETE};
	edit = stored_edit_copy(sides->work, &sides->twin);
	stored_edit_set_deleted(&edit, sides->request->now_ms);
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
	struct merge_outcome outcome = delete_object(sides);

	if (outcome.action == MERGE_DELETE)
		outcome = create(sides);
	else
		outcome.must_wait = true;
	outcome.replaces_local = is_modified(sides);
	return outcome;
}

static struct merge_outcome update(const struct merge_sides *sides, bool is_reset)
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

/* Whether the twin's object has another cluster IP or selector, which no update may change. */
static bool differs_immutably(const struct merge_sides *sides, const struct stored_object *ours)
{
	const char *path = object_kind_of(sides->request->key)->immutable;
	json_t *a, *b;
	bool differs;

	if (!path || columns_have_same_content(ours, &sides->twin))
		return false;
	a = stored_json(ours->value);
	b = stored_json(sides->twin.value);
	differs = object_json_at(a, path) && object_json_at(b, path) &&
		  !json_equal(object_json_at(a, path), object_json_at(b, path));
	json_decref(a);
	json_decref(b);
	return differs;
}

/* The site has an object that the applied revision does not have. */
static struct merge_outcome take_over(const struct merge_sides *sides)
{
	const struct merge_request *request = sides->request;

	if (key_starts_with(request->key, "namespaces/") ||
	    columns_have_same_content(&sides->after, &sides->twin))
		return update(sides, request->is_reset);
	if (!request->replaces_existing && !request->is_reset)
		return (struct merge_outcome){
			.action = MERGE_BLOCK,
			.reason = "already exists at the site with other content. Delete it there, "
				  "or set spec.existing to Replace in the Placement",
		};
	if (has_trait(sides, KIND_NEVER_DELETED))
		return update(sides, true);
	/* After a restore of the hub, a reset meets objects that were delivered before. */
	if (request->is_reset && !has_trait(sides, KIND_RUNS_ONCE) &&
	    !differs_immutably(sides, &sides->after))
		return update(sides, true);
	return recreate(sides);
}

static bool needs_new_object(const struct merge_sides *sides, bool has_new_uid)
{
	bool changes = !columns_have_same_content(&sides->before, &sides->after);

	if (has_trait(sides, KIND_NEVER_DELETED))
		return false;
	if (has_new_uid && (changes || has_trait(sides, KIND_RUNS_ONCE)))
		return true;
	if (changes && has_trait(sides, KIND_SITE_EDITS_SPEC))
		return true;
	return (changes || sides->request->is_reset) && differs_immutably(sides, &sides->before);
}

struct merge_outcome object_merge(struct workspace *work, const struct merge_request *request)
{
	struct merge_sides sides = {.work = work, .request = request};
	struct bytes old_uid, new_uid;

	if (request->twin.size)
		stored_open(work, request->twin, &sides.twin);
	old_uid = open_as(work, request->before, sides.twin.object.uid, &sides.before);
	new_uid = open_as(work, request->after, sides.twin.object.uid, &sides.after);
	if (!request->after.size)
		return prune(&sides);
	if (!request->twin.size)
		return request->before.size && !has_trait(&sides, KIND_NEVER_UPDATED) &&
				       !has_trait(&sides, KIND_RUNS_ONCE) &&
				       columns_prefer_site(&sides, NULL)
			       ? keep_local
			       : create(&sides);
	if (stored_is_terminating(&sides.twin))
		return (struct merge_outcome){.action = MERGE_KEEP, .must_wait = true};
	if (has_trait(&sides, KIND_NEVER_UPDATED))
		return keep;
	if (!request->before.size)
		return take_over(&sides);
	if (!needs_new_object(&sides, !bytes_equal(old_uid, new_uid)))
		return update(&sides,
			      request->is_reset && !has_trait(&sides, KIND_SITE_EDITS_SPEC));
	return is_modified(&sides) && columns_prefer_site(&sides, NULL) ? keep_local
									: recreate(&sides);
}

bool object_has_content(struct workspace *work, struct bytes delivered, struct bytes twin)
{
	struct stored_object ours, theirs;

	if (!stored_open(work, twin, &theirs))
		return false;
	open_as(work, delivered, theirs.object.uid, &ours);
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
	return columns_are_modified(&ours, &theirs, ret_fields);
}
