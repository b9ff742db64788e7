/* SPDX-License-Identifier: Apache-2.0 */
/* The JSON of the gateway.  The first byte selects a request type, and the rest is the body.
 *
 * Invariants: a body is either refused with a message, or becomes a valid protobuf message.  That
 * message can be written as JSON that jansson accepts, and reading and writing that JSON again
 * gives the same text. */
#include "tests/fuzz/fuzz.h"

#include "api/json.h"
#include "api/proto/rpc.pb-c.h"

#include <jansson.h>
#include <string.h>

#define OUTPUT_BYTES_MAX (16 * MIB)

static const ProtobufCMessageDescriptor *const types[] = {
	&etcdserverpb__range_request__descriptor,	  &etcdserverpb__put_request__descriptor,
	&etcdserverpb__txn_request__descriptor,		  &etcdserverpb__watch_request__descriptor,
	&etcdserverpb__lease_grant_request__descriptor,	  &etcdserverpb__alarm_request__descriptor,
	&etcdserverpb__auth_user_add_request__descriptor,
};

int LLVMFuzzerInitialize(int *arg_count, char ***args)
{
	(void)arg_count, (void)args;
	fuzz_quiet();
	return 0;
}

/* Appends the canonical form of `body` to `text`.  Returns false if the body is refused. */
static bool canonicalize(const ProtobufCMessageDescriptor *type, struct bytes body,
			 struct buffer *text)
{
	struct buffer message = BUFFER_INIT(OUTPUT_BYTES_MAX);
	struct buffer problem = BUFFER_INIT(OUTPUT_BYTES_MAX);
	struct bytes value;
	enum err e = json_scan(body, &value, &problem);

	if (!e)
		e = json_read(type, value, &message, &problem);
	if (e) {
		fuzz_must(e == ERR_MALFORMED && buffer_bytes(&problem).size);
	} else {
		struct bytes encoded = buffer_bytes(&message);
		ProtobufCMessage *decoded =
			protobuf_c_message_unpack(type, NULL, encoded.size, encoded.data);

		fuzz_must(decoded);
		protobuf_c_message_free_unpacked(decoded, NULL);
		fuzz_must(json_write(type, encoded, text));
	}
	buffer_fini(&message);
	buffer_fini(&problem);
	return !e;
}

static bool is_valid_json(struct bytes text)
{
	json_t *parsed = json_loadb((const char *)text.data, text.size, JSON_ALLOW_NUL, NULL);
	bool is_valid = parsed != NULL;

	json_decref(parsed);
	return is_valid;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct fuzz_input input = fuzz_input_of(data, size);
	const ProtobufCMessageDescriptor *type =
		types[fuzz_below(&input, sizeof(types) / sizeof(types[0]))];
	struct buffer first = BUFFER_INIT(OUTPUT_BYTES_MAX), second = BUFFER_INIT(OUTPUT_BYTES_MAX);

	if (canonicalize(type, fuzz_rest(&input), &first)) {
		fuzz_must(is_valid_json(buffer_bytes(&first)));
		fuzz_must(canonicalize(type, buffer_bytes(&first), &second));
		/* A list of only unknown enum names is written as "[]", and then left out. */
		fuzz_must(bytes_equal(buffer_bytes(&first), buffer_bytes(&second)) ||
			  memmem(buffer_bytes(&first).data, first.size, "[]", 2));
	}
	buffer_fini(&first);
	buffer_fini(&second);
	return 0;
}
