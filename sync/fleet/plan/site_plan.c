/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/plan/site_plan.h"

#include "shim/base/crc32c.h"
#include "sync/fleet/merge/object_update.h"
#include "sync/fleet/mistakes.h"
#include "sync/fleet/objects/api_service.h"
#include "sync/fleet/objects/automatic_addresses.h"
#include "sync/fleet/objects/job_result.h"
#include "sync/fleet/objects/object_kind.h"
#include "sync/fleet/records/lineage.h"
#include "sync/fleet/records/trail.h"

#include <assert.h>
#include <stdlib.h>

#define ORDER_OF_DELETIONS 100 /* after all writes */
#define ORDER_OF_HOOKS 200 /* Helm starts a hook after all other changes. */

struct bytes site_twin_key(struct workspace *work, const char *site, struct bytes key)
{
	return WORKSPACE_JOIN(work, BYTES_LITERAL(FLEET_TWINS), bytes_of_string(site),
			      BYTES_LITERAL("/registry/"), api_service_twin_key(work, key));
}

struct bytes site_receipt_key(struct workspace *work, const char *site, const char *placement)
{
	return site_twin_key(work, site, workspace_format(work, RECEIPT_KEYS "%s", placement));
}

/* --- the list of changes ---------------------------------------------------------------------- */

static struct site_change *add_change(struct site_changes *changes, enum site_change_kind kind,
				      struct bytes key)
{
	struct site_change *change = &changes->list[changes->count++];

	*change =
		(struct site_change){.kind = kind, .key = key, .order = object_kind_of(key)->order};
	return change;
}

static bool has_change(const struct site_changes *changes, struct bytes key)
{
	for (size_t i = changes->count; i--;)
		if (bytes_equal(changes->list[i].key, key))
			return true;
	return false;
}

static void add_namespaces(struct workspace *work, const struct fleet_revision *target,
			   struct site_changes *changes)
{
	struct bytes last = {0};

	for (size_t i = 0; i < target->count; i++) {
		struct bytes name = object_key_namespace(target->objects[i].key), key;

		if (!name.size || bytes_equal(name, last))
			continue;
		last = name;
		key = workspace_format(work, "configmaps/%.*s/site", BYTES_ARGS(name));
		if (has_change(changes, key))
			continue;
		add_change(changes, CHANGE_VALUES, key);
		key = workspace_format(work, "namespaces/%.*s", BYTES_ARGS(name));
		if (!has_change(changes, key))
			add_change(changes, CHANGE_NAMESPACE, key);
	}
}

static int by_order(const void *a, const void *b)
{
	const struct site_change *x = a, *y = b;

	return x->order != y->order ? x->order - y->order : bytes_compare(x->key, y->key);
}

struct site_changes site_changes_between(struct workspace *work, const struct fleet_revision *base,
					 const struct fleet_revision *target, bool is_reset)
{
	struct site_changes changes = {
		workspace_array(work, base->count + 3 * target->count, sizeof(*changes.list)), 0};

	if (!changes.list)
		return changes;
	for (size_t i = 0; i < target->count; i++) {
		const struct revision_object *new = &target->objects[i];
		const struct revision_object *old = revision_find(base, new->key);
		struct site_change *change;

		if (old && old->hash == new->hash && !is_reset && !new->facts.has_site_fields)
			continue;
		change = add_change(&changes, CHANGE_OBJECT, new->key);
		change->after = new->value;
		change->old = old;
		change->new = new;
		if (new->facts.is_hook_run)
			change->order = ORDER_OF_HOOKS;
		if (!old)
			continue;
		change->before = old->value;
		change->definition = revision_definition_of(work, target, new->key);
	}
	add_namespaces(work, target, &changes);
	for (size_t i = 0; i < base->count; i++) {
		const struct revision_object *old = &base->objects[i];
		struct site_change *change;

		if (revision_find(target, old->key) ||
		    object_kind_has(old->key, KIND_NEVER_DELETED))
			continue;
		change = add_change(&changes, CHANGE_OBJECT, old->key);
		change->before = old->value;
		change->old = old;
		change->order = ORDER_OF_DELETIONS - change->order;
	}
	assert(changes.count <= base->count + 3 * target->count);
	qsort(changes.list, changes.count, sizeof(*changes.list), by_order);
	return changes;
}

/* --- one change ------------------------------------------------------------------------------- */

static struct bytes uid_seed(struct workspace *work, const struct site_delivery *delivery)
{
	return workspace_format(work, "%s/%s/%lld/%lld/", delivery->site, delivery->placement,
				(long long)delivery->stored_receipt.mod_revision,
				(long long)delivery->now_ms);
}

