/* SPDX-License-Identifier: Apache-2.0 */
/* ping_filter.h - removes the pings from the SPDY frames that a client sends to a command.
 *
 * When a command ends, the site's servers close their sockets, in which megabytes may still wait
 * for a slow link.  A ping that arrives then resets the connection, and that output is lost.  The
 * last ping is kept, so that it can be sent when the session is idle and needs it to stay open.
 * Ownership: zeroed memory is the start of a connection.  Pure; any thread. */
#ifndef SYNC_TWIN_APISERVER_PING_FILTER_H
#define SYNC_TWIN_APISERVER_PING_FILTER_H

#include "shim/base/bytes.h"
#include "sync/twin/apiserver/spdy_frame.h"

struct ping_filter {
	uint8_t start[SPDY_PING_BYTES]; /* of a frame that may still turn out to be a ping */
	size_t start_size;
	size_t frame_bytes_left; /* of any other frame */
	uint8_t ping[SPDY_PING_BYTES];
	bool has_ping;
};

/* Copies all other frames, and returns the number of bytes written.  That is at most
 * SPDY_HEAD_BYTES more than the input, so `to` may point that far in front of the input. */
size_t ping_filter_copy(struct ping_filter *filter, struct bytes input, uint8_t *to);
/* Writes the ping that was kept, and returns its size.  Returns 0 inside another frame. */
size_t ping_filter_take(struct ping_filter *filter, uint8_t to[SPDY_PING_BYTES]);

#endif
