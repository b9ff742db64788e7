/* SPDX-License-Identifier: Apache-2.0 */
/* test_inspect_decide.c - what people decide about sync: both sites are the same afterwards. */
#include "tests/unit/inspect/inspect_rig.h"
#include "tests/unit/sync/stored.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

/* --- decisions -------------------------------------------------------------------------------- */

static void expect_image(const char *image)
{
	char wanted[64];

	snprintf(wanted, sizeof(wanted), "\"image\":\"%s\"", image);
	for (size_t site = 0; site < 2; site++)
		assert_non_null(strstr(rig_get(&rig.sites[site], WEB), wanted));
}

static void expect_settled(void)
{
	rig_settle(&rig);
	rig_expect_equal(&rig);
	for (size_t site = 0; site < 2; site++)
		expect_counts(site, 0, 0, 0);
}

static void test_taking_the_hidden_value_shows_it_everywhere(void **state)
{
	(void)state;
	begin();
	two_images();
	expect_image("app:hub");
	ask(BERLIN, "conflicts resolve deployments/shop/web --take berlin");
	assert_int_equal(status, ANSWER_OK);
	says_row("fields: metadata.labels[tier], spec\n");
	says_not("still-in-conflict");
	assert_int_equal(rig.sites[BERLIN].notices[NOTICE_DECIDED], 1);
	expect_settled();
	expect_image("app:berlin");
	/* Both had 2, shown was 3; a controller must see another spec. */
	assert_non_null(strstr(rig_get(&rig.sites[HUB], WEB), "\"generation\":4,"));
	assert_non_null(strstr(rig_get(&rig.sites[HUB], WEB), "web-berlin"));
	/* What it overruled can be had back. */
	ask(BERLIN, "conflicts show deployments/shop/web");
	says("superseded:");
	says("hub");
	end();
}

/* The site is a pair, and its boxes write apart: what is decided at one is told to the other. */
static void test_a_decision_is_noted_for_the_other_box(void **state)
{
	struct rig_site *berlin = &rig.sites[BERLIN];
	struct divergence_log_changes changes;
	struct arena arena;

	(void)state;
	begin();
	two_images();
	divergence_log_set_split(&berlin->fork, 7);
	ask(BERLIN, "conflicts resolve deployments/shop/web --take berlin");
	assert_int_equal(status, ANSWER_OK);
	arena_init(&arena, MIB);
	assert_int_equal(divergence_log_read(berlin->reader,
					     &(struct divergence_cursor){.since = 7}, SIZE_MAX,
					     &arena, &changes),
			 ERR_OK);
	assert_int_equal(changes.count, 1);
	assert_non_null(
		memmem(changes.list[0]->before.data, changes.list[0]->before.len, "app:hub", 7));
	assert_non_null(
		memmem(changes.list[0]->after.data, changes.list[0]->after.len, "app:berlin", 10));
	arena_fini(&arena);
	divergence_log_set_split(&berlin->fork, 0);
	end();
}

static void test_taking_the_shown_value_ends_the_conflict_too(void **state)
{
	char before[2048];

	(void)state;
	begin();
	two_images();
	snprintf(before, sizeof(before), "%s", rig_get(&rig.sites[HUB], WEB));
	ask(HUB, "conflicts resolve deployments/shop/web --take hub");
	assert_int_equal(status, ANSWER_OK);
	expect_settled();
	assert_string_equal(rig_get(&rig.sites[BERLIN], WEB), before);
	end();
}

static void test_one_write_of_one_column_can_be_taken(void **state)
{
	(void)state;
	begin();
	two_images();
	ask(HUB, "conflicts resolve deployments/shop/web --take berlin@99 --column spec");
	assert_int_equal(status, ANSWER_FAILED);
	ask(HUB, "conflicts resolve deployments/shop/web --take berlin@3 --column spec");
	assert_int_equal(status, ANSWER_OK);
	says("still-in-conflict: metadata.labels[tier]");
	rig_settle(&rig);
	rig_expect_equal(&rig);
	expect_image("app:berlin");
	assert_non_null(strstr(rig_get(&rig.sites[BERLIN], WEB), "web-hub"));
	expect_counts(HUB, 1, 0, 0);
	expect_counts(BERLIN, 1, 0, 0);
	ask(HUB, "conflicts resolve deployments/shop/web --take paris");
	assert_int_equal(status, ANSWER_FAILED);
	says("are hub, berlin.");
	ask(HUB, "conflicts resolve deployments/shop/web");
	says("--take SITE is required");
	end();
}

