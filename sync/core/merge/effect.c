/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/merge/effect.h"

#include "shim/base/slice.h"
#include "sync/core/reconcile/digest.h"

#include <endian.h>
#include <stdlib.h>

#define LOST UINT64_C(1) /* The effect is the loss of the property. */

enum object_property {
	EXISTS,	    /* The object has this UID. */
	INTACT,	    /* The object has this UID, and is not terminating. */
	DEPENDS_ON, /* Kubernetes deletes the object when the object with this UID is gone. */
	VOLUME_OF,  /* The object is the volume of the claim with this UID. */
};

struct object_version {
	struct lifecycle fields;
	struct effects properties;
};

/* --- sets of effects -------------------------------------------------------------------------- */

static uint64_t digest(const struct bytes *parts, size_t count)
{
	uint64_t number;

	digest_of(parts, count, sizeof(number), (uint8_t *)&number);
	return le64toh(number) & ~(LOST | EFFECT_STRICT);
}

uint64_t effect_of_name(uint64_t qualifier, struct bytes name)
{
	qualifier = htole64(qualifier);
	return digest((struct bytes[]){bytes_of(&qualifier, sizeof(qualifier)), name}, 2);
}

static int compare_effects(const void *left, const void *right)
{
	const uint64_t *a = left, *b = right;

	return (*a > *b) - (*a < *b);
}

bool effects_has(const struct effects *effects, uint64_t effect)
{
	return effects->count &&
	       bsearch(&effect, effects->list, effects->count, sizeof(effect), compare_effects);
}

static bool reserve(struct effects *effects, size_t count, struct arena *arena)
{
	*effects = (struct effects){arena_calloc(arena, count, sizeof(*effects->list)), 0};
	return effects->list != NULL;
}

static void add(struct effects *effects, uint64_t effect)
{
	effects->list[effects->count++] = effect;
}

static void sort(struct effects *effects)
{
	qsort(effects->list, effects->count, sizeof(*effects->list), compare_effects);
}

enum err effects_append(struct effects *effects, struct effects more, struct arena *arena)
{
	const struct effects old = *effects;

	if (!reserve(effects, old.count + more.count + 1, arena))
		return fault(ERR_NOMEM, "the effects of a change");
	for (size_t i = 0; i < old.count; i++)
		add(effects, old.list[i]);
	for (size_t i = 0; i < more.count; i++)
		add(effects, more.list[i]);
	return ERR_OK;
}

enum err effects_keep(struct change_effects *change, struct arena *arena)
{
	enum err e = effects_append(&change->provides, (struct effects){0}, arena);

	return e ? e : effects_append(&change->needs, (struct effects){0}, arena);
}

/* --- the properties of one value -------------------------------------------------------------- */

static uint64_t property(enum object_property kind, struct bytes uid)
{
	return effect_of_name(kind, uid) |
	       (kind == EXISTS || kind == DEPENDS_ON ? EFFECT_STRICT : 0);
}

/* The StatefulSet controller names a claim TEMPLATE-SET-ORDINAL. */
static uint64_t property_of_template(const struct lifecycle *set, struct bytes template)
{
	const struct bytes dash = BYTES_LITERAL("-");

	return digest((struct bytes[]){set->namespace, BYTES_LITERAL("/"), template, dash,
				       set->name, dash},
		      6);
}

static uint64_t property_of_claim(const struct lifecycle *claim)
{
	struct bytes stem = claim->name;

	while (stem.size && stem.data[stem.size - 1] >= '0' && stem.data[stem.size - 1] <= '9')
		stem.size--;
	return digest((struct bytes[]){claim->namespace, BYTES_LITERAL("/"), stem}, 3);
}

static bool may_be_principal(const struct lifecycle *object)
{
	return slice_is(object->kind, "ServiceAccount") || slice_is(object->kind, "Service");
}

static uint64_t property_of_principal(struct bytes kind, struct bytes namespace, struct bytes name)
{
	const struct bytes slash = BYTES_LITERAL("/");

	return digest((struct bytes[]){kind, slash, namespace, slash, name}, 5) | EFFECT_STRICT;
}

static enum err read_fields(struct shown shown, struct arena *arena, struct lifecycle *ret_fields)
{
	return lifecycle_read(shown.present ? shown.value : bytes_of(NULL, 0), arena, ret_fields);
}

