/* SPDX-License-Identifier: Apache-2.0 */
/* test_kube.c - objects that kedge writes for apiservers; twin.sh shows them to a real one. */
#include "shim/base/limits.h"
#include "sync/core/codec/object.h"
#include "sync/kube/event.h"
#include "sync/kube/site_card.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#define MINUTE_MS 60000

static struct kube_birth birth = {.now_ms = INT64_C(1797561600000)};
static struct site_card card = {.name = "berlin", .profile = "twin", .state = CARD_IN_SYNC};

static int start(void **state)
{
	(void)state;
	kube_uid((const uint8_t *)"0123456789abcdef", birth.uid);
	return 0;
}

static json_t *tree_of(const struct buffer *value)
{
	json_t *tree = json_loadb((const char *)buffer_bytes(value).data, value->size, 0, NULL);

	assert_non_null(tree);
	return tree;
}

static const char *text_at(const json_t *tree, const char *a, const char *b)
{
	return json_string_value(json_object_get(json_object_get(tree, a), b));
}

static void test_a_uid_is_one_of_version_4(void **state)
{
	(void)state;
	assert_string_equal(birth.uid, "30313233-3435-4637-b839-616263646566");
}

/* What others wrote of it stays, and so does the time of a condition that is still so. */
static void test_a_site_is_written_over_and_keeps_what_others_wrote(void **state)
{
	struct buffer first = BUFFER_INIT(KIB * 64), second = BUFFER_INIT(KIB * 64);
	struct site_card away = card;
	json_t *tree;

	(void)state;
	assert_int_equal(site_card_write(&card, &birth, bytes_of(NULL, 0), &first), ERR_OK);
	tree = tree_of(&first);
	json_object_set_new(json_object_get(tree, "metadata"), "labels",
			    json_pack("{ss}", "region", "eu"));
	assert_int_equal(kube_print(tree, &first), ERR_OK);
	json_decref(tree);
	assert_int_equal(site_card_write(&card, &birth, buffer_bytes(&first), &second), ERR_OK);
	assert_int_equal(second.size, 0); /* nothing new */

	away.state = CARD_AWAY;
	snprintf(away.version, sizeof(away.version), "0.6.1");
	away.namespaces = "shop,team-*";
	kube_uid((const uint8_t *)"another one, now", birth.uid);
	birth.now_ms += MINUTE_MS;
	assert_int_equal(site_card_write(&away, &birth, buffer_bytes(&first), &second), ERR_OK);
	tree = tree_of(&second);
	assert_string_equal(text_at(tree, "metadata", "uid"),
			    "30313233-3435-4637-b839-616263646566");
	assert_string_equal(text_at(json_object_get(tree, "metadata"), "labels", "region"), "eu");
	assert_string_equal(text_at(tree, "status", "state"), "Away");
	assert_string_equal(text_at(tree, "status", "namespaces"), "shop,team-*");
	json_decref(tree);

	away.state = CARD_PAUSED;
	away.version[0] = 0;
	birth.now_ms += MINUTE_MS;
	assert_int_equal(site_card_write(&away, &birth, buffer_bytes(&second), &first), ERR_OK);
	tree = tree_of(&first);
	assert_string_equal(
		json_string_value(json_object_get(
			json_array_get(
				json_object_get(json_object_get(tree, "status"), "conditions"), 0),
			"lastTransitionTime")),
		"2026-12-18T02:41:00Z");
	assert_string_equal(text_at(tree, "status", "kedgeVersion"), "0.6.1");
	assert_non_null(strstr(text_at(tree, "status", "message"), "resume --site berlin"));
	json_decref(tree);
	buffer_fini(&first);
	buffer_fini(&second);
}

static void test_a_definition_is_written_once_and_mended_when_it_is_older(void **state)
{
	struct buffer first = BUFFER_INIT(KIB * 64), second = BUFFER_INIT(KIB * 64);
	json_t *tree;

	(void)state;
	assert_int_equal(site_definition_write(&birth, bytes_of(NULL, 0), &first), ERR_OK);
	assert_int_equal(site_definition_write(&birth, buffer_bytes(&first), &second), ERR_OK);
	assert_int_equal(second.size, 0);
	tree = tree_of(&first);
	json_object_set_new(json_object_get(json_object_get(tree, "metadata"), "annotations"),
			    "kedge.dev/definition", json_string("of another kedge"));
	json_object_set_new(json_object_get(tree, "status"), "by", json_string("an apiserver"));
	json_object_set_new(tree, "spec", json_object());
	assert_int_equal(kube_print(tree, &first), ERR_OK);
	json_decref(tree);
	assert_int_equal(site_definition_write(&birth, buffer_bytes(&first), &second), ERR_OK);
	tree = tree_of(&second);
	assert_string_equal(text_at(tree, "spec", "group"), "kedge.dev");
	assert_string_equal(text_at(tree, "status", "by"), "an apiserver");
	json_decref(tree);
	buffer_fini(&first);
	buffer_fini(&second);
}

static void test_an_event_is_an_object_and_its_name_what_it_says(void **state)
{
	struct kube_event event = {.name = BYTES_LITERAL("node-1"),
				   .api_version = BYTES_LITERAL("v1"),
				   .kind = BYTES_LITERAL("Node"),
				   .uid = BYTES_LITERAL("u1"),
				   .text = BYTES_LITERAL("Two sides wrote this."),
				   .source = "hub"};
	char names[2][EVENT_NAME_BYTES];
	struct buffer value = BUFFER_INIT(KIB * 64);
	struct object object;
	struct arena arena;

	(void)state;
	arena_init(&arena, MIB);
	assert_int_equal(event_write(&event, &birth, &value), ERR_OK);
	assert_int_equal(object_split(buffer_bytes(&value), &arena, &object), ERR_OK);
	assert_int_equal(object.format, OBJECT_JSON);
	assert_true(bytes_equal(object.kind, BYTES_LITERAL("Event")));
	assert_true(bytes_equal(event_namespace(&event), BYTES_LITERAL("default")));
	event_name(&event, names[0]);
	event.text = BYTES_LITERAL("Two sides wrote that.");
	event_name(&event, names[1]);
	assert_string_not_equal(names[0], names[1]);
	arena_fini(&arena);
	buffer_fini(&value);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_uid_is_one_of_version_4),
		cmocka_unit_test(test_a_site_is_written_over_and_keeps_what_others_wrote),
		cmocka_unit_test(test_a_definition_is_written_once_and_mended_when_it_is_older),
		cmocka_unit_test(test_an_event_is_an_object_and_its_name_what_it_says),
	};

	return cmocka_run_group_tests(tests, start, NULL);
}
