/* SPDX-License-Identifier: Apache-2.0 */
/* group_code.h - groups as the bytes of a PairStream (api/proto/pair_stream.proto), and back.
 *
 * Written by hand, because a group may have a million rows: they are encoded one after the other,
 * and decoded where they lie when the store asks for them.
 * Ownership: a decoded group owns its messages until group_in_free().  Threads: one at a time.
 * Errors: false: no memory, or what came is no group. */
#ifndef SHIM_PAIR_GROUP_CODE_H
#define SHIM_PAIR_GROUP_CODE_H

#include "shim/base/buffer.h"
#include "shim/store/conn.h"
#include "shim/store/group.h"

/* --- out: all append -------------------------------------------------------------------------- */

bool code_number(struct buffer *out, uint32_t field, int64_t number);
bool code_bytes(struct buffer *out, uint32_t field, struct bytes bytes);
bool code_lease(struct buffer *out, const struct group_lease *lease);
bool code_state(struct buffer *out, const struct group_state *state);
/* As it is stored, for a copy and for catching up. */
bool code_row(struct buffer *out, const struct row *row);
/* The rows from `from` on: the other has those before it. */
bool code_group(struct buffer *out, const struct store_group *group, size_t from);
bool code_group_rows(struct buffer *out, const struct store_group *group, size_t from);

/* --- in --------------------------------------------------------------------------------------- */

/* One group, from one message or several that follow one another. */
struct group_in {
	struct store_group group;
	struct buffer *messages;
	size_t message_count;
	struct group_lease *leases;
	struct group_state *states;
	bool is_last;	 /* of several parts */
	uint64_t number; /* 0: none */
	uint64_t behind; /* rows that came before these */

	/* Where the rows were read last: they are asked for in order. */
	size_t next_row;
	size_t at_message;
	struct bytes rest;
};

void group_in_init(struct group_in *in);
/* Takes the memory of the message, also when it fails. */
bool group_in_add(struct group_in *in, struct buffer *message);
/* What comes next of the same group, whose memory it takes. */
bool group_in_join(struct group_in *in, struct group_in *next);
void group_in_free(struct group_in *in);

/* The rows of one message, each as it is stored. */
typedef enum err code_row_fn(void *context, const struct row *row);
enum err code_rows(struct bytes message, code_row_fn *fn, void *context);

#endif
