/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/twin/stored_field.h"

#include "api/reader.h"

#include <jansson.h>

#define MAGIC "k8s" /* and its NUL */
#define ENVELOPE_OBJECT 2

static bool append(char text[STORED_FIELD_BYTES], struct bytes entry)
{
	size_t used = strlen(text);

	if (!entry.size || used + entry.size + 2 > STORED_FIELD_BYTES)
		return false;
	if (used)
		text[used++] = ',';
	memcpy(text + used, entry.data, entry.size);
	text[used + entry.size] = 0;
	return true;
}

static bool next_field(struct reader *reader, uint32_t number, struct bytes *ret_bytes)
{
	struct field field;

	while (reader_next(reader, &field))
		if (field.number == number && field.type == FIELD_BYTES) {
			*ret_bytes = field.bytes;
			return true;
		}
	return false;
}

static bool read_protobuf(struct bytes envelope, const struct stored_step *path, char *text)
{
	struct reader reader = reader_of(envelope);
	uint32_t number = ENVELOPE_OBJECT;
	struct bytes found;

	for (; path->name; number = path++->number) {
		if (!next_field(&reader, number, &found))
			return false;
		reader = reader_of(found);
	}
	while (next_field(&reader, number, &found))
		if (!append(text, found))
			return false;
	return text[0];
}

static bool append_json(char *text, const json_t *entry)
{
	return append(text, bytes_of(json_string_value(entry), json_string_length(entry)));
}

static bool read_json(struct bytes value, const struct stored_step *path, char *text)
{
	json_t *object =
		value.size ? json_loadb((const char *)value.data, value.size, 0, NULL) : NULL;
	const json_t *found = object;
	bool ok;

	for (; path->name; path++)
		found = json_object_get(found, path->name);
	ok = json_array_size(found) || append_json(text, found);
	for (size_t i = 0; ok && i < json_array_size(found); i++)
		ok = append_json(text, json_array_get(found, i));
	json_decref(object);
	return ok;
}

bool stored_field(struct bytes value, const struct stored_step *path,
		  char ret_text[STORED_FIELD_BYTES])
{
	ret_text[0] = 0;
	if (value.size < sizeof(MAGIC) || memcmp(value.data, MAGIC, sizeof(MAGIC)) != 0)
		return read_json(value, path, ret_text);
	return read_protobuf(bytes_of(value.data + sizeof(MAGIC), value.size - sizeof(MAGIC)), path,
			     ret_text);
}
