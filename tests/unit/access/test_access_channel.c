/* SPDX-License-Identifier: Apache-2.0 */
/* Two channels on a simulated line with a rate, a delay and an unlimited queue. */
#include "sync/twin/access/channel.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define QUEUE_MAX 512
#define ENDLESS (1 << 30)

struct fake_socket {
	struct access_session session;
	size_t readable, read, writable, written;
	bool ends, is_broken, is_closed;
	unsigned status;
};

static struct side {
	struct access_channel channel;
	struct fake_socket sockets[ACCESS_SESSIONS_MAX];
	struct packet {
		struct access_message message;
		uint8_t data[ACCESS_DATA_BYTES_MAX];
		int64_t due_ms;
	} queue[QUEUE_MAX];
	size_t sent, delivered;
	int64_t free_ms, longest_queue_ms;
} hub, site;
static int64_t now, bytes_per_ms, delay_ms;

static int64_t now_ms(void)
{
	return now;
}

static void send_message(void *context, const struct access_message *message)
{
	struct side *side = context;
	struct packet *packet = &side->queue[side->sent++ % QUEUE_MAX];

	assert_true(side->sent - side->delivered <= QUEUE_MAX);
	side->free_ms = (side->free_ms > now ? side->free_ms : now) +
			(int64_t)message->data.size / bytes_per_ms;
	if (side->free_ms - now > side->longest_queue_ms)
		side->longest_queue_ms = side->free_ms - now;
	packet->due_ms = side->free_ms + delay_ms;
	packet->message = *message;
	if (message->data.size)
		packet->message.data.data =
			memcpy(packet->data, message->data.data, message->data.size);
}

static ssize_t fake_read(struct access_session *session, void *to, size_t size)
{
	struct fake_socket *fake = container_of(session, struct fake_socket, session);
	size_t done = 0;

	while (done < size && fake->read < fake->readable)
		((uint8_t *)to)[done++] = (uint8_t)(fake->read++ % 251);
	return done || fake->ends ? (ssize_t)done : ACCESS_AGAIN;
}

static ssize_t fake_write(struct access_session *session, struct bytes data)
{
	struct fake_socket *fake = container_of(session, struct fake_socket, session);
	size_t done = 0;

	while (done < data.size && fake->written < fake->writable)
		assert_int_equal(data.data[done++], fake->written++ % 251);
	return done || fake->is_broken ? (ssize_t)done : ACCESS_AGAIN;
}

static void fake_wait(struct access_session *session, bool for_read, bool for_write)
{
	(void)session, (void)for_read, (void)for_write;
}

static void fake_accepted(struct access_session *session)
{
	(void)session;
}

static void fake_close(struct access_session *session, const struct access_error *error)
{
	struct fake_socket *fake = container_of(session, struct fake_socket, session);

	assert_false(fake->is_closed);
	fake->is_closed = true;
	fake->status = error ? error->status : 0;
}

static void step(struct side *from, struct side *to)
{
	while (from->delivered < from->sent &&
	       from->queue[from->delivered % QUEUE_MAX].due_ms <= now)
		access_channel_receive(&to->channel,
				       &from->queue[from->delivered++ % QUEUE_MAX].message);
	for (size_t i = 0; i < ACCESS_SESSIONS_MAX; i++)
		if (to->sockets[i].session.is_accepted && !to->sockets[i].is_closed)
			access_session_ready(&to->sockets[i].session);
}

static void run(int64_t ms)
{
	for (int64_t end = now + ms; now < end; now += 5) {
		step(&hub, &site);
		step(&site, &hub);
	}
}

static void open_session(size_t i, size_t site_has, size_t hub_takes)
{
	static const struct access_session_ops at_hub = {fake_read, fake_write, fake_wait,
							 fake_accepted, fake_close};
	static const struct access_session_ops at_site = {fake_read, fake_write, fake_wait, NULL,
							  fake_close};

	hub.sockets[i] = (struct fake_socket){.session.ops = &at_hub, .writable = hub_takes};
	site.sockets[i] = (struct fake_socket){.session.ops = &at_site, .readable = site_has};
	access_session_open(&hub.sockets[i].session, &hub.channel, &(struct access_request){0});
	access_session_add(&site.sockets[i].session, &site.channel, hub.sockets[i].session.id);
}

