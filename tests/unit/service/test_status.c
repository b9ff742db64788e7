/* SPDX-License-Identifier: Apache-2.0 */
/* What people see of a hub with more sites than fit a screen. */
#include "sync/host/site_metric.h"
#include "sync/service/status.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static void put_site(struct out *out, int number, const char *state, int conflicts)
{
	out_begin(out, NULL);
	out_format(out, "site", "s%05d", number);
	out_format(out, "engine", "ready");
	out_format(out, "state", "%s", state);
	out_number(out, "conflicts", conflicts);
	out_end(out);
}

/* One that is away and one with a conflict, both far behind. */
static void put_sites(struct out *out, int count)
{
	out_init(out);
	out_begin_list(out, "sites");
	for (int i = 0; i < count; i++)
		put_site(out, i, i == count - 1 ? "not linked" : "even", i == count - 2 ? 3 : 0);
	out_end(out);
	status_shorten(out);
}

static const char *name_at(const struct out *out, size_t index)
{
	const json_t *sites = json_object_get(out->open[0], "sites");

	return json_string_value(json_object_get(json_array_get(sites, index), "site"));
}

static void test_of_many_sites_those_that_need_a_look_come_first(void **state)
{
	const json_t *sites;
	struct out out;

	(void)state;
	put_sites(&out, 10000);
	sites = json_object_get(out.open[0], "sites");
	assert_int_equal(json_array_size(sites), STATUS_LINES_MAX);
	assert_string_equal(name_at(&out, 0), "s09998");
	assert_string_equal(name_at(&out, 1), "s09999");
	assert_string_equal(name_at(&out, 2), "s00000");
	assert_string_equal(json_string_value(json_object_get(out.open[0], "linked")),
			    "9999 of 10000 sites");
	out_fini(&out);
}

static void test_a_few_sites_stay_as_they_are(void **state)
{
	struct out out;

	(void)state;
	put_sites(&out, STATUS_LINES_MAX);
	assert_int_equal(json_object_size(out.open[0]), 1);
	assert_string_equal(name_at(&out, 0), "s00000");
	out_fini(&out);
}

static json_t *text_rows(struct out *out, const char *rows)
{
	out_init(out);
	out_format(out, "role", "hub");
	out_json(out, "sites", json_loads(rows, 0, NULL));
	status_to_text(out);
	assert_int_equal(out->err, ERR_OK);
	return json_object_get(out->open[0], "sites");
}

static void test_columns_do_not_depend_on_the_state(void **state)
{
	struct out out;
	json_t *rows =
		text_rows(&out, "[{\"site\": \"a\", \"state\": \"even\", \"status\": \"in sync\","
				" \"lag-ms\": 0, \"roots\": \"equal\"}, {\"site\": \"b\", "
				"\"state\": \"not linked\","
				" \"status\": \"failed\", \"failure\": \"disk\"}]");
	json_t *down = json_array_get(rows, 1), *cell;
	const char *column;

	(void)state;
	assert_int_equal(json_object_size(json_array_get(rows, 0)), json_object_size(down));
	json_object_foreach(json_array_get(rows, 0), column, cell)
	{
		assert_non_null(json_object_get(down, column));
	}
	assert_string_equal(json_string_value(json_object_get(down, "lag")), "-");
	assert_int_equal(json_array_size(json_object_get(out.open[0], "problems")), 1);
	out_fini(&out);
}

static void test_a_metric_of_a_site_is_as_printf_has_it(void **state)
{
	static const double values[] = {0, 1, -3, 1766600000, 0.25, 14.003, 1e14, 1e15, 3e20, -0.5};
	struct buffer got = BUFFER_INIT(4096), expected = BUFFER_INIT(4096);

	(void)state;
	for (size_t i = 0; i < sizeof(values) / sizeof(*values); i++) {
		assert_true(site_metric(&got, "kedge_site_", "keys", "berlin", values[i]));
		assert_true(buffer_append_format(
			&expected, "kedge_site_keys{site=\"berlin\"} %.17g\n", values[i]));
	}
	assert_true(bytes_equal(buffer_bytes(&got), buffer_bytes(&expected)));
	buffer_fini(&got);
	buffer_fini(&expected);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_of_many_sites_those_that_need_a_look_come_first),
		cmocka_unit_test(test_a_few_sites_stay_as_they_are),
		cmocka_unit_test(test_columns_do_not_depend_on_the_state),
		cmocka_unit_test(test_a_metric_of_a_site_is_as_printf_has_it),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
