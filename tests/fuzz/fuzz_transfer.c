/* SPDX-License-Identifier: Apache-2.0 */
/* Segmented messages between sites.  A real sender and a real receiver are connected by a link that
 * loses, repeats, changes and invents segments and acknowledgments, and that reconnects.
 *
 * Invariants: both sides send only valid messages, and transfers do not nest.  A message that was
 * changed on the link is never delivered.  Whatever happened before, a new and faultless connection
 * delivers exactly the message that was sent. */
#include "tests/fuzz/fuzz.h"

#include "sync/core/engine/resync/asking.h"

#define QUEUE_MAX 16 /* further messages are lost */
#define STEPS_MAX 256
#define BATCH_BYTES 16 /* so that short inputs need many segments */

/* Transfers use neither the store nor the ledger, so the engine is not opened. */
struct endpoint {
	struct engine engine;
	struct engine_peer peer;
	struct chunk_cache chunks;
	struct buffer sent[QUEUE_MAX];
	size_t sent_count;
};

struct scene {
	struct endpoint sender, receiver;
	struct buffer text;	 /* of the next message */
	struct buffer completed; /* the text of the last message that was reassembled */
	struct {
		uint64_t digest;
		size_t text_bytes; /* The text only grows. */
	} originals[STEPS_MAX + 1];
	size_t original_count;
};

static struct delta_context *deltas;
static int64_t now_ms;

int LLVMFuzzerInitialize(int *arg_count, char ***args)
{
	(void)arg_count, (void)args;
	fuzz_quiet();
	fuzz_must(!delta_context_new(&deltas));
	return 0;
}

/* --- the two sides ---------------------------------------------------------------------------- */

static int64_t read_clock(void *context)
{
	(void)context;
	return now_ms;
}

static void on_send(void *context, struct engine_peer *peer, struct bytes bytes)
{
	struct endpoint *side = context;

	(void)peer;
	if (side->sent_count == QUEUE_MAX)
		return;
	side->sent[side->sent_count] = BUFFER_INIT(MESSAGE_BYTES_MAX);
	fuzz_must(buffer_append(&side->sent[side->sent_count++], bytes));
}

static void drop_first(struct endpoint *side)
{
	if (!side->sent_count)
		return;
	buffer_fini(&side->sent[0]);
	memmove(side->sent, side->sent + 1, --side->sent_count * sizeof(side->sent[0]));
}

static void reconnect(struct endpoint *side)
{
	transfers_end(&side->peer);
	pace_init(&side->peer.transfers.pace, BATCH_BYTES, MESSAGE_TEXT_BYTES_MAX);
	while (side->sent_count)
		drop_first(side);
}

static void side_init(struct endpoint *side)
{
	side->engine.config = (struct engine_config){
		.host = {.context = side, .send = on_send, .now_ms = read_clock},
		.chunks = &side->chunks,
	};
	side->engine.deltas = deltas;
	side->peer.engine = &side->engine;
	side->peer.is_known = true;
	list_init(&side->engine.peers);
	list_append(&side->engine.peers, &side->peer.node);
	reconnect(side);
}

static void side_fini(struct endpoint *side)
{
	reconnect(side);
	chunk_cache_fini(&side->chunks);
}

static void check_original(const struct scene *scene, uint64_t digest,
			   const struct message *message)
{
	for (size_t i = 0; i < scene->original_count; i++) {
		const struct bytes text =
			bytes_of(buffer_bytes(&scene->text).data, scene->originals[i].text_bytes);

		if (scene->originals[i].digest == digest)
			fuzz_must(message->kind == MESSAGE_GATED &&
				  bytes_equal(message->as.gated.why, text));
	}
}

static void receive(struct scene *scene, const struct message *message)
{
	struct inbound *whole = NULL;

	if (message->kind == MESSAGE_SEGMENT_ACK)
		transfer_receive_ack(&scene->sender.peer, &message->as.segment_ack);
	else if (message->kind == MESSAGE_SEGMENT)
		whole = transfer_receive(&scene->receiver.peer, &message->as.segment);
	if (!whole)
		return;
	fuzz_must(whole->message.kind != MESSAGE_SEGMENT);
	check_original(scene, message->as.segment.whole_digest, &whole->message);
	scene->completed.size = 0;
	if (whole->message.kind == MESSAGE_GATED)
		fuzz_must(buffer_append(&scene->completed, whole->message.as.gated.why));
	inbound_free(whole);
}

/* Returns false if the lane is busy, or if the message would not be segmented. */
static bool send_bytes(struct scene *scene, unsigned lane, struct bytes bytes)
{
	struct buffer message = BUFFER_INIT(MESSAGE_BYTES_MAX);
	struct engine_peer *peer = &scene->sender.peer;

	if (!transfer_is_needed(peer, bytes.size) ||
	    (lane != LANE_PAGES && transfer_is_sending(peer, lane)))
		return false;
	fuzz_must(buffer_append(&message, bytes));
	transfer_send(peer, lane, &message, 1);
	return true;
}

