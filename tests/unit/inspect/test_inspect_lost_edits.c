/* SPDX-License-Identifier: Apache-2.0 */
/* The evidence of lost edits, its acknowledgment, and the conflicts of Helm releases. */
#include "sync/core/engine/internal.h"
#include "sync/core/ledger/lost_table.h"
#include "tests/unit/inspect/twin_sides.h"

#define RELEASE "secrets/shop/sh.helm.release.v1.pos"
#define RECORD "/registry/" RELEASE ".v"
#define OF_RELEASE(more) ",\"annotations\":{\"meta.helm.sh/release-name\":\"pos\"" more "}"
#define OWNED_BY(side) OF_RELEASE(",\"sync.kedge.dev/owner\":\"" side "\"")
#define ANNOTATED(text) ",\"annotations\":{\"a\":\"" text "\"}"
#define POD "/registry/pods/shop/web"
#define HOUR_MS 3600000

static bool is_encrypted;

static void begin_test(const char *gates)
{
	transfer = BY_WINDOW;
	is_encrypted = false;
	start_twin(gates);
}

/* The tables need a few ticks after the objects. */
static void exchange(void)
{
	deliver();
	rig_connect(&rig, HUB, BERLIN);
	for (unsigned i = 0; i < 4; i++)
		run();
	part();
	rig.link_count = 0;
}

static struct lost_summary lost_at(struct rig_site *server)
{
	struct conflict_counts counts;

	assert_int_equal(engine_conflicts(server->engine, &counts), ERR_OK);
	return counts.lost;
}

#define expect_lost(at_hub, at_site) \
	do { \
		assert_int_equal(lost_at(hub).count, at_hub); \
		assert_int_equal(lost_at(site).count, at_site); \
	} while (0)

static void succeeds(size_t server, const char *command)
{
	ask(server, command);
	if (status != ANSWER_OK)
		fail_msg("%s: %s", command, answer);
}

static void put_color(struct rig_site *server, const char *key, const char *color)
{
	rig_put(server, key, config_map("u", color, "1"));
}

/* The site's edit loses. */
static void lose_color(const char *key)
{
	put_color(hub, key, "grey");
	deliver();
	put_color(hub, key, "red");
	put_color(site, key, "blue");
}

/* --- the evidence ----------------------------------------------------------------------------- */

static void test_a_lost_edit_outlives_its_conflict_and_a_restart(void **state)
{
	(void)state;
	for (size_t writer = HUB; writer <= BERLIN; writer++) {
		int64_t since_ms[2];

		begin_test("{}");
		lose_color(APP);
		exchange();
		expect_lost(1, 1);
		since_ms[HUB] = lost_at(hub).since_ms;
		since_ms[BERLIN] = lost_at(site).since_ms;
		rig.now_ms += HOUR_MS;
		rig_put(&rig.sites[writer], APP, config_map("u", "red", "2"));
		put_color(&rig.sites[writer], APP, "green");
		deliver();
		for (size_t server = HUB; server <= BERLIN; server++) {
			restart(server);
			assert_int_equal(count_open(&rig.sites[server]), 0);
			assert_string_equal(lost_at(&rig.sites[server]).key, "configmaps/shop/app");
			assert_true(lost_at(&rig.sites[server]).since_ms <= since_ms[server]);
		}
		expect_lost(1, 1);
		finish();
	}
}

static bool drop_table(struct rig_link *link, struct bytes bytes)
{
	struct message message;
	struct arena arena;
	bool is_table;

	(void)link;
	arena_init(&arena, MIB);
	assert_int_equal(message_decode(bytes, &arena, &message), ERR_OK);
	is_table = message.kind == MESSAGE_LOST_EDITS;
	message_fini(&message);
	arena_fini(&arena);
	return is_table;
}

static void test_the_merge_that_ends_a_conflict_keeps_the_evidence(void **state)
{
	(void)state;
	begin_test("{}");
	rig.spy = drop_table;
	lose_color(APP);
	exchange();
	put_color(site, APP, "green");
	exchange();
	expect_lost(1, 1);
	finish();
}

static void test_repeating_the_edit_leaves_no_evidence(void **state)
{
	(void)state;
	begin_test("{}");
	lose_color(APP);
	exchange();
	put_color(site, APP, "blue");
	exchange();
	expect_lost(0, 0);
	finish();
}

