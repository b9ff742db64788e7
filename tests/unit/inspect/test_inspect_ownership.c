/* SPDX-License-Identifier: Apache-2.0 */
/* Which manager owns a field after concurrent edits. */
#include "tests/unit/inspect/edited_web.h"

#define KUBECTL(fields) MANAGER("kubectl", "Update", "3", "\"f:spec\":{" fields "}")

/* The site's kubectl has taken the field b from Helm. */
static void test_each_field_stays_with_the_manager_that_set_it(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	edit_managed(MANAGERS(HELM("1", OWNS("a")) "," KUBECTL(OWNS("b") "," OWNS("paused"))));
	serve_api();
	assert_true(shows(site, WEB, HELM("2", OWNS("a") "," OWNS("template"))));
	assert_true(shows(site, WEB, KUBECTL(OWNS("b") "," OWNS("paused"))));
	expect_combined();
}

static void test_a_manager_keeps_the_fields_that_it_took_on_both_sides(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	create_web("{}", hub, MANAGERS(HELM("1", OWNS("a") "," OWNS("b") "," OWNS("c"))));
	put_web(hub, MANAGERS(HELM("1", OWNS("b") "," OWNS("c")) "," KUBECTL(OWNS("a"))), "app:2",
		"");
	put_web(site, MANAGERS(HELM("1", OWNS("a") "," OWNS("c")) "," KUBECTL(OWNS("b"))), "app:1",
		PAUSED);
	deliver();
	serve_api();
	assert_true(shows(site, WEB, HELM("1", OWNS("c"))));
	assert_true(shows(site, WEB, KUBECTL(OWNS("a") "," OWNS("b"))));
	expect_combined();
}

#define CONTAINER(name) "\"k:{\\\"name\\\":\\\"" name "\\\"}\":{}"
#define CONTAINERS(list) "\"f:template\":{\"f:spec\":{\"f:containers\":{" list "}}}"

/* Both versions own `unset`, which a manifest may set to a value that is not stored. */
static void test_a_removed_field_has_no_manager(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	create_web("{}", hub, MANAGERS(HELM("1", OWNS("a"))));
	put_web(hub, MANAGERS(HELM("1", OWNS("gone") "," OWNS("unset"))), "app:2", "");
	put_web(site,
		MANAGERS(HELM("1",
			      CONTAINERS(CONTAINER("app") "," CONTAINER("old")) "," OWNS("unset"))),
		"app:1", PAUSED);
	deliver();
	serve_api();
	assert_true(shows(site, WEB, HELM("1", CONTAINERS(CONTAINER("app")) "," OWNS("unset"))));
	expect_combined();
}

static void test_a_new_manager_loses_what_the_other_side_has_changed(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	start_twin("{}");
	start_api(WEB);
	put_web(hub, "", "app:1", ",\"paused\":false");
	deliver();
	put_web(hub, MANAGERS(HELM("2", OWNS("a") "," OWNS("paused"))), "app:2",
		",\"paused\":false");
	put_web(site, "", "app:1", PAUSED);
	deliver();
	serve_api();
	assert_true(shows(site, WEB, HELM("2", OWNS("a"))));
	expect_combined();
}

static void test_the_manager_of_a_losing_edit_takes_no_field(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	edit_managed(MANAGERS(HELM("1", OWNS("a") "," OWNS("c")) "," KUBECTL(OWNS("b"))));
	api.refusal = 422;
	expect_conflict("the server's reason");
	assert_true(shows(hub, WEB,
			  HELM("2", OWNS("a") "," OWNS("b") "," OWNS("c") "," OWNS("template"))));
	assert_false(shows(hub, WEB, "kubectl"));
	finish();
}

static void test_an_outdated_manager_does_not_win_without_an_api_server(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	start_twin("{}");
	put_web(site, MANAGERS(HELM("1", OWNS("a") "," OWNS("b"))), "app:1", "");
	deliver();
	put_web(site, MANAGERS(HELM("1", "\"f:a\":{" OWNS("x") "}")), "app:1", "");
	put_web(hub, LABEL MANAGERS(HELM("2", OWNS("a") "," OWNS("c"))), "app:1", "");
	deliver();
	assert_true(shows(hub, WEB, HELM("2", "\"f:a\":{\".\":{}," OWNS("x") "}," OWNS("c"))));
	finish();
}

static void test_a_manager_outlives_its_losing_spec(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	start_twin("{}");
	put_web(site, MANAGERS(HELM("1", OWNS("a"))), "app:1", "");
	deliver();
	put_web(site, MANAGERS(HELM("1", OWNS("a"))), "app:site", "");
	put_web(hub, MANAGERS(HELM("2", OWNS("a") "," OWNS("c"))), "app:hub", "");
	deliver();
	assert_true(shows(hub, WEB, "app:site"));
	assert_true(shows(hub, WEB, HELM("2", OWNS("a") "," OWNS("c"))));
	finish();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_each_field_stays_with_the_manager_that_set_it),
		cmocka_unit_test(test_a_manager_keeps_the_fields_that_it_took_on_both_sides),
		cmocka_unit_test(test_a_removed_field_has_no_manager),
		cmocka_unit_test(test_a_new_manager_loses_what_the_other_side_has_changed),
		cmocka_unit_test(test_the_manager_of_a_losing_edit_takes_no_field),
		cmocka_unit_test(test_an_outdated_manager_does_not_win_without_an_api_server),
		cmocka_unit_test(test_a_manager_outlives_its_losing_spec),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