static struct merge_outcome ensure_namespace(struct workspace *work,
					     const struct merge_request *request)
{
	struct stored_object twin;
	struct bytes uid;

	if (request->twin.size) {
		stored_open(work, request->twin, &twin);
		return (struct merge_outcome){.must_wait = stored_is_terminating(&twin)};
	}
	uid = stored_new_uid(work, WORKSPACE_JOIN(work, request->uid_seed, request->key));
	return (struct merge_outcome){
		.action = MERGE_PUT,
		.value = stored_build_namespace(work, object_key_namespace(request->key), uid,
						request->now_ms),
	};
}

/* A reset runs a failed Job again.  The merge does so for a Job whose UID has changed. */
static struct bytes base_of(struct workspace *work, const struct site_delivery *delivery,
			    const struct site_change *change)
{
	struct stored_object old;

	if (delivery->receipt.request != REQUEST_RESET || !change->old || !change->new ||
	    !job_list_has(&delivery->receipt.awaited, change->new->facts.identity) ||
	    job_result_of(change->twin.value) != JOB_FAILED ||
	    !stored_open(work, change->before, &old))
		return change->before;
	return stored_replace_uid(work, change->before, old.object.uid,
				  stored_new_uid(work, old.object.uid));
}

static void keep_addresses(struct workspace *work, struct merge_request *request)
{
	struct bytes old = request->is_recovery ? request->after : request->before;

	request->after = automatic_addresses_keep(work, request->after, old, request->twin);
	request->before =
		automatic_addresses_keep(work, request->before, request->before, request->twin);
}

static struct merge_outcome decide(struct workspace *work, const struct site_delivery *delivery,
				   const struct site_change *change)
{
	struct merge_request request = {
		.rules = delivery->rules,
		.site = delivery->site,
		.key = change->key,
		.before = base_of(work, delivery, change),
		.after = change->after,
		.twin = change->twin.value,
		.definition = change->definition,
		.is_reset = delivery->receipt.request == REQUEST_RESET,
		.replaces_existing = delivery->replaces_existing,
		.is_recovery = change->is_recovery,
		.may_recreate = change->may_recreate,
		.orphans = change->orphans,
		.uid_seed = uid_seed(work, delivery),
		.now_ms = delivery->now_ms,
	};

	if (change->kind == CHANGE_VALUES)
		return site_values_merge(work, &delivery->values, &request);
	if (change->kind == CHANGE_NAMESPACE)
		return ensure_namespace(work, &request);
	if (change->is_foreign && !fleet_mistake(TWO_OWNERS))
		return (struct merge_outcome){.action = MERGE_KEEP};
	if (change->expanded.size)
		return (struct merge_outcome){.action = MERGE_PUT, .value = change->expanded};
	/* A merge with the outdated base would keep the values of a lost release as local ones. */
	if (change->has_returned) {
		request.before = BYTES_LITERAL("");
		request.is_recovery = true;
	}
	if (fleet_mistake(RECREATE_BY_UID) && change->old && change->new &&
	    change->old->facts.identity != change->new->facts.identity)
		request.twin = BYTES_LITERAL("");
	if (key_starts_with(change->key, SERVICE_KEYS))
		keep_addresses(work, &request);
	return object_merge(work, &request);
}

static bool stands_still(const struct site_change *change, const struct merge_outcome *outcome,
			 char message[FLEET_MESSAGE_BYTES])
{
	if (outcome->action == MERGE_BLOCK)
		message_set(message, "%.*s %s", BYTES_ARGS(change->key), outcome->reason);
	else if (outcome->action == MERGE_KEEP && outcome->must_wait)
		message_set(message,
			    "%.*s is still being deleted at the site. Check its finalizers there",
			    BYTES_ARGS(change->key));
	else
		return false;
	return true;
}

bool site_plan_check(struct workspace *work, const struct site_delivery *delivery,
		     char ret_message[FLEET_MESSAGE_BYTES])
{
	bool passes = true;

	for (size_t i = 0; passes && i < delivery->read_end; i++) {
		const struct site_change *change = &delivery->changes.list[i];
		struct merge_outcome outcome;
		struct workspace own;

		if (!change->twin.mod_revision)
			continue; /* nothing is in the way */
		workspace_init(&own);
		outcome = decide(&own, delivery, change);
		passes = !stands_still(change, &outcome, ret_message);
		if (own.failed)
			message_set(ret_message,
				    "%.*s at the site cannot be merged. Delete it there",
				    BYTES_ARGS(change->key));
		work->failed |= own.failed;
		passes &= !own.failed;
		workspace_fini(&own);
	}
	return passes;
}

/* --- one transaction -------------------------------------------------------------------------- */