static void start(size_t i, size_t site_has, size_t hub_takes)
{
	open_session(i, site_has, hub_takes);
	access_session_accept(&site.sockets[i].session);
}

static int set_up(void **state)
{
	(void)state;
	memset(&hub, 0, sizeof(hub));
	memset(&site, 0, sizeof(site));
	bytes_per_ms = 4000;
	delay_ms = 50;
	access_channel_init(&hub.channel,
			    &(struct access_channel_host){send_message, now_ms, &hub});
	access_channel_init(&site.channel,
			    &(struct access_channel_host){send_message, now_ms, &site});
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	access_channel_fini(&hub.channel);
	access_channel_fini(&site.channel);
	return 0;
}

static void test_sessions_share_a_slow_link_and_keep_its_queue_short(void **state)
{
	(void)state;
	bytes_per_ms = 8;
	for (size_t i = 0; i < ACCESS_SESSIONS_MAX; i++)
		start(i, ENDLESS, ENDLESS);
	run(120000);
	assert_in_range(site.longest_queue_ms, 0, 2000);
	for (size_t i = 0; i < ACCESS_SESSIONS_MAX; i++)
		assert_in_range(hub.sockets[i].written, 100000, 140000);
}

static void test_the_window_follows_the_speed_of_the_link(void **state)
{
	(void)state;
	start(0, ENDLESS, ENDLESS);
	run(5000);
	assert_true(hub.sockets[0].written > 2500000);
	bytes_per_ms = 8;
	run(40000);
	site.longest_queue_ms = 0;
	run(40000);
	assert_in_range(site.longest_queue_ms, 0, 1500);
}

static void test_stalled_readers_stop_only_their_own_sessions(void **state)
{
	(void)state;
	for (size_t i = 0; i < 4; i++)
		start(i, ENDLESS, 0);
	start(4, MIB, ENDLESS);
	run(5000);
	assert_int_equal(site.sockets[0].read, ACCESS_CREDIT_BYTES);
	assert_int_equal(hub.sockets[4].written, MIB);
}

static void test_buffered_data_is_delivered_after_the_end(void **state)
{
	(void)state;
	start(0, 30000, 777);
	site.sockets[0].ends = true;
	run(5000);
	assert_true(site.sockets[0].is_closed && !hub.sockets[0].is_closed);
	hub.sockets[0].writable = ENDLESS;
	run(10);
	assert_true(hub.sockets[0].is_closed);
	assert_int_equal(hub.sockets[0].written, 30000);
}

static void test_output_arrives_after_a_failed_write(void **state)
{
	(void)state;
	start(0, 200000, ENDLESS);
	site.sockets[0].is_broken = true;
	hub.sockets[0].readable = ENDLESS;
	run(2000);
	assert_int_equal(hub.sockets[0].written, 200000);
}

static void test_an_ended_session_frees_the_window(void **state)
{
	(void)state;
	start(0, ENDLESS, ENDLESS);
	run(1000);
	access_session_end(&hub.sockets[0].session, NULL);
	run(1000);
	assert_true(site.sockets[0].is_closed);
	assert_int_equal(site.channel.in_flight_bytes, 0);
}

static void test_data_beyond_the_credit_ends_the_session(void **state)
{
	(void)state;
	start(0, ENDLESS, 0);
	run(2000);
	access_channel_receive(&hub.channel,
			       &(struct access_message){.session = 1, .data = BYTES_LITERAL("x")});
	assert_int_equal(hub.sockets[0].status, 502);
}

static void test_a_hub_cannot_write_before_the_site_accepts(void **state)
{
	(void)state;
	open_session(0, 0, 0);
	access_channel_receive(&site.channel,
			       &(struct access_message){.session = 1, .step = ACCESS_ACCEPT});
	access_channel_receive(&site.channel, &(struct access_message){
						      .session = 1, .data = BYTES_LITERAL("GET")});
	assert_int_equal(site.sockets[0].status, 502);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_sessions_share_a_slow_link_and_keep_its_queue_short),
		TEST(test_the_window_follows_the_speed_of_the_link),
		TEST(test_stalled_readers_stop_only_their_own_sessions),
		TEST(test_buffered_data_is_delivered_after_the_end),
		TEST(test_output_arrives_after_a_failed_write),
		TEST(test_an_ended_session_frees_the_window),
		TEST(test_data_beyond_the_credit_ends_the_session),
		TEST(test_a_hub_cannot_write_before_the_site_accepts),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
