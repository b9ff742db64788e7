/* SPDX-License-Identifier: Apache-2.0 */
/* Concurrent edits of Nodes, claims and workloads, and the advice on their conflicts. */
#include "tests/unit/inspect/twin_sides.h"

#define NODE NODES "1"
#define AGENT "/registry/daemonsets/shop/agent"
#define TAINT "\"taints\":[{\"key\":\"repair\",\"effect\":\"NoExecute\"}]"
#define BOUND(size) "\"size\":" size ",\"volumeName\":\"disk\""
#define SETTINGS MAPS "settings"

static void put_node(struct rig_site *server, const char *metadata, const char *spec,
		     const char *ready)
{
	char text[1024];

	snprintf(text, sizeof(text),
		 "{\"kind\":\"Node\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"node-1\","
		 "\"uid\":\"n\"%s},\"spec\":{%s},\"status\":{\"conditions\":[{\"type\":\"Ready\","
		 "\"status\":\"%s\"}]}}",
		 metadata, spec, ready);
	rig_put(server, NODE, text);
}

static void put_claim(struct rig_site *server, const char *metadata, const char *spec)
{
	put_at(server, CLAIM, "PersistentVolumeClaim", metadata, spec);
}

static void put_agent(struct rig_site *server, int generation, const char *image)
{
	char text[1024];

	snprintf(
		text, sizeof(text),
		"{\"kind\":\"DaemonSet\",\"apiVersion\":\"apps/v1\",\"metadata\":{\"name\":"
		"\"agent\",\"uid\":\"a\",\"generation\":%d,\"annotations\":{\"deprecated.daemonset."
		"template.generation\":\"%d\"}},\"spec\":{\"template\":{\"spec\":{\"containers\":"
		"[{\"name\":\"app\",\"image\":\"%s\"}]}}}}",
		generation, generation, image);
	rig_put(server, AGENT, text);
}

/* --- Nodes and claims ------------------------------------------------------------------------- */

static void test_a_label_does_not_bring_a_taint_back(void **state)
{
	(void)state;
	for (transfer = BY_WINDOW; transfer <= BY_ONE_COMMIT; transfer++) {
		start_twin("{}");
		put_node(site, "", TAINT, "True");
		deliver();
		restart(HUB);
		restart(BERLIN);
		put_node(site, "", "", "True");
		put_node(hub, LABEL, TAINT, "True");
		deliver();
		assert_true(shows(site, NODE, LABEL));
		assert_false(shows(site, NODE, TAINT));
		assert_int_equal(count_open(site), 0);
		finish();
	}
}

/* Release 0.6.0 neither sends nor reads this field. */
static bool drop_announcement(struct rig_link *link, struct bytes bytes)
{
	struct buffer changed = BUFFER_INIT(MIB);
	struct message message;
	struct arena arena;
	bool is_changed;

	arena_init(&arena, MIB);
	assert_int_equal(message_decode(bytes, &arena, &message), ERR_OK);
	is_changed = message.kind == MESSAGE_HELLO && message.as.hello.merges_nodes;
	if (is_changed) {
		message.as.hello.merges_nodes = false;
		assert_int_equal(message_encode(&message, &changed), ERR_OK);
		rig_deliver(link, buffer_bytes(&changed));
	}
	buffer_fini(&changed);
	message_fini(&message);
	arena_fini(&arena);
	return is_changed;
}

static void test_nodes_stay_update_wins_with_an_older_peer(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	start_twin("{}");
	rig.spy = drop_announcement;
	restart(HUB);
	put_node(site, "", "", "True");
	deliver();
	put_node(site, "", TAINT, "True");
	put_node(hub, LABEL, "", "True");
	deliver();
	assert_true(shows(site, NODE, LABEL));
	assert_true(shows(site, NODE, TAINT));
	finish();
}

static void test_the_deletion_of_a_ready_node_from_an_outage_is_held(void **state)
{
	(void)state;
	for (transfer = BY_WINDOW; transfer <= BY_ONE_COMMIT; transfer++) {
		start_twin("{breaker: {hold-last-node: false}}");
		put_node(site, "", "", "True");
		deliver();
		rig_delete(hub, NODE);
		deliver();
		assert_non_null(rig_get(site, NODE));
		decide("pending reject minions/node-1");
		put_node(site, "", "", "Unknown");
		deliver();
		rig_delete(hub, NODE);
		deliver();
		assert_null(rig_get(site, NODE));
		put_node(site, "", "", "True");
		meet();
		rig_delete(hub, NODE);
		settle();
		assert_null(rig_get(site, NODE));
		end();
	}
}

