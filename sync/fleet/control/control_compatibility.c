/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/control/control_compatibility.h"

#include "sync/fleet/control/control_classes.h"
#include "sync/fleet/control/control_definitions.h"
#include "sync/fleet/control/control_rollback.h"
#include "sync/fleet/edit/service_address.h"
#include "sync/fleet/objects/object_kind.h"
#include "sync/fleet/plan/site_checks.h"
#include "sync/kube/object.h"
#include "sync/kube/service_ranges.h"

#define NODES_MAX 20	     /* that are read to find the site's version */
#define REPORT_WAIT_MS 10000 /* for the ranges of a site that has just connected */

struct compatibility_check {
	struct site_lookup lookup;
	struct definition_cache definitions;
	struct site_slot *slot;
	int minor; /* of the site's Kubernetes; 0: unknown */
	bool must_wait;
	char message[FLEET_MESSAGE_BYTES];
};

/* --- Service ranges --------------------------------------------------------------------------- */

static bool awaits_report(const struct tracked_site *site, int64_t now_ms)
{
	const char *since = json_string_value(site->unreported_since);
	char earliest[KUBE_TIME_BYTES], latest[KUBE_TIME_BYTES];

	if (!since)
		return false;
	kube_time(now_ms - REPORT_WAIT_MS, earliest);
	kube_time(now_ms + REPORT_WAIT_MS, latest);
	return strcmp(since, earliest) > 0 && strcmp(since, latest) < 0;
}

static bool has_address(struct workspace *work, struct bytes service, const char *address)
{
	struct service_addresses addresses = service_addresses_of(work, service);

	for (size_t i = 0; i < addresses.count; i++)
		if (!strcmp(addresses.list[i].text, address))
			return true;
	return false;
}

static bool check_ranges(struct compatibility_check *check, const struct site_change *change)
{
	const char *reported = json_string_value(check->slot->site->service_ranges);
	struct workspace *work = check->lookup.work;
	struct service_addresses addresses;
	struct service_ranges ranges;

	if (!key_starts_with(change->key, "services/specs/"))
		return true;
	if (!reported) {
		check->must_wait |=
			awaits_report(check->slot->site, check->lookup.delivery->now_ms);
		return true;
	}
	ranges = service_ranges_parse(bytes_of_string(reported));
	addresses = service_addresses_of(work, change->after);
	for (size_t i = 0; i < addresses.count; i++) {
		const char *address = addresses.list[i].text;

		if (service_address_is_port(address) || !service_ranges_exclude(&ranges, address) ||
		    has_address(work, change->twin.value, address) ||
		    (change->twin.mod_revision && has_address(work, change->before, address)))
			continue;
		message_set(check->message,
			    "%.*s has the address %s in spec.clusterIPs, which is outside the "
			    "site's Service ranges (%s). Add a ServiceCIDR at the site, or correct "
			    "--service-cluster-ip-range of kedge fleet serve and create the "
			    "Service again",
			    BYTES_ARGS(change->key), address, ranges.text);
		return false;
	}
	return true;
}

/* --- the Kubernetes version ------------------------------------------------------------------- */

static bool check_version(struct compatibility_check *check)
{
	const struct range_op range = {.key = BYTES_LITERAL("minions/"), .limit = NODES_MAX};
	struct site_lookup *lookup = &check->lookup;
	int fleet_minor = lookup->controller->config.kubernetes_minor;
	const struct range_result *nodes;

	if (!fleet_minor || !lookup->target->count || lookup->delivery->receipt.applying[0])
		return true;
	nodes = control_read_twin(lookup->controller, lookup->work, lookup->delivery->site, range);
	check->minor = nodes ? site_minor_version(nodes) : 0;
	return site_check_version(check->minor, fleet_minor, check->message);
}

/* Plain data and custom resources have no feature gates.  A dry run of a large definition can
 * take longer than a request may. */
static bool needs_dry_run(struct bytes key)
{
	struct bytes resource = slice_until(key, '/');

	return !object_kind_has(key, KIND_NO_STATUS | KIND_OWN_STATUS) &&
	       slice_until(resource, '.').size == resource.size;
}

/* Whether the site already has a version of the object for which the dry run finds the same. */
static enum fleet_validity excuse_by_use(const struct fleet_store *store,
					 const struct site_change *change, const char *problem)
{
	char earlier[FLEET_MESSAGE_BYTES];
	enum fleet_validity validity;

	if (!change->old || !change->twin.mod_revision)
		return FLEET_INVALID;
	validity = store->supports(store->context, change->key, change->old->value, earlier);
	if (validity == FLEET_VALIDITY_UNKNOWN)
		return validity;
	return validity == FLEET_INVALID && !strcmp(earlier, problem) ? FLEET_VALID : FLEET_INVALID;
}

