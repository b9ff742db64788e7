/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/records/removals.h"

#include "sync/fleet/merge/object_update.h"
#include "sync/fleet/mistakes.h"
#include "sync/fleet/objects/object_kind.h"

#define NAMED_MAX 4
#define ANY_KEY BYTES_LITERAL("*")
#define RECORD_KEYS_MAX REVISION_OBJECTS_MAX /* with the longest keys, the record has 1.3 MB */

struct removal_tally {
	size_t deletable, removed;
	bool is_disruptive;
	struct bytes names[2][NAMED_MAX]; /* the disruptive removals, and then the others */
	size_t named[2];
};

/* Helm deletes its hooks in each operation.  A database that is a hook is still a database. */
static bool is_disposable(const struct revision_object *object)
{
	return object->facts.is_hook &&
	       (object_kind_has(object->key, KIND_RUNS_ONCE) || !object_may_own_data(object->key));
}

/* The field that makes the sites delete the object and create it again, or NULL. */
static const char *recreating_field(struct workspace *work, const struct fleet_revision *next,
				    const struct revision_object *old,
				    const struct revision_object *new)
{
	if (old->hash == new->hash)
		return NULL;
	if (object_kind_has(old->key, KIND_RUNS_ONCE) && old->facts.identity != new->facts.identity)
		return "metadata.uid";
	return object_update_refusal(work, old->key, old->value, new->value,
				     revision_definition_of(work, next, old->key));
}

/* Deleting a Service breaks its connections. */
static void tally_removal(struct workspace *work, struct removal_tally *tally, struct bytes key,
			  const char *field)
{
	bool is_disruptive =
		field ? object_may_own_data(key) || key_starts_with(key, "services/specs/")
		      : object_kind_has(key, KIND_WORKLOAD);
	size_t list = !is_disruptive;

	if (field && (!is_disruptive || fleet_mistake(RECREATE_UNAPPROVED)))
		return;
	tally->removed++;
	tally->is_disruptive |= is_disruptive;
	if (tally->named[list] < NAMED_MAX)
		tally->names[list][tally->named[list]++] =
			field ? workspace_format(work, "%.*s to create it with a new %s",
						 BYTES_ARGS(key), field)
			      : key;
}

static struct bytes describe(struct workspace *work, const struct removal_tally *tally)
{
	struct bytes names = BYTES_LITERAL("");
	size_t count = 0;

	for (size_t list = 0; list < 2; list++)
		for (size_t i = 0; i < tally->named[list] && count < NAMED_MAX; i++, count++)
			names = WORKSPACE_JOIN(work, names, bytes_of_string(count ? ", " : ""),
					       tally->names[list][i]);
	return workspace_format(work, "removes %zu of %zu objects (%.*s%s)", tally->removed,
				tally->deletable, BYTES_ARGS(names),
				tally->removed > count ? ", ..." : "");
}

/* The first delete hook that is new and not approved, or NULL. */
static const struct revision_object *find_delete_hook(struct removals *removals, uint32_t approved)
{
	for (size_t i = 0; i < removals->next->count; i++) {
		const struct revision_object *hook = &removals->next->objects[i];

		if (!hook->facts.is_delete_hook || !object_kind_has(hook->key, KIND_WORKLOAD) ||
		    revision_has_same(removals->previous, hook))
			continue;
		removals->uninstalling = hook->facts.release;
		if (!approved || hook->facts.release != approved)
			return hook;
	}
	return NULL;
}

