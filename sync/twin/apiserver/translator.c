/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/apiserver/translator.h"

#include "shim/base/slice.h"
#include "sync/twin/apiserver/kubelet_http.h"

#define SPDY_HEADERS "Upgrade: SPDY/3.1\r\nX-Stream-Protocol-Version: v4.channel.k8s.io\r\n"
#define MASKED 0x80 /* in the second byte of a WebSocket frame */
#define MASK_BYTES 4
#define PIECE_BYTES_MAX (32 * 1024) /* in one frame */
/* kubectl gives up after a minute without a pong, and its pings wait behind its input. */
#define PONG_INTERVAL_BYTES (32 * 1024)

/* In the order of their IDs.  site_response.c expects the exit status in the first stream. */
static const struct {
	enum websocket_channel channel;
	const char *type, *parameter;
} streams[WEBSOCKET_CHANNELS] = {
	{WEBSOCKET_STATUS, "error", NULL},	  {WEBSOCKET_STDIN, "stdin", "input=1"},
	{WEBSOCKET_STDOUT, "stdout", "output=1"}, {WEBSOCKET_STDERR, "stderr", "error=1"},
	{WEBSOCKET_RESIZE, "resize", "tty=1"},
};

static size_t piece_size(size_t available, uint64_t wanted)
{
	size_t size = wanted < available ? (size_t)wanted : available;

	return size < PIECE_BYTES_MAX ? size : PIECE_BYTES_MAX;
}

/* --- the start -------------------------------------------------------------------------------- */

static bool has_parameter(struct bytes query, const char *parameter)
{
	while (query.size)
		if (slice_is(slice_cut(&query, '&'), parameter))
			return true;
	return false;
}

bool translator_init(struct translator *translator, struct bytes head,
		     struct access_request *request)
{
	const uint8_t *key = kubelet_http_websocket_key(head);

	if (!key || (request->verb != ACCESS_EXEC && request->verb != ACCESS_ATTACH))
		return false;
	*translator = (struct translator){0};
	memcpy(translator->key, key, WEBSOCKET_KEY_BYTES);
	for (size_t i = 0; i < WEBSOCKET_CHANNELS; i++)
		if (!streams[i].parameter || has_parameter(request->query, streams[i].parameter))
			translator->stream_ids[streams[i].channel] = (uint8_t)(2 * i + 1);
	/* A terminal has only one output. */
	if (translator->stream_ids[WEBSOCKET_RESIZE])
		translator->stream_ids[WEBSOCKET_STDERR] = 0;
	request->headers = BYTES_LITERAL(SPDY_HEADERS);
	return true;
}

/* Appends a SYN_STREAM frame.  The headers of all frames form one zlib stream, to which this adds
 * an uncompressed block, and the empty block that flushes it. */
static bool open_stream(struct buffer *out, uint8_t id, struct bytes type)
{
	const struct bytes zlib_head = bytes_of("\x78\x01", id == 1 ? 2 : 0);
	const struct bytes name = BYTES_LITERAL("\0\0\0\1\0\0\0\x0astreamtype");
	const struct bytes flush = BYTES_LITERAL("\0\0\0\xff\xff");
	const uint8_t stream[10] = {[3] = id}, type_size[4] = {[3] = (uint8_t)type.size};
	const uint8_t block_size = (uint8_t)(name.size + sizeof(type_size) + type.size);
	const uint8_t block_head[] = {0, block_size, 0, (uint8_t)~block_size, 0xff};
	size_t size =
		sizeof(stream) + zlib_head.size + sizeof(block_head) + block_size + flush.size;
	const uint8_t head[SPDY_HEAD_BYTES] = {0x80, 3, 0, 1, 0, 0, 0, (uint8_t)size};

	return buffer_append(out, bytes_of(head, sizeof(head))) &&
	       buffer_append(out, bytes_of(stream, sizeof(stream))) &&
	       buffer_append(out, zlib_head) &&
	       buffer_append(out, bytes_of(block_head, sizeof(block_head))) &&
	       buffer_append(out, name) &&
	       buffer_append(out, bytes_of(type_size, sizeof(type_size))) &&
	       buffer_append(out, type) && buffer_append(out, flush);
}

