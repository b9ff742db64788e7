/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/plan/site_fields.h"

#include "sync/fleet/edit/string_field.h"

#include <fnmatch.h>

#define REFUSAL(text) "has an annotation " SITE_FIELDS_ANNOTATION " that " text
#define NO_STRING REFUSAL("names a field which is absent, or is not a plain string")
#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_."

/* These fields identify an object, decide what is allocated for it, or control its delivery. */
static const struct {
	const char *kind; /* NULL: all kinds */
	const char *pattern;
} fixed_fields[] = {
	{NULL, "/apiVersion"},
	{NULL, "/kind"},
	{NULL, "/status"},
	{NULL, "/spec/selector"},
	{NULL, "/metadata/*kedge.dev~1*"},
	{NULL, "/metadata/*helm.sh~1*"},
	{NULL, "/metadata/*toolkit.fluxcd.io~1*"},
	{NULL, "/metadata/labels/app.kubernetes.io~1managed-by"},
	{NULL, "/metadata/labels/kubernetes.io~1metadata.name"},
	{NULL, "/metadata/annotations/kubectl.kubernetes.io~1last-applied-configuration"},
	{NULL, "/metadata/annotations/kubernetes.io~1service-account.*"},
	{NULL, "/metadata/annotations/deployment.kubernetes.io~1*"},
	{NULL, "/metadata/annotations/deprecated.daemonset.*"},
	{"APIService", "/spec"},
	{"ClusterRoleBinding", "/roleRef"},
	{"CustomResourceDefinition", "/spec"},
	{"Job", "*/labels/*controller-uid"},
	{"Job", "*/labels/*job-name"},
	{"Namespace", "/spec"},
	{"RoleBinding", "/roleRef"},
	{"Secret", "/type"},
	{"Secret", "/data"},
	{"Service", "/spec/clusterIP*"},
	{"Service", "/spec/externalTrafficPolicy"},
	{"Service", "/spec/ipFamil*"},
	{"Service", "/spec/type"},
};

static bool is_within(const char *pointer, const char *pattern)
{
	return !fnmatch(pattern, pointer, FNM_LEADING_DIR);
}

static bool is_fixed(const struct stored_object *object, const char *pointer)
{
	for (size_t i = 0; i < sizeof(fixed_fields) / sizeof(*fixed_fields); i++)
		if ((!fixed_fields[i].kind || slice_is(object->type.kind, fixed_fields[i].kind)) &&
		    is_within(pointer, fixed_fields[i].pattern))
			return true;
	return is_within(pointer, "/metadata") && !is_within(pointer, "/metadata/labels") &&
	       !is_within(pointer, "/metadata/annotations");
}

/* --- the annotation --------------------------------------------------------------------------- */

static struct bytes text_of(const json_t *string)
{
	return bytes_of(json_string_value(string), json_string_length(string));
}

/* Returns NULL if the annotation is absent, and a JSON null if it is malformed. */
static json_t *parse_annotation(struct workspace *work, const struct stored_object *object,
				const char *name)
{
	struct bytes text = stored_entry(work, object, "annotations", name);
	json_t *string = NULL, *parsed;

	if (!text.size)
		return NULL;
	if (object->type.format == OBJECT_JSON) {
		string = stored_json_parse(workspace_format(work, "[\"%.*s\"]", BYTES_ARGS(text)));
		text = text_of(json_array_get(string, 0));
	}
	parsed = json_loadb((const char *)text.data, text.size, JSON_REJECT_DUPLICATES, NULL);
	json_decref(string);
	return parsed ? parsed : json_null();
}

/* The same for a value.  Most values lack the annotation, and are not split. */
static json_t *open_annotation(struct workspace *work, struct bytes value, const char *name,
			       struct stored_object *ret_object)
{
	if (!value.size || !memmem(value.data, value.size, name, strlen(name)) ||
	    !stored_open(work, value, ret_object))
		return NULL;
	return parse_annotation(work, ret_object, name);
}

static const char *check_fields(const struct stored_object *object, json_t *fields)
{
	if (!json_is_object(fields))
		return REFUSAL("is not a JSON object such as {\"/spec/addresses/0\":\"POOL\"}");
	if (json_object_size(fields) > SITE_FIELDS_MAX)
		return REFUSAL("names more than 64 fields");
	for (void *at = json_object_iter(fields); at; at = json_object_iter_next(fields, at)) {
		struct bytes name = text_of(json_object_iter_value(at));

		if (!name.size || name.size >= FLEET_NAME_BYTES ||
		    strspn((const char *)name.data, NAME_CHARACTERS) != name.size)
			return REFUSAL("maps a field to something other than the name of a value");
		if (is_fixed(object, json_object_iter_key(at)))
			return REFUSAL("names a field which must be the same at all sites, such as "
				       "a name, a selector or a cluster IP");
	}
	return NULL;
}

