/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/object/fields.h"

#include "shim/base/slice.h"

#include <stdio.h>
#include <stdlib.h>

#define NAME_BYTES_MAX 256

static const uint8_t text[] = {
#include "sync/core/object/fields.inc"
};

/* --- messages --------------------------------------------------------------------------------- */

static struct bytes line_at(size_t at)
{
	while (at && text[at - 1] != '\n')
		at--;
	return slice_until(bytes_of(text + at, sizeof(text) - at), '\n');
}

/* Lines are in the order of their names. */
static struct message_names find_message(struct bytes name)
{
	size_t low = 0, high = sizeof(text);

	while (low < high) {
		struct bytes line = line_at(low + (high - low) / 2);
		int order = bytes_compare(slice_until(line, ' '), name);

		if (!order)
			return (struct message_names){line};
		if (order < 0)
			low = (size_t)(line.data - text) + line.size + 1;
		else
			high = (size_t)(line.data - text);
	}
	return (struct message_names){bytes_of(NULL, 0)};
}

static struct message_names find_joined(struct bytes package, struct bytes name)
{
	char joined[NAME_BYTES_MAX];
	int size = snprintf(joined, sizeof(joined), "%.*s.%.*s", (int)package.size,
			    (const char *)package.data, (int)name.size, (const char *)name.data);

	if (size < 0 || (size_t)size >= sizeof(joined))
		return (struct message_names){bytes_of(NULL, 0)};
	return find_message(bytes_of(joined, (size_t)size));
}

/* "apps/v1" is of the package apps.v1, "rbac.authorization.k8s.io/v1" of rbac.v1, "v1" of core.v1.
 */
struct message_names fields_of_kind(struct bytes api_version, struct bytes kind)
{
	struct bytes version = api_version, group = BYTES_LITERAL("core");
	char package[NAME_BYTES_MAX];

	if (!api_version.size)
		return (struct message_names){bytes_of(NULL, 0)};
	if (memchr(version.data, '/', version.size))
		group = slice_until(slice_cut(&version, '/'), '.');
	snprintf(package, sizeof(package), "%.*s.%.*s", (int)group.size, (const char *)group.data,
		 (int)version.size, (const char *)version.data);
	return find_joined(bytes_of_string(package), kind); /* none if that was cut off */
}

bool fields_is(struct message_names message, const char *name)
{
	return message.line.size &&
	       bytes_equal(slice_until(message.line, ' '), bytes_of_string(name));
}

/* --- fields ----------------------------------------------------------------------------------- */

/* A message of the same package is named without it. */
static struct message_names message_of(struct message_names of, struct bytes type)
{
	struct bytes package = slice_until(of.line, ' ');

	if (memchr(type.data, '.', type.size))
		return find_message(type);
	while (package.size && package.data[package.size - 1] != '.')
		package.size--;
	if (package.size)
		package.size--;
	return find_joined(package, type);
}

/* Reads TYPE and the marks after it; fields.py describes them. */
static void read_type(struct message_names message, struct bytes word, struct field_names *field)
{
	bool is_renamed = memchr(word.data, '@', word.size);
	struct bytes type = slice_cut(&word, '@');

	field->json_name = is_renamed ? word : field->name;
	field->json_keeps_zero = memchr(type.data, '!', type.size);
	type = slice_until(type, '!');
	if (slice_skip(&type, "*"))
		field->mark = FIELD_LIST;
	else if (slice_skip(&type, "{"))
		field->mark = FIELD_MAP;
	if (type.size == 1)
		field->scalar = (char)type.data[0];
	else
		field->message = message_of(message, type);
}

/* After the message's name, each word is NAME=NUMBER:TYPE.  Reads the first word of `rest`. */
static bool read_field(struct message_names message, struct bytes rest, struct field_names *field)
{
	struct bytes word = slice_until(rest, ' ');

	if (!rest.size)
		return false;
	*field = (struct field_names){.name = slice_cut(&word, '=')};
	field->number = (uint32_t)strtoul((const char *)slice_cut(&word, ':').data, NULL, 10);
	read_type(message, word, field);
	return true;
}

bool fields_by_name(struct message_names message, struct bytes name, struct field_names *ret_field)
{
	struct bytes rest = message.line;

	slice_cut(&rest, ' ');
	while (rest.size && !bytes_equal(slice_until(rest, '='), name))
		slice_cut(&rest, ' ');
	return read_field(message, rest, ret_field);
}

bool fields_next_message(struct message_names *message)
{
	size_t at = 0;

	if (message->line.size)
		at = (size_t)(message->line.data - text) + message->line.size + 1;
	if (at >= sizeof(text))
		return false;
	message->line = line_at(at);
	return true;
}

bool fields_next(struct message_names message, struct field_names *field)
{
	const uint8_t *from = field->name.size ? field->name.data : message.line.data;
	struct bytes rest = bytes_of(from, message.line.size - (size_t)(from - message.line.data));

	slice_cut(&rest, ' ');
	return read_field(message, rest, field);
}
