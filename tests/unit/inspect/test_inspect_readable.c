/* SPDX-License-Identifier: Apache-2.0 */
/* test_inspect_readable.c - no value becomes effective that the site's apiserver could not read. */
#include "sync/core/engine/gate/reads.h"
#include "sync/undo/undelete.h"
#include "tests/unit/engine/read_count.h"
#include "tests/unit/inspect/twin_sides.h"

#define MANY 20 /* more objects than the writer reads by itself */
#define SECRETS "/registry/secrets/shop/site-"
#define NEW "/registry/secrets/shop/new"
#define OTHER "/registry/secrets/other/new"
#define RECEIPT "/registry/replicasets/kedge-system/shop"
#define OLD_KEY "k8s:enc:aescbc:v1:old:"
#define KEY "k8s:enc:aescbc:v1:key:"
#define EACH_TRANSFER for (transfer = BY_WINDOW; transfer <= BY_MANY_COMMITS; transfer++)

static int reset_transfer(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	return 0;
}

static void start_site(const char *gates)
{
	start_twin(gates);
	site->config.reveal_keys = transfer == BY_MANY_COMMITS ? 1 : 0;
	site->config.ledger.keep_deleted_ms = 3600 * 1000;
	restart(BERLIN);
}

static void exchange(void)
{
	deliver();
	run();
}

static void put_secrets(const char *value)
{
	for (unsigned i = 0; i < MANY; i++)
		rig_put(site, numbered(SECRETS, i), value);
}

static void start_encrypted(const char *gates)
{
	start_site(gates);
	put_secrets(KEY "data");
	exchange();
}

static void put_plain(struct rig_site *server, const char *key)
{
	put_at(server, key, "Secret", "", "");
}

static void expect_reason(const char *mark)
{
	ask(BERLIN, "pending list");
	says(mark);
}

static void replace_site(void)
{
	inspect_free(inspects[BERLIN]);
	rig_stop(site);
	rig_new_dir(site);
	site->watermark_bytes = 0;
	rig_start(site);
	begin_inspect(BERLIN);
}

/* --- encryption ------------------------------------------------------------------------------- */

static void test_a_plain_secret_waits_until_the_site_stores_one(void **state)
{
	(void)state;
	EACH_TRANSFER
	{
		start_encrypted("{}");
		put_plain(hub, NEW);
		put_plain(hub, OTHER);
		put_plain(hub, SECRETS "0");
		put(APP, "");
		exchange();
		expect_held(3);
		assert_non_null(rig_get(site, APP));
		assert_true(shows(site, SECRETS "0", KEY));
		restart(BERLIN);
		run();
		expect_held(3);
		put_plain(site, SECRETS "9");
		run();
		assert_non_null(rig_get(site, NEW));
		finish();
	}
}

static void test_the_only_encrypted_object_is_not_replaced_by_a_plain_one(void **state)
{
	(void)state;
	start_site("{}");
	rig_put(site, NEW, KEY "data");
	exchange();
	put_plain(hub, NEW);
	exchange();
	assert_true(shows(site, NEW, KEY));
	end();
}

static void test_a_site_that_begins_to_encrypt_holds_nothing(void **state)
{
	(void)state;
	EACH_TRANSFER
	{
		start_encrypted("{}");
		put_plain(site, SECRETS "9");
		put_plain(hub, NEW);
		rig_put(hub, OTHER, KEY "data");
		exchange();
		assert_int_equal(site->notices[NOTICE_HELD], 0);
		finish();
	}
}

static void test_a_site_without_encryption_scans_nothing(void **state)
{
	(void)state;
	start_site("{}");
	for (unsigned i = 0; i < 10 * MANY; i++)
		put_plain(site, numbered(SECRETS, i));
	meet();
	count_reads(site);
	put_plain(hub, NEW);
	rig_settle(&rig);
	assert_non_null(rig_get(site, NEW));
	assert_in_range(rows_read, 0, MANY);
	end();
}

static void test_only_the_approval_of_its_key_overrules_a_doubt(void **state)
{
	(void)state;
	start_encrypted("{}");
	put_plain(hub, NEW);
	rig_put(hub, OTHER, OLD_KEY "data");
	exchange();
	decide("pending approve --all");
	expect_held(2);
	decide("pending approve " NEW);
	decide("pending approve " OTHER);
	assert_non_null(rig_get(site, NEW));
	finish();
}