static void test_a_lost_removal_in_a_whole_object_outlives_its_conflict(void **state)
{
	(void)state;
	begin_test("{}");
	put(CLAIM, "");
	deliver();
	put_at(site, VOLUME, "PersistentVolume", LABEL, "");
	deliver();
	put_at(hub, VOLUME, "PersistentVolume", "", "");
	put_at(site, VOLUME, "PersistentVolume", LABEL, "");
	exchange();
	expect_lost(1, 1);
	put_at(site, VOLUME, "PersistentVolume", LABEL, CLAIM_REF);
	exchange();
	assert_int_equal(count_open(site), 0);
	expect_lost(1, 1);
	finish();
}

static void test_a_lost_removal_outlives_its_conflict(void **state)
{
	(void)state;
	for (int is_opposed = 0; is_opposed < 2; is_opposed++) {
		begin_test("{}");
		rig.spy = drop_table;
		put_at(hub, WIDGET, "Thing", ANNOTATED("1"), "");
		deliver();
		put_at(site, WIDGET, "Thing", "", "");
		put_at(hub, WIDGET, "Thing", is_opposed ? ANNOTATED("2") : ANNOTATED("1"),
		       "\"a\":1");
		exchange();
		expect_lost(is_opposed, is_opposed);
		put_at(hub, WIDGET, "Thing", ANNOTATED("3"), "");
		exchange();
		assert_int_equal(count_open(site), 0);
		expect_lost(is_opposed, is_opposed);
		finish();
	}
}

static void test_an_edit_of_a_deleted_object_is_lost_at_both_sides(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 4; i++) {
		struct rig_site *editor = i & 1 ? hub : site, *deleter = i & 1 ? site : hub;

		begin_test("{}");
		put(WIDGET, "");
		deliver();
		put_at(editor, WIDGET, "Thing", "", "\"size\":2");
		if (i & 2)
			put_at(deleter, WIDGET, "Thing", DELETING, "");
		else
			rig_delete(deleter, WIDGET);
		exchange();
		expect_lost(1, 1);
		finish();
	}
}

#define REPLICAS(count) "\"spec\":{\"replicas\":" #count ",\"paused\":true}"
#define SCALED_BY(manager) \
	",\"managedFields\":[{\"manager\":\"" manager "\",\"operation\":\"Update\"," \
	"\"apiVersion\":\"apps/v1\",\"subresource\":\"scale\"}]"

static void test_the_writes_of_controllers_are_no_edits(void **state)
{
	static const struct {
		const char *key, *metadata, *rest;
		int64_t lost;
	} cases[] = {
		{WEB, "", REPLICAS(1) ",\"status\":{\"replicas\":1}", 0},
		{WEB, ",\"annotations\":{\"deployment.kubernetes.io/revision\":\"2\"}", REPLICAS(1),
		 0},
		{WEB, ANNOTATED("2"), REPLICAS(1), 1},
		{WEB, SCALED_BY("k3s"), REPLICAS(2), 0},
		{WEB, SCALED_BY("kubectl"), REPLICAS(2), 1},
		{WEB, OWNER("operator"), REPLICAS(2), 0},
		{POD, "", REPLICAS(2), 0},
		{"/registry/services/endpoints/shop/web", "", REPLICAS(2), 0},
	};
	static const char format[] = "{\"kind\":\"Deployment\",\"apiVersion\":\"apps/v1\","
				     "\"metadata\":{\"name\":\"web\",\"uid\":\"w\"%s},%s}";
	char text[1024];

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		begin_test("{}");
		snprintf(text, sizeof(text), format, "", REPLICAS(1));
		rig_put(site, cases[i].key, text);
		deliver();
		snprintf(text, sizeof(text), format, cases[i].metadata, cases[i].rest);
		rig_put(site, cases[i].key, text);
		rig_delete(hub, cases[i].key);
		exchange();
		assert_null(rig_get(site, cases[i].key));
		if (lost_at(hub).count != cases[i].lost || lost_at(site).count != cases[i].lost)
			fail_msg("%s: %s", cases[i].key, text);
		finish();
	}
}