static void client_is_done(struct op *op)
{
	assert_int_equal(op->err, ERR_OK);
}

static void test_a_decision_about_what_is_gone_does_nothing(void **state)
{
	struct op op = {.kind = OP_PUT, .on_done = client_is_done};

	(void)state;
	begin();
	two_images();
	/* A client's write that comes between looking and deciding. */
	op.in.put.key = bytes_of_string(WEB);
	op.in.put.value = bytes_of_string(deployment(4, 7, "app:client", "web-client"));
	assert_int_equal(store_submit(rig.sites[BERLIN].store, &op), ERR_OK);
	ask(BERLIN, "conflicts resolve deployments/shop/web --take berlin");
	assert_int_equal(status, ANSWER_FAILED);
	says("cannot resolve deployments/shop/web: the key changed");
	rig_settle(&rig);
	expect_image("app:client");
	end();
}

/* The id of the first closed sibling of the column. */
static void closed_id_of(const char *column, char id[40])
{
	json_t *tree = parsed(), *one;
	size_t i;

	id[0] = 0;
	json_array_foreach(json_object_get(tree, "closed"), i, one)
	{
		if (!id[0] && !strcmp(json_string_value(json_object_get(one, "column")), column))
			snprintf(id, 40, "%s", json_string_value(json_object_get(one, "id")));
	}
	json_decref(tree);
	assert_true(id[0]);
}

static void test_a_closed_sibling_comes_back(void **state)
{
	char id[40], question[100];

	(void)state;
	begin();
	two_images();
	ask(BERLIN, "conflicts resolve deployments/shop/web --take hub");
	expect_settled();
	ask(BERLIN, "conflicts show deployments/shop/web --output json");
	closed_id_of("spec", id);
	snprintf(question, sizeof(question), "conflicts restore %s", id);
	ask(BERLIN, question);
	assert_int_equal(status, ANSWER_OK);
	says("restored: berlin@3");
	expect_settled();
	expect_image("app:berlin");
	assert_non_null(strstr(rig_get(&rig.sites[HUB], WEB), "web-hub"));
	ask(BERLIN, question);
	says("has this value already");
	ask(BERLIN, "conflicts restore 99.1");
	assert_int_equal(status, ANSWER_FAILED);
	says("cannot restore journal entry 99.1");
	ask(BERLIN, "conflicts restore berlin");
	assert_int_equal(status, ANSWER_FAILED);
	end();
}

/* --- a delete and a change -------------------------------------------------------------------- */

static void restore_at(size_t site)
{
	char id[40], question[100];

	assert_null(rig_get(&rig.sites[BERLIN], WEB));
	ask(site, "conflicts list");
	says_row("superseded deployments/shop/web (whole object)");
	assert_null(strstr(answer, "spec")); /* one line for all of it */
	ask(site, "conflicts show deployments/shop/web --output json");
	says("\"state\": \"deleted\"");
	closed_id_of("spec", id);
	snprintf(question, sizeof(question), "conflicts restore %s", id);
	ask(site, question);
	assert_int_equal(status, ANSWER_OK);
	says("Recreated");
	expect_settled();
	assert_string_equal(rig_get(&rig.sites[HUB], WEB), deployment(2, 1, "app:berlin", "web"));
}

static void test_what_a_delete_did_not_see_can_be_had_back(void **state)
{
	(void)state;
	begin();
	rig_put(&rig.sites[HUB], WEB, deployment(1, 1, "app:1", "web"));
	meet();
	part();
	rig_delete(&rig.sites[HUB], WEB);
	rig_put(&rig.sites[BERLIN], WEB, deployment(2, 1, "app:berlin", "web"));
	meet();
	rig_compact(&rig.sites[BERLIN]); /* the journal does not need the key's rows */
	restore_at(BERLIN);
	end();
}

/* Who hears of the other first tells what it heard as seen: so the one who deleted keeps it, too.
 * The value is too short for a delta, which a site that has no base would ask to have whole. */
