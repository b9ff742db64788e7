/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/fleet/objects.h"

#include "api/reader.h"
#include "sync/core/rules/rules.h"
#include "sync/fleet/edit/stored.h"

#include <stdio.h>

#define MAGIC_BYTES 4
#define RELEASE_ANNOTATION "meta.helm.sh/release-name"
#define NOTHING BYTES_LITERAL("")

enum { METADATA = 1, SPEC = 2, DATA = 2, STATUS = 3 };
enum { METADATA_MANAGERS = 17 };

const struct catalog_entry catalog[OBJECTS] = {
	{"namespaces/shop", SIM_NAMESPACE, 0, false, false},
	{"secrets/shop/pins", SIM_CONFIG_MAP, 0, false, false}, /* Its data has the same layout. */
	[SETTINGS] = {"configmaps/shop/settings", SIM_CONFIG_MAP, 0, false, false},
	{"configmaps/shop/guarded", SIM_CONFIG_MAP, 0, true, false},
	{"configmaps/shop/common", SIM_CONFIG_MAP, 0, false, true},
	[WEB] = {"deployments/shop/web", SIM_DEPLOYMENT, 0, false, false},
	[DATABASE] = {"deployments/shop/db", SIM_DEPLOYMENT, 0, false, false},
	{"namespaces/till", SIM_NAMESPACE, 1, false, false},
	[TILL_SETTINGS] = {"configmaps/till/settings", SIM_CONFIG_MAP, 1, false, false},
	[TILL] = {"deployments/till/app", SIM_DEPLOYMENT, 1, false, false},
};

const char *const placement_names[PLACEMENTS] = {"shop", "till"};

int object_index(struct bytes key)
{
	for (int i = 0; i < OBJECTS; i++)
		if (slice_is(key, catalog[i].key))
			return i;
	return -1;
}

bool object_has_same_fields(const struct sim_object *a, const struct sim_object *b)
{
	return !memcmp(a->fields, b->fields, sizeof(a->fields));
}

/* --- reading ---------------------------------------------------------------------------------- */

static struct bytes part(struct bytes message, uint32_t number)
{
	return stored_proto_field(message, number);
}

static struct bytes body_of(struct bytes value)
{
	return part(bytes_of(value.data + MAGIC_BYTES, value.size - MAGIC_BYTES), 2);
}

static int64_t number_in(struct bytes message, uint32_t number)
{
	struct reader reader = reader_of(message);
	struct field field;

	while (reader_next(&reader, &field))
		if (field.number == number && field.type == FIELD_VARINT)
			return (int64_t)field.value;
	return 0;
}

static struct bytes entry_in(struct bytes message, uint32_t number, const char *name)
{
	struct reader reader = reader_of(message);
	struct field field;

	while (reader_next(&reader, &field))
		if (field.number == number && slice_is(part(field.bytes, 1), name))
			return part(field.bytes, 2);
	return NOTHING;
}

static int value_in(struct bytes text)
{
	int value = 0;

	for (size_t i = 0; i < text.size; i++)
		if (text.data[i] >= '0' && text.data[i] <= '9')
			value = value * 10 + (text.data[i] - '0');
	return value;
}

int object_data(struct bytes value, const char *name)
{
	return value.size ? value_in(entry_in(body_of(value), DATA, name)) : 0;
}

static void decode_deployment(struct bytes body, struct sim_object *object)
{
	struct bytes spec = part(body, SPEC), status = part(body, STATUS);

	object->fields[0] = value_in(part(part(part(part(spec, 3), 2), 2), 2));
	object->fields[1] = (int)number_in(spec, 1);
	object->selector = value_in(entry_in(part(spec, 2), 1, "app"));
	object->observed = number_in(status, 1);
	if (object->observed < object->generation || object->is_terminating)
		object->health = HEALTH_PROGRESSING;
	else if (part(status, 6).size)
		object->health = HEALTH_FAILED;
	else if (number_in(status, 4) < object->fields[1])
		object->health = HEALTH_PROGRESSING;
}

struct sim_object object_decode(int index, struct bytes value)
{
	struct sim_object object = {.exists = value.size > 0, .health = HEALTH_READY};
	struct bytes body, metadata;

