/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/link/link.h"

#include "shim/base/clock.h"
#include "tests/unit/link/link_rig.h"
#include "tests/unit/sync/random.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#define SOON_MS 60000

/* --- two ends --------------------------------------------------------------------------------- */

struct pair {
	struct rig rig;
	struct authority authority;
	struct site hub, edge;
	char hub_address[64];
};

static void pair_init(struct pair *pair)
{
	rig_start(&pair->rig);
	authority_init(&pair->authority, "cluster one");
	site_init(&pair->hub, &pair->rig, authority_issue(&pair->authority, "hub", "kedge-hub"));
	site_init(&pair->edge, &pair->rig, authority_issue(&pair->authority, "edge-1", NULL));
}

static void pair_fini(struct pair *pair)
{
	credentials_fini(&pair->hub.credentials);
	credentials_fini(&pair->edge.credentials);
	authority_fini(&pair->authority);
	rig_stop(&pair->rig);
}

static const char *address_of(struct pair *pair, int port)
{
	snprintf(pair->hub_address, sizeof(pair->hub_address), "127.0.0.1:%d", port);
	return pair->hub_address;
}

static bool are_up(void *context)
{
	struct pair *pair = context;

	return pair->hub.link && pair->edge.link;
}

static bool are_down(void *context)
{
	struct pair *pair = context;

	return pair->hub.downs && pair->edge.downs; /* the site may have reconnected already */
}

static bool has_state(void *context)
{
	return ((struct site *)context)->state[0] != 0;
}

static bool is_linked(void *context)
{
	return ((struct site *)context)->link != NULL;
}

static void pair_link(struct pair *pair)
{
	site_start(&pair->hub, true);
	site_dials(&pair->edge, address_of(pair, site_port(&pair->hub)));
	site_start(&pair->edge, false);
	rig_wait(pair->hub.rig, is_linked, &pair->hub, SOON_MS);
	rig_wait(pair->edge.rig, is_linked, &pair->edge, SOON_MS);
}

static void pair_unlink(struct pair *pair)
{
	site_stop(&pair->edge);
	site_stop(&pair->hub);
}

static void assert_says(const char *text, const char *part)
{
	if (!strstr(text, part))
		fail_msg("\"%s\" does not say \"%s\"", text, part);
}

/* --- sending ---------------------------------------------------------------------------------- */

struct burst { /* messages for one end */
	struct site *site;
	size_t count;
	size_t size;
	bool is_random;
	enum link_priority priority;
	uint64_t hash;
	size_t sent;
};

static void send_burst(void *context)
{
	struct burst *burst = context;
	uint8_t *data = malloc(burst->size ? burst->size : 1);

	for (size_t i = 0; i < burst->count; i++) {
		for (size_t j = 0; j < burst->size; j++)
			data[j] = burst->is_random ? (uint8_t)random_next()
						   : (uint8_t)((i + j / 100) & 0xff);
		if (burst->site->link)
			assert_int_equal(link_send(burst->site->link, burst->priority,
						   bytes_of(data, burst->size)),
					 ERR_OK);
		burst->hash = hash_more(burst->hash, data, burst->size);
		burst->sent++;
	}
	free(data);
}

struct count_wait {
	struct site *site;
	size_t count;
};

static bool has_received(void *context)
{
	struct count_wait *wait = context;

	return wait->site->received >= wait->count;
}

static void wait_received(struct site *site, size_t count, int timeout_ms)
{
	struct count_wait wait = {site, count};

	rig_wait(site->rig, has_received, &wait, timeout_ms);
}

