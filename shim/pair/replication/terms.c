/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/replication/terms.h"

#include "shim/pair/mistakes.h"

void terms_take(const Kedge__Stream__PairTerms *message, struct terms *ret_terms)
{
	size_t count = message ? message->n_terms : 0;
	size_t first = count > TERMS_MAX ? count - TERMS_MAX : 0;

	ret_terms->count = count - first;
	for (size_t i = first; i < count; i++) {
		const Kedge__Stream__PairTerm *term = message->terms[i];
		int64_t began = term->began > 0 ? term->began : 0; /* terms_end() subtracts 1 */

		ret_terms->list[i - first] = (struct term){term->epoch, term->mark, began,
							   term->member, term->is_after_restart};
	}
}

bool terms_read(struct bytes record, struct terms *ret_terms)
{
	Kedge__Stream__PairTerms *message =
		kedge__stream__pair_terms__unpack(NULL, record.size, record.data);

	if (!message)
		return false;
	terms_take(message, ret_terms);
	kedge__stream__pair_terms__free_unpacked(message, NULL);
	return true;
}

bool terms_write(const struct terms *terms, struct buffer *out)
{
	Kedge__Stream__PairTerm term[TERMS_MAX], *list[TERMS_MAX];
	Kedge__Stream__PairTerms message = KEDGE__STREAM__PAIR_TERMS__INIT;

	for (size_t i = 0; i < terms->count; i++) {
		term[i] = (Kedge__Stream__PairTerm)KEDGE__STREAM__PAIR_TERM__INIT;
		term[i].epoch = terms->list[i].epoch;
		term[i].mark = terms->list[i].mark;
		term[i].began = terms->list[i].began;
		term[i].member = terms->list[i].member;
		term[i].is_after_restart = terms->list[i].is_after_restart;
		list[i] = &term[i];
	}
	message.terms = list;
	message.n_terms = terms->count;
	if (!buffer_reserve(out, kedge__stream__pair_terms__get_packed_size(&message)))
		return false;
	out->size += kedge__stream__pair_terms__pack(&message, buffer_end(out));
	return true;
}

static bool is_same_leader(const struct term *a, const struct term *b)
{
	return a->epoch == b->epoch && a->member == b->member;
}

/* A leader that restarts often while its peer is away must not forget the last term that the peer
 * has.  The peer became a follower in the last term of an epoch, so earlier ones can be merged.
 * The merged term gets a new mark, because it is not the same as either of its parts. */
static void make_room(struct terms *terms)
{
	struct term *list = terms->list;
	size_t dropped = 0;

	for (size_t i = 0; !dropped && i + 2 < terms->count; i++) {
		if (!is_same_leader(&list[i], &list[i + 1]) ||
		    !is_same_leader(&list[i], &list[i + 2]))
			continue;
		list[i].mark = list[i].mark * 31 + list[i + 1].mark;
		dropped = i + 1;
	}
	terms->count--;
	memmove(list + dropped, list + dropped + 1, (terms->count - dropped) * sizeof(*list));
}

void terms_add(struct terms *terms, const struct term *term)
{
	pair_assert(terms->count <= TERMS_MAX);
	if (terms->count == TERMS_MAX)
		make_room(terms);
	terms->list[terms->count++] = *term;
}

/* A member that has led since those rows were written has begun a term after them. */
bool terms_lack(const struct terms *terms, int64_t foreign_from)
{
	return foreign_from &&
	       (!terms->count || terms->list[terms->count - 1].began <= foreign_from);
}

static bool is_same(const struct term *a, const struct term *b)
{
	return a->epoch == b->epoch && a->mark == b->mark && a->began == b->began &&
	       a->member == b->member;
}

uint64_t terms_mark_at(const struct terms *terms, int64_t revision)
{
	for (size_t i = terms->count; i-- > 0;)
		if (terms->list[i].began <= revision)
			return terms->list[i].mark;
	return 0;
}

int64_t terms_end(const struct terms *terms, size_t index, int64_t head)
{
	pair_assert(index < terms->count);
	return index + 1 < terms->count ? terms->list[index + 1].began - 1 : head;
}

bool terms_shared(const struct terms *a, const struct terms *b, size_t *ret_a, size_t *ret_b)
{
	for (size_t i = a->count; i-- > 0;) {
		for (size_t j = b->count; j-- > 0;) {
			if (!is_same(&a->list[i], &b->list[j]))
				continue;
			*ret_a = i;
			*ret_b = j;
			return true;
		}
	}
	return false;
}

/* Only its leader wrote in a term, and in order.  So both histories are equal up to the point where
 * the term ends first. */
int64_t terms_common(const struct terms *a, int64_t a_head, const struct terms *b, int64_t b_head)
{
	int64_t a_end, b_end;
	size_t i, j;

	if (!terms_shared(a, b, &i, &j))
		return -1;
	a_end = terms_end(a, i, a_head);
	b_end = terms_end(b, j, b_head);
	return a_end < b_end ? a_end : b_end;
}
