/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/gate/delivered.h"

#include "shim/base/slice.h"
#include "sync/core/ledger/key.h"

/* These names are those of sync/fleet, in all releases. */
#define DELIVERY_ANNOTATION "kedge.dev/delivered-generation"
#define PLACEMENT_LABEL "kedge.dev/placement"
#define HOLDER_PREFIX "kedge-images-"

struct delivery_candidate {
	struct delivery_candidate *next;
	struct sibling write;	/* the newest one, without its value */
	struct bytes placement; /* empty: any */
	bool is_of_holder;	/* An image holder and its Secrets are written without a receipt. */
	bool was_held;		/* It has arrived without a delivery, so a later one is no proof. */
};

struct receipt_search {
	struct stamper *stamper;
	struct space_apply *apply;
	const struct delivery_candidate *list;
	bool is_found;
	enum err e;
};

/* entry: only the writes of the label or annotation with this name count; NULL: all do. */
static struct sibling newest_write(const struct state *state, const char *entry)
{
	struct sibling newest = {0};

	for (size_t i = 0; i < state->count; i++)
		for (size_t j = 0; j < state->births[i].count; j++) {
			const struct cell *cell = &state->births[i].cells[j];

			for (size_t k = 0; k < cell->count; k++)
				if (cell->siblings[k].stamp >= newest.stamp &&
				    (!entry || slice_is(cell->id.entry, entry)))
					newest = cell->siblings[k];
		}
	return (struct sibling){.dot = newest.dot, .stamp = newest.stamp};
}

enum err delivered_add_candidate(const struct reading *reading, struct arena *arena,
				 struct delivery_candidate **list)
{
	struct rules_key key = scope_key(reading->stamper->scope, reading->key);
	const struct bytes value = reading->visible->value;
	struct delivery_candidate *candidate;
	struct held_record held;
	enum err e;

	if (!reading->state)
		return ERR_OK;
	e = held_record_get(reading->stamper, reading->apply, reading->key, &held);
	if (e)
		return e;
	if (value.size && memmem(value.data, value.size, PLACEMENT_LABEL, strlen(PLACEMENT_LABEL)))
		key.namespace.size = 0;
	candidate = arena_new(arena, struct delivery_candidate);
	if (!candidate || !arena_copy(arena, key.namespace, &candidate->placement))
		return fault(ERR_NOMEM, "the name of a Placement");
	candidate->write = newest_write(reading->state, NULL);
	candidate->is_of_holder = slice_skip(&key.name, HOLDER_PREFIX);
	candidate->was_held =
		reads_is_reason(held.why) && !slice_skip(&held.why, DELIVERED_UNKNOWN_MARK);
	candidate->next = *list;
	*list = candidate;
	return ERR_OK;
}

static bool visit_receipt(void *context, struct bytes key, int64_t revision)
{
	struct receipt_search *search = context;
	struct sibling delivery;
	struct open_key open;

	(void)revision;
	search->e = key_open(search->stamper, search->apply, key, &open);
	if (!search->e && !open.row.is_lost)
		search->e = key_read_state(&open, NULL);
	delivery = newest_write(&open.state, DELIVERY_ANNOTATION);
	key_close(&open);
	slice_skip(&key, DELIVERED_RECEIPTS);
	for (const struct delivery_candidate *one = search->list; one; one = one->next)
		search->is_found |= one->is_of_holder ||
				    dot_equal(&one->write.dot, &delivery.dot) ||
				    (!one->was_held && one->write.stamp < delivery.stamp &&
				     (!one->placement.size || bytes_equal(one->placement, key)));
	return !search->e && !search->is_found;
}

enum err delivered_is_any(struct stamper *stamper, struct space_apply *apply,
			  const struct delivery_candidate *list, bool *ret_is)
{
	struct receipt_search search = {stamper, apply, list, .is_found = false};
	enum err e = list ? space_visit_keys(apply, BYTES_LITERAL(DELIVERED_RECEIPTS),
					     visit_receipt, &search)
			  : ERR_OK;

	*ret_is = search.is_found;
	return e ? e : search.e;
}