static void test_who_deleted_keeps_what_it_did_not_see(void **state)
{
	static const char key[] = "/registry/configmaps/shop/plain";
	char id[40], question[100];

	(void)state;
	begin();
	rig_put(&rig.sites[HUB], key, "a");
	meet();
	part();
	rig_delete(&rig.sites[BERLIN], key);
	rig_put(&rig.sites[HUB], key, "b");
	meet();
	assert_null(rig_get(&rig.sites[HUB], key));
	ask(BERLIN, "conflicts list --all");
	says_row("superseded configmaps/shop/plain the whole value");
	says_not("apiVersion and kind"); /* it has none */
	ask(BERLIN, "conflicts show configmaps/shop/plain --output json");
	closed_id_of("the whole value", id);
	snprintf(question, sizeof(question), "conflicts restore %s", id);
	ask(BERLIN, question);
	rig_settle(&rig);
	assert_string_equal(rig_get(&rig.sites[HUB], key), "b");
	end();
}

static void test_a_delete_that_saw_all_is_no_conflict(void **state)
{
	(void)state;
	begin();
	rig_put(&rig.sites[HUB], WEB, deployment(1, 1, "app:1", "web"));
	meet();
	rig_put(&rig.sites[BERLIN], WEB, deployment(2, 1, "app:2", "web"));
	rig_settle(&rig);
	rig_delete(&rig.sites[HUB], WEB);
	rig_settle(&rig);
	for (size_t site = 0; site < 2; site++) {
		ask(site, "conflicts list --all");
		assert_string_equal(answer, "no conflicts\n");
	}
	end();
}

static void test_one_field_of_a_deleted_object_does_not_make_it(void **state)
{
	char id[40], question[100];

	(void)state;
	begin();
	two_images();
	rig_delete(&rig.sites[BERLIN],
		   WEB); /* berlin's client did not see its own image any more */
	rig_settle(&rig);
	ask(BERLIN, "conflicts show deployments/shop/web --output json");
	closed_id_of("spec", id);
	snprintf(question, sizeof(question), "conflicts restore %s", id);
	ask(BERLIN, question);
	assert_int_equal(status, ANSWER_FAILED);
	says("the journal has only part of it");
	end();
}

/* --- two objects of one name ------------------------------------------------------------------ */

static void expect_field_of_object(const char *uid, const char *field, const char *value)
{
	json_t *tree = parsed();
	const json_t *entry, *found = NULL;
	size_t i;

	json_array_foreach(json_object_get(tree, "objects"), i, entry)
	{
		if (!strcmp(json_string_value(json_object_get(entry, "uid")), uid))
			found = json_object_get(json_object_get(entry, "object"), field);
	}
	assert_true(json_is_string(found));
	assert_string_equal(json_string_value(found), value);
	json_decref(tree);
}

static void put_secret(size_t site, const char *uid, const char *password)
{
	char value[512];

	snprintf(value, sizeof(value),
		 "{\"kind\":\"Secret\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"key\","
		 "\"namespace\":\"shop\",\"uid\":\"%s\",\"annotations\":{\"applied\":\"%s\"}},"
		 "\"data\":{\"password\":\"%s\"}}",
		 uid, password, password);
	rig_put(&rig.sites[site], "/registry/secrets/shop/key", value);
}

/* The passwords have the same length, so only their content differs. */
static void test_two_secrets_of_one_name_show_values_only_with_full(void **state)
{
	static const char *const questions[] = {
		"conflicts show secrets/shop/key",
		"conflicts show secrets/shop/key --output json",
		"conflicts explain secrets/shop/key --full",
		"conflicts list",
	};

	(void)state;
	begin();
	put_secret(HUB, "uid-hub", "b25l");
	put_secret(BERLIN, "uid-berlin", "dHdv");
	meet();
	for (size_t i = 0; i < sizeof(questions) / sizeof(*questions); i++) {
		ask(HUB, questions[i]);
		assert_int_equal(status, ANSWER_OK);
		says_not("b25l");
		says_not("dHdv");
	}
	ask(HUB, questions[0]);
	says("data[password]");
	ask(HUB, "conflicts show secrets/shop/key --full --output json");
	expect_field_of_object("uid-hub", "data[password]", "b25l");
	expect_field_of_object("uid-berlin", "data[password]", "dHdv");
	end();
}