static void test_messages_go_both_ways_in_order(void **state)
{
	struct pair pair;
	struct burst up = {.site = &pair.edge, .count = 500, .size = 300};
	struct burst down = {.site = &pair.hub, .count = 500, .size = 40};

	(void)state;
	pair_init(&pair);
	pair_link(&pair);
	assert_string_equal(pair.hub.peer.name, "edge-1");
	assert_string_equal(link_peer(pair.edge.link)->name, "hub");
	assert_string_equal(link_peer(pair.hub.link)->serial, "03EA");
	assert_says(pair.hub.peer.address, "127.0.0.1:");
	rig_call(&pair.rig, send_burst, &up);
	rig_call(&pair.rig, send_burst, &down);
	wait_received(&pair.hub, 500, SOON_MS);
	wait_received(&pair.edge, 500, SOON_MS);
	assert_true(pair.hub.received_hash == up.hash);
	assert_true(pair.edge.received_hash == down.hash);
	pair_unlink(&pair);
	assert_says(pair.hub.why, "kedge is stopping");
	pair_fini(&pair);
}

static void test_large_messages_arrive_whole(void **state)
{
	struct pair pair;
	struct burst noise = {
		.site = &pair.edge, .count = 4, .size = MESSAGE_BYTES_MAX, .is_random = true};
	struct burst edge_of_piece = {
		.site = &pair.edge, .count = 3, .size = LINK_PIECE_BYTES, .is_random = true};
	struct burst empty = {.site = &pair.edge, .count = 1, .size = 0};

	(void)state;
	pair_init(&pair);
	pair_link(&pair);
	rig_call(&pair.rig, send_burst, &noise);
	edge_of_piece.hash = noise.hash;
	rig_call(&pair.rig, send_burst, &edge_of_piece);
	rig_call(&pair.rig, send_burst, &empty);
	wait_received(&pair.hub, 8, SOON_MS);
	assert_int_equal(pair.hub.received_bytes, 4 * MESSAGE_BYTES_MAX + 3 * LINK_PIECE_BYTES);
	assert_true(pair.hub.received_hash == edge_of_piece.hash);
	pair_unlink(&pair);
	pair_fini(&pair);
}

static void test_a_message_that_is_too_large_is_not_taken(void **state)
{
	struct pair pair;
	uint8_t *data = calloc(1, MESSAGE_BYTES_MAX + 1);

	(void)state;
	pair_init(&pair);
	pair_link(&pair);
	assert_int_equal(
		link_send(pair.edge.link, LINK_BULK, bytes_of(data, MESSAGE_BYTES_MAX + 1)),
		ERR_REQUEST_TOO_LARGE);
	free(data);
	pair_unlink(&pair);
	pair_fini(&pair);
}

static bool has_sent_all(void *link)
{
	return link_queued(link) == 0;
}

static void test_what_gets_shorter_goes_compressed(void **state)
{
	struct pair pair;
	struct burst text = {.site = &pair.edge, .count = 10, .size = 20000};
	struct burst small = {.site = &pair.edge, .count = 10, .size = 500};
	struct burst noise = {.site = &pair.edge, .count = 10, .size = 2000, .is_random = true};
	const struct links_counters *edge, *hub;

	(void)state;
	pair_init(&pair);
	pair_link(&pair);
	rig_call(&pair.rig, send_burst, &text);
	rig_call(&pair.rig, send_burst, &small);
	rig_call(&pair.rig, send_burst, &noise);
	wait_received(&pair.hub, 30, SOON_MS);
	/* The sender counts a message when gRPC reports the write, which can follow its arrival. */
	rig_wait(&pair.rig, has_sent_all, pair.edge.link, SOON_MS);
	edge = links_counters(pair.edge.links);
	hub = links_counters(pair.hub.links);
	assert_int_equal(edge->traffic.compressed_sent, 10);
	assert_int_equal(hub->traffic.compressed_received, 10);
	assert_int_equal(edge->traffic.payload_sent, 225000);
	assert_int_equal(hub->traffic.payload_received, 225000);
	assert_int_equal(edge->traffic.wire_sent, hub->traffic.wire_received);
	assert_true(edge->traffic.wire_sent < 225000 - 10 * 15000);
	pair_unlink(&pair);
	pair_fini(&pair);
}

struct gate { /* before which a loop waits */
	struct rig *rig;
	pthread_mutex_t lock;
	pthread_cond_t changed;
	bool is_open; /* under lock */
	_Atomic bool is_reached;
};

