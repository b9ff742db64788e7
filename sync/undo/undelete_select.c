/* SPDX-License-Identifier: Apache-2.0 */
/* undelete_select.c - finds the entries that `kedge undelete` restores. */
#include "shim/base/time_text.h"
#include "sync/core/engine/gate/survey.h"
#include "sync/core/ledger/kept_volume.h"
#include "sync/undo/undelete_internal.h"

#include <ctype.h>
#include <stdlib.h>
#include <sys/param.h>

/* The deletions that a site made while it was disconnected reach its hub within this time. */
#define BACKLOG_MS (600 * MS_PER_SECOND)

/* --- reading ---------------------------------------------------------------------------------- */

static bool add_entry(void *context, const struct deleted_entry *entry)
{
	struct undeletion *run = context;
	struct deleted_entry copy = *entry;

	copy.key = WORKSPACE_JOIN(&run->work, entry->key);
	copy.namespace_uid = WORKSPACE_JOIN(&run->work, entry->namespace_uid);
	copy.value = bytes_of(NULL, 0);
	if (entry->value.size && workspace_grow(&run->work, &run->entries, run->entry_count,
						&run->entry_capacity, sizeof(copy)))
		run->entries[run->entry_count++] = copy;
	return !run->work.failed;
}

/* The write that began the object's deletion, if it is this hub's and has not reached the site. */
static const struct sibling *find_undelivered_deletion(const struct engine *engine,
						       const struct state *state)
{
	const struct actor self = engine_self(engine);

	for (size_t i = 0; state->count == 1 && i < state->births->count; i++) {
		const struct cell *cell = &state->births->cells[i];
		const struct dot *dot = &cell->siblings->dot;

		if (stored_column_in(&cell->id, "metadata", "deletionTimestamp") &&
		    cell->count == 1 && !memcmp(&dot->actor.site, &self.site, SITE_BYTES) &&
		    engine_is_undelivered(engine, dot->revision))
			return cell->siblings;
	}
	return NULL;
}

/* A twin has no controllers, so there an object with finalizers stays until its site is back. */
static bool add_unfinished(void *context, const struct keys_row *row)
{
	struct undeletion *run = context;
	const struct engine *engine = run->reply->inspect->config.engine;
	const struct sibling *deletion = NULL;
	struct key_report report;
	struct arena scratch;

	arena_init(&scratch, KEY_ARENA_BYTES);
	if (row->live && engine_is_undelivered(engine, row->newest_revision) &&
	    reply_report(run->reply, row->key, &scratch, &report) && !report.is_held)
		deletion = find_undelivered_deletion(engine, &report.state);
	if (deletion && workspace_grow(&run->work, &run->entries, run->entry_count,
				       &run->entry_capacity, sizeof(*run->entries)))
		run->entries[run->entry_count++] =
			(struct deleted_entry){.revision = deletion->dot.revision,
					       .key = WORKSPACE_JOIN(&run->work, row->key),
					       .at_ms = hlc_wall_ms(deletion->stamp),
					       .is_own = true,
					       .value = WORKSPACE_JOIN(&run->work, report.value)};
	arena_fini(&scratch);
	return !run->work.failed && !reply_failed(run->reply);
}

static int by_age(const void *a, const void *b)
{
	const struct deleted_entry *x = a, *y = b;

	return (x->revision > y->revision) - (x->revision < y->revision);
}

bool undelete_load(struct undeletion *run)
{
	struct reply *reply = run->reply;
	struct engine *engine = reply->inspect->config.engine;

	reply_error(reply, deleted_scan(&reply->inspect->reader, add_entry, run));
	if (!reply->question.forgets && engine_is_undelivered(engine, INT64_MAX))
		reply_error(reply, survey_scan(engine, rules_registry(reply->scope->view.rules),
					       false, add_unfinished, run));
	if (run->entry_count)
		qsort(run->entries, run->entry_count, sizeof(*run->entries), by_age);
	return !reply_failed(reply);
}

static struct restoration with_value(struct undeletion *run, const struct deleted_entry *entry)
{
	struct restoration one = {run, *entry, .is_unfinished = entry->value.size};

