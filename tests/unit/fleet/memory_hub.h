/* SPDX-License-Identifier: Apache-2.0 */
/* memory_hub.h - a fleet controller on a store in memory, whose sites answer every receipt.
 *
 * The store has no history, and nothing happens during a step.  The simulator covers races. */
#ifndef TESTS_UNIT_FLEET_MEMORY_HUB_H
#define TESTS_UNIT_FLEET_MEMORY_HUB_H

#include "sync/fleet/controller.h"
#include "sync/fleet/records/receipt.h"
#include "tests/unit/fleet/objects.h"

#define HUB_KEYS_MAX 2000
#define HUB_READ_BYTES_MAX 100000
#define HUB_STEPS_MAX 200 /* in one second; more mean that the controller never rests */

static struct {
	struct kv kvs[HUB_KEYS_MAX]; /* in the order of their keys */
	size_t count;
	int64_t revision, now_ms;
	bool is_full, was_too_large;
	const char *disconnected; /* a prefix of twins whose sites do not answer, or NULL */
	const char *stray_key;	  /* replaces the keys in lists of revisions, or NULL */
	struct bytes changed[HUB_KEYS_MAX];
	size_t changed_count;
	struct fleet_controller *controller;
	/* For the next controller; commands never have it. */
	enum fleet_validity (*supports)(void *, struct bytes, struct bytes, char *);
} hub;

static inline size_t hub_index_of(struct bytes key)
{
	size_t at = 0;

	while (at < hub.count && bytes_compare(hub.kvs[at].key, key) < 0)
		at++;
	return at;
}

static inline struct kv hub_find(struct bytes key)
{
	size_t at = hub_index_of(key);

	return at < hub.count && bytes_equal(hub.kvs[at].key, key) ? hub.kvs[at] : (struct kv){0};
}

/* An empty value deletes the key. */
static inline void hub_write(struct bytes key, struct bytes value)
{
	size_t at = hub_index_of(key), old = hub_find(key).mod_revision != 0, new = value.size != 0;

	assert_true(hub.count < HUB_KEYS_MAX && hub.changed_count < HUB_KEYS_MAX);
	key = WORKSPACE_JOIN(&work, key);
	memmove(hub.kvs + at + new, hub.kvs + at + old, (hub.count - at - old) * sizeof(*hub.kvs));
	hub.count += new - old;
	if (new)
		hub.kvs[at] = (struct kv){key, WORKSPACE_JOIN(&work, value),
					  .mod_revision = hub.revision};
	hub.changed[hub.changed_count++] = key;
}

static inline void hub_put(const char *key, struct bytes value)
{
	hub.revision++;
	hub_write(bytes_of_string(key), value);
}

static inline struct bytes hub_get(const char *key)
{
	struct kv kv = hub_find(bytes_of_string(key));

	return kv.mod_revision ? kv.value : NO_OBJECT;
}

/* Returns the size of the answer. */
static inline size_t hub_read_range(const struct range_op *range, struct arena *arena,
				    struct range_result *result)
{
	size_t first = hub_index_of(range->key), bytes = 0;
	size_t count = range->end.size ? hub_index_of(range->end) - first
				       : hub_find(range->key).mod_revision != 0;

	*result = (struct range_result){.revision = hub.revision,
					.more = range->limit && count > (size_t)range->limit};
	result->kv_count = result->more ? (size_t)range->limit : count;
	result->kvs = arena_calloc(arena, count + 1, sizeof(*result->kvs));
	for (size_t i = 0; i < result->kv_count; i++) {
		result->kvs[i] = hub.kvs[first + i];
		result->kvs[i].value.size *= !range->keys_only;
		bytes += result->kvs[i].value.size;
	}
	for (size_t i = 0; hub.stray_key && range->keys_only && i < result->kv_count; i++)
		if (key_starts_with(range->key, FLEET_REVISIONS))
			result->kvs[i].key = bytes_of_string(hub.stray_key);
	return bytes;
}

static inline bool hub_read(void *context, const struct range_op *ranges, size_t count,
			    struct arena *arena, struct range_result *ret_results)
{
	size_t bytes = 0;

	(void)context;
	for (size_t i = 0; i < count; i++)
		bytes += hub_read_range(&ranges[i], arena, &ret_results[i]);
	hub.was_too_large = bytes > HUB_READ_BYTES_MAX;
	return !hub.was_too_large;
}

