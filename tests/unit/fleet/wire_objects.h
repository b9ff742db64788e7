/* SPDX-License-Identifier: Apache-2.0 */
/* wire_objects.h - builds protobuf objects for the tests of sync/fleet. */
#ifndef TESTS_UNIT_FLEET_WIRE_OBJECTS_H
#define TESTS_UNIT_FLEET_WIRE_OBJECTS_H

#include "tests/unit/fleet/objects.h"

#define STRING(number, text) workspace_field(&work, number, bytes_of_string(text))
#define MESSAGE(number, ...) workspace_field(&work, number, WORKSPACE_JOIN(&work, __VA_ARGS__))

/* `owned` is the fieldsV1 of the object's only manager. */
static inline struct bytes wire_object(const char *api_version, const char *kind, const char *owned,
				       struct bytes fields)
{
	const struct stored_parts parts = {
		.api_version = api_version,
		.kind = kind,
		.name = BYTES_LITERAL("x"),
		.uid = BYTES_LITERAL(FLEET_UID),
		.metadata = MESSAGE(17, STRING(1, "helm"), STRING(2, "Update"),
				    MESSAGE(7, STRING(1, owned))),
		.fields = fields,
	};

	return stored_build(&work, &parts);
}

/* A list or an object as JSON with single quotes, or "" if it is absent. */
static inline const char *json_at(struct bytes value, const char *path)
{
	json_t *json = stored_json(value), *part = object_json_at(json, path);
	struct bytes printed = part ? stored_json_print(&work, part) : NO_OBJECT;
	char *text = (char *)WORKSPACE_JOIN(&work, printed).data;

	for (char *at = text; (at = strchr(at, '"'));)
		*at = '\'';
	json_decref(json);
	return text;
}

#endif