static enum err read_version(struct shown shown, struct arena *arena,
			     struct object_version *version)
{
	const struct lifecycle *fields = &version->fields;
	struct effects *properties = &version->properties;
	enum err e = read_fields(shown, arena, &version->fields);

	if (e || !fields->uid.size)
		return e;
	if (!reserve(properties, fields->owner_count + 5, arena))
		return fault(ERR_NOMEM, "%zu owners", fields->owner_count);
	add(properties, property(EXISTS, fields->uid));
	if (!fields->is_terminating)
		add(properties, property(INTACT, fields->uid));
	if (fields->is_claim)
		add(properties, property_of_claim(fields));
	if (may_be_principal(fields))
		add(properties,
		    property_of_principal(fields->kind, fields->namespace, fields->name));
	if (fields->claim.uid.size)
		add(properties, property(VOLUME_OF, fields->claim.uid));
	if (fields->claim.uid.size && !fields->is_retained)
		add(properties, property(DEPENDS_ON, fields->claim.uid));
	for (size_t i = 0; i < fields->owner_count; i++)
		add(properties, property(DEPENDS_ON, fields->owners[i].uid));
	sort(properties);
	return ERR_OK;
}

static bool has(const struct object_version *version, enum object_property kind, struct bytes uid)
{
	return uid.size && effects_has(&version->properties, property(kind, uid));
}

enum err effect_is_visible(uint64_t effect, struct shown value, struct arena *arena, bool *ret_is)
{
	struct object_version version = {0};
	enum err e = read_version(value, arena, &version);

	if (!e)
		*ret_is = effects_has(&version.properties, effect & ~LOST) == !(effect & LOST);
	return e;
}

/* --- protections ------------------------------------------------------------------------------ */

uint64_t effect_of_creation(struct bytes uid)
{
	return property(EXISTS, uid);
}

uint64_t effect_needed_to_delete(struct bytes uid)
{
	return property(DEPENDS_ON, uid) | LOST;
}

/* Returns the effect that is the gain of the first new owner, or 0. */
static uint64_t find_new_owner(const struct object_version *before, const struct lifecycle *after)
{
	for (size_t i = 0; i < after->owner_count; i++)
		if (!has(before, DEPENDS_ON, after->owners[i].uid))
			return property(DEPENDS_ON, after->owners[i].uid);
	return 0;
}

/* The data of a retained volume outlives the object, so a terminating volume is protected too. */
static enum err list_protections(const struct object_version *before,
				 const struct object_version *after, struct arena *arena,
				 struct protections *found)
{
	const struct lifecycle *old = &before->fields;
	uint64_t new_owner = find_new_owner(before, &after->fields);

	found->count = 0;
	found->list = arena_calloc(arena, old->owner_count + 1, sizeof(*found->list));
	if (!found->list)
		return fault(ERR_NOMEM, "%zu owners", old->owner_count);
	for (size_t i = 0; i <= old->owner_count; i++) {
		bool is_claim = i == old->owner_count;
		struct object_reference owner = is_claim ? old->claim : old->owners[i];

		if (!has(before, DEPENDS_ON, owner.uid) ||
		    !has(after, is_claim ? EXISTS : INTACT, old->uid))
			continue;
		if (!has(after, DEPENDS_ON, owner.uid))
			found->list[found->count++] = (struct protection){
				owner, effect_needed_to_delete(owner.uid), is_claim};
		else if (new_owner && !is_claim)
			found->list[found->count++] = (struct protection){owner, new_owner, false};
	}
	return ERR_OK;
}

enum err effect_find_protections(struct shown before, struct shown after, struct arena *arena,
				 struct protections *ret_protections)
{
	struct object_version old = {0}, new = {0};
	enum err e = read_version(before, arena, &old);

	*ret_protections = (struct protections){0};
	if (e || (!old.fields.owner_count && !old.fields.claim.uid.size))
		return e;
	e = read_version(after, arena, &new);
	return e ? e : list_protections(&old, &new, arena, ret_protections);
}

/* --- changes ---------------------------------------------------------------------------------- */

enum err effect_find_deletion(struct shown before, struct shown after, struct arena *arena,
			      enum deletion_step *ret_step)
{
	struct lifecycle old = {0}, new = {0};
	enum err e = read_fields(before, arena, &old);

