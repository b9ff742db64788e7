/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/object/schema.h"

#include "shim/base/slice.h"

#include <pthread.h>
#include <stdlib.h>

static pthread_once_t once = PTHREAD_ONCE_INIT;
static struct schema_message *messages;
static size_t message_count;
static bool is_loaded;

static int compare_lines(const void *key, const void *element)
{
	const uint8_t *a = key, *b = ((const struct schema_message *)element)->names.line.data;

	return a < b ? -1 : a > b;
}

static const struct schema_message *find(struct message_names names)
{
	if (!names.line.size)
		return NULL;
	return bsearch(names.line.data, messages, message_count, sizeof(*messages), compare_lines);
}

static enum schema_form form_of(struct message_names names)
{
	static const struct {
		const char *name;
		enum schema_form form;
	} forms[] = {
		{"meta.v1.Time", SCHEMA_TIME},
		{"meta.v1.MicroTime", SCHEMA_MICRO_TIME},
		{"quantity.Quantity", SCHEMA_QUANTITY},
		{"intstr.IntOrString", SCHEMA_INT_OR_STRING},
		{"meta.v1.FieldsV1", SCHEMA_EMBEDDED},
		{"runtime.RawExtension", SCHEMA_EMBEDDED},
	};
	struct field_names first = {0};

	for (size_t i = 0; i < sizeof(forms) / sizeof(*forms); i++)
		if (fields_is(names, forms[i].name))
			return forms[i].form;
	if (fields_next(names, &first) && first.mark == FIELD_LIST && !first.json_name.size)
		return SCHEMA_LIST;
	return SCHEMA_OBJECT;
}

static bool index_fields(struct schema_message *message)
{
	bool is_metadata = fields_is(message->names, "meta.v1.ObjectMeta");
	struct field_names field = {0};

	message->form = form_of(message->names);
	message->field_count = 1;
	while (fields_next(message->names, &field))
		if (field.number >= message->field_count)
			message->field_count = field.number + 1;
	message->fields = calloc(message->field_count, sizeof(*message->fields));
	if (!message->fields)
		return false;
	for (field = (struct field_names){0}; fields_next(message->names, &field);)
		message->fields[field.number] = (struct schema_field){
			.names = field,
			.message = find(field.message),
			.is_managed_fields = is_metadata && slice_is(field.name, "managedFields"),
		};
	return true;
}

static void load(void)
{
	struct message_names names = {0};
	size_t count = 0;

	while (fields_next_message(&names))
		count++;
	messages = calloc(count + 1, sizeof(*messages));
	if (!messages)
		return;
	for (names = (struct message_names){0}; fields_next_message(&names);)
		messages[message_count++].names = names;
	for (size_t i = 0; i < message_count; i++)
		if (!index_fields(&messages[i]))
			return;
	is_loaded = true;
}

bool schema_load(void)
{
	pthread_once(&once, load);
	return is_loaded;
}

const struct schema_message *schema_of_kind(struct bytes api_version, struct bytes kind)
{
	const struct schema_message *message = find(fields_of_kind(api_version, kind));
	uint8_t marked[128] = "~"; /* See sync/core/object/fields.py. */

	/* This is the only group whose package is not named after its first label. */
	if (slice_is(api_version, "internal.apiserver.k8s.io/v1alpha1"))
		return find(fields_of_kind(BYTES_LITERAL("apiserverinternal/v1alpha1"), kind));
	if (message || !api_version.size || api_version.size >= sizeof(marked))
		return message;
	memcpy(marked + 1, api_version.data, api_version.size);
	return find(fields_of_kind(bytes_of(marked, api_version.size + 1), kind));
}
