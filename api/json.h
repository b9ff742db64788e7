/* SPDX-License-Identifier: Apache-2.0 */
/* json.h - converts any protobuf message to JSON and back, using protobuf-c's descriptors.
 *
 * The format is that of etcd's JSON gateway, which uses Go's protojson.  Output has the field names
 * of the .proto file, bytes in base64, and 64-bit numbers as strings.  It omits default values.
 * Input may also have lowerCamelCase names, either base64 alphabet, numbers with or without quotes,
 * and enums as names or numbers.  Unknown fields and enum names are skipped.  The error texts are
 * Go's.
 *
 * This module does not use jansson, which lacks unsigned 64-bit numbers and the positions of
 * values.
 *
 * Ownership: the caller owns the buffers, and output is appended to them.
 * Errors: MALFORMED, with the text in `problem`; NOMEM, also if a buffer is full.
 * Limits: JSON nests to JSON_DEPTH_MAX, as in Go.  A message deeper than JSON_MESSAGES_MAX is
 * decoded as empty, and request validation then rejects the Txn as too deep.  Types that etcd's
 * messages do not use (floating point, fixed size, maps) are not supported. */
#ifndef API_JSON_H
#define API_JSON_H

#include "shim/base/buffer.h"
#include "shim/base/err.h"
#include "shim/base/limits.h"

#include <protobuf-c/protobuf-c.h>

#define JSON_DEPTH_MAX 10000
#define JSON_MESSAGES_MAX (2 * TXN_DEPTH_MAX + 8) /* each nested Txn adds two messages */

/* Validates the first JSON value in the text, and returns it without leading white space.  The rest
 * of the text is ignored.  If there is no value, the result is empty. */
enum err json_scan(struct bytes text, struct bytes *ret_value, struct buffer *problem);

/* Converts a value from json_scan() to protobuf, and appends it to `out`. */
enum err json_read(const ProtobufCMessageDescriptor *type, struct bytes value, struct buffer *out,
		   struct buffer *problem);

/* Appends the message as JSON.  If a singular field occurs twice, the last one counts.  Returns
 * false if there is not enough memory. */
bool json_write(const ProtobufCMessageDescriptor *type, struct bytes message, struct buffer *out);

/* Appends the text as a quoted JSON string. */
bool json_write_string(struct bytes text, struct buffer *out);

#endif
