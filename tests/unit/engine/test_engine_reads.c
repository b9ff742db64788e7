/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_reads.c - what this site's apiserver could not read is held, until it can. */
#include "tests/unit/engine/engine_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define SECRET "/registry/secrets/default/s"

static struct rules *rules_of(const char *text)
{
	char problem[RULES_PROBLEM_BYTES] = "";
	struct rules *rules;

	if (rules_parse(bytes_of_string(text), &rules, problem))
		fail_msg("%s", problem);
	return rules;
}

/* --- what the host says ----------------------------------------------------------------------- */

static const char widget[] = "{\"apiVersion\":\"example.com/%s\",\"kind\":\"Widget\",\"metadata\":{"
			     "\"name\":\"w\",\"namespace\":\"default\",\"uid\":\"u\"},\"spec\":{"
			     "\"text\":\"%s\"}}\n";

#define WIDGET "/registry/example.com/widgets/default/w"

static void put_widget(struct rig_site *site, const char *version, const char *spec)
{
	char text[1024];

	snprintf(text, sizeof(text), widget, version, spec);
	rig_put(site, WIDGET, text);
}

static void test_a_version_that_cannot_be_read_is_held(void **state)
{
	struct bytes old[] = {BYTES_LITERAL("example.com/v1")};
	struct bytes both[] = {BYTES_LITERAL("example.com/v1"), BYTES_LITERAL("example.com/v2")};
	struct storage_versions versions = {BYTES_LITERAL("/registry/example.com/widgets/"), old,
					    1};
	struct readable reads = {.versions = &versions, .version_count = 1};
	struct rules *other = rules_of("rules:\n  - {key: configmaps, existence: update-wins}\n");
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 2, true);
	rig_set_reads(&rig.sites[0], &reads);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	put_widget(&rig.sites[1], "v1", "first");
	rig_settle(&rig);
	assert_non_null(strstr(rig_get(&rig.sites[0], WIDGET), "first"));
	put_widget(&rig.sites[1], "v2", "second");
	rig_settle(&rig);
	assert_int_not_equal(rig.sites[0].notices[NOTICE_HELD], 0);
	assert_non_null(strstr(rig_get(&rig.sites[0], WIDGET), "first"));
	assert_int_equal(engine_set_rules(rig.sites[0].engine, other), ERR_OK);
	rig_settle(&rig);
	assert_non_null(strstr(rig_get(&rig.sites[0], WIDGET), "first"));
	versions.api_versions = both;
	versions.count = 2;
	rig_set_reads(&rig.sites[0], &reads);
	rig_settle(&rig);
	assert_non_null(strstr(rig_get(&rig.sites[0], WIDGET), "second"));
	rig_free(&rig);
	rules_free(other);
}

static void test_an_unknown_encryption_key_is_held(void **state)
{
	struct bytes ids[] = {BYTES_LITERAL("secretbox:v1:one")};
	struct readable reads = {.key_ids = ids, .key_id_count = 1, .knows_keys = true};
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 2, true);
	rig_set_reads(&rig.sites[0], &reads);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_put(&rig.sites[1], SECRET, "k8s:enc:secretbox:v1:one:ciphertext");
	rig_put(&rig.sites[1], SECRET "2", "k8s:enc:secretbox:v1:two:ciphertext");
	rig_settle(&rig);
	assert_non_null(rig_get(&rig.sites[0], SECRET));
	assert_null(rig_get(&rig.sites[0], SECRET "2"));
	rig_free(&rig);
}

static void test_what_is_bound_to_its_key_does_not_move(void **state)
{
	struct readable reads = {.is_moved = true};
	struct engine_rig rig;

	(void)state;
	rig_new_twin(&rig, 1, 1);
	for (unsigned i = 0; i < 2; i++)
		rig_set_reads(&rig.sites[i], &reads);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	for (unsigned i = 0; i < 2; i++) {
		rig_put(&rig.sites[i], SECRET "1", "k8s:enc:secretbox:v1:one:ciphertext");
		rig_put(&rig.sites[i], i ? SECRET "2" : SECRET "3", "k8s:enc:aesgcm:v1:one:bound");
		rig_settle(&rig);
	}
	for (unsigned i = 0; i < 2; i++) {
		assert_non_null(rig_get(&rig.sites[i], SECRET "1"));
		assert_non_null(rig_get(&rig.sites[i], i ? SECRET "2" : SECRET "3"));
		assert_null(rig_get(&rig.sites[i], i ? SECRET "3" : SECRET "2"));
		rig_set_reads(&rig.sites[i], &reads);
	}
	rig_settle(&rig);
	assert_non_null(rig_get(&rig.sites[0], SECRET "3"));
	assert_null(rig_get(&rig.sites[0], SECRET "2"));
	rig_free(&rig);
}

