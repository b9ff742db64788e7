/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_transfer.c - the receiver of segments delivers the message that was sent, or
 * nothing. */
#include "sync/core/engine/resync/asking.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define TEXT "The middle segment contains only this text, so a change leaves a valid message."
#define SEGMENTS 3

/* Transfers use neither the store nor the ledger, so the engine is not opened. */
static struct engine engine;
static struct engine_peer peer;
static struct chunk_cache chunks;
static struct buffer whole;

static int64_t read_clock(void *context)
{
	(void)context;
	return 0;
}

static void drop_ack(void *context, struct engine_peer *to, struct bytes bytes)
{
	(void)context, (void)to, (void)bytes;
}

static int set_up(void **state)
{
	const struct message message = {
		.kind = MESSAGE_GATED,
		.as.gated = {BYTES_LITERAL("key"), true, BYTES_LITERAL(TEXT)}};

	(void)state;
	chunks = (struct chunk_cache){0};
	engine.config = (struct engine_config){.host = {.send = drop_ack, .now_ms = read_clock},
					       .chunks = &chunks};
	peer = (struct engine_peer){.engine = &engine, .is_known = true};
	list_init(&engine.peers);
	list_append(&engine.peers, &peer.node);
	whole = BUFFER_INIT(MESSAGE_BYTES_MAX);
	return message_encode(&message, &whole);
}

static int tear_down(void **state)
{
	(void)state;
	transfers_end(&peer);
	chunk_cache_fini(&chunks);
	buffer_fini(&whole);
	return 0;
}

static struct segment segment_at(size_t index)
{
	size_t from = whole.size * index / SEGMENTS, to = whole.size * (index + 1) / SEGMENTS;

	return (struct segment){.whole_digest = value_digest(buffer_bytes(&whole)),
				.whole_bytes = whole.size,
				.offset = from,
				.data = bytes_of(buffer_bytes(&whole).data + from, to - from)};
}

static struct segment changed_middle(void)
{
	struct segment segment = segment_at(1);

	segment.data.data++;
	return segment;
}

static bool completes(struct segment segment)
{
	struct inbound *inbound = transfer_receive(&peer, &segment);

	if (!inbound)
		return false;
	assert_true(bytes_equal(inbound->message.as.gated.why, BYTES_LITERAL(TEXT)));
	inbound_free(inbound);
	return true;
}

static bool arrives_with(struct segment middle)
{
	assert_false(completes(segment_at(0)));
	assert_false(completes(middle));
	return completes(segment_at(2));
}

static void a_changed_segment_is_never_delivered(void **state)
{
	(void)state;
	assert_false(arrives_with(changed_middle()));
	assert_true(arrives_with(segment_at(1)));
}

static void a_segment_out_of_order_is_ignored(void **state)
{
	(void)state;
	assert_false(completes(segment_at(0)));
	assert_false(completes(segment_at(2)));
	assert_false(completes(segment_at(1)));
	assert_false(completes(segment_at(1)));
	assert_true(completes(segment_at(2)));
}

static void a_segment_of_another_message_is_ignored(void **state)
{
	struct segment other = changed_middle();

	(void)state;
	other.whole_digest++;
	assert_false(arrives_with(other));
	assert_false(completes(segment_at(1)));
	assert_true(completes(segment_at(2)));
}

static void segments_need_a_handshake(void **state)
{
	(void)state;
	peer.is_known = false;
	assert_false(arrives_with(segment_at(1)));
}

static bool is_valid(unsigned lane, uint64_t whole_bytes)
{
	struct message message = {.kind = MESSAGE_SEGMENT, .as.segment = segment_at(0)};

	message.as.segment.lane = lane;
	message.as.segment.whole_bytes = whole_bytes;
	return message_is_sound(&message);
}

static void the_size_and_the_lane_are_bounded(void **state)
{
	(void)state;
	assert_true(is_valid(GROUP_CORE, MESSAGE_BYTES_MAX));
	assert_false(is_valid(GROUP_CORE, MESSAGE_BYTES_MAX + 1));
	assert_true(is_valid(LANE_PAGES, PAGE_BYTES_MAX));
	assert_false(is_valid(LANE_PAGES, PAGE_BYTES_MAX + 1));
	assert_false(is_valid(LANES, whole.size));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_changed_segment_is_never_delivered, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(a_segment_out_of_order_is_ignored, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(a_segment_of_another_message_is_ignored, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(segments_need_a_handshake, set_up, tear_down),
		cmocka_unit_test_setup_teardown(the_size_and_the_lane_are_bounded, set_up,
						tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