static void wait_at_gate(void *context)
{
	struct gate *gate = context;

	gate->is_reached = true;
	pthread_mutex_lock(&gate->lock);
	while (!gate->is_open)
		pthread_cond_wait(&gate->changed, &gate->lock);
	pthread_mutex_unlock(&gate->lock);
}

static void *send_to_gate(void *context)
{
	struct gate *gate = context;

	rig_call(gate->rig, wait_at_gate, gate);
	return NULL;
}

static void open_gate(struct gate *gate)
{
	pthread_mutex_lock(&gate->lock);
	gate->is_open = true;
	pthread_cond_signal(&gate->changed);
	pthread_mutex_unlock(&gate->lock);
}

static bool has_read_enough(void *links)
{
	return links_counters(links)->traffic.payload_received >= LINK_UNREAD_BYTES_MAX - 100000;
}

/* Until the counter stands still for half a second. */
static uint64_t settled_payload(struct links *links)
{
	uint64_t before = 0, now = 0;

	for (int still = 0; still < 10; still++) {
		now = links_counters(links)->traffic.payload_received;
		if (now != before)
			still = 0;
		before = now;
		usleep(50000);
	}
	return now;
}

/* A hub whose loop is busy reads no more than the bound, and all of it later. */
static void test_reading_stops_while_nobody_takes(void **state)
{
	struct pair pair;
	struct rig busy;
	struct gate gate = {.rig = &busy,
			    .lock = PTHREAD_MUTEX_INITIALIZER,
			    .changed = PTHREAD_COND_INITIALIZER};
	struct burst burst = {.site = &pair.edge, .count = 300, .size = 100000, .is_random = true};
	uint64_t read;
	pthread_t thread;

	(void)state;
	pair_init(&pair);
	rig_start(&busy);
	pair.hub.rig = &busy;
	pair.hub.config.loop = busy.loop;
	pair_link(&pair);
	assert_int_equal(pthread_create(&thread, NULL, send_to_gate, &gate), 0);
	while (!gate.is_reached)
		usleep(1000);
	rig_call(&pair.rig, send_burst, &burst);
	rig_wait(&pair.rig, has_read_enough, pair.hub.links, SOON_MS);
	read = settled_payload(pair.hub.links);
	assert_in_range(read, LINK_UNREAD_BYTES_MAX - 100000, LINK_UNREAD_BYTES_MAX + 100000);
	assert_true(link_queued(pair.edge.link) > 20 * MIB);
	open_gate(&gate);
	pthread_join(thread, NULL);
	wait_received(&pair.hub, 300, SOON_MS);
	assert_true(pair.hub.received_hash == burst.hash);
	pair_unlink(&pair);
	rig_stop(&busy);
	pair_fini(&pair);
}

/* --- who may come ----------------------------------------------------------------------------- */

static void expect_refusal(struct pair *pair, const char *text)
{
	site_start(&pair->hub, true);
	site_dials(&pair->edge, address_of(pair, site_port(&pair->hub)));
	site_start(&pair->edge, false);
	rig_wait(&pair->rig, has_state, &pair->edge, SOON_MS);
	assert_says(pair->edge.state, text);
	assert_string_equal(pair->edge.state_hub, pair->hub_address);
	assert_int_equal(pair->edge.ups, 0);
	assert_int_equal(pair->hub.ups, 0);
	pair_unlink(pair);
}

static void test_a_hub_of_another_cluster_is_not_trusted(void **state)
{
	struct pair pair;
	struct authority other;

	(void)state;
	pair_init(&pair);
	authority_init(&other, "cluster two");
	site_set_credentials(&pair.hub, authority_issue(&other, "hub", "kedge-hub"));
	expect_refusal(&pair, "certificate is not trusted");
	authority_fini(&other);
	pair_fini(&pair);
}

