/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/kube/claim_guard.h"

#include "shim/base/slice.h"
#include "sync/core/codec/lifecycle.h"
#include "sync/core/limits.h"

#define CLAIMS "/persistentvolumeclaims/"
#define ORDINAL_DIGITS_MAX 10 /* An ordinal has 32 bits. */
#define OWNERS_MAX 16 /* This bounds the work.  The controller sets only one owner. */

struct claim_update {
	struct apply *apply;
	struct bytes registry;
	int64_t create_revision;
	struct lifecycle before;
	struct lifecycle after;
	struct arena arena;
};

/* Removes "-N" from the end of the name, and returns N, or -1 if the name ends otherwise. */
static int64_t cut_ordinal(struct bytes *name)
{
	int64_t ordinal = 0, weight = 1;

	for (size_t digits = 0; digits <= ORDINAL_DIGITS_MAX && name->size; digits++) {
		uint8_t last = name->data[--name->size];

		if (last < '0' || last > '9')
			return last == '-' && digits ? ordinal : -1;
		ordinal += (last - '0') * weight;
		weight *= 10;
	}
	return -1;
}

/* Removes "-SUFFIX" from the end of the name. */
static bool cut_suffix(struct bytes *name, struct bytes suffix)
{
	if (name->size <= suffix.size)
		return false;
	name->size -= suffix.size + 1;
	return name->data[name->size] == '-' &&
	       bytes_equal(bytes_of(name->data + name->size + 1, suffix.size), suffix);
}

static bool wants_claim(const struct lifecycle *set, struct bytes template, int64_t ordinal)
{
	if (!set->has_retention_policy || set->first_ordinal < 0 || ordinal < set->first_ordinal ||
	    ordinal - set->first_ordinal >= set->replicas)
		return false;
	for (size_t i = 0; i < set->template_count; i++)
		if (bytes_equal(set->templates[i], template))
			return true;
	return false;
}

static enum err read_set(struct claim_update *update, struct bytes name, struct apply_row *ret_row,
			 struct lifecycle *ret_set)
{
	const struct bytes parts[] = {update->registry, BYTES_LITERAL("/statefulsets/"),
				      update->after.namespace, BYTES_LITERAL("/"), name};
	struct bytes key;
	enum err e;

	if (!slice_join(&update->arena, parts, 5, &key))
		return fault(ERR_NOMEM, "the key of a StatefulSet");
	e = apply_get(update->apply, key, ret_row);
	return e || !ret_row->live ? e : lifecycle_read(ret_row->kv.value, &update->arena, ret_set);
}

/* The claim is named TEMPLATE-SET-ORDINAL, and its Pod SET-ORDINAL. */
static enum err check_owner(struct claim_update *update, const struct object_reference *owner)
{
	struct bytes template = update->after.name, set_name = owner->name;
	bool is_pod = slice_is(owner->kind, "Pod"), is_outdated;
	bool is_set =
		slice_is(owner->kind, "StatefulSet") && slice_is(owner->api_version, "apps/v1");
	int64_t ordinal = cut_ordinal(&template);
	struct lifecycle set = {0};
	struct apply_row row;
	enum err e;

	if (is_pod ? cut_ordinal(&set_name) != ordinal : !is_set)
		return ERR_OK;
	if (ordinal < 0 || !cut_suffix(&template, set_name))
		return ERR_OK;
	e = read_set(update, set_name, &row, &set);
	if (e)
		return e;
	if (is_pod)
		is_outdated = wants_claim(&set, template, ordinal);
	else if (!update->before.volume.size && update->create_revision > row.visible_revision)
		is_outdated = false;
	else if (row.live)
		is_outdated =
			set.is_terminating || (set.uid.size && !bytes_equal(set.uid, owner->uid));
	else /* Without a deletion in the log, the StatefulSet may be in another datastore. */
		is_outdated = row.visible_revision > 0;
	return is_outdated ? ERR_OUTDATED_OWNER : ERR_OK;
}

static bool has_owner(const struct lifecycle *object, struct bytes uid)
{
	for (size_t i = 0; i < object->owner_count; i++)
		if (bytes_equal(object->owners[i].uid, uid))
			return true;
	return false;
}

static enum err check_update(struct claim_update *update, struct bytes key, struct bytes value)
{
	const struct lifecycle *after = &update->after;
	struct apply_row row;
	enum err e = lifecycle_read(value, &update->arena, &update->after);

	if (e || !after->is_claim || !after->owner_count || after->owner_count > OWNERS_MAX)
		return e;
	e = apply_get(update->apply, key, &row);
	if (!e && row.live)
		e = lifecycle_read(row.kv.value, &update->arena, &update->before);
	if (e || !update->before.is_claim)
		return e;
	update->create_revision = row.kv.create_revision;
	for (size_t i = 0; !e && i < after->owner_count; i++)
		if (!has_owner(&update->before, after->owners[i].uid))
			e = check_owner(update, &after->owners[i]);
	return e;
}

enum err claim_guard_check(struct apply *apply, struct bytes key, struct bytes value)
{
	const uint8_t *claims = memmem(key.data, key.size, CLAIMS, strlen(CLAIMS));
	struct claim_update update;
	enum err e;

	if (!claims)
		return ERR_OK;
	update = (struct claim_update){.apply = apply,
				       .registry = bytes_of(key.data, (size_t)(claims - key.data))};
	arena_init(&update.arena, KEY_ARENA_BYTES);
	e = check_update(&update, key, value);
	arena_fini(&update.arena);
	return e;
}
