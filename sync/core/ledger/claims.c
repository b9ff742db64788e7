/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/claims.h"

#include "sync/core/ledger/records.h"

void claims_fini(struct claims *claims)
{
	for (size_t i = 0; i < claims->count; i++)
		vector_fini(&claims->list[i].vector);
	claims->count = 0;
}

static void drop(struct claims *claims, size_t index)
{
	vector_fini(&claims->list[index].vector);
	claims->count--;
	memmove(claims->list + index, claims->list + index + 1,
		(claims->count - index) * sizeof(*claims->list));
}

enum err claims_add(struct claims *claims, uint64_t id, const struct vector *vector)
{
	struct claim claim = {.id = id};

	if (claims_find(claims, id))
		return ERR_OK;
	if (vector_copy(vector, &claim.vector))
		return ERR_NOMEM;
	if (claims->count == CLAIMS_MAX)
		drop(claims, 0);
	claims->list[claims->count++] = claim;
	return ERR_OK;
}

enum err claims_copy(const struct claims *from, struct claims *to)
{
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < from->count; i++)
		e = claims_add(to, from->list[i].id, &from->list[i].vector);
	return e;
}

void claims_move(struct claims *from, struct claims *to)
{
	claims_fini(to);
	*to = *from;
	from->count = 0;
}

bool claims_prune(struct claims *claims, enum group group, const struct vector *vector)
{
	size_t before = claims->count;

	for (size_t i = claims->count; i-- > 0;)
		if ((claims->list[i].id & 1) == (uint64_t)group &&
		    vector_covers(vector, &claims->list[i].vector))
			drop(claims, i);
	return claims->count < before;
}

/* --- without what has other names ------------------------------------------------------------- */

/* The same after a crash: rows may have it already. */
static uint64_t number_without(uint64_t id, const struct actor *self)
{
	uint64_t mixed = (id ^ self->incarnation) * UINT64_C(0x9e3779b97f4a7c15);

	return claim_number(mixed ^ mixed >> 32, (enum group)(id & 1));
}

uint64_t claims_forgotten(const struct claims *claims, uint64_t id, const struct actor *self)
{
	uint64_t without = number_without(id, self);

	return claims_find(claims, without) ? without : claims_find(claims, id) ? id : 0;
}

enum err claims_forget(const struct claims *from, const struct actor *actors, size_t count,
		       int64_t after, const struct actor *self, struct claims *into)
{
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < from->count; i++) {
		const struct claim *claim = &from->list[i];
		struct vector without = {0};

		e = vector_copy(&claim->vector, &without);
		for (size_t j = 0; j < count; j++)
			vector_cut(&without, &actors[j], after);
		if (!e && !vector_equal(&without, &claim->vector))
			e = claims_add(into, number_without(claim->id, self), &without);
		vector_fini(&without);
	}
	return e;
}

enum err claims_put(struct space_apply *apply, const struct claims *claims)
{
	struct buffer buffer = BUFFER_INIT(CLAIMS_MAX * (VECTOR_BYTES_MAX / 16));
	bool fits = true;

	for (size_t i = 0; fits && i < claims->count; i++)
		fits = buffer_append(&buffer, bytes_of(&claims->list[i].id, 8)) &&
		       vector_encode(&claims->list[i].vector, &buffer);
	return record_put(apply, record_named("claims"), &buffer, fits);
}

static enum err decode(struct claims *claims, struct bytes value)
{
	struct wire wire = wire_of(value);

	while (wire_left(&wire)) {
		struct claim claim = {.id = 0};
		struct bytes id;

		if (claims->count == CLAIMS_MAX || !wire_take_fixed(&wire, 8, &id) ||
		    vector_decode(&wire, &claim.vector))
			return fault(ERR_DAMAGED, "cannot decode the record of claims");
		memcpy(&claim.id, id.data, 8);
		claims->list[claims->count++] = claim;
	}
	return ERR_OK;
}

enum err claims_load(struct claims *claims, struct space_reader *reader)
{
	struct arena arena;
	struct bytes value;
	enum err e;

	arena_init(&arena, CLAIMS_MAX * (VECTOR_BYTES_MAX / 16) + KIB);
	e = record_get(reader, record_named("claims"), &arena, &value);
	if (!e)
		e = decode(claims, value);
	arena_fini(&arena);
	return e;
}

enum err claim_join(struct context *context, struct vector *joined, const struct claim *claim)
{
	enum err e = ERR_OK;

	if (!claim)
		return ERR_OK;
	if (!context->session) {
		context->session = &claim->vector;
		return ERR_OK;
	}
	if (context->session != joined)
		e = vector_copy(context->session, joined);
	if (!e)
		e = vector_merge(joined, &claim->vector);
	context->session = joined;
	return e;
}
