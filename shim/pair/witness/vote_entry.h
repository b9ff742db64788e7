/* SPDX-License-Identifier: Apache-2.0 */
/* vote_entry.h - how the witness stores the entry of one pair.  Internal to witness_votes.c.
 *
 * Threads: one at a time.  Errors: a message in problem[]. */
#ifndef SHIM_PAIR_WITNESS_VOTE_ENTRY_H
#define SHIM_PAIR_WITNESS_VOTE_ENTRY_H

#include "shim/pair/witness/witness_votes.h"

#define VOTE_PATH_BYTES 4096
#define VOTE_NAME_LETTERS (2 * (size_t)PAIR_ID_BYTES)

struct vote_entry {
	struct vote_entry *next;
	uint8_t pair[PAIR_ID_BYTES];
	uint64_t epoch;
	uint8_t member; /* of the latest vote or registration */
	uint64_t nonce; /* of the latest vote; 0: unknown; or REGISTERED */
	int64_t version;
	bool is_unused;	  /* registered, and not asked about since */
	int64_t asked_ns; /* time of the latest request, or of the start; only with a clock */
};

struct vote_storage {
	char *directory;
	const struct votes_backend *backend; /* NULL: entries are files */
};

void vote_entry_path(const struct vote_storage *storage, const uint8_t pair[PAIR_ID_BYTES],
		     char path[VOTE_PATH_BYTES]);
/* Fills in the entry of entry->pair.  KEY_NOT_FOUND: none is stored. */
enum err vote_entry_read(const struct vote_storage *storage, struct vote_entry *entry,
			 char problem[PAIR_PROBLEM_BYTES]);
/* The entry is durable when the function returns. */
enum err vote_entry_write(const struct vote_storage *storage, const struct vote_entry *entry,
			  char problem[PAIR_PROBLEM_BYTES]);

#endif