static void test_a_site_of_another_cluster_is_refused(void **state)
{
	struct pair pair;
	struct authority other;
	struct link_credentials forged;

	(void)state;
	pair_init(&pair);
	authority_init(&other, "cluster two");
	forged = authority_issue(&other, "edge-1", NULL);
	free(forged.ca);
	forged.ca = authority_pem(&pair.authority);
	site_set_credentials(&pair.edge, forged);
	expect_refusal(&pair, "does not trust this site's certificate");
	assert_int_equal(pair.hub.admits, 0);
	authority_fini(&other);
	pair_fini(&pair);
}

static void test_a_site_cannot_pass_for_a_hub(void **state)
{
	struct pair pair;

	(void)state;
	pair_init(&pair);
	site_set_credentials(&pair.hub, authority_issue(&pair.authority, "kedge-hub", "edge-2"));
	expect_refusal(&pair, "lacks the DNS name kedge-hub");
	pair_fini(&pair);
}

static bool is_each_refusal_counted(void *context)
{
	const struct pair *pair = context;
	const struct links_counters *edge = links_counters(pair->edge.links);

	return edge->dials_failed == edge->dials &&
	       links_counters(pair->hub.links)->refused_admit == edge->dials;
}

static void test_a_site_that_is_not_admitted_hears_why(void **state)
{
	struct pair pair;

	(void)state;
	pair_init(&pair);
	pair.hub.refusal = "edge-1 was removed on Monday";
	site_start(&pair.hub, true);
	site_dials(&pair.edge, address_of(&pair, site_port(&pair.hub)));
	site_start(&pair.edge, false);
	rig_wait(&pair.rig, has_state, &pair.edge, SOON_MS);
	assert_string_equal(pair.edge.state, "admission failed: edge-1 was removed on Monday");
	assert_string_equal(pair.hub.peer.name, "edge-1");
	rig_wait(&pair.rig, is_each_refusal_counted, &pair, SOON_MS);
	pair_unlink(&pair);
	pair_fini(&pair);
}

static bool is_revoked_by(enum link_verdict verdict, const char *text)
{
	struct pair pair;

	pair_init(&pair);
	pair.hub.verdict = verdict;
	pair.hub.refusal = text;
	expect_refusal(&pair, text);
	pair_fini(&pair);
	return pair.edge.is_revoked;
}

static void test_the_code_of_a_refusal_counts_and_its_text_does_not(void **state)
{
	(void)state;
	assert_true(is_revoked_by(LINK_REVOKED, "ask for an invitation"));
	assert_false(is_revoked_by(LINK_REFUSED, "wait until `kedge site add` has finished"));
}

static void test_a_full_hub_says_so(void **state)
{
	struct pair pair;
	struct site second;

	(void)state;
	pair_init(&pair);
	pair.hub.config.sites_max = 1;
	pair_link(&pair);
	site_init(&second, &pair.rig, authority_issue(&pair.authority, "edge-2", NULL));
	site_dials(&second, pair.hub_address);
	site_start(&second, false);
	rig_wait(&pair.rig, has_state, &second, SOON_MS);
	assert_says(second.state, "admission failed: the hub has reached its limit of 1 ");
	site_stop(&second);
	credentials_fini(&second.credentials);
	pair_unlink(&pair);
	pair_fini(&pair);
}

static void test_a_hub_that_is_not_there_is_told_of(void **state)
{
	struct pair pair;

	(void)state;
	pair_init(&pair);
	site_dials(&pair.edge, "127.0.0.1:1");
	site_start(&pair.edge, false);
	rig_wait(&pair.rig, has_state, &pair.edge, SOON_MS);
	assert_says(pair.edge.state, "connection refused");
	site_stop(&pair.edge);
	pair_fini(&pair);
}

static void test_a_name_that_nobody_knows_is_told_of(void **state)
{
	struct pair pair;

	(void)state;
	pair_init(&pair);
	site_dials(&pair.edge, "no-such-host.invalid:4000");
	site_start(&pair.edge, false);
	rig_wait(&pair.rig, has_state, &pair.edge, 25000);
	assert_says(pair.edge.state, "DNS lookup failed");
	site_stop(&pair.edge);
	pair_fini(&pair);
}

