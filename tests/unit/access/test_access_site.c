/* SPDX-License-Identifier: Apache-2.0 */
/* test_access_site.c - a site applies its own policy and limits, whatever the hub sends. */
#define access_account_from_directory fake_access_account_from_directory
#define link_peer fake_link_peer
#define site_session_start fake_site_session_start
#include "sync/service/pod_access.c" /* NOLINT(bugprone-suspicious-include) */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static unsigned refusal;

const struct link_peer *fake_link_peer(const struct link *link)
{
	static const struct link_peer hub = {.address = "hub"};

	(void)link;
	return &hub;
}

bool fake_access_account_from_directory(struct access_account *account, struct token_files **files,
					const char *directory, struct access_error *error)
{
	(void)account, (void)files, (void)directory, (void)error;
	return true;
}

bool fake_site_session_start(const struct site_session_config *config,
			     const struct access_message *open, struct access_error *error)
{
	(void)open, (void)error;
	config->channel->session_count++;
	return true;
}

static void note_refusal(void *context, const struct access_message *message)
{
	(void)context;
	refusal = message->status;
}

/* Returns the HTTP status with which a site that allows logs in one namespace refuses, or 0. */
static unsigned refusal_of(enum access_verb verb, const char *namespace, size_t sessions)
{
	struct sync_service service = {
		.access = {.policy = {.level = ACCESS_LEVEL_LOGS, .namespaces = "shop"},
			   .token_dir = "token"}};
	struct sync_site own = {.name = "berlin"};
	struct daemon_site site = {.daemon = &service.daemon, .site = &own, .space = "/berlin"};
	struct access_channel channel;
	struct sync_conn conn = {.access = &channel};
	const struct access_message open = {
		.step = ACCESS_OPEN,
		.request = {.verb = verb, .namespace = bytes_of_string(namespace)}};

	access_channel_init(&channel, &(struct access_channel_host){.send = note_refusal});
	channel.session_count = sessions;
	refusal = 0;
	receive_open(&site, &conn, &open);
	assert_int_equal(channel.session_count, sessions + !refusal);
	return refusal;
}

static void the_site_allows_only_its_level_and_its_namespaces(void **state)
{
	(void)state;
	assert_int_equal(refusal_of(ACCESS_LOGS, "shop", 0), 0);
	assert_int_equal(refusal_of(ACCESS_LOGS, "shop2", 0), HTTP_STATUS_FORBIDDEN);
	for (enum access_verb verb = ACCESS_EXEC; verb <= ACCESS_VERB_UNKNOWN; verb++)
		assert_int_equal(refusal_of(verb, "shop", 0), HTTP_STATUS_FORBIDDEN);
}

static void the_site_limits_the_sessions_itself(void **state)
{
	(void)state;
	assert_int_equal(refusal_of(ACCESS_LOGS, "shop", ACCESS_SESSIONS_MAX - 1), 0);
	assert_int_equal(refusal_of(ACCESS_LOGS, "shop", ACCESS_SESSIONS_MAX),
			 HTTP_STATUS_TOO_MANY_REQUESTS);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_site_allows_only_its_level_and_its_namespaces),
		cmocka_unit_test(the_site_limits_the_sessions_itself),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
