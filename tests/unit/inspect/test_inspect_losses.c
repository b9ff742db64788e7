/* SPDX-License-Identifier: Apache-2.0 */
/* Edits that must be effective or listed, also without an API server. */
#include "tests/unit/inspect/twin_sides.h"

#define BINDING "/registry/rolebindings/shop/reader"
#define PRICE "/registry/acme.io/prices/shop/apples"
#define SETTINGS MAPS "settings"
#define SUBJECTS(names) ",\"subjects\":[" names "]"
#define TLS(certificate, key) \
	",\"data\":{\"tls.crt\":\"" certificate "\",\"tls.key\":\"" key "\"},\"type\":"

static void put_typed(struct rig_site *server, const char *key, const char *type,
		      const char *metadata, const char *fields)
{
	char text[2048];

	snprintf(text, sizeof(text), "{%s,\"metadata\":{\"name\":\"n\",\"uid\":\"u\"%s}%s}", type,
		 metadata, fields);
	rig_put(server, key, text);
}

static void put_binding(struct rig_site *server, const char *metadata, const char *fields)
{
	put_typed(server, BINDING, "\"kind\":\"RoleBinding\",\"apiVersion\":\"v1\"", metadata,
		  fields);
}

static void put_settings(struct rig_site *server, const char *metadata, const char *fields)
{
	put_typed(server, SETTINGS, "\"kind\":\"ConfigMap\",\"apiVersion\":\"v1\"", metadata,
		  fields);
}

static void put_price(struct rig_site *server, const char *version, const char *fields)
{
	char type[64];

	snprintf(type, sizeof(type), "\"kind\":\"Price\",\"apiVersion\":\"acme.io/%s\"", version);
	put_typed(server, PRICE, type, "", fields);
}

static void put_secret(struct rig_site *server, const char *fields)
{
	put_typed(server, SECRET, "\"kind\":\"Secret\",\"apiVersion\":\"v1\"", "", fields);
}

static void expect_open(int64_t count)
{
	assert_int_equal(count_open(site), count);
	assert_int_equal(count_open(hub), count);
}

static size_t count_listed(size_t server)
{
	ask(server, "conflicts list --output json");
	return count_in("conflicts");
}

static size_t count_cells(struct rig_site *server, const char *key)
{
	struct key_report report;
	struct scope *scope;
	struct arena arena;
	size_t count;

	arena_init(&arena, 64 * MIB);
	assert_int_equal(engine_scope(server->engine, &scope), ERR_OK);
	assert_int_equal(engine_report_key(server->engine, engine_own_reader(server->engine), scope,
					   bytes_of_string(key), &arena, &report),
			 ERR_OK);
	count = report.state.births->count;
	scope_free(scope);
	arena_fini(&arena);
	return count;
}

/* --- removals --------------------------------------------------------------------------------- */

/* The remover writes the object once more, which must not end the record of its removal. */
static void remove_and_change(struct rig_site *remover, struct rig_site *changer)
{
	start_twin("{}");
	put_binding(site, "", SUBJECTS("\"contractor\""));
	deliver();
	put_binding(remover, "", "");
	restart(remover->number);
	put_binding(remover, LABEL, "");
	put_binding(changer, "", SUBJECTS("\"contractor\",\"support\""));
	deliver();
	expect_open(1);
}

static void test_a_removal_that_meets_a_change_is_a_conflict(void **state)
{
	(void)state;
	for (transfer = BY_WINDOW; transfer <= BY_ONE_COMMIT; transfer++)
		for (size_t remover = 0; remover < 2; remover++) {
			remove_and_change(&rig.sites[remover], &rig.sites[!remover]);
			put_binding(site, "", SUBJECTS("\"contractor\",\"support\""));
			deliver();
			expect_open(1);
			ask(HUB, "conflicts explain " BINDING);
			says("removed the field");
			ask(BERLIN, "conflicts show " BINDING " --full");
			says("(not set)");
			says("support");
			decide(remover == HUB ? "conflicts resolve " BINDING " --take hub"
					      : "conflicts resolve " BINDING " --take berlin");
			deliver();
			assert_false(shows(hub, BINDING, "subjects"));
			expect_open(0);
			finish();
		}
}

static void test_the_change_can_be_taken_instead_of_the_removal(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	remove_and_change(site, hub);
	decide("conflicts resolve " BINDING " --take hub");
	deliver();
	assert_true(shows(site, BINDING, "support"));
	expect_open(0);
	finish();
}

/* The last answer must be a list of conflicts. */
static void restore_first(void)
{
	char command[64] = "conflicts restore ";

	assert_int_equal(
		sscanf(strstr(answer, "\"id\""), "\"id\": \"%20[0-9.]", strchr(command, 0)), 1);
	decide(command);
}