	if (!one.is_unfinished)
		reply_error(run->reply, deleted_get_value(&run->reply->inspect->reader,
							  &run->work.arena, &one.entry));
	one.is_withdrawn =
		entry->is_own &&
		engine_is_undelivered(run->reply->inspect->config.engine, entry->revision);
	return one;
}

struct bytes undelete_key(struct undeletion *run, const char *resource, struct bytes name)
{
	return WORKSPACE_JOIN(&run->work, rules_registry(run->reply->scope->view.rules),
			      bytes_of_string(resource), BYTES_LITERAL("/"), name);
}

struct lifecycle undelete_read(struct undeletion *run, struct bytes value)
{
	struct lifecycle object = {0};

	reply_error(run->reply, lifecycle_read(value, &run->work.arena, &object));
	return object;
}

struct lifecycle undelete_present(struct undeletion *run, struct bytes key,
				  struct key_report *ret_report)
{
	if (!reply_report(run->reply, key, &run->work.arena, ret_report) || !ret_report->live)
		return (struct lifecycle){0};
	return undelete_read(run, ret_report->value);
}

struct restoration *undelete_planned(struct undeletion *run, struct bytes key)
{
	for (size_t i = 0; i < run->count; i++)
		if (bytes_equal(run->plan[i].entry.key, key))
			return &run->plan[i];
	return NULL;
}

bool undelete_has_volume(struct undeletion *run, const struct lifecycle *claim)
{
	struct bytes key = undelete_key(run, "persistentvolumes", claim->volume);
	struct key_report report;
	struct lifecycle volume = undelete_present(run, key, &report);
	const struct restoration *planned = report.live ? NULL : undelete_planned(run, key);

	if (planned)
		volume = undelete_read(run, planned->entry.value);
	if (report.live && !volume.name.size)
		return true; /* It is encrypted. */
	return bytes_equal(volume.claim.namespace, claim->namespace) &&
	       bytes_equal(volume.claim.name, claim->name) && !volume_is_freed(&volume) &&
	       (volume.is_retained || !volume.is_released);
}

static int64_t time_of(struct bytes value, const char *path)
{
	json_t *json = stored_json(value);
	int64_t seconds = 0;

	time_parse(object_json_text(json, path), &seconds);
	json_decref(json);
	return seconds * MS_PER_SECOND;
}

/* --- one key ---------------------------------------------------------------------------------- */

static void plan(struct undeletion *run, struct restoration one)
{
	if (workspace_grow(&run->work, &run->plan, run->count, &run->capacity, sizeof(*run->plan)))
		run->plan[run->count++] = one;
}

/* For how long the claim had existed, if its volume still waits for it; otherwise 0. */
static int64_t data_age_ms(struct undeletion *run, const struct deleted_entry *entry)
{
	struct key_report report;
	struct lifecycle claim, volume;
	struct bytes value;

	if (!slice_is(undelete_parts(run, entry->key).resource, "persistentvolumeclaims"))
		return 0;
	value = with_value(run, entry).entry.value;
	claim = undelete_read(run, value);
	volume = undelete_present(run, undelete_key(run, "persistentvolumes", claim.volume),
				  &report);
	if (!bytes_equal(volume.claim.uid, claim.uid) || !undelete_has_volume(run, &claim))
		return 0;
	return MAX(entry->at_ms - time_of(value, "metadata.creationTimestamp"), 1);
}

/* A StatefulSet or a GitOps tool replaces a claim or a namespace by an empty one, which the user
 * then deletes too.  So the deletion with the oldest data is preferred to the latest one. */
static int64_t merit(struct undeletion *run, const struct deleted_entry *entry)
{
	int64_t oldest_ms = 0;

	if (!slice_is(undelete_parts(run, entry->key).resource, "namespaces"))
		return data_age_ms(run, entry);
	if (entry->value.size)
		return INT64_MAX; /* It still exists. */
	for (size_t i = 0; i < run->entry_count; i++)
		if (run->entries[i].is_with_namespace >= entry->is_with_namespace &&
		    bytes_equal(run->entries[i].namespace_uid, entry->namespace_uid)) {
			int64_t age_ms = data_age_ms(run, &run->entries[i]);

			oldest_ms = MAX(oldest_ms, age_ms);
		}
	return oldest_ms;
}

static int by_key_and_age(const void *a, const void *b)
{
	const struct deleted_entry *x = a, *y = b;
	int order = bytes_compare(x->key, y->key);

	return order ? order : by_age(a, b);
}