static void test_the_default_roles_of_another_version_are_no_edits(void **state)
{
	static const char format[] = "{\"kind\":\"ClusterRole\",\"apiVersion\":\"v1\",\"metadata\":"
				     "{\"uid\":\"%zu\",\"labels\":{\"%s\":\"a\"}},\"rules\":[%zu]}";
	char text[1024];

	(void)state;
	for (int is_default = 0; is_default < 2; is_default++) {
		begin_test("{}");
		for (size_t server = HUB; server <= BERLIN; server++) {
			snprintf(text, sizeof(text), format, server,
				 is_default ? "kubernetes.io/bootstrapping" : "team", server);
			rig_put(&rig.sites[server], "/registry/clusterroles/view", text);
		}
		exchange();
		expect_lost(!is_default, !is_default);
		finish();
	}
}

static enum err store_old_record(struct job *job, struct space_apply *apply)
{
	atomic_fetch_add(&job->engine->stamper->notes_changed, 1);
	return space_set_state(apply, record_of_key(RECORD_SIBLINGS, BYTES_LITERAL(APP)),
			       BYTES_LITERAL("o12345678"));
}

static void test_a_conflict_of_an_earlier_release_counts(void **state)
{
	(void)state;
	begin_test("{}");
	lose_color(APP);
	exchange();
	job_add(job_new(site->engine, &(struct job_steps){.run = store_old_record},
			sizeof(struct job)));
	jobs_pump(site->engine);
	while (rig_step(&rig))
		continue;
	expect_lost(1, 0);
	run();
	expect_lost(1, 1);
	finish();
}

/* --- the end of a warning --------------------------------------------------------------------- */

static void test_a_resolution_ends_the_warning_at_both_sides(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 4; i++) {
		begin_test("{}");
		lose_color(APP);
		exchange();
		succeeds(i & 1, i & 2 ? "conflicts resolve " APP " --take hub"
				      : "conflicts resolve " APP " --take berlin");
		exchange();
		expect_lost(0, 0);
		finish();
	}
}

static void test_the_resolution_of_one_field_does_not_end_the_warning(void **state)
{
	(void)state;
	begin_test("{}");
	lose_color(APP);
	rig_put(hub, APP, config_map("u", "red", "2"));
	rig_put(site, APP, config_map("u", "black", "3"));
	exchange();
	succeeds(HUB, "conflicts resolve " APP " --take hub --column data[size]");
	exchange();
	expect_lost(1, 1);
	finish();
}

static void restore_first(size_t server)
{
	char command[64];
	json_t *list;

	succeeds(server, "conflicts list --output json");
	list = parsed();
	snprintf(command, sizeof(command), "conflicts restore %s",
		 json_string_value(json_object_get(
			 json_array_get(json_object_get(list, "conflicts"), 0), "id")));
	json_decref(list);
	succeeds(server, command);
}

static void test_a_restore_ends_the_warning_at_both_sides(void **state)
{
	(void)state;
	for (int is_repeated = 0; is_repeated < 2; is_repeated++) {
		begin_test("{}");
		lose_color(APP);
		exchange();
		put_color(hub, APP, "green");
		if (is_repeated)
			put_color(hub, APP, "blue");
		exchange();
		expect_lost(1, 1);
		restore_first(BERLIN);
		exchange();
		assert_true(shows(hub, APP, "blue"));
		expect_lost(0, 0);
		finish();
	}
}

static void test_a_rejected_change_is_no_lost_edit(void **state)
{
	(void)state;
	begin_test(HOLD("configmaps"));
	put_color(site, APP, "grey");
	deliver();
	put_color(hub, APP, "red");
	deliver();
	decide("pending reject " APP);
	exchange();
	expect_lost(0, 0);
	finish();
}

static void test_an_acknowledgment_reaches_the_peer_and_lasts(void **state)
{
	(void)state;
	for (size_t server = HUB; server <= BERLIN; server++) {
		begin_test("{}");
		lose_color(APP);
		exchange();
		succeeds(server, "conflicts acknowledge configmaps/shop/app --dry-run");
		expect_lost(1, 1);
		succeeds(server, "conflicts acknowledge configmaps/shop/app");
		expect_lost(server != HUB, server != BERLIN);
		restart(server);
		exchange();
		expect_lost(0, 0);
		assert_int_equal(count_open(site), 1);
		put_color(site, APP, "green");
		exchange();
		expect_lost(0, 0);
		finish();
	}
}

