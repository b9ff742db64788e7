/* SPDX-License-Identifier: Apache-2.0 */
/* control_deletions.c - finishes deletions at the fleet apiserver, which has no controllers that
 * would empty a namespace or remove finalizers.  This changes nothing at any site. */
#include "sync/fleet/control/control.h"

#include "sync/fleet/control/control_removals.h"
#include "sync/fleet/objects/object_kind.h"

static bool is_namespace(struct bytes key)
{
	return key_starts_with(key, "namespaces/");
}

static const struct live_object *terminating_namespace_of(struct fleet_controller *controller,
							  struct workspace *work, struct bytes key)
{
	const struct live_object *namespace =
		control_find_object(controller, WORKSPACE_JOIN(work, BYTES_LITERAL("namespaces/"),
							       object_key_namespace(key)));

	return namespace && namespace->member.is_terminating ? namespace : NULL;
}

/* A finalizer of a delivered object is meant for a controller at the sites.  Other objects may
 * belong to a controller that uses the fleet apiserver, such as Flux. */
static bool is_ours_to_finish(const struct fleet_controller *controller,
			      const struct live_object *object)
{
	const struct fleet_member *member = &object->member;

	return member->is_terminating && !key_starts_with(object->key, "apiextensions.k8s.io/") &&
	       (!member->has_custom_finalizer ||
		control_find_placement(controller, bytes_of_string(member->placement)));
}

static size_t plan_deletions(struct fleet_controller *controller, struct workspace *work,
			     bool namespaces, struct fleet_commit commits[CONTROL_BATCH])
{
	size_t count = 0;

	CONTROL_EACH(&controller->objects, struct live_object, object)
	{
		const struct live_object *namespace;
		struct txn_draft draft = {.work = work};
		struct bytes key;

		if (is_namespace(object->key) != namespaces || count == CONTROL_BATCH)
			continue;
		namespace = terminating_namespace_of(controller, work, object->key);
		if (!namespace && !is_ours_to_finish(controller, object))
			continue;
		key = control_object_key(work, object->key);
		txn_draft_require(&draft, key, object->mod_revision);
		if (namespace && namespace != object)
			txn_draft_require(&draft, control_object_key(work, namespace->key),
					  namespace->mod_revision);
		if (object->member.is_orphaning)
			control_record_orphaning(controller, object, &draft);
		txn_draft_delete(&draft, key);
		commits[count++] = txn_draft_finish(&draft);
	}
	return count;
}

void control_finish_deletions(struct fleet_controller *controller)
{
	struct fleet_commit commits[CONTROL_BATCH];
	struct workspace work;
	size_t count;

	if (!controller->has_terminating || controller->has_failed ||
	    !control_is_due(controller, controller->next_deletions_ms))
		return;
	workspace_init(&work);
	count = plan_deletions(controller, &work, false, commits);
	if (!count)
		count = plan_deletions(controller, &work, true, commits);
	controller->has_terminating = count > 0;
	control_commit(controller, &work, commits, count);
	for (size_t i = 0; i < count && !work.failed; i++) {
		if (commits[i].result == FLEET_FAILED)
			controller->next_deletions_ms = controller->now_ms + CONTROL_RETRY_MS;
		for (size_t j = 0; j < commits[i].txn.condition_count; j++)
			fleet_controller_notify(controller, commits[i].txn.conditions[j].key);
	}
	workspace_fini(&work);
}
