/* SPDX-License-Identifier: Apache-2.0 */
/* test_link_polls.c - the connection that a pair's member keeps for polls of its hub. */
#include "sync/host/join_call.h"

#define site rig_site /* Sync has a struct site too. */
#include "tests/unit/link/link_rig.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define POLL true
#define VOTE false
#define FAILS (-1)

static struct rig rig;
static struct authority authority, other_authority;
static struct site hub;
static struct witness_call call;
static char address[32], problem[ENROL_PROBLEM_BYTES], *ca;

static int handshakes(void)
{
	int count;

	pthread_mutex_lock(&hub.lock);
	count = hub.handshakes;
	pthread_mutex_unlock(&hub.lock);
	return count;
}

/* Returns the number of handshakes for a request that comes 30 s after the last one. */
static int ask(bool is_poll)
{
	struct buffer answer = BUFFER_INIT(100);
	int before = handshakes();
	enum err e;

	call.is_poll = is_poll;
	call.now_ms += 30000;
	e = join_call_witness(&call, &answer, problem);
	assert_true(e || bytes_equal(buffer_bytes(&answer), BYTES_LITERAL("certificate for x")));
	buffer_fini(&answer);
	return e ? FAILS : handshakes() - before;
}

static int set_up(void **state)
{
	(void)state;
	rig_start(&rig);
	authority_init(&authority, "ours");
	authority_init(&other_authority, "theirs");
	site_init(&hub, &rig, authority_issue(&authority, "hub", LINK_SERVER_NAME));
	site_start(&hub, true);
	snprintf(address, sizeof(address), "127.0.0.1:%d", site_port(&hub));
	ca = authority_pem(&authority);
	call = (struct witness_call){
		.address = address, .ca = ca, .request = BYTES_LITERAL("x"), .wait_ms = 60000};
	assert_int_equal(ask(POLL), 1);
	assert_int_equal(ask(POLL), 1);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	join_call_close_kept();
	site_stop(&hub);
	credentials_fini(&hub.credentials);
	authority_fini(&authority);
	authority_fini(&other_authority);
	free(ca);
	rig_stop(&rig);
	return 0;
}

static void test_polls_share_a_connection_for_ten_minutes(void **state)
{
	(void)state;
	for (int poll = 1; poll <= 40; poll++)
		assert_int_equal(ask(POLL), poll % 20 == 0);
}

static void test_a_vote_uses_the_kept_connection_only_if_a_new_one_fails(void **state)
{
	(void)state;
	assert_int_equal(ask(VOTE), 1);
	call.now_ms -= 30000;
	site_set_credentials(&hub, authority_issue(&other_authority, "hub", LINK_SERVER_NAME));
	assert_int_equal(ask(POLL), 0);
	assert_int_not_equal(ask(VOTE), FAILS);
	join_call_close_kept();
	assert_int_equal(ask(VOTE), FAILS);
}

static void test_rare_polls_keep_no_connection(void **state)
{
	(void)state;
	call.now_ms += 30000;
	assert_int_equal(ask(POLL), 1);
	assert_int_equal(ask(POLL), 1);
}

static void test_another_ca_needs_another_connection(void **state)
{
	(void)state;
	free(ca);
	call.ca = ca = authority_pem(&other_authority);
	assert_int_equal(ask(POLL), FAILS);
}

static void test_a_poll_survives_the_loss_of_its_connection(void **state)
{
	struct proxy proxy;
	int attempts = 0;

	(void)state;
	site_stop(&hub);
	site_start_at(&hub, address);
	assert_int_not_equal(ask(POLL), FAILS);
	assert_int_not_equal(ask(POLL), FAILS);

	/* The connection to the former address must not answer for a silent one. */
	proxy_start(&proxy, site_port(&hub));
	proxy.is_stuck = true;
	snprintf(address, sizeof(address), "127.0.0.1:%d", proxy.port);
	call.wait_ms = 200;
	assert_int_equal(ask(POLL), FAILS);
	/* On a busy machine, a call can end before it has connected. */
	while (!strstr(problem, "TLS handshake failed")) {
		assert_true(++attempts < 100);
		assert_int_equal(ask(POLL), FAILS);
	}
	proxy_stop(&proxy);
}

static void test_a_route_reconnects_with_the_time_that_it_has_needed(void **state)
{
	(void)state;
	join_call_close_kept();
	assert_int_equal(ask(POLL), 1);
	call.wait_ms = 0;
	assert_int_equal(ask(POLL), 1);
}

static void test_a_long_attempt_can_be_cancelled(void **state)
{
	static const atomic_bool is_over = true;

	(void)state;
	join_call_close_kept();
	call.is_over = &is_over;
	assert_int_equal(ask(VOTE), FAILS);
}

static bool has_one_connection(void *context)
{
	(void)context;
	return links_counters(hub.links)->strangers == 1;
}

static void test_a_crowded_hub_keeps_no_connection(void **state)
{
	struct links_counters *counters = (void *)(uintptr_t)links_counters(hub.links);

	(void)state;
	rig_wait(&rig, has_one_connection, NULL, 30000);
	counters->strangers = LINK_STRANGERS_MAX / 2 + 1;
	assert_int_equal(ask(POLL), 0);
	assert_int_equal(ask(POLL), 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_polls_share_a_connection_for_ten_minutes),
		TEST(test_a_vote_uses_the_kept_connection_only_if_a_new_one_fails),
		TEST(test_rare_polls_keep_no_connection),
		TEST(test_another_ca_needs_another_connection),
		TEST(test_a_poll_survives_the_loss_of_its_connection),
		TEST(test_a_route_reconnects_with_the_time_that_it_has_needed),
		TEST(test_a_long_attempt_can_be_cancelled),
		TEST(test_a_crowded_hub_keeps_no_connection),
	};

	signal(SIGPIPE, SIG_IGN);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
