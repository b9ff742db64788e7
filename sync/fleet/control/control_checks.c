/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/control/control_checks.h"

#include "sync/fleet/control/control_compatibility.h"
#include "sync/fleet/plan/site_checks.h"

#define SECRETS_MAX 20	  /* that are read to find out whether the site encrypts them */
#define SERVICES_MAX 2000 /* that are read to find addresses in use */

static struct range_result *read_resource(struct fleet_controller *controller,
					  struct workspace *work, const char *site,
					  const char *resource, int64_t limit)
{
	return control_read_twin(
		controller, work, site,
		(struct range_op){.key = bytes_of_string(resource), .limit = limit});
}

bool control_accepts_secrets(struct fleet_controller *controller, struct workspace *work,
			     const struct tracked_site *site, char ret_message[FLEET_MESSAGE_BYTES])
{
	const struct range_result *found;

	if (site->allows_unencrypted)
		return true;
	found = read_resource(controller, work, site->name, "secrets/", SECRETS_MAX);
	return found &&
	       site_check_encryption(found, site->has_held_at_hub, site->name, ret_message);
}

static bool writes_resource(const struct site_changes *changes, const char *resource)
{
	for (size_t i = 0; i < changes->count; i++)
		if (changes->list[i].after.size && key_starts_with(changes->list[i].key, resource))
			return true;
	return false;
}

static bool may_begin(struct fleet_controller *controller, struct workspace *work,
		      const struct tracked_site *site, const struct site_delivery *delivery,
		      char *message)
{
	const char *namespaces = json_string_value(site->namespaces);
	const struct range_result *found;

	if (namespaces && !site_check_namespaces(delivery->rules, namespaces, delivery->target,
						 delivery->site, message))
		return false;
	if (writes_resource(&delivery->changes, "secrets/") &&
	    !control_accepts_secrets(controller, work, site, message))
		return false;
	if (writes_resource(&delivery->changes, "services/specs/")) {
		found = read_resource(controller, work, delivery->site, "services/specs/",
				      SERVICES_MAX);
		if (!found ||
		    !site_check_addresses(found, delivery->base, delivery->target, message))
			return false;
	}
	return site_plan_check(work, delivery, message);
}

/* Compatibility comes last, so that a wait for its answers hides no other cause. */
bool control_check_site(struct fleet_controller *controller, struct workspace *work,
			struct site_slot *slot, const struct site_delivery *delivery, char *message)
{
	return (delivery->receipt.applying[0] ||
		may_begin(controller, work, slot->site, delivery, message)) &&
	       control_check_compatibility(controller, work, slot, delivery, message);
}
