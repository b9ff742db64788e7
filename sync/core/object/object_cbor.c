/* SPDX-License-Identifier: Apache-2.0 */
/* object_cbor.c - CBOR as kube-apiserver writes it: strings are byte strings, binary data has the
 * tag for base64, and floats have their shortest exact form. */
#include "sync/core/object/object_formats.h"

#include "sync/core/codec/cbor.h"

#define TAG_BASE64 22

enum { CBOR_FALSE = 20, CBOR_TRUE, CBOR_NULL, CBOR_HALF = 25, CBOR_SINGLE, CBOR_DOUBLE };

static json_t *take_value(struct object_decoder *decoder, struct wire *wire);

static bool take_string(struct wire *wire, struct bytes *ret_string)
{
	struct cbor_head head;

	return cbor_take_head(wire, &head) &&
	       (head.major == MAJOR_BYTES || head.major == MAJOR_TEXT) &&
	       head.number <= wire_left(wire) &&
	       wire_take_fixed(wire, (size_t)head.number, ret_string);
}

static json_t *take_array(struct object_decoder *decoder, struct wire *wire, uint64_t count)
{
	json_t *array = json_array();

	for (; array && count; count--)
		if (json_array_append_new(array, take_value(decoder, wire))) {
			json_decref(array);
			return NULL;
		}
	return array;
}

/* The JSON parser refuses a NUL in a name, so it could not read an edit of such an object. */
static bool take_name(struct wire *wire, struct bytes *ret_name)
{
	return take_string(wire, ret_name) &&
	       !(ret_name->size && memchr(ret_name->data, 0, ret_name->size));
}

static json_t *take_map(struct object_decoder *decoder, struct wire *wire, uint64_t count)
{
	json_t *object = json_object();
	struct bytes name;

	for (; object && count; count--)
		if (!take_name(wire, &name) ||
		    json_object_setn_new(object, name.size ? (const char *)name.data : "",
					 name.size, take_value(decoder, wire))) {
			json_decref(object);
			return NULL;
		}
	return object;
}

static json_t *half_float(uint64_t bits)
{
	unsigned exponent = bits >> 10 & 31;
	uint64_t fraction = bits & 1023;
	double value;

	if (exponent == 31) /* JSON has neither infinity nor NaN. */
		return NULL;
	value = (double)(exponent ? (fraction + 1024) << (exponent - 1) : fraction) / (1 << 24);
	return json_real(bits >> 15 ? -value : value);
}

static json_t *simple_value(const struct cbor_head *head)
{
	uint32_t bits = (uint32_t)head->number;
	double wide;
	float narrow;

	switch (head->low) {
	case CBOR_FALSE:
	case CBOR_TRUE:
		return json_boolean(head->low == CBOR_TRUE);
	case CBOR_NULL:
		return json_null();
	case CBOR_HALF:
		return half_float(head->number);
	case CBOR_SINGLE:
		memcpy(&narrow, &bits, sizeof(narrow));
		return json_real((double)narrow);
	case CBOR_DOUBLE:
		memcpy(&wide, &head->number, sizeof(wide));
		return json_real(wide);
	default:
		return NULL;
	}
}

static json_t *take_item(struct object_decoder *decoder, struct wire *wire)
{
	struct wire start = *wire;
	struct cbor_head head;
	struct bytes string;

	if (!cbor_take_head(wire, &head))
		return NULL;
	switch (head.major) {
	case MAJOR_UNSIGNED:
		return head.number > INT64_MAX ? NULL : json_integer((json_int_t)head.number);
	case MAJOR_NEGATIVE:
		return head.number > INT64_MAX ? NULL : json_integer(-1 - (json_int_t)head.number);
	case MAJOR_BYTES:
	case MAJOR_TEXT:
		*wire = start;
		return take_string(wire, &string) ? object_text(decoder, string) : NULL;
	case MAJOR_ARRAY:
		return take_array(decoder, wire, head.number);
	case MAJOR_MAP:
		return take_map(decoder, wire, head.number);
	case MAJOR_TAG:
		if (head.number != TAG_BASE64)
			return take_value(decoder, wire);
		return take_string(wire, &string) ? object_binary(decoder, string) : NULL;
	case MAJOR_OTHER:
		break;
	}
	return simple_value(&head);
}

static json_t *take_value(struct object_decoder *decoder, struct wire *wire)
{
	json_t *value;

	if (decoder->depth == OBJECT_JSON_DEPTH_MAX || !decoder->values_left)
		return NULL;
	decoder->values_left--;
	decoder->depth++;
	value = take_item(decoder, wire);
	decoder->depth--;
	return value;
}

json_t *object_from_cbor(struct object_decoder *decoder, struct bytes cbor)
{
	struct wire wire = wire_of(cbor);
	json_t *value = take_value(decoder, &wire);

	if (!wire_left(&wire))
		return value;
	json_decref(value);
	return NULL;
}
