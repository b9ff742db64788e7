/* SPDX-License-Identifier: Apache-2.0 */
/* test_role_policy.c - the fleet's roles depend on their admission policy.  The API server is
 * simulated. */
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

int fake_apiserver_request(const struct apiserver_port *port, const struct apiserver_files *files,
			   const struct apiserver_call *call, struct buffer *response)
{
	(void)port, (void)files;
	if (strstr(call->target, "dryRun")) {
		assert_true(buffer_append_format(response, "\r\n\r\n{\"message\":\"%s\"}",
						 probe_message));
		return probe_status;
	}
	if (strstr(call->target, "fieldManager=kedge-rules"))
		has_rules = memmem(call->body.data, call->body.size, "rules", strlen("rules"));
	assert_true(buffer_append(response, BYTES_LITERAL("\r\n\r\n" ROLES)));
	return 200;
}

static bool grants_after_probe(int status, const char *message)
{
	static struct apiserver server;
	struct fleet_roles roles = {.installed = 1};
	struct roles_round round = {.server = &server, .checksum = 1};

	probe_status = status;
	probe_message = message;
	workspace_init(&round.work);
	turn_on(&roles, &round);
	json_decref(round.response);
	workspace_fini(&round.work);
	return has_rules;
}

static void roles_grant_rights_only_while_the_policy_is_enforced(void **state)
{
	(void)state;
	assert_false(grants_after_probe(500, "the store is unavailable"));
	assert_true(grants_after_probe(422, "kedge:probe is reserved"));
	assert_false(grants_after_probe(201, ""));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(roles_grant_rights_only_while_the_policy_is_enforced),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