	if (!object.exists)
		return object;
	body = body_of(value);
	metadata = part(body, METADATA);
	snprintf(object.uid, sizeof(object.uid), "%.*s", BYTES_ARGS(part(metadata, METADATA_UID)));
	object.generation = number_in(metadata, METADATA_GENERATION);
	object.is_terminating = part(metadata, METADATA_DELETED).size;
	object.is_moved = entry_in(metadata, METADATA_LABELS, PLACEMENT_LABEL).size;
	object.is_of_chart = entry_in(metadata, METADATA_ANNOTATIONS, RELEASE_ANNOTATION).size;
	object.is_site_owned =
		entry_in(metadata, METADATA_ANNOTATIONS, RULES_OWNER_ANNOTATION).size;
	if (catalog[index].kind == SIM_DEPLOYMENT) {
		decode_deployment(body, &object);
	} else if (catalog[index].kind == SIM_CONFIG_MAP) {
		object.fields[0] = object_data(value, "a");
		object.fields[1] = object_data(value, "b");
	}
	return object;
}

/* --- writing ---------------------------------------------------------------------------------- */

/* Replaces all fields of this number with `fields`, which include their tags. */
static struct bytes with(struct workspace *work, struct bytes message, uint32_t number,
			 struct bytes fields)
{
	struct reader reader = reader_of(message);
	size_t head = 0, tail = 0;
	struct field field;

	while (reader_next(&reader, &field) && field.number <= number) {
		tail = (size_t)(reader.at - message.data);
		head = field.number < number ? tail : head;
	}
	return WORKSPACE_JOIN(work, bytes_of(message.data, head), fields,
			      bytes_of(message.data + tail, message.size - tail));
}

static struct bytes with_body(struct workspace *work, struct bytes value, struct bytes body)
{
	struct bytes envelope = bytes_of(value.data + MAGIC_BYTES, value.size - MAGIC_BYTES);

	return WORKSPACE_JOIN(work, bytes_of(value.data, MAGIC_BYTES),
			      with(work, envelope, 2, workspace_field(work, 2, body)));
}

static struct bytes text(struct workspace *work, uint32_t number, const char *content)
{
	return workspace_field(work, number, bytes_of_string(content));
}

static struct bytes time_of(struct workspace *work, uint32_t number, int64_t now_ms)
{
	return workspace_field(work, number,
			       WORKSPACE_JOIN(work, workspace_number(work, 1, now_ms / 1000),
					      workspace_number(work, 2, 0)));
}

static struct bytes with_manager(struct workspace *work, struct bytes metadata, const char *manager,
				 int64_t now_ms)
{
	struct reader reader = reader_of(metadata);
	struct bytes entries = NOTHING, entry;
	struct field field;

	while (reader_next(&reader, &field))
		if (field.number == METADATA_MANAGERS && !slice_is(part(field.bytes, 1), manager))
			entries = WORKSPACE_JOIN(work, entries,
						 workspace_field(work, field.number, field.bytes));
	entry = WORKSPACE_JOIN(work, text(work, 1, manager), text(work, 2, "Update"),
			       text(work, 3, "v1"), time_of(work, 4, now_ms),
			       text(work, 6, "FieldsV1"),
			       workspace_field(work, 7, text(work, 1, "{}")), text(work, 8, ""));
	return with(work, metadata, METADATA_MANAGERS,
		    WORKSPACE_JOIN(work, entries, workspace_field(work, METADATA_MANAGERS, entry)));
}

static struct bytes optional_entry(struct workspace *work, uint32_t number, const char *name,
				   const char *value)
{
	return value ? stored_map_entry(work, number, name, bytes_of_string(value)) : NOTHING;
}

static struct bytes claim_volume(struct workspace *work)
{
	struct bytes source = workspace_field(work, 10, text(work, 1, "data"));

	return WORKSPACE_JOIN(work, text(work, 1, "data"), workspace_field(work, 2, source));
}

static struct bytes content_of(struct workspace *work, int index, const struct sim_object *object)
{
	const int *fields = object->fields;
	struct bytes first = workspace_format(work, VALUE_FORMAT, fields[0]), pod;

	if (catalog[index].kind == SIM_NAMESPACE)
		return workspace_field(work, SPEC, text(work, 1, "kubernetes"));
	if (catalog[index].kind == SIM_CONFIG_MAP)
		return WORKSPACE_JOIN(
			work, stored_map_entry(work, DATA, "a", first),
			stored_map_entry(work, DATA, "b",
					 workspace_format(work, VALUE_FORMAT, fields[1])));
	pod = workspace_field(
		work, 2,
		WORKSPACE_JOIN(work, text(work, 1, "app"), workspace_field(work, 2, first)));
	if (index == DATABASE)
		pod = WORKSPACE_JOIN(work, workspace_field(work, 1, claim_volume(work)), pod);
	return workspace_field(
		work, SPEC,
		WORKSPACE_JOIN(work, workspace_number(work, 1, fields[1]),
			       workspace_field(work, 2,
					       optional_entry(work, 1, "app",
							      object->selector ? "app1" : "app")),
			       workspace_field(work, 3, workspace_field(work, 2, pod))));
}