static void test_a_doubt_outlasts_the_objects_of_the_site(void **state)
{
	(void)state;
	start_encrypted("{}");
	put_plain(hub, NEW);
	rig_put(hub, OTHER, OLD_KEY "data");
	exchange();
	for (unsigned i = 0; i < MANY; i++)
		rig_delete(site, numbered(SECRETS, i));
	run();
	run();
	expect_held(2);
	put_plain(site, SECRETS "0");
	run();
	run();
	expect_held(1);
	end();
}

/* The key is retired while the change waits at a gate. */
static void test_an_approval_checks_the_value_again(void **state)
{
	static const char *const commands[] = {"pending approve --all", "pending approve " NEW};

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		start_site("{secrets: hold}");
		put_secrets(OLD_KEY "data");
		rig_put(hub, NEW, OLD_KEY "data");
		exchange();
		put_secrets(KEY "data");
		decide(commands[i]);
		assert_null(rig_get(site, NEW));
		expect_reason(READS_KEY_MARK);
		rig_put(site, SECRETS "9", OLD_KEY "again");
		run();
		assert_null(rig_get(site, NEW));
		decide("pending approve --all");
		finish();
	}
}

static void hold_secret_for_its_owner(void)
{
	start_encrypted(FORBID("configmaps"));
	put_plain(site, SECRETS "9");
	put(APP, "");
	put_at(hub, NEW, "Secret", OWNER("app"), "");
	exchange();
	expect_reason("depends on");
	rig_put(site, SECRETS "9", KEY "data");
}

static void test_the_release_of_a_dependent_change_checks_it_again(void **state)
{
	(void)state;
	hold_secret_for_its_owner();
	decide("pending approve " APP);
	assert_null(rig_get(site, NEW));
	expect_reason(READS_PLAIN_MARK);
	put_plain(site, SECRETS "9");
	run();
	finish();
}

static void test_an_overruled_doubt_stays_overruled_while_the_change_waits(void **state)
{
	(void)state;
	hold_secret_for_its_owner();
	put_at(hub, NEW, "Secret", OWNER("app") LABEL, "");
	exchange();
	decide("pending approve " NEW);
	assert_null(rig_get(site, NEW));
	decide("pending approve " APP);
	finish();
}

/* The site's version is effective. */
static void conflict_with(const char *value)
{
	start_encrypted("{}");
	rig_put(hub, NEW, value);
	rig.now_ms += 1000;
	rig_put(site, NEW, KEY "of the site");
	exchange();
	assert_true(shows(site, NEW, "of the site"));
	expect_held(0);
}

static void test_other_rules_do_not_select_a_retired_key(void **state)
{
	char problem[RULES_PROBLEM_BYTES];
	struct rules *rules;

	(void)state;
	conflict_with(OLD_KEY "of the hub");
	assert_false(rules_parse(
		BYTES_LITERAL("rules: [{key: secrets, identity: cloud, winners: {'*': cloud}}]"),
		&rules, problem));
	rules_set_role(rules, RULES_ROLE_EARLY_SITE);
	assert_false(engine_set_rules(site->engine, rules));
	run();
	assert_true(shows(site, NEW, "of the site"));
	expect_reason(READS_KEY_MARK);
	assert_false(engine_set_rules(site->engine, rig.rules));
	run();
	expect_held(0);
	end();
	rules_free(rules);
}

static void test_a_resolution_with_a_retired_key_needs_force(void **state)
{
	(void)state;
	conflict_with(OLD_KEY "of the hub");
	for (size_t server = HUB; server <= BERLIN; server++) {
		ask(server, "conflicts resolve " NEW " --take hub");
		assert_int_equal(status, ANSWER_FAILED);
		says("--force");
		assert_true(shows(&rig.sites[server], NEW, "of the site"));
	}
	decide("conflicts resolve " NEW " --take hub --force");
	assert_true(shows(site, NEW, "of the hub"));
	end();
}