static void test_two_objects_of_one_name_are_a_conflict(void **state)
{
	(void)state;
	begin();
	rig_put(&rig.sites[HUB], APP, config_map("uid-hub", "green", "1"));
	rig_put(&rig.sites[BERLIN], APP, config_map("uid-berlin", "blue", "1"));
	meet();
	ask(HUB, "conflicts list");
	says_row("open configmaps/shop/app (whole object) hub, berlin berlin");
	ask(HUB, "conflicts show configmaps/shop/app");
	says("uid-hub     hub@2     no");
	says("uid-berlin  berlin@2  yes");
	says("green");
	says("blue");
	says_not("data[size]");
	ask(HUB, "conflicts show configmaps/shop/app --full --output json");
	expect_field_of_object("uid-hub", "data[color]", "green");
	expect_field_of_object("uid-berlin", "data[color]", "blue");
	expect_field_of_object("uid-berlin", "data[size]", "1");
	ask(HUB, "conflicts explain configmaps/shop/app");
	says("The one from berlin is effective");
	ask(HUB, "conflicts resolve configmaps/shop/app --take hub");
	assert_int_equal(status, ANSWER_OK);
	expect_settled();
	assert_non_null(strstr(rig_get(&rig.sites[BERLIN], APP), "\"uid-hub\""));
	assert_non_null(strstr(rig_get(&rig.sites[BERLIN], APP), "green"));
	end();
}

static void test_objects_that_say_the_same_are_quiet(void **state)
{
	(void)state;
	begin();
	rig_put(&rig.sites[HUB], APP, config_map("uid-hub", "green", "1"));
	rig_put(&rig.sites[BERLIN], APP, config_map("uid-berlin", "green", "1"));
	meet();
	expect_counts(HUB, 0, 1, 0);
	ask(HUB, "conflicts list");
	assert_string_equal(answer, "no conflicts\n");
	ask(HUB, "conflicts show configmaps/shop/app");
	says("These objects have the same content");
	end();
}

/* --- as apiservers store it ------------------------------------------------------------------- */

static struct stored stored;

/* A stored value in which one text is another one of the same length. */
static void put_changed(size_t site, struct bytes value, const char *from, const char *to)
{
	static uint8_t copy[64 * KIB];
	struct op op = {.kind = OP_PUT};
	uint8_t *at;

	assert_true(value.size < sizeof(copy) && strlen(from) == strlen(to));
	memcpy(copy, value.data, value.size);
	at = memmem(copy, value.size, from, strlen(from));
	assert_non_null(at);
	memcpy(at, to, strlen(to));
	op.in.put.key = BYTES_LITERAL(WEB);
	op.in.put.value = bytes_of(copy, value.size);
	rig_do(&rig.sites[site], &op);
}

static void test_protobuf_is_told_by_names_and_taken(void **state)
{
	struct bytes value;

	(void)state;
	while (stored_next(&stored, &value) && strcmp(stored.resource, "deployments") != 0)
		;
	begin();
	put_changed(HUB, value, "RollingUpdate", "RollingUpdate");
	meet();
	part();
	put_changed(HUB, value, "RollingUpdate", "RollingAtHub.");
	put_changed(BERLIN, value, "RollingUpdate", "RollingBerlin");
	meet();
	ask(HUB, "conflicts show deployments/shop/web");
	says("strategy.type");
	ask(HUB, "conflicts resolve deployments/shop/web --take berlin");
	assert_int_equal(status, ANSWER_OK);
	expect_settled();
	end();
}

/* --- what is held ----------------------------------------------------------------------------- */

static void begin_with_rights(void)
{
	begin();
	set_gates(BERLIN, "{others-may-not-write: [{kinds: [configmaps]}]}");
}

/* The hub changes what berlin made, which berlin does not let it. */
static void one_is_held(void)
{
	rig_put(&rig.sites[BERLIN], APP, config_map("u", "blue", "1"));
	rig_connect(&rig, HUB, BERLIN);
	rig_settle(&rig);
	rig_put(&rig.sites[HUB], APP, config_map("u", "green", "1"));
	rig_settle(&rig);
	assert_non_null(strstr(rig_get(&rig.sites[BERLIN], APP), "blue"));
	expect_counts(BERLIN, 0, 0, 1);
}

static void test_what_is_held_is_listed_and_approved(void **state)
{
	(void)state;
	begin_with_rights();
	one_is_held();
	ask(BERLIN, "pending list");
	says("(others-may-write or others-may-not-write in the rule file)");
	ask(BERLIN, "conflicts list");
	says_row("pending approval configmaps/shop/app");
	ask(BERLIN, "pending diff configmaps/shop/app");
	says("data[color]  blue  green");
	says_row("if-approved: update");
	ask(BERLIN, "pending approve configmaps/shop/app");
	says("approved: 1");
	rig_settle(&rig);
	rig_expect_equal(&rig);
	assert_non_null(strstr(rig_get(&rig.sites[BERLIN], APP), "green"));
	expect_counts(BERLIN, 0, 0, 0);
	ask(BERLIN, "pending approve configmaps/shop/app");
	assert_int_equal(status, ANSWER_FAILED);
	says("no change that is pending");
	end();
}