static void test_an_acknowledgment_does_not_cover_an_undelivered_edit(void **state)
{
	int64_t first_ms;

	(void)state;
	begin_test("{}");
	lose_color(APP);
	exchange();
	first_ms = lost_at(hub).since_ms;
	rig_put(site, APP, config_map("u", "red", "2"));
	rig.now_ms += HOUR_MS;
	rig_put(hub, APP, config_map("u", "red", "3"));
	succeeds(HUB, "conflicts acknowledge --all");
	exchange();
	expect_lost(1, 1);
	assert_true(lost_at(hub).since_ms >= first_ms + HOUR_MS);
	finish();
}

static void test_an_acknowledgment_needs_one_selection(void **state)
{
	static const char *const commands[] = {
		"conflicts acknowledge",
		"conflicts acknowledge configmaps/shop/app --all",
		"conflicts acknowledge configmaps/shop/app --kind pods",
		"conflicts acknowledge deployments/shop/web",
	};

	(void)state;
	begin_test("{}");
	lose_color(APP);
	exchange();
	for (size_t i = 0; i < sizeof(commands) / sizeof(*commands); i++) {
		ask(HUB, commands[i]);
		assert_int_equal(status, ANSWER_FAILED);
	}
	succeeds(HUB, "conflicts acknowledge --all --namespace other");
	expect_lost(1, 1);
	finish();
}

static void put_colors(struct rig_site *server, unsigned count, const char *color)
{
	for (unsigned i = 0; i < count; i++)
		put_color(server, numbered(MAPS, i), color);
}

static void test_any_number_of_losses_fits_and_can_be_acknowledged(void **state)
{
	const unsigned count = 2 * (LOST_ENDED_MAX + LOST_KEYS_MAX) + 10;

	(void)state;
	begin_test("{}");
	put_colors(hub, count, "grey");
	exchange();
	put_colors(hub, count, "red");
	put_colors(site, count, "blue");
	exchange();
	expect_lost(count, count);
	put_colors(hub, 2 * LOST_KEYS_MAX, "green");
	exchange();
	expect_lost(count - LOST_KEYS_MAX, count - LOST_KEYS_MAX);
	succeeds(BERLIN, "conflicts acknowledge --all");
	exchange();
	expect_lost(0, 0);
	lose_color(APP);
	exchange();
	expect_lost(1, 1);
	finish();
}

static void test_a_malformed_table_counts_as_empty(void **state)
{
	const struct loss loss = {{5, 7}, 1000};
	struct lost_table table;
	struct bytes value;
	struct arena arena;

	(void)state;
	arena_init(&arena, 64 * MIB);
	assert_int_equal(lost_table_decode(bytes_of(NULL, 0), &arena, &table), ERR_OK);
	lost_table_add_loss(&table, BYTES_LITERAL(APP), &loss, LOST_WARNS);
	assert_int_equal(lost_table_encode(&table, &arena, &value), ERR_OK);
	assert_int_equal(lost_table_decode(value, &arena, &table), ERR_OK);
	assert_int_equal(table.count, 2);
	assert_int_equal(lost_table_decode(bytes_of(value.data, value.size - 1), &arena, &table),
			 ERR_OK);
	assert_int_equal(table.count, 0);
	((uint8_t *)value.data)[value.size - 1]++;
	assert_int_equal(lost_table_decode(value, &arena, &table), ERR_OK);
	assert_int_equal(table.count, 0);
	arena_fini(&arena);
}

/* --- Helm ------------------------------------------------------------------------------------- */

static const char *name_of(const struct rig_site *server)
{
	return server == hub ? "of-hub" : "of-site";
}

static void put_record(struct rig_site *server, unsigned revision, const char *creator,
		       const char *phase)
{
	char text[1024];

	if (is_encrypted)
		snprintf(text, sizeof(text), "k8s:enc:aescbc:v1:key1:%s %s %s", creator, phase,
			 name_of(server) + 3);
	else
		snprintf(
			text, sizeof(text),
			"{\"kind\":\"Secret\",\"apiVersion\":\"v1\",\"metadata\":{\"uid\":\"%s%u\","
			"\"labels\":{\"modifiedAt\":\"%s\",\"status\":\"%s\"}},\"data\":{"
			"\"release\":\"%s %s\"}}",
			creator, revision, name_of(server) + 3, phase, creator, phase);
	rig_put(server, numbered(RECORD, revision), text);
}