static void test_force_does_not_write_what_is_bound_to_another_key(void **state)
{
	(void)state;
	conflict_with("k8s:enc:aesgcm:v1:key:of the hub");
	site->config.ledger.readable.is_moved = true;
	restart(BERLIN);
	run();
	ask(BERLIN, "conflicts resolve " NEW " --take hub --force");
	assert_int_equal(status, ANSWER_FAILED);
	assert_true(shows(site, NEW, "of the site"));
	end();
}

static void test_the_journal_does_not_restore_a_retired_key(void **state)
{
	char command[128];
	json_t *list;

	(void)state;
	conflict_with(OLD_KEY "of the hub");
	decide("conflicts resolve " NEW " --take berlin");
	ask(BERLIN, "conflicts show " NEW " --output json");
	list = parsed();
	snprintf(command, sizeof(command), "conflicts restore %s",
		 json_string_value(json_object_get(
			 json_array_get(json_object_get(list, "closed"), 0), "id")));
	json_decref(list);
	ask(BERLIN, command);
	says(READS_KEY_MARK);
	assert_true(shows(site, NEW, "of the site"));
	rig_put(site, SECRETS "9", OLD_KEY "again");
	decide(command);
	assert_true(shows(site, NEW, "of the hub"));
	end();
}

static void note_status(void *context, enum answer_status result, struct bytes text)
{
	(void)context;
	(void)text;
	status = result;
}

static void undelete(struct question question)
{
	question.limit = 100;
	inspect_run(inspects[BERLIN], &undelete_action, &question, note_status, NULL);
	run();
}

static void test_an_object_with_a_retired_key_is_undeleted_only_by_force(void **state)
{
	(void)state;
	start_encrypted("{}");
	rig_put(site, NEW, OLD_KEY "data");
	rig_delete(site, NEW);
	rig_delete(site, SECRETS "0");
	undelete((struct question){.subject = NEW});
	assert_int_equal(status, ANSWER_FAILED);
	undelete((struct question){.all = true});
	assert_int_equal(status, ANSWER_OK);
	assert_non_null(rig_get(site, SECRETS "0"));
	assert_null(rig_get(site, NEW));
	undelete((struct question){.subject = NEW, .is_forced = true});
	assert_non_null(rig_get(site, NEW));
	end();
}

/* The twin's Secret comes first in the order of keys. */
static void test_a_replaced_site_gets_its_own_objects_and_holds_the_plain_one(void **state)
{
	(void)state;
	for (transfer = BY_ONE_COMMIT; transfer <= BY_MANY_COMMITS; transfer++) {
		start_encrypted("{}");
		rig_put(site, SECRETS "9", OLD_KEY "data");
		put_plain(hub, NEW);
		exchange();
		replace_site();
		exchange();
		assert_true(shows(site, SECRETS "9", OLD_KEY));
		assert_null(rig_get(site, NEW));
		expect_held(1);
		end();
	}
}

/* --- deliveries ------------------------------------------------------------------------------- */

static struct request put_request(const char *key, const char *value)
{
	return (struct request){
		.kind = REQUEST_PUT,
		.as.put = {.key = bytes_of_string(key), .value = bytes_of_string(value)}};
}

/* One transaction of the fleet controller.  secret: a key, or NULL. */
static void write_receipt(unsigned generation, unsigned delivered, const char *secret)
{
	char receipt[256];
	struct request puts[2];
	struct arena arena;

	snprintf(receipt, sizeof(receipt),
		 "{\"kind\":\"ReplicaSet\",\"apiVersion\":\"apps/v1\",\"metadata\":{\"uid\":\"r\","
		 "\"generation\":%u,\"annotations\":{\"kedge.dev/delivered-generation\":\"%u\"}}}",
		 generation, delivered);
	puts[0] = put_request(RECEIPT, receipt);
	puts[1] = put_request(secret ? secret : "", "{\"kind\":\"Secret\",\"apiVersion\":\"v1\"}");
	arena_init(&arena, MIB);
	rig_do(hub, &(struct op){.kind = OP_TXN,
				 .arena = &arena,
				 .in.txn = {.success = puts, .success_count = secret ? 2 : 1}});
	arena_fini(&arena);
}

static void test_a_delivered_secret_is_applied(void **state)
{
	(void)state;
	EACH_TRANSFER
	{
		start_encrypted("{}");
		write_receipt(1, 1, NEW);
		write_receipt(2, 2, NULL);
		exchange();
		assert_non_null(rig_get(site, NEW));
		finish();
	}
}