/* Each replacement copies the object, so only the last two copies are kept. */
static struct bytes replace_all(struct workspace *work, struct stored_object object, json_t *fields,
				const json_t *values)
{
	struct workspace copies[2];
	size_t count = 0;

	workspace_init(&copies[0]);
	workspace_init(&copies[1]);
	for (void *at = json_object_iter(fields); at; at = json_object_iter_next(fields, at)) {
		const char *name = json_string_value(json_object_iter_value(at));
		struct workspace *copy = &copies[count++ % 2];

		workspace_fini(copy);
		workspace_init(copy);
		object.value = string_field_replace(copy, &object, json_object_iter_key(at),
						    text_of(json_object_get(values, name)));
		work->failed |= copy->failed;
	}
	object.value = WORKSPACE_JOIN(work, object.value);
	workspace_fini(&copies[0]);
	workspace_fini(&copies[1]);
	return object.value;
}

const char *site_fields_refusal(struct workspace *work, const struct stored_object *object)
{
	json_t *fields = parse_annotation(work, object, SITE_FIELDS_ANNOTATION);
	const char *refusal = fields ? check_fields(object, fields) : NULL;

	if (fields && !refusal && !replace_all(work, *object, fields, NULL).size)
		refusal = NO_STRING;
	json_decref(fields);
	return refusal;
}

json_t *site_fields_read(struct workspace *work, struct bytes value)
{
	struct stored_object object;

	return open_annotation(work, value, SITE_FIELDS_ANNOTATION, &object);
}

static struct bytes annotate(struct workspace *work, const struct stored_object *object,
			     const char *name, struct bytes text)
{
	struct stored_edit edit = stored_edit_copy(work, object);

	stored_edit_annotate(&edit, name,
			     object->type.format == OBJECT_JSON ? string_field_escape(work, text)
								: text);
	return stored_edit_finish(&edit);
}

struct bytes site_fields_write(struct workspace *work, struct bytes value, const json_t *fields)
{
	struct stored_object object;

	stored_open(work, value, &object);
	return annotate(work, &object, SITE_FIELDS_ANNOTATION,
			json_object_size(fields) ? stored_json_print(work, fields)
						 : BYTES_LITERAL(""));
}

void site_fields_names(struct workspace *work, struct bytes value, json_t *names)
{
	json_t *fields = site_fields_read(work, value);

	for (void *at = json_object_iter(fields); at; at = json_object_iter_next(fields, at)) {
		const char *name = json_string_value(json_object_iter_value(at));

		if (name && json_object_set_new(names, name, json_true()))
			work->failed = true;
	}
	json_decref(fields);
}

/* --- rendering -------------------------------------------------------------------------------- */

/* Returns the used values in JSON, or empty bytes and a message. */
static struct bytes record_of(struct workspace *work, json_t *fields, const json_t *values,
			      char *ret_message)
{
	json_t *used = json_object();
	struct bytes record = BYTES_LITERAL("");
	void *at;

	for (at = json_object_iter(fields); at; at = json_object_iter_next(fields, at)) {
		const char *name = json_string_value(json_object_iter_value(at));
		json_t *value = json_object_get(values, name);
		const char *text = json_string_value(value);

		if (!text || strnlen(text, SITE_FIELD_BYTES_MAX) != json_string_length(value)) {
			message_set(ret_message,
				    "needs the value %s, which %s. Set the annotation "
				    "values.kedge.dev/%s on the Site",
				    name, text ? "exceeds 16 KiB or contains a NUL" : "is missing",
				    name);
			break;
		}
		work->failed |= json_object_set(used, name, value) != 0;
	}
	if (!at)
		record = stored_json_print(work, used);
	json_decref(used);
	return record;
}

static struct bytes render(struct workspace *work, const struct stored_object *object,
			   json_t *fields, const json_t *values, char *ret_message)
{
	const char *refusal = check_fields(object, fields);
	struct stored_object result;
	struct bytes record;

	if (refusal) {
		message_set(ret_message, "%s", refusal);
		return BYTES_LITERAL("");
	}
	record = record_of(work, fields, values, ret_message);
	if (!record.size)
		return record;
	if (!stored_open(work, replace_all(work, *object, fields, values), &result)) {
		message_set(ret_message, NO_STRING);
		return BYTES_LITERAL("");
	}
	return annotate(work, &result, SITE_FIELDS_RECORD, record);
}

struct bytes site_fields_render(struct workspace *work, struct bytes value, const json_t *values,
				char ret_message[FLEET_MESSAGE_BYTES])
{
	struct stored_object object;
	json_t *fields = open_annotation(work, value, SITE_FIELDS_ANNOTATION, &object);

	if (fields)
		value = render(work, &object, fields, values, ret_message);
	json_decref(fields);
	return value;
}

struct bytes site_fields_as_delivered(struct workspace *work, struct bytes value, struct bytes twin)
{
	char message[FLEET_MESSAGE_BYTES];
	struct stored_object object;
	json_t *values = open_annotation(work, twin, SITE_FIELDS_RECORD, &object);
	struct bytes result = values ? site_fields_render(work, value, values, message) : value;

	json_decref(values);
	return result.size ? result : value;
}
