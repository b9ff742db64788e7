/* SPDX-License-Identifier: Apache-2.0 */
/* cbor.h - the head of a CBOR item: its major type and its argument. */
#ifndef SYNC_CORE_CODEC_CBOR_H
#define SYNC_CORE_CODEC_CBOR_H

#include "sync/core/wire.h"

enum cbor_major {
	MAJOR_UNSIGNED,
	MAJOR_NEGATIVE,
	MAJOR_BYTES,
	MAJOR_TEXT,
	MAJOR_ARRAY,
	MAJOR_MAP,
	MAJOR_TAG,
	MAJOR_OTHER, /* floats and simple values, whose argument is not a length */
};

struct cbor_head {
	enum cbor_major major;
	unsigned low; /* MAJOR_OTHER: the additional information, which selects the type */
	uint64_t number;
};

/* Only definite lengths are supported. */
bool cbor_take_head(struct wire *wire, struct cbor_head *ret_head);
bool cbor_put_head(struct buffer *buffer, enum cbor_major major, uint64_t number);

#endif