static void test_a_delivery_replaces_a_held_secret(void **state)
{
	(void)state;
	start_encrypted("{}");
	put_plain(hub, NEW);
	exchange();
	expect_held(1);
	write_receipt(1, 1, NEW);
	exchange();
	finish();
}

static void test_a_placement_does_not_cover_the_secrets_of_the_twin(void **state)
{
	(void)state;
	start_encrypted("{}");
	put_plain(hub, OTHER);
	write_receipt(1, 1, NULL);
	put_plain(hub, NEW);
	write_receipt(2, 1, NULL);
	exchange();
	expect_held(2);
	write_receipt(3, 3, NULL);
	exchange();
	expect_held(2);
	end();
}

static void test_the_secret_of_an_image_holder_is_applied(void **state)
{
	(void)state;
	start_encrypted("{}");
	write_receipt(1, 0, NULL);
	put_plain(hub, "/registry/secrets/shop/kedge-images-1-pull-2");
	exchange();
	finish();
}

/* --- definitions ------------------------------------------------------------------------------ */

#define V1 "{\"name\":\"v1\"}"
#define V2 "{\"name\":\"v2\"}"

static void define(struct rig_site *server, const char *uid, const char *versions)
{
	char text[512];

	snprintf(text, sizeof(text),
		 "{\"kind\":\"CustomResourceDefinition\",\"apiVersion\":\"v1\",\"metadata\":{"
		 "\"name\":\"widgets.acme.io\",\"uid\":\"%s\"},\"spec\":{\"versions\":[%s]}}",
		 uid, versions);
	rig_put(server, WIDGETS, text);
}

static void put_widget(struct rig_site *server, unsigned number, const char *version)
{
	char text[256];

	snprintf(text, sizeof(text),
		 "{\"kind\":\"Widget\",\"apiVersion\":\"acme.io/%s\",\"metadata\":{"
		 "\"name\":\"widget%u\",\"uid\":\"w%u\"}}",
		 version, number, number);
	rig_put(server, numbered(WIDGET, number), text);
}

static void put_widgets(const char *version)
{
	for (unsigned i = 0; i < MANY; i++)
		put_widget(hub, i, version);
}

static void start_defined(const char *gates, const char *versions, const char *stored)
{
	start_site(gates);
	define(hub, "d", versions);
	put_widgets(stored);
	exchange();
	decide("pending approve --all");
}

static void test_a_definition_waits_for_the_last_object_of_a_dropped_version(void **state)
{
	(void)state;
	EACH_TRANSFER
	{
		start_defined("{}", V1, "v1");
		put_widgets("v2");
		define(hub, "d", V2);
		put_widget(site, 99, "v1");
		exchange();
		expect_reason(READS_VERSION_MARK);
		decide("pending approve --all");
		decide("pending approve " WIDGETS);
		assert_true(shows(site, WIDGETS, V1));
		assert_true(shows(site, WIDGET "0", "acme.io/v1"));
		rig_delete(site, WIDGET "99");
		run();
		run();
		assert_true(shows(site, WIDGET "0", "acme.io/v2"));
		finish();
	}
}

static void test_a_complete_migration_during_an_outage_needs_no_operator(void **state)
{
	(void)state;
	EACH_TRANSFER
	{
		for (unsigned i = 0; i < 4; i++) {
			start_defined("{}", i & 1 ? V1 : V1 "," V2, "v1");
			if (i & 2)
				define(hub, "d", V2);
			put_widgets("v2");
			if (!(i & 2))
				define(hub, "d", V2);
			exchange();
			finish();
		}
	}
}

static void test_one_approval_applies_a_complete_migration(void **state)
{
	(void)state;
	start_defined("{on-reconnect: hold}", V1 "," V2, "v1");
	put_widgets("v2");
	define(hub, "d", V2);
	exchange();
	decide("pending approve --all");
	finish();
}

static void test_a_definition_and_an_object_that_it_lacks_are_not_both_applied(void **state)
{
	(void)state;
	EACH_TRANSFER
	{
		start_defined("{}", V1 "," V2, "v2");
		put_widget(hub, 99, "v1");
		define(hub, "d", V2);
		exchange();
		expect_held(1);
		assert_true(shows(site, WIDGETS, V1) || !rig_get(site, WIDGET "99"));
		end();
	}
}

