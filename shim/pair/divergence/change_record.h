/* SPDX-License-Identifier: Apache-2.0 */
/* change_record.h - the names and values of the state records of a split brain.  Internal to
 * shim/pair/divergence. */
#ifndef SHIM_PAIR_DIVERGENCE_CHANGE_RECORD_H
#define SHIM_PAIR_DIVERGENCE_CHANGE_RECORD_H

#include "shim/pair/divergence/divergence_log.h"

static inline ProtobufCBinaryData data_of(struct bytes bytes)
{
	return (ProtobufCBinaryData){bytes.size, (uint8_t *)(uintptr_t)bytes.data};
}

static inline struct bytes bytes_in(ProtobufCBinaryData data)
{
	return bytes_of(data.data, data.len);
}

/* Returns the name of a key's record, which is in `room`. */
struct bytes change_record_name(const char *prefix, struct bytes key,
				uint8_t room[DIVERGENCE_NAME_BYTES]);
enum err change_record_put(struct apply *apply, struct bytes name, const ProtobufCMessage *message);

#endif
