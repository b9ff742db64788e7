/* SPDX-License-Identifier: Apache-2.0 */
/* site_response.h - detects that a site's response to logs, exec or attach has ended too early.
 *
 * If a SPDY connection ends without an exit status, Kubernetes reports that the command succeeded.
 * This module therefore releases only whole frames, so that it can add a failure after them.
 * A WebSocket client detects a lost connection by itself.
 * Ownership: zeroed memory is the start of a response.  Pure; any thread. */
#ifndef SYNC_TWIN_APISERVER_SITE_RESPONSE_H
#define SYNC_TWIN_APISERVER_SITE_RESPONSE_H

#include "shim/base/bytes.h"

#define SITE_RESPONSE_HELD_BYTES (40 * 1024) /* Container runtimes send 32 KiB in a frame. */
#define SITE_RESPONSE_FAILURE_BYTES 256

enum site_response_state {
	SITE_RESPONSE_HEAD,
	SITE_RESPONSE_CHUNKS,
	SITE_RESPONSE_FRAMES, /* SPDY, until the exit status arrives */
	SITE_RESPONSE_OPAQUE,
};

struct site_response {
	enum site_response_state state;
	size_t frame_bytes_left; /* of a frame that is too large to hold back */
	uint8_t last_bytes[7];	 /* of the chunks */
};

/* Returns how many of the bytes may be forwarded.  The rest is shorter than
 * SITE_RESPONSE_HELD_BYTES, and must be at the start of `pending` in the next call. */
size_t site_response_release(struct site_response *response, struct bytes pending);
/* After the end: writes the frame that replaces a missing exit status.  Returns its size, or 0. */
size_t site_response_failure(const struct site_response *response,
			     uint8_t frame[SITE_RESPONSE_FAILURE_BYTES]);
/* After the end: whether a log lacks its last chunk. */
bool site_response_is_cut_log(const struct site_response *response);

#endif
