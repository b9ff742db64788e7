/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/control/control_classes.h"

#include "sync/fleet/objects/class_uses.h"

#define VOLUME_KEYS "persistentvolumes/"

static const struct {
	const char *name, *prefix;
} kinds[] = {
	[CLASS_STORAGE] = {"StorageClass", "storageclasses/"},
	[CLASS_INGRESS] = {"IngressClass", "ingressclasses/"},
	[CLASS_PRIORITY] = {"PriorityClass", "priorityclasses/"},
	[CLASS_RUNTIME] = {"RuntimeClass", "runtimeclasses/"},
};

static bool may_be_of_class(struct bytes value, const char *class)
{
	json_t *volume = stored_json(value);
	bool may = !volume || object_json_is(volume, "spec.storageClassName", class);

	json_decref(volume);
	return may;
}

/* A claim binds to an existing volume by the name of the class, which need not exist. */
static bool may_have_volume(struct site_lookup *lookup, const char *class)
{
	struct range_result volumes = lookup_read(lookup, BYTES_LITERAL(VOLUME_KEYS));
	const struct fleet_revision *target = lookup->delivery->destination;

	for (size_t i = 0; i < target->count; i++)
		if (key_starts_with(target->objects[i].key, VOLUME_KEYS) &&
		    may_be_of_class(target->objects[i].value, class))
			return true;
	for (size_t i = 0; i < volumes.kv_count; i++)
		if (may_be_of_class(volumes.kvs[i].value, class))
			return true;
	return volumes.more || !lookup_is_visible(lookup, BYTES_LITERAL(VOLUME_KEYS "any"));
}

static bool is_lacking(struct site_lookup *lookup, const struct class_use *use)
{
	const char *prefix = kinds[use->kind].prefix;
	struct bytes key = workspace_format(lookup->work, "%s%s", prefix, use->name);

	if (key_starts_with(key, "priorityclasses/system-") || !lookup_is_visible(lookup, key) ||
	    revision_find(lookup->delivery->destination, key) || lookup_object(lookup, key).size)
		return false;
	if (use->kind == CLASS_STORAGE)
		return !may_have_volume(lookup, use->name);
	/* Some ingress controllers work without IngressClasses.  Every cluster has
	 * PriorityClasses, so a twin without any is filtered. */
	return use->kind == CLASS_RUNTIME || lookup_read(lookup, bytes_of_string(prefix)).kv_count;
}

bool control_check_classes(struct site_lookup *lookup, const struct site_change *change,
			   char ret_message[FLEET_MESSAGE_BYTES])
{
	struct class_uses wanted = class_uses_of(lookup->work, change->key, change->after), present;

	if (!wanted.count)
		return true;
	present = class_uses_of(lookup->work, change->key, change->twin.value);
	for (size_t i = 0; i < wanted.count; i++) {
		const struct class_use *use = &wanted.list[i];

		if (class_uses_have(&present, use) || !is_lacking(lookup, use))
			continue;
		message_set(ret_message,
			    "%.*s names the %s %s in %s, but the site lacks that class. Deliver "
			    "the class, create it at the site, or name another one",
			    BYTES_ARGS(change->key), kinds[use->kind].name, use->name, use->field);
		return false;
	}
	return true;
}
