/* SPDX-License-Identifier: Apache-2.0 */
/* terms.h - records which member led from which revision on.  By comparing their terms, two
 * databases find out up to which revision their histories are equal.
 *
 * The terms are a record in the database, beside those of sync.  They therefore replicate with the
 * group that begins a term, are part of every snapshot, and are ignored by older releases.
 *
 * Pure values.  Errors: false means no memory, or a malformed record. */
#ifndef SHIM_PAIR_REPLICATION_TERMS_H
#define SHIM_PAIR_REPLICATION_TERMS_H

#include "api/proto/pair_stream.pb-c.h"
#include "shim/base/buffer.h"

#define TERMS_NAME BYTES_LITERAL("pair/terms")
#define TERMS_MAX 64
#define TERMS_BYTES_MAX (64 * 1024)

struct term {
	uint64_t epoch;
	uint64_t mark;
	int64_t began;
	uint32_t member;
	bool is_after_restart; /* its leader had not been in sync since its process started */
};

struct terms {
	size_t count;
	struct term list[TERMS_MAX]; /* the oldest first */
};

bool terms_read(struct bytes record, struct terms *ret_terms);
void terms_take(const Kedge__Stream__PairTerms *message, struct terms *ret_terms);
bool terms_write(const struct terms *terms, struct buffer *out);
/* If the list is full, merges terms that differ only by a restart, or else drops the oldest
 * term. */
void terms_add(struct terms *terms, const struct term *term);
/* Whether the rows from the revision foreign_from on were written by another program, and would be
 * counted to the last term. foreign_from is 0 if there are no such rows. */
bool terms_lack(const struct terms *terms, int64_t foreign_from);

/* The mark of the term that contains the revision; 0: there is none. */
uint64_t terms_mark_at(const struct terms *terms, int64_t revision);
/* The last revision of a term. */
int64_t terms_end(const struct terms *terms, size_t index, int64_t head);
/* Finds the newest term that both lists contain. */
bool terms_shared(const struct terms *a, const struct terms *b, size_t *ret_a, size_t *ret_b);
/* The newest revision up to which both histories are equal; -1: none is known. */
int64_t terms_common(const struct terms *a, int64_t a_head, const struct terms *b, int64_t b_head);

#endif