static void test_a_superseded_removal_is_in_both_journals(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	remove_and_change(site, hub);
	put_binding(hub, LABEL, SUBJECTS("\"contractor\",\"third\""));
	deliver();
	expect_open(0);
	assert_int_equal(count_listed(HUB), 1);
	assert_int_equal(count_listed(BERLIN), 1);
	restore_first();
	assert_false(shows(site, BINDING, "subjects"));
	finish();
}

static void test_a_removal_that_meets_no_change_is_no_conflict(void **state)
{
	size_t cells;

	(void)state;
	transfer = BY_WINDOW;
	start_twin("{}");
	put_binding(site, "", "");
	cells = count_cells(site, BINDING);
	put_binding(site, "", SUBJECTS("\"contractor\""));
	deliver();
	put_binding(site, "", "");
	put_binding(hub, "", SUBJECTS("\"contractor\""));
	deliver();
	assert_int_equal(count_cells(site, BINDING), cells + 1);
	put_binding(site, "", SUBJECTS("\"again\""));
	put_binding(hub, LABEL, "");
	deliver();
	assert_true(shows(hub, BINDING, "again"));
	assert_int_equal(count_listed(HUB) + count_listed(BERLIN), 0);
	finish();
}

static void test_removed_entries_conflict_except_for_labels(void **state)
{
	static const struct {
		const char *changed[2];
		int64_t conflicts;
	} cases[] = {
		{{",\"labels\":{\"l\":\"2\"},\"annotations\":{\"n\":\"1\"}",
		  "\"a\":\"1\",\"b\":\"1\""},
		 0},
		{{",\"labels\":{\"l\":\"1\"},\"annotations\":{\"n\":\"2\"}",
		  "\"a\":\"1\",\"b\":\"1\""},
		 1},
		{{",\"labels\":{\"l\":\"1\"},\"annotations\":{\"n\":\"1\"}",
		  "\"a\":\"2\",\"b\":\"1\""},
		 1},
		{{",\"labels\":{\"l\":\"1\"},\"annotations\":{\"n\":\"1\"}",
		  "\"b\":\"1\",\"a\":\"1\""},
		 1},
	};
	char data[64];

	(void)state;
	transfer = BY_WINDOW;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		start_twin("{}");
		put_settings(site, cases[2].changed[0], ",\"data\":{\"a\":\"1\",\"b\":\"1\"}");
		deliver();
		put_settings(site, "", ",\"data\":{\"b\":\"1\"}");
		snprintf(data, sizeof(data), ",\"data\":{%s}", cases[i].changed[1]);
		put_settings(hub, cases[i].changed[0], data);
		deliver();
		expect_open(cases[i].conflicts);
		finish();
	}
}

static void test_markers_are_bounded_during_an_outage(void **state)
{
	char data[512];

	(void)state;
	transfer = BY_WINDOW;
	start_twin("{}");
	for (unsigned i = 0; i < 400; i++) {
		snprintf(data, sizeof(data), ",\"data\":{\"%0250u\":\"1\"}", i);
		put_settings(site, "", data);
	}
	assert_in_range(count_cells(site, SETTINGS), 200, 256);
	deliver();
	put_settings(hub, LABEL, data);
	assert_in_range(count_cells(hub, SETTINGS), 8, 16);
	finish();
}

/* The hub's second write drops most markers, because the site has received them. */
static void test_a_write_that_undoes_a_held_removal_lists_it(void **state)
{
	char data[1500] = ",\"data\":{";

	(void)state;
	transfer = BY_WINDOW;
	snprintf(strchr(data, 0), 1400, "\"%01200u\":\"1\"}", 0);
	start_twin("{on-reconnect: hold}");
	put_settings(site, "", data);
	deliver();
	put_settings(hub, "", "");
	deliver();
	put_settings(hub, LABEL, "");
	deliver();
	assert_true(shows(site, SETTINGS, "data"));
	data[strlen(data) - 3] = '2';
	put_settings(site, "", data);
	deliver();
	decide("pending approve --all");
	assert_int_equal(count_listed(BERLIN), 1);
	says("closed");
	ask(BERLIN, "conflicts acknowledge --all --dry-run --output json");
	assert_int_equal(count_in("keys"), 1);
	finish();
}