typedef bool entry_filter_fn(struct undeletion *run, const struct deleted_entry *entry);

/* Plans the best entry of each key.  The entries are sorted by by_key_and_age(). */
static void plan_matching(struct undeletion *run, entry_filter_fn *matches)
{
	const struct deleted_entry *best = NULL;
	bool has_choice = false;

	for (size_t i = 0; i < run->entry_count && !reply_failed(run->reply); i++) {
		const struct deleted_entry *entry = &run->entries[i];
		struct restoration chosen;

		if (matches(run, entry)) {
			has_choice = best != NULL;
			if (!best || merit(run, entry) >= merit(run, best))
				best = entry;
		}
		if (!best || (i + 1 < run->entry_count && bytes_equal(entry[1].key, entry->key)))
			continue;
		chosen = with_value(run, best);
		if (has_choice)
			chosen.note =
				(const char *)workspace_format(
					&run->work, "deleted several times; this is --id %lld",
					(long long)best->revision)
					.data;
		plan(run, chosen);
		best = NULL;
	}
}

bool undelete_is_named(struct undeletion *run, const struct deleted_entry *entry)
{
	return (!run->key.size || bytes_equal(entry->key, run->key)) &&
	       (!run->id || entry->revision == run->id) && entry->revision >= run->from &&
	       (run->key.size || reply_wants(run->reply, entry->key));
}

/* --- what was deleted with an object ---------------------------------------------------------- */

/* The first entry of the plan is a namespace or a definition. */
static bool is_content(struct undeletion *run, const struct deleted_entry *entry)
{
	const struct deleted_entry *container = &run->plan->entry;
	const struct rules_key outer = undelete_parts(run, container->key);
	const struct rules_key inner = undelete_parts(run, entry->key);
	struct bytes group = outer.name, plural = slice_cut(&group, '.'), resource = inner.resource;
	bool is_inside = slice_is(outer.resource, DEFINITIONS)
				 ? bytes_equal(slice_cut(&resource, '/'), group) &&
					   bytes_equal(resource, plural)
				 : bytes_equal(inner.namespace, outer.name);

	if (!is_inside || bytes_equal(entry->key, container->key) ||
	    !reply_wants(run->reply, entry->key))
		return false;
	if (run->plan->is_withdrawn)
		return entry->is_own &&
		       engine_is_undelivered(run->reply->inspect->config.engine, entry->revision);
	if (entry->at_ms > container->at_ms + BACKLOG_MS)
		return false;
	if (slice_is(outer.resource, DEFINITIONS))
		return entry->at_ms >= run->began_ms;
	if (entry->namespace_uid.size &&
	    !bytes_equal(entry->namespace_uid, container->namespace_uid))
		return false;
	/* Deletions from the peer can arrive before the namespace is shown as terminating. */
	return entry->is_with_namespace ||
	       (entry->at_ms >= run->began_ms && !(entry->is_own && container->is_with_namespace));
}

/* Such a claim is named TEMPLATE-SET-ORDINAL. */
static bool is_claim_of(const struct lifecycle *set, struct bytes name)
{
	while (name.size && isdigit(name.data[name.size - 1]))
		name.size--;
	for (size_t i = 0; i < set->template_count; i++) {
		size_t at = set->templates[i].size + 1;

		if (name.size == at + set->name.size + 1 &&
		    bytes_equal(bytes_of(name.data, at - 1), set->templates[i]) &&
		    bytes_equal(bytes_of(name.data + at, set->name.size), set->name))
			return true;
	}
	return false;
}

/* Without its data, the restored object's controller would start on an empty claim, or with a new
 * password. */
static bool is_dependent(struct undeletion *run, const struct deleted_entry *entry)
{
	const struct rules_key key = undelete_parts(run, entry->key);
	const struct lifecycle *owner = &run->named;
	struct deleted_entry whole = *entry;
	struct lifecycle object = {0};
	struct key_report report;
	struct arena scratch;
	bool is = false;

	if ((owner->namespace.size && !bytes_equal(key.namespace, owner->namespace)) ||
	    entry->at_ms < run->began_ms)
		return false;
	arena_init(&scratch, KEY_ARENA_BYTES);
	if (!whole.value.size)
		reply_error(run->reply,
			    deleted_get_value(&run->reply->inspect->reader, &scratch, &whole));
	reply_error(run->reply, lifecycle_read(whole.value, &scratch, &object));
	for (size_t i = 0; i < object.owner_count; i++)
		is |= bytes_equal(object.owners[i].uid, owner->uid);
	is = (is || (object.is_claim && is_claim_of(owner, key.name))) &&
	     reply_report(run->reply, entry->key, &scratch, &report) &&
	     (!report.live || entry->value.size);
	arena_fini(&scratch);
	return is;
}