void site_plan_put_receipt(struct txn_draft *txn, const struct site_delivery *delivery,
			   const struct receipt *receipt)
{
	struct workspace *work = txn->work;
	struct bytes key = site_receipt_key(work, delivery->site, delivery->placement);

	if (!fleet_mistake(NO_RECEIPT_CAS))
		txn_draft_require(txn, key, delivery->stored_receipt.mod_revision);
	if (!receipt->generation) {
		txn_draft_delete(txn, key);
		return;
	}
	/* A restored hub may create a receipt that the site has.  With the same UID, sync merges
	 * the two.  With another, the empty one would win. */
	txn_draft_put(txn, key,
		      receipt_write(work, receipt, delivery->stored_receipt.value,
				    &(struct receipt_origin){delivery->placement, key,
							     delivery->now_ms}));
}

/* The key has a checksum of the value, so a second replacement does not overwrite the first. */
void site_plan_save_replaced(const struct site_delivery *delivery, const struct site_change *change,
			     struct site_plan *plan)
{
	struct bytes value = change->twin.value;
	struct bytes key = workspace_format(plan->txn.work, FLEET_REPLACED "%s/%s/%08x/%.*s",
					    delivery->placement, delivery->site, crc32c(0, value),
					    BYTES_ARGS(change->key));

	txn_draft_put(value.size > FLEET_TXN_BYTES_MAX / 2 ? &plan->saves : &plan->txn, key, value);
	plan->receipt.replaced++;
}

/* A Job that does not fit into the list never gets its time to live, so its result stays too. */
static struct bytes await_job(const struct site_change *change, struct bytes value,
			      struct site_plan *plan)
{
	if (!change->new || !change->after.size || !key_starts_with(change->key, "jobs/") ||
	    job_result_of(value) == JOB_SUCCEEDED)
		return value;
	job_list_add(&plan->receipt.awaited, change->new->facts.identity);
	return object_job_set_ttl(plan->txn.work, value, -1);
}

static void add_outcome(const struct site_delivery *delivery, const struct site_change *change,
			const struct merge_outcome *outcome, struct site_plan *plan)
{
	struct bytes key = site_twin_key(plan->txn.work, delivery->site, change->key);

	assert(outcome->action != MERGE_BLOCK);
	plan->receipt.kept += outcome->keeps_local;
	if (!fleet_mistake(NO_CAS))
		txn_draft_require(&plan->txn, key, change->twin.mod_revision);
	if (outcome->action == MERGE_KEEP)
		return;
	/* Invariant 1: the object of another Placement is not written. */
	fleet_assert(change->kind != CHANGE_OBJECT || !change->is_foreign);
	/* Invariant 7: only an object that the site must no longer have is deleted. */
	fleet_assert(outcome->action == MERGE_PUT ||
		     (change->kind == CHANGE_OBJECT && !change->after.size));
	if (outcome->replaces_local)
		site_plan_save_replaced(delivery, change, plan);
	if (outcome->action == MERGE_PUT)
		txn_draft_put(&plan->txn, key, await_job(change, outcome->value, plan));
	else
		txn_draft_delete(&plan->txn, key);
}

/* Adds changes until the transaction is full, and returns the index of the first that is left. */
static size_t add_changes(const struct site_delivery *delivery, size_t from, struct site_plan *plan)
{
	size_t at = from;

	assert(delivery->read_end <= delivery->changes.count);
	for (; at < delivery->read_end && at - from < delivery->txn_objects_max; at++) {
		const struct site_change *change = &delivery->changes.list[at];
		struct merge_outcome outcome = decide(plan->txn.work, delivery, change);
		size_t bytes =
			outcome.value.size + (outcome.replaces_local ? change->twin.value.size : 0);

		if (stands_still(change, &outcome, plan->message)) {
			if (at == from)
				plan->kind =
					outcome.action == MERGE_BLOCK ? PLAN_BLOCKED : PLAN_WAIT;
			break;
		}
		if (at > from && plan->txn.bytes + plan->saves.bytes + bytes > FLEET_TXN_BYTES_MAX)
			break;
		add_outcome(delivery, change, &outcome, plan);
		if (outcome.must_wait)
			break;
	}
	assert(plan->txn.put_count + plan->txn.delete_count <= 2 * delivery->txn_objects_max);
	assert(plan->kind == PLAN_WRITE || (!plan->txn.put_count && !plan->txn.delete_count));
	return at;
}

static void record_progress(const struct site_delivery *delivery, size_t done,
			    struct receipt *receipt)
{
	bool is_finished = done >= delivery->changes.count;