/* A runtime handles the frames of a stream in order, so input need not wait for its replies. */
static bool start_session(struct translator *translator)
{
	enum websocket_channel first = WEBSOCKET_STDOUT;

	translator->site.has_responded = true;
	for (size_t i = 0; i < WEBSOCKET_CHANNELS; i++) {
		uint8_t id = translator->stream_ids[streams[i].channel];

		if (id && !open_stream(translator->to_site, id, bytes_of_string(streams[i].type)))
			return false;
	}
	/* Like a kubelet, announce the session with an empty message on its first output. */
	while (first < WEBSOCKET_STATUS && !translator->stream_ids[first])
		first++;
	return websocket_accept(translator->to_client, translator->key) &&
	       websocket_send(translator->to_client, first, BYTES_LITERAL(""));
}

/* --- output ----------------------------------------------------------------------------------- */

/* A control frame matches no stream, and needs no answer. */
static bool pass_output(struct translator *translator, struct bytes data)
{
	struct translator_site *site = &translator->site;

	for (enum websocket_channel to = WEBSOCKET_STDOUT; to <= WEBSOCKET_STATUS; to++) {
		const uint8_t id[4] = {[3] = translator->stream_ids[to]};

		if (!id[3] || memcmp(site->head, id, sizeof(id)) != 0)
			continue;
		site->has_status |= to == WEBSOCKET_STATUS && !site->payload_left;
		return websocket_send(translator->to_client, to, data);
	}
	return true;
}

bool translator_from_site(struct translator *translator, struct bytes input)
{
	struct translator_site *site = &translator->site;
	size_t at = 0;

	if (input.size && !site->has_responded) {
		const uint8_t *end = memmem(input.data, input.size, "\r\n\r\n", 4);

		if (!end || !start_session(translator))
			return false;
		at = (size_t)(end + 4 - input.data);
	}
	while (at < input.size && !translator->has_closed) {
		size_t size = piece_size(input.size - at, site->payload_left);

		if (size) {
			site->payload_left -= size;
			if (!pass_output(translator, bytes_of(input.data + at, size)))
				return false;
			at += size;
			continue;
		}
		site->head[site->head_size++] = input.data[at++];
		if (site->head_size == SPDY_HEAD_BYTES) {
			site->payload_left = spdy_frame_size(site->head) - SPDY_HEAD_BYTES;
			site->head_size = 0;
		}
	}
	return true;
}

bool translator_close(struct translator *translator)
{
	if (translator->has_closed)
		return true;
	translator->has_closed = true;
	return websocket_close(translator->to_client,
			       translator->site.has_status || translator->client.has_closed);
}

/* --- input ------------------------------------------------------------------------------------ */

/* The pongs for a client that does not read must not fill the buffer. */
static bool send_pong(struct translator *translator, size_t size)
{
	struct buffer *out = translator->to_client;

	translator->client.bytes_since_pong = 0;
	return translator->has_closed || out->size > out->bytes_max / 2 ||
	       websocket_pong(out, bytes_of(translator->client.ping, size));
}

/* Empty data ends the stream.  Like a kubelet, this ignores channels that take no input. */
static bool pass_input(struct translator *translator, uint8_t channel, struct bytes data)
{
	uint8_t head[SPDY_HEAD_BYTES] = {[4] = data.size ? 0 : SPDY_FLAG_FIN,
					 [6] = (uint8_t)(data.size >> 8),
					 [7] = (uint8_t)data.size};

	if (channel == WEBSOCKET_STDIN || channel == WEBSOCKET_RESIZE)
		head[3] = translator->stream_ids[channel];
	return !head[3] || (buffer_append(translator->to_site, bytes_of(head, sizeof(head))) &&
			    buffer_append(translator->to_site, data));
}