static inline bool hub_was_too_large(void *context)
{
	(void)context;
	return hub.was_too_large;
}

static inline enum fleet_commit_result hub_run_txn(const struct etcd_txn *txn)
{
	if (hub.is_full && txn->put_count)
		return FLEET_FAILED;
	for (size_t i = 0; i < txn->condition_count; i++)
		if (hub_find(txn->conditions[i].key).mod_revision !=
		    txn->conditions[i].mod_revision)
			return FLEET_CONFLICT;
	hub.revision++;
	for (size_t i = 0; i < txn->put_count; i++)
		hub_write(txn->puts[i].key, txn->puts[i].value);
	for (size_t i = 0; i < txn->delete_count; i++)
		hub_write(txn->deletes[i], NO_OBJECT);
	return FLEET_COMMITTED;
}

static inline void hub_commit(void *context, struct fleet_commit *commits, size_t count)
{
	(void)context;
	for (size_t i = 0; i < count; i++) {
		commits[i].result = hub_run_txn(&commits[i].txn);
		commits[i].revision = hub.revision;
	}
}

static inline int64_t hub_time(void *context)
{
	(void)context;
	return hub.now_ms;
}

/* For commands if `only_site` is not NULL. */
static inline struct fleet_controller *hub_new_controller(const char *only_site)
{
	static const struct clock clock = {.wall_ms = hub_time};
	static const struct fleet_store store = {.clock = &clock,
						 .read = hub_read,
						 .was_too_large = hub_was_too_large,
						 .commit = hub_commit};
	static struct fleet_store serving;

	serving = store;
	serving.supports = hub.supports;
	return fleet_controller_new(&(struct fleet_config){.store = only_site ? &store : &serving,
							   .rules = rules,
							   .kubernetes_minor = 37,
							   .binary_minor = 39,
							   .quiet_ms = 2000,
							   .txn_objects_max = 2,
							   .only_site = only_site});
}

/* Does what a site's controller manager does, and then its kedge. */
static inline void hub_answer(struct kv kv)
{
	enum { STATUS = 3, OBSERVED_GENERATION = 3 };
	struct stored_object object;
	struct receipt receipt;
	struct stored_edit edit;
	struct workspace own;
	struct bytes value;
	bool is_open;

	workspace_init(&own);
	is_open = kv.key.data && receipt_read(&own, kv.value, &receipt) &&
		  receipt.observed < receipt.generation;
	workspace_fini(&own);
	if (!is_open)
		return;
	stored_open(&work, kv.value, &object);
	edit = stored_edit_copy(&work, &object);
	stored_edit_set(
		&edit, "status", NULL,
		workspace_field(&work, STATUS,
				workspace_number(&work, OBSERVED_GENERATION, receipt.generation)));
	value = stored_edit_finish(&edit);
	hub_put((const char *)kv.key.data, receipt_write_check(&work, &receipt, value));
}

/* Returns whether the controller has more to do. */
static inline bool hub_step(void)
{
	for (size_t i = 0; i < hub.changed_count; i++)
		fleet_controller_notify(hub.controller, hub.changed[i]);
	hub.changed_count = 0;
	return fleet_controller_step(hub.controller) != FLEET_STEP_IDLE;
}

static inline bool hub_is_answered(struct bytes key)
{
	const char *text = (const char *)key.data;

	return (strstr(text, RECEIPT_KEYS "shop") || strstr(text, RECEIPT_KEYS "team")) &&
	       !key_starts_with(key, FLEET_TWINS "silent") &&
	       !(hub.disconnected && key_starts_with(key, hub.disconnected));
}

/* Sites answer once a second, unless their name begins with "silent". */
static inline void hub_run(int seconds)
{
	for (; seconds; seconds--, hub.now_ms += 1000) {
		for (size_t i = 0; i < hub.count; i++)
			if (hub_is_answered(hub.kvs[i].key))
				hub_answer(hub.kvs[i]);
		for (int steps = 0; hub_step(); steps++)
			assert_true(steps < HUB_STEPS_MAX);
	}
}

static inline void hub_restart_controller(void)
{
	fleet_controller_free(hub.controller);
	hub.controller = hub_new_controller(NULL);
}

#endif