static void test_what_is_rejected_goes_everywhere(void **state)
{
	(void)state;
	begin_with_rights();
	one_is_held();
	ask(BERLIN, "pending reject configmaps/shop/app");
	assert_int_equal(status, ANSWER_OK);
	rig_settle(&rig);
	rig_expect_equal(&rig);
	assert_non_null(strstr(rig_get(&rig.sites[HUB], APP), "blue"));
	expect_counts(BERLIN, 0, 0, 0);
	end();
}

static void test_a_new_object_is_rejected_by_deleting_it(void **state)
{
	(void)state;
	begin_with_rights();
	rig_put(&rig.sites[HUB], APP, config_map("u", "green", "1"));
	rig_connect(&rig, HUB, BERLIN);
	rig_settle(&rig);
	assert_null(rig_get(&rig.sites[BERLIN], APP));
	ask(BERLIN, "pending diff configmaps/shop/app");
	says_row("if-approved: create");
	says_row("if-rejected: delete the object");
	ask(BERLIN, "pending reject configmaps/shop/app");
	rig_settle(&rig);
	assert_null(rig_get(&rig.sites[HUB], APP));
	expect_counts(BERLIN, 0, 0, 0);
	end();
}

static void test_all_that_is_held_is_approved_at_once(void **state)
{
	char key[64];

	(void)state;
	begin_with_rights();
	rig_connect(&rig, HUB, BERLIN);
	for (unsigned i = 0; i < 5; i++) {
		snprintf(key, sizeof(key), "/registry/configmaps/shop/app%u", i);
		rig_put(&rig.sites[HUB], key, config_map("u", "green", "1"));
	}
	rig_settle(&rig);
	expect_counts(BERLIN, 0, 0, 5);
	ask(BERLIN, "pending approve");
	assert_int_equal(status, ANSWER_FAILED);
	ask(BERLIN, "pending approve --all --namespace other --output json");
	says("\"approved\": 0");
	ask(BERLIN, "pending approve --all --kind configmaps --output json");
	says("\"approved\": 5");
	expect_counts(BERLIN, 0, 0, 0);
	rig_settle(&rig);
	rig_expect_equal(&rig);
	end();
}

static void test_what_cannot_be_read_cannot_be_approved(void **state)
{
	static struct bytes other[] = {BYTES_LITERAL("v2")}, right[] = {BYTES_LITERAL("v1")};
	struct storage_versions versions = {BYTES_LITERAL("/registry/configmaps/"), other, 1};
	struct readable reads = {.versions = &versions, .version_count = 1};

	(void)state;
	begin();
	rig_set_reads(&rig.sites[BERLIN], &reads);
	rig_settle(&rig);
	rig_put(&rig.sites[HUB], APP, config_map("u", "green", "1"));
	rig_connect(&rig, HUB, BERLIN);
	rig_settle(&rig);
	ask(BERLIN, "pending approve configmaps/shop/app");
	says_row("approved: 0");
	says("still-pending");
	assert_null(rig_get(&rig.sites[BERLIN], APP));
	expect_counts(BERLIN, 0, 0, 1);
	versions.api_versions = right;
	rig_set_reads(&rig.sites[BERLIN], &reads);
	rig_settle(&rig);
	assert_non_null(rig_get(&rig.sites[BERLIN], APP));
	expect_counts(BERLIN, 0, 0, 0);
	end();
}

/* --- a hub of several sites ------------------------------------------------------------------- */

/* The hub has the site's keys below a prefix, which nobody needs to know of. */
static void test_keys_in_a_space_are_the_sites_own(void **state)
{
	const size_t site = 0, twin = 1;

	(void)state;
	rig_new_twin(&rig, 1, 1);
	begin_inspect(site);
	begin_inspect(twin);
	rig_put(&rig.sites[site], WEB, deployment(1, 1, "app:1", "web"));
	rig_connect(&rig, site, twin);
	rig_settle(&rig);
	rig_disconnect(&rig, site, twin);
	rig_put(&rig.sites[site], WEB, deployment(2, 1, "app:site", "web"));
	rig_put(&rig.sites[twin], WEB, deployment(2, 1, "app:twin", "web"));
	rig_connect(&rig, site, twin);
	rig_settle(&rig);
	expect_counts(twin, 1, 0, 0);
	ask(twin, "conflicts list");
	says("open   deployments/shop/web  spec");
	ask(twin, "conflicts show deployments/shop/web");
	says("template.spec.containers[app].image");
	ask(twin, "conflicts resolve deployments/shop/web --take berlin");
	assert_int_equal(status, ANSWER_OK);
	rig_settle(&rig);
	rig_expect_same(&rig.sites[site], &rig.sites[twin]);
	expect_counts(site, 0, 0, 0);
	expect_counts(twin, 0, 0, 0);
	assert_non_null(strstr(rig_get(&rig.sites[site], WEB), "app:twin"));
	end();
}