static void test_the_second_hub_serves_when_the_first_does_not(void **state)
{
	struct pair pair;

	(void)state;
	pair_init(&pair);
	site_start(&pair.hub, true);
	site_dials(&pair.edge, "127.0.0.1:1");
	site_dials(&pair.edge, address_of(&pair, site_port(&pair.hub)));
	site_start(&pair.edge, false);
	rig_wait(&pair.rig, are_up, &pair, SOON_MS);
	assert_string_equal(link_peer(pair.edge.link)->name, "hub");
	pair_unlink(&pair);
	pair_fini(&pair);
}

/* --- links that end --------------------------------------------------------------------------- */

static void close_link(void *context)
{
	link_close(((struct site *)context)->link, "its owner has had enough");
}

static bool were_down_twice(void *context)
{
	struct pair *pair = context;

	return pair->hub.downs == 2 && pair->edge.downs == 2;
}

static void test_both_sides_hear_why_a_link_is_closed(void **state)
{
	struct pair pair;

	(void)state;
	pair_init(&pair);
	pair_link(&pair);
	rig_call(&pair.rig, close_link, &pair.hub);
	rig_wait(&pair.rig, are_down, &pair, SOON_MS);
	assert_string_equal(pair.hub.why, "its owner has had enough");
	assert_string_equal(pair.edge.why,
			    "the hub closed the connection: its owner has had enough");
	rig_wait(&pair.rig, are_up, &pair, SOON_MS);
	rig_call(&pair.rig, close_link, &pair.edge);
	rig_wait(&pair.rig, were_down_twice, &pair, SOON_MS);
	assert_string_equal(pair.edge.why, "its owner has had enough");
	assert_string_equal(pair.hub.why,
			    "the peer closed the connection: its owner has had enough");
	pair_unlink(&pair);
	pair_fini(&pair);
}

static void test_a_link_comes_back_with_its_hub(void **state)
{
	struct pair pair;
	char listen[64];

	(void)state;
	pair_init(&pair);
	pair_link(&pair);
	snprintf(listen, sizeof(listen), "%s", pair.hub_address);
	site_stop(&pair.hub);
	rig_wait(&pair.rig, are_down, &pair, SOON_MS);
	assert_string_equal(pair.edge.why, "the hub closed the connection: kedge is stopping");
	site_start_at(&pair.hub, listen);
	rig_wait(&pair.rig, are_up, &pair, SOON_MS);
	assert_string_equal(pair.edge.state, "linked");
	pair_unlink(&pair);
	pair_fini(&pair);
}

static int64_t now_ms(void)
{
	return clock_now_ns(&clock_system) / NS_PER_MS;
}

static bool kick_if_waiting(void *context)
{
	struct pair *pair = context;
	uint64_t dials = links_counters(pair->edge.links)->dials;

	if (links_next_dial_ms(pair->edge.links) <= 0)
		return false;
	pair->hub.refusal = NULL;
	links_kick(pair->edge.links);
	assert_int_equal(links_counters(pair->edge.links)->dials, dials + 1);
	return true;
}

static void test_a_kick_dials_at_once(void **state)
{
	struct pair pair;

	(void)state;
	pair_init(&pair);
	pair.hub.refusal = "not yet";
	site_start(&pair.hub, true);
	site_dials(&pair.edge, address_of(&pair, site_port(&pair.hub)));
	site_start(&pair.edge, false);
	rig_wait(&pair.rig, kick_if_waiting, &pair, SOON_MS);
	rig_wait(&pair.rig, are_up, &pair, SOON_MS);
	pair_unlink(&pair);
	pair_fini(&pair);
}

static void test_a_dead_link_is_noticed_by_both_in_time(void **state)
{
	struct pair pair;
	struct proxy proxy;

	(void)state;
	pair_init(&pair);
	site_start(&pair.hub, true);
	proxy_start(&proxy, site_port(&pair.hub));
	site_dials(&pair.edge, address_of(&pair, proxy.port));
	site_start(&pair.edge, false);
	rig_wait(&pair.rig, are_up, &pair, SOON_MS);
	proxy.is_stuck = true;
	/* rig_wait() does not count the time in which the machine delays this process. */
	rig_wait(&pair.rig, are_down, &pair, LINK_DEAD_MS);
	assert_string_equal(pair.edge.why, "connection lost: the hub stopped responding");
	assert_says(pair.hub.why, "connection lost");
	site_stop(&pair.edge);
	proxy_stop(&proxy);
	site_stop(&pair.hub);
	pair_fini(&pair);
}