static void test_a_resize_and_a_label_of_a_claim_both_survive(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	start_twin("{}");
	put_claim(site, OWNER("db"), BOUND("1"));
	deliver();
	put_claim(hub, OWNER("db"), BOUND("2"));
	put_claim(site, LABEL OWNER("db"), BOUND("1"));
	deliver();
	assert_true(shows(site, CLAIM, LABEL) && shows(site, CLAIM, BOUND("2")));
	assert_int_equal(count_open(site), 0);
	finish();
}

static void test_a_new_owner_does_not_restore_the_label_of_a_claim(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	start_twin("{}");
	put_claim(site, LABEL OWNER("db"), BOUND("1"));
	deliver();
	put_claim(hub, OWNER("db"), BOUND("1"));
	put_claim(site, LABEL OWNER("other"), BOUND("1"));
	deliver();
	assert_true(shows(site, CLAIM, OWNER("other")) && !shows(site, CLAIM, LABEL));
	finish();
}

static void test_the_same_new_owner_on_both_sides_is_no_conflict(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	start_twin("{}");
	put_claim(site, LABEL OWNER("db"), BOUND("1"));
	deliver();
	put_claim(hub, LABEL OWNER("other"), BOUND("1"));
	put_claim(site, LABEL OWNER("other"), BOUND("1"));
	deliver();
	assert_true(shows(site, CLAIM, LABEL));
	assert_int_equal(count_open(site), 0);
	finish();
}

static void test_a_whole_write_does_not_restore_the_owner_of_a_claim(void **state)
{
	char problem[RULES_PROBLEM_BYTES];
	struct rules *atomic;

	(void)state;
	transfer = BY_WINDOW;
	start_twin("{}");
	assert_int_equal(
		rules_parse(BYTES_LITERAL("rules: [{key: pvc, atomic: true}]"), &atomic, problem),
		ERR_OK);
	hub->config.ledger.rules = atomic;
	restart(HUB);
	put_claim(site, OWNER("db"), BOUND("1"));
	deliver();
	put_claim(site, "", BOUND("1"));
	put_claim(hub, LABEL OWNER("db"), BOUND("1"));
	deliver();
	assert_false(shows(site, CLAIM, "ownerReferences"));
	assert_int_equal(count_open(site), 1);
	finish();
	rules_free(atomic);
}

/* --- workloads -------------------------------------------------------------------------------- */

static void test_a_daemon_set_rolls_to_the_template_that_wins(void **state)
{
	(void)state;
	for (transfer = BY_WINDOW; transfer <= BY_ONE_COMMIT; transfer++) {
		start_twin("{}");
		put_agent(hub, 8, "app:1");
		deliver();
		put_agent(hub, 9, "app:hub");
		put_agent(site, 9, "app:site");
		deliver();
		assert_true(shows(site, AGENT, "app:hub"));
		assert_true(shows(hub, AGENT, "template.generation\":\"10\""));
		assert_int_equal(count_open(site), 1);
		decide("conflicts resolve daemonsets/shop/agent --take berlin");
		assert_true(shows(site, AGENT, "app:site"));
		assert_true(shows(site, AGENT, "template.generation\":\"11\""));
		finish();
	}
}

/* --- advice ----------------------------------------------------------------------------------- */

static void expect_refusal(const char *key)
{
	char command[256];

	snprintf(command, sizeof(command), "conflicts explain %s", key);
	ask(HUB, command);
	says_not("--take hub");
	says("--take berlin");
	snprintf(command, sizeof(command), "conflicts resolve %s --take hub", key);
	ask(HUB, command);
	assert_int_equal(status, ANSWER_FAILED);
	snprintf(command, sizeof(command), "conflicts resolve %s --take hub --accept-loss", key);
	ask(HUB, command);
	assert_int_equal(status, ANSWER_OK);
}

static void test_unbinding_a_claim_needs_a_flag(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	start_twin("{}");
	put_claim(hub, "", "\"size\":1");
	deliver();
	put_claim(hub, "", "\"size\":2");
	put_claim(site, "", BOUND("1"));
	deliver();
	expect_refusal(CLAIM);
	assert_false(shows(hub, CLAIM, "volumeName"));
	finish();
}

