/* SPDX-License-Identifier: Apache-2.0 */
/* object_formats.h - the decoders behind object_json.h.  Internal to sync/core/object.
 *
 * A function that returns JSON returns NULL for malformed input, and the caller owns the result. */
#ifndef SYNC_CORE_OBJECT_OBJECT_FORMATS_H
#define SYNC_CORE_OBJECT_OBJECT_FORMATS_H

#include "sync/core/object/object_json.h"

#define CBOR_MAGIC "\xd9\xd9\xf7"

/* The state of one call of object_json_decode() or object_json_decode_part(). */
struct object_decoder {
	const struct object_part *part; /* NULL for a whole object */
	bool skip_managed_fields;
	bool has_unknown_fields;
	bool is_unknown_kind;
	size_t values_left;
	unsigned depth;
};

/* `envelope` is a runtime.Unknown, without the magic number before it. */
json_t *object_from_proto(struct object_decoder *decoder, struct bytes envelope);
json_t *object_from_proto_part(struct object_decoder *decoder);
json_t *object_from_cbor(struct object_decoder *decoder, struct bytes cbor);
/* JSON, or CBOR that starts with its magic number. */
json_t *object_from_document(struct object_decoder *decoder, struct bytes document);

/* As in Go, each byte that is not UTF-8 becomes U+FFFD. */
json_t *object_string(struct bytes text);
/* The value of a field.  In a whole object, binary data becomes base64. */
json_t *object_text(const struct object_decoder *decoder, struct bytes text);
json_t *object_binary(const struct object_decoder *decoder, struct bytes bytes);

#endif
