/* SPDX-License-Identifier: Apache-2.0 */
/* objects.h - stored objects for the tests of sync/fleet, and the workspace that holds them. */
#ifndef TESTS_UNIT_FLEET_OBJECTS_H
#define TESTS_UNIT_FLEET_OBJECTS_H

#include "shim/base/log.h"
#include "sync/core/rules/rules.h"
#include "sync/fleet/edit/stored.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define FLEET_UID "11111111-1111-1111-1111-111111111111"
#define SITE_UID "22222222-2222-2222-2222-222222222222"
#define NO_OBJECT BYTES_LITERAL("")

static struct workspace work;
static struct rules *rules;

static inline int objects_setup(void **state)
{
	(void)state;
	log_configure(LOG_ERROR, true);
	workspace_init(&work);
	return rules_builtin(&rules) != ERR_OK;
}

static inline int objects_teardown(void **state)
{
	(void)state;
	workspace_fini(&work);
	rules_free(rules);
	return work.failed;
}

static inline struct bytes with_double_quotes(struct bytes text)
{
	uint8_t *data = (uint8_t *)text.data;

	for (size_t i = 0; i < text.size; i++)
		data[i] = data[i] == '\'' ? '"' : data[i];
	return text;
}

/* Formats JSON that is written with single quotes. */
#define JSON(...) with_double_quotes(workspace_format(&work, __VA_ARGS__))
#define TEXT(...) ((const char *)workspace_format(&work, __VA_ARGS__).data)

/* `metadata` is empty, or ends with a comma. */
static inline struct bytes object_of(const char *kind, const char *uid, const char *metadata,
				     const char *fields)
{
	return JSON("{'apiVersion':'%s','kind':'%s','metadata':{%s'name':'x','uid':'%s'},%s}",
		    strcmp(kind, "Deployment") ? "v1" : "apps/v1", kind, metadata, uid, fields);
}

static inline struct bytes config_map(const char *uid, const char *metadata, const char *data)
{
	return object_of("ConfigMap", uid, metadata, TEXT("'data':{%s}", data));
}

/* A field of a stored object as text, or "" if it is absent. */
static inline const char *field_of(struct bytes value, const char *path)
{
	json_t *json = key_starts_with(value, "{") ? stored_json_parse(value) : stored_json(value);
	const json_t *field = object_json_at(json, path);
	const char *text = json_is_integer(field) ? TEXT("%lld", json_integer_value(field))
						  : TEXT("%s", object_json_text(json, path));

	json_decref(json);
	return text;
}

#define assert_contains(text, part) \
	do { \
		if (!strstr(text, part)) \
			fail_msg("\"%s\" does not contain \"%s\"", text, part); \
	} while (0)

#endif
