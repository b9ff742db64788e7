/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/read/read.h"

#include <assert.h>
#include <stdlib.h>

static bool default_order(const struct range_op *op)
{
	return op->order == SORT_NONE || (op->target == SORT_KEY && op->order == SORT_ASCEND);
}

static bool has_filters(const struct range_op *op)
{
	return op->min_mod_revision || op->max_mod_revision || op->min_create_revision ||
	       op->max_create_revision;
}

/* etcd's FastKeysOnly: answered from its index, which does not know leases. */
static bool fast_keys_only(const struct range_op *op)
{
	return op->keys_only && op->target != SORT_VALUE;
}

/* --- finding --------------------------------------------------------------------------------- */

static bool filtered_out(const struct range_op *op, const struct version *version)
{
	int64_t mod = row_main(version->row);
	int64_t create = version->create_revision;

	return (op->max_mod_revision && mod > op->max_mod_revision) ||
	       (op->min_mod_revision && mod < op->min_mod_revision) ||
	       (op->max_create_revision && create > op->max_create_revision) ||
	       (op->min_create_revision && create < op->min_create_revision);
}

static bool set_grow(struct range_set *set)
{
	size_t capacity = 4 * set->capacity;
	struct range_item *items;

	if (set->count < set->capacity)
		return true;
	items = reallocarray(set->items == set->inline_items ? NULL : set->items, capacity,
			     sizeof(*items));
	if (!items)
		return false;
	if (set->items == set->inline_items)
		memcpy(items, set->inline_items, sizeof(set->inline_items));
	set->items = items;
	set->capacity = capacity;
	return true;
}

/* A long list may be sent for minutes: gives back the room that it does not use. */
static void set_trim(struct range_set *set)
{
	struct range_item *items;

	if (set->count <= RANGE_ITEMS_KEPT || set->count == set->capacity)
		return;
	items = reallocarray(set->items, set->count, sizeof(*items));
	if (!items)
		return;
	set->items = items;
	set->capacity = set->count;
}

static bool add_item(struct range_search *search, struct bytes key, const struct version *version)
{
	struct range_set *set = search->set;
	struct range_item *item;

	if (!set_grow(set)) {
		search->err = fault(ERR_NOMEM, "a range of more than %zu keys", set->count);
		return false;
	}
	item = &set->items[set->count++];
	item->row = version->row;
	item->kv = (struct kv){
		.key = key,
		.value = bytes_of(NULL, version->value_bytes),
		.create_revision = version->create_revision,
		.mod_revision = row_main(version->row),
		.version = version->version,
		.lease = fast_keys_only(search->op) ? 0 : version->lease,
	};
	return true;
}

static bool visit(void *context, struct bytes key, const struct version *version)
{
	struct range_search *search = context;

	search->last = key;
	search->set->total++;
	if (!filtered_out(search->op, version) && !add_item(search, key, version))
		return false;
	if (search->set->count >= search->fetch_max)
		return false;
	search->is_cut = ++search->step_keys >= RANGE_STEP_KEYS;
	return !search->is_cut;
}

static void lock_shared(const struct range_source *source)
{
	if (source->index_lock)
		pthread_rwlock_rdlock(source->index_lock);
}

static void unlock_shared(const struct range_source *source)
{
	if (source->index_lock)
		pthread_rwlock_unlock(source->index_lock);
}

static void find_one(struct range_search *search)
{
	const struct range_op *op = search->op;
	const struct version *version;
	struct version room;

	lock_shared(&search->source);
	version = index_get(search->source.index, op->key, search->revision, &room);
	if (version && !version->tombstone) {
		search->set->total = 1;
		if (!op->count_only && !filtered_out(op, version))
			add_item(search, op->key, version);
	}
	unlock_shared(&search->source);
}

/* The next step begins with the key that follows the last one directly. */
static enum err note_place(struct range_search *search)
{
	size_t size = search->last.size + 1;
	uint8_t *place = realloc(search->place, size);

	if (!place)
		return fault(ERR_NOMEM, "a key of %zu bytes", size);
	search->place = place;
	memcpy(place, search->last.data, size - 1);
	place[size - 1] = 0;
	search->from = bytes_of(place, size);
	return ERR_OK;
}

static enum err find_many(struct range_search *search)
{
	search->is_cut = false;
	search->step_keys = 0;
	lock_shared(&search->source);
	index_scan(search->source.index, search->from, search->op->end, search->revision, visit,
		   search);
	unlock_shared(&search->source);
	if (search->is_cut && !search->err)
		search->err = note_place(search);
	if (search->err)
		return search->err;
	return search->is_cut ? ERR_AGAIN : ERR_OK;
}

