/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/divergence/change_record.h"

#include "shim/base/limits.h"

#include <assert.h>
#include <openssl/sha.h>

#define NAMED_BYTES_MAX 1024 /* a longer key is replaced by its digest in the record's name */

struct bytes change_record_name(const char *prefix, struct bytes key,
				uint8_t room[DIVERGENCE_NAME_BYTES])
{
	struct bytes start = bytes_of_string(prefix);

	assert(start.size + NAMED_BYTES_MAX < DIVERGENCE_NAME_BYTES);
	memcpy(room, start.data, start.size);
	if (key.size <= NAMED_BYTES_MAX && key.size != SHA256_DIGEST_LENGTH) {
		memcpy(room + start.size, key.data, key.size);
		return bytes_of(room, start.size + key.size);
	}
	SHA256(key.data, key.size, room + start.size);
	return bytes_of(room, start.size + SHA256_DIGEST_LENGTH);
}

enum err change_record_put(struct apply *apply, struct bytes name, const ProtobufCMessage *message)
{
	struct buffer record = BUFFER_INIT(STATE_VALUE_BYTES_MAX);
	enum err e;

	if (!buffer_reserve(&record, protobuf_c_message_get_packed_size(message) + 1))
		return fault(ERR_NOMEM, "a record of the split brain");
	record.size = protobuf_c_message_pack(message, buffer_end(&record));
	e = apply_set_state(apply, name, buffer_bytes(&record));
	buffer_fini(&record);
	return e;
}