static void test_a_write_that_overrules_a_change_leaves_the_labels_alone(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	start_twin("{others-may-not-write: [{kinds: [configmaps]}]}");
	put_settings(site, LABEL, ",\"data\":{\"a\":\"1\"}");
	deliver();
	put_settings(hub, LABEL, ",\"data\":{\"a\":\"2\"}");
	deliver();
	put_settings(site, LABEL, ",\"data\":{\"a\":\"1\",\"b\":\"1\"}");
	put_settings(hub, "", ",\"data\":{\"a\":\"2\"}");
	deliver();
	assert_true(shows(hub, SETTINGS, "\"a\":\"1\",\"b\":\"1\""));
	assert_false(shows(hub, SETTINGS, "labels"));
	put_settings(site, "", ""); /* ends the refused removal */
	deliver();
	finish();
}

/* --- storage versions and the status ---------------------------------------------------------- */

static void test_an_edit_that_a_new_storage_version_hides_is_a_conflict(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	for (size_t editor = 0; editor < 2; editor++) {
		start_twin("{}");
		put_price(site, "v1beta1", ",\"spec\":{\"cents\":100}");
		deliver();
		put_price(&rig.sites[!editor], "v1", ",\"spec\":{\"cents\":100}");
		put_price(&rig.sites[editor], "v1beta1", ",\"spec\":{\"cents\":200}");
		deliver();
		expect_open(1);
		ask(BERLIN, "conflicts show " PRICE " --full");
		says("200");
		ask(BERLIN, "conflicts explain " PRICE);
		says("another API version");
		ask(BERLIN, editor == HUB ? "conflicts resolve " PRICE " --take hub"
					  : "conflicts resolve " PRICE " --take berlin");
		assert_int_equal(status, ANSWER_FAILED);
		decide(editor == HUB ? "conflicts resolve " PRICE " --take berlin"
				     : "conflicts resolve " PRICE " --take hub");
		deliver();
		expect_open(0);
		finish();
	}
}

static void test_a_difference_in_the_status_is_no_conflict(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	for (int migrates = 0; migrates < 2; migrates++) {
		start_twin("{}");
		put_price(site, "v1", ",\"spec\":1,\"status\":0");
		deliver();
		put_price(site, migrates ? "v2" : "v1", ",\"spec\":1,\"status\":1");
		put_price(hub, "v1", ",\"spec\":1,\"status\":2");
		deliver();
		assert_true(shows(hub, PRICE, "\"status\":1"));
		expect_open(0);
		finish();
	}
}

/* --- Secrets ---------------------------------------------------------------------------------- */

static void test_a_certificate_and_its_key_come_from_one_write(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	start_twin("{}");
	put_secret(site, TLS("first", "old") "\"kubernetes.io/tls\"");
	deliver();
	put_secret(site, TLS("renewed", "old") "\"kubernetes.io/tls\"");
	put_secret(hub, TLS("replaced", "new") "\"kubernetes.io/tls\"");
	deliver();
	assert_true(shows(hub, SECRET, TLS("renewed", "old")));
	expect_open(1);
	decide("conflicts resolve " SECRET " --take hub --column data[tls.crt]");
	assert_true(shows(site, SECRET, TLS("replaced", "new")));
	assert_int_equal(count_open(site), 0);
	ask(BERLIN, "conflicts list --all --output json");
	restore_first();
	assert_true(shows(site, SECRET, TLS("renewed", "old")));
	finish();
}

static void test_the_entries_of_an_opaque_secret_merge(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	start_twin("{}");
	put_secret(site, TLS("first", "old") "\"Opaque\"");
	deliver();
	put_secret(site, TLS("renewed", "old") "\"Opaque\"");
	put_secret(hub, TLS("first", "new") "\"Opaque\"");
	deliver();
	assert_true(shows(hub, SECRET, TLS("renewed", "new")));
	expect_open(0);
	finish();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_removal_that_meets_a_change_is_a_conflict),
		cmocka_unit_test(test_the_change_can_be_taken_instead_of_the_removal),
		cmocka_unit_test(test_a_superseded_removal_is_in_both_journals),
		cmocka_unit_test(test_a_removal_that_meets_no_change_is_no_conflict),
		cmocka_unit_test(test_removed_entries_conflict_except_for_labels),
		cmocka_unit_test(test_markers_are_bounded_during_an_outage),
		cmocka_unit_test(test_a_write_that_undoes_a_held_removal_lists_it),
		cmocka_unit_test(test_a_write_that_overrules_a_change_leaves_the_labels_alone),
		cmocka_unit_test(test_an_edit_that_a_new_storage_version_hides_is_a_conflict),
		cmocka_unit_test(test_a_difference_in_the_status_is_no_conflict),
		cmocka_unit_test(test_a_certificate_and_its_key_come_from_one_write),
		cmocka_unit_test(test_the_entries_of_an_opaque_secret_merge),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