static bool take_message_piece(struct translator *translator, struct bytes data)
{
	struct translator_client *client = &translator->client;

	if (!client->has_channel) {
		client->has_channel = true;
		client->channel = data.data[0];
		data = bytes_of(data.data + 1, data.size - 1);
	}
	if (!data.size)
		return true;
	if (client->channel == WEBSOCKET_END_OF_CHANNEL) {
		client->channel = WEBSOCKET_CHANNELS; /* Any further bytes are ignored. */
		return pass_input(translator, data.data[0], BYTES_LITERAL(""));
	}
	client->bytes_since_pong += data.size;
	return pass_input(translator, client->channel, data) &&
	       (client->bytes_since_pong < PONG_INTERVAL_BYTES || send_pong(translator, 0));
}

static unsigned opcode_of(const struct translator_client *client)
{
	return client->head[0] & 0x0fU;
}

static bool has_whole_head(const struct translator_client *client)
{
	size_t length = client->head[1] & (MASKED - 1U), size = 2 + MASK_BYTES;

	if (length > WEBSOCKET_SHORT_BYTES)
		size += length == WEBSOCKET_SHORT_BYTES + 1 ? sizeof(uint16_t) : sizeof(uint64_t);
	return client->head_size == size;
}

static bool take_head_byte(struct translator_client *client, uint8_t byte)
{
	client->head[client->head_size++] = byte;
	if (!has_whole_head(client))
		return true;
	client->payload_read = 0;
	client->payload_size = client->head[1] & (MASKED - 1U);
	if (client->payload_size > WEBSOCKET_SHORT_BYTES)
		client->payload_size = 0;
	for (size_t i = 2; i < client->head_size - MASK_BYTES; i++)
		client->payload_size = client->payload_size << 8 | client->head[i];
	return (client->head[1] & MASKED) && (opcode_of(client) < WEBSOCKET_CLOSE ||
					      client->payload_size <= sizeof(client->ping));
}

static bool take_payload(struct translator *translator, uint8_t *data, size_t size)
{
	struct translator_client *client = &translator->client;
	const uint8_t *mask = client->head + client->head_size - MASK_BYTES;

	for (size_t i = 0; i < size; i++)
		data[i] ^= mask[(client->payload_read + i) % MASK_BYTES];
	if (opcode_of(client) == WEBSOCKET_PING)
		memcpy(client->ping + client->payload_read, data, size);
	client->payload_read += size;
	return opcode_of(client) >= WEBSOCKET_CLOSE ||
	       take_message_piece(translator, bytes_of(data, size));
}

static bool finish_frame(struct translator *translator)
{
	struct translator_client *client = &translator->client;

	client->head_size = 0;
	if (opcode_of(client) == WEBSOCKET_PING)
		return send_pong(translator, (size_t)client->payload_size);
	if (opcode_of(client) == WEBSOCKET_CLOSE) {
		client->has_closed = true;
		return translator_close(translator);
	}
	if (opcode_of(client) < WEBSOCKET_CLOSE && (client->head[0] & WEBSOCKET_FINAL))
		client->has_channel = false;
	return true;
}

bool translator_from_client(struct translator *translator, uint8_t *input, size_t size)
{
	struct translator_client *client = &translator->client;
	bool ok = translator->site.has_responded;

	for (size_t at = 0; ok && at < size && !client->has_closed;) {
		size_t piece = piece_size(size - at, client->payload_size - client->payload_read);

		ok = piece ? take_payload(translator, input + at, piece)
			   : take_head_byte(client, input[at++]);
		at += piece;
		if (ok && has_whole_head(client) && client->payload_read == client->payload_size)
			ok = finish_frame(translator);
	}
	return ok;
}
