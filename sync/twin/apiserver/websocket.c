/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/apiserver/websocket.h"

#include "shim/base/base64.h"

#include <assert.h>
#include <openssl/sha.h>

/* From RFC 6455. */
#define GUID "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
#define CLOSE_NORMAL 1000
#define CLOSE_ERROR 1011

bool websocket_accept(struct buffer *out, const uint8_t key[WEBSOCKET_KEY_BYTES])
{
	uint8_t challenge[WEBSOCKET_KEY_BYTES + sizeof(GUID)], digest[SHA_DIGEST_LENGTH];
	char accept[BASE64_BYTES(SHA_DIGEST_LENGTH)];

	memcpy(challenge, key, WEBSOCKET_KEY_BYTES);
	memcpy(challenge + WEBSOCKET_KEY_BYTES, GUID, sizeof(GUID));
	return SHA1(challenge, sizeof(challenge) - 1, digest) &&
	       base64_encode(accept, bytes_of(digest, sizeof(digest)), BASE64_STANDARD) > 0 &&
	       buffer_append_format(out,
				    "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\n"
				    "Upgrade: websocket\r\nSec-WebSocket-Accept: %s\r\n"
				    "Sec-WebSocket-Protocol: " WEBSOCKET_PROTOCOL "\r\n\r\n",
				    accept);
}

static bool append_head(struct buffer *out, enum websocket_opcode opcode, size_t size)
{
	bool is_short = size <= WEBSOCKET_SHORT_BYTES;
	const uint8_t head[] = {(uint8_t)(WEBSOCKET_FINAL | opcode),
				(uint8_t)(is_short ? size : WEBSOCKET_SHORT_BYTES + 1),
				(uint8_t)(size >> 8), (uint8_t)size};

	assert(size <= UINT16_MAX);
	return buffer_append(out, bytes_of(head, is_short ? 2 : sizeof(head)));
}

bool websocket_send(struct buffer *out, enum websocket_channel channel, struct bytes data)
{
	const uint8_t first = (uint8_t)channel;

	return append_head(out, WEBSOCKET_BINARY, 1 + data.size) &&
	       buffer_append(out, bytes_of(&first, 1)) && buffer_append(out, data);
}

bool websocket_pong(struct buffer *out, struct bytes payload)
{
	return append_head(out, WEBSOCKET_PONG, payload.size) && buffer_append(out, payload);
}

bool websocket_close(struct buffer *out, bool is_normal)
{
	unsigned code = is_normal ? CLOSE_NORMAL : CLOSE_ERROR;
	const uint8_t payload[] = {(uint8_t)(code >> 8), (uint8_t)code};

	return append_head(out, WEBSOCKET_CLOSE, sizeof(payload)) &&
	       buffer_append(out, bytes_of(payload, sizeof(payload)));
}
