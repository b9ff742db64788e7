/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/control/control_definitions.h"

#include "sync/fleet/objects/lost_fields.h"
#include "sync/fleet/objects/object_kind.h"
#include "sync/kube/upgrade_definition.h"

void definition_cache_fini(struct definition_cache *cache)
{
	json_decref(cache->at_site);
	json_decref(cache->at_fleet);
}

/* false: the object is not a custom resource, or the twin does not show its definition. */
static bool load(struct site_lookup *lookup, struct definition_cache *cache, struct bytes key)
{
	struct bytes group = slice_cut(&key, '/'), plural = slice_cut(&key, '/'), value;

	if (slice_until(group, '.').size == group.size || slice_is(group, "apiextensions.k8s.io") ||
	    slice_is(group, "apiregistration.k8s.io"))
		return false;
	key = workspace_format(lookup->work, KEYS_OF_DEFINITIONS "%.*s.%.*s", BYTES_ARGS(plural),
			       BYTES_ARGS(group));
	if (!key.size || !lookup_is_visible(lookup, key))
		return false;
	if (bytes_equal(key, cache->key))
		return true;
	definition_cache_fini(cache);
	value = lookup_object(lookup, key);
	*cache = (struct definition_cache){
		.key = key, .exists = value.size > 0, .at_site = stored_json(value)};
	return true;
}

static const char *name_of(const struct definition_cache *cache)
{
	return (const char *)cache->key.data + strlen(KEYS_OF_DEFINITIONS);
}

static const char *version_of(const json_t *resource)
{
	const char *slash = strchr(object_json_text(resource, "apiVersion"), '/');

	return slash ? slash + 1 : "";
}

static const json_t *find_version(const json_t *definition, const json_t *resource)
{
	const json_t *versions = object_json_at(definition, "spec.versions");

	for (size_t i = 0; i < json_array_size(versions); i++)
		if (object_json_is(json_array_get(versions, i), "name", version_of(resource)))
			return json_array_get(versions, i);
	return NULL;
}

bool control_check_definition(struct site_lookup *lookup, struct definition_cache *cache,
			      const struct site_change *change,
			      char ret_message[FLEET_MESSAGE_BYTES])
{
	json_t *resource;
	bool is_defined;

	if (!load(lookup, cache, change->key))
		return true;
	resource = stored_json(change->after);
	is_defined = cache->exists &&
		     !object_json_at(cache->at_site, "metadata.deletionTimestamp") &&
		     (!object_json_at(cache->at_site, "spec.versions") ||
		      find_version(cache->at_site, resource));
	if (!is_defined && slice_is(change->key, UPGRADE_KEY))
		message_set(ret_message, "The site does not allow upgrades from the hub. On each "
					 "of its machines, run: "
					 "kedge setup k3s --upgrades URL --upgrade-key FILE");
	else if (!is_defined)
		message_set(ret_message,
			    "%.*s needs version %s of the CustomResourceDefinition %s, which the "
			    "site lacks. Install the definition at the site, or label it at the "
			    "fleet with " PLACEMENT_LABEL "=%s",
			    BYTES_ARGS(change->key), version_of(resource), name_of(cache),
			    lookup->delivery->placement);
	json_decref(resource);
	return is_defined;
}

/* Definitions are stored as v1beta1, which has a schema that all versions share at the top. */
static const json_t *schema_of(const json_t *definition, const json_t *resource)
{
	const json_t *shared = object_json_at(definition, "spec.validation.openAPIV3Schema");

	if (json_is_true(object_json_at(definition, "spec.preserveUnknownFields")))
		return NULL;
	return shared ? shared
		      : object_json_at(find_version(definition, resource),
				       "schema.openAPIV3Schema");
}

static struct bytes find_pruned(struct site_lookup *lookup, struct definition_cache *cache,
				json_t *resource, const json_t *previous)
{
	struct field_pruning pruning = {resource, previous, schema_of(cache->at_site, resource),
					NULL};
	struct bytes field = lost_field_in_schema(lookup->work, &pruning);

	if (!field.size)
		return field;
	if (!cache->at_fleet) {
		struct bytes key = control_object_key(lookup->work, cache->key);
		const struct kv *kv = control_get(lookup->controller, lookup->work, &key, 1, 0);

		cache->at_fleet = kv ? stored_json(kv->value) : NULL;
	}
	pruning.fleet_schema = schema_of(cache->at_fleet, resource);
	return lost_field_in_schema(lookup->work, &pruning);
}

bool control_check_schema(struct site_lookup *lookup, struct definition_cache *cache,
			  const struct site_change *change, char ret_message[FLEET_MESSAGE_BYTES])
{
	json_t *resource, *previous;
	struct bytes field;

	if (!load(lookup, cache, change->key) || revision_find(lookup->target, cache->key))
		return true;
	resource = stored_json(change->after);
	previous = stored_json(change->before);
	field = find_pruned(lookup, cache, resource, previous);
	json_decref(previous);
	json_decref(resource);
	if (field.size)
		message_set(
			ret_message,
			"%.*s would lose the field %.*s, which the site's CustomResourceDefinition "
			"%s lacks. Upgrade the definition at the site, or remove the field",
			BYTES_ARGS(change->key), BYTES_ARGS(field), name_of(cache));
	return !field.size;
}