#define CLAIM_NAME "resourceclaims/shop/data"
#define CLAIM "/registry/" CLAIM_NAME
#define LABEL ",\"labels\":{\"backup\":\"daily\"}"

static const char *claim(const char *labels, const char *volume)
{
	static char text[512];

	snprintf(text, sizeof(text),
		 "{\"apiVersion\":\"v1\",\"kind\":\"ResourceClaim\",\"metadata\":{"
		 "\"name\":\"data\",\"uid\":\"u\"%s},\"spec\":{\"volumeName\":\"%s\"}}",
		 labels, volume);
	return text;
}

/* The hub changes the labels while the site writes the volume. */
static void expect_label_can_be_taken(const char *before, const char *after, const char *volume)
{
	begin();
	rig_put(&rig.sites[BERLIN], CLAIM, claim(before, "none"));
	meet();
	part();
	rig_put(&rig.sites[HUB], CLAIM, claim(after, "none"));
	rig_put(&rig.sites[BERLIN], CLAIM, claim(before, volume));
	meet();
	for (size_t site = 0; site < 2; site++) {
		assert_string_equal(rig_get(&rig.sites[site], CLAIM), claim(before, volume));
		expect_counts(site, 1, 0, 0);
		ask(site, "conflicts show " CLAIM_NAME " --output json");
		says("metadata.labels[backup]");
		says("daily");
		says("\"absent\"");
	}
	ask(HUB, "conflicts resolve " CLAIM_NAME " --take hub --column metadata.labels[backup]");
	assert_int_equal(status, ANSWER_OK);
	says_not("still-in-conflict");
	expect_settled();
	says_row("fields: metadata.labels[backup]\n");
	assert_int_equal(!strstr(rig_get(&rig.sites[BERLIN], CLAIM), "daily"), !after[0]);
	assert_non_null(strstr(rig_get(&rig.sites[BERLIN], CLAIM), volume));
	end();
}

static void test_a_label_that_lost_with_its_claim_is_named_and_can_be_taken(void **state)
{
	(void)state;
	expect_label_can_be_taken("", LABEL, "pv1");
	expect_label_can_be_taken(LABEL, "", "pv1");
	expect_label_can_be_taken("", LABEL, "none");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_label_that_lost_with_its_claim_is_named_and_can_be_taken),
		cmocka_unit_test(test_taking_the_hidden_value_shows_it_everywhere),
		cmocka_unit_test(test_a_decision_is_noted_for_the_other_box),
		cmocka_unit_test(test_taking_the_shown_value_ends_the_conflict_too),
		cmocka_unit_test(test_one_write_of_one_column_can_be_taken),
		cmocka_unit_test(test_a_decision_about_what_is_gone_does_nothing),
		cmocka_unit_test(test_a_closed_sibling_comes_back),
		cmocka_unit_test(test_what_a_delete_did_not_see_can_be_had_back),
		cmocka_unit_test(test_who_deleted_keeps_what_it_did_not_see),
		cmocka_unit_test(test_a_delete_that_saw_all_is_no_conflict),
		cmocka_unit_test(test_one_field_of_a_deleted_object_does_not_make_it),
		cmocka_unit_test(test_two_objects_of_one_name_are_a_conflict),
		cmocka_unit_test(test_two_secrets_of_one_name_show_values_only_with_full),
		cmocka_unit_test(test_objects_that_say_the_same_are_quiet),
		cmocka_unit_test(test_protobuf_is_told_by_names_and_taken),
		cmocka_unit_test(test_what_is_held_is_listed_and_approved),
		cmocka_unit_test(test_what_is_rejected_goes_everywhere),
		cmocka_unit_test(test_a_new_object_is_rejected_by_deleting_it),
		cmocka_unit_test(test_all_that_is_held_is_approved_at_once),
		cmocka_unit_test(test_what_cannot_be_read_cannot_be_approved),
		cmocka_unit_test(test_keys_in_a_space_are_the_sites_own),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