static bool send_text(struct scene *scene, unsigned lane)
{
	const struct message message = {
		.kind = MESSAGE_GATED,
		.as.gated = {BYTES_LITERAL("key"), true, buffer_bytes(&scene->text)},
	};
	struct buffer encoded = BUFFER_INIT(MESSAGE_BYTES_MAX);
	bool is_sent;

	fuzz_must(!message_encode(&message, &encoded));
	scene->originals[scene->original_count].digest = value_digest(buffer_bytes(&encoded));
	scene->originals[scene->original_count++].text_bytes = scene->text.size;
	is_sent = send_bytes(scene, lane, buffer_bytes(&encoded));
	buffer_fini(&encoded);
	return is_sent;
}

/* --- the link --------------------------------------------------------------------------------- */

/* Each bit of the next byte selects a field. */
static void change_segment(struct segment *segment, struct fuzz_input *input)
{
	static uint8_t changed[MESSAGE_TEXT_BYTES_MAX];
	unsigned bits = fuzz_byte(input);

	segment->lane ^= bits & 1 ? fuzz_byte(input) : 0;
	segment->whole_digest = bits & 2 ? fuzz_byte(input) : segment->whole_digest;
	segment->whole_bytes ^= bits & 4 ? fuzz_number(input, 4) : 0;
	segment->offset ^= bits & 8 ? fuzz_number(input, 2) : 0;
	segment->reused = bits & 16 ? fuzz_bytes(input, 31) : segment->reused;
	segment->data = bits & 32 ? fuzz_bytes(input, 255) : segment->data;
	segment->is_delta ^= (bits & 64) != 0;
	if (bits & 128 && segment->data.size && segment->data.size <= sizeof(changed)) {
		memcpy(changed, segment->data.data, segment->data.size);
		changed[segment->data.size - 1] ^= 1;
		segment->data.data = changed;
	}
}

static void change_ack(struct segment_ack *ack, struct fuzz_input *input)
{
	unsigned bits = fuzz_byte(input);

	ack->lane ^= bits & 1 ? fuzz_byte(input) : 0;
	ack->whole_digest = bits & 2 ? fuzz_byte(input) : ack->whole_digest;
	ack->received ^= bits & 4 ? fuzz_number(input, 2) : 0;
	ack->kept = bits & 8 ? fuzz_bytes(input, 31) : ack->kept;
}

/* Delivers a copy of the side's first message, with the `changes` unless they are NULL. */
static void deliver_copy(struct scene *scene, struct endpoint *from, struct fuzz_input *changes)
{
	struct inbound *copy;

	if (!from->sent_count)
		return;
	copy = inbound_new(&from->peer, buffer_bytes(&from->sent[0]));
	fuzz_must(copy);
	if (changes && from == &scene->sender)
		change_segment(&copy->message.as.segment, changes);
	else if (changes)
		change_ack(&copy->message.as.segment_ack, changes);
	if (message_is_sound(&copy->message))
		receive(scene, &copy->message);
	inbound_free(copy);
}

static void deliver_bytes(struct scene *scene, struct bytes bytes)
{
	struct inbound *inbound = inbound_new(&scene->receiver.peer, bytes);

	if (inbound)
		receive(scene, &inbound->message);
	inbound_free(inbound);
}

static void exchange(struct scene *scene, unsigned rounds)
{
	for (unsigned i = 0; i < 2 * rounds; i++) {
		struct endpoint *from = i % 2 ? &scene->receiver : &scene->sender;

		deliver_copy(scene, from, NULL);
		drop_first(from);
	}
}

static void act(struct scene *scene, struct fuzz_input *input)
{
	unsigned byte = fuzz_byte(input), action = byte % 16, number = byte / 16;
	struct endpoint *side = number % 2 ? &scene->receiver : &scene->sender;

	if (action == 0)
		buffer_append(&scene->text, fuzz_bytes(input, 255));
	else if (action == 1)
		send_text(scene, number % LANES);
	else if (action == 2)
		send_bytes(scene, number % LANES, fuzz_bytes(input, 255));
	else if (action == 3)
		deliver_copy(scene, side, input);
	else if (action == 4)
		drop_first(side);
	else if (action == 5)
		deliver_bytes(scene, fuzz_bytes(input, 255));
	else if (action == 6)
		reconnect(side);
	else if (action == 7)
		now_ms += INT64_C(1) << (2 * number);
	else if (action == 8)
		chunk_cache_fini(&side->chunks);
	else
		exchange(scene, number + 1);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct fuzz_input input = fuzz_input_of(data, size);
	struct scene scene = {
		.text = BUFFER_INIT(MESSAGE_TEXT_BYTES_MAX),
		.completed = BUFFER_INIT(MESSAGE_TEXT_BYTES_MAX),
	};

	now_ms = 0;
	side_init(&scene.sender);
	side_init(&scene.receiver);
	for (int step = 0; step < STEPS_MAX && fuzz_more(&input); step++)
		act(&scene, &input);
	reconnect(&scene.sender);
	reconnect(&scene.receiver);
	scene.completed.size = 0;
	if (send_text(&scene, 0)) {
		exchange(&scene, STEPS_MAX);
		fuzz_must(bytes_equal(buffer_bytes(&scene.completed), buffer_bytes(&scene.text)));
	}
	side_fini(&scene.sender);
	side_fini(&scene.receiver);
	buffer_fini(&scene.text);
	buffer_fini(&scene.completed);
	return 0;
}
