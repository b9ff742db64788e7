/* SPDX-License-Identifier: Apache-2.0 */
/* decode_wire.c - texts, and CBOR. */
#include "sync/inspect/decode.h"

#include "shim/base/base64.h"
#include "shim/base/limits.h"
#include "shim/base/utf8.h"
#include "sync/codec/cbor.h"
#include "sync/inspect/out.h"

#include <stdlib.h>

#define BASE64_SHOWN_BYTES 48 /* of bytes that nothing reads, unless all are wanted */

/* --- texts and bytes -------------------------------------------------------------------------- */

bool decode_is_text(struct bytes bytes)
{
	if (!utf8_is_valid(bytes))
		return false;
	for (size_t i = 0; i < bytes.size; i++)
		if (bytes.data[i] < ' ' && bytes.data[i] != '\n' && bytes.data[i] != '\t')
			return false;
	return true;
}

static json_t *base64(struct bytes bytes, bool full)
{
	size_t shown = full || bytes.size <= BASE64_SHOWN_BYTES ? bytes.size : BASE64_SHOWN_BYTES;
	char *text = malloc(BASE64_BYTES(shown));
	json_t *value = NULL;

	if (!text)
		return NULL;
	base64_encode(text, bytes_of(bytes.data, shown), BASE64_STANDARD);
	value = shown == bytes.size ? json_sprintf("base64:%s", text)
				    : json_sprintf("base64:%s... (%zu bytes)", text, bytes.size);
	free(text);
	return value;
}

json_t *decode_text(struct bytes text, bool full)
{
	size_t size;

	if (!text.size)
		return json_string("");
	if (!decode_is_text(text))
		return base64(text, full);
	if (full || text.size <= INSPECT_TEXT_BYTES_MAX)
		return out_json_text(text);
	size = utf8_fit(text, INSPECT_TEXT_BYTES_MAX);
	return json_sprintf("%.*s... (%zu bytes)", (int)size, (const char *)text.data, text.size);
}

/* --- CBOR ------------------------------------------------------------------------------------- */

struct cbor {
	struct wire wire;
	bool full;
	size_t left; /* values that may still be made */
};

static json_t *cbor_value(struct cbor *cbor, unsigned depth);

static json_t *cbor_array(struct cbor *cbor, uint64_t count, unsigned depth)
{
	json_t *list = json_array();

	for (; list && count; count--)
		if (json_array_append_new(list, cbor_value(cbor, depth))) {
			json_decref(list);
			list = NULL;
		}
	return list;
}

static json_t *cbor_map(struct cbor *cbor, uint64_t count, unsigned depth)
{
	json_t *object = json_object(), *name;

	for (; object && count; count--) {
		name = cbor_value(cbor, depth);
		if (!json_is_string(name) ||
		    json_object_set_new(object, json_string_value(name), cbor_value(cbor, depth))) {
			json_decref(object);
			object = NULL;
		}
		json_decref(name);
	}
	return object;
}

static json_t *cbor_other(unsigned low, uint64_t bits)
{
	union {
		uint64_t bits;
		double number;
	} real = {.bits = bits};
	union {
		uint32_t bits;
		float number;
	} single = {.bits = (uint32_t)bits};

	switch (low) {
	case 20:
	case 21:
		return json_boolean(low == 21);
	case 22:
		return json_null();
	case 26:
		return json_real((double)single.number);
	case 27:
		return json_real(real.number);
	default: /* apiservers write none of them */
		return NULL;
	}
}

static json_t *cbor_value(struct cbor *cbor, unsigned depth)
{
	struct cbor_head head;
	struct bytes text;
	uint64_t number;

	if (depth == DECODE_DEPTH_MAX || !cbor->left || !cbor_take_head(&cbor->wire, &head))
		return NULL;
	cbor->left--;
	number = head.number;
	switch (head.major) {
	case MAJOR_UNSIGNED:
		return number > INT64_MAX ? NULL : json_integer((json_int_t)number);
	case MAJOR_NEGATIVE:
		return number > INT64_MAX ? NULL : json_integer(-1 - (json_int_t)number);
	case MAJOR_BYTES:
	case MAJOR_TEXT:
		return number <= wire_left(&cbor->wire) &&
				       wire_take_fixed(&cbor->wire, (size_t)number, &text)
			       ? decode_text(text, cbor->full)
			       : NULL;
	case MAJOR_ARRAY:
		return cbor_array(cbor, number, depth + 1);
	case MAJOR_MAP:
		return cbor_map(cbor, number, depth + 1);
	case MAJOR_TAG:
		return cbor_value(cbor, depth + 1);
	case MAJOR_OTHER:
		break;
	}
	return cbor_other(head.low, number);
}

json_t *decode_cbor(struct bytes bytes, bool full)
{
	struct cbor cbor = {wire_of(bytes), full, DECODE_VALUES_MAX};
	json_t *value = cbor_value(&cbor, 0);

	if (value && wire_left(&cbor.wire)) { /* that was its name */
		json_decref(value);
		value = cbor_value(&cbor, 0);
	}
	if (value && !wire_left(&cbor.wire))
		return value;
	json_decref(value);
	return decode_text(bytes, full);
}
