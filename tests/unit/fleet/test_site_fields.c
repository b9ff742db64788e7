/* SPDX-License-Identifier: Apache-2.0 */
/* test_site_fields.c - fields that take their text from a site's values. */
#include "sync/fleet/edit/string_field.h"
#include "sync/fleet/plan/site_fields.h"
#include "tests/unit/fleet/objects.h"
#include "tests/unit/sync/stored.h"

#define AWKWARD "\",\"kind\":\"<a>\\\n\u2028\u00e9"

static struct stored stored;
static char message[FLEET_MESSAGE_BYTES];

static struct stored_object opened(struct bytes value)
{
	struct stored_object object;

	assert_true(stored_open(&work, value, &object));
	return object;
}

static struct bytes annotated(struct bytes value, struct bytes fields)
{
	struct stored_object object = opened(value);
	struct stored_edit edit = stored_edit_copy(&work, &object);

	if (object.type.format == OBJECT_JSON)
		fields = string_field_escape(&work, fields);
	stored_edit_annotate(&edit, SITE_FIELDS_ANNOTATION, fields);
	return stored_edit_finish(&edit);
}

static const char *refusal(struct bytes value, struct bytes fields)
{
	struct stored_object object = opened(annotated(value, fields));

	return site_fields_refusal(&work, &object);
}

static struct bytes render(struct bytes value, const char *name, const char *text)
{
	json_t *values = json_pack("{ssss}", name, text, "UNUSED", "unused");

	value = site_fields_render(&work, value, values, message);
	json_decref(values);
	return value;
}

static struct bytes pool(void)
{
	return object_of("Pool", FLEET_UID, "'labels':{'kedge.dev/placement':'a'},",
			 "'spec':{'a/~':'b','list':['],',{'x':1},'c'],'n':0.1},'status':{'a':'b'}");
}

/* Replaces each string below `node` in turn, and returns how many could be replaced. */
static size_t replace_each(const struct stored_object *object, json_t *root, json_t *node,
			   const char *pointer)
{
	struct workspace own;
	struct bytes value;
	size_t count = 0;

	for (size_t i = 0; i < json_array_size(node); i++)
		count += replace_each(object, root, json_array_get(node, i),
				      TEXT("%s/%zu", pointer, i));
	for (void *at = json_object_iter(node); at; at = json_object_iter_next(node, at))
		count += replace_each(object, root, json_object_iter_value(at),
				      TEXT("%s/%s", pointer, json_object_iter_key(at)));
	workspace_init(&own);
	value = string_field_replace(&own, object, pointer, BYTES_LITERAL(AWKWARD));
	/* Other strings may be times, quantities or bytes, which cannot be replaced. */
	if (strstr(pointer, "/verbs/") || strstr(pointer, "/configMap/name"))
		assert_true(value.size > 0);
	if (value.size) {
		const char *old = TEXT("%s", json_is_string(node) ? json_string_value(node) : "");
		json_t *result = stored_json(value);

		assert_int_equal(json_string_set(node, AWKWARD), 0);
		assert_true(json_equal(root, result));
		json_string_set(node, old);
		json_decref(result);
		value = string_field_replace(&own, object, pointer, bytes_of_string(old));
		assert_true(bytes_equal(value, object->value));
		count++;
	}
	workspace_fini(&own);
	return count;
}

static void only_the_named_string_changes_in_every_resource(void **state)
{
	struct stored_object object;
	struct bytes value;

	(void)state;
	while (stored_next(&stored, &value)) {
		json_t *json = stored_open(&work, value, &object) ? stored_json(value) : NULL;

		if (*object_json_text(json, "metadata.name"))
			assert_true(replace_each(&object, json, json, "") > 0);
		json_decref(json);
	}
}

static void a_rendered_object_records_the_values_that_it_uses(void **state)
{
	const struct bytes objects[] = {
		annotated(pool(), JSON("{'/spec/list/2':'A','/spec/a~1~0':'A'}")),
		annotated(stored_find(&stored, "deployments"),
			  JSON("{'/spec/template/spec/containers/0/image':'A'}")),
	};

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		struct bytes value = objects[i], twin = render(value, "A", AWKWARD);
		json_t *names = json_object();

		assert_true(twin.size > value.size);
		assert_null(memmem(twin.data, twin.size, "unused", 6));
		assert_true(bytes_equal(site_fields_as_delivered(&work, value, twin), twin));
		assert_true(bytes_equal(site_fields_as_delivered(&work, value, NO_OBJECT), value));
		site_fields_names(&work, value, names);
		assert_true(bytes_equal(stored_json_print(&work, names), JSON("{'A':true}")));
		json_decref(names);
	}
	assert_contains(
		TEXT("%.*s", BYTES_ARGS(render(objects[0], "A", "<"))),
		(const char *)JSON("'\\u003c','list':['],',{'x':1},'\\u003c'],'n':0.1}").data);
}

static void a_missing_or_oversized_value_is_named(void **state)
{
	struct bytes value = annotated(pool(), JSON("{'/spec/list/0':'POOL'}"));

	(void)state;
	assert_int_equal(render(value, "OTHER", "a").size, 0);
	assert_contains(message, "POOL");
	assert_int_equal(render(value, "POOL", TEXT("%*s", SITE_FIELD_BYTES_MAX + 1, "")).size, 0);
	assert_true(render(value, "POOL", "").size > 0);
	assert_true(bytes_equal(render(pool(), "OTHER", "a"), pool()));
}

static void identity_and_structure_cannot_differ_between_sites(void **state)
{
	static const char *const pointers[] = {"",
					       "spec",
					       "/kind",
					       "/apiVersion",
					       "/metadata/name",
					       "/status/a",
					       "/spec/n",
					       "/spec/list",
					       "/spec/list/3",
					       "/spec/list/02",
					       "/spec/list/0/0",
					       "/spec/a~1~",
					       "/metadata/labels/kedge.dev~1placement"};
	struct bytes service = object_of("Service", FLEET_UID, "",
					 "'spec':{'clusterIPs':['a'],'selector':{'a':'b'}}");

	(void)state;
	assert_null(refusal(pool(), JSON("{'/spec/list/2':'A'}")));
	for (size_t i = 0; i < sizeof(pointers) / sizeof(*pointers); i++)
		assert_non_null(refusal(pool(), JSON("{'%s':'A'}", pointers[i])));
	assert_non_null(refusal(pool(), JSON("{'/spec/list/2':1}")));
	assert_non_null(refusal(pool(), JSON("/spec/list/2=A")));
	assert_non_null(refusal(service, JSON("{'/spec/clusterIPs/0':'A'}")));
	assert_non_null(refusal(service, JSON("{'/spec/selector/a':'A'}")));
	assert_non_null(refusal(stored_find(&stored, "deployments"),
				JSON("{'/spec/template/spec/hostname':'A'}")));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_the_named_string_changes_in_every_resource),
		cmocka_unit_test(a_rendered_object_records_the_values_that_it_uses),
		cmocka_unit_test(a_missing_or_oversized_value_is_named),
		cmocka_unit_test(identity_and_structure_cannot_differ_between_sites),
	};

	return cmocka_run_group_tests(tests, objects_setup, objects_teardown);
}