static struct bytes create(struct workspace *work, int index, const char *uid, int64_t now_ms)
{
	static const char *const kinds[] = {"Namespace", "ConfigMap", "Deployment"};
	const struct catalog_entry *entry = &catalog[index];
	bool is_deployment = entry->kind == SIM_DEPLOYMENT;
	const struct stored_parts parts = {
		.api_version = is_deployment ? "apps/v1" : "v1",
		.kind = strstr(entry->key, "secrets/") ? "Secret" : kinds[entry->kind],
		.namespace = bytes_of_string(
			entry->kind == SIM_NAMESPACE ? "" : placement_names[entry->placement]),
		.name = bytes_of_string(strrchr(entry->key, '/') + 1),
		.uid = bytes_of_string(uid),
		.now_ms = now_ms,
		.metadata = entry->has_finalizer
				    ? text(work, METADATA_FINALIZERS, "example.com/keep")
				    : NOTHING,
		.fields = is_deployment
				  ? workspace_field(work, STATUS, workspace_number(work, 1, 0))
				  : NOTHING,
	};

	return stored_build(work, &parts);
}

struct bytes object_encode(struct workspace *work, int index, struct bytes old,
			   const struct sim_object *object, const char *manager, int64_t now_ms)
{
	struct sim_object before = object_decode(index, old);
	struct bytes value = old.size ? old : create(work, index, object->uid, now_ms);
	struct bytes body = body_of(value), metadata = part(body, METADATA);
	const char *other = placement_names[!catalog[index].placement];

	if (catalog[index].kind == SIM_DEPLOYMENT && !object_has_same_fields(&before, object))
		metadata = with(work, metadata, METADATA_GENERATION,
				workspace_number(work, METADATA_GENERATION, before.generation + 1));
	if (object->is_terminating && !before.is_terminating)
		metadata = with(work, metadata, METADATA_DELETED,
				time_of(work, METADATA_DELETED, now_ms));
	metadata = with(work, metadata, METADATA_LABELS,
			optional_entry(work, METADATA_LABELS, PLACEMENT_LABEL,
				       object->is_moved ? other : NULL));
	metadata = with(
		work, metadata, METADATA_ANNOTATIONS,
		WORKSPACE_JOIN(work,
			       optional_entry(work, METADATA_ANNOTATIONS, RULES_OWNER_ANNOTATION,
					      object->is_site_owned ? "site" : NULL),
			       optional_entry(work, METADATA_ANNOTATIONS, RELEASE_ANNOTATION,
					      object->is_of_chart ? "app" : NULL)));
	metadata = with_manager(work, metadata, manager, now_ms);
	body = with(work, body, METADATA, workspace_field(work, METADATA, metadata));
	return with_body(work, value, with(work, body, SPEC, content_of(work, index, object)));
}

struct bytes object_with_status(struct workspace *work, struct bytes old, enum sim_health health)
{
	struct bytes body = body_of(old), status;
	int64_t generation = number_in(part(body, METADATA), METADATA_GENERATION);
	int64_t replicas = number_in(part(body, SPEC), 1);
	struct bytes failure =
		WORKSPACE_JOIN(work, text(work, 1, "Progressing"), text(work, 2, "False"),
			       text(work, 4, "ProgressDeadlineExceeded"));

	/* ReplicaSetStatus has observedGeneration at 3, and DeploymentStatus has it at 1. */
	if (!replicas)
		status = WORKSPACE_JOIN(work, workspace_number(work, 1, 0),
					workspace_number(work, 3, generation));
	else
		status = WORKSPACE_JOIN(
			work, workspace_number(work, 1, generation),
			workspace_number(work, 2, replicas), workspace_number(work, 3, replicas),
			workspace_number(work, 4, health == HEALTH_READY ? replicas : 0),
			health == HEALTH_FAILED ? workspace_field(work, 6, failure) : NOTHING);
	return with_body(work, old,
			 with(work, body, STATUS, workspace_field(work, STATUS, status)));
}

struct bytes object_node(struct workspace *work, int minor)
{
	struct bytes info = workspace_field(work, 7, workspace_format(work, "v1.%d.0", minor));
	const struct stored_parts parts = {
		.api_version = "v1",
		.kind = "Node",
		.name = BYTES_LITERAL("node"),
		.uid = BYTES_LITERAL("00000000-0000-4000-8000-000000000000"),
		.fields = workspace_field(work, STATUS, workspace_field(work, 7, info)),
	};

	return stored_build(work, &parts);
}
