/* SPDX-License-Identifier: Apache-2.0 */
/* test_role_policy.c - every fleet has the admission policy, and the roles depend on it.  The API
 * server is simulated. */
#define apiserver_request fake_apiserver_request
#include "sync/fleet/service/fleet_roles.c" /* NOLINT(bugprone-suspicious-include) */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define ROLES "{\"items\":[{\"metadata\":{\"name\":\"edit\"},\"aggregationRule\":{}}]}"

static int probe_status;
static const char *probe_message;
static bool has_rules;
static int policy_writes, role_writes, role_deletions;

int fake_apiserver_request(const struct apiserver_port *port, const struct apiserver_files *files,
			   const struct apiserver_call *call, struct buffer *response)
{
	(void)port, (void)files;
	if (strstr(call->target, "dryRun")) {
		assert_true(buffer_append_format(response, "\r\n\r\n{\"message\":\"%s\"}",
						 probe_message));
		return probe_status;
	}
	if (strstr(call->target, "validatingadmission")) {
		assert_string_equal(call->method, "PATCH");
		policy_writes++;
	} else {
		role_writes += !strcmp(call->method, "PATCH");
		role_deletions += !strcmp(call->method, "DELETE");
	}
	if (strstr(call->target, "fieldManager=kedge-rules"))
		has_rules = memmem(call->body.data, call->body.size, "rules", strlen("rules"));
	assert_true(buffer_append(response, BYTES_LITERAL("\r\n\r\n" ROLES)));
	return 200;
}

static bool run(struct roles_round round, int status, const char *message)
{
	static struct apiserver server;
	struct fleet_roles roles = {.installed = 1};
	bool is_done;

	round.server = &server;
	round.checksum = 2;
	probe_status = status;
	probe_message = message;
	policy_writes = role_writes = role_deletions = 0;
	workspace_init(&round.work);
	is_done = reconcile(&roles, &round);
	json_decref(round.response);
	workspace_fini(&round.work);
	return is_done;
}

static bool grants_after_probe(int status, const char *message)
{
	run((struct roles_round){.is_on = true}, status, message);
	return has_rules;
}

static void roles_grant_rights_only_while_the_policy_is_enforced(void **state)
{
	(void)state;
	assert_false(grants_after_probe(500, "the store is unavailable"));
	assert_true(grants_after_probe(422, "kedge:probe is reserved"));
	assert_false(grants_after_probe(201, ""));
}

static void a_fleet_without_roles_has_the_policy(void **state)
{
	(void)state;
	assert_true(run((struct roles_round){0}, 422, "kedge:probe is reserved"));
	assert_int_equal(policy_writes, 2);
	assert_int_equal(role_writes + role_deletions, 0);
	assert_false(run((struct roles_round){0}, 201, ""));

	has_rules = true;
	assert_true(run((struct roles_round){.is_off = true}, 422, "kedge:probe is reserved"));
	assert_int_equal(policy_writes, 2);
	assert_true(role_deletions > 0);
	assert_false(has_rules);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(roles_grant_rights_only_while_the_policy_is_enforced),
		cmocka_unit_test(a_fleet_without_roles_has_the_policy),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