static void test_ending_a_retention_or_naming_a_deleted_owner_needs_a_flag(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	start_twin("{}");
	put_volume("", "Delete");
	put_claim(hub, OWNER("db"), BOUND("1"));
	deliver();
	put_volume(LABEL, "Delete");
	put_at(site, VOLUME, "PersistentVolume", "",
	       CLAIM_REF ",\"persistentVolumeReclaimPolicy\":\"Retain\"");
	put_claim(hub, OWNER("gone"), BOUND("1"));
	put_claim(site, "", BOUND("1"));
	meet();
	expect_refusal(VOLUME);
	expect_refusal(CLAIM);
	end();
}

static void create_twice(const char *key, const char *kind, const char *spec)
{
	char text[512];

	put_at(site, key, kind, "", spec);
	snprintf(text, sizeof(text),
		 "{\"kind\":\"%s\",\"apiVersion\":\"v1\",\"metadata\":{\"uid\":\"other\"}}", kind);
	rig_put(hub, key, text);
}

static void test_replacing_an_object_that_has_data_needs_a_flag(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	start_twin("{}");
	create_twice(CLAIM, "PersistentVolumeClaim", BOUND("1"));
	create_twice(VOLUME, "PersistentVolume", "");
	create_twice(SECRET, "Secret", "");
	create_twice(MAPS "0", "ConfigMap", "");
	put_at(site, MAPS "1", "ConfigMap", OWNER("owner"), "\"mentions\":\"map-0\"");
	meet();
	expect_refusal(CLAIM);
	expect_refusal(VOLUME);
	expect_refusal(SECRET);
	ask(HUB, "conflicts resolve " MAPS "0 --take hub");
	assert_int_equal(status, ANSWER_OK);
	end();
}

/* --- a map that is one column ----------------------------------------------------------------- */

static void put_data(struct rig_site *server, const char *data)
{
	char text[256];

	snprintf(text, sizeof(text),
		 "{\"kind\":\"ConfigMap\",\"apiVersion\":\"v1\",\"metadata\":{\"uid\":\"m\"},"
		 "\"data\":{%s}}",
		 data);
	rig_put(server, SETTINGS, text);
}

static void test_an_entry_that_an_unsorted_map_hides_is_a_conflict(void **state)
{
	char command[64] = "conflicts restore ";

	(void)state;
	start_twin("{}");
	put_data(site, "\"a\":\"0\",\"b\":\"0\"");
	deliver();
	put_data(site, "\"b\":\"0\",\"a\":\"site\"");
	put_data(hub, "\"a\":\"0\",\"b\":\"hidden\"");
	deliver();
	assert_true(count_open(site) == 1 && count_open(hub) == 1);
	ask(BERLIN, "conflicts show " SETTINGS " --full");
	assert_non_null(strstr(answer, "hidden"));
	ask(BERLIN, "conflicts explain " SETTINGS);
	assert_non_null(strstr(answer, "replaced as a whole"));
	assert_null(strstr(answer, "--take"));
	ask(BERLIN, "conflicts resolve " SETTINGS " --take hub");
	assert_int_equal(status, ANSWER_FAILED);

	put_data(site, "\"b\":\"0\",\"a\":\"again\"");
	deliver();
	assert_true(count_open(site) == 0 && count_open(hub) == 0);
	ask(BERLIN, "conflicts list --all --output json");
	assert_int_equal(
		sscanf(strstr(answer, "\"id\""), "\"id\": \"%20[0-9.]", strchr(command, 0)), 1);
	ask(BERLIN, command);
	assert_int_equal(status, ANSWER_FAILED);
	assert_non_null(strstr(answer, "apply it by hand"));
	end();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_label_does_not_bring_a_taint_back),
		cmocka_unit_test(test_nodes_stay_update_wins_with_an_older_peer),
		cmocka_unit_test(test_the_deletion_of_a_ready_node_from_an_outage_is_held),
		cmocka_unit_test(test_a_resize_and_a_label_of_a_claim_both_survive),
		cmocka_unit_test(test_a_new_owner_does_not_restore_the_label_of_a_claim),
		cmocka_unit_test(test_the_same_new_owner_on_both_sides_is_no_conflict),
		cmocka_unit_test(test_a_whole_write_does_not_restore_the_owner_of_a_claim),
		cmocka_unit_test(test_a_daemon_set_rolls_to_the_template_that_wins),
		cmocka_unit_test(test_unbinding_a_claim_needs_a_flag),
		cmocka_unit_test(test_ending_a_retention_or_naming_a_deleted_owner_needs_a_flag),
		cmocka_unit_test(test_replacing_an_object_that_has_data_needs_a_flag),
		cmocka_unit_test(test_an_entry_that_an_unsorted_map_hides_is_a_conflict),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
