/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/control/control_claims.h"

#include "sync/fleet/edit/stored_path.h"

#define RESOURCES "spec.resources"

static double requested_bytes(struct bytes claim)
{
	json_t *json = stored_json(claim);
	double bytes = stored_quantity(object_json_text(json, RESOURCES ".requests.storage"));

	json_decref(json);
	return bytes;
}

static bool is_expandable(struct fleet_controller *controller, struct workspace *work,
			  const struct site_delivery *delivery, struct bytes value)
{
	json_t *claim = stored_json(value), *class = NULL;
	struct bytes name = workspace_format(work, "storageclasses/%s",
					     object_json_text(claim, "spec.storageClassName"));
	const struct revision_object *delivered = revision_find(delivery->target, name);
	struct bytes key = site_twin_key(work, delivery->site, name);
	const struct kv *kv = control_get(controller, work, &key, 1, 0);
	bool is;

	if (kv)
		class = stored_json(delivered ? delivered->value : kv->value);
	is = object_json_is(claim, "status.phase", "Bound") &&
	     json_is_true(json_object_get(class, "allowVolumeExpansion"));
	json_decref(class);
	json_decref(claim);
	return is;
}

static bool needs_expansion(const struct site_change *change)
{
	return key_starts_with(change->key, "persistentvolumeclaims/") && change->old &&
	       change->new && change->twin.mod_revision &&
	       !change->is_foreign &&requested_bytes(change->after) >
		       requested_bytes(change->before) &&
	       requested_bytes(change->after) > requested_bytes(change->twin.value);
}

bool control_expand_claims(struct fleet_controller *controller, struct workspace *work,
			   struct site_delivery *delivery, char ret_message[FLEET_MESSAGE_BYTES])
{
	for (size_t i = 0; i < delivery->read_end; i++) {
		struct site_change *change = &delivery->changes.list[i];
		struct bytes twin = change->twin.value;

		if (!needs_expansion(change))
			continue;
		/* The first byte tells JSON from protobuf. */
		if (is_expandable(controller, work, delivery, twin) &&
		    twin.data[0] == change->after.data[0]) {
			change->expanded =
				stored_path_set(work, twin, RESOURCES,
						stored_path_get(work, change->after, RESOURCES));
		} else if (delivery->receipt.request != REQUEST_RESET) {
			message_set(ret_message,
				    "%.*s cannot be expanded at the site. It must be bound, and "
				    "its StorageClass must set allowVolumeExpansion. To keep its "
				    "size, run: kedge fleet reset %s --site %s",
				    BYTES_ARGS(change->key), delivery->placement, delivery->site);
			return false;
		}
	}
	return true;
}