static void upgrade(struct rig_site *server, unsigned revision)
{
	const char *before = revision > 1 && shows(server, numbered(RECORD, revision - 1), "of-hub")
				     ? "of-hub"
				     : "of-site";

	rig.now_ms += 1000;
	put_record(server, revision, name_of(server), "pending");
	if (revision > 1)
		put_record(server, revision - 1, before, "superseded");
	put_record(server, revision, name_of(server), "deployed");
}

static void install(struct rig_site *server, const char *metadata)
{
	upgrade(server, 1);
	put_at(server, WEB, "Deployment", metadata, "");
	deliver();
}

static void expect_release(const struct rig_site *winner, size_t rows)
{
	for (size_t server = HUB; server <= BERLIN; server++) {
		assert_true(shows(&rig.sites[server], RECORD "2", name_of(winner)));
		succeeds(server, "conflicts list --output json");
		assert_int_equal(count_in("conflicts"), rows);
		assert_int_equal(count_open(&rig.sites[server]), rows);
		if (rows)
			says("\"" RELEASE "\"");
	}
}

static void test_the_record_follows_the_objects_until_the_next_upgrade(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 16; i++) {
		struct rig_site *installer = i & 1 ? hub : site;

		transfer = i & 8 ? BY_ONE_COMMIT : BY_WINDOW;
		start_twin("{}");
		is_encrypted = i & 2;
		install(installer, OF_RELEASE(""));
		upgrade(hub, 2);
		upgrade(site, 2);
		exchange();
		expect_release(installer, 1);
		expect_lost(1, 1);
		upgrade(i & 4 ? hub : site, 3);
		exchange();
		expect_release(installer, 0);
		expect_lost(0, 0);
		finish();
	}
}

static void test_the_record_that_lost_is_in_the_journal(void **state)
{
	(void)state;
	begin_test("{}");
	install(hub, OF_RELEASE(""));
	upgrade(hub, 2);
	upgrade(site, 2);
	exchange();
	succeeds(BERLIN, "conflicts show " RECORD "2 --full");
	says("of-site deployed");
	succeeds(HUB, "conflicts list");
	says("helm upgrade");
	finish();
}

static void test_the_record_follows_the_preferred_side(void **state)
{
	static const char *const settings[] = {OWNED_BY("cloud"), OWNED_BY("site"),
					       OWNED_BY("lww")};

	(void)state;
	for (size_t i = 0; i < 3; i++) {
		begin_test("{}");
		install(i == 1 ? hub : site, settings[i]);
		upgrade(site, 2);
		upgrade(hub, 2);
		exchange();
		expect_release(i == 1 ? site : hub, 1);
		finish();
	}
}

static void test_an_object_in_conflict_decides_for_its_release(void **state)
{
	(void)state;
	begin_test("{}");
	install(site, OF_RELEASE(""));
	put_at(hub, WIDGET, "Thing", OF_RELEASE(""), "");
	deliver();
	for (size_t server = HUB; server <= BERLIN; server++) {
		put_at(&rig.sites[server], WIDGET, "Thing", OF_RELEASE(""),
		       server == HUB ? "\"size\":1" : "\"size\":2");
		upgrade(&rig.sites[server], 2);
	}
	exchange();
	assert_true(shows(site, RECORD "2", "of-hub"));
	finish();
}

static void test_the_objects_of_another_release_do_not_decide(void **state)
{
	(void)state;
	begin_test("{}");
	install(hub, ",\"annotations\":{\"meta.helm.sh/release-name\":\"other\"}");
	upgrade(hub, 2);
	upgrade(site, 2);
	exchange();
	expect_release(site, 1);
	finish();
}