static bool is_edge_down(void *context)
{
	return !((struct pair *)context)->edge.link;
}

static void test_a_queue_that_is_not_taken_closes_the_link(void **state)
{
	struct pair pair;
	struct proxy proxy;
	const struct links_counters *counters;
	struct burst burst = {.site = &pair.edge, .count = 9, .size = MESSAGE_BYTES_MAX};

	(void)state;
	pair_init(&pair);
	site_start(&pair.hub, true);
	proxy_start(&proxy, site_port(&pair.hub));
	site_dials(&pair.edge, address_of(&pair, proxy.port));
	site_start(&pair.edge, false);
	rig_wait(&pair.rig, are_up, &pair, SOON_MS);
	proxy.is_stuck = true;
	burst.is_random = true;
	rig_call(&pair.rig, send_burst, &burst);
	rig_wait(&pair.rig, is_edge_down, &pair, SOON_MS);
	assert_says(pair.edge.why, "the send queue exceeded 32 MiB");
	counters = links_counters(pair.edge.links);
	assert_int_equal(counters->queues_overflowed, 1);
	site_stop(&pair.edge);
	proxy_stop(&proxy);
	site_stop(&pair.hub);
	pair_fini(&pair);
}

/* --- the bandwidth limit ---------------------------------------------------------------------- */

static void test_the_limit_holds_and_the_urgent_goes_first(void **state)
{
	struct pair pair;
	struct burst bulk = {.site = &pair.edge, .count = 3, .size = 150000, .is_random = true};
	struct burst urgent = {
		.site = &pair.edge, .count = 2, .size = 100, .priority = LINK_URGENT};
	int64_t began, took;

	(void)state;
	pair_init(&pair);
	bulk.priority = LINK_BULK;
	pair.edge.config.bytes_per_second = 200000;
	pair_link(&pair);
	began = now_ms();
	rig_call(&pair.rig, send_burst, &bulk);
	rig_call(&pair.rig, send_burst, &urgent);
	wait_received(&pair.hub, 2, SOON_MS);
	assert_int_equal(pair.hub.sizes[0], 100);
	assert_int_equal(pair.hub.sizes[1], 100);
	wait_received(&pair.hub, 5, 6000);
	took = now_ms() - began;
	/* 450,200 bytes; the last piece of 64 kB is owed when it arrives. */
	assert_true(took >= 1700);
	pair_unlink(&pair);
	pair_fini(&pair);
}

/* --- certificates ----------------------------------------------------------------------------- */

static void test_renewed_certificates_are_taken_without_a_restart(void **state)
{
	struct pair pair;
	struct link_credentials renewed;

	(void)state;
	pair_init(&pair);
	pair_link(&pair);
	renewed = authority_issue(&pair.authority, "hub, renewed", "kedge-hub");
	site_set_credentials(&pair.hub, renewed);
	site_set_credentials(&pair.edge, authority_issue(&pair.authority, "edge-1, renewed", NULL));
	assert_string_equal(link_peer(pair.edge.link)->name, "hub");
	rig_call(&pair.rig, close_link, &pair.edge);
	rig_wait(&pair.rig, are_down, &pair, SOON_MS);
	rig_wait(&pair.rig, are_up, &pair, SOON_MS);
	assert_string_equal(link_peer(pair.edge.link)->name, "hub, renewed");
	assert_string_equal(link_peer(pair.hub.link)->name, "edge-1, renewed");
	pair_unlink(&pair);
	pair_fini(&pair);
}