static void test_a_new_definition_must_have_the_versions_of_stored_objects(void **state)
{
	(void)state;
	start_site("{}");
	put_widget(site, 0, "v1");
	define(hub, "d", V2);
	exchange();
	assert_null(rig_get(site, WIDGETS));
	define(hub, "d", V1 "," V2);
	exchange();
	finish();
}

static void test_a_replaced_definition_stays_guarded_with_its_objects(void **state)
{
	(void)state;
	start_defined("{}", V1, "v1");
	for (unsigned i = 0; i < MANY; i++)
		rig_delete(hub, numbered(WIDGET, i));
	rig_delete(hub, WIDGETS);
	define(hub, "again", V2);
	exchange();
	expect_held(MANY + 1);
	expect_reason("also deletes");
	decide("pending approve " WIDGETS);
	finish();
}

static void test_an_object_that_the_site_writes_during_the_scan_counts(void **state)
{
	(void)state;
	start_defined("{}", V1 "," V2, "v2");
	meet();
	site->engine->config.slice_reads = 1;
	define(hub, "d", V2);
	while (rig_step(&rig))
		continue;
	assert_true(site->engine->is_job_scanning);
	put_widget(site, 0, "v1");
	for (unsigned i = 0; i < MANY; i++)
		run();
	assert_true(shows(site, WIDGETS, V1));
	expect_held(1);
	end();
}

static void test_an_object_in_a_removed_version_is_not_undeleted(void **state)
{
	(void)state;
	start_defined("{}", V1 "," V2, "v2");
	put_widget(site, 99, "v1");
	rig_delete(site, WIDGET "99");
	define(site, "d", V2);
	undelete((struct question){.subject = WIDGET "99", .is_forced = true});
	assert_int_equal(status, ANSWER_FAILED);
	define(site, "d", V1 "," V2);
	undelete((struct question){.subject = WIDGET "99"});
	assert_non_null(rig_get(site, WIDGET "99"));
	end();
}

#define TEST(name) cmocka_unit_test_setup(name, reset_transfer)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_a_plain_secret_waits_until_the_site_stores_one),
		TEST(test_the_only_encrypted_object_is_not_replaced_by_a_plain_one),
		TEST(test_a_site_that_begins_to_encrypt_holds_nothing),
		TEST(test_a_site_without_encryption_scans_nothing),
		TEST(test_only_the_approval_of_its_key_overrules_a_doubt),
		TEST(test_a_doubt_outlasts_the_objects_of_the_site),
		TEST(test_an_approval_checks_the_value_again),
		TEST(test_the_release_of_a_dependent_change_checks_it_again),
		TEST(test_an_overruled_doubt_stays_overruled_while_the_change_waits),
		TEST(test_other_rules_do_not_select_a_retired_key),
		TEST(test_a_resolution_with_a_retired_key_needs_force),
		TEST(test_force_does_not_write_what_is_bound_to_another_key),
		TEST(test_the_journal_does_not_restore_a_retired_key),
		TEST(test_an_object_with_a_retired_key_is_undeleted_only_by_force),
		TEST(test_a_replaced_site_gets_its_own_objects_and_holds_the_plain_one),
		TEST(test_a_delivered_secret_is_applied),
		TEST(test_a_delivery_replaces_a_held_secret),
		TEST(test_a_placement_does_not_cover_the_secrets_of_the_twin),
		TEST(test_the_secret_of_an_image_holder_is_applied),
		TEST(test_a_definition_waits_for_the_last_object_of_a_dropped_version),
		TEST(test_a_complete_migration_during_an_outage_needs_no_operator),
		TEST(test_one_approval_applies_a_complete_migration),
		TEST(test_a_definition_and_an_object_that_it_lacks_are_not_both_applied),
		TEST(test_a_new_definition_must_have_the_versions_of_stored_objects),
		TEST(test_a_replaced_definition_stays_guarded_with_its_objects),
		TEST(test_an_object_that_the_site_writes_during_the_scan_counts),
		TEST(test_an_object_in_a_removed_version_is_not_undeleted),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
