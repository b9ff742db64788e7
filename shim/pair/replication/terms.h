/* SPDX-License-Identifier: Apache-2.0 */
/* terms.h - who led from which revision on: by this two stores know how far they have one history.
 *
 * Kept as a record beside those of sync, so each group that begins a term brings it to the other
 * box, a snapshot has it, and an older kedge leaves it alone.
 * Pure values.  Errors: false: no memory, or what was read is no list of terms. */
#ifndef SHIM_PAIR_TERMS_H
#define SHIM_PAIR_TERMS_H

#include "api/proto/pair_stream.pb-c.h"
#include "shim/base/buffer.h"

#define TERMS_NAME BYTES_LITERAL("pair/terms")
#define TERMS_MAX 64
#define TERMS_BYTES_MAX (64 * 1024)

struct term {
	uint64_t turn;
	uint64_t mark;
	int64_t began;
	uint32_t box;
	bool is_after_restart; /* its leader had not been in sync since its process started */
};

struct terms {
	size_t count;
	struct term list[TERMS_MAX]; /* the oldest first */
};

bool terms_read(struct bytes record, struct terms *ret_terms);
void terms_take(const Kedge__Stream__PairTerms *message, struct terms *ret_terms);
bool terms_write(const struct terms *terms, struct buffer *out);
/* A full list first merges terms that differ only by a restart; failing that, its oldest goes. */
void terms_add(struct terms *terms, const struct term *term);
/* Whether the rows from this revision on are of a stranger, and count as the last term's; 0: there
 * are none. */
bool terms_lack(const struct terms *terms, int64_t strange);

/* The last revision of a term. */
int64_t terms_end(const struct terms *terms, size_t index, int64_t head);
/* Finds the newest term that both lists contain. */
bool terms_shared(const struct terms *a, const struct terms *b, size_t *ret_a, size_t *ret_b);
/* The newest revision up to which both histories are one; -1: none is known. */
int64_t terms_common(const struct terms *a, int64_t a_head, const struct terms *b, int64_t b_head);

#endif
