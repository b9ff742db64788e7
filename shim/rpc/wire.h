/* SPDX-License-Identifier: Apache-2.0 */
/* wire.h - writing protobuf by hand, for the answers that are many or big.
 *
 * Every message is sized first (wire_x_size) and then written into room of exactly that size
 * (wire_put_x, which returns the end of what it wrote): one allocation, one pass, no copy.
 * proto3's rule holds throughout: a scalar of value zero is left out, in size and in bytes. */
#ifndef SHIM_RPC_WIRE_H
#define SHIM_RPC_WIRE_H

#include "api/op.h"
#include "api/writer.h"
#include "shim/base/bytes.h"

/* ids and term of the server; a part of zero is left out, as inside of a transaction. */
struct wire_header {
	uint64_t cluster_id;
	uint64_t member_id;
	int64_t revision;
	uint64_t raft_term;
};

/* --- what every service shares --- */

size_t wire_header_size(const struct wire_header *header); /* of the contents, without the tag */
uint8_t *wire_put_header(uint8_t *to, const struct wire_header *header);

/* mvccpb.KeyValue, contents only.  The value is the fifth of six fields, so a message can be
 * written around a value that comes later: head (ends with the value's length), value, tail. */
size_t wire_kv_size(const struct kv *kv);
size_t wire_kv_head_size(const struct kv *kv);
uint8_t *wire_put_kv_head(uint8_t *to, const struct kv *kv);
size_t wire_kv_tail_size(const struct kv *kv);
uint8_t *wire_put_kv_tail(uint8_t *to, const struct kv *kv);
uint8_t *wire_put_kv(uint8_t *to, const struct kv *kv);

#endif