	receipt->delivered_generation = ++receipt->generation;
	receipt->delivered_ms = delivery->now_ms;
	receipt->asked_ms = receipt->late_answers = 0;
	if (!receipt->applying[0] || is_finished)
		receipt->previous_sequence = is_finished ? 0 : receipt->sequence;
	receipt->sequence = delivery->sequence;
	receipt->progress = is_finished ? 0 : (int64_t)done;
	/* A removal delivers the empty revision. */
	revision_name(0, receipt->applying);
	if (delivery->revision[0])
		TEXT_SET(receipt->applying, delivery->revision);
	if (!is_finished && !fleet_mistake(EARLY_RECEIPT))
		return;
	TEXT_SET(receipt->revision, delivery->revision);
	receipt->applying[0] = 0;
	receipt->request = REQUEST_NONE;
	if (!receipt->notes.finishing)
		receipt->recovering = 0;
	if (!delivery->revision[0])
		*receipt = (struct receipt){0};
}

static bool starts_job(const struct site_change *change)
{
	return change->after.size && !change->is_foreign &&
	       object_kind_has(change->key, KIND_RUNS_ONCE) &&
	       (!change->old || change->old->facts.identity != change->new->facts.identity);
}

static enum trail_kind kind_of_content(const struct site_delivery *delivery)
{
	for (size_t i = 0; i < delivery->changes.count && !delivery->receipt.recovering; i++) {
		const struct site_change *change = &delivery->changes.list[i];

		if (change->new && !change->old && change->new->facts.shows_release &&
		    !revision_has_release(delivery->base, change->new->facts.release))
			return TRAIL_NEW_CONTENT;
	}
	return TRAIL_CONTENT;
}

/* Returns the stored receipt, whose trail then has the changes up to `done`. */
static struct bytes extend_trail(struct workspace *work, const struct site_delivery *delivery,
				 size_t done, const struct receipt *receipt)
{
	const struct receipt *old = &delivery->receipt;
	struct trail trail = trail_read(work, delivery->stored_receipt.value, old);
	int64_t sequence = lineage_reach_of(receipt);

	trail_add_content(
		&trail,
		(struct trail_step){kind_of_content(delivery), delivery->target->content, sequence},
		delivery->was_healthy);
	for (size_t i = old->applying[0] ? (size_t)old->progress : 0; i < done; i++) {
		const struct site_change *change = &delivery->changes.list[i];

		if (change->old && change->old->facts.identity == delivery->failed_job &&
		    (!change->after.size || starts_job(change)))
			trail_remove(&trail, change->old->facts.content);
		if (starts_job(change))
			trail_add(&trail,
				  (struct trail_step){change->new->facts.is_hook_run ? TRAIL_HOOK
										     : TRAIL_JOB,
						      change->new->facts.content, sequence});
	}
	return trail_write(work, &trail, delivery->stored_receipt.value, receipt);
}

static void date_values(const struct site_delivery *delivery, struct site_plan *plan)
{
	const struct receipt *old = &delivery->receipt;
	struct workspace *work = plan->txn.work;

	if (!strcmp(old->values, plan->receipt.values) ||
	    (!old->values[0] && !delivery->values.has_own))
		return;
	plan->receipt.values_ms = delivery->now_ms;
	txn_draft_put(&plan->txn, site_values_key(work, delivery->placement, delivery->site),
		      workspace_format(work, "%lld", (long long)delivery->now_ms));
}

void site_plan_make(struct workspace *work, const struct site_delivery *delivery,
		    struct site_plan *ret_plan)
{
	struct receipt *receipt = &ret_plan->receipt;
	struct site_delivery extended = *delivery;
	size_t from = 0;

	*ret_plan = (struct site_plan){
		.txn = {.work = work}, .saves = {.work = work}, .receipt = delivery->receipt};
	if (receipt->applying[0]) {
		from = (size_t)receipt->progress;
	} else {
		/* If the values change before the last transaction, another delivery follows. */
		TEXT_SET(receipt->values, delivery->values.hash);
		if (strcmp(receipt->revision, delivery->revision) != 0 || receipt->request)
			receipt->kept = receipt->replaced = 0;
	}
	from = add_changes(delivery, from, ret_plan);
	if (ret_plan->kind != PLAN_WRITE)
		return;
	date_values(delivery, ret_plan);
	record_progress(delivery, from, receipt);
	/* Invariant 4: the receipt names the revision only together with its last change. */
	fleet_assert(!receipt->applying[0] == (from >= delivery->changes.count));
	fleet_assert(!strcmp(receipt->revision, receipt->applying[0] ? delivery->receipt.revision
								     : delivery->revision));
	assert(!receipt_is_asked(receipt)); /* The next delivery needs a new answer. */
	extended.stored_receipt.value = extend_trail(work, delivery, from, receipt);
	site_plan_put_receipt(&ret_plan->txn, &extended, receipt);
}
