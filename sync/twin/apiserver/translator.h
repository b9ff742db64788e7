/* SPDX-License-Identifier: Apache-2.0 */
/* translator.h - serves a WebSocket client of exec or attach from a SPDY session at the site.
 *
 * Container runtimes do not speak kubectl's WebSocket protocol.  If the site translated it, its
 * kubelet or API server would ping the runtime, which loses output on a slow link (ping_filter.h).
 * Ownership: the struct owns no memory, and the buffers must outlive it.  Pure; any thread.
 * Errors: false if the client violates the protocol, or if a buffer cannot grow. */
#ifndef SYNC_TWIN_APISERVER_TRANSLATOR_H
#define SYNC_TWIN_APISERVER_TRANSLATOR_H

#include "sync/core/message/access.h"
#include "sync/twin/apiserver/spdy_frame.h"
#include "sync/twin/apiserver/websocket.h"

struct translator_client {
	uint8_t head[14]; /* of the current frame: two bytes, a longer length, and the mask */
	size_t head_size;
	uint64_t payload_size, payload_read;
	bool has_channel; /* The first byte of the current message has arrived. */
	uint8_t channel;
	uint8_t ping[WEBSOCKET_SHORT_BYTES];
	size_t bytes_since_pong;
	bool has_closed;
};

struct translator_site {
	bool has_responded, has_status;
	uint8_t head[SPDY_HEAD_BYTES]; /* of the current frame */
	size_t head_size, payload_left;
};

struct translator {
	struct buffer *to_site, *to_client; /* The caller sets them after translator_init(). */
	uint8_t key[WEBSOCKET_KEY_BYTES];
	uint8_t stream_ids[WEBSOCKET_CHANNELS]; /* 0: the session does not have the channel */
	struct translator_client client;
	struct translator_site site;
	bool has_closed;
};

/* Returns whether the request needs a translator, and if so, makes it a request for SPDY. */
bool translator_init(struct translator *translator, struct bytes head,
		     struct access_request *request);
/* Takes what site_response_release() has released, so the HTTP head arrives in one piece. */
bool translator_from_site(struct translator *translator, struct bytes input);
/* Unmasks the input in place.  Appends at most twice its size and one frame head for the site. */
bool translator_from_client(struct translator *translator, uint8_t *input, size_t size);
/* Reports the end to the client, as an error unless the exit status has arrived. */
bool translator_close(struct translator *translator);

#endif
