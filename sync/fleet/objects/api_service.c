/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/objects/api_service.h"

#include "sync/core/rules/api_carrier.h"

bool api_service_is_deliverable(struct bytes key, struct bytes value)
{
	json_t *object = slice_skip(&key, API_SERVICE_KEYS) ? stored_json_parse(value) : NULL;
	bool is_deliverable = api_carrier_accepts(key, object);

	json_decref(object);
	return is_deliverable;
}

struct bytes api_service_twin_key(struct workspace *work, struct bytes key)
{
	if (!slice_skip(&key, API_SERVICE_KEYS))
		return key;
	return WORKSPACE_JOIN(work, BYTES_LITERAL(API_CARRIER_KEYS), key);
}

struct bytes api_service_object_key(struct workspace *work, struct bytes twin_key)
{
	if (!slice_skip(&twin_key, API_CARRIER_KEYS))
		return twin_key;
	return WORKSPACE_JOIN(work, BYTES_LITERAL(API_SERVICE_KEYS), twin_key);
}

struct bytes api_service_rule_key(struct workspace *work, struct bytes key,
				  const struct stored_object *object)
{
	if (api_service_is_deliverable(key, object->value) &&
	    slice_is(stored_entry(work, object, "annotations", API_CARRIER_ANNOTATION), "true"))
		return api_service_twin_key(work, key);
	return key;
}