static void test_different_numbers_of_upgrades_are_one_conflict(void **state)
{
	(void)state;
	for (size_t longer = HUB; longer <= BERLIN; longer++) {
		begin_test("{}");
		install(hub, OF_RELEASE(""));
		upgrade(hub, 2);
		upgrade(site, 2);
		upgrade(&rig.sites[longer], 3);
		exchange();
		expect_release(hub, 1);
		assert_true(shows(&rig.sites[!longer], RECORD "3", name_of(&rig.sites[longer])));
		succeeds(longer, "conflicts acknowledge " RELEASE);
		exchange();
		expect_lost(0, 0);
		expect_release(hub, 1);
		upgrade(hub, 4);
		exchange();
		expect_release(hub, 0);
		finish();
	}
}

static void test_a_running_upgrade_can_complete_its_record(void **state)
{
	(void)state;
	begin_test("{}");
	install(hub, OF_RELEASE(""));
	upgrade(site, 2);
	put_record(hub, 2, "of-hub", "pending");
	exchange();
	put_record(hub, 2, "of-hub", "deployed");
	exchange();
	assert_true(shows(site, RECORD "2", "of-hub deployed"));
	finish();
}

static void test_a_record_does_not_pass_a_gate(void **state)
{
	static const char *const gates[] = {"{secrets: hold}", FORBID("secrets"), HOLD("secrets"),
					    "{hub-manages: [other]}"};

	(void)state;
	for (size_t i = 0; i < sizeof(gates) / sizeof(*gates); i++) {
		begin_test("{}");
		install(hub, OF_RELEASE(""));
		set_gates(BERLIN, gates[i]);
		put_record(hub, 2, "of-hub", "deployed");
		put_record(site, 2, "of-site", "deployed");
		exchange();
		assert_true(shows(site, RECORD "2", "of-site"));
		end();
	}
}

static void test_a_record_with_an_unknown_encryption_key_does_not_win(void **state)
{
	(void)state;
	begin_test("{}");
	is_encrypted = true;
	install(site, OWNED_BY("cloud"));
	rig_put(hub, RECORD "2", "k8s:enc:aescbc:v1:key2:of-hub");
	put_record(site, 2, "of-site", "deployed");
	exchange();
	assert_true(shows(site, RECORD "2", "of-site"));
	end();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_lost_edit_outlives_its_conflict_and_a_restart),
		cmocka_unit_test(test_the_merge_that_ends_a_conflict_keeps_the_evidence),
		cmocka_unit_test(test_repeating_the_edit_leaves_no_evidence),
		cmocka_unit_test(test_a_lost_removal_in_a_whole_object_outlives_its_conflict),
		cmocka_unit_test(test_a_lost_removal_outlives_its_conflict),
		cmocka_unit_test(test_an_edit_of_a_deleted_object_is_lost_at_both_sides),
		cmocka_unit_test(test_the_writes_of_controllers_are_no_edits),
		cmocka_unit_test(test_the_default_roles_of_another_version_are_no_edits),
		cmocka_unit_test(test_a_conflict_of_an_earlier_release_counts),
		cmocka_unit_test(test_a_resolution_ends_the_warning_at_both_sides),
		cmocka_unit_test(test_the_resolution_of_one_field_does_not_end_the_warning),
		cmocka_unit_test(test_a_restore_ends_the_warning_at_both_sides),
		cmocka_unit_test(test_a_rejected_change_is_no_lost_edit),
		cmocka_unit_test(test_an_acknowledgment_reaches_the_peer_and_lasts),
		cmocka_unit_test(test_an_acknowledgment_does_not_cover_an_undelivered_edit),
		cmocka_unit_test(test_an_acknowledgment_needs_one_selection),
		cmocka_unit_test(test_any_number_of_losses_fits_and_can_be_acknowledged),
		cmocka_unit_test(test_a_malformed_table_counts_as_empty),
		cmocka_unit_test(test_the_record_follows_the_objects_until_the_next_upgrade),
		cmocka_unit_test(test_the_record_that_lost_is_in_the_journal),
		cmocka_unit_test(test_the_record_follows_the_preferred_side),
		cmocka_unit_test(test_an_object_in_conflict_decides_for_its_release),
		cmocka_unit_test(test_the_objects_of_another_release_do_not_decide),
		cmocka_unit_test(test_different_numbers_of_upgrades_are_one_conflict),
		cmocka_unit_test(test_a_running_upgrade_can_complete_its_record),
		cmocka_unit_test(test_a_record_does_not_pass_a_gate),
		cmocka_unit_test(test_a_record_with_an_unknown_encryption_key_does_not_win),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
