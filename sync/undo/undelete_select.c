/* SPDX-License-Identifier: Apache-2.0 */
/* undelete_select.c - finds the entries that `kedge undelete` restores. */
#include "sync/ledger/kept_volume.h"
#include "sync/query/columns.h"
#include "sync/undo/undelete_internal.h"

#include <stdlib.h>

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

bool undelete_load(struct undeletion *run)
{
	return !reply_error(run->reply, deleted_scan(&run->reply->inspect->reader, add_entry, run));
}

static struct deleted_entry with_value(struct undeletion *run, const struct deleted_entry *entry)
{
	struct deleted_entry whole = *entry;

	reply_error(run->reply,
		    deleted_get_value(&run->reply->inspect->reader, &run->work.arena, &whole));
	return whole;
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

	columns_read_time(object_json_text(json, path), &seconds);
	json_decref(json);
	return seconds * MS_PER_SECOND;
}

/* --- one key ---------------------------------------------------------------------------------- */

static void plan(struct undeletion *run, struct deleted_entry entry)
{
	if (workspace_grow(&run->work, &run->plan, run->count, &run->capacity, sizeof(*run->plan)))
		run->plan[run->count++] = (struct restoration){run, .entry = entry};
}

/* A StatefulSet replaces a deleted claim by an empty one, which the user then deletes too.  So of
 * the claims that still have a volume, the one that has existed longest is chosen. */
static int64_t merit(struct undeletion *run, const struct deleted_entry *entry)
{
	struct deleted_entry whole;
	struct lifecycle claim;

	if (!slice_is(undelete_parts(run, entry->key).resource, "persistentvolumeclaims"))
		return 0;
	whole = with_value(run, entry);
	claim = undelete_read(run, whole.value);
	if (!claim.volume.size || !undelete_has_volume(run, &claim))
		return INT64_MIN;
	return entry->at_ms - time_of(whole.value, "metadata.creationTimestamp");
}

static int by_key_and_age(const void *a, const void *b)
{
	const struct deleted_entry *x = a, *y = b;
	int order = bytes_compare(x->key, y->key);

	return order ? order : (x->revision > y->revision) - (x->revision < y->revision);
}

typedef bool entry_filter_fn(struct undeletion *run, const struct deleted_entry *entry);

