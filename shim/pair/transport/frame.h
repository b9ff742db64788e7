/* SPDX-License-Identifier: Apache-2.0 */
/* frame.h - one connection between the members, which carries frames over TLS. Internal to the
 * transport.
 *
 * A frame has a header and up to FRAME_CONN_FRAME_BYTES of data.  A longer message is split, and
 * frames of more urgent kinds may be sent between its frames.  The header has the size of the whole
 * message, so that the receiver allocates once and copies nothing.
 *
 * Ownership: frame_conn_new(), then frame_conn_close(), which frees the connection later on the
 * loop.
 * Threads: frame_conn_send() from any, under the lock; everything else on the loop, without the
 * lock.  If nothing is queued, a message is written to the socket at once, on the sender's
 * thread. */
#ifndef SHIM_PAIR_TRANSPORT_FRAME_H
#define SHIM_PAIR_TRANSPORT_FRAME_H

#include "shim/net/loop.h"
#include "shim/net/tls.h"

#include <pthread.h>

#define FRAME_CONN_HEAD_BYTES 16 /* frame size (4), kind (1), zero (3), message size (8) */
#define FRAME_CONN_FRAME_BYTES (32 * 1024)
#define FRAME_CONN_KINDS 8 /* a lower kind is more urgent */

struct frame_conn;

struct frame_conn_events {
	void (*on_secure)(struct frame_conn *conn); /* the peer has proved its key */
	/* A whole message, whose memory may be taken. */
	void (*on_message)(struct frame_conn *conn, unsigned kind, struct buffer *message);
	/* The connection has ended, and the owner must call frame_conn_close().  `why` is for the
	 * log, and is "" after an orderly close. */
	void (*on_broken)(struct frame_conn *conn, const char *why);
	void (*on_freed)(struct frame_conn *conn); /* the last callback after frame_conn_close() */
};

struct frame_conn_config {
	struct loop *loop;
	struct tls_context *tls;
	pthread_mutex_t *lock;
	const struct frame_conn_events *events;
	void *owner;
	size_t message_bytes_max; /* for incoming messages; may be changed later */
};

struct frame_queued; /* a message that waits to be sent */

struct frame_conn {
	void *owner;
	const struct frame_conn_events *events;
	struct loop *loop;
	uv_poll_t poll;
	struct loop_task pump; /* continues a send that another thread began */
	int fd;
	int watched; /* the libuv events that are being polled */
	bool is_connecting;
	bool is_secure;
	bool is_closed;
	size_t message_bytes_max;

	pthread_mutex_t *lock; /* guards the following fields, up to is_dead */
	struct tls_session *tls;
	struct buffer out; /* encrypted bytes for the socket */
	size_t out_sent;
	struct {
		struct frame_queued *first;
		struct frame_queued *last;
	} waiting[FRAME_CONN_KINDS];
	size_t waiting_bytes;
	bool is_posted;
	bool is_dead; /* nothing more can be sent */

	/* The state of the reader. */
	uint8_t head[FRAME_CONN_HEAD_BYTES];
	size_t head_bytes;
	size_t frame_bytes; /* still missing from the current frame */
	struct {
		struct buffer bytes;
		size_t wanted;
		bool has_begun;
	} message[FRAME_CONN_KINDS];
};

/* Takes the socket, also when it fails. */
enum err frame_conn_new(const struct frame_conn_config *config, int fd, bool dials,
			struct frame_conn **ret_conn);
void frame_conn_close(struct frame_conn *conn);

/* Under the lock.  BUSY: more than waiting_max bytes would be queued.  STOPPED: the connection is
 * broken. */
enum err frame_conn_send(struct frame_conn *conn, unsigned kind, struct bytes message,
			 size_t waiting_max);

#endif