static void test_a_hub_may_change_its_authority(void **state)
{
	struct pair pair;
	struct authority other;

	(void)state;
	pair_init(&pair);
	pair_link(&pair);
	authority_init(&other, "cluster one, new");
	site_set_credentials(&pair.hub, authority_issue(&other, "hub", "kedge-hub"));
	site_set_credentials(&pair.edge, authority_issue(&other, "edge-1", NULL));
	rig_call(&pair.rig, close_link, &pair.edge);
	rig_wait(&pair.rig, are_down, &pair, SOON_MS);
	rig_wait(&pair.rig, are_up, &pair, SOON_MS);
	pair_unlink(&pair);
	authority_fini(&other);
	pair_fini(&pair);
}

/* --- mistakes in the configuration ------------------------------------------------------------ */

static void try_listen(void *context)
{
	struct site *site = context;
	char problem[LINK_PROBLEM_BYTES] = "";

	assert_int_equal(links_new(&site->config, &site->links, problem), ERR_OK);
	assert_int_equal(links_start(site->links, problem), ERR_BAD_MEMBER_URLS);
	assert_says(problem, "address already in use");
	links_free(site->links);
}

static void test_a_port_that_is_taken_is_told_of(void **state)
{
	struct pair pair;
	char listen[64];

	(void)state;
	pair_init(&pair);
	site_start(&pair.hub, true);
	snprintf(listen, sizeof(listen), "127.0.0.1:%d", site_port(&pair.hub));
	pair.edge.config.listen = listen;
	rig_call(&pair.rig, try_listen, &pair.edge);
	site_stop(&pair.hub);
	pair_fini(&pair);
}

static void test_an_address_without_a_port_is_told_of(void **state)
{
	static const char *const wrong[] = {"hub",    "hub:",	   "hub:x", "https://hub:1",
					    "::1:70", "hub:70000", ":4000", "hub:0"};
	struct links_config config = {.hub_count = 1};
	char problem[LINK_PROBLEM_BYTES];
	struct links *links;

	(void)state;
	for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++) {
		config.hubs = &wrong[i];
		assert_int_equal(links_new(&config, &links, problem), ERR_BAD_MEMBER_URLS);
		assert_says(problem, wrong[i]);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_messages_go_both_ways_in_order),
		cmocka_unit_test(test_large_messages_arrive_whole),
		cmocka_unit_test(test_a_message_that_is_too_large_is_not_taken),
		cmocka_unit_test(test_what_gets_shorter_goes_compressed),
		cmocka_unit_test(test_reading_stops_while_nobody_takes),
		cmocka_unit_test(test_a_hub_of_another_cluster_is_not_trusted),
		cmocka_unit_test(test_a_site_of_another_cluster_is_refused),
		cmocka_unit_test(test_a_site_cannot_pass_for_a_hub),
		cmocka_unit_test(test_a_site_that_is_not_admitted_hears_why),
		cmocka_unit_test(test_the_code_of_a_refusal_counts_and_its_text_does_not),
		cmocka_unit_test(test_a_full_hub_says_so),
		cmocka_unit_test(test_a_hub_that_is_not_there_is_told_of),
		cmocka_unit_test(test_a_name_that_nobody_knows_is_told_of),
		cmocka_unit_test(test_the_second_hub_serves_when_the_first_does_not),
		cmocka_unit_test(test_both_sides_hear_why_a_link_is_closed),
		cmocka_unit_test(test_a_link_comes_back_with_its_hub),
		cmocka_unit_test(test_a_kick_dials_at_once),
		cmocka_unit_test(test_a_dead_link_is_noticed_by_both_in_time),
		cmocka_unit_test(test_a_queue_that_is_not_taken_closes_the_link),
		cmocka_unit_test(test_the_limit_holds_and_the_urgent_goes_first),
		cmocka_unit_test(test_renewed_certificates_are_taken_without_a_restart),
		cmocka_unit_test(test_a_hub_may_change_its_authority),
		cmocka_unit_test(test_a_port_that_is_taken_is_told_of),
		cmocka_unit_test(test_an_address_without_a_port_is_told_of),
	};

	signal(SIGPIPE, SIG_IGN);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