	if (!e && before.present)
		e = read_fields(after, arena, &new);
	if (e)
		return e;
	if (before.present && !after.present)
		*ret_step = old.is_terminating ? DELETION_COMPLETES : DELETION_BEGINS;
	else if (new.is_terminating)
		*ret_step = old.is_terminating ? DELETION_NONE : DELETION_BEGINS;
	else
		*ret_step = bytes_equal(old.uid, new.uid) ? DELETION_NONE : DELETION_REPLACES;
	return ERR_OK;
}

/* An object that stops terminating, as after a rejection, counts as created. */
static void add_gains(const struct object_version *before, const struct object_version *after,
		      struct change_effects *change)
{
	const struct lifecycle *new = &after->fields;
	bool is_created = !has(before, new->is_terminating ? EXISTS : INTACT, new->uid);

	if (is_created)
		add(&change->provides, property(EXISTS, new->uid));
	if (is_created && may_be_principal(new))
		add(&change->provides, property_of_principal(new->kind, new->namespace, new->name));
	if (is_created && new->principal.name.size)
		add(&change->needs, property_of_principal(new->principal.kind, new->namespace,
							  new->principal.name));
	if (is_created && new->is_claim) {
		add(&change->provides, property_of_claim(new));
		add(&change->needs, property(VOLUME_OF, new->uid));
	}
	if (new->claim.uid.size && (is_created || !has(before, VOLUME_OF, new->claim.uid))) {
		add(&change->provides, property(VOLUME_OF, new->claim.uid));
		add(&change->needs, property(EXISTS, new->claim.uid));
	}
	if (has(after, DEPENDS_ON, new->claim.uid) && !has(before, DEPENDS_ON, new->claim.uid))
		add(&change->needs, property(EXISTS, new->claim.uid));
	/* A provisioner deletes a volume whose status says Released, without reading the claim. */
	if (new->claim.uid.size && !new->is_retained)
		add(&change->needs, property(INTACT, new->claim.uid) | LOST);
	for (size_t i = 0; i < new->owner_count; i++)
		if (is_created || !has(before, DEPENDS_ON, new->owners[i].uid))
			add(&change->needs, property(EXISTS, new->owners[i].uid));
	for (size_t i = 0; !new->is_terminating &&i < new->template_count; i++)
		add(&change->needs, property_of_template(new, new->templates[i]));
}

static void add_losses(const struct object_version *before, const struct object_version *after,
		       struct change_effects *change)
{
	const struct lifecycle *old = &before->fields;
	bool is_deleted = !has(after, old->is_terminating ? EXISTS : INTACT, old->uid);

	if (is_deleted)
		add(&change->needs, effect_needed_to_delete(old->uid));
	if (is_deleted && !old->is_terminating)
		add(&change->provides, property(INTACT, old->uid) | LOST);
	for (size_t i = 0; i <= old->owner_count; i++) {
		struct bytes uid = i < old->owner_count ? old->owners[i].uid : old->claim.uid;

		if (is_deleted && uid.size)
			add(&change->needs, property(INTACT, uid) | LOST);
	}
}

enum err effects_of_change(struct shown before, struct shown after, struct arena *arena,
			   struct change_effects *ret_change)
{
	struct object_version old = {0}, new = {0};
	struct protections protections;
	struct change_effects change;
	size_t count;
	enum err e = read_version(before, arena, &old);

	if (!e)
		e = read_version(after, arena, &new);
	if (!e)
		e = list_protections(&old, &new, arena, &protections);
	if (e)
		return e;
	count = old.fields.owner_count + new.fields.owner_count + new.fields.template_count + 6;
	if (!reserve(&change.provides, count, arena) || !reserve(&change.needs, count, arena))
		return fault(ERR_NOMEM, "the effects of a change");
	if (new.fields.uid.size)
		add_gains(&old, &new, &change);
	/* If the new value is encrypted, nothing is known of what the object has lost. */
	if (old.fields.uid.size && (new.fields.uid.size || !after.present))
		add_losses(&old, &new, &change);
	for (size_t i = 0; i < protections.count; i++)
		add(&change.provides, protections.list[i].effect);
	sort(&change.provides);
	sort(&change.needs);
	*ret_change = change;
	return ERR_OK;
}
