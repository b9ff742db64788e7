/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/object/object_json.h"

#include "shim/base/base64.h"
#include "shim/base/buffer.h"
#include "shim/base/slice.h"
#include "shim/base/utf8.h"
#include "sync/core/object/object_formats.h"

#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>

#define PROTO_MAGIC "k8s" /* and a NUL */
#define ENCRYPTED_PREFIX "k8s:enc:"

json_t *object_string(struct bytes text)
{
	struct buffer valid = BUFFER_INIT(3 * text.size);
	json_t *string = NULL;
	bool ok = true;

	if (utf8_is_valid(text))
		return json_stringn_nocheck(text.size ? (const char *)text.data : "", text.size);
	while (ok && text.size) {
		size_t size = utf8_size(text);

		ok = buffer_append(&valid, size ? bytes_of(text.data, size)
						: BYTES_LITERAL("\xef\xbf\xbd"));
		size += !size;
		text = bytes_of(text.data + size, text.size - size);
	}
	if (ok)
		string = json_stringn_nocheck((const char *)buffer_bytes(&valid).data, valid.size);
	buffer_fini(&valid);
	return string;
}

static json_t *base64_string(struct bytes bytes)
{
	char *text = malloc(BASE64_BYTES(bytes.size));
	json_t *string;

	if (!text)
		return NULL;
	string = json_stringn_nocheck(text, base64_encode(text, bytes, BASE64_STANDARD));
	free(text);
	return string;
}

json_t *object_text(const struct object_decoder *decoder, struct bytes text)
{
	return decoder->part ? decoder->part->string(text) : object_string(text);
}

json_t *object_binary(const struct object_decoder *decoder, struct bytes bytes)
{
	return decoder->part ? decoder->part->string(bytes) : base64_string(bytes);
}

static bool exceeds_int64(struct bytes token)
{
	const struct bytes limit = bytes_of_string(slice_skip(&token, "-") ? "9223372036854775808"
									   : "9223372036854775807");

	return token.size >= limit.size && slice_find_any(token, ".eE") == token.size &&
	       (token.size > limit.size || bytes_compare(token, limit) > 0);
}

/* Go writes floats below 1e21 without an exponent, so they look like huge integers, which Jansson
 * refuses.  Only those get a fraction, so that all other integers stay exact. */
static json_t *load_with_huge_numbers(struct bytes rest, size_t flags)
{
	struct buffer text = BUFFER_INIT(2 * rest.size);
	bool is_quoted = false, ok = true;
	json_t *json;

	while (ok && rest.size) {
		size_t size = is_quoted ? 1U + (rest.data[0] == '\\' && rest.size > 1)
					: slice_find_any(rest, "\"[]{},: \t\r\n");
		const struct bytes token = bytes_of(rest.data, size ? size : 1);

		is_quoted ^= rest.data[0] == '"';
		rest = bytes_of(rest.data + token.size, rest.size - token.size);
		ok = buffer_append(&text, token) &&
		     (!exceeds_int64(token) || buffer_append(&text, BYTES_LITERAL(".0")));
	}
	json = ok ? json_loadb((const char *)buffer_bytes(&text).data, text.size, flags, NULL)
		  : NULL;
	buffer_fini(&text);
	return json;
}

json_t *object_from_document(struct object_decoder *decoder, struct bytes document)
{
	const size_t flags = JSON_DECODE_ANY | JSON_ALLOW_NUL;
	json_error_t error;
	json_t *json;

	if (slice_skip(&document, CBOR_MAGIC))
		return object_from_cbor(decoder, document);
	if (!document.size)
		return NULL;
	json = json_loadb((const char *)document.data, document.size, flags, &error);
	if (!json && json_error_code(&error) == json_error_numeric_overflow)
		json = load_with_huge_numbers(document, flags);
	return json;
}

static bool finish_metadata(json_t *object, const struct object_json_options *options)
{
	json_t *metadata = json_object_get(object, "metadata");

	if (!json_is_object(metadata))
		return !metadata;
	if (options->skip_managed_fields)
		json_object_del(metadata, "managedFields");
	return !options->revision ||
	       !json_object_set_new_nocheck(metadata, "resourceVersion",
					    json_sprintf("%" PRId64, options->revision));
}

enum object_json_result object_json_decode(struct bytes value,
					   const struct object_json_options *options,
					   struct object_json *ret_object)
{
	static const struct object_json_options defaults;
	const size_t magic = sizeof(PROTO_MAGIC);
	struct object_decoder decoder = {.values_left = OBJECT_JSON_VALUES_MAX};
	json_t *json;

	if (!options)
		options = &defaults;
	decoder.skip_managed_fields = options->skip_managed_fields;
	if (slice_skip(&value, ENCRYPTED_PREFIX))
		return OBJECT_JSON_ENCRYPTED;
	if (value.size >= magic && !memcmp(value.data, PROTO_MAGIC, magic))
		json = object_from_proto(&decoder,
					 bytes_of(value.data + magic, value.size - magic));
	else
		json = object_from_document(&decoder, value);
	if (!*object_json_text(json, "apiVersion") || !*object_json_text(json, "kind") ||
	    !finish_metadata(json, options)) {
		json_decref(json);
		return decoder.is_unknown_kind ? OBJECT_JSON_UNKNOWN_KIND : OBJECT_JSON_MALFORMED;
	}
	*ret_object = (struct object_json){json, decoder.has_unknown_fields};
	return OBJECT_JSON_OK;
}

json_t *object_json_decode_part(const struct object_part *part)
{
	struct object_decoder decoder = {.part = part, .values_left = part->values_max};

	if (part->encoding == OBJECT_PART_PROTO)
		return object_from_proto_part(&decoder);
	return part->encoding == OBJECT_PART_CBOR ? object_from_cbor(&decoder, part->bytes)
						  : object_from_document(&decoder, part->bytes);
}

const char *object_json_problem(enum object_json_result result)
{
	switch (result) {
	case OBJECT_JSON_OK:
		return "the value is valid";
	case OBJECT_JSON_ENCRYPTED:
		return "the value is encrypted";
	case OBJECT_JSON_UNKNOWN_KIND:
		return "this release of kedge does not know the object's kind or API version";
	case OBJECT_JSON_MALFORMED:
		break;
	}
	return "the value is not a valid Kubernetes object, or is too large to decode";
}

json_t *object_json_at(const json_t *json, const char *path)
{
	for (;;) {
		size_t size = strcspn(path, ".");
		json_t *member = json_object_getn(json, path, size);

		if (!member || !path[size])
			return member;
		json = member;
		path += size + 1;
	}
}

const char *object_json_text(const json_t *json, const char *path)
{
	const char *text = json_string_value(object_json_at(json, path));

	return text ? text : "";
}

int64_t object_json_integer(const json_t *json, const char *path)
{
	return json_integer_value(object_json_at(json, path));
}

bool object_json_is(const json_t *json, const char *path, const char *text)
{
	return !strcmp(object_json_text(json, path), text);
}

json_t *object_json_condition(const json_t *object, const char *type)
{
	const json_t *conditions = object_json_at(object, "status.conditions");

	for (size_t i = 0; i < json_array_size(conditions); i++)
		if (object_json_is(json_array_get(conditions, i), "type", type))
			return json_array_get(conditions, i);
	return NULL;
}