/* --- order ----------------------------------------------------------------------------------- */

struct sort_entry {
	const struct range_item *item;
	const uint8_t *value; /* for SORT_VALUE */
};

struct sort_rule {
	enum sort_target target;
	bool descending;
};

static int compare_numbers(int64_t a, int64_t b)
{
	return a < b ? -1 : a > b;
}

static int compare_entries(const void *left, const void *right, void *context)
{
	const struct sort_entry *a = left, *b = right;
	const struct sort_rule *rule = context;
	int order = 0;

	switch (rule->target) {
	case SORT_KEY:
		order = bytes_compare(a->item->kv.key, b->item->kv.key);
		break;
	case SORT_VERSION:
		order = compare_numbers(a->item->kv.version, b->item->kv.version);
		break;
	case SORT_CREATE:
		order = compare_numbers(a->item->kv.create_revision, b->item->kv.create_revision);
		break;
	case SORT_MOD:
		order = compare_numbers(a->item->kv.mod_revision, b->item->kv.mod_revision);
		break;
	case SORT_VALUE:
		order = bytes_compare(bytes_of(a->value, a->item->kv.value.size),
				      bytes_of(b->value, b->item->kv.value.size));
		break;
	}
	if (order)
		return rule->descending ? -order : order;
	/* Ties keep key order, as etcd's insertion sort of short lists does. */
	return a->item < b->item ? -1 : a->item > b->item;
}

static enum err wishes_of(const struct range_set *set, struct value_wish **ret_wishes,
			  size_t *ret_bytes)
{
	struct value_wish *wishes = calloc(set->count ? set->count : 1, sizeof(*wishes));
	size_t bytes = 0;

	if (!wishes)
		return fault(ERR_NOMEM, "a range of %zu keys", set->count);
	for (size_t i = 0; i < set->count; i++) {
		wishes[i] = (struct value_wish){set->items[i].row, set->items[i].kv.value.size};
		bytes += wishes[i].value_bytes;
	}
	*ret_wishes = wishes;
	*ret_bytes = bytes;
	return ERR_OK;
}

/* All values in one allocation, for sorting by them. */
static enum err load_values(struct conn *conn, const struct range_set *set, uint8_t **ret_values)
{
	struct value_wish *wishes;
	uint8_t *values;
	size_t bytes;
	enum err e = wishes_of(set, &wishes, &bytes);

	if (e)
		return e;
	values = bytes > CALL_ARENA_BYTES_MAX ? NULL : malloc(bytes + 1);
	e = values ? conn_values_read(conn, wishes, set->count, values)
		   : fault(ERR_NOMEM, "%zu bytes of values to sort by", bytes);
	free(wishes);
	if (e)
		free(values);
	else
		*ret_values = values;
	return e;
}

static enum err sort_set(const struct range_source *source, const struct range_op *op,
			 struct range_set *set)
{
	struct sort_rule rule = {op->target, op->order == SORT_DESCEND};
	struct sort_entry *entries = NULL;
	struct range_item *sorted = NULL;
	uint8_t *values = NULL;
	size_t offset = 0;
	enum err e = ERR_OK;

	if (op->target == SORT_VALUE)
		e = load_values(source->conn, set, &values);
	entries = calloc(set->count, sizeof(*entries));
	sorted = calloc(set->count, sizeof(*sorted));
	if (!e && (!entries || !sorted))
		e = fault(ERR_NOMEM, "sorting %zu keys", set->count);
	for (size_t i = 0; i < set->count && !e; i++) {
		entries[i].item = &set->items[i];
		entries[i].value = values ? values + offset : NULL;
		offset += set->items[i].kv.value.size;
	}
	if (!e) {
		qsort_r(entries, set->count, sizeof(*entries), compare_entries, &rule);
		for (size_t i = 0; i < set->count; i++)
			sorted[i] = *entries[i].item;
		memcpy(set->items, sorted, set->count * sizeof(*sorted));
	}
	free(values);
	free(entries);
	free(sorted);
	return e;
}

/* --- the whole ------------------------------------------------------------------------------- */

void range_set_fini(struct range_set *set)
{
	if (set->items != set->inline_items)
		free(set->items);
	set->items = NULL;
}