struct removals removals_between(struct workspace *work, const struct fleet_revision *previous,
				 const struct fleet_revision *next, uint32_t uninstalling)
{
	struct removals removals = {
		previous, next,
		.keys = workspace_array(work, previous->count, sizeof(struct bytes))};
	const struct revision_object *hook = find_delete_hook(&removals, uninstalling);
	struct removal_tally tally = {0};
	struct bytes text;

	for (size_t i = 0; removals.keys && i < previous->count; i++) {
		const struct revision_object *old = &previous->objects[i];
		const struct revision_object *new = revision_find(next, old->key);
		const char *field;

		if (object_kind_has(old->key, KIND_NEVER_DELETED) || is_disposable(old))
			continue;
		tally.deletable++;
		field = new ? recreating_field(work, next, old, new) : NULL;
		if (new && !field)
			continue;
		removals.keys[removals.count++] = old->key;
		if (new || !uninstalling || old->facts.release != uninstalling)
			tally_removal(work, &tally, old->key, field);
	}
	removals.needs_approval =
		hook || tally.is_disruptive || tally.removed * 4 > tally.deletable;
	text = tally.removed ? describe(work, &tally) : BYTES_LITERAL("");
	if (hook)
		text = workspace_format(
			work, "runs the delete hook %.*s and uninstalls its Helm release%s%.*s",
			BYTES_ARGS(hook->key), text.size ? ", and " : "", BYTES_ARGS(text));
	message_set(removals.message, "%.*s", BYTES_ARGS(text));
	return removals;
}

/* --- the record ------------------------------------------------------------------------------- */

static json_t *entry_of(const json_t *record, struct bytes key)
{
	return json_object_getn(record, (const char *)key.data, key.size);
}

static bool set_field(json_t *record, struct bytes key, const char *name, int64_t number)
{
	if (!json_is_object(entry_of(record, key)))
		json_object_setn_new(record, (const char *)key.data, key.size, json_object());
	return !json_object_set_new(entry_of(record, key), name, json_integer(number));
}

/* An orphaning deletion is forgotten last, because a site would delete the dependents then. */
static int64_t worth_of(const json_t *entry)
{
	int64_t orphaned = object_json_integer(entry, "orphaned");

	if (orphaned || json_object_get(entry, "orphaning"))
		return orphaned ? INT64_MAX / 2 + orphaned % (INT64_MAX / 2) : INT64_MAX;
	return object_json_integer(entry, "approved");
}

static void trim(json_t *record)
{
	while (json_object_size(record) > RECORD_KEYS_MAX) {
		void *least = json_object_iter(record);

		for (void *at = least; at; at = json_object_iter_next(record, at))
			if (worth_of(json_object_iter_value(at)) <
			    worth_of(json_object_iter_value(least)))
				least = at;
		json_object_del(record, json_object_iter_key(least));
	}
}

bool removals_note_loss(json_t *record, int64_t sequence)
{
	return set_field(record, ANY_KEY, "orphaned", sequence);
}

bool removals_note_orphaning(json_t *record, struct bytes key)
{
	bool is_set = set_field(record, key, "orphaning", 1);

	trim(record);
	return is_set;
}

bool removals_note_release(json_t *record, const struct removals *removals, bool is_approved)
{
	bool is_set = true;
	const char *name;
	json_t *entry;

	for (size_t i = 0; i < removals->count; i++) {
		struct bytes key = removals->keys[i];

		if (json_object_get(entry_of(record, key), "orphaning"))
			is_set &= set_field(record, key, "orphaned", removals->sequence);
		if (is_approved && object_may_own_data(key))
			is_set &= set_field(record, key, "approved", removals->sequence);
	}
	/* If the object is still the same, it was deleted after the revision had been made. */
	json_object_foreach(record, name, entry)
	{
		const struct revision_object *old =
			revision_find(removals->previous, bytes_of_string(name));
		const struct revision_object *new =
			revision_find(removals->next, bytes_of_string(name));

		if (!old || !new || old->facts.identity != new->facts.identity)
			json_object_del(entry, "orphaning");
	}
	trim(record);
	return is_set;
}

struct removal_terms removals_terms(const json_t *record, struct bytes key, int64_t from,
				    int64_t to)
{
	int64_t approved = object_json_integer(entry_of(record, key), "approved");
	int64_t orphaned = object_json_integer(entry_of(record, key), "orphaned");
	bool is_superseded;

	if (!orphaned)
		orphaned = object_json_integer(entry_of(record, ANY_KEY), "orphaned");
	is_superseded = approved > orphaned && approved <= to;
	/* If the newest deletion orphaned, a site that is ahead of a restored hub orphans too. */
	return (struct removal_terms){
		.is_approved = approved > from || fleet_mistake(RECREATE_UNAPPROVED),
		.orphans = orphaned && !is_superseded && (orphaned > from || orphaned == approved),
	};
}
