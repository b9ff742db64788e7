/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/gate/ancestors.h"

#include "shim/base/grow.h"
#include "shim/base/slice.h"
#include "sync/core/engine/gate/gate.h"
#include "sync/core/engine/gate/held_index.h"
#include "sync/core/ledger/definition.h"

enum err ancestors_init(struct ancestors *ancestors, struct engine *engine)
{
	struct bytes from = rules_registry(engine->config.ledger.rules);
	size_t capacity = 0;

	*ancestors = (struct ancestors){.engine = engine};
	arena_init(&ancestors->names, KEY_ARENA_BYTES);
	arena_init(&ancestors->results, KEY_ARENA_BYTES);
	arena_init(&ancestors->scratch, KEY_ARENA_BYTES);
	for (;;) {
		struct rules_subject subject;
		bool found;
		enum err e = gate_next_resource(engine, &from, &ancestors->names, &subject, &found);

		if (e || !found)
			return e;
		if (ancestors->resource_count == capacity &&
		    !grow_in_arena(&ancestors->names, &ancestors->resources, &capacity, 64,
				   sizeof(struct bytes)))
			return fault(ERR_NOMEM, "%zu resources", capacity);
		ancestors->resources[ancestors->resource_count++] = subject.key.resource;
	}
}

void ancestors_fini(struct ancestors *ancestors)
{
	arena_fini(&ancestors->names);
	arena_fini(&ancestors->results);
	arena_fini(&ancestors->scratch);
}

static enum err read_object(struct ancestors *ancestors, struct bytes resource,
			    struct bytes namespace, struct bytes name, struct lifecycle *ret_object)
{
	const struct bytes parts[] = {
		rules_registry(ancestors->engine->config.ledger.rules),
		resource,
		BYTES_LITERAL("/"),
		namespace,
		bytes_of("/", namespace.size > 0),
		name,
	};
	struct arena *scratch = &ancestors->scratch;
	struct apply_row row;
	struct bytes key;
	enum err e;

	arena_reset(scratch);
	if (!slice_join(scratch, parts, 6, &key))
		return fault(ERR_NOMEM, "the key of an owner");
	e = gate_read_row(ancestors->engine, key, scratch, &row);
	return e || !row.live ? e : lifecycle_read(row.kv.value, scratch, ret_object);
}

static enum err add_owner(struct ancestors *ancestors, const struct object_reference *owner)
{
	if (ancestors->count == ANCESTORS_MAX ||
	    owner->namespace.size + owner->name.size + owner->uid.size > SPACE_NAME_BYTES)
		return ERR_OK;
	for (size_t i = 0; i < ancestors->count; i++)
		if (bytes_equal(ancestors->list[i].uid, owner->uid))
			return ERR_OK;
	return lifecycle_keep_reference(owner, &ancestors->results,
					&ancestors->list[ancestors->count++]);
}

/* The deletion of a CustomResourceDefinition deletes its objects, as if it owned them. */
static enum err add_definition(struct ancestors *ancestors, struct bytes resource)
{
	const struct rules_key parts = {.resource = resource};
	struct arena *scratch = &ancestors->scratch;
	struct lifecycle definition = {0};
	struct apply_row row;
	struct bytes key;
	enum err e = definition_key(ancestors->engine->config.ledger.rules, &parts, scratch, &key);

	if (e || !key.size)
		return e;
	e = gate_read_row(ancestors->engine, key, scratch, &row);
	if (!e && row.live)
		e = lifecycle_read(row.kv.value, scratch, &definition);
	if (e || !definition.uid.size)
		return e;
	return add_owner(ancestors, &(struct object_reference){.name = definition.name,
							       .uid = definition.uid});
}

static enum err add_found(struct ancestors *ancestors, const struct lifecycle *object,
			  struct bytes resource)
{
	enum err e = ERR_OK;

	ancestors->has_deletion |= object->is_terminating;
	for (size_t i = 0; !e && i < object->owner_count; i++)
		e = add_owner(ancestors, &object->owners[i]);
	return e ? e : add_definition(ancestors, resource);
}

static enum err add_owners_of_held(struct ancestors *ancestors, struct bytes uid)
{
	struct engine *engine = ancestors->engine;
	const struct held_index *index = engine->held_index;
	const struct held_effect *creation =
		index ? held_index_next(index, effect_of_creation(uid), NULL) : NULL;
	struct lifecycle object;
	struct shown values[2];
	enum err e;

	if (!creation || creation->has_lost) {
		ancestors->has_deletion = true;
		return ERR_OK;
	}
	arena_reset(&ancestors->scratch);
	e = held_values_read(engine, creation->key, &ancestors->scratch, values);
	if (!e)
		e = lifecycle_read(values[1].value, &ancestors->scratch, &object);
	return e ? e
		 : add_found(ancestors, &object,
			     scope_key(engine->stamper->scope, creation->key).resource);
}

/* Each resource is tried with the namespace, and then without it. */
static enum err add_owners_of(struct ancestors *ancestors, const struct object_reference *wanted)
{
	for (size_t i = 0; wanted->uid.size && i < 2 * ancestors->resource_count; i++) {
		struct bytes resource = ancestors->resources[i / 2];
		struct bytes namespace = i % 2 ? bytes_of(NULL, 0) : wanted->namespace;
		struct lifecycle object = {0};
		enum err e = read_object(ancestors, resource, namespace, wanted->name, &object);

		if (!e && !bytes_equal(object.uid, wanted->uid))
			continue;
		memmove(ancestors->resources + 1, ancestors->resources, i / 2 * sizeof(resource));
		ancestors->resources[0] = resource;
		return e ? e : add_found(ancestors, &object, resource);
	}
	return add_owners_of_held(ancestors, wanted->uid);
}

enum err ancestors_find(struct ancestors *ancestors, const struct object_reference *object)
{
	enum err e = ERR_OK;

	if (ancestors->count && bytes_equal(ancestors->list[0].uid, object->uid))
		return ERR_OK;
	arena_reset(&ancestors->results);
	ancestors->list[0] = *object;
	ancestors->count = 1;
	ancestors->has_deletion = false;
	for (size_t i = 0; !e && i < ancestors->count; i++)
		e = add_owners_of(ancestors, &ancestors->list[i]);
	return e;
}

enum err ancestors_find_namespace(struct ancestors *ancestors, struct bytes name,
				  struct lifecycle *ret_namespace)
{
	*ret_namespace = (struct lifecycle){0};
	return read_object(ancestors, BYTES_LITERAL("namespaces"), bytes_of(NULL, 0), name,
			   ret_namespace);
}

enum err ancestors_is_garbage(struct engine *engine, struct shown value, struct arena *arena,
			      bool *ret_is)
{
	struct lifecycle object = {0}, namespace = {0};
	struct ancestors ancestors;
	enum err e = ancestors_init(&ancestors, engine);

	if (!e && value.present)
		e = lifecycle_read(value.value, arena, &object);
	*ret_is = object.owner_count > 0;
	for (size_t i = 0; !e && *ret_is && i < object.owner_count; i++) {
		e = ancestors_find(&ancestors, &object.owners[i]);
		*ret_is = ancestors.has_deletion;
	}
	if (!e && object.claim.uid.size && !object.is_retained) {
		e = ancestors_find(&ancestors, &object.claim);
		if (!e)
			e = ancestors_find_namespace(&ancestors, object.claim.namespace,
						     &namespace);
		*ret_is |= ancestors.has_deletion || namespace.is_terminating;
	}
	ancestors_fini(&ancestors);
	return e;
}
