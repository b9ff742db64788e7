/* SPDX-License-Identifier: Apache-2.0 */
/* writer.h - encodes protobuf fields into memory; the counterpart of reader.h.
 *
 * The caller computes the size with pb_*_size(), and then writes into that much memory with
 * pb_put_*(), which return the address after what they wrote.  As in proto3, a scalar of value
 * zero and an empty byte string are omitted. */
#ifndef API_WRITER_H
#define API_WRITER_H

#include "api/reader.h"

#define PB_VARINT_BYTES_MAX 10

static inline size_t pb_varint_size(uint64_t value)
{
	/* Each byte holds seven bits, and zero takes one byte. */
	return (size_t)(63 - __builtin_clzll(value | 1)) / 7 + 1;
}

static inline uint8_t *pb_put_varint(uint8_t *to, uint64_t value)
{
	while (value >= 0x80) {
		*to++ = (uint8_t)(value | 0x80);
		value >>= 7;
	}
	*to++ = (uint8_t)value;
	return to;
}

static inline uint64_t pb_tag(unsigned field, enum field_type type)
{
	return (uint64_t)field << 3 | type;
}

static inline size_t pb_tag_size(unsigned field)
{
	return pb_varint_size(pb_tag(field, FIELD_VARINT));
}

/* --- scalars; an int64 is encoded as its two's complement --- */

static inline size_t pb_uint_size(unsigned field, uint64_t value)
{
	return value ? pb_tag_size(field) + pb_varint_size(value) : 0;
}

static inline uint8_t *pb_put_uint(uint8_t *to, unsigned field, uint64_t value)
{
	if (!value)
		return to;
	to = pb_put_varint(to, pb_tag(field, FIELD_VARINT));
	return pb_put_varint(to, value);
}

static inline size_t pb_int_size(unsigned field, int64_t value)
{
	return pb_uint_size(field, (uint64_t)value);
}

static inline uint8_t *pb_put_int(uint8_t *to, unsigned field, int64_t value)
{
	return pb_put_uint(to, field, (uint64_t)value);
}

/* --- byte strings and embedded messages --- */

/* An embedded message is written even if it is empty, because its presence is significant. */
static inline size_t pb_message_size(unsigned field, size_t size)
{
	return pb_tag_size(field) + pb_varint_size(size) + size;
}

/* Writes the tag and the length.  The caller writes the contents. */
static inline uint8_t *pb_put_message(uint8_t *to, unsigned field, size_t size)
{
	to = pb_put_varint(to, pb_tag(field, FIELD_BYTES));
	return pb_put_varint(to, size);
}

/* Writes the tag and the length of a byte string that the caller stores elsewhere, unless the
 * string is empty. */
static inline uint8_t *pb_put_bytes_head(uint8_t *to, unsigned field, size_t size)
{
	return size ? pb_put_message(to, field, size) : to;
}

static inline size_t pb_bytes_size(unsigned field, struct bytes bytes)
{
	return bytes.size ? pb_message_size(field, bytes.size) : 0;
}

static inline uint8_t *pb_put_raw(uint8_t *to, struct bytes bytes)
{
	if (bytes.size)
		memcpy(to, bytes.data, bytes.size);
	return to + bytes.size;
}

static inline uint8_t *pb_put_bytes(uint8_t *to, unsigned field, struct bytes bytes)
{
	if (!bytes.size)
		return to;
	return pb_put_raw(pb_put_message(to, field, bytes.size), bytes);
}

#endif