/* --- custom resources ------------------------------------------------------------------------- */

#define DEFINITION "/registry/apiextensions.k8s.io/customresourcedefinitions/widgets.example.com"

/* As an apiserver stores it; versions: "v1 v2". */
static void put_definition(struct rig_site *site, const char *versions)
{
	char text[1024], list[256] = "";
	size_t size = 0;

	for (const char *at = versions; *at; at += at[2] ? 3 : 2)
		size += (size_t)snprintf(list + size, sizeof(list) - size,
					 "%s{\"name\":\"%.2s\",\"served\":true,\"storage\":%s}",
					 size ? "," : "", at, size ? "false" : "true");
	snprintf(text, sizeof(text),
		 "{\"kind\":\"CustomResourceDefinition\",\"apiVersion\":"
		 "\"apiextensions.k8s.io/v1beta1\",\"metadata\":{\"name\":\"widgets.example.com\","
		 "\"uid\":\"d\"},\"spec\":{\"group\":\"example.com\",\"version\":\"v1\","
		 "\"versions\":[%s]"
		 "}}\n",
		 list);
	rig_put(site, DEFINITION, text);
}

/* Each site has a definition of its own; that of site 0 lacks what the other stores. */
static struct rules *begin_apart(struct engine_rig *rig)
{
	struct rules *apart = rules_of("rules:\n  - {key: apiextensions.k8s.io/"
				       "customresourcedefinitions, flow: never}\n");

	rig_new(rig, 2, true);
	for (unsigned i = 0; i < 2; i++)
		assert_int_equal(engine_set_rules(rig->sites[i].engine, apart), ERR_OK);
	rig_connect(rig, 0, 1);
	rig_settle(rig);
	put_definition(&rig->sites[0], "v1");
	put_definition(&rig->sites[1], "v1 v2");
	put_widget(&rig->sites[1], "v1", "first");
	rig_settle(rig);
	assert_non_null(strstr(rig_get(&rig->sites[0], WIDGET), "first"));
	put_widget(&rig->sites[1], "v2", "second");
	rig_settle(rig);
	assert_int_equal(rig->sites[0].notices[NOTICE_HELD], 1);
	assert_non_null(strstr(rig_get(&rig->sites[0], WIDGET), "first"));
	return apart;
}

/* Engines look once a second. */
static void settle(struct engine_rig *rig)
{
	rig_settle(rig);
	for (size_t i = 0; i < rig->site_count; i++)
		engine_tick(rig->sites[i].engine);
	rig_settle(rig);
}

static void test_a_custom_resource_waits_for_its_version(void **state)
{
	struct engine_rig rig;
	struct rules *apart = begin_apart(&rig);

	(void)state;
	put_definition(&rig.sites[0], "v0 v1");
	settle(&rig);
	assert_non_null(strstr(rig_get(&rig.sites[0], WIDGET), "first"));
	put_definition(&rig.sites[0], "v1 v2");
	settle(&rig);
	assert_non_null(strstr(rig_get(&rig.sites[0], WIDGET), "second"));
	rig_free(&rig);
	rules_free(apart);
}

/* Both were written apart, and this site's own is shown until the hub's counts more. */
static void test_what_other_rules_choose_waits_for_its_version(void **state)
{
	struct rules *apart = rules_of("rules:\n  - {key: apiextensions.k8s.io/"
				       "customresourcedefinitions, flow: never}\n");
	struct rules *cloud = rules_of("rules:\n  - {key: apiextensions.k8s.io/"
				       "customresourcedefinitions, flow: never}\n"
				       "  - {key: example.com/widgets, identity: cloud,"
				       " winners: {\"*\": cloud}}\n");
	struct conflict_counts counts;
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[1];

	(void)state;
	rig_new(&rig, 2, true);
	for (unsigned i = 0; i < 2; i++) {
		assert_int_equal(engine_set_rules(rig.sites[i].engine, apart), ERR_OK);
		rig_settle(&rig);
		put_definition(&rig.sites[i], i ? "v1" : "v1 v2");
		put_widget(&rig.sites[i], i ? "v1" : "v2", i ? "of the site" : "of the hub");
	}
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	assert_non_null(strstr(rig_get(site, WIDGET), "of the site"));
	for (unsigned i = 0; i < 2; i++)
		assert_int_equal(engine_set_rules(rig.sites[i].engine, cloud), ERR_OK);
	settle(&rig);
	assert_non_null(strstr(rig_get(&rig.sites[0], WIDGET), "of the hub"));
	assert_non_null(strstr(rig_get(site, WIDGET), "of the site"));
	assert_int_equal(engine_conflicts(site->engine, &counts), ERR_OK);
	assert_int_equal(counts.held, 1);
	put_definition(site, "v1 v2");
	settle(&rig);
	assert_non_null(strstr(rig_get(site, WIDGET), "of the hub"));
	assert_int_equal(engine_conflicts(site->engine, &counts), ERR_OK);
	assert_int_equal(counts.held, 0);
	rig_free(&rig);
	rules_free(apart);
	rules_free(cloud);
}