/* Plans the best entry of each key.  The entries are sorted by by_key_and_age(). */
static void plan_matching(struct undeletion *run, entry_filter_fn *matches)
{
	const struct deleted_entry *best = NULL;
	int64_t best_merit = 0;

	for (size_t i = 0; i < run->entry_count && !reply_failed(run->reply); i++) {
		const struct deleted_entry *entry = &run->entries[i];

		if (matches(run, entry)) {
			int64_t own = merit(run, entry);

			if (!best || own >= best_merit) {
				best = entry;
				best_merit = own;
			}
		}
		if (best && (i + 1 == run->entry_count || !bytes_equal(entry[1].key, entry->key))) {
			plan(run, with_value(run, best));
			best = NULL;
		}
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

	if (bytes_equal(entry->key, container->key) || !reply_wants(run->reply, entry->key) ||
	    entry->at_ms > container->at_ms + BACKLOG_MS)
		return false;
	if (slice_is(outer.resource, DEFINITIONS))
		return bytes_equal(slice_cut(&resource, '/'), group) &&
		       bytes_equal(resource, plural) && entry->at_ms >= run->began_ms;
	if (!bytes_equal(inner.namespace, outer.name) ||
	    (entry->namespace_uid.size &&
	     !bytes_equal(entry->namespace_uid, container->namespace_uid)))
		return false;
	/* Deletions from the peer can arrive before the namespace is shown as terminating. */
	return entry->is_with_namespace ||
	       (entry->at_ms >= run->began_ms && !(entry->is_own && container->is_with_namespace));
}

static void plan_contents(struct undeletion *run)
{
	const struct deleted_entry *container = &run->plan->entry;
	struct bytes resource = undelete_parts(run, container->key).resource;
	int64_t deleted_ms = time_of(container->value, "metadata.deletionTimestamp");

	if (!slice_is(resource, "namespaces") && !slice_is(resource, DEFINITIONS))
		return;
	run->is_bulk = true;
	run->began_ms = deleted_ms && deleted_ms <= container->at_ms
				? deleted_ms
				: container->at_ms - BACKLOG_MS;
	plan_matching(run, is_content);
}

/* A volume with Retain has left its files behind, so its claim needs it back. */
static void plan_volume_of(struct undeletion *run, struct bytes value)
{
	struct lifecycle claim = undelete_read(run, value);
	struct bytes key = undelete_key(run, "persistentvolumes", claim.volume);
	struct key_report report;

	if (!claim.volume.size || undelete_planned(run, key))
		return;
	undelete_present(run, key, &report);
	for (size_t i = run->entry_count; !report.live && i--;) {
		struct deleted_entry whole;

		if (!bytes_equal(run->entries[i].key, key))
			continue;
		whole = with_value(run, &run->entries[i]);
		if (undelete_read(run, whole.value).is_retained)
			plan(run, whole);
		return;
	}
}

/* --- a deletion that has not left the hub ----------------------------------------------------- */

static bool is_withdrawable(struct undeletion *run, const struct key_report *report)
{
	const struct engine *engine = run->reply->inspect->config.engine;
	const struct actor self = engine_self(engine);
	const struct birth *birth = report->state.births;

	for (size_t i = 0; report->state.count == 1 && i < birth->count; i++) {
		const struct cell *cell = &birth->cells[i];

		if (stored_column_in(&cell->id, "metadata", "deletionTimestamp"))
			return cell->count == 1 &&
			       !memcmp(&cell->siblings->dot.actor.site, &self.site, SITE_BYTES) &&
			       engine_is_undelivered(engine, cell->siblings->dot.revision);
	}
	return false;
}

/* A twin has no controllers, so there an object with finalizers stays until its site is back. */
static bool plan_withdrawal(struct undeletion *run)
{
	struct key_report report;
	struct lifecycle present = undelete_present(run, run->key, &report);

	if (!present.is_terminating || run->id)
		return false;
	if (run->count && present.is_claim && merit(run, &run->plan->entry) != INT64_MIN &&
	    !bytes_equal(undelete_read(run, run->plan->entry.value).volume, present.volume))
		return false; /* It is the empty claim that has taken the name. */
	run->count = 0;
	if (!is_withdrawable(run, &report)) {
		reply_fail(run->reply,
			   "Try again when it is gone. If `kedge pending list` shows the deletion, "
			   "reject it instead",
			   "it is still being deleted");
		return true;
	}
	plan(run, (struct deleted_entry){.key = run->key, .value = report.value});
	if (run->count)
		run->plan->is_withdrawn = true;
	return true;
}

/* --- the plan --------------------------------------------------------------------------------- */

/* Each object comes before whatever would create it anew: a ServiceAccount before its namespace,
 * and data before a StatefulSet or an operator. */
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

void undelete_select(struct undeletion *run)
{
	struct engine *engine = run->reply->inspect->config.engine;

	if (run->entry_count)
		qsort(run->entries, run->entry_count, sizeof(*run->entries), by_key_and_age);
	run->is_bulk = !run->key.size;
	plan_matching(run, undelete_is_named);
	if (run->key.size && plan_withdrawal(run))
		return;
	if (run->key.size && run->count)
		plan_contents(run);
	for (size_t i = 0, count = run->count; i < count && !reply_failed(run->reply); i++)
		plan_volume_of(run, run->plan[i].entry.value);
	for (size_t i = 0; i < run->count; i++)
		run->plan[i].is_withdrawn =
			run->plan[i].entry.is_own &&
			engine_is_undelivered(engine, run->plan[i].entry.revision);
	if (run->count)
		qsort(run->plan, run->count, sizeof(*run->plan), by_rank);
}
