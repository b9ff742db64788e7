/* SPDX-License-Identifier: Apache-2.0 */
/* group_codec.h - encodes and decodes groups as PairStream messages (api/proto/pair_stream.proto).
 *
 * The codec is written by hand, because a group may have a million rows.  Rows are encoded one at a
 * time, and are decoded in place when the store asks for them.
 *
 * Ownership: a decoded group owns its messages until group_in_free().
 * Threads: one at a time.
 * Errors: false means no memory, or a malformed message. */
#ifndef SHIM_PAIR_REPLICATION_GROUP_CODEC_H
#define SHIM_PAIR_REPLICATION_GROUP_CODEC_H

#include "shim/base/buffer.h"
#include "shim/store/db/conn.h"
#include "shim/store/group.h"

/* --- encoding: all functions append ----------------------------------------------------------- */

bool encode_number_field(struct buffer *out, uint32_t field, int64_t number);
bool encode_bytes_field(struct buffer *out, uint32_t field, struct bytes bytes);
bool group_encode_lease(struct buffer *out, const struct group_lease *lease);
bool group_encode_state(struct buffer *out, const struct group_state *state);
/* Encodes a row as it is stored, for a full copy and for catching up. */
bool group_encode_row(struct buffer *out, const struct row *row);
/* Omits the rows before the index `from`, which the peer already has. */
bool group_encode(struct buffer *out, const struct store_group *group, size_t from);
bool group_encode_rows(struct buffer *out, const struct store_group *group, size_t from);

/* --- decoding --------------------------------------------------------------------------------- */

/* One group, from one message or several that follow one another. */
struct group_in {
	struct store_group group;
	struct buffer *messages;
	size_t message_count;
	struct group_lease *leases;
	struct group_state *states;
	bool is_last;	 /* the last part of a catch-up or a copy was added */
	uint64_t number; /* 0: none */
	uint64_t behind; /* the number of rows that were sent before these */

	/* The read position, because the store asks for the rows in order. */
	size_t next_row;
	size_t at_message;
	struct bytes rest;
};

void group_in_init(struct group_in *in);
/* Takes the memory of the message, also when it fails. */
bool group_in_add(struct group_in *in, struct buffer *message);
/* Appends the continuation of the same group, and takes its memory. */
bool group_in_join(struct group_in *in, struct group_in *next);
void group_in_free(struct group_in *in);

/* Calls fn for each row of one message, in its stored form. */
typedef enum err group_row_fn(void *context, const struct row *row);
enum err group_decode_rows(struct bytes message, group_row_fn *fn, void *context);

#endif