/* The store is written while no engine looks. */
static void test_it_waits_for_its_version_over_a_restart(void **state)
{
	struct engine_rig rig;
	struct rules *apart = begin_apart(&rig);

	(void)state;
	put_definition(&rig.sites[0], "v1 v2");
	rig_disconnect(&rig, 0, 1);
	rig_stop(&rig.sites[0]);
	rig.sites[0].config.ledger.rules = apart;
	rig_start(&rig.sites[0]);
	settle(&rig);
	assert_non_null(strstr(rig_get(&rig.sites[0], WIDGET), "second"));
	rig_free(&rig);
	rules_free(apart);
}

/* An apiserver may get the definition back as it was. */
static void test_it_waits_while_its_definition_is_deleted(void **state)
{
	struct engine_rig rig;
	struct rules *apart = begin_apart(&rig);

	(void)state;
	rig_delete(&rig.sites[0], DEFINITION);
	settle(&rig);
	assert_int_equal(engine_set_rules(rig.sites[0].engine, apart), ERR_OK);
	settle(&rig);
	assert_non_null(strstr(rig_get(&rig.sites[0], WIDGET), "first"));
	put_definition(&rig.sites[0], "v2");
	settle(&rig);
	assert_non_null(strstr(rig_get(&rig.sites[0], WIDGET), "second"));
	rig_free(&rig);
	rules_free(apart);
}

/* A definition that travels, too, may come after its objects. */
static void test_a_definition_brings_its_versions(void **state)
{
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 2, true);
	put_definition(&rig.sites[1], "v1");
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	put_definition(&rig.sites[1], "v1 v2");
	put_widget(&rig.sites[1], "v2", "second");
	put_definition(&rig.sites[1], "v2 v1");
	settle(&rig);
	assert_non_null(strstr(rig_get(&rig.sites[0], WIDGET), "second"));
	rig_expect_equal(&rig);
	rig_free(&rig);
}

static void test_what_nobody_knows_is_not_held(void **state)
{
	static const char *const definitions[] = {
		NULL,
		"k8s:enc:secretbox:v1:one:ciphertext",
		"{\"kind\":\"Other\",\"apiVersion\":\"v1\",\"spec\":{\"versions\":[{\"name\":"
		"\"v1\"}]}}",
		"{\"kind\":\"CustomResourceDefinition\",\"apiVersion\":\"v1\",\"spec\":{"
		"\"versions\":["
		"{\"name\":\"v1\"},{\"served\":true}]}}",
		"{\"kind\":\"CustomResourceDefinition\",\"apiVersion\":\"v1\",\"spec\":{}}",
	};
	struct engine_rig rig;

	(void)state;
	for (size_t i = 0; i < sizeof(definitions) / sizeof(*definitions); i++) {
		rig_new(&rig, 2, true);
		if (definitions[i])
			rig_put(&rig.sites[0], DEFINITION, definitions[i]);
		rig_connect(&rig, 0, 1);
		rig_settle(&rig);
		put_widget(&rig.sites[1], "v2", "second");
		rig_settle(&rig);
		assert_int_equal(rig.sites[0].notices[NOTICE_HELD], 0);
		assert_non_null(rig_get(&rig.sites[0], WIDGET));
		rig_free(&rig);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_version_that_cannot_be_read_is_held),
		cmocka_unit_test(test_an_unknown_encryption_key_is_held),
		cmocka_unit_test(test_what_is_bound_to_its_key_does_not_move),
		cmocka_unit_test(test_a_custom_resource_waits_for_its_version),
		cmocka_unit_test(test_what_other_rules_choose_waits_for_its_version),
		cmocka_unit_test(test_it_waits_for_its_version_over_a_restart),
		cmocka_unit_test(test_it_waits_while_its_definition_is_deleted),
		cmocka_unit_test(test_a_definition_brings_its_versions),
		cmocka_unit_test(test_what_nobody_knows_is_not_held),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
