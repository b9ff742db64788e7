/* SPDX-License-Identifier: Apache-2.0 */
/* websocket.h - writes the server's side of the WebSocket protocol of exec and attach.
 *
 * The first byte of a message names its channel.
 * Errors: false if the buffer cannot grow.  Pure; any thread. */
#ifndef SYNC_TWIN_APISERVER_WEBSOCKET_H
#define SYNC_TWIN_APISERVER_WEBSOCKET_H

#include "shim/base/buffer.h"

#define WEBSOCKET_PROTOCOL "v5.channel.k8s.io"
#define WEBSOCKET_KEY_BYTES 24
#define WEBSOCKET_SHORT_BYTES 125 /* the longest payload whose length needs no extra bytes */
#define WEBSOCKET_FINAL 0x80	  /* in the first byte of a frame */

enum websocket_opcode {
	WEBSOCKET_BINARY = 2,
	WEBSOCKET_CLOSE = 8,
	WEBSOCKET_PING = 9,
	WEBSOCKET_PONG = 10,
};

enum websocket_channel {
	WEBSOCKET_STDIN,
	WEBSOCKET_STDOUT,
	WEBSOCKET_STDERR,
	WEBSOCKET_STATUS,
	WEBSOCKET_RESIZE,
	WEBSOCKET_CHANNELS,
	WEBSOCKET_END_OF_CHANNEL = 255, /* The next byte names the channel that has ended. */
};

/* Appends the HTTP response that completes the handshake. */
bool websocket_accept(struct buffer *out, const uint8_t key[WEBSOCKET_KEY_BYTES]);
/* The data must be shorter than 65,535 bytes. */
bool websocket_send(struct buffer *out, enum websocket_channel channel, struct bytes data);
bool websocket_pong(struct buffer *out, struct bytes payload);
bool websocket_close(struct buffer *out, bool is_normal);

#endif