static void count_all(struct range_search *search)
{
	const struct range_op *op = search->op;

	lock_shared(&search->source);
	search->set->total = index_count(search->source.index, op->key, op->end, search->revision);
	unlock_shared(&search->source);
}

static enum err find(struct range_search *search)
{
	enum err e;

	if (range_is_single(search->op->end)) {
		find_one(search);
		return search->err;
	}
	if (search->op->count_only) {
		count_all(search);
		return ERR_OK;
	}
	e = find_many(search);
	if (!e && search->set->count >= search->fetch_max)
		count_all(search);
	return e;
}

/* All is found: puts it in order and cuts it to the limit. */
static enum err finish(struct range_search *search)
{
	const struct range_op *op = search->op;
	struct range_set *set = search->set;
	enum err e = ERR_OK;

	/* A target without an order sorts upwards, but only what the limit had let through. */
	if (set->count > 1 && (op->target != SORT_KEY || op->order == SORT_DESCEND))
		e = sort_set(&search->source, op, set);
	if (e)
		return e;
	if (op->limit > 0 && (uint64_t)op->limit < set->count) {
		set->count = (size_t)op->limit;
		set->more = true;
	}
	set_trim(set);
	for (size_t i = 0; op->keys_only && i < set->count; i++)
		set->items[i].kv.value.size = 0;
	return ERR_OK;
}

void range_search_init(struct range_search *search, const struct range_source *source,
		       const struct range_op *op, int64_t revision, struct range_set *set)
{
	bool is_limited = op->limit > 0 && default_order(op) && !has_filters(op) &&
			  (uint64_t)op->limit < SIZE_MAX - 1;

	set->items = set->inline_items;
	set->count = 0;
	set->capacity = RANGE_ITEMS_INLINE;
	set->total = 0;
	set->more = false;
	*search = (struct range_search){
		.source = *source,
		.op = op,
		.revision = revision,
		.set = set,
		.fetch_max = is_limited ? (size_t)op->limit + 1 : SIZE_MAX,
		.from = op->key,
	};
}

enum err range_search_step(struct range_search *search)
{
	enum err e = find(search);

	return e ? e : finish(search);
}

void range_search_fini(struct range_search *search)
{
	free(search->place);
	search->place = NULL;
}

enum err range_gather(const struct range_source *source, const struct range_op *op,
		      int64_t revision, struct range_set *set)
{
	struct range_search search;
	enum err e;

	range_search_init(&search, source, op, revision, set);
	do
		e = range_search_step(&search);
	while (e == ERR_AGAIN);
	range_search_fini(&search);
	if (e)
		range_set_fini(set);
	return e;
}

static enum err deliver_values(const struct range_source *source, const struct range_set *set,
			       struct arena *arena, struct kv *kvs)
{
	struct value_wish one, *wishes = &one;
	size_t bytes = 0;
	uint8_t *room;
	enum err e = ERR_OK;

	if (set->count == 1) {
		one = (struct value_wish){set->items[0].row, set->items[0].kv.value.size};
		bytes = one.value_bytes;
	} else {
		e = wishes_of(set, &wishes, &bytes);
	}
	if (e)
		return e;
	room = arena_alloc(arena, bytes + 1);
	e = room ? conn_values_read(source->conn, wishes, set->count, room)
		 : fault(ERR_NOMEM, "an answer of %zu bytes", bytes);
	for (size_t i = 0; i < set->count && !e; i++) {
		kvs[i].value.data = kvs[i].value.size ? room : NULL;
		room += kvs[i].value.size;
	}
	if (wishes != &one)
		free(wishes);
	return e;
}

enum err range_deliver(const struct range_source *source, const struct range_op *op,
		       const struct range_set *set, struct arena *arena,
		       struct range_result *ret_result)
{
	struct range_result result = {.count = set->total, .more = set->more};
	enum err e;

	if (set->count) {
		result.kvs = arena_calloc(arena, set->count, sizeof(*result.kvs));
		if (!result.kvs)
			return fault(ERR_NOMEM, "an answer of %zu keys", set->count);
		result.kv_count = set->count;
		for (size_t i = 0; i < set->count; i++) {
			result.kvs[i] = set->items[i].kv;
			if (!arena_copy(arena, set->items[i].kv.key, &result.kvs[i].key))
				return fault(ERR_NOMEM, "an answer of %zu keys", set->count);
		}
		e = op->keys_only ? ERR_OK : deliver_values(source, set, arena, result.kvs);
		if (e)
			return e;
	}
	result.revision = ret_result->revision;
	*ret_result = result;
	return ERR_OK;
}