/* The fleet API server may have stored the object while it ran as a newer version.  Its answer
 * is certain for a site of its present version, and a precaution for a site between the two.
 * The object is sent without the site's values, so that all sites share one answer. */
static bool check_support(struct compatibility_check *check, const struct site_change *change)
{
	const struct fleet_config *config = &check->lookup.controller->config;
	const struct fleet_store *store = config->store;
	bool is_newer = check->minor > config->kubernetes_minor;
	char problem[FLEET_MESSAGE_BYTES];
	enum fleet_validity validity;

	if (!check->minor || !needs_dry_run(change->key))
		return true;
	check->slot->is_unvalidated |= !store->supports;
	if (!store->supports || (is_newer && check->minor >= config->binary_minor))
		return true;
	validity = store->supports(store->context, change->key, change->new->value, problem);
	if (validity == FLEET_INVALID && is_newer)
		validity = excuse_by_use(store, change, problem);
	check->must_wait |= validity == FLEET_VALIDITY_UNKNOWN;
	if (validity != FLEET_INVALID)
		return true;
	if (is_newer)
		message_set(check->message,
			    "%.*s may not suit the site's Kubernetes 1.%d, because 1.%d %s. "
			    "Upgrade the site to 1.%d, or change the object. If all selected sites "
			    "support it, annotate it with " SKIP_CHECKS_ANNOTATION "=true",
			    BYTES_ARGS(change->key), check->minor, config->kubernetes_minor,
			    problem, config->binary_minor);
	else
		message_set(check->message,
			    "%.*s does not suit the site's Kubernetes 1.%d, which %s. Upgrade the "
			    "site, or change the object",
			    BYTES_ARGS(change->key), check->minor, problem);
	return false;
}

/* --- all changes ------------------------------------------------------------------------------ */

static bool is_exempt(struct workspace *work, const struct site_change *change)
{
	struct bytes value = change->after;
	struct stored_object object;

	if (change->twin.mod_revision && (object_kind_has(change->key, KIND_NEVER_UPDATED) ||
					  bytes_equal(change->before, value)))
		return true;
	return memmem(value.data, value.size, SKIP_CHECKS_ANNOTATION,
		      strlen(SKIP_CHECKS_ANNOTATION)) &&
	       stored_open(work, value, &object) &&
	       slice_is(stored_entry(work, &object, "annotations", SKIP_CHECKS_ANNOTATION), "true");
}

static bool check_change(struct compatibility_check *check, const struct site_change *change)
{
	struct site_lookup *lookup = &check->lookup;

	if (change->kind != CHANGE_OBJECT || change->is_foreign || !change->after.size)
		return true;
	if (!control_check_definition(lookup, &check->definitions, change, check->message))
		return false;
	/* A rollback returns to objects with which the site was ready. */
	if (lookup->delivery->receipt.applying[0] || control_must_roll_back(check->slot) ||
	    is_exempt(lookup->work, change))
		return true;
	/* A change that the hub holds may be the missing class, or a newer schema. */
	if (!check->slot->site->has_held_at_hub &&
	    (!control_check_schema(lookup, &check->definitions, change, check->message) ||
	     !control_check_classes(lookup, change, check->message)))
		return false;
	return check_ranges(check, change) && check_support(check, change);
}

bool control_check_compatibility(struct fleet_controller *controller, struct workspace *work,
				 struct site_slot *slot, const struct site_delivery *delivery,
				 char *message)
{
	struct compatibility_check check = {
		.lookup = {controller, work, .target = delivery->target, .delivery = delivery},
		.slot = slot,
	};
	size_t at = delivery->receipt.applying[0] ? (size_t)delivery->receipt.progress : 0;
	bool passes = check_version(&check);

	/* A partial twin proves nothing, and gets no delivery. */
	for (; passes && at < delivery->read_end && !slot->site->has_partial_twin; at++)
		passes = check_change(&check, &delivery->changes.list[at]);
	definition_cache_fini(&check.definitions);
	if (controller->has_failed || work->failed)
		return false;
	if (passes && !check.must_wait)
		return true;
	slot->is_incompatible = !passes;
	message_set(message, "%s%s", check.message,
		    !passes && delivery->target != delivery->destination &&
				    delivery->receipt.sequence
			    ? ". The site must run a missed Helm hook with the objects of that "
			      "time, so a later correction may not help"
			    : "");
	return false;
}
