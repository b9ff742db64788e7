/* SPDX-License-Identifier: Apache-2.0 */
/* api_server.h - a stand-in for the API server of the site of twin_sides.h.
 *
 * It stores the body of a PUT whose resourceVersion is current.  Its answer to a dry run describes
 * the live object: maps merge by entry, and lists whose elements have a name merge by that name. */
#ifndef TESTS_UNIT_INSPECT_API_SERVER_H
#define TESTS_UNIT_INSPECT_API_SERVER_H

#include "sync/core/object/document.h"
#include "sync/core/object/object_json.h"
#include "tests/unit/inspect/twin_sides.h"

#include <stdlib.h>

static struct {
	enum api_state state;
	const char *key;  /* of the only object that it serves */
	unsigned refusal; /* the status with which it answers each PUT, unless that is 0 */
	bool is_called;
	char method[8], path[512], body[16384];
	unsigned dry_runs, puts, events;
} api;

static inline enum api_state report_api_state(void *context, const char **ret_why)
{
	(void)context;
	*ret_why = "the site has no credential";
	return api.state;
}

static inline void receive_api_call(void *context, const struct api_request *request)
{
	(void)context;
	assert_int_equal(api.state, API_READY);
	assert_false(api.is_called);
	assert_true(request->body.size < sizeof(api.body));
	api.is_called = true;
	snprintf(api.method, sizeof(api.method), "%s", request->method);
	snprintf(api.path, sizeof(api.path), "%.*s", (int)request->path.size,
		 (const char *)request->path.data);
	snprintf(api.body, sizeof(api.body), "%.*s", (int)request->body.size,
		 (const char *)request->body.data);
}

/* A restart drops the outstanding request. */
static inline void restart_site(void)
{
	inspect_free(inspects[BERLIN]);
	rig_stop(site);
	api.is_called = false;
	rig_start(site);
	begin_inspect(BERLIN);
}

static inline void start_api(const char *key)
{
	memset(&api, 0, sizeof(api));
	api.state = API_READY;
	api.key = key;
	site->config.host.api_state = report_api_state;
	site->config.host.call_api = receive_api_call;
	restart_site();
}

static inline json_t *describe_fields(json_t *value)
{
	json_t *shape = json_object(), *inner;
	const char *name;
	char label[128];
	size_t i;

	json_object_foreach(value, name, inner)
	{
		snprintf(label, sizeof(label), "f:%s", name);
		json_object_set_new(shape, label, describe_fields(inner));
	}
	json_array_foreach(value, i, inner)
	{
		snprintf(label, sizeof(label), "k:{\"name\":\"%s\"}",
			 object_json_text(inner, "name"));
		if (json_object_get(inner, "name"))
			json_object_set_new(shape, label, describe_fields(inner));
	}
	return shape;
}

static inline char *answer_dry_run(json_t *object)
{
	json_t *described = json_pack(
		"{sO s{s[{sO so}]}}", "apiVersion", json_object_get(object, "apiVersion"),
		"metadata", "managedFields", "apiVersion", json_object_get(object, "apiVersion"),
		"fieldsV1", describe_fields(object));
	char *text = json_dumps(described, 0);

	assert_non_null(strstr(api.path, "dryRun=All"));
	api.dry_runs++;
	json_decref(described);
	return text;
}

static inline unsigned store_object(json_t *object)
{
	struct request put = {.kind = REQUEST_PUT, .as.put.key = bytes_of_string(api.key)};
	struct compare compare = {
		.key = put.as.put.key,
		.target = COMPARE_MOD,
		.number = strtoll(object_json_text(object, "metadata.resourceVersion"), NULL, 10)};
	struct arena arena;
	struct op op = {.kind = OP_TXN,
			.arena = &arena,
			.in.txn = {.compares = &compare,
				   .compare_count = 1,
				   .success = &put,
				   .success_count = 1}};
	unsigned code;

	arena_init(&arena, MIB);
	json_object_del(json_object_get(object, "metadata"), "resourceVersion");
	assert_true(document_print(object, 0, &arena, &put.as.put.value));
	put.as.put.value.size--; /* The other objects of these tests end without a line feed. */
	rig_try(site, &op);
	code = op.err ? 500 : op.out.txn.succeeded ? 200 : 409;
	api.puts += code == 200;
	arena_fini(&arena);
	return code;
}

/* Answers the outstanding request, if there is one. */
static inline bool answer_api(void)
{
	json_t *object = api.is_called ? json_loads(api.body, 0, NULL) : NULL;
	unsigned code = 200;
	char *text = NULL;

	if (!api.is_called)
		return false;
	assert_non_null(object);
	if (!strcmp(api.method, "PATCH"))
		text = answer_dry_run(object);
	else if (!strcmp(api.method, "POST"))
		api.events += object_json_is(object, "reason", "Combined");
	else
		code = api.refusal ? api.refusal : store_object(object);
	api.is_called = false;
	engine_api_answered(site->engine, code,
			    bytes_of_string(text ? text : "{\"message\":\"the server's reason\"}"));
	free(text);
	json_decref(object);
	return true;
}

/* Answers requests until the site sends none, but gives up on one that keeps failing. */
static inline void serve_api(void)
{
	settle();
	for (unsigned i = 0; i < 40 && answer_api(); i++)
		rig_settle(&rig);
}

#endif