static void plan_contents(struct undeletion *run)
{
	const struct deleted_entry *container = &run->plan->entry;
	struct bytes resource = undelete_parts(run, container->key).resource;
	int64_t deleted_ms = time_of(container->value, "metadata.deletionTimestamp");

	run->is_bulk = slice_is(resource, "namespaces") || slice_is(resource, DEFINITIONS);
	run->named = undelete_read(run, container->value);
	run->began_ms = deleted_ms && deleted_ms <= container->at_ms
				? deleted_ms
				: container->at_ms - BACKLOG_MS;
	plan_matching(run, run->is_bulk ? is_content : is_dependent);
}

/* A claim needs its volume back if that still has its files: because of Retain, or because the site
 * has not seen its deletion. */
static void plan_volume_of(struct undeletion *run, struct bytes value)
{
	struct lifecycle claim = undelete_read(run, value);
	struct bytes key = undelete_key(run, "persistentvolumes", claim.volume);
	struct key_report report;

	if (!claim.volume.size || undelete_planned(run, key))
		return;
	undelete_present(run, key, &report);
	for (size_t i = run->entry_count; i--;) {
		struct restoration volume;

		if (!bytes_equal(run->entries[i].key, key))
			continue;
		volume = with_value(run, &run->entries[i]);
		if (volume.is_unfinished ||
		    (!report.live && undelete_read(run, volume.entry.value).is_retained))
			plan(run, volume);
		return;
	}
}

/* --- the plan --------------------------------------------------------------------------------- */

/* The order of a restore.  An object must exist before a controller would create a new one in its
 * place, so ServiceAccounts precede their namespace, and claims precede their StatefulSet. */
static size_t rank_of(const struct restoration *one)
{
	static const char *const first[] = {
		DEFINITIONS,	     "serviceaccounts",	       "namespaces",
		"persistentvolumes", "persistentvolumeclaims", "secrets",
		"configmaps",	     "services/specs"};
	struct bytes resource = undelete_parts(one->run, one->entry.key).resource;
	size_t rank = 0;

	while (rank < sizeof(first) / sizeof(*first) && !slice_is(resource, first[rank]))
		rank++;
	return rank;
}

static int by_rank(const void *a, const void *b)
{
	const struct restoration *x = a, *y = b;
	size_t first = rank_of(x), second = rank_of(y);

	return first != second ? (first > second) - (first < second)
			       : bytes_compare(x->entry.key, y->entry.key);
}

/* An empty claim that has taken the name of the planned one gets a better explanation later. */
static void refuse_if_terminating(struct undeletion *run)
{
	struct key_report report;
	const struct lifecycle present = undelete_present(run, run->key, &report);
	const struct restoration *named = run->count ? run->plan : NULL;

	if (present.is_terminating &&
	    !(named &&
	      (named->is_unfinished ||
	       !bytes_equal(undelete_read(run, named->entry.value).volume, present.volume))))
		undelete_refuse_terminating(run, run->key);
}

void undelete_select(struct undeletion *run)
{
	if (run->entry_count)
		qsort(run->entries, run->entry_count, sizeof(*run->entries), by_key_and_age);
	run->is_bulk = !run->key.size;
	plan_matching(run, undelete_is_named);
	if (run->key.size)
		refuse_if_terminating(run);
	if (run->key.size && run->count)
		plan_contents(run);
	for (size_t i = 0, count = run->count; i < count && !reply_failed(run->reply); i++)
		if (slice_is(undelete_parts(run, run->plan[i].entry.key).resource,
			     "persistentvolumeclaims"))
			plan_volume_of(run, run->plan[i].entry.value);
	if (run->count)
		qsort(run->plan, run->count, sizeof(*run->plan), by_rank);
}
